# SPDX-License-Identifier: Apache-2.0
"""`pantera agent` reports to a real node, from lists and from a mock of Kubernetes."""

import contextlib
import pathlib
import subprocess

import pytest

from command_line import FAILED, SIGN_IN, USAGE, Cli
from fleet import agent_account
from kubernetes_lists import KubernetesLists, kube_object, pod, template
from pantera import ROOT, figure, process_kib, wait_until
from replicas import select

ONE, TWO = "sha256:" + "1" * 64, "sha256:" + "2" * 64


@pytest.fixture(name="cli")
def _cli(admin, tmp_path):
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}")
    cli.variables["PANTERA_TOKEN"] = agent_account(admin).authorization.split()[1]
    return cli


@pytest.fixture(name="kubernetes")
def _kubernetes(tmp_path):
    with contextlib.closing(KubernetesLists(tmp_path)) as mock:
        yield mock


def stored(admin, hostname):
    query = """SELECT w.kind || '/' || w.name, i.reference, i.digest, w.running
               FROM workload w, workload_image i, agent a
               WHERE i.id = w.image_id AND a.id = w.agent_id AND a.hostname = ?"""
    return set(select(admin.node, query, hostname))


def test_pods_and_templates_are_reported_under_their_workloads(admin, cli, kubernetes):
    with_more = pod("debugged", "base:1", ONE)
    with_more["spec"] |= {"initContainers": [{"name": "init", "image": "init:1"}]}
    with_more["spec"] |= {"volumes": [{"name": "tmp"}, {"name": "model", "image": {"reference": "model:1"}}]}
    kubernetes.objects = {
        "deployments": [kube_object("web", spec=template("web:2"))],
        "replicasets": [kube_object(f"web-{n}", "Deployment/web", spec=template(f"web:{n}")) for n in (1, 2)],
        "cronjobs": [kube_object("report", spec={"jobTemplate": {"spec": template("report:2")}})],
        "jobs": [kube_object("report-1", "CronJob/report", spec=template("report:1"))],
        "controllerrevisions": [kube_object("db-1", "StatefulSet/db", data={"spec": template("db:1")})],
        "pods": [
            pod(f"web-2-{n}", "web:2", f"docker-pullable://other@{TWO}", "ReplicaSet/web-2")
            for n in range(120)
        ]
        + [pod("report-1-a", "report:1", ONE, "Job/report-1", "Succeeded")]
        + [pod("waiting", "missing:1", "", "Node/machine", "Pending"), with_more],
    }
    cli("agent", "--once", "--name", "prod", *kubernetes.options)
    assert stored(admin, "prod") == {
        ("Deployment/web", "web:1", "", 0),
        ("Deployment/web", "web:2", TWO, 1),
        ("CronJob/report", "report:2", "", 0),
        ("CronJob/report", "report:1", ONE, 0),
        ("StatefulSet/db", "db:1", "", 0),
        ("Pod/waiting", "missing:1", "", 0),
        ("Pod/debugged", "base:1", ONE, 1),
        ("Pod/debugged", "init:1", "", 0),
        ("Pod/debugged", "model:1", "", 1),
    }
    kubernetes.objects["pods"].reverse()
    cli("agent", "--once", "--name", "prod", *kubernetes.options)
    assert "reported" not in cli.err


@pytest.mark.parametrize(
    "status, body, message",
    [
        (410, b'{"message": "the continue token is too old"}', "410: the continue token is too old"),
        (200, b'{"items": [', "incomplete"),
        (200, b"{}", "not a list"),
    ],
)
def test_a_partial_list_of_pods_replaces_nothing(admin, cli, kubernetes, status, body, message):
    kubernetes.objects = {"pods": [pod(f"p{n}", "app:1", ONE) for n in range(60)]}
    cli("agent", "--once", "--name", "partial", *kubernetes.options)
    kubernetes.faults["pods", 50] = status, body
    cli("agent", "--once", "--name", "partial", *kubernetes.options, code=FAILED)
    assert "cannot list pods" in cli.err and message in cli.err
    assert len(stored(admin, "partial")) == 60


