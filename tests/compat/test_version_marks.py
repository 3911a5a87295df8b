# SPDX-License-Identifier: Apache-2.0
"""What a cluster with mixed versions accepts holds on every node. It refuses the rest, and names the node."""
import json
import re
import socket

import pytest

from backups import back_up, folder_storage, wait_job
from compat_installation import launcher
from compat_marks import Request, put_repository, requests_for
from compat_releases import RELEASES
from download_record import affected, downloads
from linters import marks
from linters.tree import ROOT
from npm_kit import publish, put_npm
from panguard import ask
from pantera import PASSWORD, wait_until
from upgrades import TODAY, make_leader, replace, wait_state

SECOND = RELEASES[1]
DIALECTS = ("/packyard/", "/panguard/")
ONLY_NEW = {"If-None-Match": "*"}
EACH_LEADER = pytest.mark.parametrize("leader", ["old", "new"])


def is_ignorable(row):
    return row.text.startswith("IGNORABLE") or (row.table == "stored setting" and "NULL" not in row.text)


@pytest.fixture(scope="module")
def rows_after():
    """For each version, the rows that the next release has added."""
    sources = marks.read_tree(ROOT)
    rows, releases = marks.rows_of(sources), marks.releases_of(sources)
    return {version: [row for row in rows if row.mark == next_mark and not is_ignorable(row)]
            for version, next_mark in zip(releases.values(), list(releases)[1:], strict=False)}


@pytest.fixture
def address(monkeypatch):
    """A port of this test that refuses connections. Nodes learn of no agent for credentials either."""
    for kind in ("RELATIVE", "FULL"):
        monkeypatch.delenv(f"AWS_CONTAINER_CREDENTIALS_{kind}_URI", raising=False)
    with socket.socket() as reserved:
        reserved.bind(("127.0.0.1", 0))
        yield f"127.0.0.1:{reserved.getsockname()[1]}"


class Mixed:
    """Node 3 runs a release, and the other two run today's program. `admin` asks a new follower."""

    def __init__(self, make_cluster, release, leader, before=lambda admin: None):
        def run_release(node):
            node.program = launcher(node.dir, release.program)

        self.nodes = make_cluster(prepare=run_release).nodes
        self.old = self.nodes[2]
        before(self.old.admin())
        for node in self.nodes[:2]:
            replace(node, TODAY)
        self.admin = self.nodes[0].admin()
        make_leader(self.admin, self.old if leader == "old" else self.nodes[1])
        for node in self.nodes:
            node.wait_ready()
        wait_until("one old node",
                   lambda: len(wait_state(self.admin, "waiting")["upgrade"]["waits_for"]) == 1)

    def send(self, request):
        body = None if request.body is None else json.dumps(request.body).encode()
        headers = {"Content-Type": "application/json", **(request.headers or {})}
        path = request.path if request.path.startswith(DIALECTS) else "/api/v1" + request.path
        return self.admin.request(self.admin.node.api_port, request.method, path, body, headers)

    def not_refused(self, requests):
        answers = [(request.path, self.send(request)) for request in requests]
        return [(path, r) for path, r in answers if r.status != 503 or b"node 3 still runs" not in r.body]

    def not_accepted(self, requests):
        failed = []
        for request in requests:
            answer = self.send(request)
            if answer.status >= 300:
                failed.append((request.path, answer))
            elif answer.status == 202:
                wait_job(self.nodes, answer.json()["id"], self.admin.authorization)
            elif request.path == "/auth-providers":  # there is one of each type
                self.admin.must("DELETE", f"/auth-providers/{answer.json()['id']}")
        return failed

    def statuses(self, path):
        return {self.admin.at(node).repo("GET", path).status for node in self.nodes}

    def finish(self):
        make_leader(self.admin, self.nodes[1])
        replace(self.old, TODAY)
        wait_state(self.admin, "done")
        for node in self.nodes:
            node.wait_ready()


def test_every_marked_row_has_an_example(rows_after):
    rows = [row for added in rows_after.values() for row in added]
    assert requests_for(rows, "localhost:1")
    with pytest.raises(AssertionError, match="no example"):
        requests_for([rows[0]._replace(name=("novel",))], "localhost:1")


@pytest.mark.long
def test_the_record_of_downloads_begins_with_the_upgrade(make_cluster):
    mixed = Mixed(make_cluster, RELEASES[2], "old")
    mixed.admin.put("/files/early", b"x")
    mixed.admin.get("/files/early")
    answer = affected(mixed.admin, "file:early")
    assert (answer["stored"]["total"], answer["downloads"]["complete"]) == (1, None)
    mixed.finish()
    assert downloads(mixed.admin, "file:early", 1)[0]["user"] == "admin"


