# SPDX-License-Identifier: Apache-2.0
"""A sign-in that was begun before a change of the password decides nothing about those that come after it."""
import json
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from pantera import Client, wait_until

NEXT = "Another-Pass-2!"


def sign_in(node, name):
    return Client(node).api("POST", "/auth/token", {"name": name, "pass": NEXT})


def test_acknowledged_password_is_never_refused(make_node, tmp_path):
    """An attempt with the next password is still hashing, by the old row, when the change is acknowledged; an
    equal attempt afterwards joins it. Both get a 503 that a retry cures: never 401."""
    library, source = tmp_path / "held_hash.so", Path(__file__).with_name("held_hash.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source, "-largon2"], check=True)
    node = make_node(config={"workers": 1}, env={"LD_PRELOAD": str(library)})
    admin = node.admin()
    admin.put_user("ann")
    late = admin.at(node)
    late.must("GET", "/health")
    connection, held = late.connection(node.api_port), Path(node.dir, "held")
    Path(node.dir, "hold").touch()
    with ThreadPoolExecutor(1) as pool:
        early = pool.submit(sign_in, node, "ann")
        wait_until("the check by the old row", held.exists)
        try:
            admin.must("PUT", "/users/ann", {"pass": NEXT})
            connection.request("POST", "/api/v1/auth/token", json.dumps({"name": "ann", "pass": NEXT}),
                               {"Content-Type": "application/json"})
            admin.put_user("ben")  # the only worker reads the late attempt before it finishes this write
        finally:
            held.unlink()
    assert early.result().status == 503, early.result()
    r = connection.getresponse()
    assert r.status == 503 and r.headers["Retry-After"] and b"during the password check" in r.read()
    assert sign_in(node, "ann").status == 200
