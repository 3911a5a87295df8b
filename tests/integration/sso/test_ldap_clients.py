# SPDX-License-Identifier: Apache-2.0
"""Real package clients with a directory password, on three nodes, and the console in a real browser."""

import base64
from pathlib import Path

import pytest

import oci
from browser import use
from maven_kit import GET, deploy_file, forget, jar, mvn, plugins, url  # noqa: F401 (fixtures)
from npm_clients import Home
from pantera import Client, wait_until
from slapd import PASSWORD, SERVICE_DN, Slapd

pytestmark = pytest.mark.long


@pytest.fixture
def slapd(tmp_path_factory):
    server = Slapd(tmp_path_factory.mktemp("slapd"))
    yield server
    server.stop()


@pytest.fixture
def cluster(make_cluster, slapd):
    """ann is in a group that may read and write three repositories."""
    made = make_cluster()
    admin = made.node(1).admin()
    for name in ("maven", "npm", "docker"):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": name, "storage": "default"}})
    admin.put_role("dev", {"adapter_basic_permissions": {"*": ["read", "write"]}})
    slapd.person("stays")
    config = slapd.config(group_roles={slapd.group("builders", slapd.person("ann")): "dev"}, sync_seconds=1)
    admin.must("POST", "/auth-providers", {"type": "ldap", "config": config})
    return made


def test_maven(cluster, mvn, plugins, tmp_path):  # noqa: F811 (fixtures)
    ann = {"user": "ann", "password": PASSWORD}
    for node in cluster.nodes:
        deploy_file(mvn, node, jar(tmp_path / "lib.jar"), f"{node.id}.0", **ann)
    forget(plugins, "org/example")
    mvn(
        GET,
        "-Dartifact=org.example:lib:1.0",
        f"-DremoteRepositories=pantera::::{url(cluster.node(3))}",
        **ann,
    )
    assert "401" in deploy_file(
        mvn, cluster.node(2), tmp_path / "lib.jar", "4.0", user="ann", password="x", ok=False
    )


def test_npm(cluster, slapd, tmp_path):
    homes = [Home(tmp_path / f"npm-{n.id}", f"http://127.0.0.1:{n.port}/npm") for n in cluster.nodes]
    for home in homes:
        with Path(home.rc).open("a") as rc:
            rc.write(f"{home.registry[5:]}:_auth={base64.b64encode(f'ann:{PASSWORD}'.encode()).decode()}\n")
    homes[0].npm("publish", cwd=homes[0].package("left", "1.0.0"))
    for home in homes[1:]:
        project = home.project()
        home.npm("install", "left", cwd=project)
        assert home.has(project, "left") == "1.0.0"
    assert slapd.binds("uid=ann,ou=people,dc=example,dc=org") == 3, "one for each node"


def test_skopeo(cluster, tmp_path):
    skopeo = oci.Skopeo(tmp_path / "skopeo")
    skopeo.make_image("app", "1")
    first, *others = (f"docker://127.0.0.1:{node.port}/docker/app:1" for node in cluster.nodes)
    skopeo.run("copy", "--dest-tls-verify=false", "--dest-creds", f"ann:{PASSWORD}", "oci:app:1", first)
    for image in others:
        skopeo.run("copy", "--src-tls-verify=false", "--src-creds", f"ann:{PASSWORD}", image, "oci:back:1")
    skopeo.run("inspect", "--tls-verify=false", "--creds", "ann:wrong", first, fails="Invalid credentials")


def test_the_next_leader_follows_the_directory(cluster, slapd):
    token = Client(cluster.node(1), "ann", PASSWORD).must("POST", "/auth/token/generate", {"label": "build"})[
        "token"
    ]
    leader = cluster.leader()
    leader.kill()
    clients = [
        c for n in cluster.others(leader) for c in (Client(n, token=token), Client(n, "ann", PASSWORD))
    ]

    def everywhere(condition):
        return lambda: all(condition(client.api("GET", "/auth/me")) for client in clients)

    wait_until("the role", everywhere(lambda r: r.status == 200 and r.json()["roles"] == ["dev"]), pause=0.1)
    slapd.replace("cn=builders,ou=groups,dc=example,dc=org", "member", SERVICE_DN)
    wait_until("no role", everywhere(lambda r: r.status == 200 and r.json()["roles"] == []), pause=0.1)
    slapd.delete("uid=ann,ou=people,dc=example,dc=org")
    wait_until("no access", everywhere(lambda r: r.status == 401), pause=0.1)


@pytest.mark.long
def test_each_home_page_warns_of_a_failing_comparison(cluster, slapd, tmp_path):
    Client(cluster.node(1), "ann", PASSWORD).must("GET", "/auth/me")
    admins = [node.admin() for node in cluster.nodes]

    def warnings():
        return sum("comparison_failure" in admin.must("GET", "/auth-providers") for admin in admins)

    slapd.stop()
    wait_until("all nodes warn", lambda: warnings() == 3, pause=0.1)
    use("directory_failure", cluster.others(cluster.leader()), tmp_path)
    slapd.start()
    wait_until("no node warns", lambda: warnings() == 0, pause=0.1)


def test_the_console(make_node, slapd, tmp_path):
    group = slapd.group("builders", slapd.person("ann"))
    use("directory", [make_node()], tmp_path, settings=slapd.config(), group=group, secret=PASSWORD)
