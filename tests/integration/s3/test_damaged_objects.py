# SPDX-License-Identifier: Apache-2.0
"""The bucket has wrong bytes of the right size. No client ends up with them, and an upload repairs them."""
import http.client
import os
import pathlib
import subprocess
from contextlib import closing

import pytest

import pydist
from format_bench import Bench
from large_files import MIB, Download
from pantera import PASSWORD, USER, import_file, wait_until
from slow_bucket import SlowBucket

SIZES = [3 * MIB, pytest.param(34 * MIB, marks=pytest.mark.long)]


def damage(store, content):
    """Returns the object's key."""
    def find():
        return next((key for key, data in store.objects.copy().items() if data == content), None)

    key = wait_until("the object", find)
    store.objects[key] = b"wrong" + content[5:]
    return key


class ResumingBench(Bench):
    """Three nodes, and a client that keeps its part of a download."""

    def __init__(self, nodes, folder):
        super().__init__(nodes[0], nodes[0].admin())
        self.nodes, self.file = nodes, folder / "download"

    def curl(self, node, path):
        """Downloads what the file lacks. Returns the status, or "cut" if the download broke off."""
        url = f"http://127.0.0.1:{self.nodes[node].port}{path}"
        done = subprocess.run(["curl", "-sf", "-w", "%{http_code}", "-C", "-", "-o", self.file, "-u",
                               f"{USER}:{PASSWORD}", url], capture_output=True, text=True, check=False)
        return "cut" if done.returncode and done.stdout.startswith("2") else int(done.stdout)

    def serves(self, node, path, content):
        self.file.unlink(missing_ok=True)
        status = self.curl(node, path)
        return status == 200 and self.file.read_bytes() == content

    def range(self, node, path, wanted):
        return self.admin.at(self.nodes[node]).repo("GET", path, headers={"Range": f"bytes={wanted}"})


@pytest.fixture
def store():
    with closing(SlowBucket()) as bucket:
        yield bucket


@pytest.fixture
def site(store, make_cluster, tmp_path):
    with closing(ResumingBench(make_cluster(storage=store.storage()).nodes, tmp_path)) as bench:
        yield bench


@pytest.mark.parametrize("size", SIZES)
def test_no_node_completes_a_damaged_download_and_an_upload_repairs_it(site, store, size):
    good = os.urandom(size)
    site.admin.put("/files/a", good)
    site.admin.put("/files/other", b"other")
    damage(store, good)
    assert site.curl(0, "/files/a") == "cut"
    assert [site.curl(node, "/files/a") for node in range(3)] == [409] * 3
    assert b"upload the file again" in site.range(1, "/files/a", "0-9").body
    assert site.range(1, "/files/other", "1-").body == b"ther"
    site.admin.at(site.nodes[2]).put("/files/a", good)
    assert site.curl(1, "/files/a") == 409  # The client's part is still wrong.
    assert site.range(1, "/files/a", "0-9").body == good[:10]
    assert site.range(1, "/files/a", "-10").body == good[-10:]
    assert site.serves(1, "/files/a", good)


@pytest.mark.long
@pytest.mark.parametrize("size", SIZES)
def test_a_new_fetch_does_not_complete_the_download_of_a_damaged_copy(site, store, size):
    good = site.up.files["a.bin"] = os.urandom(size)
    path = f"/{site.group('file')[0]}/a.bin"
    assert site.serves(0, path, good)
    damage(store, good)
    site.file.unlink()
    assert site.curl(1, path) == "cut"

    def resume_fetches():
        assert site.curl(2, path) == 409
        return site.up.count("a.bin") > 1

    wait_until("the proxy drops its copy", resume_fetches)
    assert site.serves(1, path, good)


@pytest.mark.long
def test_a_proxy_fetches_a_copy_of_the_wrong_size_again(store, make_bench):
    site = make_bench({"storage": store.storage(), "cache": {"bytes": 0}})
    good = site.up.files["a.bin"] = os.urandom(1000)
    path = f"/{site.group('file')[0]}/a.bin"
    assert site.admin.get(path).body == good
    store.objects[damage(store, good)] = b"short"
    wait_until("a second fetch", lambda: site.admin.get(path) and site.up.count("a.bin") > 1)
    assert site.admin.get(path).body == good


@pytest.mark.long
def test_ranges_work_again_when_the_object_is_restored_in_the_bucket(site, store):
    good = os.urandom(1000)
    site.admin.put("/files/a", good)
    key = damage(store, good)
    assert site.curl(0, "/files/a") == 500
    store.objects[key] = good
    assert site.serves(0, "/files/a", good)
    wait_until("a range", lambda: site.range(1, "/files/a", "0-9").body == good[:10])


@pytest.mark.long
def test_a_node_that_cannot_tell_the_cluster_still_refuses_the_rest(site, store):
    good = os.urandom(30 * MIB)
    site.admin.put("/files/a", good)
    damage(store, good)
    download = Download(site.admin, "/files/a")
    download.read(1)
    for node in site.nodes[1:]:
        node.stop()
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        download.finish()
    for node in site.nodes[1:]:
        node.start()
    site.nodes[0].wait_ready()
    assert site.range(0, "/files/a", "100-").status in (409, 500)


@pytest.mark.long
def test_every_node_knows_what_a_check_has_found(site, store):
    contents = [os.urandom(1000) for _ in site.nodes]
    for node, good in enumerate(contents):
        site.admin.put(f"/files/{node}", good)
        damage(store, good)
    check = site.cli.start("check", "--repair")
    assert "damaged" in "".join(check.communicate(timeout=60))
    for node, good in enumerate(contents):
        assert site.range(node, f"/files/{node}", "1-").status == 500
        site.admin.at(site.nodes[node]).put(f"/files/{node}", good)
        assert site.serves(node, f"/files/{node}", good)


@pytest.mark.long
def test_pip_is_told_why_it_cannot_resume(site, store, tmp_path):
    wheel = pathlib.Path(pydist.wheel(str(tmp_path), "lib", "1.0", body="#" + os.urandom(MIB).hex()))
    repo = site.repository("pypi")
    import_file(site.admin, "pypi", f"{repo}/lib/1.0/{wheel.name}", wheel.read_bytes())
    damage(store, wheel.read_bytes())
    path = f"/{repo}/lib/1.0/{wheel.name}"
    assert site.curl(1, path) == "cut"  # The first node has a good copy.
    assert b"delete the partial file" in site.range(0, path, "100-").body
