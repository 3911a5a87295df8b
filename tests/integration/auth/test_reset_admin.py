# SPDX-License-Identifier: Apache-2.0
"""The owner of a data folder gets an administrator back."""
import os
import pathlib
import subprocess
import time

import pytest

from pantera import PASSWORD, USER, Client, binary, inherited, wait_until
from people import Person, new_token
from replicas import change_replica
from slow_bucket import SlowBucket


def reset(node, *name, code=0):
    """Returns the password, or the message of a failure."""
    done = subprocess.run([binary(), "-f", f"{node.dir}/pantera.yml", "--reset-admin", *name],
                          capture_output=True, text=True, env=node.env, check=False)
    assert done.returncode == code, done.stderr
    return done.stderr if code else done.stdout.strip()


def signs_in(node, name, password):
    return Client(node).api("POST", "/auth/token", {"name": name, "pass": password}).status == 200


def test_a_follower_resets_the_password_and_the_second_factor(cluster):
    admin = cluster.leader().admin()
    follower = next(node for node in cluster.nodes if node is not admin.node)
    ann = Person(admin, cluster.nodes, "ann")
    assert USER in reset(follower, "ann", code=1)
    admin.must("PUT", "/users/ann", {"roles": ["admin"]})
    token, _ = new_token(ann.session)
    assert ann.session.api("GET", "/jobs").status == 200

    password = reset(follower, "ann")
    for node in cluster.nodes:
        assert signs_in(node, "ann", password) and ann.sign_in(node).status == 401
        assert Client(node, token=token).api("GET", "/jobs").status == 401
        assert ann.session.at(node).api("GET", "/jobs").status == 401
        assert password.encode() not in node.log()
    rows = admin.must("GET", "/audit?size=100")["items"]
    actor = f"panterad --reset-admin on node {follower.id}"
    assert {row["action"] for row in rows if row["actor"] == actor} == {"user.put", "mfa.remove"}


def test_a_stopped_node_resets_at_its_start_and_warns_of_the_old_variable(make_node):
    node = make_node()
    node.kill()
    password = reset(node)
    assert "an earlier reset" in reset(node, code=1)
    order = pathlib.Path(node.data, "reset-admin")
    assert password not in order.read_text()

    os.chown(order, 12345, -1)
    node.start()
    time.sleep(1.5)  # The node looks once a second, and ignores the file of another user.
    assert signs_in(node, USER, PASSWORD) and b"PANTERA_USER_PASS" not in node.log()
    os.chown(order, os.geteuid(), -1)
    wait_until("the reset", lambda: not order.exists())
    assert signs_in(node, USER, password) and not signs_in(node, USER, PASSWORD)
    node.stop()
    node.start()
    wait_until("the warning", lambda: b"PANTERA_USER_PASS is ignored" in node.log())


def test_a_registry_without_a_local_administrator_gets_one(make_node):
    node = make_node()
    change_replica(node, "UPDATE user SET provider = 'okta', password = NULL")
    assert "a valid, unused name" in reset(node, USER, code=1)
    Client(node).login("rescue", reset(node, "rescue")).must("GET", "/jobs")


@pytest.mark.long
def test_a_waiting_order_replaces_only_older_passwords(cluster):
    leader = cluster.leader()
    away = cluster.others(leader)[0]
    for first, second in ((leader, away), (away, leader)):
        away.stop()
        older, newer = reset(first), reset(second)
        away.start()
        wait_until("the answer", lambda: not pathlib.Path(away.data, "reset-admin").exists())
        assert signs_in(leader, USER, newer) and not signs_in(leader, USER, older)


def test_offline_commands_do_not_need_the_variables_of_the_service(make_cluster, tmp_path):
    """As in the manual's installation on three machines, only the service has the bucket's key."""
    bucket = SlowBucket()
    credentials = {"type": "basic", "accessKeyId": "${S3_KEY}", "secretAccessKey": "${S3_SECRET}"}
    variables = {"S3_KEY": "key", "S3_SECRET": "secret", "PREFIX": "prefix"}
    storage = bucket.storage() | {"credentials": credentials}
    (node,) = make_cluster(storage, {"global_prefixes": ["${PREFIX}"]},
                           prepare=lambda node: node.env.update(variables), count=1).nodes

    def run(option):
        shell = {"PANTERA_USER_PASS_FILE": str(tmp_path / "unreadable"), **inherited()}
        done = subprocess.run([binary(), "-f", f"{node.dir}/pantera.yml", option],
                              capture_output=True, text=True, env=shell, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    assert run("--print-cluster-key") == pathlib.Path(node.data, "cluster.key").read_text()
    password = run("--reset-admin").strip()
    assert signs_in(node, USER, password)
    node.stop()
    run("--recover")
    assert signs_in(node.start(), USER, password)
    bucket.close()
