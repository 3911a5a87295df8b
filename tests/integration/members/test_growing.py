# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/operate/growing.md, from a single node with the default storage to three nodes."""
import json
import pathlib
import re
import shlex
import subprocess

import pytest

from backups import back_up
from disaster_site import Bucket, Operator, commands
from pantera import ROOT, Cluster, wait_until

PAGE = pathlib.Path(ROOT, "docs/operate/growing.md").read_text(encoding="utf-8")


@pytest.fixture(name="machines")
def machines_fixture(request, tmp_path):
    """Three nodes that have not started. None has meta.storage."""
    cluster = Cluster(tmp_path / "cluster")
    request.node.pantera_nodes = cluster.nodes
    for node in cluster.nodes:
        del node.config["storage"]
    yield cluster
    cluster.stop()


def start_single(node):
    """Returns the node's cluster settings, which it does not have yet."""
    settings = node.config.pop("cluster")
    admin = node.start().admin()
    admin.put_repo("files")
    admin.put("/files/old", b"old")
    return settings


def restart_as_member(node, settings):
    node.stop()
    node.config["cluster"] = settings
    assert node.start().admin().get("/files/old").body == b"old"


@pytest.mark.parametrize("kind", ["volume", pytest.param("bucket", marks=pytest.mark.long)])
def test_a_single_node_becomes_a_cluster(machines, request, tmp_path, kind):
    first = machines.node(1)
    settings, target = start_single(first), tmp_path / "volume"
    shared = json.loads(re.search(r"```json\n(.*)", PAGE)[1]) | {"path": str(target)}
    if kind == "bucket":
        bucket = Bucket(tmp_path / "bucket")
        request.addfinalizer(bucket.stop)
        shared, target = bucket.storage(), bucket.folder
    operator = Operator(first, shared=shared)

    pause, *others = commands("Share the storage", PAGE)
    operator.run(*pause)
    copy = re.search(r"^cp .*", PAGE, re.M)[0].replace("/var/lib/pantera", first.data)
    subprocess.run(shlex.split(copy.replace("/mnt/pantera", str(target)), comments=True), check=True)
    for words in others:
        operator.run(*words)
    restart_as_member(first, settings)

    for node in machines.others(first):
        node.start(wait=False)
    addresses = {f"node-{peer['id']}.example:7070": peer["address"] for peer in settings["peers"]}
    *additions, status = commands("Add the other nodes", PAGE)
    for words in additions:
        operator.run(*(addresses.get(word, word) for word in words))
    wait_until("three voters", lambda: operator.run("cluster", "status").count("voter") == 3, 60, 0.2)
    for node in machines.nodes:
        node.wait_ready()
    operator.run(*status)

    first.kill()
    admin = operator.admin.at(machines.node(2))
    admin.put("/files/new", b"new")
    for name in ("old", "new"):
        assert admin.at(machines.node(3)).get(f"/files/{name}").body == name.encode()


def test_no_node_is_added_while_the_files_are_in_a_local_folder(machines):
    first = machines.node(1)
    settings = start_single(first)
    restart_as_member(first, settings)
    said = Operator(first).run("cluster", "add", "2", settings["peers"][1]["address"], code=1)
    assert "docs/operate/growing.md" in said
    first.admin().put("/files/new", b"new")


def test_no_node_is_added_while_the_backups_are_in_a_local_folder(machines, tmp_path):
    first = machines.node(1)
    settings = first.config.pop("cluster")
    admin = first.start().admin()
    admin.must("PUT", "/storages/backups", {"type": "fs", "path": str(tmp_path / "backups")})
    back_up(admin, [first])
    first.stop()
    first.config["cluster"] = settings
    said = Operator(first.start()).run("cluster", "add", "2", settings["peers"][1]["address"], code=1)
    assert "'backups'" in said
