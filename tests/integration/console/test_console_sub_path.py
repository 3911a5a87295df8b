# SPDX-License-Identifier: Apache-2.0
"""The console in a real browser, on one port with the repositories and below a sub-path."""

import re
from pathlib import Path

import pytest

import oidc
from browser import publish, use
from command_line import Cli
from pantera import ROOT

BASE = "/tools/pantera"
SCRIPT = b"<script>window.hacked = 1</script>"
HOSTILE = {
    "page.html": ("text/html", SCRIPT + f'<a href="{BASE}/api/v1/auth/me">me</a>'.encode()),
    "image.svg": ("image/svg+xml", b'<svg xmlns="http://www.w3.org/2000/svg">' + SCRIPT + b"</svg>"),
    "page.xml": ("application/xml", b'<html xmlns="http://www.w3.org/1999/xhtml">' + SCRIPT + b"</html>"),
}


def test_only_one_module_reads_the_browsers_path():
    """Elsewhere, the path would be wrong below a sub-path."""
    for path in Path(ROOT, "console").rglob("*.js"):
        text = path.read_text(encoding="utf-8")
        found = re.findall(r"location\.pathname|fetch\(.?/|State\(null, '', .?/", text)
        assert path.name == "address.js" or not found, path


@pytest.mark.long
@pytest.mark.parametrize("screens", ["/console", "/.console"])
def test_sub_path(make_node, tmp_path, screens):
    node = make_node({"single_port": True, "base_path": BASE})
    admin = node.admin()
    admin.must("PUT", "/repositories/npm", {"repo": {"type": "npm", "storage": "default"}})
    publish(admin, "@example/demo-lib", "1.0.0")
    for name, (content_type, data) in (HOSTILE | {"code.js": ("text/javascript", b"")}).items():
        assert admin.repo("PUT", f"/files/{name}", data, {"Content-Type": content_type}).status == 201
    remote = {"url": f"http://127.0.0.1:{node.port}/files"}
    mirror = {"type": "file-proxy", "storage": "default", "remotes": [remote]}
    admin.put_role("anonymous", {"files": ["read"], "mirror": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    admin.must("PUT", "/repositories/mirror", {"repo": mirror})
    if screens == "/.console":
        admin.put_repo("console")
    hostile = [f"{repo}/{name}" for repo in ("files", "mirror") for name in HOSTILE]
    consoles = [f"http://127.0.0.1:{node.port}"]
    use("sub_path", [node], tmp_path, consoles=consoles, base=BASE, screens=screens, hostile=hostile)


@pytest.mark.long
def test_single_sign_on_below_a_sub_path(make_node, tmp_path):
    node = make_node({"single_port": True, "base_path": BASE})
    url = f"http://127.0.0.1:{node.port}{BASE}"
    provider = oidc.Provider(f"{url}/console/callback")
    login = Cli(tmp_path / "home", url).start("login", "--browser")
    try:
        device = login.stderr.readline().split()[1]
        use("provider", [node], tmp_path, consoles=[url], provider=provider.issuer, issuer=provider.issuer,
            secret=oidc.SECRET, device=device)
        assert login.wait(60) == 0
    finally:
        login.kill()
        provider.close()
