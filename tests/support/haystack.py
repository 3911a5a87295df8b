# SPDX-License-Identifier: Apache-2.0
"""A node in which every list is longer than its limits, and has a needle at its far end.

The rows are written into the stopped node's database. In each statement, `n` counts from 1, `word` is
"needle" in the first row and "hay00002" and so on in the others, and `time` grows with `n`. So the needle is
the oldest row, and also the last one in alphabetical order."""
import contextlib
import sqlite3
import time

from fleet import Agent, agent_account
from pantera import Client

PAST_PAGE, PAST_LONG_PAGE, PAST_SEARCH, PAST_SCAN = 230, 1100, 10100, 20100
FUTURE = 4 * 10 ** 12
FIRST_ID = 100000  # above the ids of the real rows


def repo(name):
    return f"(SELECT id FROM repository WHERE name = '{name}')"


def files(repository, count, path, name, version, first_doc):
    return ("artifact", count, {
        "repo_id": repo(repository), "path": path, "blob_id": "(SELECT min(id) FROM blob)", "size": "1",
        "created_ms": "time", "modified_ms": "time", "name": name, "version": version,
        "doc": f"{first_doc} + n"})


ID = f"{FIRST_ID} + n"
DATES = {"created_ms": "time", "updated_ms": "time"}
SUBJECT = {"kind": "'npm'", "key": "word", "package": "word", "versions": "'*'"}
IS_NEEDLE = "(n = 1)"


def indicators(count, first_id, **columns):
    return ("indicator", count, SUBJECT | {
        "id": f"{first_id} + n", "value": "word", "category": "'malware'", "verdict": "''",
        "status": "'blocked'", "first_ms": "time", "last_ms": "time"} | columns)


