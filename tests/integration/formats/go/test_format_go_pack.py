# SPDX-License-Identifier: Apache-2.0
"""`pantera go pack` and `publish` give the checksums that the real go command computes from git."""

import json
import zipfile

import pytest

from client_habits import COMMIT
from go_kit import escape, module_zip
from pantera import PASSWORD, USER
from workstation import Workstation

ROOT = "corp.example/Team/repo.git"  # With ".git", the go command asks no web server for the repository.
UNTIDY = {
    "lib.go": "package lib\n",
    ".gitattributes": "docs export-ignore\n*_test.go export-ignore\nversion.go export-subst\n"
    "*.bat text eol=crlf\nid.txt ident\nbig.bin filter=upper\n",
    "docs/a.md": "a",
    "lib_test.go": "package lib\n",
    "version.go": "package lib // $Format:%H$\n",
    "run.bat": "a\nb\n",
    "id.txt": "$Id$\n",
    "big.bin": "lower",
    "empty": "",
    "grün/a b.txt": "x",
    "a/x": "sorts after a.x",
    "a.x": "",
    ".hg_archival.txt": "x",
    "vendor/modules.txt": "x",
    "vendor/top.go": "x",
    "vendor/other.example/p/p.go": "x",
    "pkg/vendor/vendor.go": "x",
    "pkg/vendor/deep/x.go": "x",
    "nested/go.mod": "module nested.example/x\n",
    "nested/deep/x.go": "x",
    "nested2/kept.go": "x",
    "upper/GO.MOD": "",
    "upper/x.go": "x",
}


def mod(path="", go="1.19"):
    return f"module {ROOT}{path}\n\ngo {go}\n"


def below(folder, files):
    return {f"{folder}/{name}": text for name, text in files.items()}


@pytest.fixture(name="w")
def workstation(tmp_path):
    variables = {"GOFLAGS": "-modcacherw", "GOTOOLCHAIN": "local", "GOPROXY": "direct", "GOSUMDB": "off"}
    w = Workstation(tmp_path, variables | {"GIT_ALLOW_PROTOCOL": "file:https"})
    remotes = [f"\tinsteadOf = https://{ROOT}\n", f"\tinsteadOf = https://{ROOT.removesuffix('.git')}\n"]
    w.write("~/.gitconfig", f'[url "file://{w.project}"]\n{"".join(remotes)}')
    return w


def commit(w, files, tag):
    """A text that begins with "-> " makes a link."""
    for name, text in files.items():
        path = w.write(name, text)
        if text.startswith("-> "):
            path.unlink()
            path.symlink_to(text[3:])
    w.run(f"{COMMIT} {tag} 2>&1")


def sums_of_go(w, module, version, variables=""):
    facts = json.loads(w.run(f"cd ~ && {variables} go mod download -json {module}@{version}"))
    return f"{module} {version} {facts['Sum']}\n{module} {version}/go.mod {facts['GoModSum']}\n"


LINKS = {"link": "-> lib.go", "folder": "-> docs", "linked/go.mod": "-> ../go.mod", "linked/x.go": "x"}
LAYOUTS = {  # the files, the tag, the end of the module's path, the version, and the words of the command
    "go 1.19": ({"go.mod": mod(), **UNTIDY, **LINKS}, "v1.0.0", "", "v1.0.0", "v1.0.0"),
    "go 1.24": ({"go.mod": mod(go="1.24.0"), **UNTIDY}, "v1.0.0-RC1", "", "v1.0.0-RC1", "v1.0.0-RC1"),
    "subfolder": (
        {"LICENSE": "a\n", ".gitattributes": "* export-ignore\nLICENSE eol=crlf\n*.md eol=crlf\n"}
        | below("a/b", {"go.mod": mod("/a/b"), "x.md": "x\n", **UNTIDY}),
        "a/b/v0.1.0", "/a/b", "v0.1.0", "v0.1.0 a/b",
    ),
    "own license": (
        {"LICENSE": "a", "sub/LICENSE": "b", "sub/go.mod": mod("/sub")},
        "sub/v1.0.0", "/sub", "v1.0.0", "sub/v1.0.0",
    ),
    "linked license": (
        {"LICENSE": "a", "sub/LICENSE": "-> ../LICENSE", "sub/go.mod": mod("/sub")},
        "sub/v1.0.0", "/sub", "v1.0.0", "sub/v1.0.0",
    ),
    "major branch": ({"go.mod": mod("/v2"), "v2/x.go": "x"}, "v2.0.0", "/v2", "v2.0.0", "v2.0.0"),
    "major folder": (
        {"go.mod": mod(), "LICENSE": "-> COPYING", "v2/go.mod": mod("/v2")},
        "v2.0.0", "/v2", "v2.0.0", "v2.0.0",
    ),
    "major subfolder": (
        {"LICENSE": "a", "api/go.mod": mod("/api"), "api/v3/go.mod": mod("/api/v3")},
        "api/v3.1.0", "/api/v3", "v3.1.0", "v3.1.0 api/v3",
    ),
    "no go.mod": (UNTIDY, "v2.0.0", "", "v2.0.0+incompatible", f"v2.0.0+incompatible --module {ROOT}"),
}  # fmt: skip


