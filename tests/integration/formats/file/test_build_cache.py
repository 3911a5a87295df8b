# SPDX-License-Identifier: Apache-2.0
"""A file repository with `build_cache` evicts at its quota, and leaves no trace of its traffic."""

import hashlib
import os
import re
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest

from backup_site import objects
from backups import back_up, folder_storage
from pantera import PASSWORD, Client, wait_until
from replicas import select
from workstation import Workstation

ENTRY_BYTES = 1000
QUICK_GC = {"gc": {"interval": "100ms", "grace": "0s"}}


def create_cache(admin, quota):
    keys = {"type": "file", "storage": "default", "build_cache": True, "quota": quota}
    admin.must("PUT", "/repositories/cache", {"repo": keys})


def signed_in(node, folder):
    url = f"http://127.0.0.1:{node.api_port}"
    return Workstation(folder, {"PANTERA_USER_PASS": PASSWORD, "PANTERA_URL": url})


def row_counts(node):
    tables = select(node, "SELECT name FROM sqlite_master WHERE type = 'table' AND rootpage > 0")
    return {name: select(node, f'SELECT count(*) FROM "{name}"')[0][0] for (name,) in tables}


def used_pages(node):
    query = "SELECT page_count - freelist_count FROM pragma_page_count, pragma_freelist_count"
    return select(node, query)[0][0]


class Traffic:
    """Uploads new entries through all nodes, and keeps reading a few hot ones."""

    def __init__(self, nodes, entries):
        admin = nodes[0].admin()
        self.node, self.entries = nodes[0], entries
        self.clients = [admin.at(node) for node in nodes]
        self.hot = {f"/cache/hot/{n}": os.urandom(ENTRY_BYTES) for n in range(3)}
        create_cache(admin, entries * ENTRY_BYTES)
        for path, data in self.hot.items():
            admin.put(path, data)

    def upload(self, number):
        key = os.urandom(32).hex()
        self.clients[number % len(self.clients)].put(f"/cache/cas/{key}", os.urandom(ENTRY_BYTES))
        return key

    def use_hot_entries(self):
        """Nodes report downloads every two seconds, so this waits for the report."""
        newest = select(self.node, "SELECT max(modified_ms) FROM artifact")[0][0]
        for path, data in self.hot.items():
            assert self.clients[-1].get(path).body == data
        used = f"SELECT 1 FROM download WHERE path LIKE 'hot/%' AND used_ms > {newest}"
        wait_until("the report of the downloads", lambda: len(select(self.node, used)) == len(self.hot))

    def is_within_quota(self):
        stats = "SELECT bytes FROM repository_stats JOIN repository ON id = repo_id WHERE name = 'cache'"
        return select(self.node, stats)[0][0] <= self.entries * ENTRY_BYTES

    def write(self, count):
        with ThreadPoolExecutor(8) as pool:
            keys = list(pool.map(self.upload, range(count)))
        wait_until("the eviction", self.is_within_quota)
        return keys

    def turn(self):
        """Writes two thirds of the quota, of which a part is downloaded too."""
        for key in self.write(self.entries * 2 // 3)[::4]:
            self.clients[-1].get(f"/cache/cas/{key}")
        self.use_hot_entries()

    def settle(self):
        wait_until("garbage collection", lambda: not select(self.node, "SELECT 1 FROM garbage"), 120)


def grown_tables(before, after, slack):
    return {name: (before[name], count) for name, count in after.items() if count > before[name] + slack}


def test_hot_entries_stay_and_ten_times_the_quota_leaves_no_rows(make_node):
    node = make_node({**QUICK_GC, "proxies": {"quota": "1KB"}})
    traffic = Traffic([node], entries=60)
    admin = traffic.clients[0]
    traffic.turn()
    cold = select(node, "SELECT path FROM artifact WHERE path NOT IN (SELECT path FROM download)")
    traffic.write(40)
    assert all(admin.repo("HEAD", path).status == 200 for path in traffic.hot)
    assert len(set(cold) - set(select(node, "SELECT path FROM artifact"))) >= 23
    traffic.settle()
    before = row_counts(node)

    traffic.write(600)
    traffic.settle()
    after = row_counts(node)
    assert 54 <= after["artifact"] <= 60  # The quota of all proxies does not apply.
    assert grown_tables(before, after, slack=40) == {}
    orphans = "SELECT path FROM download WHERE path LIKE 'cas/%' AND path NOT IN (SELECT path FROM artifact)"
    assert select(node, orphans) == []
    assert after["deleted_artifact"] == after["deletion"] == 0


@pytest.mark.long
def test_the_replicas_of_three_nodes_stop_growing(make_cluster, s3, s3_prefix):
    nodes = make_cluster(s3.storage(s3_prefix), {"gc": {"interval": "100ms", "grace": "1s"}}).nodes
    traffic = Traffic(nodes, entries=300)
    for _ in range(4):
        traffic.turn()
    traffic.settle()
    before = [(row_counts(node), used_pages(node)) for node in nodes]
    for _ in range(15):
        traffic.turn()
    traffic.settle()
    for node, (rows, pages) in zip(nodes, before, strict=True):
        print(f"node {node.id}: {pages} pages, then {used_pages(node)}")
        assert grown_tables(rows, row_counts(node), slack=100) == {}
        assert used_pages(node) <= pages * 1.1


def test_traffic_stays_out_of_the_audit_log_events_and_search(bench):
    admin, cache, plain = (
        bench.admin,
        bench.repository("file", build_cache=True, quota=10),
        bench.repository("file"),
    )
    for repo in (cache, plain):
        for data in (b"first", b"second"):
            admin.put(f"/{repo}/lib/1.0/lib-1.0.zebra", data)
    for listing in ("/audit", "/events", "/search?q=zebra"):
        answer = admin.request(bench.node.api_port, "GET", f"/api/v1{listing}", None, {"Last-Event-ID": "0"})
        about_files = str([item for item in answer.json()["items"] if "zebra" in str(item)])
        assert set(re.findall(rf"'({cache}|{plain})\b", about_files)) == {plain}, listing

    tree = admin.must("GET", f"/repositories/{cache}/tree?path=lib/1.0&count=true")
    assert [item["name"] for item in tree["items"]] == ["lib-1.0.zebra"] and tree["file_count"] == 1
    assert "admin" in str(admin.must("GET", f"/repositories/{cache}/artifact?path=lib/1.0/lib-1.0.zebra"))
    admin.must("DELETE", f"/repositories/{cache}/artifacts", {"path": "lib/1.0/lib-1.0.zebra"})
    assert f"{cache}/lib" in admin.api("GET", "/audit").body.decode()
    assert f'"{cache}"' not in admin.api("GET", "/deletions").body.decode()


def test_the_setting_changes_only_in_an_empty_repository(bench):
    admin, repo = bench.admin, bench.repository("file", quota=10)

    def switch(value):
        return admin.api("PATCH", f"/repositories/{repo}", {"repo": {"build_cache": value}})

    assert switch(True).status == 200
    admin.put(f"/{repo}/entry", b"1")
    assert switch(False).status == 409
    assert admin.repo("DELETE", f"/{repo}/entry").status == 204
    assert switch(False).status == 200
    admin.put(f"/{repo}/release.zip", b"precious")
    assert switch(True).status == 409 and b"create a new repository" in switch(True).body
    assert admin.repo("PUT", f"/{repo}/more.zip", b"too much").status == 507
    assert admin.repo("DELETE", f"/{repo}/release.zip").status == 204
    assert switch(True).status == 409 and b"can be restored" in switch(True).body


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("quota", None),
        ("keep_deleted", "7d"),
        ("write_policy", "once"),
        ("retention", [{"older_than": "9d"}]),
    ],
)
def test_keys_that_contradict_a_cache_are_rejected(admin, key, value):
    keys = {"type": "file", "storage": "default", "build_cache": True, "quota": 10, key: value}
    keys = {name: given for name, given in keys.items() if given}
    answer = admin.api("PUT", "/repositories/wrong", {"repo": keys})
    assert answer.status == 400 and f"'{key}'" in answer.body.decode() and b"build cache" in answer.body


