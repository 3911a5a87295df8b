# SPDX-License-Identifier: Apache-2.0
"""`pantera backup setup` and meta.backup.to: the schedule, and when `status` calls its backups good."""
import contextlib
import json
import pathlib
import shutil
import subprocess

import pytest

from backup_site import objects
from disaster_site import NPM, Operator
from fake_clock import Clock
from pantera import ROOT, wait_until
from s3 import S3
from shipping import shipping_status, wait_shipped
from upstream import Upstream

DEFAULTS = {"PANTERA_BACKUP_AUTOMATIC": "true"}
PAGE = pathlib.Path(ROOT, "docs/operate/backup.md").read_text(encoding="utf-8")
KEY = ("--key-file", "cluster.key")


class Service(S3):
    """One S3 server with three buckets."""

    def __init__(self, directory):
        super().__init__(directory)
        for name in ("acme-backups", "second"):
            self.send("PUT", name)

    def send(self, method, path, *options):
        user = f"{self.values['S3_ACCESS_KEY']}:{self.values['S3_SECRET_KEY']}"
        subprocess.run(["curl", "-sf", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", user, "-X", method,
                        "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-H", "Content-Type: text/plain",
                        *options, f"{self.endpoint}/{path}"], check=True, capture_output=True)

    def lose_first_bucket(self):
        for key in self.keys():
            self.send("DELETE", f"{self.bucket}/{key}")
        self.send("DELETE", self.bucket)


@pytest.fixture(name="service")
def service_fixture(tmp_path):
    server = Service(tmp_path / "s3")
    yield server
    server.stop()


def operator_of(node):
    return Operator(node, node)


def state(operator):
    return shipping_status(operator.admin)["full_backups"]["state"]


def wait_verdict(operator, wanted):
    wait_until(f"the verdict {wanted}", lambda: state(operator) == wanted, 90, 0.2)


def status_line(operator):
    process = operator.cli.start("status")
    (line,) = [line.split() for line in process.communicate()[0].splitlines() if line.startswith("  backups")]
    return " ".join(line[1:])


def names(operator, **wanted):
    items = operator.admin.must("GET", "/backups?storage=backups")["items"]
    return [item["name"] for item in items if (wanted | {"base": False}).items() <= item.items()]


def test_one_command_survives_the_loss_of_the_bucket_and_all_nodes(make_cluster, make_node, service):
    def with_defaults(node):
        node.env |= DEFAULTS

    cluster = make_cluster(service.storage(), prepare=with_defaults)
    first = operator_of(cluster.nodes[1])
    first.run("repo", "create", "libs", "npm")
    assert NPM.publish(first.admin, "libs", "lib", "1.0.0").status == 201
    files = {f"/files/{n}": b"file %d" % n for n in range(20)}
    for path, data in files.items():
        first.admin.put(path, data)
    assert status_line(first).startswith("warning Only the database is backed up")

    assert "has been rehearsed" in first.follow("Setting up backups", PAGE)
    assert status_line(first).startswith("ok ")
    first.admin.put_user("later")
    wait_shipped(first.admin)
    for node in cluster.nodes:
        node.kill()
    service.lose_first_bucket()

    new = Operator(make_node({"storage": service.storage() | {"bucket": "second"}}, DEFAULTS), first.node)
    new.follow("Restore", PAGE)
    assert not new.lacks(files) and new.listed() == {f"/libs/{NPM.file('lib', '1.0.0')}"}
    assert new.admin.api("GET", "/users/later").status == 200
    wait_verdict(new, "good")  # The successor continues the schedule, and copies nothing again.
    jobs = new.admin.must("GET", "/jobs")["items"]
    assert [job["progress"].get("copied") for job in jobs if job["kind"] == "backup"] == [None]


def test_backups_beside_the_files_are_not_good(make_node, service, tmp_path):
    operator = operator_of(make_node({"storage": service.storage("live")}, DEFAULTS))
    operator.admin.put("/files/a", b"a")
    for place, risk in ((f"s3://{service.bucket}/other", "same bucket as the files in 'default'"),
                        (str(tmp_path / "folder"), "same volume as the database"),
                        ("default", "same bucket")):
        assert risk in operator.run("backup", "setup", place, *KEY)
        assert status_line(operator).startswith("warning") and state(operator) == "exposed"


