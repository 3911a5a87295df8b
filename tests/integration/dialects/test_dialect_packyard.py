# SPDX-License-Identifier: Apache-2.0
"""dnf, apt and skopeo with a subscription key (api/dialects/packyard): what it opens, on three nodes, until
it is revoked on one of them."""
import json

import pytest

from oci import Skopeo, make_repo, push_image
from pantera import USER, Client, free_port
from spread import Spread
from deb_kit import Apt, deb
from rpm_kit import Dnf, rpm, run


@pytest.mark.long
def test_clients_with_a_key(cluster, tmp_path):
    """Each request goes to another node. After the key was revoked on one, none serves it any more."""
    admin = cluster.nodes[0].admin()
    for kind in ("rpm", "deb"):
        admin.must("PUT", f"/repositories/core-{kind}", {"repo": {"type": kind, "storage": "default"}})
    make_repo(admin, "images")
    package = deb(tmp_path, "demo", "1.0")
    assert admin.repo("PUT", "/core-rpm/demo.rpm", rpm(tmp_path, "demo", "1.0").read_bytes()).status == 201
    assert admin.repo("PUT", "/core-deb/main", package).status == 201
    push_image(admin, "images/lts-core", "1.0")
    push_image(admin, "images/lts-other", "1.0")

    def packyard(node, method, path, value=None):
        client = admin.at(node)
        r = client.request(node.api_port, method, "/packyard/api/v1" + path, value and json.dumps(value))
        assert r.status in (200, 201, 204), r
        return r.json() if r.body else None

    packyard(cluster.nodes[1], "PUT", "/components/core",
             {"rpm": "core-rpm", "deb": "core-deb", "oci": "images"})
    packyard(cluster.nodes[1], "PUT", "/components/other", {"oci": "images"})
    key = packyard(cluster.nodes[2], "POST", "/keys", {"component": "core", "label": "Acme"})["id"]
    spread = Spread(cluster.nodes)
    try:
        spread.client = cluster.nodes[0].client
        own = {"user": "subscriber", "password": key}
        dnf = Dnf(tmp_path / "dnf", spread, "rpm/core", "gpg/core-rpm.asc", **own)
        dnf.run("install", "demo")
        assert (dnf.root / "usr/share/demo/version").read_text() == "1.0\n"
        (tmp_path / "suse").mkdir()
        zypper = ["zypper", "--root", tmp_path / "suse", "--non-interactive", "--gpg-auto-import-keys"]
        run(*zypper, "addrepo", f"http://subscriber:{key}@127.0.0.1:{spread.port}/rpm/core", "core")
        run(*zypper, "install", "--no-recommends", "demo")
        assert (tmp_path / "suse/usr/share/demo/version").read_text() == "1.0\n"
        apt = Apt(tmp_path / "apt", spread, "deb/core", "core-deb", key="deb/core", **own)
        apt.update()
        assert list(apt.download("demo").values()) == [package]
        skopeo = Skopeo(tmp_path / "skopeo")
        image = f"docker://127.0.0.1:{spread.port}/oci/lts-core:1.0"
        skopeo.run("login", "--tls-verify=false", "-u", "subscriber", "-p", key, f"127.0.0.1:{spread.port}")
        skopeo.run("copy", "--src-tls-verify=false", image, "dir:image")
        skopeo.run("inspect", "--tls-verify=false", image.replace("core", "other"), fails="unauthorized")
        packyard(cluster.nodes[0], "DELETE", f"/keys/{key}")
        skopeo.run("inspect", "--tls-verify=false", image, fails="unauthorized")
        for node in cluster.nodes:
            assert Client(node, "x", key).repo("GET", "/rpm/core/repodata/repomd.xml").status == 401
    finally:
        spread.close()
    for node in cluster.nodes:
        with open(node.log_path, encoding="utf-8") as log:
            assert key not in log.read()


def test_port_of_its_own(make_node):
    """Without credentials, as in packyard; but no other site's page can use it through a browser."""
    port = free_port()
    node = make_node(config={"dialects": {"packyard": {"listen": f"127.0.0.1:{port}", "user": USER}}})

    def ask(status, method="GET", body=None, **headers):
        r = Client(node).request(port, method, "/api/v1/keys", body,
                                 {k.replace("_", "-"): v for k, v in headers.items()})
        assert r.status == status, r
        assert "Access-Control-Allow-Origin" not in r.headers

    ask(200)
    ask(401, Authorization="Basic eDp5")
    ask(401, Host="evil.example")
    ask(403, "POST", b"{}", Origin="https://evil.example")
    ask(400, "POST", b"{}")


def test_port_without_credentials_needs_loopback(make_node):
    node = make_node(start=False, config={"dialects": {"packyard": {"listen": "0.0.0.0:8088", "user": USER}}})
    node.start(wait=False)
    assert node.process.wait(30) != 0
    assert "must be a loopback address" in node.tail()