def test_a_second_cluster_cannot_take_the_name(admin, cli, kubernetes):
    kubernetes.objects = {"pods": [pod("web", "app:1", ONE)]}
    cli("agent", "--once", "--name", "twin", *kubernetes.options)
    kubernetes.objects, kubernetes.uid = {}, "second"
    cli("agent", "--once", "--name", "twin", *kubernetes.options, code=FAILED)
    assert "already uses the agent name 'twin'" in cli.err and len(stored(admin, "twin")) == 1
    admin.must("DELETE", "/agents/twin")
    cli("agent", "--once", "--name", "twin", *kubernetes.options)


@pytest.mark.long
def test_a_clone_of_a_machine_cannot_take_the_name(cli, tmp_path):
    """Each run gets a mount namespace with the same machine ID, but the given network card."""
    (tmp_path / "machine-id").write_text("0123456789abcdef\n")
    script = f"""mount -t tmpfs none /sys/class/net && mkdir -p /sys/class/net/eth0/device &&
        echo "$1" > /sys/class/net/eth0/address && cp -a /etc "{tmp_path}/etc-$$" &&
        mount --bind "{tmp_path}/etc-$$" /etc && cp --remove-destination "{tmp_path}/machine-id" /etc &&
        echo app:1 | pantera agent --from - --name clone"""

    def report(address):
        command = ["unshare", "--mount", "sh", "-c", script, "sh", address]
        return subprocess.run(command, env=cli.environment({}), capture_output=True, text=True, check=False)

    assert [report("52:54:00:00:00:01").returncode for _ in range(2)] == [0, 0]
    assert "already uses the agent name" in report("52:54:00:00:00:02").stderr


def test_affected_says_that_a_tag_alone_does_not_tell_the_build(make_node, tmp_path):
    """The agent also needs neither a second port nor the dialect's prefix."""
    node = make_node({"single_port": True, "dialects": {"panguard": {"path": "/other"}}})
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.port}").login()
    for line, is_unchecked in ("app:1 web\n", True), (f"app:1 web {ONE}\n", False):
        cli("agent", "--from", "-", stdin=line)
        assert ("report no digests" in cli("affected", "npm:lib") + cli.err) == is_unchecked


def table(*rows):
    rows = [("CONTAINER ID", "IMAGE", "COMMAND", "STATUS", "PORTS", "NAMES"), *rows]
    return "".join("".join(cell.ljust(80) for cell in row).rstrip() + "\n" for row in rows)


def test_lists_of_other_hosts(admin, cli):
    rows = [
        ("a1", "web:1", '"nginx -g …"', "Up 2 hours", "", "web"),
        ("b2", ONE, "sh", "Exited (0)", "", "old"),
    ]
    cli("agent", "--from", "-", "--name", "host", stdin=table(*rows))
    assert "warning" not in cli.err
    expected = {("Container/web", "web:1", "", 1), ("Container/old", ONE, ONE, 0)}
    assert stored(admin, "host") == expected
    for text, message in [
        ("", "empty"),
        (table(("0123456789ab", "app", "sh", "Up", "", "pinned")), "its digest may be truncated"),
        (table(*rows)[:-2], "truncated"),
        (table(("c3", "4f6a1c2b9d0e", "sh", "Up", "", "moved")), "--no-trunc"),
        (table(*rows) + "Error: the daemon has gone away\n", "line 4"),
        ("web host.example/prod/app:2\n", "the image must come first"),
        ("web team/app\n", "the image must come first"),
        (f"/web app {ONE}\n", "the image must come first"),
        ('{"Image":"web:1"}\n', "expected an image"),
        ("NAME  IMAGE\nweb   app:1,app:2\n", "expected an image"),
        ("NAME  IMAGE\nweb   [app:1]\n", "expected an image"),
        ("NAME  IMAGE\nweb   app:1 app:2\n", "more than one word"),
        ("'app:1'\n", "expected an image"),
        ("app:1 app:2\n", "second image"),
        ("team/app 1.4\n", "looks like a tag"),
        ("IMAGE  TAG  IMAGE ID\napp    1    0123\n", "one IMAGE column"),
        ("IMAGE  INIT-IMAGE\napp:1  app:2\n", "one IMAGE column"),
        ("Cannot connect to the daemon\n", "expected an image"),
        ("Error: timeout\n", "expected an image"),
        ("12:00:01 timeout\n", "may not be a list of images"),
        ("unix:///var/run/docker.sock unreachable\n", "may not be a list of images"),
        (f"containerd://{'a' * 64}\n", "may not be a list of images"),
        ("permission denied\n", "may not be a list of images"),
        (f"{'a' * 64}\n{'b' * 64}\n", "may not be a list of images"),
    ]:
        cli("agent", "--from", "-", "--name", "host", stdin=text, code=FAILED)
        assert message in cli.err and stored(admin, "host") == expected, text
    cli("agent", "--from", "-", "--name", "host", stdin="# by hand\r\na:1\r\n\r\nb:1\tsecond\r\n")
    assert stored(admin, "host") == {("Container/a:1", "a:1", "", 1), ("Container/second", "b:1", "", 1)}
    cli("agent", "--from", "-", "--name", "host", stdin=f"docker://{ONE} web\n")
    assert stored(admin, "host") == {("Container/web", ONE, ONE, 1)}
    cli("agent", "--from", "-", "--name", "host", stdin=f"app web {ONE.removeprefix('sha256:')}\n")
    assert stored(admin, "host") == {("Container/web", "app", ONE, 1)}
    cli("agent", "--from", "-", "--name", "host", stdin="host.example/team/app web\n")
    assert stored(admin, "host") == {("Container/web", "host.example/team/app", "", 1)}
    cli("agent", "--from", "-", "--name", "host", stdin=table())
    assert not stored(admin, "host")


