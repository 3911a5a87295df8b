# SPDX-License-Identifier: Apache-2.0
"""For drills: a bucket on versitygw, a registry that takes writes, and an operator with the manual."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import threading
import time

from command_line import Cli
from drivers import Npm
from pantera import PASSWORD, ROOT, USER, Patient, wait_until
from s3 import S3
from shipping import wait_shipped, wait_state

NPM = Npm()


def commands(heading, page=None):
    """The `pantera` commands in the examples below a heading. The default page is that on recovery."""
    page = page or pathlib.Path(ROOT, "docs/operate/recovery.md").read_text(encoding="utf-8")
    (section,) = [text for text in re.split(r"^#+ ", page, flags=re.M) if text.startswith(heading + "\n")]
    lines = re.findall(r"^(?:\$ )?pantera (.*)", section, re.M)
    assert lines, heading
    return [shlex.split(line, comments=True) for line in lines]


class Bucket(S3):
    """versitygw keeps each object as a file."""

    def __init__(self, directory):
        super().__init__(directory, "strict")
        self.folder = pathlib.Path(self.dir, "data", self.bucket)

    def markers(self):
        return self.keys("owners/")

    def has(self, data):
        return data in map(self.read, self.keys())

    def read(self, key):
        with contextlib.suppress(FileNotFoundError):
            return (self.folder / key).read_bytes()
        return None

    def copy_to(self, other, keys):
        for key in keys:
            (other.folder / key).parent.mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(FileNotFoundError):  # deleted since it was listed
                shutil.copy(self.folder / key, other.folder / key)

    def replace_key(self, key):
        self.stop()
        self.start(S3_STRICT_KEY=key)


class Operator:
    """Types commands at one node, in a folder with the cluster key of `first` and a file for each storage."""

    def __init__(self, node, first=None, **storages):
        self.node, self.admin = node, None
        self.cli = Cli(f"{node.dir}/home", f"http://127.0.0.1:{node.api_port}", node.program)
        self.cli.variables = {"PANTERA_USER_NAME": USER}
        if first:
            shutil.copy(f"{first.data}/cluster.key", self.cli.home)
        for name, storage in storages.items():
            pathlib.Path(self.cli.home, f"{name}.json").write_text(json.dumps(storage), encoding="utf-8")
        self.run("login")

    def run(self, *words, code=0):
        """Returns all that the command has printed. With `code=None` it may succeed or fail."""
        is_login = words[0] == "login"
        process = self.cli.start(*words, env={"PANTERA_USER_PASS": PASSWORD} if is_login else {})
        try:
            said = "".join(process.communicate("", timeout=180))
        finally:
            process.kill()
        print("$ pantera", *words, "\n", said)  # pytest shows the story of a failed test
        assert process.returncode in ((0, 1) if code is None else (code,)), (words, said)
        if is_login:
            self.admin = Patient(self.node).login()
        return said

    def follow(self, heading, page=None):
        return "".join(self.run(*words) for words in commands(heading, page))

    def lacks(self, files):
        return {path for path, data in files.copy().items() if not self.serves(path, data)}

    def serves(self, path, data):
        return self.admin.repo("GET", path).body == data

    def listed(self):
        """The files of the versions in npm's index."""
        return {f"/libs/{NPM.file('lib', version)}" for version in NPM.versions(self.admin, "libs", "lib")}

    def assert_has_exactly(self, files):
        assert not self.lacks(files)
        assert self.listed() == {path for path in files if path.startswith("/libs/")}
        assert self.admin.repo("GET", "/files/of-the-copy").status == 404
        self.run("check")


class Production(Operator):
    """Ships its log, reports to a webhook, and takes plain files and npm packages on all nodes in turn.
    `files` has what it has acknowledged: path → bytes."""

    def __init__(self, nodes, receiver, backups=None):
        super().__init__(nodes[0])
        self.nodes, self.files = nodes, {}
        if backups:
            self.admin.must("PUT", "/storages/backups", backups)
        self.run("settings", "set", "backup", "period=7d", f"storage={'backups' if backups else 'default'}")
        self.run("repo", "create", "libs", "npm")
        self.run("webhook", "put", "ci", receiver.url)
        wait_shipped(self.admin)
        self.stopped = threading.Event()
        self.writer = threading.Thread(target=self.write, daemon=True)
        self.writer.start()

    def write(self):
        clients, number = [self.admin.at(node) for node in self.nodes], 0
        while not self.stopped.wait(0.3):
            number += 1
            client, version, data = clients[number % len(clients)], f"1.{number}.0", os.urandom(500)
            client.put(f"/files/{number}.bin", data)
            assert NPM.publish(client, "libs", "lib", version).status == 201
            path = f"/libs/{NPM.file('lib', version)}"
            self.files.update({f"/files/{number}.bin": data, path: client.get(path).body})

    def wait_writes(self, count=6):
        wanted = len(self.files) + count
        wait_until(f"{count} more files", lambda: len(self.files) >= wanted, 90)
        return self.files.copy()

    def shipped_files(self):
        """Under writes, the lag may never be 0."""
        files, since = self.wait_writes(), time.monotonic()

        def are_shipped():
            age = time.monotonic() - since
            return wait_state(self.admin, "shipping")["lag_seconds"] < age

        wait_until("the files are in the log", are_shipped, 60, 0.1)
        return files

    def stop_writes(self):
        self.stopped.set()
        self.writer.join()

    def lose_nodes(self):
        self.stop_writes()
        wait_shipped(self.admin)
        for node in self.nodes:
            node.kill()
