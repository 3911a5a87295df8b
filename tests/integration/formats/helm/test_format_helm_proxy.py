# SPDX-License-Identifier: Apache-2.0
"""Helm proxies and groups: against another node, and against an upstream whose index is YAML, with dates."""
import hashlib
import json
import os
import subprocess
import time

import pytest

from pantera import PASSWORD, USER
from tools import helm_program
from helm_kit import chart, prov, put_repo, sdk, url  # noqa: F401
from maven_upstream import asked, upstream  # noqa: F401
from upstream import Upstream


def put_proxy(client, name, remote, **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "helm-proxy", "storage": "default",
                                                          "remotes": [remote], **keys}})


def put_group(client, name, *members, **keys):
    repo = {"type": "helm-group", "members": list(members), **keys}
    client.must("PUT", f"/repositories/{name}", {"repo": repo})


def entries(client, repo):
    index = client.get(f"/{repo}/index.yaml").json()
    return {name: [e["version"] for e in list_] for name, list_ in index["entries"].items()}


def test_group_over_another_node(make_node, make_cluster, sdk, tmp_path):  # noqa: F811
    """Another registry's charts come through a group of three nodes, once; a chart of a hosted member is only
    ours, from the very next answer on."""
    other = make_node()
    up = other.admin()
    put_repo(up, "theirs")
    for name, version in (("lib", "1.0.0"), ("lib", "1.10.0"), ("own", "9.0.0")):
        assert up.repo("PUT", f"/theirs/{name}.tgz", chart(name, version)).status == 201
    data = chart("lib", "1.10.0")
    assert up.repo("POST", "/theirs/api/prov", prov("lib", "1.10.0", data)).status == 201
    cluster = make_cluster()
    c = cluster.node(1).admin()
    put_repo(c, "ours")
    put_proxy(c, "mirror", {"url": url(other, "theirs"), "username": USER, "password": PASSWORD})
    put_group(c, "all", "ours", "mirror")
    auth = {"username": USER, "password": PASSWORD}
    out = sdk("out = registry.pull('lib', repo_url=args[0], destination=args[1], **args[2])",
              url(cluster.node(2), "all"), str(tmp_path), auth)
    assert (tmp_path / "lib-1.10.0.tgz").read_bytes() == data, out
    before = sum(asked(n) for n in cluster.nodes)
    for node in cluster.nodes:
        assert c.at(node).get("/all/charts/lib-1.10.0.tgz").body == data
        assert entries(c.at(node), "mirror") == {"lib": ["1.10.0", "1.0.0"], "own": ["9.0.0"]}
    assert sum(asked(n) for n in cluster.nodes) - before <= 2
    assert c.get("/all/charts/lib-1.10.0.tgz.prov").body == prov("lib", "1.10.0", data)
    assert c.repo("PUT", "/ours/own.tgz", chart("own", "1.0.0")).status == 201
    for node in cluster.nodes:
        assert entries(c.at(node), "all") == {"lib": ["1.10.0", "1.0.0"], "own": ["1.0.0"]}
        assert c.at(node).repo("GET", "/all/charts/own-9.0.0.tgz").status == 404
    put_group(c, "all", "ours", "mirror", allow_upstream=["own"])
    assert entries(c.at(cluster.node(3)), "all")["own"] == ["9.0.0", "1.0.0"]
    assert c.repo("PUT", "/all/own.tgz", b"x").status == 405


def cool(upstream):  # noqa: F811
    """Fills upstream with an index of YAML whose charts are elsewhere; the first one's digest is wrong."""
    charts = {v: chart("cool", v) for v in ("1.0.0", "1.1.0", "1.2.0")}
    text = "apiVersion: v1\nentries:\n  cool:\n"
    for version, age in (("1.2.0", 1), ("1.1.0", 100), ("1.0.0", 200)):
        made = time.strftime("%Y-%m-%dT%H:%M:%S.123456789Z", time.gmtime(time.time() - age * 86400))
        digest = hashlib.sha256(charts[version]).hexdigest() if version != "1.0.0" else "0" * 64
        text += (f"  - name: cool\n    version: {version}\n    created: \"{made}\"\n    digest: {digest}\n"
                 f"    apiVersion: v2\n    urls:\n    - {upstream.url}/files/{version}/cool.tgz\n")
        upstream.files[f"/files/{version}/cool.tgz"] = (charts[version], None)
    upstream.files["/index.yaml"] = (text.encode(), None)
    return charts