@EACH_LEADER
def test_campaigns_and_audit_entries_cross_the_upgrade(make_cluster, leader):
    mixed = Mixed(make_cluster, RELEASES[5], leader)
    admin, block = mixed.admin, {"package": "npm:worm", "reason": "bad"}
    assert admin.must("POST", "/blocks", block | {"campaign": "early"})["campaigns"] == ["early"]
    assert ask(admin, "GET", "/feeds/package-blocklist").body == b"pkg:npm/worm *\n"
    put_npm(admin)
    for version in ("1.0.0", "2.0.0", "3.0.0"):
        publish(admin, "lib", version)
    admin.must("DELETE", "/repositories/npm/packages/lib?version=1.0.0")
    assert admin.must("GET", "/audit?action=artifact.commit")["items"][0]["effect"] == "artifact.delete"
    assert admin.must("GET", "/audit?package=lib")["total"] == 0
    mixed.finish()
    assert admin.must("POST", "/blocks", block | {"campaign": "late"})["campaigns"] == ["early", "late"]
    admin.must("DELETE", "/repositories/npm/packages/lib?version=2.0.0")
    found = admin.api("GET", "/audit?package=lib")
    assert [entry["summary"] for entry in found.json()["items"]] == ["lib 2.0.0"]
    for response in (found, admin.api("GET", "/audit?action=artifact.delete")):
        assert "0.7.0" in response.headers["Pantera-Warning"]
    assert admin.must("GET", "/audit/verify")["ok"]


@EACH_LEADER
def test_deletions_are_recorded_only_after_the_upgrade(make_cluster, leader):
    mixed = Mixed(make_cluster, RELEASES[6], leader, lambda admin: admin.put_repo("files"))
    admin = mixed.admin
    waiting = [Request("POST", "/repositories/files/purge", {}),
               Request("PATCH", "/repositories/files", {"repo": {"keep_deleted": "0"}})]
    for path in ("/files/early", "/files/late"):
        admin.put(path, b"x")
    assert admin.repo("DELETE", "/files/early").status == 204
    assert admin.must("GET", "/deletions")["items"] == []
    assert mixed.not_refused(waiting) == []
    mixed.finish()
    assert admin.repo("DELETE", "/files/late").status == 204
    assert [deletion["first"] for deletion in admin.must("GET", "/deletions")["items"]] == ["late"]
    assert mixed.not_accepted(waiting) == []


def ordinary_work(mixed, release, address):
    admin = mixed.admin
    creations = [put_repository("target", "file", address, {}),
                 put_repository("far", "npm-proxy", address, {}),
                 Request("PUT", "/roles/idle", {"permissions": {}}),
                 Request("PUT", "/users/ann", {"pass": PASSWORD, "enabled": True})]
    for request in creations:
        assert mixed.not_accepted([request._replace(headers=ONLY_NEW)]) == []
        assert mixed.send(request._replace(headers=ONLY_NEW)).status == 412
    admin.login("ann")
    admin.must("PATCH", "/repositories/target", {"repo": {"description": "Copies"}})
    config_status = 200 if release.at_least("0.4.0") else 409  # after 409, clients try no dry run
    assert admin.api("GET", "/config/objects").status == config_status
    plan_status = 200 if release.at_least("0.5.0") else 409
    assert admin.api("POST", "/config/plan", {"steps": []}).status == plan_status
    for tag, status in ('"another"', 412), (admin.api("GET", "/roles/idle").headers["ETag"], 201):
        assert mixed.send(Request("PUT", "/roles/idle", {}, {"If-Match": tag})).status == status
    put_npm(admin)
    assert publish(admin, "lib", "1.0.0").status < 300
    assert mixed.statuses("/npm/lib/-/lib-1.0.0.tgz") == {200}


@pytest.mark.long
@EACH_LEADER
@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_marked_rows_wait_for_the_upgrade(make_cluster, tmp_path, rows_after, address, release, leader):
    mixed = Mixed(make_cluster, release, leader)
    admin = mixed.admin
    ordinary_work(mixed, release, address)
    token = admin.must("POST", "/auth/token/generate", {})
    type(admin)(admin.node, token=token["token"]).put("/files/a.txt", b"a")
    for storage in ("backups", "second"):
        folder_storage(admin, tmp_path, storage)
    if release.at_least("0.2.0"):
        back_up(admin, mixed.nodes)
    for node in mixed.nodes[:2]:
        assert re.findall(rb".*needs cluster version.*", node.log()) == []

    requests = requests_for(rows_after[release.version], address).values()
    assert mixed.not_refused(requests) == []
    mixed.finish()
    assert mixed.not_accepted(requests) == []


@pytest.mark.long
@EACH_LEADER
def test_an_import_warns_until_labels_are_kept(make_cluster, leader):
    release = next(release for release in RELEASES if release.version == "0.4.0")
    admin = Mixed(make_cluster, release, leader, lambda admin: admin.put_repo("files")).admin
    for path, metadata_only in ("a/full", "false"), ("a/bare", "true"):
        r = admin.repo("PUT", "/.import/files/" + path, b"", {
            "X-Pantera-Repo-Type": "file", "X-Pantera-Idempotency-Key": path,
            "X-Pantera-Artifact-Name": "firmware", "X-Pantera-Metadata-Only": metadata_only})
        assert r.status == 201 and "0.5.0" in r.headers["Warning"]
    assert admin.must("GET", "/search?q=repo:files")["total"] == 1
    assert "imported" not in admin.must("GET", "/repositories/files/artifact?path=a/full")
    admin.must("DELETE", "/repositories/files/packages", {"path": "a"})
