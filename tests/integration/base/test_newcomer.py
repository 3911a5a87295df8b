# SPDX-License-Identifier: Apache-2.0
"""What a new user types or is given has the expected effect, or comes with a warning."""

import subprocess

import pytest

import drivers
from command_line import Cli
from pantera import PASSWORD, Client, Node, wait_until


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("newcomer") / "node"))
    node.start()
    yield node.admin()
    node.stop()


def create(admin, name, kind, **keys):
    if "members" not in keys:
        keys["storage"] = "default"
    if kind.endswith("-proxy"):
        keys["remotes"] = [{"url": f"http://127.0.0.1:{admin.node.port}/upstream"}]
    return admin.must("PUT", f"/repositories/{name}?probe=false", {"repo": {"type": kind, **keys}})


def user_with(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return admin.login(name)


def test_files_alone_configure_every_client_of_every_type(admin):
    types = sorted(admin.must("GET", "/repository-types")["types"], key=len)  # members come first
    assert len(types) >= 20 * 3
    for kind in types:
        members = {"members": ["a-" + kind.removesuffix("-group")]} if kind.endswith("-group") else {}
        create(admin, f"a-{kind}", kind, **members)
        setup = admin.must("GET", f"/repositories/a-{kind}/setup")
        for client in setup["clients"]:
            texts = [file["text"] for file in setup["files"] if file["client"] == client["name"]]
            needed = [step["text"] for step in client["configure"] if step["type"] in ("file", "command")]
            assert texts and all(text in "".join(texts) for text in needed), (kind, client["name"])
        for file in setup["files"]:
            if file["path"].endswith(".sh"):
                subprocess.run(["sh", "-n"], input=file["text"], text=True, check=True)
    assert " SUITE main" in admin.must("GET", "/repositories/a-deb-proxy/setup")["files"][-1]["text"]


def test_the_command_for_a_hex_package_has_the_name_that_mix_knows(admin):
    create(admin, "beam", "hexpm", repository="acme")
    assert drivers.Hexpm().publish(admin, "beam", "lib", "1.0.0").status < 300
    [version] = admin.must("GET", "/repositories/beam/packages/lib?version=1.0.0")["versions"]
    assert version["install"] == ["mix hex.package fetch lib 1.0.0 --repo=acme"]


def test_a_retention_rule_in_minutes_is_saved_with_a_warning(admin, tmp_path):
    rules = [{"older_than": "6mo"}, {"unused_for": "6m"}, {"older_than": "1h30m"}, {"older_than": "6ms"}]
    [warning] = create(admin, "brief", "file", retention=rules)["warnings"]
    assert "rule 2" in warning and '"6 months"' in warning
    cli = Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}").login()
    remote = ["--remote", f"http://127.0.0.1:{admin.node.port}/brief"]
    for words in ["new", "file"], ["brief", "file"], ["tested", "file-proxy", *remote]:
        cli("repo", "create", *words, "--set", 'retention=[{"older_than": "6m"}]')
        assert cli.err.count('"6 months"') == 1, words


def test_put_disables_a_user_for_a_caller_who_may(admin):
    editor = user_with(admin, "editor", {"api_user_permissions": ["read", "update"]})
    admin.put_user("leaver")
    session = admin.login("leaver")
    assert editor.api("PUT", "/users/leaver", {"enabled": False}).status == 403
    editor.must("PUT", "/users/leaver", editor.must("GET", "/users/leaver"))
    assert admin.api("PUT", "/users/leaver", {"enabled": "no"}).status == 400
    assert admin.api("PUT", "/users/admin", {"enabled": False}).status == 409
    admin.must("PUT", "/users/leaver", {"enabled": False})
    assert session.api("GET", "/auth/me").status == 401
    assert editor.api("PUT", "/users/leaver", {"enabled": True}).status == 403
    admin.must("PUT", "/users/leaver", {"enabled": True})
    admin.must("PUT", "/users/early", {"pass": PASSWORD, "enabled": False})
    assert [admin.must("GET", f"/users/{name}")["enabled"] for name in ("leaver", "early")] == [True, False]


def test_saving_a_disabled_role_says_that_it_grants_nothing(admin):
    create(admin, "public", "file")
    [warning] = admin.must("PUT", "/roles/anonymous", {"permissions": {"public": ["read"]}})["warnings"]
    assert "disabled" in warning and Client(admin.node).repo("GET", "/public/a").status == 401


def test_the_reader_of_a_group_finds_its_packages_under_its_name(admin):
    for name, version in ("npm", "1.0.0"), ("second", "2.0.0"), ("outside", "3.0.0"):
        create(admin, name, "npm")
        assert drivers.Npm().publish(admin, name, "findme", version).status < 300
    create(admin, "team", "npm-group", members=["npm", "second"])
    reader = user_with(admin, "reader", {"team": ["read"], "api_search_permissions": ["read"]})
    wait_until("the index", lambda: len(admin.must("GET", "/search?q=findme")["repo_counts"]) == 3)
    [found] = reader.must("GET", "/search/packages?q=findme")["items"]
    assert (found["repositories"], found["latest"]) == (["team"], "2.0.0")
    files = reader.must("GET", "/search?q=findme&repo=team")
    assert files["repo_counts"] == {"team": 2} and {hit["repo_name"] for hit in files["items"]} == {"team"}
    assert reader.must("GET", "/search?q=findme&repo=second")["items"] == []