def test_a_truncated_table_gets_a_warning(admin, cli):
    cli("agent", "--from", "-", "--name", "short", stdin=table(("0123456789ab", "a:1", "sh", "Up", "", "a")))
    assert "warning: " in cli.err and "--no-trunc" in cli.err
    assert stored(admin, "short") == {("Container/a", "a:1", "", 1)}


def test_the_command_of_the_manual_reports_an_idle_host(admin, cli):
    """Otherwise a host without containers would pause retention. A script stands in for docker."""
    guide = pathlib.Path(ROOT, "docs/guide/running.md").read_text(encoding="utf-8")
    command = guide.split("### Other hosts")[1].split("```")[1].removeprefix("sh").strip()
    command = command.replace("https://registry.example", cli.url + " --name manual")
    docker = pathlib.Path(cli.home, "docker")
    docker.write_text(f'#!/bin/sh\n[ "$IDS" != down ] || exit 1\nif [ "$1" = ps ]; then echo $IDS; exit; fi\n'
                      f'[ "$4" ] && echo nginx /web {ONE}\n', encoding="ascii")
    docker.chmod(0o755)
    web = {("Container/web", "nginx", ONE, 1)}
    for ids, code, expected in ("0123456789ab", 0, web), ("down", 1, web), ("", 0, set()):
        run = subprocess.run(["sh", "-c", command], env=cli.environment({"IDS": ids}), check=False)
        assert (run.returncode, stored(admin, "manual")) == (code, expected)


def test_mistakes_are_explained(cli, kubernetes):
    cli("agent", "--name", "a", code=USAGE, env={"KUBERNETES_SERVICE_HOST": ""})
    assert "--from" in cli.err
    cli("agent", *kubernetes.options, code=USAGE)
    assert "--name" in cli.err
    cli("agent", "--from", "-", stdin="a:1\n", env={"PANTERA_TOKEN": "wrong"}, code=SIGN_IN)


@pytest.mark.long
@pytest.mark.parametrize("pods", [10, pytest.param(10000, marks=pytest.mark.long)])
def test_it_follows_changes_in_little_memory(admin, cli, kubernetes, pods):
    """Each pod is a workload of its own, and is about as large as a real one."""
    name, fields = f"size-{pods}", {f"f:field{n}": {".": {}, "f:name": {}} for n in range(250)}
    objects = [pod(f"service-{n}", f"registry.example/images/team/app-{n}:1.2.3", ONE) for n in range(pods)]
    for item in objects:
        item["metadata"]["managedFields"] = [fields]
    kubernetes.objects = {"pods": objects}
    with cli.start("agent", "--name", name, "--interval", "1s", *kubernetes.options) as agent:
        try:
            for _ in range(3):
                objects.pop()
                wait_until("the inventory", lambda: len(stored(admin, name)) == len(objects), 180, 0.2)
            peak_mib = process_kib(agent.pid, "status", "VmHWM") / 1024
        finally:
            agent.terminate()
    figure(f"the agent's peak with {pods} pods: {peak_mib:.0f} MiB")
    assert agent.returncode == 0 and peak_mib < 64
