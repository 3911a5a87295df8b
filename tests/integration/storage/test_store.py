# SPDX-License-Identifier: Apache-2.0
"""The blob store behind our back: objects disappear, disks fill up, the server refuses. What was acknowledged
after it must be readable, and clients and operators hear what is wrong."""
import glob
import os

import pytest

from disks import fill, leave
from oci import call, make_repo, sha
from pantera import PASSWORD, USER, Patient, figure_of, wait_until
from s3_driver import drive
from upstream import Upstream


@pytest.fixture
def up():
    upstream = Upstream()
    yield upstream
    upstream.close()


def objects(node):
    return {p for p in glob.glob(f"{node.dir}/**/blobs/??/*", recursive=True)}


def lose(node, data):
    """Deletes the object that holds these bytes. The other objects stay."""
    lost = [p for p in objects(node) if os.path.getsize(p) == len(data) and open(p, "rb").read() == data]
    assert lost
    for path in lost:
        os.unlink(path)


def both(client, path):
    """The status of HEAD and GET, which must agree."""
    head, got = client.repo("HEAD", path), client.repo("GET", path)
    assert head.status == got.status, (head, got)
    return got


def test_an_upload_replaces_an_object_that_is_missing(make_node):
    """After a 2xx the bytes are readable under every name that has them, whatever the store had lost."""
    node = make_node()
    admin = node.admin()
    admin.put_repo("files")
    for damage in ("deleted", "cut"):
        data = os.urandom(5000)
        for name in ("a", "b"):
            admin.put(f"/files/{damage}/{name}", data)
            assert both(admin, f"/files/{damage}/{name}").body == data  # warm, with an open descriptor
        if damage == "deleted":
            lose(node, data)
        else:
            for path in objects(node):
                os.truncate(path, 100)
        gone = both(admin, f"/files/{damage}/a")
        assert gone.status == 404 and b"missing from storage" in gone.body, gone
        assert figure_of(admin, "pantera_store_missing_objects_total") > 0
        wait_until("the log says so", lambda: any(b"is missing" in line for line in node.errors()))
        admin.put(f"/files/{damage}/c", data)
        for name in ("a", "b", "c"):
            assert both(admin, f"/files/{damage}/{name}").body == data
    # The upload is refused, because the name is taken, and its bytes repair the object all the same.
    lose(node, data)
    assert admin.repo("PUT", "/files/cut/a", data, {"If-None-Match": "*"}).status == 412
    wait_until("repaired", lambda: admin.repo("HEAD", "/files/cut/b").status == 200)
    assert both(admin, "/files/cut/b").body == data
    # Still one object for equal bytes.
    assert len([p for p in objects(node) if os.path.getsize(p) == 5000]) <= 3


def test_a_bucket_that_lost_objects_or_refuses(make_node, s3, s3_prefix):
    """The same with S3; and wrong credentials are our failure, not the client's."""
    storage = s3.storage(s3_prefix)
    node = make_node({"storage": storage, "cache": {"bytes": 0}})
    admin = node.admin()
    admin.put_repo("files")
    data = os.urandom(5000)
    admin.put("/files/a", data)
    for key in s3.keys(s3_prefix):
        assert drive(storage, "delete", key[len(s3_prefix) + 1:]).ok
    assert both(admin, "/files/a").status == 404
    admin.put("/files/b", data)
    assert both(admin, "/files/a").body == both(admin, "/files/b").body == data
    assert figure_of(admin, 'pantera_store_request_duration_seconds_count{store="default"') > 0
    admin.must("PUT", "/storages/default?force=true", {
        **storage, "credentials": {**storage["credentials"], "secretAccessKey": "wrong"}})
    assert admin.repo("PUT", "/files/c", data).status == both(admin, "/files/a").status == 503
    assert figure_of(admin, 'pantera_store_errors_total{store="default"') > 0
    wait_until("the log says so", lambda: "storage 'default' is failing" in node.tail(100))
    # What the file says does not count any more.
    node.stop()
    node.config["storage"] = storage | {"region": "another"}
    node.start()
    for warning in "meta.storage differs", "in meta.storage is ignored":
        wait_until(warning, lambda: warning in node.tail(100))


def test_docker_sends_a_layer_that_is_missing(make_node):
    """No answer lets a client skip a layer that the store has lost: neither HEAD nor a mount."""
    node = make_node()
    admin = node.admin()
    make_repo(admin, "images")
    layer = os.urandom(70_000)
    url = f"/v2/images/one/blobs/{sha(layer)}"
    assert call(admin, "POST", f"/v2/images/one/blobs/uploads/?digest={sha(layer)}", layer).status == 201
    assert both(admin, url).status == 200
    lose(node, layer)
    assert both(admin, url).status == 404
    r = call(admin, "POST", f"/v2/images/two/blobs/uploads/?mount={sha(layer)}&from=images/one")
    assert r.status == 202, r
    where = r.headers["Location"][r.headers["Location"].index("/v2/"):]
    assert call(admin, "PATCH", where, layer).status == 202
    assert call(admin, "PUT", f"{where}?digest={sha(layer)}").status == 201
    for image in ("one", "two"):
        assert both(admin, f"/v2/images/{image}/blobs/{sha(layer)}").body == layer


