# SPDX-License-Identifier: Apache-2.0
"""Mirrors of deb and rpm archives: signatures that real gpg has made, and missing or changing files."""

import gzip
import hashlib

import pytest

from command_line import USAGE, Cli
from deb_kit import Apt, control, packages, put_suite, small_deb
from pantera import wait_until
from rpms import small_rpm
from signed_mirrors import gpg, in_release, release_of

__all__ = ["gpg"]


def group_of(bench, kind, key=None):
    remote = {"url": bench.up.url} | ({"public_key": key} if key else {})
    cache = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}
    proxy = bench.repository(f"{kind}-proxy", remotes=[remote], cache=cache)
    return bench.repository(f"{kind}-group", members=[proxy])


@pytest.mark.parametrize("signer", ["rsa", "ed25519"])
@pytest.mark.parametrize(
    "how", ["--clearsign", "--detach-sign", "--detach-sign --armor --textmode --digest-algo SHA384"]
)
def test_apt_installs_what_upstream_has_signed(bench, gpg, tmp_path, signer, how):
    release = release_of(bench)
    signed = gpg.sign(release, how, "stranger", signer)
    if how == "--clearsign":
        bench.up.files["dists/x/InRelease"] = signed
    else:
        bench.up.files.update({"dists/x/Release": release, "dists/x/Release.gpg": signed})
    group = group_of(bench, "deb", gpg.key("rsa", "ed25519"))
    apt = Apt(tmp_path, bench.node, group, "x", key=group)
    apt.update()
    assert list(apt.download("demo")) == ["demo_1.0_all.deb"]


def test_nothing_else_gets_our_signature(bench, gpg):
    release = release_of(bench)
    good = gpg.sign(release, "--clearsign", "rsa")
    digests = release[release.index(b"SHA256:") :]
    end = b"-----END PGP SIGNATURE-----"
    forgeries = {
        "changed": good.replace(b"Origin: them", b"Origin: else"),
        "unsigned": release,
        "stranger": gpg.sign(release, "--clearsign", "stranger"),
        "SHA-1": gpg.sign(release, "--clearsign --digest-algo SHA1", "rsa"),
        "text before": digests + b"\n" + good,
        "text in the header": good.replace(b"\n\n", b"\n" + digests + b"\n", 1),
        "text in the signature": good.replace(end, digests + end),
        "text after": good + digests,
        "escaped field": good.replace(b"\nDate:", b"\n- Date:"),
        "no signature": good[: good.index(b"-----BEGIN PGP SIGNATURE")],
    }
    for name, forged in forgeries.items():
        bench.up.files["dists/x/InRelease"] = forged
        assert in_release(bench, group_of(bench, "deb", gpg.key("rsa"))).status == 502, name
    bench.up.files["dists/x/InRelease"] = forgeries["changed"]
    group = group_of(bench, "deb", gpg.key("rsa"))
    assert b"public_key" in in_release(bench, group).body
    bench.up.files["dists/x/InRelease"] = good
    assert in_release(bench, group).status == 200


def test_blanks_that_the_signature_does_not_cover_hide_no_index(bench, gpg):
    good = gpg.sign(release_of(bench), "--clearsign", "rsa")
    for blanks in (b"\t", b" \t", b"\r\t"):
        bench.up.files["dists/x/InRelease"] = good.replace(b"Packages.gz\n", b"Packages.gz" + blanks + b"\n")
        assert b"binary-amd64/Packages" in in_release(bench, group_of(bench, "deb", gpg.key("rsa"))).body


def test_each_signer_may_append_a_signature(bench, gpg):
    release = release_of(bench)
    signatures = b"".join(gpg.sign(release, "--detach-sign --armor", name) for name in ("stranger", "rsa"))
    bench.up.files.update({"dists/x/Release": release, "dists/x/Release.gpg": signatures})
    for key, status in (("stranger", 200), ("rsa", 200), ("ed25519", 502)):
        assert in_release(bench, group_of(bench, "deb", gpg.key(key))).status == status