# (table, rows, columns). Other columns get their default, or else an empty value.
ROWS = [
    ("user", PAST_LONG_PAGE, {"name": "word", "provider": "'local'"} | DATES),
    ("user", PAST_PAGE, {"name": "'robot-' || word", "provider": "'service'"} | DATES),
    ("role", PAST_LONG_PAGE, {"name": "word", "permissions": "'{}'"} | DATES),
    ("scim_user", PAST_PAGE, {"id": "word", "provider": "'oidc'", "name_key": "word", "active": "1",
                              "attributes": "json_object('userName', word)", "created_ms": "-n"}),
    ("token", 900, {"user": "'holder'", "id": "word", "type": "'api'", "label": "word",
                    "created_ms": "time"}),
    ("token", 900, {"user": "'holder'", "id": "'s' || word", "type": "'refresh'", "family": "word",
                    "created_ms": "time", "expires_ms": f"{FUTURE}"}),
    ("token", 900, {"user": "'robot-needle'", "id": "word", "type": "'api'", "created_ms": "time"}),
    ("token", PAST_PAGE, {"user": "':component/big'", "id": "word", "type": "'api'", "label": "word",
                          "secret": "word", "created_ms": "time"}),
    ("repository", PAST_PAGE, {"id": ID, "name": "word", "type": "'docker'", "storage": "'default'",
                               "config": """'{"repo":{"type":"docker","storage":"default"}}'"""} | DATES),

    files("big", PAST_SCAN, "word || '.bin'", "word || '.bin'", "''", FIRST_ID),
    files("tools", PAST_LONG_PAGE, "printf('tool/1.%d/tool-1.%d-%s.zip', n, n, word)", "'tool'", "'1.' || n",
          2 * FIRST_ID),
    files("images", PAST_LONG_PAGE, "'app/_tags/' || word", "'app'", "word", 3 * FIRST_ID),
    ("package_summary", PAST_SEARCH, {"doc": ID, "repo_id": repo("big"), "name": "word || '.bin'",
                                      "path": "word || '.bin'", "description": "'wonderful'"}),
    ("deletion", PAST_PAGE, {"id": ID, "repo_id": repo("tools"), "repository": "'tools'", "type": "'file'",
                             "actor": "word", "deleted_ms": "time", "files": "1", "kept_files": "1"}),
    ("deleted_artifact", PAST_LONG_PAGE, {
        "id": f"{2 * FIRST_ID} - n", "repo_id": repo("tools"), "path": "word", "deleted_ms": "time",
        "blob_id": "(SELECT min(id) FROM blob)", "until_ms": f"{FUTURE}", "deletion_id": f"{FIRST_ID + 1}"}),
    ("purged_file", PAST_LONG_PAGE, {"repo_id": repo("tools"), "path": "word", "sha256": "zeroblob(32)",
                                     "is_part": "0", "purged_ms": "time"}),
    ("deletion_file", PAST_LONG_PAGE, {"deletion_id": f"{FIRST_ID + 1}", "file_id": f"{2 * FIRST_ID} - n",
                                       "unit": "word", "path": "word"}),
    ("tag_change", PAST_PAGE, {"id": ID, "repo_id": repo("images"), "package": "'app'", "tag": "word",
                               "time_ms": "time", "action": "'push'", "expires_ms": f"{FUTURE}"}),
    ("downloader", 1, {"id": ID, "user": "'holder'", "token": "'hay00002'", "last_ms": "time"}),
    ("downloaded_version", PAST_LONG_PAGE, {
        "id": ID, "family": "'npm'", "key": "'lib'", "name": "'lib'", "version": "'1.0.0-' || word",
        "repo_id": repo("mirror"), "proxied": "1", "first_ms": "time"}),
    ("download_record", PAST_LONG_PAGE, {"version_id": ID, "downloader_id": f"{FIRST_ID + 1}", "count": "1",
                                         "first_ms": "time", "last_ms": "time"}),

    ("block", PAST_PAGE, SUBJECT | {"id": ID, "until_ms": f"{FUTURE}", "created_ms": "time",
                                    "key": "'b-' || word", "package": "'b-' || word",
                                    "created_by": "'admin'"}),
    ("exception", PAST_PAGE, {"kind": "'package'", "id": ID, "subject": "word", "version": "'*'",
                              "created_ms": "time"}),
    ("exception", PAST_PAGE, {"kind": "'version'", "repo_id": repo("mirror"), "subject": "word",
                              "version": "'1.0.0'", "created_ms": "time"}),
    ("advisory", PAST_PAGE, {"revision": "n", "id": "'GHSA-' || word", "severity": "4", "record": "'{}'"}),
    ("advisory_package", PAST_PAGE, {"family": "'npm'", "key": "'lib'", "package": "'lib'", "revision": "n",
                                     "id": "'GHSA-' || word", "versions": "'*'", "severity": "4"}),
    ("advisory_match", 5100, {"id": "n", "found_ms": "time", "advisory": "'GHSA-needle'", "name": "word",
                              "repo_id": f"iif({IS_NEEDLE}, {repo('tools')}, {repo('mirror')})",
                              "data": "'{}'"}),
    indicators(1, FIRST_ID, kind="'upstream'", key="'https://needle.example/'", reporters="9", risk="99",
               category="'phishing'"),
    indicators(1, FIRST_ID + 1, kind="'ip'", key="'192.0.2.7'", package="'192.0.2.7'", verdict="'malicious'"),
    indicators(1, FIRST_ID + 2, key="'needle-package'", value="'pkg:npm/needle-package'"),
    indicators(PAST_SCAN, FIRST_ID + 3, kind="'digest'", key="'hay' || n", package="'hay' || n",
               value="'hay' || n", last_ms="time + 1", campaign=f"iif(n <= {PAST_LONG_PAGE}, 'worm', NULL)"),
    indicators(PAST_PAGE, 2 * FIRST_ID, key="'c' || n", package="'c' || n", value="'c' || n",
               status="'reported'", campaign="word"),
    ("threat_report", PAST_SCAN, {"indicator": f"{FIRST_ID + 4}", "reporter": "word", "created_ms": "time"}),

    ("agent", PAST_PAGE, {"id": ID, "uuid": "word", "hostname": "word", "account": "'agents'", "tags": "'[]'",
                          "registered_ms": "time"}),
    ("workload_image", 1, {"id": ID, "reference": "'app:1'", "path": "'app'", "leaf": "'app'", "tag": "'1'"}),
    ("workload", PAST_PAGE, {"image_id": f"{FIRST_ID + 1}", "agent_id": "1", "kind": "'Pod'", "name": "word",
                             "running": "1"}),
    ("workload_threat", PAST_LONG_PAGE, {"agent_id": f"{FIRST_ID + 1}", "reference": "word",
                                         "type": "'running_image_blocked'", "since_ms": "time"}),
    ("caller_minute", PAST_PAGE, {"minute": "time / 60000", "caller": "word", "requests": "n"}),
    ("rejected_token", PAST_PAGE, {"id": "word", "address": "''", "user": "'holder'", "state": "'revoked'",
                                   "client": "''", "count": "1", "first_ms": "time", "last_ms": "time"}),
    ("webhook_delivery", PAST_PAGE, {"webhook_id": "1", "event": "n", "state": "'failed'",
                                     "message": "word"}),
    ("job", PAST_PAGE, {"id": ID, "kind": "'check'", "args": "'{}'", "state": "'done'", "progress": "'{}'",
                        "message": "word"} | DATES),
    ("audit", 2 * PAST_SCAN, {
        "seq": ID, "time_ms": "time", "actor": "'holder'", "resource": "'big/' || word",
        "action": f"iif({IS_NEEDLE}, 'artifact.delete', 'artifact.put')",
        "resource_type": f"iif({IS_NEEDLE}, 'rare', 'artifact')", "prev": "zeroblob(32)",
        "hash": "zeroblob(32)"}),
    ("audit", 1, {"seq": f"{2 * FIRST_ID}", "time_ms": f"time + {PAST_SCAN * 2}", "action": "'repo.put'",
                  "resource_type": "'repository'", "resource": "'needle'", "prev": "zeroblob(32)",
                  "hash": "zeroblob(32)"}),
    ("audit_token", 2 * PAST_SCAN, {"seq": ID, "token_id": "'busy'"}),
]

