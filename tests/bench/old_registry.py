# SPDX-License-Identifier: Apache-2.0
"""Three nodes with two years of data clean up, while clients read and upload."""
import contextlib
import hashlib
import itertools
import json
import os
import sqlite3
import time
from concurrent.futures import ThreadPoolExecutor

from artifacts import fill, make_repositories, rows
from backups import start_retention
from deletions import delete_repository_for_good
from job_issuer import job_token, key_set, trust_rule
from load import option, say
from pantera import Client, wait_until
from replicas import select
from upgrade import PATIENCE_SECONDS, join_others
from upgrades import Traffic
from writes import direct_cluster

ARTIFACTS = int(option("artifacts", 10 ** 6))
DOOMED_FILES, EXPIRED_TOKENS, TAGS, KEPT_TAGS = ARTIFACTS // 10, ARTIFACTS // 5, ARTIFACTS // 50, 10
ISSUER, PROXY, DAY_MS = "https://ci.example", "go-proxy", 86400000
AGE_MS = 60 * DAY_MS
MANIFEST = "application/vnd.oci.image.manifest.v1+json"


def job_download(node):
    return Client(node, "ci", job_token(ISSUER)).repo("GET", "/files/known").status


def add_ci_account(admin):
    admin.put("/files/known", b"known")
    admin.put_role("builds", {"files": ["read"]})
    admin.must("PUT", "/service-accounts/ci", {"roles": ["builds"]})
    admin.must("PUT", "/trust-rules/app", trust_rule(ISSUER, "ci", ["files"], keys=key_set()))
    assert job_download(admin.node) == 200


def push_image(admin):
    """Each tag has a manifest of its own."""
    def push(number):
        manifest = {"schemaVersion": 2, "mediaType": MANIFEST, "config": config, "layers": [],
                    "annotations": {"build": str(number)}}
        r = admin.repo("PUT", f"/v2/images/app/manifests/b{number}", json.dumps(manifest).encode(),
                       {"Content-Type": MANIFEST})
        assert r.status == 201, r

    config = {"mediaType": "application/vnd.oci.image.config.v1+json", "size": 2,
              "digest": "sha256:" + hashlib.sha256(b"{}").hexdigest()}
    admin.must("PUT", "/repositories/images", {"repo": {"type": "docker", "storage": "default"}})
    assert admin.repo("POST", f"/v2/images/app/blobs/uploads/?digest={config['digest']}", b"{}").status == 201
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(push, range(TAGS)))


def make_old(path):
    """Copies the one real token of a job, dates the image back, and gives each cached file its origin."""
    now_ms = int(time.time() * 1000)
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as db:
        changed = {"id": "hex(randomblob(32))",
                   "expires_ms": f"{now_ms} - i * {13 * DAY_MS // EXPIRED_TOKENS}"}
        columns = ", ".join(changed.get(name, name) for _, name, *_ in db.execute("PRAGMA table_info(token)"))
        db.executescript(f"""
            PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -1000000;
            WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {EXPIRED_TOKENS})
                INSERT INTO token SELECT {columns} FROM n, (SELECT * FROM token WHERE user = 'ci' LIMIT 1);
            UPDATE artifact SET created_ms = created_ms - {AGE_MS}, modified_ms = modified_ms - {AGE_MS}
                WHERE repo_id = (SELECT id FROM repository WHERE name = 'images');
            INSERT INTO upstream (repo_id, path, remote, released_ms, checked_ms)
                SELECT repo_id, path, 'remote', {now_ms}, {now_ms} FROM artifact
                WHERE repo_id = (SELECT id FROM repository WHERE name = '{PROXY}');""")


def start_old(cluster):
    first = cluster.nodes[0]
    del first.config["cluster"]["peers"][1:]
    admin = first.start().admin()
    make_repositories(admin)
    admin.put_repo("doomed")
    add_ci_account(admin)
    push_image(admin)
    first.stop()
    doomed = (("doomed", f"job{n // 100}", str(n), f"job{n // 100}/{n}/build.tar")
              for n in range(DOOMED_FILES))
    path = os.path.join(first.data, "replica.db")
    fill(path, itertools.chain(doomed, rows(ARTIFACTS - DOOMED_FILES, flat=0)))
    make_old(path)
    return join_others(cluster)


def number(node, query):
    return select(node, query)[0][0]


def wait_until_gone(node, selection):
    query = f"SELECT NOT EXISTS (SELECT 1 FROM {selection})"
    wait_until(f"the end of {selection}", lambda: number(node, query), PATIENCE_SECONDS, 0.1)


def files_of(admin, repository):
    repo_id = number(admin.node, f"SELECT id FROM repository WHERE name = '{repository}'")
    return f"artifact WHERE repo_id = {repo_id}"


# --- the four actions; each returns when its rows are gone ---

def delete_repository(admin, files):
    delete_repository_for_good(admin, "doomed")
    wait_until_gone(admin.node, files)


def run_retention(admin, files):
    rules = [{"older_than": "30d", "keep_versions": KEPT_TAGS}]
    admin.must("PATCH", "/repositories/images", {"repo": {"retention": rules}})
    job = start_retention(admin)
    wait_until("retention", lambda: admin.must("GET", f"/jobs/{job}")["state"] not in ("waiting", "running"),
               PATIENCE_SECONDS, 0.1)
    left = number(admin.node, f"SELECT count(*) FROM {files}")
    assert left == 2 * KEPT_TAGS + 1, f"{left} files of the image are left"


def purge_proxy(admin, files):
    patient = admin.at(admin.node)
    patient.timeout = PATIENCE_SECONDS
    patient.must("DELETE", f"/repositories/{PROXY}/cache", status=(200, 202, 204))
    wait_until_gone(admin.node, files)


def delete_account(admin, tokens):
    admin.must("DELETE", "/service-accounts/ci")
    assert job_download(admin.node) == 401
    wait_until_gone(admin.node, tokens)


def measure(admin, nodes, action, selection, file_numbers):
    say(action.__name__)
    count = f"SELECT count(*) FROM {selection}"
    before, term = number(admin.node, count), admin.must("GET", "/cluster")["term"]
    traffic = Traffic(admin, nodes, clients=4, pause_seconds=0.02)
    traffic.files = file_numbers
    with traffic:
        traffic.wait_for_writes()
        began = time.monotonic()
        action(admin, selection)
        duration = time.monotonic() - began
    for failure in traffic.failures[:10]:
        say(failure)
    deleted, seconds = before - number(admin.node, count), sorted(traffic.seconds)
    return {"deleted": deleted, "duration_s": round(duration, 1), "deleted_per_s": round(deleted / duration),
            "elections": admin.must("GET", "/cluster")["term"] - term, "requests": len(seconds),
            "failed_requests": len(traffic.failures),
            "p99_ms": round(1000 * seconds[len(seconds) * 99 // 100]),
            "slowest_ms": round(1000 * seconds[-1]), "lost_writes": len(traffic.lost())}


def cleanup():
    cluster, file_numbers = direct_cluster("cleanup"), itertools.count()
    try:
        admin = start_old(cluster)
        actions = {delete_repository: files_of(admin, "doomed"), run_retention: files_of(admin, "images"),
                   purge_proxy: files_of(admin, PROXY), delete_account: "token WHERE user = 'ci'"}
        return {"cleanup": {action.__name__: measure(admin, cluster.nodes, action, selection, file_numbers)
                            for action, selection in actions.items()}}
    finally:
        cluster.stop()