def test_yaml_upstream_with_cooldown(make_cluster, sdk, upstream, tmp_path):  # noqa: F811
    """Digests are compared; what is too young is not in the index, and is refused; what is unblocked is, on
    another node at once."""
    charts = cool(upstream)
    cluster = make_cluster()
    c = cluster.node(1).admin()
    put_proxy(c, "mirror", {"url": upstream.url}, cooldown={"duration": "P7D"})
    put_group(c, "all", "mirror")
    for node in cluster.nodes:
        assert entries(c.at(node), "all") == {"cool": ["1.1.0", "1.0.0"]}
    sdk("out = registry.pull('cool', repo_url=args[0], destination=args[1], **args[2])",
        url(cluster.node(2), "all"), str(tmp_path), {"username": USER, "password": PASSWORD})
    assert os.listdir(tmp_path) and (tmp_path / "cool-1.1.0.tgz").read_bytes() == charts["1.1.0"]
    r = c.repo("GET", "/all/charts/cool-1.2.0.tgz")
    assert r.status == 403 and "TOO_YOUNG" in r.json()["error"]
    try:
        assert c.repo("GET", "/all/charts/cool-1.0.0.tgz").status == 502
    except Exception as e:  # pylint: disable=broad-except
        assert "IncompleteRead" in repr(e), e
    c.must("POST", "/repositories/mirror/cooldown/unblock", {"artifact": "cool", "version": "1.2.0"})
    third = c.at(cluster.node(3))
    assert entries(third, "all")["cool"][0] == "1.2.0"
    sdk("out = registry.pull('cool', repo_url=args[0], destination=args[1], **args[2])",
        url(cluster.node(3), "all"), str(tmp_path), {"username": USER, "password": PASSWORD})
    assert (tmp_path / "cool-1.2.0.tgz").read_bytes() == charts["1.2.0"]


