# SPDX-License-Identifier: Apache-2.0
"""Read-only mode of all repositories, on a cluster under load. tests/conformance has one repository of each
format."""
import os
import threading

from pantera import Client, Patient
from backups import Load
from command_line import Cli


def test_nothing_changes_after_the_answer(cluster, tmp_path):
    """From the answer on, no node accepts an upload or a deletion, also none whose body was on its way; after
    the end of the mode everything goes on."""
    admin = cluster.node(2).admin()
    load = Load(cluster)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(1).api_port}")
    cli.login()
    slow = Client(cluster.node(3), timeout=30)
    slow.authorization = admin.authorization
    begun, end = threading.Event(), threading.Event()

    def body():
        yield b"first"
        begun.set()
        end.wait(30)
        yield b"last"
    answers = []
    upload = threading.Thread(target=lambda: answers.append(
        slow.repo("PUT", "/files/slow", body())))
    upload.start()
    assert begun.wait(10)
    cli("read-only", "on", "--reason", "new disks")
    for node in cluster.nodes:
        client = Patient(node)
        client.authorization = admin.authorization
        for r in (client.repo("PUT", "/files/new", b"x"), client.repo("DELETE", "/files/load/0/1"),
                  client.api("DELETE", "/repositories/files")):
            assert r.status == 403 and b"new disks" in r.body, r
    end.set()
    upload.join()
    assert answers[0].status == 403, answers
    before = dict(load.acknowledged)
    assert cli.json("read-only", "list")[0]["reason"] == "new disks"
    assert "(all)" in cli("read-only", "list")
    assert load.acknowledged == before
    cli("read-only", "off")
    admin.put("/files/new", os.urandom(10))
    files = load.stop()
    assert len(files) >= len(before)
    for path, data in files.items():
        assert admin.get(path).body == data
