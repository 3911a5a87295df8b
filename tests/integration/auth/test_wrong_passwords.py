# SPDX-License-Identifier: Apache-2.0
"""One client's wrong passwords do not lock out others with its address, and no typed password is recorded."""

import base64
import json
import pathlib
from concurrent.futures import ThreadPoolExecutor

import pytest

from pantera import PASSWORD, Client, wait_until


def basic(name, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()}


# By handler: (on the management port, method, path, body, headers).
SIGN_INS = {
    "auth_token_post": lambda n, p: (True, "POST", "/api/v1/auth/token", {"name": n, "pass": p}, {}),
    "auth_me_get": lambda n, p: (True, "GET", "/api/v1/auth/me", None, basic(n, p)),
    "denia_login": lambda n, p: (True, "POST", "/denia/v1/auth/login", {"username": n, "password": p}, {}),
    "panguard_login": lambda n, p: (
        True,
        "POST",
        "/panguard/api/auth/login",
        {"email": n, "password": p},
        {},
    ),
    "npm_sign_in": lambda n, p: (
        False,
        "PUT",
        f"/npms/-/user/org.couchdb.user:{n}",
        {"name": n, "password": p},
        {},
    ),
    "key_ask": lambda n, p: (False, "GET", "/gems/api/v1/api_key", None, basic(n, p)),
    "authenticate": lambda n, p: (False, "GET", "/conans/v2/users/authenticate", None, basic(n, p)),
    "oci_token": lambda n, p: (False, "GET", "/v2/token", None, basic(n, p)),
    "download": lambda n, p: (False, "GET", "/files/a", None, basic(n, p)),
}


def sign_in(node, name, password, way="download", client=None):
    is_management, method, path, body, headers = SIGN_INS[way](name, password)
    headers |= {"Content-Type": "application/json"} | ({"X-Forwarded-For": client} if client else {})
    port = node.api_port if is_management else node.port
    return Client(node).request(port, method, path, body and json.dumps(body), headers)


def guess(node, attempts, client=None):
    with ThreadPoolExecutor(len(attempts)) as pool:
        return list(pool.map(lambda attempt: sign_in(node, *attempt, client=client), attempts))


def prepare(node, users):
    admin = node.admin()
    for kind in ("npm", "gem", "conan", "file"):
        admin.must("PUT", f"/repositories/{kind}s", {"repo": {"type": kind, "storage": "default"}})
    admin.put("/files/a", b"a")
    for user in users:
        admin.put_user(user, roles=["reader"])
    return admin


def test_others_sign_in_by_every_route_while_their_address_is_over_its_limit(cluster):
    prepare(cluster.nodes[0], SIGN_INS)

    def flood_and_sign_in(node):
        assert 429 in {response.status for response in guess(node, [(f"job-{n}", "old") for n in range(100)])}
        return {way: sign_in(node, way, PASSWORD, way).status for way in SIGN_INS}

    with ThreadPoolExecutor(3) as pool:
        for statuses in pool.map(flood_and_sign_in, cluster.nodes):
            assert set(statuses.values()) <= {200, 201}, statuses


@pytest.mark.parametrize(
    "passwords, proxy_names_clients", [(["old"], False), (list("abcdefghijklmno"), True)]
)
def test_a_job_with_wrong_passwords_does_not_lock_out_its_own_account(
    make_node, passwords, proxy_names_clients
):
    node = make_node()
    prepare(node, ["ci"])
    job, other = ("192.0.2.1", "192.0.2.2") if proxy_names_clients else (None, None)

    def is_refused():
        return 429 in {response.status for response in guess(node, [("ci", word) for word in passwords], job)}

    wait_until("the limit", is_refused, pause=0)
    for _ in range(8):
        is_refused()
    assert sign_in(node, "ci", PASSWORD, client=other).status == 200


def test_forged_addresses_do_not_buy_many_guesses(make_node):
    node = make_node()
    prepare(node, ["ci"])
    with ThreadPoolExecutor(40) as pool:
        list(pool.map(lambda n: sign_in(node, "ci", f"guess {n}", client=f"192.0.2.{n}"), range(40)))
    assert sign_in(node, "ci", PASSWORD, client="192.0.2.200").status == 429


def test_the_reserve_does_not_tell_which_names_exist(make_node):
    node = make_node()
    prepare(node, ["ci"])
    with ThreadPoolExecutor(120) as pool:
        names = [f"job-{n}" for n in range(118)] + ["ci", "nobody"]
        *_, known, unknown = pool.map(lambda name: sign_in(node, name, "wrong"), names)
    assert (known.status, known.body) == (unknown.status, unknown.body)


def test_a_password_that_was_typed_as_a_name_is_recorded_nowhere(cluster):
    typed = "Typed-Into-The-Wrong-Field-1"
    admin = prepare(cluster.nodes[0], [])
    for node in cluster.nodes:
        assert {sign_in(node, typed, "admin", way).status for way in SIGN_INS} == {401}
    assert 429 in {response.status for response in guess(node, [(typed, f"guess {n}") for n in range(30)])}
    failures = "/audit?action=login.failed&size=100"
    wait_until("the audit rows", lambda: admin.must("GET", failures)["total"] >= 3 * len(SIGN_INS))
    assert {row["resource"] for row in admin.must("GET", failures)["items"]} == {"(unknown user)"}
    texts = [admin.request(node.metrics_port, "GET", "/metrics").body]
    texts += [node.log() for node in cluster.nodes]
    for node in cluster.nodes:
        node.stop()
        texts += [path.read_bytes() for path in pathlib.Path(node.data).rglob("*") if path.is_file()]
    assert not any(typed.lower().encode() in text.lower() for text in texts)
