# SPDX-License-Identifier: Apache-2.0
"""The named conditions under which tests/conformance runs its cases: the table CONDITIONS at the end."""
import contextlib
import http.client
import itertools
import os
import pathlib
import select
import threading
from dataclasses import dataclass

from drivers import FORMATS
from pantera import Cluster, Node, figure_of, wait_until
from places import Place
from regions import Regions
from relays import SOURCES
from slow_bucket import SlowBucket
from tools import sanitized_binary
from upgrades import PREVIOUS, TODAY, make_leader, replace, run_previous, wait_state
from upstream import Upstream

KINDS = {kind.name: kind for kind in FORMATS}
RANGE = {"Range": "bytes=1-9"}
LEAVER_ID = "a-client-that-leaves"
PATIENCE_SECONDS = (0.003, 0, 0.008, 0.001, 0.02)


class Trait:
    """One way in which a condition differs from the easy one. The methods are in the order of their calls."""

    def prepare(self, node):
        """Before the node starts: sets its `config`, `env` or `program`."""

    def started(self, place):
        """All nodes are ready."""

    def prove(self, place):
        """Fails unless the trait has taken effect."""
        raise NotImplementedError

    def before_test(self, place):
        pass

    def before_get(self, client, path, headers):
        """A case is about to send this GET to the repository port of the client's node."""

    def after_get(self, client, path, headers, response):
        pass

    def close(self):
        """The nodes have stopped."""


def sample_file(place):
    """Uploads a file into a new repository, and returns its path."""
    path = f"/{place.repository(KINDS['file'])}/sample"
    place.admin.clients[0].put(path, b"a sample file")
    return path


class Sanitized(Trait):
    """AddressSanitizer and UndefinedBehaviorSanitizer."""

    def prepare(self, node):
        node.program = sanitized_binary()
        # Filling the default quarantine of 256 MiB costs more in page faults than most cases do.
        node.env["ASAN_OPTIONS"] = node.env.get("ASAN_OPTIONS", "") + ":quarantine_size_mb=32"

    def prove(self, place):
        """test_sanitizer.c shows that the option works. PANTERA_TEST_BINARY may name any build."""
        if "PANTERA_TEST_BINARY" not in os.environ:
            for program in {node.process.args[0] for node in place.nodes}:
                has_option = b"detect_stack_use_after_return=1" in pathlib.Path(program).read_bytes()
                assert has_option, program


class SlowS3(Trait):
    """Every read of an object waits for the store."""

    def __init__(self):
        self.bucket = SlowBucket()

    def prepare(self, node):
        node.config["storage"] = self.bucket.storage()
        node.env["PANTERA_CACHE_BYTES"] = "0"

    def prove(self, place):
        path = sample_file(place)
        for client in place.admin.clients * 3:
            before = len(self.bucket.reads)
            body = client.get(path).body
            assert body in map(self.bucket.objects.get, self.bucket.reads[before:]), "S3 was not asked"

    def close(self):
        self.bucket.close()


class SmallCaches(Trait):
    """Each cache in memory has at most one entry."""

    def prepare(self, node):
        node.env["PANTERA_CACHE_MEMORY_PERCENT"] = "0"

    def prove(self, place):
        npm = KINDS["npm"]
        repo = place.repository(npm)
        names = ("sample", "other")
        for name in names:
            assert npm.publish(place.admin, repo, name, "1.0.0").status < 300
        for client, name in itertools.product(place.admin.clients, names * 2):
            before = figure_of(client, "pantera_documents_made_total")
            assert npm.versions(client, repo, name) == {"1.0.0"}
            assert figure_of(client, "pantera_documents_made_total") > before, "the index came from a cache"


def is_dated(whole, path):
    """Some answers contain the time at which they were made, so only their statuses can be compared: URLs
    that expire, signatures, and npm's search results."""
    return ("no-store" in whole.headers.get("Cache-Control", "") or "/-/v1/search" in path
            or whole.headers["Content-Type"] == "application/pgp-signature"
            or whole.body.startswith(b"-----BEGIN PGP SIGNED"))


