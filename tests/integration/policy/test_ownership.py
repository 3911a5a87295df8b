# SPDX-License-Identifier: Apache-2.0
"""Rule, in every format: a group never asks upstream about a name that is ours. Ours is what it denies, and
what a hosted member has or had, until somebody who may change the group allows it."""
import hashlib

import pytest

from oci import push_image
from pantera import Node
from pydist import wheel
from go_kit import module_zip
from helm_kit import chart
from npm_kit import publish
from upstream import Upstream


def put_wheel(client, folder, name):
    path = wheel(folder, name, "1.0")
    with open(path, "rb") as f:
        data = f.read()
    fields = {":action": "file_upload", "protocol_version": "1", "metadata_version": "2.1", "name": name,
              "version": "1.0", "filetype": "bdist_wheel", "pyversion": "py3",
              "sha256_digest": hashlib.sha256(data).hexdigest()}
    part = '--b\r\nContent-Disposition: form-data; name="%s"%s\r\n\r\n'
    body = "".join(part % (name, "") + value + "\r\n" for name, value in fields.items()).encode()
    body += (part % ("content", f'; filename="{path.rsplit("/", 1)[1]}"')).encode() + data + b"\r\n--b--\r\n"
    return client.repo("POST", "/pypi/", body, {"Content-Type": "multipart/form-data; boundary=b"})


# What is published, as what folder it is deleted, what clients ask the group for; of a denied name and of one
# that nobody has; the pattern that denies.
FORMATS = {
    "file": (lambda c, _: c.repo("PUT", "/file/corp/a/x.bin", b"x"), "corp",
             "corp/a/x.bin", "acme/x.bin", "other/x.bin", "acme/*"),
    "npm": (lambda c, _: publish(c, "@corp/lib", "1.0.0"), "@corp/lib", "@corp/lib", "@acme/lib", "other",
            "@acme/*"),
    "pypi": (lambda c, folder: put_wheel(c, folder, "Corp.Lib"), "corp-lib", "simple/corp-lib/",
             "simple/acme-lib/", "simple/other/", "Acme_*"),
    "maven": (lambda c, _: c.repo("PUT", "/maven/com/corp/lib/1.0/lib-1.0.jar", b"x"), "com/corp/lib",
              "com/corp/lib/maven-metadata.xml", "com/acme/lib/1.0/lib-1.0.pom",
              "com/other/lib/1.0/lib-1.0.pom", "com.acme.*"),
    "go": (lambda c, _: c.repo("PUT", "/go/corp.example/lib/@v/v1.0.0.zip",
                               module_zip("corp.example/lib", "v1.0.0")), "corp.example/lib",
           "corp.example/lib/@v/list", "acme.example/@v/list", "other.example/@v/list", "acme.example/*"),
    "helm": (lambda c, _: c.repo("PUT", "/helm/corp-lib-1.0.0.tgz", chart("corp-lib", "1.0.0")),
             "charts/corp-lib-1.0.0.tgz", "charts/corp-lib-2.0.0.tgz", "charts/acme-lib-1.0.0.tgz",
             "charts/other-1.0.0.tgz", "acme-*"),
    "docker": (lambda c, _: push_image(c, "docker/corp/app", "1"), "corp/app", "corp/app/manifests/9",
               "acme/app/manifests/9", "other/app/manifests/9", "acme/*"),
}


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


@pytest.fixture(name="up")
def _up():
    upstream = Upstream()
    yield upstream
    upstream.close()


