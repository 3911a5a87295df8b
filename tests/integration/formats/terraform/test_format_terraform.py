# SPDX-License-Identifier: Apache-2.0
"""Providers and modules, with OpenTofu as their client."""

import hashlib
import json
from urllib.parse import urljoin

import pytest

from pantera import Client, Node, import_file
from terraform_kit import Tofu, _front, _tofu, module, provider, public, push, token_of


def put_repo(client, name="infra", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"terraform{suffix}", **keys}})


def push_provider(client, repo, name, version, platforms=("linux_amd64", "darwin_arm64"), **keys):
    for platform in platforms:
        push(
            client,
            f"/{repo}/providers/acme/{name}/{version}/{platform}",
            provider(name, version, platform),
            **keys,
        )


@pytest.mark.long
def test_tofu_installs(make_site, tofu, front, tmp_path):
    """By the name of the host, with verified signatures."""
    site = make_site(config={"base_url": f"https://{front.host}"})
    front.ports = [site.port]
    admin = site.admin()
    put_repo(admin, host=front.host)
    for version in ("1.0.0", "1.1.0"):
        push_provider(admin, "infra", "demo", version)
        push(admin, f"/infra/modules/acme/net/aws/{version}", module(f'output "v" {{ value = "{version}" }}'))
    client = Tofu(tofu, tmp_path / "tofu", front, token_of(admin))
    out = client.init([(f"{front.host}/acme/demo", "~> 1.0")], [f"{front.host}/acme/net/aws"])
    assert "signed, key ID" in out and f"{front.host}/acme/net/aws 1.1.0" in out, out
    version, hashes = client.lock()[f"{front.host}/acme/demo"]
    zips = {hashlib.sha256(provider("demo", "1.1.0", p)).hexdigest() for p in ("linux_amd64", "darwin_arm64")}
    assert version == "1.1.0" and {h[3:] for h in hashes if h[:3] == "zh:"} == zips, hashes
    assert len(hashes) == 3  # and what tofu computes of its own platform
    push(
        admin, "/infra/providers/acme/demo/1.1.0/linux_amd64", provider("demo", "1.1.0", "other"), status=409
    )
    assert "401" in Tofu(tofu, tmp_path / "nobody", front).init(
        [(f"{front.host}/acme/demo", "1.0.0")], ok=False
    )
    stranger = Tofu(tofu, tmp_path / "stranger", front, site.stranger("infra", "write")[1])
    said = stranger.init([(f"{front.host}/acme/demo", "1.0.0")], ok=False)
    assert "rejected the given authentication credentials" in said  # tofu shows no text of the server
    for platform in ("linux_amd64", "darwin_arm64"):
        path = f"/infra/providers/acme/demo/1.1.0/terraform-provider-demo_1.1.0_{platform}.zip"
        assert admin.repo("DELETE", path).status == 204
    client = Tofu(tofu, tmp_path / "deleted", front, token_of(admin))
    client.init([(f"{front.host}/acme/demo", "~> 1.0")])
    assert client.lock()[f"{front.host}/acme/demo"][0] == "1.0.0"


def answer(client, path):
    r = client.repo("GET", path)
    assert r.status == 200 and r.headers["Content-Type"].startswith("application/json"), r
    return r.json()


@pytest.mark.long
def test_proxy_group_mirror_and_cooldown(make_site, tofu, front, tmp_path):
    site = make_site({"base_url": f"https://{front.host}"})
    front.ports = [site.port]
    admin = site.admin()
    token = token_of(admin)
    put_repo(admin, "ours")
    put_repo(admin, "theirs")
    remotes = [{"url": f"http://127.0.0.1:{site.port}/theirs", "token": token}]
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache={"metadata": {"ttl": "0s"}})
    put_repo(admin, "all", "-group", members=["ours", "proxy"], host=front.host)
    push_provider(admin, "theirs", "base", "1.0.0")
    push_provider(admin, "ours", "demo", "1.0.0")
    push(admin, "/theirs/modules/acme/net/aws/1.0.0", module("# theirs"))
    push(admin, "/ours/modules/acme/vm/aws/1.0.0", module("# ours"))
    needs = [(f"{front.host}/acme/base", "1.0.0"), (f"{front.host}/acme/demo", "1.0.0")]
    client = Tofu(tofu, tmp_path / "registry", front, token)
    client.init(needs, [f"{front.host}/acme/net/aws", f"{front.host}/acme/vm/aws"])
    registry = client.lock()
    for name in ("base", "demo"):  # OpenTofu 1.12 takes the hashes of all platforms from here
        packages = answer(admin, f"/all/v1/providers/acme/{name}/1.0.0/download/linux/amd64")["packages"]
        for platform in ("linux_amd64", "darwin_arm64"):
            data, found = provider(name, "1.0.0", platform), packages.pop(platform)
            assert found["package_size"] == len(data)
            assert found["hashes"][0] == "zh:" + hashlib.sha256(data).hexdigest()
        assert not packages and found["hashes"][1].startswith("h1:")

    elsewhere = [("registry.example.com/acme/base", "1.0.0"), ("registry.example.com/acme/demo", "1.0.0")]
    client = Tofu(tofu, tmp_path / "mirror", front, token, mirror="all/mirror")
    client.init(elsewhere)
    for name, (version, hashes) in client.lock().items():
        assert hashes <= registry[name.replace("registry.example.com", front.host)][1] and hashes, version

    path = "providers/acme/old/1.0.0/terraform-provider-old_1.0.0_linux_amd64.zip"
    import_file(admin, "terraform", f"theirs/{path}", provider("old", "1.0.0"), 1577934245000)
    push_provider(admin, "theirs", "old", "1.1.0")
    put_repo(
        admin,
        "proxy",
        "-proxy",
        remotes=remotes,
        cache={"metadata": {"ttl": "0s"}},
        cooldown={"duration": "P7D"},
    )
    client = Tofu(tofu, tmp_path / "cooldown", front, token)
    client.init([(f"{front.host}/acme/old", "~> 1.0")])
    assert client.lock()[f"{front.host}/acme/old"][0] == "1.0.0"
    young = admin.repo("GET", "/all/providers/acme/old/1.1.0/terraform-provider-old_1.1.0_linux_amd64.zip")
    assert young.status == 403 and b"blocked" in young.body, young
    client = Tofu(tofu, tmp_path / "direct", front, token, mirror="proxy/mirror")
    client.init([("registry.example.com/acme/old", "~> 1.0")])
    assert client.lock()["registry.example.com/acme/old"][0] == "1.0.0"


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


