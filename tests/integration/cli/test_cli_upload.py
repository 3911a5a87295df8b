# SPDX-License-Identifier: Apache-2.0
"""`pantera file upload`: which argument is the target, and where each file goes."""
import itertools
import pathlib

import pytest

from command_line import FAILED, USAGE, Cli
from npm_kit import tgz
from pantera import Node

LOCAL_FILES = ["a.zip", "b.zip", "c.zip", "out/a.zip", "site/index.html", "site/css/main.css",
               "site/.git/config"]
# The arguments after the repository, and which local file each stored path has.
UPLOADS = {
    "a.zip": {"a.zip": "a.zip"},
    "a.zip b.zip": {"a.zip": "a.zip", "b.zip": "b.zip"},
    "a.zip b.zip c.zip": {"a.zip": "a.zip", "b.zip": "b.zip", "c.zip": "c.zip"},
    "a.zip b.zip new/": {"new/a.zip": "a.zip", "new/b.zip": "b.zip"},
    "a.zip b.zip --to out": {"out/a.zip": "a.zip", "out/b.zip": "b.zip"},
    "a.zip --to b.zip": {"b.zip": "a.zip"},
    "b.zip out/a.zip --to /": {"b.zip": "b.zip", "a.zip": "out/a.zip"},
    "site": {"site/index.html": "site/index.html", "site/css/main.css": "site/css/main.css"},
    "site/ --to v1": {"v1/index.html": "site/index.html", "v1/css/main.css": "site/css/main.css"},
    "out --to v1/": {"v1/out/a.zip": "out/a.zip"},
    "site/.git": {".git/config": "site/.git/config"},
    "out --to /": {"out/a.zip": "out/a.zip"},
    # These are the forms of 0.7.0.
    "a.zip 1.0/app.zip": {"1.0/app.zip": "a.zip"},
    "a.zip new/": {"new/a.zip": "a.zip"},
    "b.zip out/": {"out/b.zip": "b.zip"},
    "out/a.zip out/a.zip": {"out/a.zip": "out/a.zip"},
    "a.zip ''": {"a.zip": "a.zip"},
    "- b.zip": {"b.zip": "standard input"},
}
MISTAKES = {
    "out/a.zip b.zip": "--to",
    "a.zip site": "--to",
    "a.zip b.zip out/": "--to",
    "a.zip b.zip c.zpi": "c.zpi: No such file",
    "a.zip *.tar": "*.tar: No such file",
    "a.zip out/a.zip --to x/": "would both be stored as x/a.zip",
}
numbers = itertools.count()


@pytest.fixture(name="node", scope="module")
def _node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("upload") / "node")).start()
    yield node
    assert node.stop() == 0


@pytest.fixture(name="cli")
def _cli(node, tmp_path):
    for name in LOCAL_FILES:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    return Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()


def new_repository(cli, kind="file"):
    name = f"repo-{next(numbers)}"
    cli("repo", "create", name, kind)
    return name


def stored(cli, repository, folder=""):
    found = {}
    for row in cli.json("file", "list", repository, folder):
        path = f"{folder}/{row['name']}".lstrip("/")
        if row["type"] == "file":
            found[path] = cli("file", "download", repository, path, "-")
        else:
            found |= stored(cli, repository, path)
    return found


def test_each_file_is_stored_where_the_command_says(cli):
    for line, expected in UPLOADS.items():
        repository = new_repository(cli)
        words = [word.strip("'") for word in line.split()]
        assert cli("file", "upload", repository, *words, stdin="standard input") == ""
        assert all(path in cli.err and file in cli.err for path, file in expected.items()), cli.err
        assert stored(cli, repository) == expected, line


def test_nothing_is_uploaded_unless_the_command_has_one_meaning(cli):
    repository = new_repository(cli)
    for line, advice in MISTAKES.items():
        cli("file", "upload", repository, *line.split(), code=USAGE)
        assert advice in cli.err, line
    assert not stored(cli, repository)


def test_a_stale_local_file_does_not_replace_the_target_of_an_old_script(cli):
    repository = new_repository(cli)
    cli("file", "upload", repository, "c.zip", "--to", "b.zip")
    cli("file", "upload", repository, "a.zip", "b.zip", code=USAGE)
    assert "--to" in cli.err and stored(cli, repository) == {"b.zip": "c.zip"}


def test_what_is_left_out_is_named_and_the_rest_is_uploaded(cli):
    files, packages = new_repository(cli), new_repository(cli, "npm")
    pathlib.Path(cli.home, "out/link").symlink_to("../b.zip")
    cli("file", "upload", files, "out", code=FAILED)
    assert "link: it is a symbolic link" in cli.err and "uploaded 1 of 2 files" in cli.err
    assert stored(cli, files) == {"out/a.zip": "out/a.zip"}
    cli("file", "upload", files, "site")
    assert "site/.git/config was left out" in cli.err

    pathlib.Path(cli.home, "z.tgz").write_bytes(tgz("lib", "1.0.0"))
    cli("file", "upload", packages, "a.zip", "z.tgz", code=FAILED)
    assert "a.zip was not uploaded" in cli.err and cli.json("package", "show", packages, "lib")
    assert len(cli.json("file", "upload", files, "a.zip", "b.zip")["files"]) == 2


def test_a_terminal_sees_the_progress(cli):
    repository = new_repository(cli)
    with pathlib.Path(cli.home, "large.bin").open("wb") as file:
        file.truncate(300 << 20)
    code, shown = cli.at_terminal("file", "upload", repository, "large.bin")
    assert code == 0 and "large.bin (1 of 1): " in shown and " of 300.0 MiB\r" in shown
