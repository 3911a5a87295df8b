# SPDX-License-Identifier: Apache-2.0
"""A node finishes its clients' requests when it loses the leader, and applies each write once."""
import hashlib
import json
import threading
from concurrent.futures import ThreadPoolExecutor, wait

import pytest

from event_stream import announced
from npm_kit import document, publish, put_npm
from pantera import Client, Patient, figure_of, wait_until
from paused_upload import PausedUpload
from upstream import Upstream

ONLY_NEW = {"If-None-Match": "*"}  # a second run of the write would get 412
# A request sent just after a fault must still find a lease, and must outlast an election on a busy machine.
PATIENT = {"cluster": {"lease_ms": 3000, "wait_ms": 20000}}


class Site:
    def __init__(self, cluster):
        self.cluster, self.leader = cluster, cluster.leader()
        self.follower, self.third = cluster.others(self.leader)
        self.admin = Patient(self.leader).login()
        for node in cluster.nodes:  # lets each node reserve keys, so that an upload is one operation
            self.admin.at(node).put(f"/files/before-{node.id}", b"x")

    def client(self, node):
        """It never repeats a request."""
        return Client(node, token=self.admin.authorization.removeprefix("Bearer "))

    def audited(self, action):
        return self.admin.at(self.third).must("GET", f"/audit?action={action}")["items"]


@pytest.fixture
def site(make_cluster):
    return Site(make_cluster(config=PATIENT))


@pytest.fixture
def pool():
    with ThreadPoolExecutor() as executor:
        yield executor


def writes_begin(pool, client):
    """One write that is audited, one that cannot succeed twice, and one that is announced."""
    return [pool.submit(client.api, "POST", "/auth/token/generate", {"label": "once"}),
            pool.submit(client.repo, "PUT", "/files/once", b"once", ONLY_NEW),
            pool.submit(publish, client, "lib", "1.0.0")]


def assert_applied_once(site, writes):
    token, upload, release = (write.result() for write in writes)
    assert all(response.status < 300 for response in (token, upload, release)), (token, upload, release)
    reader = Patient(site.third, token=token.json()["token"])
    assert reader.get("/files/once").body == b"once"
    assert len(site.audited("token.add")) == 1
    assert len(announced(site.admin.at(site.third), "npm")) == 1


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_a_write_that_the_leader_never_ran_is_sent_again(site, pool, fault):
    put_npm(site.admin)
    site.leader.pause()
    writes = writes_begin(pool, site.client(site.follower))
    if fault == "kill":
        wait_until("an election", lambda: figure_of(site.client(site.follower), "pantera_cluster_leader_id")
                   != site.leader.id)
        site.leader.kill()
    for write in writes:
        write.result()
    if fault == "pause":
        site.leader.resume()  # it now reads the first attempts
    assert_applied_once(site, writes)


@pytest.mark.parametrize("fault", ["kill", "reconnect"])
def test_a_committed_write_is_acknowledged_without_its_answer(site, pool, fault):
    """The leader holds its answer back until the lease of the paused node has ended."""
    client = site.client(site.follower)
    site.third.pause()
    write = pool.submit(client.repo, "PUT", "/files/once", b"once", ONLY_NEW)
    wait_until("the commit", lambda: client.repo("GET", "/files/once").status == 200)
    if fault == "kill":
        site.leader.kill()
    else:
        for relay in site.cluster.relays.values():
            relay.drop_connections()
    site.third.resume()

    assert write.result().status == 201, write.result()
    assert site.client(site.third).get("/files/once").body == b"once"


def test_a_deposed_leader_finishes_its_own_writes(site, pool):
    put_npm(site.admin)
    site.cluster.cut(site.leader)
    writes = writes_begin(pool, site.client(site.leader))
    wait_until("a new leader", lambda: figure_of(site.client(site.follower), "pantera_cluster_leader_id")
               not in (0, site.leader.id))
    site.cluster.heal()
    assert_applied_once(site, writes)


def test_a_repeated_write_fails_if_its_token_was_revoked(site, pool):
    generated = site.admin.must("POST", "/auth/token/generate", {"label": "ci"})
    client = Client(site.follower, token=generated["token"])
    client.put("/files/allowed", b"x")
    site.cluster.cut(site.follower)
    write = pool.submit(client.repo, "PUT", "/files/revoked", b"x")
    site.admin.must("DELETE", f"/auth/tokens/{generated['id']}")
    site.leader.kill()
    site.cluster.heal()

    assert write.result().status == 401, write.result()
    site.admin.at(site.third).get("/files/revoked", 404)


def test_the_outcome_is_unknown_if_no_leader_comes_in_time(site):
    site.leader.pause()
    site.third.pause()
    response = site.client(site.follower).repo("PUT", "/files/late", b"x")
    assert response.status == 503 and b"unknown" in response.body, response


class HeldUpstream:
    """A proxy whose upstream answers only after `release`, so a request can lose its lease meanwhile."""

    def __init__(self, site):
        self.up = Upstream()
        self.up.gate = threading.Event()
        site.admin.must("PUT", "/repositories/mirror", {"repo": {
            "type": "npm-proxy", "storage": "default", "remotes": [{"url": self.up.url}]}})

    def lose_lease_during(self, site, pool, path, client):
        read = pool.submit(client.repo, "GET", path)
        wait_until("the request upstream", self.up.count)
        site.cluster.cut(site.follower)
        wait_until("the end of the lease", lambda: figure_of(client, "pantera_cluster_current") == 0)
        self.up.gate.set()
        return read


@pytest.fixture
def held(site):
    held = HeldUpstream(site)
    yield held
    held.up.close()


def is_waiting(read):
    """True if the response does not come within a second."""
    return not wait([read], timeout=1).done


@pytest.mark.parametrize("path, status", [("/mirror/lib", 200), ("/mirror/absent", 404)])
def test_a_read_that_loses_its_lease_waits_for_the_next(site, held, pool, path, status):
    held.up.files["lib"] = json.dumps(document("lib", "1.0.0", b"x", over={"_attachments": {}})).encode()
    read = held.lose_lease_during(site, pool, path, site.client(site.follower))
    assert is_waiting(read), read.result()
    site.cluster.heal()

    response = read.result()
    assert response.status == status, response
    names = [name.lower() for name in response.headers]
    assert len(names) == len(set(names))


def test_a_read_that_starts_over_is_authenticated_again(site, held, pool):
    generated = site.admin.must("POST", "/auth/token/generate", {"label": "ci"})
    client = Client(site.follower, token=generated["token"])
    read = held.lose_lease_during(site, pool, "/mirror/absent", client)
    site.admin.must("DELETE", f"/auth/tokens/{generated['id']}")
    site.cluster.heal()
    assert read.result().status == 401, read.result()


def test_an_upload_that_changes_nothing_waits_for_the_next_lease(site, pool):
    site.admin.must("PUT", "/repositories/maven", {"repo": {"type": "maven", "storage": "default"}})
    path, client = "/maven/org/example/lib/1.0/lib-1.0.jar", site.client(site.follower)
    client.put(path, b"jar")
    upload = PausedUpload(client, f"{path}.sha1", hashlib.sha1(b"jar").hexdigest().encode(), 1)
    site.cluster.cut(site.follower)
    wait_until("the end of the lease", lambda: figure_of(client, "pantera_cluster_current") == 0)
    status = pool.submit(upload.finish)
    assert is_waiting(status), status.result()
    site.cluster.heal()
    assert status.result() in (200, 201)
