# SPDX-License-Identifier: Apache-2.0
"""Module archives that the go command did not write."""

import json
import subprocess
import zipfile

import pytest

from go_kit import front, go, put_repo, upload

__all__ = ["front", "go"]


def test_a_fork_keeps_its_name(make_node, front, go):
    node = make_node()
    admin, proxy = node.admin(), front(node)
    put_repo(admin)
    files = {"/example.com/fork@v1.0.0/": "", "go.mod": "module example.com/lib\n", "sub/": ""}
    files["sub/a..go"] = "package sub\n"
    for _ in range(2):  # the same bytes again are no conflict
        assert upload(admin, "example.com/fork", "v1.0.0", files=files).status < 300
    replace = "-replace=example.com/lib=example.com/fork@v1.0.0"
    go(proxy, "mod", "edit", "-require=example.com/lib@v1.0.0", replace)
    assert json.loads(go(proxy, "mod", "download", "-json", "example.com/lib"))["Path"] == "example.com/fork"


def names_in(download):
    with zipfile.ZipFile(json.loads(download)["Zip"]) as module:
        return sorted(module.namelist())


@pytest.mark.parametrize("language", ["1.19", pytest.param("1.24", marks=pytest.mark.long)])
def test_an_archive_of_git_has_the_checksum_of_its_repository(make_node, front, go, tmp_path, language):
    module, tree = "git.example/lib.git", tmp_path / "lib"
    for name in ("a.go", "vendor/modules.txt", "vendor/q/a.go", "p/vendor/a.go", "p/vendor/q/a.go"):
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text("package a\n")
    (tree / "go.mod").write_text(f"module {module}\n\ngo {language}\n")
    (tmp_path / ".gitconfig").write_text(f'[url "file://{tmp_path}/"]\ninsteadOf = https://git.example/\n')
    archive = f"archive --prefix={module}@v1.0.0/ -o ../lib.zip v1.0.0"
    commit = "-c user.name=a -c user.email=a@b commit -qm a"
    for command in ("init -q", "add .", commit, "tag v1.0.0", archive):
        subprocess.run(["git", *command.split()], cwd=tree, check=True)
    node = make_node()
    admin, proxy = node.admin(), front(node)
    put_repo(admin)
    admin.put(f"/go/{module}/@v/v1.0.0.zip", (tmp_path / "lib.zip").read_bytes())
    direct = {"GOPROXY": "direct", "GIT_ALLOW_PROTOCOL": "file:https", "GOMODCACHE": f"{tmp_path}/gopath/git"}
    ours, theirs = (go(proxy, "mod", "download", "-json", f"{module}@v1.0.0", **env) for env in ({}, direct))
    assert names_in(ours) == names_in(theirs)
    assert json.loads(ours)["Sum"] == json.loads(theirs)["Sum"]
