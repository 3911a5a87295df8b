# SPDX-License-Identifier: Apache-2.0
"""A new access key is tested before it replaces the working one, and no restart brings an old key back."""
import json
import os
import re

import pytest

from command_line import FAILED, Cli
from compat_releases import RELEASES
from pantera import Node, wait_until
from paused_upload import PausedUpload
from slow_bucket import BucketHandler, SlowBucket

MIB = 1 << 20
DENIED = {"read-only": ("PUT", "POST", "DELETE"), "write-only": ("GET",), "no-deletions": ("DELETE",)}


class KeyHandler(BucketHandler):
    def parse_request(self):
        if not super().parse_request():
            return False
        key = re.search(r"Credential=([^/]*)", self.headers["Authorization"])[1]
        if key not in self.server.keys:
            code = b"InvalidAccessKeyId"
        elif self.command in DENIED.get(key, ()):
            code = b"AccessDenied"
        elif self.server.is_full and self.command == "PUT":
            code = b"QuotaExceeded"
        else:
            return True
        self.body()
        self.answer(403, b"<Error><Code>%s</Code></Error>" % code)
        self.wfile.flush()
        return False


class KeyedBucket(SlowBucket):
    """Accepts only the ids in `keys`. Those in DENIED lack some permissions."""

    def __init__(self):
        super().__init__()
        self.RequestHandlerClass, self.keys = KeyHandler, {"old", "new", "newest", *DENIED}
        self.is_full = False

    def with_key(self, key):
        credentials = {"type": "basic", "accessKeyId": key, "secretAccessKey": f"the-secret-of-{key}"}
        return self.storage() | {"credentials": credentials, "multipart": {"part-size": 5 * MIB}}


@pytest.fixture
def keyed():
    made = KeyedBucket()
    yield made
    made.close()


def started(make_node, keyed):
    node = make_node(config={"storage": keyed.with_key("old")})
    admin = node.admin()
    admin.put_repo("files")
    admin.put("/files/first", b"first")
    return node, admin


def key_in_use(node, path="/storages"):
    return node.admin().must("GET", path)[0]["key_id"]


def restart(node, storage, awaited=None):
    """`awaited` is a text that the new process will log."""
    node.stop()
    node.config["storage"] = storage
    node.start()
    if awaited:
        wait_until(awaited, lambda: awaited.encode() in node.log(node.log_at))


@pytest.mark.parametrize("storages", ["/storages", "/repositories/files/storages"])
def test_the_api_keeps_a_working_key(make_node, keyed, storages):
    node, admin = started(make_node, keyed)
    path = f"{storages}/default"
    admin.must("PUT", path, keyed.with_key("old"))
    for key in "mistyped", "read-only":
        for query in "", "?dry_run=true":
            r = admin.api("PUT", path + query, keyed.with_key(key))
            assert (r.status, r.json()["cause"]) == (409, "TEST_FAILED") and b"the-secret" not in r.body, r
    assert admin.must("PUT", path + "?dry_run=true", keyed.with_key("new"))["change"] == "update"
    masked = admin.must("GET", path) | {"http": {"retry-timeout": 1000}}
    assert not admin.must("PUT", path, masked), "the test uses the stored secret in place of its mask"
    assert key_in_use(node, storages) == "old"

    assert admin.must("PUT", path + "?force=true", keyed.with_key("mistyped"))["warnings"]
    assert key_in_use(node, storages) == "mistyped"
    admin.must("PUT", path, keyed.with_key("new"))
    keyed.keys = {"new"}
    admin.put("/files/second", b"second")


def test_a_key_that_cannot_be_tested_replaces_only_that_of_an_empty_storage(make_node, keyed):
    _, admin = started(make_node, keyed)
    keyed.keys = set()
    assert admin.api("PUT", "/storages/default", keyed.with_key("new")).status == 409
    assert admin.must("PUT", "/storages/default", keyed.with_key("old") | {"region": "there"})["warnings"]
    for key in "old", "new":
        assert admin.must("PUT", "/storages/empty", keyed.with_key(key) | {"prefix": "empty"})["warnings"]


def test_keys_rotate_while_the_bucket_is_full(make_node, keyed):
    node, admin = started(make_node, keyed)
    keyed.is_full = True
    for key in "mistyped", *DENIED:
        r = admin.api("PUT", "/storages/default", keyed.with_key(key))
        assert r.status == 409 and b"Quota" not in r.body, r
    (warning,) = admin.must("PUT", "/storages/default", keyed.with_key("new"))["warnings"]
    assert "QuotaExceeded" in warning
    restart(node, keyed.with_key("newest"), "now uses the access key 'newest'")


