# SPDX-License-Identifier: Apache-2.0
"""What Pantera needs from a store, for every kind of store."""

import http.client
import json
import os
import urllib.error
import urllib.request
from contextlib import closing, suppress

import pytest

from backup_site import BackupSite
from backups import back_up, check, wait_job
from command_line import Cli
from deletions import delete_repository_for_good
from ownership import EAGER, clone_of, wait_claim, wait_renewals
from pantera import Node, wait_until
from relay import FaultProxy
from shared_folder import restore
from shipping import wait_shipped
from stores import running_store

MIB = 1 << 20
PART = 5 * MIB
LONG = ("builtin-strict", "libs3-strict", "azure", "azure-identity")
KINDS = ["fs", "libs3-moto", "gcs", *(pytest.param(kind, marks=pytest.mark.long) for kind in LONG)]
BUCKETS, WITH_LINKS = KINDS[1:], KINDS[3:]


@pytest.fixture(name="store", scope="module", params=KINDS)
def _store(request, tmp_path_factory):
    with running_store(request.param, tmp_path_factory.mktemp("store")) as store:
        yield store


@pytest.fixture(name="admin", scope="module")
def _admin(store, tmp_path_factory):
    """The node has no cache, so every download reads the store."""
    node = Node(str(tmp_path_factory.mktemp("node")), config=EAGER, env=store.env).start()
    yield node.admin()
    assert node.stop() == 0


@pytest.fixture(name="repo")
def _repo(admin, store, s3_prefix):
    """Creates a repository with a storage of its own, and returns their name."""

    def create(port=None, **settings):
        settings |= {"multipart": {"part-size": PART}} if store.port else {}
        saved = admin.must("PUT", f"/storages/{s3_prefix}", store.storage(s3_prefix, port) | settings)
        assert not (saved or {}).get("warnings")
        admin.put_repo(s3_prefix, s3_prefix)
        return s3_prefix

    return create


def blobs(store, prefix):
    return [key for key in store.keys(prefix) if "/blobs/" in key]


def test_files_of_every_size_come_back_whole_and_in_ranges(admin, repo):
    name = repo()
    for size in (0, 1, PART, PART + 1, 2 * PART + 7):
        data = os.urandom(size)
        admin.put(f"/{name}/{size}", data)
        assert admin.get(f"/{name}/{size}").body == data
    for first, last in ((0, 0), (PART - 1, PART), (1000, 3 * MIB), (size - 1, size - 1)):
        part = admin.repo("GET", f"/{name}/{size}", headers={"Range": f"bytes={first}-{last}"})
        assert (part.status, part.body) == (206, data[first : last + 1])


def test_a_damaged_object_is_never_sent_and_the_same_upload_replaces_it(admin, repo, store):
    name, data = repo(), os.urandom(20_000)
    admin.put(f"/{name}/a", data)
    wrong = data[:-1] + bytes([data[-1] ^ 1])
    (key,) = blobs(store, name)
    store.server.replace(key, wrong)
    admin.put(f"/{name}/b", data)  # Nothing has found the damage yet.
    assert admin.get(f"/{name}/a").body == data
    for key in blobs(store, name):
        store.server.replace(key, wrong)
    assert admin.repo("GET", f"/{name}/b", headers={"Range": "bytes=-1"}).status == 500
    with suppress(http.client.IncompleteRead):
        admin.get(f"/{name}/a", 500)


def test_an_upload_needs_no_length(admin, repo):
    name, pieces = repo(), [os.urandom(MIB) for _ in range(6)]
    admin.put(f"/{name}/streamed", iter(pieces))
    assert admin.get(f"/{name}/streamed").body == b"".join(pieces)


@pytest.mark.long
def test_a_deleted_file_leaves_the_store(admin, repo, store):
    name = repo()
    admin.put(f"/{name}/a", b"short-lived")
    assert len(blobs(store, name)) == 1
    assert admin.repo("DELETE", f"/{name}/a").status == 204
    delete_repository_for_good(admin, name)
    wait_until("an empty store", lambda: not blobs(store, name), 60, 0.1)


