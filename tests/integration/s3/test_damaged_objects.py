# SPDX-License-Identifier: Apache-2.0
"""The bucket has wrong bytes of the right size. No client ends up with them, and an upload repairs them."""
import http.client
import os
import pathlib
import subprocess
from contextlib import closing

import pytest

import pydist
from command_line import Cli
from format_bench import Bench
from large_files import MIB, Download
from pantera import PASSWORD, USER, import_file, wait_until
from slow_bucket import SlowBucket

SIZES = [3 * MIB, pytest.param(34 * MIB, marks=pytest.mark.long)]


class Site:
    """Three nodes, and a client that keeps its part of a download."""

    def __init__(self, store, nodes, folder):
        self.store, self.nodes, self.admin, self.file = store, nodes, nodes[0].admin(), folder / "download"

    def damage(self, content):
        """Returns the object's key."""
        def find():
            return next((key for key, data in self.store.objects.copy().items() if data == content), None)

        key = wait_until("the object", find)
        self.store.objects[key] = b"wrong" + content[5:]
        return key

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
def site(make_cluster, tmp_path):
    with closing(SlowBucket()) as store:
        yield Site(store, make_cluster(storage=store.storage()).nodes, tmp_path)


@pytest.mark.parametrize("size", SIZES)
def test_no_node_completes_a_damaged_download_and_an_upload_repairs_it(site, size):
    good = os.urandom(size)
    site.admin.put("/files/a", good)
    site.admin.put("/files/other", b"other")
    site.damage(good)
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
def test_a_new_fetch_does_not_complete_the_download_of_a_damaged_copy(site, size):
    with closing(Bench(site.nodes[0], site.admin)) as bench:
        good = bench.up.files["a.bin"] = os.urandom(size)
        path = f"/{bench.group('file')[0]}/a.bin"
        assert site.serves(0, path, good)
        site.damage(good)
        site.file.unlink()
        assert site.curl(1, path) == "cut"

        def resume_fetches():
            assert site.curl(2, path) == 409
            return bench.up.count("a.bin") > 1

        wait_until("the proxy drops its copy", resume_fetches)
        assert site.serves(1, path, good)


@pytest.mark.long
def test_a_proxy_fetches_a_copy_of_the_wrong_size_again(make_node):
    with closing(SlowBucket()) as store:
        node = make_node({"storage": store.storage(), "cache": {"bytes": 0}})
        with closing(Bench(node, node.admin())) as bench:
            good = bench.up.files["a.bin"] = os.urandom(1000)
            path = f"/{bench.group('file')[0]}/a.bin"
            assert node.admin().get(path).body == good
            key = Site(store, [node], pathlib.Path(node.dir)).damage(good)
            store.objects[key] = b"short"
            wait_until("a second fetch", lambda: node.admin().get(path) and bench.up.count("a.bin") > 1)
            assert node.admin().get(path).body == good


@pytest.mark.long
def test_ranges_work_again_when_the_object_is_restored_in_the_bucket(site):
    good = os.urandom(1000)
    site.admin.put("/files/a", good)
    key = site.damage(good)
    assert site.curl(0, "/files/a") == 500
    site.store.objects[key] = good
    assert site.serves(0, "/files/a", good)
    wait_until("a range", lambda: site.range(1, "/files/a", "0-9").body == good[:10])


@pytest.mark.long
def test_a_node_that_cannot_tell_the_cluster_still_refuses_the_rest(site):
    good = os.urandom(30 * MIB)
    site.admin.put("/files/a", good)
    site.damage(good)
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
def test_every_node_knows_what_a_check_has_found(site, tmp_path):
    contents = [os.urandom(1000) for _ in site.nodes]
    for node, good in enumerate(contents):
        site.admin.put(f"/files/{node}", good)
        site.damage(good)
    cli = Cli(tmp_path / "cli", f"http://127.0.0.1:{site.nodes[0].api_port}").login()
    check = cli.start("check", "--repair")
    assert "damaged" in "".join(check.communicate(timeout=60))
    for node, good in enumerate(contents):
        assert site.range(node, f"/files/{node}", "1-").status == 500
        site.admin.at(site.nodes[node]).put(f"/files/{node}", good)
        assert site.serves(node, f"/files/{node}", good)


@pytest.mark.long
def test_pip_is_told_why_it_cannot_resume(site, tmp_path):
    wheel = pathlib.Path(pydist.wheel(str(tmp_path), "lib", "1.0", body="#" + os.urandom(MIB).hex()))
    with closing(Bench(site.nodes[0], site.admin)) as bench:
        repo = bench.repository("pypi")
        import_file(site.admin, "pypi", f"{repo}/lib/1.0/{wheel.name}", wheel.read_bytes())
        site.damage(wheel.read_bytes())
        path = f"/{repo}/lib/1.0/{wheel.name}"
        assert site.curl(1, path) == "cut"  # The first node has a good copy.
        assert b"delete the partial file" in site.range(0, path, "100-").body