def test_indexes_as_helm_reads_them(make_node, sdk, tmp_path):  # noqa: F811
    """Versions that are not quite semantic, YAML 1.1's words for true, fields of the wrong kind, charts in a
    registry of images, and many versions: what Helm can use is there and can be fetched."""
    up, images, node = Upstream(), Upstream(), make_node()
    c = node.admin()

    def locked(data):
        """What registries of images give to who has fetched a token, which anybody may."""
        def run(h):
            if h.headers.get("Authorization") == "Bearer T":
                h.answer(200, data)
            else:
                h.answer(401, b"", {"WWW-Authenticate": f'Bearer realm="{images.url}/token",service="s",'
                                                        'scope="repository:charts/img:pull"'})
        return run

    try:
        loose, image = {v: chart("lib", v) for v in ("2023.09.18", "1.0", "v2")}, chart("img", "1.0.0+x")
        signed = prov("img", "1.0.0+x", image)
        text = "apiVersion: v1\nentries:\n  lib:\n"
        for version, data in loose.items():
            text += (f"  - name: lib\n    version: '{version}'\n    urls: [f/{version}.tgz]\n"
                     "    apiVersion: v2\n    deprecated: yes\n    created: yesterday\n    appVersion: yes\n"
                     "    maintainers: [{name: true, email: [x]}]\n"
                     "    dependencies: [{name: a, enabled: on}]\n")
            up.files[f"f/{version}.tgz"] = data
        text += ("  - {name: lib, version: 1.2.3.4, urls: [x]}\n  img:\n  - {name: img, version: 1.0.0+x, "
                 f"apiVersion: v2, urls: ['oci://127.0.0.1:{images.port}/charts/img:1.0.0+x']}}\n  many:\n")
        text += "".join(f"  - {{name: many, version: 1.0.{n}, apiVersion: v2, urls: [m]}}\n"
                        for n in range(20000))
        up.files["index.yaml"] = text.encode()
        kind = "application/vnd.cncf.helm.chart."
        layers = [{"mediaType": kind + name, "digest": f"sha256:{hashlib.sha256(data).hexdigest()}",
                   "size": len(data)} for name, data in (("provenance.v1.prov", signed),
                                                         ("content.v1.tar+gzip", image))]
        images.faults["v2/charts/img/manifests/1.0.0_x"] = locked(json.dumps({"schemaVersion": 2,
                                                                              "layers": layers}).encode())
        images.files["token?service=s&scope=repository%3Acharts%2Fimg%3Apull"] = b'{"token": "T"}'
        for layer, data in zip(layers, (signed, image)):
            images.faults["v2/charts/img/blobs/" + layer["digest"]] = locked(data)
        put_proxy(c, "mirror", {"url": up.url, "username": "me", "password": "secret"})
        got = entries(c, "mirror")
        assert got["lib"] == ["2023.09.18", "v2", "1.0"] and len(got["many"]) == 20000
        entry = c.get("/mirror/index.yaml").json()["entries"]["lib"][0]
        assert entry["deprecated"] is True and entry["maintainers"] == [{"name": "true"}], entry
        assert "created" not in entry and entry["dependencies"] == [{"name": "a", "enabled": True}], entry
        for version, data in loose.items():
            assert c.get(f"/mirror/charts/lib-{version}.tgz").body == data
        assert c.get("/mirror/charts/img-1.0.0%2Bx.tgz").body == image
        assert c.get("/mirror/charts/img-1.0.0%2Bx.tgz.prov").body == signed
        assert all("Basic" not in headers.get("Authorization", "") for _, _, headers in images.log)
        out = sdk("out = registry.pull('lib', repo_url=args[0], destination=args[1], **args[2])",
                  url(node, "mirror"), str(tmp_path), {"username": USER, "password": PASSWORD})
        assert (tmp_path / "lib-2023.09.18.tgz").read_bytes() == loose["2023.09.18"], out
        put_repo(c, "ours")
        for version, data in loose.items():
            assert c.repo("POST", "/ours/api/charts", data).status == 201, version
        assert entries(c, "ours")["lib"] == ["2023.09.18", "v2", "1.0"]
    finally:
        up.close()
        images.close()


@pytest.mark.long
def test_helm_with_cooldown(make_cluster, upstream, tmp_path):  # noqa: F811
    """helm itself: takes the older version; after a release on one node the newer one, through another."""
    charts = cool(upstream)
    cluster = make_cluster()
    c = cluster.node(1).admin()
    put_proxy(c, "mirror", {"url": upstream.url}, cooldown={"duration": "P7D"})
    put_group(c, "all", "mirror")

    def helm(*args, ok=True):
        env = {**os.environ, "HOME": str(tmp_path), "XDG_CACHE_HOME": str(tmp_path / "cache")}
        r = subprocess.run([helm_program(), *args], cwd=tmp_path, env=env, capture_output=True, text=True,
                           check=False, timeout=120)
        assert (r.returncode == 0) == ok, r.stdout + r.stderr

    for n in (2, 3):
        helm("repo", "add", f"node{n}", url(cluster.node(n), "all"), "--username", USER,
             "--password", PASSWORD)
    helm("pull", "node2/cool")
    assert (tmp_path / "cool-1.1.0.tgz").read_bytes() == charts["1.1.0"]
    helm("pull", "node2/cool", "--version", "1.2.0", ok=False)
    c.must("POST", "/repositories/mirror/cooldown/unblock", {"artifact": "cool", "version": "1.2.0"})
    helm("repo", "update", "node3")
    helm("pull", "node3/cool")
    assert (tmp_path / "cool-1.2.0.tgz").read_bytes() == charts["1.2.0"]
