# SPDX-License-Identifier: Apache-2.0
"""Pantera signs an index from a public network only if TLS or a key protects it. A mock, which the node uses
as its `http_proxy`, plays the public mirror."""

import contextlib
import re

import pytest

from command_line import FAILED, admin_cli
from drivers import FORMATS
from format_bench import Bench
from pantera import Node
from relays import Relay
from signed_mirrors import gpg, in_release, release_of

__all__ = ["gpg"]
PUBLIC = "http://mirror.example"
DEBIAN_KEYRING_BYTES = 56000
KINDS = {kind.name: kind for kind in FORMATS}
NO_CACHE = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}


class Mirror(Relay):
    """Serves the node's hosted repositories, and `files` at any folder."""

    def ask(self, request):
        request.path = request.path.removeprefix(PUBLIC)
        request.path = next((path for path in self.files if request.path.endswith(path)), request.path)
        return super().ask(request)


def keyring_folder(folder, gpg):
    (folder / "keyrings").mkdir()
    key = gpg.run("--export", "=rsa")
    (folder / "keyrings/debian-archive-keyring.gpg").write_bytes(key * (DEBIAN_KEYRING_BYTES // len(key)))
    (folder / "keyrings/vendor-archive-keyring.gpg").write_bytes(gpg.run("--export", "=stranger"))
    return str(folder)


@pytest.fixture(scope="module")
def public(tmp_path_factory, gpg):
    """A bench whose node has the key "rsa" as Debian's."""
    folder = tmp_path_factory.mktemp("plain-http")
    with contextlib.closing(Mirror(None)) as mirror:
        env = {"http_proxy": mirror.url, "no_proxy": "127.0.0.1"}
        env["XDG_DATA_DIRS"] = keyring_folder(folder, gpg)
        node = Node(str(folder / "node"), 1, None, env).start()
        try:
            bench = mirror.place = Bench(node, node.admin())
            bench.up.close()
            bench.up, bench.nodes = mirror, [node]
            bench.api_token = bench.admin.must("POST", "/auth/token/generate", {"label": "mirror"})["token"]
            yield bench
        finally:
            node.stop()


def group_and_proxy(bench, kind, url, **keys):
    proxy = bench.repository(f"{kind}-proxy", remotes=[{"url": url}], cache=NO_CACHE, **keys)
    return bench.repository(f"{kind}-group", members=[proxy]), proxy


@pytest.mark.parametrize("name", ["apk", "deb", "hexpm", "rpm", "terraform"])
def test_an_unverified_index_is_signed_only_on_a_private_network_or_with_the_opt_out(public, name):
    kind, hosted = KINDS[name], public.repository(name)
    package = kind.packages[0]
    public.up.files.clear()
    assert kind.publish(public.admin, hosted, package, "1.0.0").status < 300

    def signed(repo):
        if name == "terraform":
            return public.admin.repo("GET", f"/{repo}/v1/{package}/1.0.0/download/linux/amd64")
        return kind.index(public.admin, repo, package)

    assert signed(group_and_proxy(public, name, public.up.url + kind.upstream(hosted))[0]).status == 200
    group, proxy = group_and_proxy(public, name, PUBLIC + kind.upstream(hosted))
    rejected = signed(group)
    assert rejected.status == 502 and f"pantera repo edit {proxy} ".encode() in rejected.body, rejected
    assert b"--set trust_http=true" in rejected.body
    admin_cli(public.node)("repo", "edit", proxy, "--set", "trust_http=true")
    assert signed(group).status == 200
    public.configure(proxy, trust_http=False)
    assert signed(group).status == 502


def test_the_keys_of_the_distribution_or_of_the_remote_verify_it(public, gpg, tmp_path):
    release = release_of(public)
    group, proxy = group_and_proxy(public, "deb", PUBLIC)
    good = gpg.sign(release, "--clearsign", "rsa")
    vendors = gpg.sign(release, "--clearsign", "stranger")
    for index, status in (good, 200), (good.replace(b"them", b"else"), 502), (release, 502), (vendors, 502):
        public.up.files["dists/x/InRelease"] = index
        assert in_release(public, group).status == status
        assert in_release(public, proxy).body == index  # Its clients verify that themselves.

    (tmp_path / "key").write_text(gpg.key("stranger"))
    command = re.search(r"`pantera (.*?)`", in_release(public, group).body.decode())[1]
    admin_cli(public.node)(*command.replace("FILE", str(tmp_path / "key")).split())
    assert in_release(public, group).status == 200


def test_a_cached_index_stays_unverified_after_a_restart(public):
    public.up.files["dists/x/InRelease"] = release_of(public)
    proxy = public.repository("deb-proxy", remotes=[{"url": PUBLIC}])
    assert in_release(public, proxy).status == 200
    public.configure(proxy, signature="own")
    fetches = public.up.count(f"{PUBLIC}/dists/x/InRelease")
    public.node.stop()
    public.node.start()
    public.sign_in()
    assert b"plain HTTP" in in_release(public, proxy).body
    assert public.up.count(f"{PUBLIC}/dists/x/InRelease") == fetches


def test_a_private_remote_cannot_redirect_to_a_public_one(public, bench):
    public.up.files["dists/x/InRelease"] = release_of(public)
    bench.up.every = lambda request: request.answer(302, b"", {"Location": PUBLIC + request.path})
    assert b"plain HTTP" in in_release(public, group_and_proxy(public, "deb", bench.up.url)[0]).body


def quickstart(bench, kind, name, url, *more, **keys):
    cli = admin_cli(bench.node)
    cli("repo", "quickstart", kind, "--name", name, "--remote", url, "--no-setup", *more, **keys)
    return cli


@pytest.mark.parametrize("kind", ["apk", "deb", "rpm"])
def test_the_quick_start_requires_the_key_of_a_signed_mirror_even_on_a_private_network(bench, kind):
    name = f"plain-{kind}"
    bench.up.files.update({"repodata/repomd.xml": b"<repomd/>", "repodata/repomd.xml.asc": b"signature"})
    assert "--remote-key FILE" in quickstart(bench, kind, name, bench.up.url, "--force", code=FAILED).err
    quickstart(bench, kind, name, bench.up.url, "--trust-http")
    assert bench.admin.must("GET", f"/repositories/{name}-proxy")["repo"]["trust_http"] is True


def test_the_quick_start_takes_an_unsigned_rpm_mirror_only_on_a_private_network(public):
    public.up.files = {"repodata/repomd.xml": b"<repomd/>"}
    quickstart(public, "rpm", "private-rpm", f"{public.up.url}/el9")
    assert "--trust-http" in quickstart(public, "rpm", "public-rpm", f"{PUBLIC}/el9", code=FAILED).err


@pytest.mark.parametrize("machine", ["server", "client"])
def test_the_quick_start_finds_the_keys_of_a_distribution(public, bench, gpg, tmp_path, machine):
    bench, name = public if machine == "server" else bench, f"debian-{machine}"
    folder = keyring_folder(tmp_path, gpg) if machine == "client" else str(tmp_path)
    release = release_of(bench)
    bench.up.files |= {f"debian/{path}": data for path, data in bench.up.files.items()}
    quickstart(bench, "deb", name, f"{bench.up.url}/debian", env={"XDG_DATA_DIRS": folder})
    bench.configure(f"{name}-proxy", cache=NO_CACHE | {"metadata": {"ttl": "0s", "grace": "0s"}})
    for signer, status in ("rsa", 200), ("stranger", 502):
        bench.up.files["debian/dists/x/InRelease"] = gpg.sign(release, "--clearsign", signer)
        assert in_release(bench, name).status == status
