# SPDX-License-Identifier: Apache-2.0
"""Whatever happens to an object or to its cached copy, no client finishes a download with wrong bytes."""
import contextlib
import http.client
import os
import pathlib
import random
import sqlite3
import subprocess

import pytest

from command_line import admin_cli
from drivers import FORMATS
from large_files import MIB
from pantera import PASSWORD, USER, wait_until
from places import Place
from replicas import select
from slow_bucket import SlowBucket
from spoiled_objects import Spoiler, flip

SIZES = [1, 700, 16 << 10, (16 << 10) + 1, 300_000, MIB, 6 * MIB + 1]
HARMS = {
    "flip": lambda rng, data: flip(data, rng.randrange(len(data))),
    "flip the end": lambda _, data: flip(data, len(data) - 1),
    "truncate": lambda rng, data: data[:rng.randrange(len(data))],
    "extend": lambda _, data: data + b"\0",
    "rotate": lambda _, data: data[256 << 10:] + data[:256 << 10] if len(data) > 256 << 10 else flip(data, 0),
}


@pytest.fixture
def bucket():
    with contextlib.closing(SlowBucket()) as made:
        yield made


def fetch(admin, path, first=None, last=None):
    """Returns the body of a download that has succeeded, or None."""
    headers = {} if first is None else {"Range": f"bytes={first}-{last}"}
    try:
        response = admin.repo("GET", path, headers=headers)
    except (http.client.IncompleteRead, ConnectionError):
        return None
    assert response.status in (200, 206, 404, 409, 500), response
    return response.body if response.status < 300 else None


def curl_resuming(nodes, path, target):
    """Keeps its part of the file and tries the next node, as download scripts do."""
    target.unlink(missing_ok=True)
    for node in (nodes * 3)[:3]:
        command = ["curl", "-sf", "-C", "-", "-o", target, "-u", f"{USER}:{PASSWORD}",
                   f"http://127.0.0.1:{node.port}{path}"]
        if subprocess.run(command, check=False).returncode == 0:
            return target.read_bytes()
    return None


class DamageHistory:
    """Seeded steps that harm a file's object or copies, and read it in every way."""

    def __init__(self, seed, nodes, spoiler, folder):
        self.rng, self.nodes, self.spoiler = random.Random(seed), nodes, spoiler
        self.admin, self.target = nodes[0].admin(), folder / "download"

    def client(self):
        return self.admin.at(self.rng.choice(self.nodes))

    def reads(self, path, good):
        """Yields what each kind of client has got, and what it should have."""
        def whole():
            return fetch(self.client(), path), good

        def part():
            first = self.rng.randrange(len(good))
            last = self.rng.randrange(first, len(good))
            return fetch(self.client(), path, first, last), good[first:last + 1]

        def in_parts():
            step = len(good) // 3 + 1
            parts = [fetch(self.client(), path, at, at + step - 1) for at in range(0, len(good), step)]
            return None if None in parts else b"".join(parts), good

        def resumed():
            return curl_resuming(self.rng.sample(self.nodes, len(self.nodes)), path, self.target), good

        for read in self.rng.sample([whole, part, in_parts, resumed], 4):
            yield read.__name__, *read()

    def step(self, path, size, restarts):
        good, twin = self.rng.randbytes(size), self.rng.randbytes(size)
        self.client().put(path, good)
        self.client().put(path + ".twin", twin)
        harms_copies = self.spoiler.bucket and self.rng.random() < 0.5
        for node in self.nodes if harms_copies else self.rng.sample(self.nodes, self.rng.randrange(2)):
            for _ in range(3):  # A file that is read often stays open.
                assert fetch(self.admin.at(node), path) == good
        harm = self.rng.choice([*HARMS, "swap"])
        wrong = twin if harm == "swap" else HARMS[harm](self.rng, good)
        if harms_copies:
            self.spoiler.replace_copies(good, wrong)
        else:
            self.spoiler.replace(good, wrong)
        for node in self.nodes if restarts else []:
            node.stop()
            node.start()
        for name, got, wanted in self.reads(path, good):
            is_right = got == wanted or (got is None and not harms_copies)
            assert is_right, f"{name} after {harm} of {size} bytes; in the cache: {harms_copies}"
        self.client().put(path, good)
        assert fetch(self.client(), path) == good, "an upload repairs the object"