def test_another_endpoint_does_not_make_another_bucket(make_node, service):
    operator = operator_of(make_node({"storage": service.storage("live")}, DEFAULTS))
    operator.admin.put("/files/a", b"a")
    access = service.storage(endpoint=service.endpoint.replace("127.0.0.1", "localhost"))
    pathlib.Path(operator.cli.home, "access.json").write_text(json.dumps(access), encoding="ascii")
    for _ in range(2):  # Repeating the command is no conflict.
        said = operator.run("backup", "setup", f"s3://{service.bucket}/other", "--file", "access.json", *KEY)
        assert "same bucket as the files" in said


def test_an_older_configuration_file_leaves_the_backups_alone(make_node, service):
    operator = operator_of(make_node({"storage": service.storage()}, DEFAULTS))
    operator.admin.put("/files/a", b"a")
    document = {"source": "git", "settings": {"backup": {"period": "PT0S", "storage": "default"}}}
    pathlib.Path(operator.cli.home, "old.json").write_text(json.dumps(document), encoding="ascii")
    operator.run("backup", "setup", "s3://acme-backups", *KEY)
    operator.run("config", "apply", "-f", "old.json")
    operator.run("config", "diff", "-f", "old.json")
    wait_shipped(operator.admin)
    status = shipping_status(operator.admin)
    assert status["storage"] == "backups" and status["full_backups"]["scheduled"]
    operator.run("backup", "restore", "backups", "--dry-run")


def test_backups_that_are_gone_are_made_again(make_node, tmp_path):
    operator = operator_of(make_node(None, DEFAULTS))
    operator.admin.put("/files/a", b"the only file")
    operator.run("backup", "setup", str(tmp_path / "first"), *KEY)
    shutil.rmtree(tmp_path / "first/backups")
    operator.run("backup", "verify", "backups", code=1)
    wait_until("a backup in its place", lambda: objects(tmp_path / "first", b"the only file"), 90, 0.2)

    operator.run("storage", "put", "backups", "type=fs", f"path={tmp_path}/second", "--force")
    wait_until("a backup at the new address", lambda: objects(tmp_path / "second", b"the only file"), 90, 0.2)


def test_a_wrong_place_or_key_changes_nothing(make_node, service, tmp_path):
    operator = operator_of(make_node({"storage": service.storage()}, DEFAULTS))
    other = pathlib.Path(make_node().data, "cluster.key").read_text(encoding="ascii")
    pathlib.Path(operator.cli.home, "other.key").write_text(other, encoding="ascii")
    (tmp_path / "a-file").touch()
    for words, code, text in (
        (["s3://acme-backups"], 1, "--print-cluster-key"),
        (["s3://acme-backups", "--key-file", "other.key"], 1, "lacks this cluster's key"),
        (["s3://acme-backups", "--key-file", f"{operator.node.data}/cluster.key"], 2, "node's own key"),
        (["s3://no-such-bucket", *KEY], 1, "bucket"),
        (["s3://acme-backups", "credentials.type=basic", "credentials.accessKeyId=wrong",
          "credentials.secretAccessKey=wrong-secret", *KEY], 1, "failed"),
        (["s3://id:secret@acme-backups", *KEY], 1, "expected s3://"),
        (["https://acme-backups", *KEY], 1, "expected s3://"),
        (["s3://", *KEY], 1, "expected s3://"),
        (["./relative", *KEY], 1, "absolute path"),
        ([str(tmp_path / "a-file/below"), *KEY], 1, "a-file"),
        (["s3://acme-backups", "bukcet=x", *KEY], 1, "bukcet"),
    ):
        assert text in operator.run("backup", "setup", *words, code=code)
    assert [s["name"] for s in operator.admin.must("GET", "/storages")] == ["default"]
    assert "wrong-secret" not in json.dumps(operator.admin.must("GET", "/jobs"))
    assert state(operator) == "none"


def test_the_verdict_follows_keys_damage_and_age(make_node, service, tmp_path):
    clock = Clock(tmp_path)
    operator = operator_of(make_node({"storage": service.storage()}, DEFAULTS | clock.env))
    operator.admin.put("/files/a", b"the only file")
    operator.run("backup", "setup", "s3://acme-backups", *KEY)
    assert state(operator) == "good"

    pathlib.Path(operator.cli.home, "wrong.key").write_text(f"{'0' * 8} {'0' * 64}\n", encoding="ascii")
    operator.run("backup", "restore", "backups", "--dry-run", "--key-file", "wrong.key", code=1)
    assert state(operator) == "good"

    operator.run("cluster", "rotate-key")
    wait_verdict(operator, "key_not_saved")
    assert "lacks this cluster's key" in operator.run("backup", "setup", "backups", *KEY, code=1)
    operator = operator_of(operator.node)
    operator.run("backup", "setup", "backups", *KEY)
    assert state(operator) == "good"

    service.send("PUT", f"acme-backups/backups/{names(operator)[0]}.db", "-d", "damaged")
    operator.run("backup", "verify", "backups", code=1)
    assert status_line(operator).startswith("failing The last rehearsal")
    operator.run("backup", "setup", "backups", *KEY)

    operator.run("settings", "set", "backup", "interval=0")
    clock.set("+3d")
    assert state(operator_of(operator.node)) == "old"