@pytest.mark.long
@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_checksums_are_those_of_go(w, layout):
    files, tag, suffix, version, words = LAYOUTS[layout]
    commit(w, files, tag)
    expected = sums_of_go(w, ROOT + suffix, version)
    w.write("uncommitted.go", "x")
    w.write(".git/info/attributes", "* eol=crlf\n")
    w.run("git config --global filter.upper.smudge 'tr a-z A-Z' && git config core.autocrlf true")
    assert w.run(f"pantera go pack {words}") == expected
    assert not list(w.home.glob("pantera-*"))


def test_shallow_clones_worktrees_and_pseudo_versions(w):
    commit(w, {"go.mod": mod(), **UNTIDY}, "other")
    version = json.loads(w.run(f"cd ~ && go mod download -json {ROOT}@other"))["Version"]
    expected = sums_of_go(w, ROOT, version)
    w.run("git clone -q --depth 1 file://$PWD ~/shallow && git worktree add -q --detach ~/tree")
    for words in ("~/shallow", "~/tree", "--revision HEAD"):
        assert w.run(f"pantera go pack {version} {words}") == expected


def test_a_folder_is_packed_without_git_and_without_its_own_output(w):
    files = {name: text for name, text in UNTIDY.items() if name != ".gitattributes"}
    commit(w, {"go.mod": mod(), **files, **LINKS}, "v1.0.0")
    expected = sums_of_go(w, ROOT, "v1.0.0")
    assert [w.run("pantera go pack v1.0.0 --no-git") for _ in range(2)] == [expected] * 2
    assert f"{ROOT}@v1.0.0/lib.go" in zipfile.ZipFile(w.path("module.zip")).namelist()


@pytest.mark.parametrize("attributes", ["", "* text eol=crlf\n"], ids=["plain", "crlf"])
def test_a_published_module_matches_the_go_sum_from_git(w, bench, attributes):
    commit(w, {"go.mod": mod(), **UNTIDY, **LINKS, ".gitattributes": attributes}, "v1.0.0")
    expected, repo = sums_of_go(w, ROOT, "v1.0.0"), bench.repository("go")
    w.env |= {"PANTERA_URL": f"http://127.0.0.1:{bench.node.api_port}", "PANTERA_USER_NAME": USER}
    for zone in ("UTC", "Asia/Tokyo"):  # a repeated job sends the same bytes
        assert w.run(f"TZ={zone} pantera go publish {repo} v1.0.0 --pass {PASSWORD}") == expected
    assert ("warning" in w.run("pantera go pack v1.0.0")) == bool(attributes)
    for suffix in ("info", "mod", "zip"):
        path = f"{escape(ROOT)}/@v/v1.0.0.{suffix}"
        w.write(f"~/served/{path}", bench.admin.get(f"/{repo}/{path}").body)
    assert sums_of_go(w, ROOT, "v1.0.0", "GOPATH=~/other GOPROXY=file://$HOME/served") == expected


def test_an_earlier_mod_file_may_differ_only_in_its_line_ends(bench):
    stem = f"/{bench.repository('go')}/example.com/m/@v/v1.0.0"
    bench.admin.put(f"{stem}.mod", b"module example.com/m\n")
    for text, status in (("module example.com/m\r\ngo 1.19\r\n", 409), ("module example.com/m\r\n", 201)):
        data = module_zip("example.com/m", "v1.0.0", mod=text)
        assert bench.admin.repo("PUT", f"{stem}.zip", data).status == status


@pytest.mark.parametrize(
    "files, words, status, reason",
    [
        ({"a.go": "", "A.go": ""}, "v1.0.0", 1, "collide"),
        ({"aux.go": ""}, "v1.0.0", 1, "aux.go"),
        ({"LICENSE": "x" * (16 * 2**20 + 1)}, "v1.0.0", 1, "LICENSE"),
        ({}, "v1.0.1", 4, "no tag 'v1.0.1'"),
        ({}, "v1.0.0 --revision=--all", 4, "no commit"),
        ({}, "1.0", 1, "such as v1.2.0"),
        ({}, "v2.0.0 --revision HEAD", 1, "v2.0.0 does not match the module path"),
        ({"docs/x": ""}, "v1.0.0 docs --revision HEAD", 1, "no file 'docs/go.mod'"),
        ({}, "v1.0.0 ~/bin", 1, "--no-git"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_errors_leave_no_file(w, files, words, status, reason):
    commit(w, {"go.mod": mod(), **files}, "v1.0.0")
    assert reason in w.run(f"pantera go pack {words}", status)
    assert not w.path("module.zip").exists()


def test_a_module_over_the_size_limit_is_rejected(w):
    w.write("go.mod", mod())
    assert "limit of 500 MiB" in w.run("truncate -s 501M big && pantera go pack v1.0.0 --no-git", 1)