def test_a_public_registry_as_upstream(admin):
    """It has no dates, archives elsewhere, URLs that expire, and modules in repositories of git."""
    up, data = public("x")
    shasum, sources, git = (
        hashlib.sha256(data).hexdigest(),
        module("# x", "vpc-1.1.0/net/main.tf"),
        "git::https://example.com/vpc?ref=1",
    )
    versions = {"modules": [{"versions": [{"version": "1.0.0"}, {"version": "1.1.0"}]}]}
    up.files["m/a/vpc/aws/versions"] = json.dumps(versions).encode()
    up.faults["m/a/vpc/aws/1.0.0/download"] = lambda h: h.answer(204, b"", {"X-Terraform-Get": git})
    up.files["m/a/vpc/aws/1.1.0/download"] = b'{"location": "/files/vpc.tar.gz//*/net?archive=tar.gz"}'
    up.files["files/vpc.tar.gz"] = sources
    put_repo(admin, "public", "-proxy", remotes=[{"url": up.url}])
    platforms = [{"os": "linux", "arch": "amd64"}]
    assert answer(admin, "/public/v1/providers/hashicorp/aws/versions") == {
        "versions": [{"version": "5.0.0", "protocols": ["5.0"], "platforms": platforms}]
    }
    path = "/public/v1/providers/hashicorp/aws/5.0.0/download/linux/amd64"
    found, nobody = answer(admin, path), Client(admin.node)
    assert found["shasum"] == shasum and "packages" not in found
    assert nobody.repo("GET", urljoin(path, found["download_url"])).body == data
    assert nobody.repo("GET", urljoin(path, found["shasums_url"])).body.decode() == (
        f"{shasum}  terraform-provider-aws_5.0.0_linux_amd64.zip\n"
    )
    assert answer(admin, "/public/v1/modules/a/vpc/aws/1.0.0/download") == {"location": git}
    path = "/public/v1/modules/a/vpc/aws/1.1.0/download"
    location, _, query = answer(admin, path)["location"].partition("//vpc-1.1.0/net")
    assert nobody.repo("GET", urljoin(path, location) + query).body == sources
    up.close()


def test_a_mirror_keeps_registries_apart(admin):
    """Both have the provider, with other content: the client names the one that it means."""
    places = [public("one"), public("two")]
    for i, (up, _) in enumerate(places):
        put_repo(admin, f"public{i}", "-proxy", remotes=[{"url": up.url}])
    put_repo(admin, "both", "-group", members=["public0", "public1"])
    for up, data in places:
        path = f"/both/mirror/127.0.0.1:{up.port}/hashicorp/aws/"
        assert answer(admin, path + "index.json") == {"versions": {"5.0.0": {}}}
        archive = answer(admin, path + "5.0.0.json")["archives"]["linux_amd64"]
        assert archive["hashes"] == ["zh:" + hashlib.sha256(data).hexdigest()]
        assert Client(admin.node).repo("GET", urljoin(path, archive["url"])).body == data
    for up, _ in places:
        up.close()


@pytest.mark.parametrize(
    "path, data, reason",
    [
        ("providers/acme/demo/1.0.0/linux", provider("demo", "1.0.0"), "not a valid platform"),
        ("providers/acme/demo/1.0/linux_amd64", provider("demo", "1.0"), "not a valid version"),
        ("providers/Acme/demo/1.0.0/linux_amd64", provider("demo", "1.0.0"), "lowercase"),
        (
            "providers/acme/demo/1.0.0/linux_amd64",
            provider("other", "1.0.0"),
            "no executable named terraform-provider-demo",
        ),
        ("providers/acme/demo/1.0.0/linux_amd64", b"nothing", "not a readable archive"),
        ("modules/acme/net/aws/1.0.0", module("", "folder/main.tf"), "no .tf file in its root folder"),
        ("modules/acme/net/aws/1.0.0", b"nothing", "a .tar.gz or .zip"),
        ("modules/acme/net/1.0.0", module(""), "modules/NAMESPACE/NAME/SYSTEM/VERSION"),
    ],
)
def test_bad_uploads_are_refused_with_the_reason(admin, path, data, reason):
    put_repo(admin, "bad")
    r = admin.repo("PUT", f"/bad/{path}", data)
    assert r.status == 400 and reason in r.body.decode(), r
