# SPDX-License-Identifier: Apache-2.0
"""What came with 0.8.0 for the origin of packages: the owners that a group records, proxies that are limited
to certain names, signed images, and security fixes that are in cooldown."""
import pathlib

from compat_packages import DRIVERS, content, publish, remote
from oci import push_image, sha
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import wait_until
from replicas import select
from signed_images import Key, sign

NPM = DRIVERS["npm"]
UNCACHED = {"cooldown": {"enabled": False}, "cache": {"metadata": {"ttl": "0s"}}}


def add_proxy(site, upstream, name, **keys):
    """Returns the upstream's repository, which is new because the installations share the upstream."""
    origin = f"{name}-{site.node.port}"
    upstream.put_repository(origin, "npm")
    remotes = [remote(upstream, NPM) | {"url": f"http://127.0.0.1:{upstream.node.port}/{origin}"}]
    site.put_repository(name, "npm-proxy", remotes=remotes, **keys)
    return origin


def fill(site, upstream):
    fill_owner(site, upstream)
    origin = add_proxy(site, upstream, "limited", only_upstream=["ours"], **UNCACHED)
    for package in ("ours", "theirs"):
        publish(upstream.admin, NPM, origin, package, "1.0.0")
    fill_signed_images(site)
    fill_fix(site, upstream)


def fill_owner(site, upstream):
    """The group's first member gets its own build of a version that the second one has already served."""
    first, second = (add_proxy(site, upstream, name, **UNCACHED) for name in ("latecomer", "owner"))
    site.put_repository("owning", "npm-group", members=["latecomer", "owner"])
    publish(upstream.admin, NPM, second, "contested", "1.0.0")
    site.kept["owned"] = content(NPM.download(site.admin, "owning", "contested", "1.0.0"))["digest"]
    wait_until("the owner's record",
               lambda: select(site.node, "SELECT 1 FROM file_owner WHERE package = 'contested'"))
    assert NPM.publish(upstream.admin, first, "contested", "1.0.0", "another build").status < 300


def fill_signed_images(site):
    key = Key(pathlib.Path(site.node.dir, "cosign.key"))
    site.put_repository("signing", "docker")
    site.put_repository("trusting", "docker", trusted_keys=key.public)
    push_image(site.admin, "signing/app", "unsigned", b"unsigned")
    for tag in ("promoted", "waiting"):
        image = push_image(site.admin, "signing/app", tag, tag.encode())
        sign(site.unrecorded(), "signing/app", sha(image), key, "tag")  # each signature has another digest
    assert promote(site, "promoted") == 200


def promote(site, tag):
    order = {"to": "trusting", "package": "app", "version": tag}
    return site.admin.api("POST", "/repositories/signing/copy", order).status


def fill_fix(site, upstream):
    """Both versions are in cooldown, but an exception has let a client download the vulnerable one."""
    origin, client = add_proxy(site, upstream, "fixing"), site.unrecorded()
    for version in ("1.0.0", "1.0.1"):
        publish(upstream.admin, NPM, origin, "patched", version)
    site.admin.must("POST", "/exceptions", {"subject": "patched@1.0.0", "repo": "fixing", "reason": "urgent"})
    assert NPM.download(site.admin, "fixing", "patched", "1.0.0").status == 200
    wait_until("the record of the download",
               lambda: client.must("GET", "/affected?q=npm:patched@1.0.0")["downloads"]["total"], pause=0.2)
    import_records(site.admin, osv_record("GHSA-qqqq-rrrr-vvvv", "patched", "introduced 0, fixed 1.0.1",
                                          severity=CRITICAL))
    wait_until("the fix", lambda: client.must("GET", "/cooldown/fixes")["items"], 60, 0.2)


def look(site):
    admin = site.admin
    assert sha(NPM.download(admin, "owning", "contested", "1.0.0").body) == site.kept["owned"]
    limited = [NPM.download(admin, "limited", package, "1.0.0").status for package in ("ours", "theirs")]
    assert limited == [200, 404]
    assert promote(site, "unsigned") == 403
    seen = {"a signed image": content(admin.get("/v2/trusting/app/manifests/promoted"))}
    return seen | site.pages(["/repositories/limited", "/repositories/trusting", "/cooldown/fixes",
                              "/exceptions?search=patched"])