@pytest.mark.parametrize("is_detached", [False, True])
@pytest.mark.parametrize(("signer", "listed"), [("rsa", [("demo", "1.0")]), ("stranger", [])])
def test_a_cooldown_recalls_only_what_upstream_has_signed(bench, gpg, is_detached, signer, listed):
    def publish(ages, name):
        put_suite(bench.up, ages)
        release = bench.up.files.pop("dists/x/InRelease")
        if is_detached:
            signature = gpg.sign(release, "--detach-sign", name)
            bench.up.files.update({"dists/x/Release": release, "dists/x/Release.gpg": signature})
        else:
            bench.up.files["dists/x/InRelease"] = gpg.sign(release, "--clearsign", name)

    remotes = [{"url": bench.up.url, "public_key": gpg.key("rsa")}]
    cache = {"metadata": {"ttl": "0s"}}
    proxy = bench.repository("deb-proxy", remotes=remotes, cache=cache, cooldown={"duration": "P7D"})
    publish({"1.0": 30}, signer)
    in_release(bench, proxy)
    bench.admin.get(f"/{proxy}/pool/demo_1.0_all.deb")
    bench.admin.must("GET", f"/repositories/{proxy}/tree")  # waits until the file is stored
    publish({"1.1": 1}, "rsa")
    assert packages(bench.admin, "x", repo=proxy) == listed


def test_a_new_key_also_applies_to_the_cached_index(bench, gpg):
    bench.up.files["dists/x/InRelease"] = gpg.sign(release_of(bench), "--clearsign", "rsa")
    proxy = bench.repository("deb-proxy", remotes=[{"url": bench.up.url}], signature="own")
    for key, status in ((None, 200), ("stranger", 502), ("rsa", 200)):
        remote = {"url": bench.up.url} | ({"public_key": gpg.key(key)} if key else {})
        bench.admin.must("PATCH", f"/repositories/{proxy}", {"repo": {"remotes": [remote]}})
        assert in_release(bench, proxy).status == status


def test_repomd_needs_its_detached_signature(bench, gpg):
    hosted = bench.repository("rpm")
    assert bench.admin.repo("PUT", f"/{hosted}/demo.rpm", small_rpm("demo", "1.0")).status == 201
    bench.up.every = lambda h: h.answer(*mirrored(h.path))
    repomd, changed = bench.admin.get(f"/{hosted}/repodata/repomd.xml").body, {}

    def mirrored(path):
        data = changed.get(path.split("/")[-1], bench.node.client().repo("GET", f"/{hosted}{path}").body)
        return (200, data) if data else (404, b"")

    def status(key, files):
        changed.clear()
        changed.update(files)
        return bench.admin.repo("GET", f"/{group_of(bench, 'rpm', key)}/repodata/repomd.xml").status

    theirs = {"repomd.xml.asc": gpg.sign(repomd, "--detach-sign --armor", "ed25519")}
    assert status(bench.admin.get(f"/{hosted}/key.asc").body.decode(), {}) == 200
    assert status(gpg.key("ed25519"), theirs) == 200
    assert status(gpg.key("ed25519"), theirs | {"repomd.xml": repomd + b"\n"}) == 502
    assert status(gpg.key("ed25519"), {"repomd.xml.asc": None}) == 502


def test_a_key_that_cannot_work_is_rejected(bench, gpg, tmp_path):
    good = gpg.key("rsa")
    for kind, key in (("deb", "not a key"), ("deb", good[:200]), ("deb", 7), ("npm", good)):
        config = {"type": f"{kind}-proxy", "storage": "default"}
        config["remotes"] = [{"url": bench.up.url, "public_key": key}]
        rejected = bench.admin.api("PUT", "/repositories/keyed", {"repo": config})
        assert rejected.status == 400 and b"public_key" in rejected.body
    cli, file = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login(), tmp_path / "key"
    create = ["repo", "create", "keyed", "deb-proxy", "--remote", bench.up.url, "--remote-key", str(file)]
    file.write_bytes(gpg.run("--export", "=rsa"))
    cli(*create, "--no-test", code=USAGE)
    assert "--export --armor" in cli.err
    file.write_text(good)
    cli(*create, "--no-test")
    assert bench.admin.must("GET", "/repositories/keyed")["repo"]["remotes"][0]["public_key"] == good