def test_the_commands_fail_unless_forced(make_node, keyed, tmp_path):
    node, _ = started(make_node, keyed)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()

    def put(key, *options, **keywords):
        definition = json.dumps(keyed.with_key(key))
        cli("storage", "put", "default", "--file", "-", *options, stdin=definition, **keywords)

    put("mistyped", code=FAILED)
    assert "InvalidAccessKeyId" in cli.err and "--force" in cli.err
    put("mistyped", "--dry-run", code=FAILED)
    put("new", "--dry-run")
    document = tmp_path / "registry.yaml"
    document.write_text(json.dumps({"storages": {"default": keyed.with_key("mistyped")}}))
    apply = ("config", "apply", "-f", str(document))
    process = cli.start(*apply)
    assert "failed the test" in process.communicate(timeout=60)[1] and process.returncode == FAILED
    assert " old " in cli("storage", "list")
    cli(*apply, "--force")
    assert " mistyped " in cli("storage", "list")
    put("also-wrong", "--force")
    assert " also-wrong " in cli("storage", "list")


def test_a_running_upload_switches_to_the_new_key(make_node, keyed):
    _, admin = started(make_node, keyed)
    data = os.urandom(12 * MIB)
    upload = PausedUpload(admin, "/files/large", data, 7 * MIB)
    wait_until("the first part", lambda: any(keyed.parts.values()))
    admin.must("PUT", "/storages/default", keyed.with_key("new"))
    keyed.keys = {"new"}
    assert upload.finish() == 201
    assert data in keyed.objects.values()


def test_a_key_in_the_settings_is_applied_once_it_works(make_node, keyed):
    node, _ = started(make_node, keyed)
    restart(node, keyed.with_key("late"), "cannot switch to the access key 'late'")
    assert key_in_use(node) == "old"
    keyed.keys.add("late")
    wait_until("the retry", lambda: key_in_use(node) == "late")
    assert node.admin().must("GET", "/audit?action=alias.put")["items"][0]["actor"].startswith("meta.storage")
    assert b"the-secret" not in node.log()


def test_a_key_that_never_took_effect_blocks_no_other(make_node, keyed):
    node, _ = started(make_node, keyed)
    for key in "late", "later":
        restart(node, keyed.with_key(key), f"cannot switch to the access key '{key}'")
    keyed.keys |= {"late", "later"}
    for key in "late", "later":
        restart(node, keyed.with_key(key), f"now uses the access key '{key}'")
    restart(node, keyed.with_key("late"), "'late' in meta.storage is ignored")


def test_the_settings_never_undo_a_change_through_the_api(make_node, keyed):
    node, admin = started(make_node, keyed)
    for key in "new", "newest":
        admin.must("PUT", "/storages/default", keyed.with_key(key))
    for key in "old", "new":
        restart(node, keyed.with_key(key), f"'{key}' in meta.storage is ignored")
        assert key_in_use(node) == "newest"
    another_secret = keyed.with_key("old")
    another_secret["credentials"]["secretAccessKey"] = "rotated"
    restart(node, another_secret, "now uses the access key 'old'")


@pytest.mark.long
def test_a_rolling_restart_rotates_the_key_once(make_cluster, keyed):
    first, second, third = make_cluster(storage=keyed.with_key("old")).nodes
    first.admin().put_repo("files")
    restart(first, keyed.with_key("new"), "now uses the access key 'new'")
    restart(second, keyed.with_key("old"), "'old' in meta.storage is ignored")
    keyed.keys = {"new"}
    for node in first, second, third:
        assert key_in_use(node) == "new"
        node.admin().put(f"/files/{node.id}", os.urandom(8))


@pytest.mark.long
@pytest.mark.parametrize("was_edited", [False, True])
def test_after_an_upgrade_the_settings_win_only_if_nobody_has_edited_the_storage(tmp_path, keyed, was_edited):
    node = Node(str(tmp_path / "node"), config={"storage": keyed.with_key("old")})
    node.program = next(release for release in RELEASES if release.version == "0.5.0").program
    node.start()
    try:
        if was_edited:
            node.admin().must("PUT", "/storages/default", keyed.with_key("new"))
        node.program = None
        restart(node, keyed.with_key("old" if was_edited else "new"),
                "is ignored" if was_edited else "now uses the access key")
        assert key_in_use(node) == "new"
        restart(node, keyed.with_key("newest"), "now uses the access key 'newest'")
    finally:
        node.stop()