def test_the_schedule_prunes_only_its_own_backups(make_node, tmp_path):
    operator = operator_of(make_node(None, DEFAULTS))
    operator.admin.put("/files/a", b"a")
    operator.run("backup", "setup", str(tmp_path / "backups"), *KEY)
    (scheduled,) = names(operator)
    operator.run("backup", "create", "backups")
    by_hand = names(operator)[0]
    assert "made yourself (1)" in operator.run("backup", "setup", "backups", *KEY)

    operator.run("settings", "set", "backup", "interval=1s", "keep=2")
    wait_until("pruning", lambda: scheduled not in names(operator), 60, 0.2)
    operator.run("settings", "set", "backup", "interval=1d")
    wait_until("two scheduled backups", lambda: len(names(operator)) == 3)
    assert names(operator)[-1] == by_hand
    assert "the continuous backup uses it" in operator.run("storage", "delete", "backups", code=1)


def test_caches_are_left_out_unless_they_are_the_only_copy(make_node, tmp_path):
    operator = operator_of(make_node(None, DEFAULTS))
    proxies = {"plain": [], "offline": [], "keeping": ["--set", "cache.keep_vanished=true"]}
    with contextlib.closing(Upstream()) as upstream:
        upstream.files = {name: f"of {name}".encode() for name in [*proxies, "twin"]}
        for name, options in proxies.items():
            operator.run("repo", "create", name, "file-proxy", "--remote", upstream.url, *options)
            assert operator.serves(f"/{name}/{name}", upstream.files[name])
        assert operator.serves("/plain/twin", b"of twin")
        wait_until("the stored copies", lambda: len(objects(operator.node.data + "/blobs")) == 4)
    operator.admin.put("/files/twin", b"of twin")
    operator.run("repo", "edit", "offline", "--set", "offline=true")
    operator.run("repo", "create", "builds", "file", "--set", "build_cache=true", "--set", "quota=1GB")
    operator.admin.put("/builds/entry", b"of a build")

    operator.run("backup", "setup", str(tmp_path / "backups"), *KEY)
    backed_up = {path.read_bytes() for path in objects(tmp_path / "backups")}
    assert backed_up == {b"of offline", b"of keeping", b"of twin"}


def test_the_configuration_sets_backups_up_and_leaves_a_new_node_free_to_restore(make_node, service):
    config = {"storage": service.storage(), "backup": {"to": "s3://acme-backups/pantera/"}}
    first = operator_of(make_node(config, DEFAULTS))
    first.admin.put("/files/a", b"a")
    wait_verdict(first, "key_not_saved")
    assert shipping_status(first.admin)["storage"] == "backups"
    wait_shipped(first.admin)
    first.node.kill()

    new = Operator(make_node(config, DEFAULTS), first.node)
    wait_verdict(new, "failed")
    assert "backup restore backups" in new.run("job", "show", "1")
    new.run("backup", "restore", "backups", "--keep-storages", *KEY)
    new.run("login")
    new.run("backup", "allow-deletions")
    assert new.serves("/files/a", b"a")
    wait_until("the successor's backup", lambda: len(names(new)) == 2, 60, 0.2)


def test_the_first_log_is_deleted_after_the_move(make_node, tmp_path):
    operator = operator_of(make_node(None, DEFAULTS))
    operator.admin.put("/files/a", b"a")
    wait_shipped(operator.admin)
    first = pathlib.Path(operator.node.data, "blobs/backups")
    assert list(first.glob("*-base-*")) and list(first.glob("log/*.line"))
    operator.run("backup", "setup", str(tmp_path / "backups"), *KEY)
    operator.run("settings", "set", "backup", "period=1s")

    def is_deleted():
        operator.admin.put("/files/a", b"a change, so that a new base is due")
        return not list(first.glob("*-base-*")) and not list(first.glob("log/*.line"))
    wait_until("the end of the first log", is_deleted, 60, 0.5)
    operator.run("backup", "verify", "backups")