def put_mirror(up, has):
    """Its Release names two components for amd64 and arm64, but it has only the indexes in `has`."""
    up.files.clear()
    listed = ""
    for index in (f"{part}/binary-{machine}" for part in ("main", "extra") for machine in ("amd64", "arm64")):
        name = index.replace("/binary", "")
        data = up.files[f"pool/{name}.deb"] = small_deb(name, "1")
        entry = f"Filename: pool/{name}.deb\nSize: {len(data)}\nSHA256: {hashlib.sha256(data).hexdigest()}\n"
        packed = gzip.compress((control(name, "1") + entry).encode(), mtime=0)
        listed += f" {hashlib.sha256(packed).hexdigest()} {len(packed)} {index}/Packages.gz\n"
        if name in has.split():
            up.files[f"dists/x/{index}/Packages.gz"] = packed
    listed += f" {'0' * 64} 20 main/binary-all/Packages.gz\n"  # apt never asks for this one.
    fields = "Suite: x\nDate: Sat, 05 Dec 2026 10:00:00 UTC\nArchitectures: amd64 arm64\n"
    up.files["dists/x/InRelease"] = f"{fields}Components: main extra\nSHA256:\n{listed}".encode()


def test_a_mirror_may_lack_an_architecture_until_it_gets_it(bench, tmp_path):
    put_mirror(bench.up, "main-amd64 extra-amd64")
    group = group_of(bench, "deb")
    apt = Apt(tmp_path, bench.node, group, "x", "main extra", key=group)
    apt.update()
    assert list(apt.download("extra-amd64")) == ["extra-amd64_1_all.deb"]
    assert b"arm64" not in in_release(bench, group).body
    put_mirror(bench.up, "main-amd64 extra-amd64 main-arm64 extra-arm64")
    wait_until("arm64", lambda: b"main/binary-arm64" in in_release(bench, group).body)


@pytest.mark.parametrize("has", ["main-amd64 main-arm64 extra-arm64", ""])
def test_a_mirror_with_half_an_architecture_or_none_fails(bench, has):
    put_mirror(bench.up, has)
    failed = in_release(bench, group_of(bench, "deb"))
    assert failed.status == 502 and b"is missing upstream" in failed.body


@pytest.mark.parametrize("has", ["main-amd64", "main-amd64 main-arm64", "extra-amd64"])
def test_a_mirror_may_lack_a_component_until_it_gets_it(bench, tmp_path, has):
    put_mirror(bench.up, has)
    group, component = group_of(bench, "deb"), has.split("-")[0]
    apt = Apt(tmp_path, bench.node, group, "x", component, key=group)
    apt.update()
    assert list(apt.download(f"{component}-amd64")) == [f"{component}-amd64_1_all.deb"]
    assert f"Components: {component}\n".encode() in in_release(bench, group).body
    put_mirror(bench.up, "main-amd64 extra-amd64 main-arm64 extra-arm64")
    both = b"main/binary-amd64", b"extra/binary-amd64"
    wait_until("both components", lambda: all(index in in_release(bench, group).body for index in both))


@pytest.mark.parametrize(
    "kind, path",
    [
        ("rpm", "images/pxeboot/vmlinuz"),
        ("rpm", "9/os/.treeinfo"),
        ("deb", "dists/x/main/installer-amd64/current/images/netboot/linux"),
    ],
)
def test_an_installer_follows_the_minor_release(bench, kind, path):
    url = f"/{group_of(bench, kind)}/{path}"
    bench.up.add(path, b"9.4", days=180)
    assert bench.admin.get(url).body == b"9.4"
    bench.up.add(path, b"9.5")
    wait_until("the new file", lambda: bench.admin.get(url).body == b"9.5")
    bench.up.every = bench.up.status(503)
    assert bench.admin.get(url).body == b"9.5"
