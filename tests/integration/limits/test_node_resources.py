# SPDX-License-Identifier: Apache-2.0
"""A node keeps within its memory, and one kind of work does not wait for another."""

import os
import signal
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from large_indexes import helm_index
from pantera import Client, figure_of, wait_until
from paused_upload import PausedUpload
from proxies import put_proxy
from sboms import cyclonedx
from upstream import Upstream

MIB = 1 << 20
RESERVED = "pantera_memory_reserved_bytes"


@pytest.fixture(name="upstream")
def fixture_upstream():
    upstream = Upstream()
    yield upstream
    upstream.close()


@pytest.fixture(name="admin")
def fixture_admin(make_node, s3, s3_prefix):
    """Its node has memory for one part that is being filled."""
    storage = s3.storage(s3_prefix) | {"multipart": {"part-size": 5 * MIB}}
    admin = make_node({"memory": "128MiB", "storage": storage}).admin()
    admin.put_repo("files")
    return admin


def test_paused_uploads_use_the_disk_and_starve_nobody(admin):
    data = os.urandom(11 * MIB)
    before = admin.node.memory("RssAnon")
    dropped = [PausedUpload(admin, f"/files/dropped{n}", data, 4 * MIB) for n in range(20)]
    sizes = {"one-part": 5 * MIB, "a-byte-more": 5 * MIB + 1}
    paused = [PausedUpload(admin, f"/files/{name}", data[:n], 5 * MIB, True) for name, n in sizes.items()]
    for size in (0, 128 << 10, (128 << 10) + 1, 256 << 10, 11 * MIB):
        sizes[str(size)] = size
        admin.put(f"/files/{size}", data[:size])
    assert admin.node.memory("RssAnon") - before < 40 * MIB
    assert [upload.finish() for upload in paused] == [201, 201]
    for name, size in sizes.items():
        assert admin.repo("GET", f"/files/{name}").body == data[:size], name
    for upload in dropped:
        upload.connection.close()
    wait_until("all memory is released", lambda: figure_of(admin, RESERVED) == 0)


def test_an_upload_without_memory_and_disk_is_told_to_return(make_node, s3, s3_prefix, small_disk):
    cache = {"path": str(small_disk(16, "cache"))}
    admin = make_node({"memory": "128MiB", "storage": s3.storage(s3_prefix), "cache": cache}).admin()
    admin.put_repo("files")
    first = PausedUpload(admin, "/files/first", bytes(8 * MIB), MIB)
    filling = RESERVED + '{share="parts_filling"'
    wait_until("the first upload has the memory", lambda: figure_of(admin, filling))
    refused = admin.repo("PUT", "/files/second", bytes(200_000))
    assert refused.status == 503 and refused.headers["retry-after"]
    first.connection.close()
    wait_until("the memory is free", lambda: figure_of(admin, RESERVED) == 0)
    admin.put("/files/second", bytes(200_000))


def test_large_indexes_take_turns_and_stall_nothing(make_node, upstream):
    node = make_node({"memory": "256MiB"})
    admin = node.admin(timeout=120)
    upstream.add("large/index.yaml", helm_index(4400))
    upstream.add("small/index.yaml", helm_index(3))
    admin.put_repo("files")
    for n in range(4):
        put_proxy(admin, f"large{n}", f"{upstream.url}/large", type="helm-proxy")
    put_proxy(admin, "small", f"{upstream.url}/small", type="helm-proxy")

    def jobs(state):
        return figure_of(admin, f'pantera_work_jobs{{queue="large_indexes",state="{state}"')

    admin.get("/small/index.yaml")  # leaves an idle helper for this repository
    starter = node.descendants()[0]
    with ThreadPoolExecutor(4) as clients:
        os.kill(starter, signal.SIGSTOP)  # a large index needs a new helper, so it cannot end now
        try:
            answers = [clients.submit(admin.repo, "GET", f"/large{n}/index.yaml") for n in range(4)]
            wait_until("three indexes wait", lambda: jobs("waiting") == 3)
            Client(node).login().put("/files/a", b"a")
            admin.get("/files/a")
            made = figure_of(admin, "pantera_documents_made_total")
            assert admin.repo("GET", "/small/index.yaml", headers={"Host": "other.example"}).status == 200
            assert figure_of(admin, "pantera_documents_made_total") > made
            assert (jobs("running"), jobs("waiting")) == (1, 3)
        finally:
            os.kill(starter, signal.SIGCONT)
        assert [a.result().body.count(b".tgz") for a in answers] == [4400] * 4


def test_a_crowd_of_uploads_fills_no_node(make_node):
    node = make_node({"memory": "128MiB"})
    admin, data, uploads = node.admin(), os.urandom(2 * MIB), []
    admin.put_repo("files")
    with pytest.raises(AssertionError, match="503 Service Unavailable"):
        while len(uploads) < 500:
            uploads.append(PausedUpload(admin, f"/files/{len(uploads)}", data, MIB))
    assert len(uploads) > 100 and node.memory("RssAnon") < 112 * MIB
    assert admin.repo("GET", "/files/absent").status == 404  # Other requests need no such buffers.
    assert {upload.finish() for upload in uploads} == {201}
    assert admin.repo("GET", f"/files/{len(uploads) - 1}").body == data
    wait_until("all memory is released", lambda: figure_of(admin, RESERVED) == 0)


@pytest.mark.long
def test_large_writes_do_not_pile_up_in_the_raft_log(make_node):
    admin = make_node({"memory": "128MiB"}).admin(timeout=120)
    for report in range(40):
        packages = (f"pkg:npm/{'long-' * 30}{report}-{n}@1.0.0" for n in range(5000))
        admin.must("PUT", f"/scans/sha256:{report:064x}", cyclonedx(*packages))
    assert admin.node.memory("RssAnon") < 48 * MIB


@pytest.mark.long
def test_an_index_beyond_the_memory_fails_alone(make_node, upstream):
    node = make_node({"memory": "128MiB"})
    admin = node.admin(timeout=120)
    upstream.add("index.yaml", helm_index(26000))
    put_proxy(admin, "charts", upstream.url, type="helm-proxy")
    refused = admin.repo("GET", "/charts/index.yaml")
    assert refused.status == 502 and b"too much memory" in refused.body
    assert node.memory("VmHWM") + node.sandbox_peak() < 128 * MIB


def test_every_loop_shows_its_stall(make_node):
    node = make_node({"workers": 2})
    node.pause()
    time.sleep(1)
    node.resume()
    for loop in ("main", "cluster", "worker-0", "worker-1"):
        assert figure_of(Client(node), f'pantera_loop_stall_seconds{{loop="{loop}"') > 0.3


def test_parsing_a_request_stays_within_the_memory_of_the_node(make_node):
    node = make_node({"memory": "256MiB"})
    admin = node.admin()
    agent = admin.request(node.api_port, "POST", "/.panguard/api/agents/register",
                          b'{"hostname": "h", "os": "linux", "version": "1"}').json()["data"]["id"]
    for method, path, count in (("PUT", f"/agents/{agent}/inventory", 5_000_000),
                                ("POST", "/config/plan", 1_300_000)):
        response = admin.request(node.api_port, method, f"/api/v1{path}",
                                 b'{"a":[' + b"{}," * count + b"{}]}")
        assert response.status in (400, 413) and b"too much" in response.body, response
        assert node.memory("VmHWM") < 256 << 20
