# SPDX-License-Identifier: Apache-2.0
"""`pantera api`, and the commands for everyday tasks that once needed the API."""
import contextlib
import datetime
import json
import re

import pytest

from command_line import FAILED, NOT_FOUND, OK, USAGE, Cli
from npm_kit import tgz
from upstream import Upstream


@pytest.fixture(name="node")
def _node(make_node):
    return make_node()


@pytest.fixture(name="cli")
def _cli(node, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    cli.variables["PANTERA_NEW_PASS"] = "a long new password"
    return cli


def test_api_sends_queries_fields_and_files(cli, tmp_path):
    cli("api", "-X", "PUT", "repositories/files", "repo.type=file", "repo.storage=default")
    cli("api", "/api/v1/repositories/files", "--method", "patch", "repo.description=a & b")
    assert cli.json("api", "/repositories/files")["repo"]["description"] == "a & b"
    assert json.loads(cli("api", "/repositories", "type=npm"))["items"] == []

    (tmp_path / "data").write_text('{"spaced":   1}')
    upload = ["api", "-X", "PUT", "/repositories/files/artifact", "path=a b&c.json", "-f", "data"]
    cli(*upload)
    assert cli("api", "/repositories/files/artifact/download", "path=a b&c.json") == '{"spaced":   1}'
    cli(*upload, "--header", "If-None-Match: *", code=FAILED)
    cli("api", "-X", "PUT", "/roles/readers", "-f", "-", stdin='{"permissions": {"files": ["read"]}}')
    assert cli.json("role", "show", "readers")["permissions"] == {"files": ["read"]}

    cli("api", "/repositories/none", code=NOT_FOUND)
    cli("api", "-X", "PATCH", "/repositories/files", "repo.qouta=1", code=FAILED)
    for mistake in (["-X", "GIT", "/roles"], ["/roles", "-f", "data"], ["/roles", "q"], [cli.url + "/roles"],
                    ["/roles", "--header", "A: b\r\nC: d"]):
        cli("api", *mistake, code=USAGE)


def undo(cli):
    [deletion] = re.findall(r"pantera deletion undo (\d+)", cli.err)
    cli("deletion", "undo", deletion)


def test_a_folder_and_a_whole_package_are_deleted_and_restored(cli, tmp_path):
    cli("repo", "create", "files", "file")
    for path in ("old/a", "old/deep/b", "older/c"):
        cli("file", "upload", "files", "-", path)
    cli("file", "delete", "files", "old", code=NOT_FOUND)
    assert "add --recursive" in cli.err
    assert cli.at_terminal("file", "delete", "files", "old", "--recursive", typed="no\n")[0] == FAILED
    cli("file", "delete", "files", "old", "--recursive")
    said = cli.err
    assert [row["name"] for row in cli.json("file", "list", "files")] == ["older"]
    cli.err = said
    undo(cli)
    assert len(cli.json("file", "list", "files", "old")) == 2

    cli("repo", "create", "libs", "npm")
    for name, version in (("ui", "1.0.0"), ("ui", "1.1.0"), ("ui", "2.0.0-rc.1"), ("ui-kit", "1.0.0")):
        (tmp_path / "lib.tgz").write_bytes(tgz(name, version))
        cli("file", "upload", "libs", "lib.tgz")
    assert len(cli.json("package", "delete", "libs", "ui", "*", "--dry-run")) == 3
    assert len(cli.json("package", "delete", "libs", "ui", "*")) == 3
    said = cli.err
    assert [row["name"] for row in cli.json("package", "list", "libs")] == ["ui-kit"]
    cli("package", "delete", "libs", "ui", "*", code=NOT_FOUND)
    cli("package", "delete", "libs", "ui*", "*", code=USAGE)
    cli.err = said
    undo(cli)
    assert len(cli.json("package", "show", "libs", "ui")) == 3


def test_a_cache_is_cleared_in_part_or_as_a_whole(cli, node):
    upstream = Upstream()
    try:
        cli("repo", "create", "mirror", "file-proxy", "--remote", upstream.url, "--no-test")
        for path in ("a/1.zip", "b/1.zip"):
            upstream.files[path] = b"bytes"
            assert node.admin().request(node.port, "GET", f"/mirror/{path}").status == 200
    finally:
        upstream.close()
    cli("repo", "clear-cache", "mirror", "", code=USAGE)
    cli("repo", "clear-cache", "mirror", "a")
    assert [row["name"] for row in cli.json("file", "list", "mirror")] == ["b"]
    cli("repo", "clear-cache", "mirror")
    assert not cli.json("file", "list", "mirror")


@pytest.mark.parametrize("name", ["npm", "pypi"])
def test_clearing_a_package_refreshes_its_versions(cli, node, name):
    release = {"name": "lib", "version": "1.0.0", "dist": {"tarball": "lib-1.0.0.tgz"}}
    file = {"filename": "lib-1.0.tar.gz", "url": "lib-1.0.tar.gz", "hashes": {}}
    path, index = {"npm": ("lib", {"name": "lib", "versions": {"1.0.0": release}}),
                   "pypi": ("lib/", {"meta": {"api-version": "1.0"}, "files": [file]})}[name]
    folder = "simple/" if name == "pypi" else ""
    with contextlib.closing(Upstream()) as upstream:
        upstream.files[path] = json.dumps(index).encode()
        cli("repo", "create", "mirror", f"{name}-proxy", "--remote", upstream.url, "--no-test")
        for cleared, requests in (("other", 1), ("lib", 1), ("other", 2)):
            assert node.admin().request(node.port, "GET", f"/mirror/{folder}{path}").status == 200
            assert upstream.count(path) == requests
            cli("repo", "clear-cache", "mirror", cleared)


def test_single_permissions_are_granted_and_revoked(cli):
    cli("role", "put", "team", "libs=read,write", "libs/docs/**=delete", "api_user_permissions=read")
    cli("role", "disable", "team")
    before = cli.json("role", "show", "team")
    cli("role", "grant", "team", "images=read", "libs=read,delete")
    assert sorted(cli.json("role", "show", "team")["permissions"]["libs"]) == ["delete", "read", "write"]
    cli("role", "revoke", "team", "images=read", "libs=raed", code=FAILED)
    cli("role", "grant", "team", "libs=raed", code=FAILED)
    cli("role", "revoke", "team", "images=read", "libs=delete")
    assert cli.json("role", "show", "team") == before
    cli("role", "grant", "team", "*=read")
    cli("role", "revoke", "team", "libs=read")
    assert "still allows libs=read, through its entry for '*'" in cli.err
    cli("role", "grant", "none", "libs=read", code=NOT_FOUND)


def test_a_token_can_last_a_year_once_the_limit_is_raised(cli):
    cli("token", "create", "ci", "--expires", "1y", code=FAILED)
    cli(*re.search(r"`pantera (.*)DAYS`", cli.err)[1].replace("=", "=365").split())
    today = datetime.datetime.now(datetime.UTC)
    for option, value, days in (("--expires", "1y", 365), ("--expires", "30", 30),
                                ("--expires", f"{today + datetime.timedelta(days=10, hours=1):%FT%R}", 10)):
        expires = datetime.datetime.fromisoformat(cli.json("token", "create", option, value)["expires_at"])
        assert round((expires - today) / datetime.timedelta(days=1)) == days
    cli("token", "create", "--expires", "never", code=FAILED)
    cli(*re.search(r"`pantera (.*)`", cli.err)[1].split())
    assert not cli.json("token", "create", "--expires", "never").get("expires_at")


def test_options_filter_lists(cli):
    for name in ("first", "second"):
        cli("repo", "create", name, "file")
        cli("file", "upload", name, "-", "report.txt")
    for line in ("audit --repo first --since 1h --until 2999-01-01 --resource-type repository",
                 "--search fir repo list", "user list --sort name --sort-dir desc"):
        assert cli(*line.split()).count("\n") == 2, line
    assert [hit["repo_name"] for hit in cli.json("search", "report", "--repo", "first")["items"]] == ["first"]


def test_a_lock_file_without_a_reader_gets_one_error(cli, tmp_path):
    packages = [{"name": f"acme/p{n}", "version": "1.0.0"} for n in range(20)]
    (tmp_path / "composer.lock").write_text(json.dumps({"packages": packages}, indent=2))
    for options in ([], ["--format", "npm"]):
        cli("affected", "--from", "composer.lock", *options, code=USAGE)
        assert cli.err.count("\n") == 1 and "looks like a lock file" in cli.err
    (tmp_path / "requirements.lock").write_text("requests==2.0.0\n")
    cli("affected", "--from", "requirements.lock", "--format", "pypi")


def test_a_rename_first_says_who_needs_the_new_name(cli, tmp_path):
    for line in ("repo create libs file", "repo create libs-2 file", "role put team libs=read",
                 "role put others libs-2=read", "user create ann --role team",
                 "token create deploy --repo libs=read",
                 "role put movers *=read api_repository_permissions=move", "user create mo --role movers"):
        cli(*line.split())
    cli("repo", "rename", "libs", "new", "--dry-run")
    assert "role 'team', which applies to ann" in cli.err and "token 'deploy' of admin" in cli.err
    assert "others" not in cli.err

    mover = Cli(tmp_path / "mo", cli.url).login("mo", cli.variables["PANTERA_NEW_PASS"])
    code, shown = mover.at_terminal("repo", "rename", "libs", "new", typed="no\n")
    assert code == FAILED and "roles that are not shown: 1" in shown
    assert not re.search(r"\b(team|ann|deploy)\b", shown)
    assert cli.at_terminal("repo", "rename", "libs", "new", typed="yes\n")[0] == OK
    cli("repo", "rename", "new", "newer")
    assert "role 'team'" in cli.err and cli.err.endswith("Renamed the repository 'new' to 'newer'.\n")
