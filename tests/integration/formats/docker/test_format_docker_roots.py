# SPDX-License-Identifier: Apache-2.0
"""A docker repository at the root of a port or a host name, and as a mirror."""
import json
import os
import re
import subprocess
import tempfile
from types import SimpleNamespace
from urllib.parse import urlsplit

import pytest

from oci import Skopeo, make_repo, push_image, sha, tags
from pantera import PASSWORD, USER, Client, Node, binary, free_port, wait_until


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    port = free_port()
    roots = {"ports": [f"{port}=images"], "hosts": ["Docker.test=images"],
             "mirrors": ["upstream.test=images"]}
    node = Node(str(tmp_path_factory.mktemp("roots")), config={"docker": roots})
    node.start()
    admin = node.admin()
    for repo in ("images", "other"):
        make_repo(admin, repo)
        for tag in ("1", "2"):
            push_image(admin, f"{repo}/team/app", tag, repo.encode())
    push_image(admin, "images/web", "1")
    yield SimpleNamespace(node=node, admin=admin, port=port)
    node.stop()


@pytest.mark.parametrize("way", ["port", "host", "ns"])
def test_names_have_no_repository_at_a_root(site, way):
    def ask(client, method, path):
        if way == "ns":
            path += ("&" if "?" in path else "?") + "ns=upstream.test"
        return client.request(site.port if way == "port" else site.node.port, method, path, None,
                              {"Host": "docker.test:443"} if way == "host" else None)

    def bearer(scopes):
        """The realm can be on another host, so only its query leads back to the root."""
        refused = ask(Client(site.node), "GET", "/v2/team/app/tags/list")
        challenge = refused.headers.get_all("WWW-Authenticate")[-1]
        assert 'scope="repository:team/app:pull"' in challenge
        realm = urlsplit(re.search(r'realm="([^"]+)"', challenge)[1])
        answer = site.node.client().repo("GET", f"{realm.path}?{realm.query}&scope={scopes}")
        return Client(site.node, token=answer.json()["token"])

    puller = bearer("repository:team/app:pull")
    page = ask(puller, "GET", "/v2/team/app/tags/list?n=1")
    assert page.json() == {"name": "team/app", "tags": ["1"]}
    assert page.headers["Link"].startswith("</v2/team/app/tags/list?")
    assert ask(site.admin, "GET", "/v2/other/team/app/manifests/1").status == 404
    assert puller.repo("GET", "/v2/other/team/app/manifests/1").status == 401
    mount = f"/v2/{way}/blobs/uploads/?mount={sha(b'images')}&from=team/app"
    assert f'"repository:{way}:pull,push"' in ask(puller, "POST", mount).headers["WWW-Authenticate"]
    mounted = ask(bearer(f"repository:team/app:pull%20repository:{way}:pull,push"), "POST", mount)
    assert (mounted.status, mounted.headers["Location"]) == (201, f"/v2/{way}/blobs/{sha(b'images')}")
    pages = [ask(site.admin, "GET", f"/v2/_catalog?{query}").json()["repositories"]
             for query in ("n=1", "last=team/app")]
    assert pages == [["team/app"], ["web"]]
    assert tags(site.admin, "other/team/app", "?ns=unknown.test") == ["1", "2"]


@pytest.mark.parametrize("variable, value", [("PORTS", "images"), ("PORTS", "70000=a"), ("PORTS", "8080=a"),
                                             ("HOSTS", "a.test=a,A.test=b"), ("MIRRORS", "https://a.test=a")])
def test_a_wrong_root_stops_the_start(tmp_path, variable, value):
    done = subprocess.run([binary()], env={f"PANTERA_DOCKER_{variable}": value, "PANTERA_HOST": "127.0.0.1"},
                          cwd=tmp_path, capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode and f"PANTERA_DOCKER_{variable}" in done.stderr, done.stderr


@pytest.mark.long
def test_skopeo_pushes_to_a_port_and_pulls_through_it_as_a_mirror(site, tmp_path):
    skopeo, host = Skopeo(tmp_path), f"127.0.0.1:{site.port}"
    skopeo.make_image("made", "1")
    skopeo.run("login", "--tls-verify=false", "-u", USER, "-p", PASSWORD, host)
    skopeo.run("copy", "--dest-tls-verify=false", "oci:made:1", f"docker://{host}/a/pushed:1")
    assert tags(site.admin, "images/a/pushed") == ["1"]
    origin = f"127.0.0.1:{site.node.port}"  # it has no repository "a"
    (tmp_path / ".config/containers").mkdir(parents=True)
    (tmp_path / ".config/containers/registries.conf").write_text(
        f'[[registry]]\nlocation = "{origin}"\n[[registry.mirror]]\nlocation = "{host}"\ninsecure = true\n')
    skopeo.run("copy", f"docker://{origin}/a/pushed:1", "dir:pulled")
    assert json.loads((tmp_path / "pulled/manifest.json").read_text())["layers"]
    site.admin.must("DELETE", "/repositories/images/packages", {"path": "a"})


def test_a_tag_that_the_write_policy_protects_says_so(site):
    site.admin.must("PUT", "/repositories/final", {"repo": {
        "type": "docker", "storage": "default", "write_policy": "once", "write_policy_except": ["sha256-*"]}})
    attestation = f"sha256-{'a' * 64}.att"
    for tag, layer in ("1", b"first"), (attestation, b"first"), (attestation, b"second"):
        data = push_image(site.admin, "final/app", tag, layer)
    refused = site.admin.repo("PUT", "/v2/final/app/manifests/1", data,
                              {"Content-Type": json.loads(data)["mediaType"]})
    assert refused.status == 403 and b"write_policy is once" in refused.body


@pytest.mark.long
def test_containerd_pulls_through_a_mirror(site, make_node, tmp_path):
    """hosts.toml and `mirrors` are as in docs/formats/docker.md. The image's own registry is down."""
    registry = f"127.0.0.1:{free_port()}"
    mirror = make_node({"docker": {"mirrors": [f"{registry}=hub"]}})
    remote = {"url": f"http://127.0.0.1:{site.port}", "username": USER, "password": PASSWORD}
    mirror.admin().must("PUT", "/repositories/hub",
                        {"repo": {"type": "docker-proxy", "storage": "default", "remotes": [remote]}})
    (tmp_path / "certs.d" / registry).mkdir(parents=True)
    (tmp_path / "certs.d" / registry / "hosts.toml").write_text(f'[host."http://127.0.0.1:{mirror.port}"]\n')
    (tmp_path / "config.toml").write_text(
        'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n')
    with tempfile.TemporaryDirectory() as run:  # the path of a socket must be short
        address = ["--address", f"{run}/socket"]
        daemon = subprocess.Popen(["containerd", "--config", tmp_path / "config.toml", *address,
                                   "--root", tmp_path / "root", "--state", f"{run}/state"])
        try:
            wait_until("containerd listens", lambda: os.path.exists(address[1]))
            subprocess.run(["ctr", *address, "content", "fetch", "--hosts-dir", tmp_path / "certs.d",
                            "--user", f"{USER}:{PASSWORD}", f"{registry}/team/app:1"], timeout=60, check=True)
            assert subprocess.check_output(["ctr", *address, "content", "get", sha(b"images")]) == b"images"
        finally:
            daemon.terminate()
            daemon.wait()