def is_checksum_from_row(response, path):
    """A proxy serves the upstream's checksum file until it has stored the file that it describes. From then
    on, the checksum comes from that file's row, and has no ETag."""
    return path.endswith(".sha1") and "ETag" not in response.headers


def compare_head(whole, head, path):
    if head.status == 200 and b"the upstream file failed verification" in whole.body:
        return  # a HEAD that fetches no bytes cannot find them wrong
    assert head.status == whole.status, ("HEAD", path, head, whole)
    if whole.status == 200 and not is_dated(whole, path):
        for name in ("Content-Type", "Content-Length", "ETag", "Docker-Content-Digest"):
            if name == "ETag" and is_checksum_from_row(head, path):
                continue
            if name in whole.headers:  # a proxy knows more about a file after it has fetched it
                assert head.headers[name] == whole.headers[name], ("HEAD", path, name, head.headers[name],
                                                                   whole.headers[name])


def compare_range(whole, part, path):
    """`part` is the answer to RANGE. A server may ignore ranges, unless it has announced them."""
    size = len(whole.body)
    if part.status == 409 and b"may have been corrupt" in part.body:
        return  # A proxy does not let clients resume a file whose earlier download failed its check.
    if whole.status != 200:
        assert part.status == whole.status, ("Range", path, part, whole)
    elif part.status == 200 and whole.headers["Accept-Ranges"] != "bytes":
        assert part.body == whole.body or is_dated(whole, path), ("Range", path, part, whole)
    elif size <= 1:
        assert part.status == 416, ("Range", path, part, whole)
    else:
        assert (part.status, part.body) == (206, whole.body[1:10]), ("Range", path, part, whole)
        assert part.headers["Content-Range"] == f"bytes 1-{min(9, size - 1)}/{size}", path


class RepeatedGets(Trait):
    """Each GET is followed by a HEAD, a range and a revalidation, whose answers must agree with it."""

    def __init__(self):
        self.last_statuses = None

    def after_get(self, client, path, headers, response):
        if any(name.lower().startswith(("range", "if-")) for name in headers):
            return
        head = client.repo("HEAD", path, None, headers)
        compare_head(response, head, path)
        part = client.repo("GET", path, None, headers | RANGE)
        compare_range(response, part, path)
        etag = head.headers["ETag"] if response.status == 200 and not is_dated(response, path) else None
        again = client.repo("GET", path, None, headers | {"If-None-Match": etag or '"another"'})
        if is_checksum_from_row(again, path) and again.body == response.body:
            etag = None
        assert again.status == (304 if etag else response.status), ("If-None-Match", path, again, response)
        assert not etag or again.headers["ETag"] == etag, ("If-None-Match", path, again.headers["ETag"], etag)
        self.last_statuses = (head.status, part.status, again.status)

    def prove(self, place):
        place.admin.repo("GET", sample_file(place))
        assert self.last_statuses == (200, 206, 304), "the GET was not repeated"


def send_and_leave(client, request, seconds):
    """Sends (method, path, body, headers) and closes the connection after at most so many seconds. True: no
    byte of the answer had arrived."""
    method, path, body, headers = request
    identity = {"Authorization": client.authorization} if client.authorization else {}
    connection = http.client.HTTPConnection(client.node.host, client.node.port, 30, next(SOURCES))
    with contextlib.closing(connection):
        connection.request(method, path, body, {**identity, **headers, "X-Request-Id": LEAVER_ID})
        return not select.select([connection.sock], [], [], seconds)[0]


