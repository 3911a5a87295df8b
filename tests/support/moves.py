# SPDX-License-Identifier: Apache-2.0
"""What the tests of moved data folders and storage locations share."""
import pathlib
import re
import subprocess

from pantera import ROOT, wait_until


def folder(path, **more):
    return {"type": "fs", "path": str(path), **more}


def copy(source, target):
    subprocess.run(["cp", "-a", str(source), str(target)], check=True)


def contents(path):
    """Everything below a folder, to find out later whether anything there has changed."""
    return {p: (p.stat().st_mtime_ns, p.is_file() and p.read_bytes()) for p in pathlib.Path(path).rglob("*")}


def objects_in(path):
    """{content: file} for the folder of a storage location."""
    return {p.read_bytes(): p for p in pathlib.Path(path).glob("blobs/*/*")}


def upload(admin, *names, repository="files"):
    """The content of each file is its name."""
    for name in names:
        admin.put(f"/{repository}/{name}", name.encode())


def assert_served(admin, *names, repository="files"):
    for name in names:
        assert admin.get(f"/{repository}/{name}").body == name.encode()


def path_of(admin, storage="default"):
    return admin.must("GET", f"/storages/{storage}")["path"]


def change_address(admin, config):
    """Nodes reserve keys in the background after a start or an upload, which can interrupt the check."""
    def attempt():
        response = admin.api("PUT", "/storages/default", config)
        return b"was written to" not in response.body and response

    response = wait_until("an undisturbed check", attempt)
    assert response.status == 200, response
    return response.json()


def manual_scripts(heading, paths):
    """The shell examples of a section of the storage guide, with the test's paths in place of its own."""
    page = pathlib.Path(ROOT, "docs/guide/storage.md").read_text(encoding="utf-8")
    section = page.split(f"## {heading}\n")[1].split("\n## ")[0]
    for theirs, ours in paths.items():
        section = section.replace(theirs, str(ours))
    scripts = re.findall(r"```sh\n(.*?)```", section, re.S)
    assert not re.search(r"[ =]/(var|srv|mnt)/", "".join(scripts)), "a path was not replaced"
    return scripts


def run_script(cli, script):
    """Returns both outputs."""
    done = subprocess.run(["sh", "-ec", script], env=cli.environment({}), cwd=cli.folder, text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    assert done.returncode == 0, done.stdout
    return done.stdout
