# SPDX-License-Identifier: Apache-2.0
"""Retention in a Maven repository with 27,000 packages and 250,000 files, whose bucket responds after 30 ms.

The rows are written into the replica of the stopped node. They all name the same object, and the node has no
cache, so that each read of a POM waits for the bucket."""

import contextlib
import itertools
import json
import sqlite3
import time

from artifacts import COUNT, INDEX, SKIP_READING
from backups import start_retention
from command_line import admin_cli
from distant_bucket import DistantBucket
from load import DIR, RUNS, SECONDS, median, option, percentiles
from pantera import Node
from s3 import S3

PACKAGES = int(option("packages", 27_000))
ENDINGS = (".pom", ".jar", "-sources.jar")
OLDER_SHARE = 11  # Each package has three versions, and one in so many has a fourth.
INSERT = """
INSERT INTO artifact (doc, repo_id, path, blob_id, size, created_ms, modified_ms, owner, name, version)
    SELECT doc + ?1, repo_id, ?2, blob_id, size, created_ms + ?1 - 1000000000, created_ms + ?1 - 1000000000,
           owner, ?3, ?4 FROM seed
"""


def files():
    for number in range(PACKAGES):
        for minor, ending in itertools.product(range(3 + (number % OLDER_SHARE == 0)), ENDINGS):
            group, name, version = f"team{number % 300}", f"lib{number}", f"1.{minor}"
            yield f"com/{group}/{name}/{version}/{name}-{version}{ending}", f"com.{group}:{name}", version


def fill(node):
    admin = node.admin()
    admin.put_repo("files")
    admin.must("PUT", "/repositories/libs", {"repo": {"type": "maven", "storage": "default"}})
    admin.put(
        "/libs/com/acme/seed/1.0/seed-1.0.pom", b"<project><modelVersion>4.0.0</modelVersion></project>"
    )
    node.stop()
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db:
        db.execute("CREATE TEMP TABLE seed AS SELECT * FROM artifact WHERE path GLOB '*.pom'")
        db.executemany(INSERT, ((number, *file) for number, file in enumerate(files(), 1)))
        db.executescript(
            "UPDATE blob SET refs = (SELECT count(*) FROM artifact WHERE blob_id = blob.id);"
            "UPDATE counter SET value = (SELECT max(doc) FROM artifact) WHERE name = 'artifact_doc';"
            + INDEX
            + "UPDATE local_search_state SET indexed = (SELECT max(doc) FROM artifact);"
            + COUNT
            + SKIP_READING
        )
    node.start()


def preview(node, keep):
    """All pages, after a restart, because the node remembers the POMs that it has read."""
    node.stop()
    cli = admin_cli(node.start())
    began = time.monotonic()
    process = cli.start(
        "retention", "show", "libs", "--json", "--rules", json.dumps([{"keep_versions": keep}])
    )
    output, errors = process.communicate()
    seconds = time.monotonic() - began
    assert process.returncode == 0, errors
    assert len(json.loads(output)) == (len(range(0, PACKAGES, OLDER_SHARE)) if keep == 3 else 0)
    return {"per_s": PACKAGES / seconds, "p50_ms": 1000 * seconds}


def uploads(admin):
    waits_ms, end = [], time.monotonic() + SECONDS
    while (began := time.monotonic()) < end:
        admin.put(f"/files/{began}", str(began).encode())
        waits_ms.append(1000 * (time.monotonic() - began))
    return {"per_s": len(waits_ms) / SECONDS, **percentiles(waits_ms)}


def uploads_during_run(admin):
    admin.must("PATCH", "/repositories/libs", {"repo": {"retention": [{"keep_versions": 1}]}})
    job = start_retention(admin)
    result = uploads(admin)
    row = admin.must("GET", f"/jobs/{job}")
    assert row["state"] == "running" and row["progress"]["versions"] > 0, row
    return result


def retention():
    with contextlib.ExitStack() as stack:
        bucket = S3(f"{DIR}/retention-s3", "strict")
        stack.callback(bucket.stop)
        storage = bucket.storage(endpoint=DistantBucket(bucket.port).endpoint)
        node = Node(f"{DIR}/retention", config={"storage": storage, "cache": {"bytes": 0}})
        stack.callback(node.stop)
        fill(node.start())
        rows = {
            f"retention_preview_of_{name}": {"pantera": median([preview(node, keep) for _ in range(RUNS)])}
            for name, keep in (("nothing", 4), ("old_versions", 3))
        }
        idle, during = uploads(node.admin()), uploads_during_run(node.admin())
        return rows | {
            "uploads_during_retention": {
                "pantera": during,
                "no run": idle,
                "ratio": during["per_s"] / idle["per_s"],
            }
        }