class LeavingClients(Trait):
    """Before each GET, another client asks for the same and leaves, each time at another moment."""

    def __init__(self):
        self.methods = itertools.cycle(("GET", "GET", "HEAD"))
        self.patience = itertools.cycle(PATIENCE_SECONDS)
        self.has_left = threading.Event()

    def before_get(self, client, path, headers):
        if send_and_leave(client, (next(self.methods), path, None, headers), next(self.patience)):
            self.has_left.set()

    def prove(self, place):
        with contextlib.closing(Upstream()) as upstream:
            upstream.add("sample", b"a sample file")
            self.has_left.clear()
            upstream.gate = self.has_left
            proxy = place.proxy_of(KINDS["file"], [{"url": upstream.url}])
            assert place.admin.repo("GET", f"/{proxy}/sample").status == 200
        assert self.has_left.is_set(), "no client left before its answer"
        wait_until("a node has seen the request of the client that left",
                   lambda: any(LEAVER_ID.encode() in node.log() for node in place.nodes))


class OldLeader(Trait):
    """A cluster of the last release in the middle of its upgrade: only node 2 is still old, and it leads."""

    old_id = leader_id = 2

    def prepare(self, node):
        run_previous(node)

    def started(self, place):
        for node in place.nodes:
            if node.id != self.old_id:
                replace(node, TODAY)
        self.before_test(place)

    def before_test(self, place):
        make_leader(place.admin.clients[0], place.cluster.node(self.leader_id))

    def prove(self, place):
        def settled():
            status = wait_state(place.admin.clients[0], "waiting")
            old_ids = [m["id"] for m in status["members"] if m.get("version") == PREVIOUS.version]
            return old_ids == [self.old_id] and status

        status = wait_until("the node knows the versions of the others", settled)
        assert (status["leader"], status["schema"]) == (self.leader_id, PREVIOUS.schema)


class NewLeader(OldLeader):
    """The same cluster, led by an upgraded node."""

    leader_id = 1


@dataclass(frozen=True)
class Condition:
    traits: tuple = ()
    node_count: int = 3
    remote_count: int = 0
    config: dict | None = None  # of a cluster's nodes

    def cluster(self, folder):
        if not self.remote_count:
            return Cluster(folder, config=self.config, count=self.node_count) if self.node_count > 1 else None
        regions = Regions(folder, self.node_count, self.remote_count, config=self.config)
        regions.move_away(regions.remote, 0.01)
        return regions

    @contextlib.contextmanager
    def place(self, folder):
        """Starts the nodes and yields their Place."""
        with contextlib.ExitStack() as stack:
            traits = [stack.enter_context(contextlib.closing(trait())) for trait in self.traits]
            cluster = self.cluster(folder / "cluster")
            nodes = cluster.nodes if cluster else [Node(str(folder / "node"))]
            for trait, node in itertools.product(traits, nodes):
                trait.prepare(node)
            servers = cluster or nodes[0]
            stack.callback(servers.stop)
            servers.start()
            place = Place(nodes, folder, traits, cluster)
            for trait in traits:
                trait.started(place)
            for trait in traits:
                trait.prove(place)
            yield place
        place.watch.check_logs()  # leaks are reported when a node stops


# Dozens of nodes, or nodes with sanitizers, can wait for a processor longer than the default lease lasts.
# They then rightly respond 503, which is the subject of tests/integration/cluster, and not of these cases.
CROWDED = {"cluster": {"lease_ms": 2000, "election_ms": 2000}}

CONDITIONS = {
    "one node": Condition(node_count=1),
    "three nodes": Condition(),
    "mixed_old_leader": Condition((OldLeader,)),
    "mixed_new_leader": Condition((NewLeader,)),
    "two_regions": Condition((SlowS3,), remote_count=2, config=CROWDED),
    "leaving_clients": Condition((Sanitized, RepeatedGets, LeavingClients), config=CROWDED),
    "harsh": Condition((Sanitized, SlowS3, SmallCaches, RepeatedGets, LeavingClients), config=CROWDED),
}
# Single traits, for the tests that ask for one. The rows above contain them, so no other case needs them.
ON_REQUEST = {
    "slow_s3": Condition((SlowS3,)),
    "small_caches": Condition((SmallCaches,)),
}