# What the node derives from rows that it writes itself. The cursors keep it from reading every file.
DERIVED = f"""
INSERT INTO local_search_a (rowid, name, version, path, starts_name, starts_version, repo)
    SELECT * FROM local_search_text WHERE doc > {FIRST_ID};
INSERT OR IGNORE INTO local_search_name (name) SELECT name FROM artifact WHERE name NOT NULL;
UPDATE local_search_state SET indexed = (SELECT max(doc) FROM artifact);
INSERT OR REPLACE INTO package_usage SELECT repo_id, package, count(*), sum(bytes), max(created_ms)
    FROM package_file WHERE package NOT NULL GROUP BY repo_id, package;
INSERT OR REPLACE INTO counter (name, value) SELECT column1, (SELECT max(doc) FROM artifact)
    FROM (VALUES ('artifact_doc'), ('summaries_cursor'), ('contents_cursor'));
INSERT OR REPLACE INTO counter (name, value) SELECT 'advisory_match', max(id) FROM advisory_match;
"""


def insert(db, start_ms, table, count, columns):
    required = {name: "''" if kind == "TEXT" else "0"
                for _, name, kind, is_required, default, _ in db.execute(f"PRAGMA table_info({table})")
                if is_required and default is None}
    values = required | columns
    db.execute(f"""
        WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < {count})
        INSERT INTO {table} ({", ".join(values)}) SELECT {", ".join(values.values())}
        FROM (SELECT n, iif({IS_NEEDLE}, 'needle', printf('hay%05d', n)) AS word, {start_ms} + n AS time
              FROM numbers)""")


class Haystack:
    """`clients` has the administrator, `narrow` who can read only needles, `holder` who has many tokens and
    audit entries, and the account `scim`."""

    def __init__(self, node):
        self.node = node
        admin = node.start().admin()
        self.prepare(admin)
        scim_token = admin.must("POST", "/service-accounts/scim/tokens", {})["token"]
        node.stop()
        with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db, db:
            start_ms = int(time.time() * 1000) - 3 * PAST_SCAN
            for rows in ROWS:
                insert(db, start_ms, *rows)
            db.execute("UPDATE user SET created_ms = 1 WHERE name = 'holder'")
            db.executescript(DERIVED)
        node.start()
        self.clients = {"admin": node.admin(), "scim": Client(node, token=scim_token)}
        self.clients |= {name: node.client().login(name) for name in ("narrow", "holder")}

    @staticmethod
    def prepare(admin):
        admin.put_repo("big")
        admin.put_repo("tools")
        admin.put("/files/first", b"1")
        admin.must("PUT", "/repositories/images", {"repo": {"type": "docker", "storage": "default"}})
        admin.must("PUT", "/repositories/mirror", {"repo": {
            "type": "npm-proxy", "storage": "default", "remotes": [{"url": "http://127.0.0.1:9/"}]}})
        admin.put_role("narrow", {"adapter_basic_permissions": {"big/needle*": ["read"], "tools": ["read"]}})
        admin.put_user("narrow", roles=["narrow"])
        admin.put_user("holder")
        admin.must("PUT", "/webhooks/chat", {"url": "http://127.0.0.1:9/", "enabled": False})
        Agent(agent_account(admin), "a-cluster")
        admin.must("PUT", "/service-accounts/scim", {"roles": []})
        admin.must("POST", "/auth-providers", {"type": "oidc", "config": {
            "issuer": "http://127.0.0.1:9", "client-id": "pantera", "client-secret": "secret",
            "callback-urls": ["http://127.0.0.1:9/callback"], "scim-account": "scim"}})