def test_a_full_cache_is_no_warning_and_one_file_cannot_empty_it(bench):
    admin, cache = bench.admin, bench.repository("file", build_cache=True, quota=10)
    admin.put(f"/{cache}/fits", b"0123456789")
    assert admin.repo("PUT", f"/{cache}/huge", b"0123456789!").status == 413
    assert admin.repo("PUT", f"/{cache}/chunked", iter([b"0123456789!"])).status == 413
    repos = admin.must("GET", "/dashboard/repositories")["items"]
    assert [repo["nearly_full"] for repo in repos if repo["name"] == cache] == [False]


@pytest.mark.parametrize("size, status", [(10, b"100"), (11, b"413")])
def test_a_file_that_exceeds_the_quota_is_rejected_before_it_is_sent(bench, size, status):
    admin, cache = bench.admin, bench.repository("file", build_cache=True, quota=10)
    head = (
        f"PUT /{cache}/entry HTTP/1.1\r\nHost: localhost\r\nAuthorization: {admin.authorization}\r\n"
        f"Content-Length: {size}\r\nExpect: 100-continue\r\n\r\n"
    )
    with socket.create_connection((admin.node.host, admin.node.port), timeout=30) as connection:
        connection.sendall(head.encode())
        assert connection.makefile("rb").readline().split()[1] == status


def test_blocks_and_read_only_mode_apply_to_entries(bench):
    admin, cache = bench.admin, bench.repository("file", build_cache=True, quota=1000)
    admin.put(f"/{cache}/poisoned", b"malware")
    bench.block(digest="sha256:" + hashlib.sha256(b"malware").hexdigest())
    admin.get(f"/{cache}/poisoned", 403)
    admin.must("PUT", f"/repositories/{cache}/read-only", {"reason": "an incident"})
    assert admin.repo("PUT", f"/{cache}/new", b"1").status == 403
    assert admin.repo("MKCOL", f"/{cache}/folder/").status == 403