@pytest.mark.parametrize("seed", [1, *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 6))])
@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("kind", ["folder", "bucket"])
def test_no_client_gets_wrong_bytes(make_node, make_cluster, bucket, tmp_path, kind, count, seed):
    storage = {"storage": bucket.storage()} if kind == "bucket" else {}
    nodes = make_cluster(**storage).nodes if count == 3 else [make_node(storage)]
    spoiler = Spoiler(nodes, bucket if storage else None)
    history = DamageHistory(f"{kind} {count} {seed}", nodes, spoiler, tmp_path)
    for number, size in enumerate(SIZES * 3):
        history.step(f"/files/{number}", size, restarts=number % (4 if count == 1 else 10) == 3)


def test_no_format_sends_a_damaged_file_and_each_can_delete_it(make_node, tmp_path):
    node = make_node()
    place, files = Place([node], tmp_path), {}
    for kind in FORMATS:
        repo = place.repository(kind)
        assert kind.publish(place.admin, repo, kind.packages[0], "1.0.0").status < 300, kind
        wait_until(str(kind), lambda k=kind, r=repo: k.versions(place.admin, r, k.packages[0]) == {"1.0.0"})
        files[kind] = repo, kind.download(place.admin, repo, kind.packages[0], "1.0.0").body
    for content in {content for _, content in files.values()}:
        Spoiler([node]).replace(content, flip(content, 0))
    for kind, (repo, _) in files.items():
        response = kind.download(place.admin, repo, kind.packages[0], "1.0.0")
        assert response.status == 500, kind
        assert kind.delete(place.admin, repo, kind.packages[0], "1.0.0").status < 300, kind


def test_an_undo_does_not_bring_back_damaged_content(make_node):
    node, old = make_node(), os.urandom(1000)
    admin = node.admin()
    admin.put("/files/a", old)
    Spoiler([node]).replace(old, flip(old, 0))
    admin.get("/files/a", 500)
    admin.put("/files/a", b"new")
    output = "".join(admin_cli(node).start("deletion", "undo", "1").communicate(timeout=60))
    assert "is damaged" in output
    assert admin.get("/files/a").body == b"new"


def test_a_large_file_of_a_folder_breaks_off_before_its_wrong_block(make_node):
    node, good = make_node(), os.urandom(40 * MIB)
    admin, wrong_at = node.admin(), 30 * MIB + 5
    admin.put("/files/a", good)
    Spoiler([node]).replace(good, flip(good, wrong_at))
    assert fetch(admin, "/files/a", 0, 99) == good[:100], "a range does not need the whole file"
    with pytest.raises(http.client.IncompleteRead) as broken:
        admin.repo("GET", "/files/a")
    assert 0 < len(broken.value.partial) <= wrong_at and good.startswith(broken.value.partial)
    assert b"is damaged" in admin.get("/files/a", 500).body


def test_a_range_from_a_bucket_reads_only_its_blocks(make_cluster, bucket):
    nodes, good = make_cluster(storage=bucket.storage()).nodes, os.urandom(40 * MIB)
    admin = nodes[0].admin()
    admin.put("/files/a", good)
    Spoiler(nodes, bucket).replace(good, flip(good, 30 * MIB + 5))
    assert fetch(admin.at(nodes[1]), "/files/a", 29 * MIB - 1, 30 * MIB - 1) == good[29 * MIB - 1:30 * MIB]
    assert fetch(admin.at(nodes[1]), "/files/a", 30 * MIB + 100, 30 * MIB + 200) is None
    assert fetch(admin.at(nodes[2]), "/files/a", 0, 99) is None, "every node knows"


@pytest.mark.parametrize("kind", ["folder", "bucket"])
def test_an_object_without_checksums_gets_them_at_its_first_whole_read(make_node, bucket, kind):
    node = make_node({"storage": bucket.storage(), "cache": {"bytes": 0}} if kind == "bucket" else {})
    files = {"small": os.urandom(MIB), "read": os.urandom(33 * MIB), "unread": os.urandom(33 * MIB)}
    for name, content in files.items():
        node.admin().put(f"/files/{name}", content)
    node.stop()
    with contextlib.closing(sqlite3.connect(pathlib.Path(node.data, "replica.db"))) as db, db:
        db.execute("DELETE FROM object_checksums")
    admin = node.start().admin()
    assert fetch(admin, "/files/read") == files["read"]
    wait_until("the checksums", lambda: select(node, "SELECT 1 FROM object_checksums"))
    for content in files.values():
        Spoiler([node], bucket if kind == "bucket" else None).replace(content, flip(content, 5))
    assert fetch(admin, "/files/small", 1, 9) is None
    assert fetch(admin, "/files/read", 1, 9) is None
    assert fetch(admin, "/files/unread") is None
    assert admin.repo("GET", "/files/unread", headers={"Range": f"bytes={32 * MIB}-"}).status == 409
    assert fetch(admin, "/files/unread", 0, 9) is None
