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


class Roles:
    """The nodes of a cluster, by the role that each had when the test began."""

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
def roles(make_cluster):
    return Roles(make_cluster(config=PATIENT))


@pytest.fixture
def pool():
    with ThreadPoolExecutor() as executor:
        yield executor


def writes_begin(pool, client):
    """One write that is audited, one that cannot succeed twice, and one that is announced."""
    return [pool.submit(client.api, "POST", "/auth/token/generate", {"label": "once"}),
            pool.submit(client.repo, "PUT", "/files/once", b"once", ONLY_NEW),
            pool.submit(publish, client, "lib", "1.0.0")]


def assert_applied_once(roles, writes):
    token, upload, release = (write.result() for write in writes)
    assert all(response.status < 300 for response in (token, upload, release)), (token, upload, release)
    reader = Patient(roles.third, token=token.json()["token"])
    assert reader.get("/files/once").body == b"once"
    assert len(roles.audited("token.add")) == 1
    assert len(announced(roles.admin.at(roles.third), "npm")) == 1


@pytest.mark.parametrize("fault", ["kill", "pause"])
def test_a_write_that_the_leader_never_ran_is_sent_again(roles, pool, fault):
    put_npm(roles.admin)
    roles.leader.pause()
    writes = writes_begin(pool, roles.client(roles.follower))
    if fault == "kill":
        wait_until("an election", lambda: figure_of(roles.client(roles.follower), "pantera_cluster_leader_id")
                   != roles.leader.id)
        roles.leader.kill()
    for write in writes:
        write.result()
    if fault == "pause":
        roles.leader.resume()  # it now reads the first attempts
    assert_applied_once(roles, writes)


@pytest.mark.parametrize("fault", ["kill", "reconnect"])
def test_a_committed_write_is_acknowledged_without_its_answer(roles, pool, fault):
    """The leader holds its answer back until the lease of the paused node has ended."""
    client = roles.client(roles.follower)
    roles.third.pause()
    write = pool.submit(client.repo, "PUT", "/files/once", b"once", ONLY_NEW)
    wait_until("the commit", lambda: client.repo("GET", "/files/once").status == 200)
    if fault == "kill":
        roles.leader.kill()
    else:
        for relay in roles.cluster.relays.values():
            relay.drop_connections()
    roles.third.resume()

    assert write.result().status == 201, write.result()
    assert roles.client(roles.third).get("/files/once").body == b"once"


def test_a_deposed_leader_finishes_its_own_writes(roles, pool):
    put_npm(roles.admin)
    roles.cluster.cut(roles.leader)
    writes = writes_begin(pool, roles.client(roles.leader))
    wait_until("a new leader", lambda: figure_of(roles.client(roles.follower), "pantera_cluster_leader_id")
               not in (0, roles.leader.id))
    roles.cluster.heal()
    assert_applied_once(roles, writes)


def test_a_repeated_write_fails_if_its_token_was_revoked(roles, pool):
    generated = roles.admin.must("POST", "/auth/token/generate", {"label": "ci"})
    client = Client(roles.follower, token=generated["token"])
    client.put("/files/allowed", b"x")
    roles.cluster.cut(roles.follower)
    write = pool.submit(client.repo, "PUT", "/files/revoked", b"x")
    roles.admin.must("DELETE", f"/auth/tokens/{generated['id']}")
    roles.leader.kill()
    roles.cluster.heal()

    assert write.result().status == 401, write.result()
    roles.admin.at(roles.third).get("/files/revoked", 404)


def test_the_outcome_is_unknown_if_no_leader_comes_in_time(roles):
    roles.leader.pause()
    roles.third.pause()
    response = roles.client(roles.follower).repo("PUT", "/files/late", b"x")
    assert response.status == 503 and b"unknown" in response.body, response


class HeldUpstream:
    """A proxy whose upstream answers only after `release`, so a request can lose its lease meanwhile."""

    def __init__(self, roles):
        self.up = Upstream()
        self.up.gate = threading.Event()
        roles.admin.must("PUT", "/repositories/mirror", {"repo": {
            "type": "npm-proxy", "storage": "default", "remotes": [{"url": self.up.url}]}})

    def lose_lease_during(self, roles, pool, path, client):
        read = pool.submit(client.repo, "GET", path)
        wait_until("the request upstream", self.up.count)
        roles.cluster.cut(roles.follower)
        wait_until("the end of the lease", lambda: figure_of(client, "pantera_cluster_current") == 0)
        self.up.gate.set()
        return read


@pytest.fixture
def held(roles):
    held = HeldUpstream(roles)
    yield held
    held.up.close()


def is_waiting(read):
    """True if the response does not come within a second."""
    return not wait([read], timeout=1).done


@pytest.mark.parametrize("path, status", [("/mirror/lib", 200), ("/mirror/absent", 404)])
def test_a_read_that_loses_its_lease_waits_for_the_next(roles, held, pool, path, status):
    held.up.files["lib"] = json.dumps(document("lib", "1.0.0", b"x", over={"_attachments": {}})).encode()
    read = held.lose_lease_during(roles, pool, path, roles.client(roles.follower))
    assert is_waiting(read), read.result()
    roles.cluster.heal()

    response = read.result()
    assert response.status == status, response
    names = [name.lower() for name in response.headers]
    assert len(names) == len(set(names))


def test_a_read_that_starts_over_is_authenticated_again(roles, held, pool):
    generated = roles.admin.must("POST", "/auth/token/generate", {"label": "ci"})
    client = Client(roles.follower, token=generated["token"])
    read = held.lose_lease_during(roles, pool, "/mirror/absent", client)
    roles.admin.must("DELETE", f"/auth/tokens/{generated['id']}")
    roles.cluster.heal()
    assert read.result().status == 401, read.result()


def test_an_upload_that_changes_nothing_waits_for_the_next_lease(roles, pool):
    roles.admin.must("PUT", "/repositories/maven", {"repo": {"type": "maven", "storage": "default"}})
    path, client = "/maven/org/example/lib/1.0/lib-1.0.jar", roles.client(roles.follower)
    client.put(path, b"jar")
    upload = PausedUpload(client, f"{path}.sha1", hashlib.sha1(b"jar").hexdigest().encode(), 1)
    roles.cluster.cut(roles.follower)
    wait_until("the end of the lease", lambda: figure_of(client, "pantera_cluster_current") == 0)
    status = pool.submit(upload.finish)
    assert is_waiting(status), status.result()
    roles.cluster.heal()
    assert status.result() in (200, 201)
