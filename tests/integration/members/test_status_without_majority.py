# SPDX-License-Identifier: Apache-2.0
"""A node that has lost the others tells administrators, and nobody else, whom it reaches."""
import json

from command_line import UNAVAILABLE, Cli
from pantera import PASSWORD, USER, Client, wait_until


def status_by(cli, **env):
    process = cli.start("cluster", "status", "--json", env=env)
    out, err = process.communicate(timeout=120)
    assert process.returncode == UNAVAILABLE, err
    return out, err


def test_status_without_a_majority(make_cluster, tmp_path):
    node, *others = make_cluster(config={"cluster": {"wait_ms": 500}}).nodes
    admin, url = node.admin(), f"http://127.0.0.1:{node.api_port}"
    admin.put_user("nobody")
    token = admin.must("POST", "/auth/token/generate", {"label": "status"})["token"]
    signed_in, new = Cli(tmp_path / "signed-in", url).login(), Cli(tmp_path / "new", url)
    for other in others:
        other.kill()
    wait_until("no majority", lambda: admin.api("GET", "/cluster").status == 503)

    for out, err in (status_by(signed_in), status_by(new, PANTERA_TOKEN=token),
                     status_by(new, PANTERA_USER_NAME=USER, PANTERA_USER_PASS=PASSWORD)):
        assert "can reach 1 of 3 members" in err
        assert [member["reachable"] for member in json.loads(out)["members"]] == [True, False, False]
    out, err = status_by(new, PANTERA_USER_NAME="nobody", PANTERA_USER_PASS=PASSWORD)
    assert out == "" and "provide an administrator's password" in err
    strangers = Client(node), Client(node, USER, "wrong"), Client(node, "nobody", PASSWORD)
    assert [client.api("GET", "/cluster/view").status for client in strangers] == [401, 401, 403]