@pytest.mark.long
def test_a_lost_object_is_reported_and_repaired(make_node, store, s3_prefix):
    """On the shared node, the check would also list the storages of all earlier tests."""
    admin, name = make_node(EAGER, store.env).admin(), s3_prefix
    admin.must("PUT", f"/storages/{name}", store.storage(name))
    admin.put_repo(name, name)
    admin.put(f"/{name}/lost", b"lost")
    (key,) = blobs(store, name)
    admin.put(f"/{name}/kept", b"kept")
    store.server.delete(key)
    assert b"is missing from storage" in admin.get(f"/{name}/lost", 404).body
    assert check(admin, [admin.node], quick=True)["lost"] == 1
    admin.put(f"/{name}/again", b"lost")
    assert admin.get(f"/{name}/lost").body == b"lost"


@pytest.mark.long
def test_objects_of_the_wrong_size_are_reported_and_repaired(make_node, store, s3_prefix, tmp_path):
    site = BackupSite(make_node({"cache": {"bytes": 0}}, store.env), tmp_path / "backups")
    admin, files, spoiled = site.admin, {}, {}
    admin.must("PUT", "/storages/main", store.storage(s3_prefix))
    admin.put_repo("sized", "main")
    for size, stored in ((1000, 5), (1001, 200_000), (0, 5), (2 * MIB, 3 * MIB), (2 * MIB + 1, MIB + 1)):
        files[f"/sized/{size}"] = os.urandom(size)
        admin.put(f"/sized/{size}", files[f"/sized/{size}"])
        (key,) = set(blobs(store, s3_prefix)) - set(spoiled)
        spoiled[key] = bytes(stored)
    site.back_up()
    for key, data in spoiled.items():
        store.server.replace(key, data)
    assert check(admin, [site.node], quick=True)["lost"] == len(files)
    admin.must("PUT", "/storages/second", {"type": "fs", "path": str(tmp_path / "second")})
    assert back_up(admin, [site.node], "second", state="failed")["progress"]["lost"] == len(files)
    assert site.job("/repositories/sized/relocate", storage="default")["progress"]["lost"] == len(files)
    assert check(admin, [site.node], repair=True, backups="backups")["repaired"] == len(files)
    assert all(admin.get(path).body == data for path, data in files.items())
    assert b"is failing" not in site.node.log()


@pytest.mark.parametrize("store", WITH_LINKS, indirect=True)
def test_a_link_opens_only_its_object(admin, repo, store):
    name, data = repo(redirect={"min-size": MIB}), os.urandom(MIB)
    admin.put(f"/{name}/other", b"other")
    (other,) = blobs(store, name)
    admin.put(f"/{name}/large", data)
    (key,) = set(blobs(store, name)) - {other}
    # With a workload identity, the node serves the file itself until it has the key for links.
    link = wait_until("a link", lambda: admin.repo("GET", f"/{name}/large").headers["Location"])
    assert "&st=" in link or store.storage("")["type"] != "azure"
    with urllib.request.urlopen(link) as response:
        assert response.read() == data
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(link.replace(key, other))


@pytest.mark.parametrize("store", BUCKETS, indirect=True)
@pytest.mark.parametrize("failure", ["error", "hang"])
@pytest.mark.long
def test_an_outage_is_a_503_and_passes(make_node, store, s3_prefix, failure):
    """It has a node of its own, because its storage cannot be reached once the relay is closed."""
    admin, name = make_node(EAGER, store.env).admin(), s3_prefix
    with closing(FaultProxy(store.port)) as relay:
        timeouts = {"http": {"retry-timeout": 1000, "stall-timeout": 5000}}
        admin.must("PUT", f"/storages/{name}", store.storage(name, relay.port) | timeouts)
        admin.put_repo(name, name)
        admin.put(f"/{name}/before", b"before")
        relay.set_mode(failure)
        admin.get(f"/{name}/before", 503)
        assert admin.repo("PUT", f"/{name}/during", b"during").status == 503
        relay.set_mode("pass")
        wait_until("the download", lambda: admin.repo("GET", f"/{name}/before").body == b"before")
        admin.put(f"/{name}/after", b"after")
        admin.get(f"/{name}/during", 404)
        admin.must("PUT", f"/storages/{name}?force=true", store.storage(name, relay.port))
        for path in ("before", "after"):
            assert admin.repo("DELETE", f"/{name}/{path}").status == 204
        delete_repository_for_good(admin, name)
        wait_until("an empty store", lambda: not blobs(store, name), 60, 0.1)