def test_a_proxy_fetches_a_missing_copy_again(make_node, up):
    """A copy is not the only one: its reader notices nothing, with GET, HEAD or through a group."""
    node = make_node()
    admin = node.admin()
    for name, more in (("mirror", {"type": "file-proxy", "remotes": [{"url": up.url}]}),
                       ("all", {"type": "file-group", "members": ["mirror"]})):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"storage": "default", **more}})
    up.files["x"] = os.urandom(100_000)
    assert admin.get("/mirror/x").body == up.files["x"]
    for n, (method, name) in enumerate((("GET", "mirror"), ("HEAD", "mirror"), ("GET", "all"))):
        wait_until("kept", lambda: figure_of(admin, "pantera_proxy_flights ") == 0)
        lose(node, up.files["x"])
        r = admin.repo(method, f"/{name}/x")
        assert r.status == 200 and r.body in (b"", up.files["x"]), r
        assert admin.get("/mirror/x").body == up.files["x"]
        assert sum(asked == "GET" for asked, _, _ in up.log) == n + 2


def test_a_full_volume_refuses_uploads_and_nothing_else(make_node, small_disk):
    """Less than the reserve: 507 for uploads. Sign-in, reads and deletions go on, also when other programs
    take all space, and after a start on the full volume. Everything works again when there is room."""
    volume = small_disk(250)
    node = make_node({"home": f"{volume}/data", "gc": {"grace": "0s", "interval": "100ms"}})
    admin = node.admin()
    admin.put_repo("files")
    data = os.urandom(1 << 20)
    for n in range(3):
        admin.put(f"/files/{n}", data + bytes([n]))
    for n, left in enumerate((50, 0)):
        filler = leave(volume, left)
        # Uploads succeed until the node has measured, and ten of them would make it release its reserve.
        wait_until("measured", lambda: figure_of(admin, 'pantera_disk_free_bytes{volume="home"}') < 64 << 20)
        wait_until("refused", lambda: b"nearly full" in admin.repo("PUT", "/files/new", data).body)
        assert admin.repo("PUT", "/files/new", data).status == 507
        if not left:
            wait_until("the reserve is used", lambda: not os.path.exists(f"{volume}/data/reserve"))
            assert node.stop() == 0
            node.start()
        admin = node.admin()  # signs in
        assert admin.repo("DELETE", f"/files/{n}").status == 204
        assert admin.get("/files/2").body == data + b"\2"
        os.unlink(filler)
        wait_until("room", lambda: admin.repo("PUT", f"/files/more-{left}", data).status == 201)
    wait_until("the reserve is back", lambda: os.path.exists(f"{volume}/data/reserve"))


def test_a_node_survives_a_volume_that_fills_between_two_measurements(make_node, small_disk):
    volume = small_disk(250)
    admin = make_node({"home": f"{volume}/data"}).admin()
    for attempt in range(2):  # the second one follows a measurement, so the next is far away
        filler = leave(volume, 0)
        assert admin.api("PUT", f"/roles/role-{attempt}", {}).status in (201, 507)
        wait_until("the reserve is used", lambda: not os.path.exists(f"{volume}/data/reserve"))
        os.unlink(filler)
        wait_until("the reserve is back", lambda: os.path.getsize(f"{volume}/data/reserve") >= 32 << 20)


@pytest.mark.long
def test_a_full_member_stands_aside(make_cluster, small_disk):
    """It hands over, gets neither lease nor log, and returns by itself. If the majority needs it, writes are
    refused with its name, because it would end without room for the log."""
    volume = small_disk(250)

    def prepare(node):
        if node.id == 1:
            node.config["home"] = node.data = f"{volume}/data"
    cluster = make_cluster(prepare=prepare)
    full, second, third = cluster.nodes
    admin = Patient(second).login()
    for left in (50, 1):
        filler = leave(volume, left)
        wait_until("it stands aside", lambda: not full.is_ready() and cluster.leader() is not full)
        if left == 1:
            wait_until("the ballast is gone", lambda: not os.path.exists(f"{volume}/data/reserve"))
            rest = fill(volume, "rest")
        wait_until("an upload", lambda: admin.repo("PUT", f"/files/{left}", b"x").status in (200, 201))
        assert admin.must("GET", "/cluster")["members"][0]["problem"] == "disk is full"
        Patient(third).login()
        if left == 1:
            leader = cluster.leader()
            (third if leader is second else second).stop()
            wait_until("the refusal", lambda: b"node 1 is full" in Patient(leader).api(
                "POST", "/auth/token", {"name": USER, "pass": PASSWORD}).body)
            os.unlink(rest)
        os.unlink(filler)
        full.wait_ready()
        assert admin.at(full).get(f"/files/{left}").body == b"x"
