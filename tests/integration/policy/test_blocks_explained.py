# SPDX-License-Identifier: Apache-2.0
"""An explanation by name agrees with the download, and a group's package page hides the group's members."""

import json
from contextlib import closing

import pytest

from command_line import Cli
from npm_kit import document, tgz
from pantera import PASSWORD, Client, Node
from upstream import Upstream


@pytest.fixture(scope="module", name="client")
def _client(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("explained") / "node"))
    node.start()
    admin = node.admin()
    create(admin, "libs", "npm")
    body = json.dumps(document("pad", "1.0.0", tgz("pad", "1.0.0"))).encode()
    assert admin.repo("PUT", "/libs/pad", body, {"Content-Type": "application/json"}).status < 300
    yield admin
    node.stop()


def create(client, name, kind, **keys):
    storage = {} if kind.endswith("-group") else {"storage": "default"}
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **storage, **keys}})


def explained(client, repo, package):
    return client.must("GET", f"/explain?repository={repo}&package={package}")


@pytest.mark.parametrize(("cooldown", "verdict", "status"), [(True, "refused", 403), (False, "passed", 200)])
def test_a_version_that_nobody_has_fetched_passes_only_without_a_cooldown(client, cooldown, verdict, status):
    token = client.must("POST", "/auth/token/generate", {"label": verdict})["token"]
    remote = {"url": f"http://127.0.0.1:{client.node.port}/libs", "token": token}
    create(client, verdict, "npm-proxy", remotes=[remote], cooldown={"enabled": cooldown})
    step = explained(client, verdict, "pad@1.0.0")["steps"][-1]
    assert (step["verdict"], "TOO_YOUNG" in step["text"]) == (verdict, cooldown), step
    assert client.repo("GET", f"/{verdict}/pad/-/pad-1.0.0.tgz").status == status


def test_the_command_says_that_the_status_is_that_of_the_index(client, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{client.node.api_port}").login()
    said = cli("explain", "libs", "pad@9.0.0")
    assert "The response is 200 for the index /libs/pad" in said, said


def test_a_deb_package_is_explained_in_a_suite_that_exists(client):
    release = f"Suite: stable\nSHA256:\n {'0' * 64} 1 main/binary-amd64/Packages\n".encode()
    with closing(Upstream()) as upstream:
        upstream.add("dists/stable/InRelease", release)
        create(client, "mirror", "deb-proxy", remotes=[{"url": upstream.url}])
        create(client, "debs", "deb-group", members=["mirror"], signature="upstream")
        assert client.repo("GET", "/debs/dists/stable/InRelease").status == 200
        for repo in ("mirror", "debs"):
            told = explained(client, repo, "tool")
            assert (told["url"], told["status"]) == (f"/{repo}/dists/stable/InRelease", 200)
    create(client, "own", "deb", suite="nightly")
    assert explained(client, "own", "tool")["url"] == "/own/dists/nightly/InRelease"


def test_a_package_page_names_only_a_member_that_the_user_may_see(client):
    create(client, "all", "npm-group", members=["libs"])
    client.must("PUT", "/roles/all", {"permissions": {"all": ["read"]}})
    client.must("PUT", "/users/ann", {"pass": PASSWORD, "roles": ["all"]})
    ann = Client(client.node, "ann", PASSWORD)
    page = ann.must("GET", "/repositories/all/packages/pad?version=1.0.0")
    assert page["repository"] == "all" and "libs" not in json.dumps(page), page
    assert client.must("GET", "/repositories/all/packages/pad")["repository"] == "libs"


def test_the_index_of_a_wholly_blocked_package_gives_the_reason(client):
    with closing(Upstream()) as upstream:
        entry = {"name": "evil", "vers": "1.0.0", "deps": [], "cksum": "0" * 64, "features": {}}
        upstream.add("ev/il/evil", json.dumps(entry).encode() + b"\n")
        create(client, "crates", "cargo-proxy", remotes=[{"url": upstream.url}])
        assert client.repo("GET", "/crates/index/ev/il/evil").status == 200
        client.must("POST", "/blocks", {"package": "cargo:evil", "reason": "INC-4711"})
        refused = client.repo("GET", "/crates/index/ev/il/evil")
        assert refused.status == 404 and b"blocked; 1.0.0: INC-4711" in refused.body, refused
