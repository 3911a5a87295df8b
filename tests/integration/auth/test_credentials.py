# SPDX-License-Identifier: Apache-2.0
"""How package clients send their credentials, each form as they do, against a repository of files."""
import base64

import pytest

from pantera import PASSWORD, USER, Client, wait_until


@pytest.fixture
def admin(make_node):
    admin = make_node().admin()
    admin.put_repo("files")
    admin.put("/files/f", b"bytes")
    return admin


def api_token(client, **more):
    return client.must("POST", "/auth/token/generate", {"label": "t", "expiry_days": 1, **more})["token"]


def basic(user, password):
    return {"Authorization": "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()}


FORMS = {
    "basic": lambda key, path: (path, basic(USER, key)),
    "bearer": lambda key, path: (path, {"Authorization": f"Bearer {key}"}),
    "alone": lambda key, path: (path, {"Authorization": key}),  # gem, cargo, hexpm
    "token": lambda key, path: (path, {"Authorization": f"Token {key}"}),  # galaxy
    "nuget": lambda key, path: (path, {"X-NuGet-ApiKey": key}),
    "api-key": lambda key, path: (path, {"X-API-Key": key}),  # quetz
    "path": lambda key, path: (f"/t/{key}{path}", {}),  # rattler
    "path-hex": lambda key, path: (f"/t/{key.encode().hex()}{path}", {}),  # conda, mamba
}
SPECIAL = [name for name in FORMS if name not in ("basic", "bearer")]


@pytest.mark.parametrize("form", FORMS)
def test_each_form_signs_in_until_the_token_is_revoked(admin, form):
    """A token works in each form, for reading and writing, and ends in each form at once."""
    made = admin.must("POST", "/auth/token/generate", {"label": "t", "expiry_days": 1})
    nobody = Client(admin.node)

    def ask(method, path, body=None, key=made["token"]):
        target, headers = FORMS[form](key, path)
        return nobody.repo(method, target, body, headers)

    assert ask("PUT", "/files/new", b"x").status == 201
    assert ask("GET", "/files/new").body == b"x"
    assert ask("GET", "/files/new", key=made["token"][:-9] + "AAAAAAAAA").status == 401
    admin.must("DELETE", f"/auth/tokens/{made['id']}")
    r = ask("GET", "/files/new")
    assert r.status == 401
    assert r.headers.get_all("WWW-Authenticate") == ['Basic realm="pantera"', 'Bearer realm="pantera"']


@pytest.mark.parametrize("form", SPECIAL)
def test_other_formats_do_not_take_special_forms(admin, form):
    """A key in a form that the repository's format does not know, a wrong key, and a right one without any
    permission are answered alike, and like a repository that does not exist."""
    admin.must("PUT", "/repositories/maven", {"repo": {"type": "maven", "storage": "default"}})
    admin.put_user("eve")
    eve, mine, nobody = Client(admin.node).login("eve"), api_token(admin), Client(admin.node)
    answers = set()
    for repo, key in (("maven", mine), ("maven", mine[:-9] + "AAAAAAAAA"), ("files", api_token(eve)),
                      ("files", mine[:-9] + "AAAAAAAAA"), ("ghost", api_token(eve)), ("ghost", mine)):
        target, headers = FORMS[form](key, f"/{repo}/f")
        r = nobody.repo("GET", target, headers=headers)
        answers.add((r.status, r.body, str(r.headers.get_all("WWW-Authenticate"))))
    assert len(answers) == 1 and answers.pop()[0] == 401


def test_foreign_keys_do_not_shut_out_anonymous_readers(admin):
    """Gateways add X-API-Key for themselves; a key that is not valid here counts as none."""
    admin.put_role("anonymous", {"files": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    for value in ("c0ffee", "eyJhbGciOiJSUzI1NiJ9.eyJzIjoxfQ.c2ln"):
        assert Client(admin.node).repo("GET", "/files/f", headers={"X-API-Key": value}).body == b"bytes"


@pytest.mark.parametrize("form", ("path", "path-hex"))
def test_keys_in_paths_are_in_no_log(admin, form):
    """Nor are damaged ones, those that reach another port, or those in requests that are refused."""
    token, nobody = api_token(admin), Client(admin.node)
    for key in (token, token[:-9], token[:40]):
        target, _ = FORMS[form](key, "/files/f")
        nobody.repo("GET", target)
        assert nobody.repo("GET", target, headers={"Host": "a b"}).status == 400
        nobody.request(admin.node.api_port, "GET", target)
    log = admin.node.log()
    assert log.count(b'"url.path":"/files/f"') >= 9
    for secret in (token[:20], token[60:90]):
        assert secret.encode() not in log and secret.encode().hex().encode() not in log


def test_empty_passwords_do_not_lock_out(admin):
    """zypper asks on each connection without credentials, then with an empty password, then with the right
    one. More connections than the throttle allows guesses do not end in 429."""
    for _ in range(30):
        client = Client(admin.node)
        assert client.repo("GET", "/files/f").status == 401
        assert client.repo("GET", "/files/f", headers=basic(USER, "")).status == 401
        assert client.repo("GET", "/files/f", headers=basic(USER, PASSWORD)).status == 200
        client.close()
    # One real guess is in the audit log, and none of the empty passwords.
    assert Client(admin.node, USER, "wrong").repo("GET", "/files/f").status == 401
    rows = wait_until("a row", lambda: admin.must("GET", "/audit?action=login.failed")["items"])
    assert len(rows) == 1


# --- signed URLs ---

def signed(client, path, method="GET", seconds=60, status=200):
    """A signed URL for `path`, without the node's address."""
    r = client.repo("POST", f"{path}?signed-url={method}&seconds={seconds}")
    assert r.status == status, r
    return r.body.decode().strip().removeprefix(f"http://127.0.0.1:{client.node.port}")


def test_signed_urls_allow_one_request(admin):
    """Only the signed path and method, in the signed repository, until the time is over."""
    nobody = Client(admin.node)
    admin.put("/files/d/%C3%BC%20%252Ff", b"odd")
    admin.put_repo("other")
    admin.put("/other/f", b"other")
    url = signed(admin, "/files/f")
    path, query = url.split("?")
    assert nobody.get(url).body == b"bytes" and nobody.repo("HEAD", url).status == 200
    assert nobody.repo("GET", url, headers={"Range": "bytes=1-2"}).body == b"yt"
    assert nobody.get(signed(admin, "/files/d/%C3%BC%20%252Ff")).body == b"odd"
    for method, target in (
        ("PUT", url),
        ("DELETE", url),
        ("POST", url),
        ("GET", f"/files/d/?{query}"),
        ("GET", f"/other/f?{query}"),
        ("GET", f"/files/?{query}"),
        ("GET", f"/ghost/f?{query}"),
        ("GET", url[:-3] + "AAA"),
        ("GET", f"{path}?pantera-signature="),
        ("GET", f"{path}?pantera-signature=%"),
        ("GET", path),
    ):
        assert nobody.repo(method, target, b"" if method == "PUT" else None).status == 401, (method, target)
    assert admin.get(url[:-3] + "AAA").body == b"bytes"  # his own credentials still count
    put = signed(admin, "/files/upload", "PUT")
    assert nobody.repo("PUT", put, b"new").status == 201
    assert nobody.repo("GET", put).status == 401
    assert admin.get("/files/upload").body == b"new"
    short = signed(admin, "/files/f", seconds=1)
    wait_until("expired", lambda: nobody.repo("GET", short).status == 401)
    admin.put_repo("files2")
    admin.must("DELETE", "/repositories/files")
    admin.must("PUT", "/repositories/files2/move", {"new_name": "files"})
    admin.put("/files/f", b"of another repository")
    assert nobody.repo("GET", url).status == 401
    assert query.split("=")[1][:40].encode() not in admin.node.log()


def test_signed_urls_need_the_permission(admin):
    admin.put_role("reader", {"files": ["read"]})
    admin.put_user("reader", roles=["reader"])
    reader, nobody = Client(admin.node).login("reader"), Client(admin.node)
    signed(reader, "/files/f", "PUT", status=403)
    for bad in ("DELETE", "", "get"):
        signed(admin, "/files/f", bad, status=400)
    for seconds in ("0", "-1", "86401", "x", "1x", "99999999999999999999"):
        signed(admin, "/files/f", seconds=seconds, status=400)
    url = signed(reader, "/files/f")
    assert nobody.get(url).body == b"bytes"
    admin.put_role("reader", {})
    assert nobody.repo("GET", url).status == 401


def test_signed_urls_work_on_every_node_until_the_user_is_disabled(cluster):
    """Made on one node, used on another; ended on the third, by disabling the user or revoking the token."""
    one, two, three = (node.admin() for node in cluster.nodes)
    one.put_repo("files")
    one.put("/files/f", b"bytes")
    one.put_role("reader", {"files": ["read"]})
    one.put_user("reader", roles=["reader"])
    reader = Client(one.node).login("reader")
    made = reader.must("POST", "/auth/token/generate", {"label": "t", "expiry_days": 1})
    by_token = signed(Client(one.node, token=made["token"]), "/files/f")
    by_session = signed(reader, "/files/f")
    by_password = signed(Client(one.node, "reader", PASSWORD), "/files/f")
    nobody = [Client(node) for node in cluster.nodes]
    for url in (by_token, by_session, by_password):
        assert [c.repo("GET", url).body for c in nobody] == [b"bytes"] * 3
    reader.at(three.node).must("DELETE", f"/auth/tokens/{made['id']}")
    assert [c.repo("GET", by_token).status for c in nobody] == [401] * 3
    assert [c.repo("GET", by_session).status for c in nobody] == [200] * 3
    three.must("POST", "/users/reader/disable")
    for url in (by_session, by_password):
        assert [c.repo("GET", url).status for c in nobody] == [401] * 3
    two.must("POST", "/users/reader/enable")
