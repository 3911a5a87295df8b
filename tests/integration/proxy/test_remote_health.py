# SPDX-License-Identifier: Apache-2.0
"""Which of an upstream's answers count against its health, and what ends a failure."""
import json
from contextlib import closing

import pytest

from pantera import Node, figure_of, wait_until
from sick_parts import failures
from upstream import Upstream

PASSWORD = {"username": "robot", "password": "expired-password"}


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    assert node.stop() == 0


@pytest.fixture
def up():
    with closing(Upstream()) as server:
        yield server


def put_proxy(admin, name, **remote):
    repo = {"type": "file-proxy", "storage": "default", "remotes": [remote]}
    admin.must("PUT", f"/repositories/{name}", {"repo": repo})


def reasons(admin, name):
    return [reason for reason in ("credentials", "unavailable", "timeout", "rate_limit", "other")
            if figure_of(admin, f'pantera_upstream_failing{{repository="{name}",reason="{reason}"}}')]


def answers(status):
    return lambda handler: handler.answer(status, b"")


def token_service(status):
    """A registry that refuses every name, and whose token service answers with `status`."""
    def answer(handler):
        if handler.path.startswith("/token"):
            handler.answer(status, json.dumps({"token": "abc"}).encode())
        else:
            realm = f"http://{handler.headers['Host']}/token"
            handler.answer(401, b"", {"WWW-Authenticate": f'Bearer realm="{realm}",service="registry"'})
    return answer


MANY = [f"path-{n}" for n in range(8)]
# name: (the remote's keys, upstream's behaviour, the requested paths, the failure)
CASES = {
    "expired-password": (PASSWORD, answers(401), ["a"], "credentials"),
    "expired-token": ({"token": "expired"}, answers(403), MANY, "credentials"),
    "refused-by-token-service": (PASSWORD, token_service(401), ["a"], "credentials"),
    "one-withheld-package": (PASSWORD, answers(403), ["a"] * 8, None),
    "private-image": (PASSWORD, token_service(200), MANY, None),
    "anonymous-private-image": ({}, token_service(200), MANY, None),
    "anonymous-missing-name": ({}, answers(403), MANY, None),
    "refuses-unknown": (PASSWORD | {"refuses_unknown": True}, answers(401), MANY, None),
    "missing-file": (PASSWORD, answers(404), MANY, None),
    "one-bad-path": ({}, answers(400), ["a"] * 8, None),
    "server-error": ({}, answers(500), ["a"], "unavailable"),
    "rate-limit": ({}, answers(429), ["a"], "rate_limit"),
}


@pytest.mark.parametrize("name", CASES)
def test_only_real_failures_count(admin, up, name):
    keys, up.every, paths, reason = CASES[name]
    put_proxy(admin, name, url=up.url, **keys)
    for path in paths:
        assert admin.repo("GET", f"/{name}/{path}").status >= 400
    assert reasons(admin, name) == ([reason] if reason else [])


def test_each_proxy_has_its_own_state_until_it_works_or_changes(admin, up):
    up.files.update(dict.fromkeys("abc", b"data"))
    for name in ("cured", "changed", "deleted"):
        put_proxy(admin, name, url=up.url + "/", **PASSWORD)
        up.every = answers(401)
        admin.get(f"/{name}/a", 403)
    wait_until("the status", lambda: (1, "deleted", "credentials") in failures(admin))
    up.every = None
    admin.get("/cured/b")
    assert [reasons(admin, name) for name in ("cured", "changed")] == [[], ["credentials"]]
    put_proxy(admin, "changed", url=up.url, username="robot", password="new-password")
    admin.must("DELETE", "/repositories/deleted")
    wait_until("the review", lambda: not reasons(admin, "changed") and not reasons(admin, "deleted"))


def test_names_need_credentials_and_paths_stay_hidden(admin, up):
    up.every = answers(401)
    put_proxy(admin, "confidential", url=up.url + "/path-with-a-key", **PASSWORD)
    admin.get("/confidential/a", 403)
    anonymous = type(admin)(admin.node)
    assert figure_of(anonymous, 'pantera_upstream_failing{reason="credentials"}') > 0
    assert b"confidential" not in anonymous.request(admin.node.metrics_port, "GET", "/metrics").body
    wait_until("the status", lambda: (1, "confidential", "credentials") in failures(admin))
    assert b"path-with-a-key" not in admin.api("GET", "/cluster").body