@pytest.mark.long
def test_a_repository_relocates_there_and_back(admin, repo, store):
    name, files = repo(), {f"{n}": os.urandom(100 + n) for n in range(5)} | {"large": os.urandom(PART + 1)}
    admin.put_repo(f"{name}-moving")
    for path, data in files.items():
        admin.put(f"/{name}-moving/{path}", data)
    for storage, count in ((name, len(files)), ("default", 0)):
        job = admin.must("POST", f"/repositories/{name}-moving/relocate", {"storage": storage}, status=(202,))
        assert wait_job([admin.node], job["id"], admin.authorization)["state"] == "done"
        wait_until(f"{count} objects", lambda count=count: len(blobs(store, name)) == count, 60, 0.1)
        assert {path: admin.get(f"/{name}-moving/{path}").body for path in files} == files


@pytest.mark.long
def test_backups_are_listed_verified_and_restored(make_node, store, s3_prefix, tmp_path):
    """There are more backups than fit on a page of the mocks' listings."""
    old, new = (BackupSite(make_node(env=store.env), tmp_path / "unused") for _ in range(2))
    for site in (old, new):
        site.admin.must("PUT", "/storages/offsite", store.storage(s3_prefix))
    old.admin.put_repo("files")
    files = {}
    for number in range(4):
        files[f"/files/{number}"] = os.urandom(9 * MIB if number == 0 else 100)
        old.admin.put(f"/files/{number}", files[f"/files/{number}"])
        back_up(old.admin, [old.node], "offsite")
    assert len(new.admin.must("GET", "/backups?storage=offsite")["items"]) == 4
    assert old.job("/backups/verify", storage="offsite")["state"] == "done"
    (tmp_path / "key").write_text(old.key())
    old.node.stop()
    restore(new, "--key-file", str(tmp_path / "key"), storage="offsite")
    assert {path: new.admin.get(path).body for path in files} == files


@pytest.fixture(name="config")
def _config(store, s3_prefix, tmp_path):
    """For a node whose default storage is the store."""
    (tmp_path / "key").write_text(f"0123abcd {os.urandom(32).hex()}\n")
    return EAGER | {"storage": store.storage(s3_prefix), "secrets": {"key_file": str(tmp_path / "key")}}


@pytest.mark.long
def test_the_continuous_backup_brings_everything_back(make_node, store, config, tmp_path):
    config |= {"backup": {"period": "1h"}}
    old = BackupSite(make_node(config, store.env), tmp_path / "unused")
    old.admin.put_repo("files")
    for number in range(7):
        old.admin.put(f"/files/{number}", b"%d" % number)
        wait_shipped(old.admin)
    old.node.kill()
    new = BackupSite(make_node(config, store.env), tmp_path / "unused")
    restore(new, "--keep-storages")
    assert [new.admin.get(f"/files/{number}").body for number in range(7)] == [b"%d" % n for n in range(7)]


@pytest.mark.long
def test_ownership_markers_reveal_a_clone(make_node, store, config, s3_prefix, tmp_path):
    node = make_node(config, store.env)
    node.admin().put_repo("files")
    node.admin().put("/files/a", b"a")
    wait_claim(node.admin(), "owned")
    clone = clone_of(node, make_node)
    clone.env |= store.env
    wait_renewals(lambda: [key for key in store.keys(s3_prefix) if "/owners/" in key])
    clone.start()
    wait_claim(node.admin(), "disputed")
    Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()("backup", "take-over")
    wait_claim(clone.admin(), "yielded")


@pytest.mark.parametrize("store", ["libs3-moto", KINDS[5]], indirect=True)
def test_a_key_is_never_shown_and_a_wrong_one_is_rejected(admin, repo, store):
    name, field = repo(), "accountKey" if store.storage("")["type"] == "azure" else "secretAccessKey"
    admin.put(f"/{name}/a", b"a")
    storage = store.storage(name)
    secret, storage["credentials"][field] = storage["credentials"][field], "d3Jvbmc="
    assert secret not in json.dumps(admin.must("GET", "/storages")) + admin.node.log().decode()
    assert admin.api("PUT", f"/storages/{name}", storage).status == 409
    assert admin.get(f"/{name}/a").body == b"a"