def put_members(admin, up, kind):
    admin.must("PUT", f"/repositories/{kind}", {"repo": {"type": kind, "storage": "default"}})
    admin.must("PUT", f"/repositories/up-{kind}", {"repo": {
        "type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": up.url}],
        "cache": {"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}}})


def put_group(admin, kind, name="all", members=None, **more):
    admin.must("PUT", f"/repositories/{name}-{kind}", {"repo": {
        "type": f"{kind}-group", "members": members or [f"up-{kind}", kind], **more}})


@pytest.mark.parametrize("kind", FORMATS)
def test_names_that_are_ours_are_not_asked_upstream(admin, up, tmp_path, kind):
    put, folder, lost, denied, other, pattern = FORMATS[kind]

    def ask(path, group="all"):
        """How often that makes the group ask upstream."""
        before = up.count()
        root = "/v2" if kind == "docker" else ""
        r = admin.repo("GET", f"{root}/{group}-{kind}/{path}")
        assert r.status == 404, r
        return up.count() - before

    put_members(admin, up, kind)
    put_group(admin, kind)
    assert ask(lost) and ask(denied) and ask(other)
    r = put(admin, tmp_path)
    assert isinstance(r, bytes) or r.status in (200, 201), r
    admin.must("DELETE", f"/repositories/{kind}/packages", {"path": folder})
    assert not ask(lost) and ask(denied)
    put_group(admin, kind, deny_upstream=[pattern])
    assert not ask(lost) and not ask(denied) and ask(other)
    # another group around it is no way past it
    put_group(admin, kind, "outer", [f"all-{kind}"], allow_upstream=["*"])
    assert not ask(denied, "outer") and ask(other, "outer")
    put_group(admin, kind, allow_upstream=["*"], deny_upstream=[pattern])
    assert ask(lost) and not ask(denied)


def test_what_was_below_a_folder_stays_ours(admin, up):
    """Also of packages whose files are not named like them, and for paths below a module."""
    for kind, path, data, folder, lost, free in (
            ("maven", "com/corp/sbt-x_2.12_1.0/0.5/x.jar", b"x", "com/corp/sbt-x_2.12_1.0",
             "com/corp/sbt-x_2.12_1.0/maven-metadata.xml", "com/corp/sbt-y/maven-metadata.xml"),
            ("go", "corp.example/tool/@v/v1.0.0.zip", module_zip("corp.example/tool", "v1.0.0"),
             "corp.example/tool", "corp.example/tool/cmd/hello/@v/list", "corp.example/free/@v/list")):
        put_members(admin, up, kind)
        put_group(admin, kind)
        assert admin.repo("PUT", f"/{kind}/{path}", data).status == 201
        admin.must("DELETE", f"/repositories/{kind}/packages", {"path": folder})
        admin.get(f"/all-{kind}/{lost}", 404)
        assert up.count() == 0
        admin.get(f"/all-{kind}/{free}", 404)
        assert up.count() > 0
        up.log.clear()


def test_catalogs_leave_out_names_that_are_ours(admin, up):
    """One index of many packages: the rule holds for each of them."""
    up.files["index.yaml"] = b"apiVersion: v1\nentries:\n" + b"".join(
        b"  %s:\n  - {name: %s, version: 3.0.0, urls: [x.tgz]}\n" % (n, n)
        for n in (b"old-lib", b"acme-lib", b"other"))
    put_members(admin, up, "helm")
    put_group(admin, "helm", deny_upstream=["acme-*"])
    assert admin.repo("PUT", "/helm/old-lib-1.0.0.tgz", chart("old-lib", "1.0.0")).status == 201
    admin.must("DELETE", "/repositories/helm/artifacts", {"path": "charts/old-lib-1.0.0.tgz"})
    text = admin.get("/all-helm/index.yaml").body
    assert b"other" in text and b"old-lib" not in text and b"acme-lib" not in text
    put_group(admin, "helm", deny_upstream=["acme-*"], allow_upstream=["old-*"])
    text = admin.get("/all-helm/index.yaml").body
    assert b"other" in text and b"old-lib" in text and b"acme-lib" not in text


def test_patterns_are_checked(admin):
    admin.put_repo("some")
    for bad in ("x", [1], [""], ["a\nb"], ["x" * 2000], ["x"] * 300):
        r = admin.api("PUT", "/repositories/bad", {"repo": {"type": "file-group", "members": ["some"],
                                                            "deny_upstream": bad}})
        assert r.status == 400 and b"deny_upstream" in r.body, (bad, r)
