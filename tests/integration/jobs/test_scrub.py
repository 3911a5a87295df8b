# SPDX-License-Identifier: Apache-2.0
"""The scrub finds damage that nobody has downloaded, and what has a good copy is repaired."""
import contextlib
import json
import os
import pathlib
import sqlite3

import pytest

from backups import back_up, check, folder_storage, put_storage
from command_line import admin_cli
from large_files import MIB
from pantera import figure_of, wait_until
from replicas import select
from slow_bucket import SlowBucket
from spoiled_objects import Spoiler, flip

OFTEN = {"scrub": {"interval": "1s"}}


@pytest.fixture
def bucket():
    with contextlib.closing(SlowBucket()) as made:
        yield made


def problems(admin):
    return {item["path"]: item["problem"] for item in admin.must("GET", "/check")["problems"]}


def integrity(node):
    output, _ = admin_cli(node).start("status", "--json").communicate(timeout=60)
    row = next(row for row in json.loads(output)["checks"] if row["name"] == "integrity")
    return row["state"], row["details"][0]


def test_damage_is_found_and_repaired_from_every_source(make_bench, tmp_path):
    bench = make_bench(OFTEN)
    admin, node = bench.admin, bench.admin.node
    files = {name: os.urandom(20000) for name in ("saved", "removed", "twin", "only", "cached")}
    folder_storage(admin, tmp_path)
    put_storage(admin, "second", {"type": "fs", "path": str(tmp_path / "second")})
    admin.put_repo("copies", "second")
    for name in "saved", "removed":
        admin.put(f"/files/{name}", files[name])
    back_up(admin, [node])
    for name in "twin", "only":
        admin.put(f"/files/{name}", files[name])
    admin.put("/copies/twin", files["twin"])
    bench.up.files["cached"] = files["cached"]
    proxy = bench.proxy("file")
    admin.get(f"/{proxy}/cached")

    spoiler = Spoiler([node])
    keys = {name: spoiler.key(content) for name, content in files.items()}
    spoiler.remove(files["removed"])
    for name in "saved", "twin", "only", "cached":
        spoiler.replace(files[name], flip(files[name], 7))

    def unrepaired():
        return {name for name, key in keys.items() if select(node, "SELECT 1 FROM blob WHERE key = ?", key)}

    wait_until("the repairs", lambda: unrepaired() == {"only"}, 120)
    wait_until("the rest", lambda: problems(admin) == {"files/only": "damaged"}, 120)
    for name in "saved", "removed", "twin":
        assert admin.get(f"/files/{name}").body == files[name]
    assert admin.get(f"/{proxy}/cached").body == files["cached"]
    state, text = integrity(node)
    assert state == "failing" and "'files/only' is damaged" in text
    assert figure_of(admin, "pantera_store_bad_objects") == 1
    admin.put("/files/only", files["only"])
    assert problems(admin) == {}


def test_every_node_knows_what_one_download_has_found(make_cluster):
    nodes, good = make_cluster().nodes, os.urandom(20000)
    admin = nodes[0].admin()
    admin.put("/files/a", good)
    Spoiler(nodes).replace(good, flip(good, 0))
    admin.get("/files/a", 500)
    for node in nodes:
        wait_until("the note", lambda node=node: problems(admin.at(node)) == {"files/a": "damaged"})
    Spoiler(nodes).replace(good, good)
    assert admin.at(nodes[1]).get("/files/a").body == good
    wait_until("the note's end", lambda: problems(admin) == {})


def test_a_bucket_is_listed_whole_and_read_within_its_budget(make_node, bucket):
    node = make_node({"storage": bucket.storage(), "scrub": {"interval": "1s", "bucket_bytes": 0}})
    admin, files = node.admin(), [os.urandom(MIB) for _ in range(4)]
    spoiler = Spoiler([node], bucket)
    for number, content in enumerate(files):
        admin.put(f"/files/{number}", content)
    keys = [spoiler.key(content) for content in files]
    spoiler.replace(files[0], b"short")
    spoiler.replace(files[1], flip(files[1], 0))
    wait_until("the listing", lambda: problems(admin) == {"files/0": "damaged"}, 120)
    assert not set(keys[1:]) & set(bucket.reads)
    admin.put("/files/0", files[0])

    node.stop()
    node.config["scrub"]["bucket_bytes"] = 2 * MIB
    admin = node.start().admin()
    resumed = max(job["id"] for job in admin.must("GET", "/jobs")["items"])  # It keeps its earlier counts.
    wait_until("a round", lambda: admin.must("GET", "/check")["storages"][0]["verified"], 180)
    assert problems(admin) == {"files/1": "damaged"}

    def objects_read():
        return {job["progress"].get("objects", 0) for job in admin.must("GET", "/jobs")["items"]
                if job["kind"] == "scrub" and job["id"] > resumed and job["state"] == "done"}

    assert wait_until("a later scrub", objects_read, 120) == {2}


def test_the_scrub_gives_old_objects_their_checksums(make_node):
    node = make_node()
    node.admin().put("/files/a", os.urandom(MIB))
    wait_until("the checksums", lambda: select(node, "SELECT * FROM object_checksums"))
    written = select(node, "SELECT * FROM object_checksums")
    node.stop()
    with contextlib.closing(sqlite3.connect(pathlib.Path(node.data, "replica.db"))) as db, db:
        db.execute("DELETE FROM object_checksums")
    node.config.update(OFTEN)
    node.start()
    wait_until("the same checksums", lambda: select(node, "SELECT * FROM object_checksums") == written, 120)


def test_status_says_what_was_verified(make_node):
    node = make_node()
    admin = node.admin()
    admin.put("/files/a", b"a")
    assert integrity(node) == ("ok", "No known damage; 'default' has not been verified yet")
    check(admin, [node], quick=True)
    assert "and 0% of its content verified" in integrity(node)[1]
    check(admin, [node])
    assert "all content verified since" in integrity(node)[1]
