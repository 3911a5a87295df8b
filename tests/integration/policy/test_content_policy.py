# SPDX-License-Identifier: Apache-2.0
"""Browsers send cached credentials to every address of this server: nothing that a client or an upstream put
here may run as a page of it, whichever format, port or way it is served by."""
import hashlib
import os
import re

import drivers
from tools import ROOT
from upstream import Upstream

# Without the link, a proxy of pypi would take it for a sign-in page and pass nothing on.
PAGE = b"<!DOCTYPE html><script>fetch('/private/secret')</script><a href='evil-1.tar.gz'>evil-1.tar.gz</a>"
DIGEST = hashlib.sha256(PAGE).hexdigest()
FORMATS = re.findall(r"^FORMAT\((\w+)\)", open(os.path.join(
    ROOT, "src/formats/formats.def"), encoding="ascii").read(), re.M)
# What an upstream is asked for, so that a proxy of each format passes foreign bytes on.
PROXIED = {"docker": f"/v2/dockers-proxy/evil/blobs/sha256:{DIGEST}", "file": "/files-proxy/x.html",
           "gradle": "/gradles-proxy/a/b/1/x.html", "maven": "/mavens-proxy/a/b/1/x.html",
           "pypi": "/pypis-proxy/simple/evil/"}
PROXIED |= {kind.name: f"/{kind.name}s-proxy/" + kind.file(kind.packages[0], "1.0.0")
            for kind in drivers.FORMATS if kind.name not in PROXIED}


def harmless(r, links=False):
    policy = r.headers.get_all("Content-Security-Policy")
    assert len(policy) == 1 and r.headers.get_all("X-Content-Type-Options") == ["nosniff"], (r, policy)
    parts = [part.strip() for part in policy[0].split(";")]
    assert "default-src 'none'" in parts and ("sandbox" in parts) != links, (r, policy)
    return r


def test_stored_content_can_not_run_as_a_page(make_node):
    assert sorted(PROXIED) == sorted(FORMATS), "a new format needs a line here"
    admin, up = make_node().admin(), Upstream()
    up.every = lambda h: h.answer(200, PAGE, {"Content-Type": "text/html"})
    try:
        for name in FORMATS:
            admin.must("PUT", f"/repositories/{name}s", {"repo": {"type": name, "storage": "default"}})
            admin.must("PUT", f"/repositories/{name}s-proxy", {"repo": {
                "type": f"{name}-proxy", "storage": "default", "remotes": [{"url": up.url}]}})
            harmless(admin.repo("GET", f"/{name}s/none.html"))  # messages repeat what was asked for
            for _ in range(3):                                 # fetched; from the store; prepared
                harmless(admin.repo("GET", PROXIED[name]), links=name == "pypi")  # a listing, made by us
        assert admin.get(PROXIED["file"]).body == PAGE
    finally:
        up.close()
    for name in ("file", "maven"):
        path = f"/{name}s/org/x/1/index.html"
        admin.repo("PUT", path, PAGE, {"Content-Type": "text/html"})
        for headers in ({}, {}, {}, {"Range": "bytes=0-3"}, {"Range": "bytes=0-3,5-6"}):
            r = harmless(admin.repo("GET", path, headers=headers))
            assert r.status in (200, 206) and r.body
        harmless(admin.repo("HEAD", path))
        harmless(admin.repo("GET", path, headers={"If-None-Match": r.headers["ETag"]}))
        harmless(admin.api("GET", f"/repositories/{name}s/artifact/download?path=org/x/1/index.html"))
        # A listing is ours: its links work, scripts don't.
        harmless(admin.repo("GET", f"/{name}s/org/x/1/", headers={"Accept": "text/html"}), links=True)
    harmless(admin.repo("GET", "/pypis/simple/", headers={"Accept": "text/html"}), links=True)