def test_a_backup_of_the_metadata_does_not_take_entries_for_indexes(bench, tmp_path):
    admin, cache = bench.admin, bench.repository("file", build_cache=True, quota=1000)
    admin.put(f"/{cache}/entry", b"built again at will")
    folder_storage(admin, tmp_path)
    back_up(admin, [bench.node], metadata_only=True)
    copies = [path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()]
    assert copies and b"built again at will" not in copies
    back_up(admin, [bench.node])
    assert b"built again at will" in [path.read_bytes() for path in tmp_path.rglob("*") if path.is_file()]


def test_a_file_that_is_moved_out_of_a_cache_is_an_ordinary_one(bench, tmp_path):
    admin, cache, plain = (
        bench.admin,
        bench.repository("file", build_cache=True, quota=99),
        bench.repository("file"),
    )
    admin.put(f"/{cache}/rescued.zip", b"precious")
    machine = signed_in(bench.node, tmp_path)
    assert "permanently deletes 1 file" in machine.run(f"pantera repo delete {cache} --dry-run")
    machine.run(f"pantera file move {cache} rescued.zip {plain}")
    assert "rescued.zip" in machine.run(f"pantera file list {plain}")


def test_a_real_file_can_be_copied_into_a_cache_but_not_moved(bench, tmp_path):
    cache, plain = bench.repository("file", build_cache=True, quota=99), bench.repository("file")
    bench.admin.put(f"/{plain}/release.zip", b"precious")
    machine = signed_in(bench.node, tmp_path)
    assert "copy the files instead" in machine.run(f"pantera file move {plain} release.zip {cache}", 1)
    machine.run(f"pantera file copy {plain} release.zip {cache}")
    machine.run(f"pantera file move {cache} release.zip {cache} renamed.zip")
    assert bench.admin.get(f"/{plain}/release.zip").body == b"precious"


def test_a_missing_entry_is_no_loss_unless_a_real_file_shares_it(make_node, tmp_path):
    node = make_node()
    admin, machine = node.admin(), signed_in(node, tmp_path / "home")
    create_cache(admin, 99)

    def lose(data):
        for path in objects(node.data, data):
            path.unlink()

    admin.put("/cache/entry", b"built again at will")
    lose(b"built again at will")
    folder_storage(admin, tmp_path)
    machine.run("pantera backup create backups")
    machine.run("pantera check --repair")
    assert select(node, "SELECT path FROM artifact") == []

    for path in ("/cache/entry", "/files/release.zip"):
        admin.put(path, b"precious")
    lose(b"precious")
    assert "files/release.zip" in machine.run("pantera backup create backups", 1)
    machine.run("pantera check --repair", 1)
    assert ("release.zip",) in select(node, "SELECT path FROM artifact")


def test_only_a_cache_answers_the_probes_of_nix_and_turborepo(bench):
    admin, cache, plain = (
        bench.admin,
        bench.repository("file", build_cache=True, quota=99),
        bench.repository("file"),
    )
    assert admin.get(f"/{cache}/v8/artifacts/status?slug=team").json() == {"status": "enabled"}
    admin.get(f"/{cache}/nix-cache-info")
    admin.put(f"/{cache}/nix-cache-info", b"Priority: 10\n")
    assert admin.get(f"/{cache}/nix-cache-info").body == b"Priority: 10\n"
    admin.get(f"/{plain}/nix-cache-info", 404)


def test_setup_writes_a_read_only_configuration_unless_it_is_for_publishing(bench, tmp_path):
    cache = bench.repository("file", build_cache=True, quota=99)
    machine = signed_in(bench.node, tmp_path)
    rc = machine.write("~/.bazelrc", "build --jobs=2\n")
    for option, uploads in (("--publish", "true"), ("", "false")):
        machine.run(f"pantera setup bazel {cache} {option}")
        assert rc.read_text().splitlines() == [
            "build --jobs=2",
            f"build --remote_cache=http://127.0.0.1:{bench.node.port}/{cache}",
            "build --remote_download_outputs=all",
            f"build --remote_upload_local_results={uploads}",
        ]
    reader = Client(bench.node, token=machine.path("~/.netrc").read_text().split()[-1])
    assert reader.repo("PUT", f"/{cache}/ac/1", b"1").status == 403
    assert "supported clients: curl\n" in machine.run(f"pantera setup bazel {bench.repository('file')}", 2)


def test_setup_does_not_give_ccache_an_address_that_would_break_it(make_node, tmp_path):
    node = make_node({"base_url": "https://registry.test"})
    create_cache(node.admin(), 99)
    machine = signed_in(node, tmp_path / "home")
    assert "needs the storage helper" in machine.run("pantera setup ccache cache", 1)
    assert not machine.path("~/.config/ccache/ccache.conf").exists()
    machine.program("ccache-storage-https", "")
    machine.run("pantera setup ccache cache")
    assert "https://__token__:" in machine.path("~/.config/ccache/ccache.conf").read_text()
