# SPDX-License-Identifier: Apache-2.0
"""The cluster's keys come from the operator's file, and the file never falls behind unnoticed."""
import subprocess
from pathlib import Path

import pytest

from backups import keys
from command_line import Cli
from pantera import binary, figure_of, wait_until

LINE = f"0123abcd {'5e' * 32}\n"


def new_key():
    return subprocess.run([binary(), "--new-cluster-key"], capture_output=True, text=True, check=True).stdout


def setting(path):
    return {"secrets": {"key_file": str(path)}}


def own_keys(node):
    return Path(node.data, "cluster.key").read_text("ascii")


def wait_incomplete(admin, value):
    wait_until(f"the metric is {value}",
               lambda: figure_of(admin, "pantera_cluster_key_file_incomplete") == value, pause=0.1)


def refusal(admin):
    answer = admin.api("POST", "/cluster/rotate-key")
    assert answer.status == 409
    return answer.json()["message"]


def test_founding_and_rotation(make_cluster, tmp_path):
    path, first, second = tmp_path / "keys", new_key() + LINE, new_key()
    path.write_text(first)
    cluster = make_cluster(config=setting(path))
    wait_until("all nodes have the keys", lambda: {own_keys(node) for node in cluster.nodes} == {first})
    follower = cluster.others(cluster.leader())[0]
    admin = follower.admin()
    for text, advice in ((first, "has no new key to rotate to"),
                         (first + second, "add it as the first line"),
                         (second, f"lacks key {first[:8]}"),
                         (second + first.replace("5e" * 32, "6f" * 32), "lacks key 0123abcd"),
                         (second + "nonsense\n" + first, "line 2")):
        path.write_text(text)
        assert advice in refusal(admin)
    assert {own_keys(node) for node in cluster.nodes} == {first}

    path.write_text(second + first)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{follower.api_port}").login()
    assert cli.json("cluster", "rotate-key") == {"key": second[:8], "from_file": True}
    for node in cluster.nodes:
        assert own_keys(node) == second + first
        wait_incomplete(node.admin(), 0)
    path.write_text(first)  # an outdated file must not bring the retired key back
    assert f"lacks key {second[:8]}" in refusal(admin)


def test_an_existing_cluster_keeps_its_keys_and_warns(make_node, tmp_path):
    path, node = tmp_path / "keys", make_node()
    (old,) = keys(node)
    node.stop()
    path.write_text(LINE)
    node.config.update(setting(path))
    admin = node.start().admin()
    wait_incomplete(admin, 1)
    wait_until("the warning", lambda: f"lacks key {old}" in node.tail(1000))
    assert keys(node) == [old]
    path.write_text(LINE.replace("\n", "\r\n\n") + LINE + own_keys(node).strip())
    admin.must("POST", "/cluster/rotate-key")
    assert keys(node) == [LINE[:8], old]
    wait_incomplete(admin, 0)


@pytest.mark.long
def test_a_running_node_notices_changes_of_the_file(make_node, tmp_path):
    path = tmp_path / "keys"
    path.write_text(LINE)
    node = make_node(setting(path))
    admin = node.admin()
    assert own_keys(node) == LINE
    path.unlink()
    wait_incomplete(admin, 1)
    path.write_text(LINE)
    wait_incomplete(admin, 0)


def wait_shipped(admin):
    def is_shipped():
        status = admin.must("GET", "/backups/continuous")
        return status["state"] == "shipping" and status["lag_seconds"] == 0
    wait_until("all changes are shipped", is_shipped)


@pytest.mark.long
@pytest.mark.parametrize("same_file", [True, False])
def test_restore_after_a_rotation(make_node, tmp_path, same_file):
    """The base has the retired key, which must not seal again."""
    path, saved = tmp_path / "keys", tmp_path / "saved"
    storage = {"type": "fs", "path": str(tmp_path / "store")}
    config = setting(path) | {"storage": storage, "backup": {"period": "1d"}}
    path.write_text(LINE)
    first = make_node(config)
    admin, rotated = first.admin(), new_key() + LINE
    wait_shipped(admin)
    path.write_text(rotated)
    admin.must("POST", "/cluster/rotate-key")
    admin.put("/files/late", b"late")
    wait_shipped(admin)
    first.kill()

    options = []
    if not same_file:
        options = ["--key-file", str(path.rename(saved))]
        path.write_text(new_key())
    second = make_node(config)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{second.api_port}").login()
    cli("backup", "restore", "default", "--keep-storages", *options)
    admin = second.admin()
    assert admin.repo("GET", "/files/late").body == b"late"
    assert own_keys(second) == rotated
    wait_incomplete(admin, int(not same_file))


BAD_FILES = {
    "missing": (None, "No such file"),
    "empty": ("\n", "is empty"),
    "short-id": (LINE[1:], "line 1: expected 8 hex digits"),
    "dot-in-id": ("." + LINE[1:], "line 1: expected"),
    "cut": (LINE + LINE[:50], "line 2: expected"),
    "joined": (LINE.strip() + LINE, "line 1: expected"),
    "same-id": (LINE + LINE.replace("5e", "6f"), "line 2: this key ID is already used"),
    "too-many": ("".join(f"{n:08x}{LINE[8:]}" for n in range(201)), "line 201: the file has too many"),
}


@pytest.mark.parametrize("name", BAD_FILES)
def test_a_bad_file_founds_nothing(make_node, tmp_path, name):
    path, (text, reason) = tmp_path / "keys", BAD_FILES[name]
    if text:
        path.write_text(text)
    node = make_node(setting(path), start=False)
    node.start(wait=False)
    wait_until("the node ends", lambda: not node.alive())
    said = node.tail()
    assert "meta.secrets.key_file" in said and reason in said and "5e5e" not in said
    assert not Path(node.data, "cluster.key").exists()
