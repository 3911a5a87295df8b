# SPDX-License-Identifier: Apache-2.0
"""Modules as other registries name and pack them, and archives that clients could not use."""

import gzip
import hashlib
import io
import json
import lzma
import zipfile
from contextlib import closing
from urllib.parse import urljoin

import pytest

from format_bench import Bench
from pantera import Client
from terraform_kit import Tofu, _front, _tofu, module, provider, public, push, token_of

__all__ = ["_front", "_tofu"]  # fixtures


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("terraform")


def zipped(*names):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name in names:
            archive.writestr(zipfile.ZipInfo(name), "")
    return data.getvalue()


def offer(up, locations, name="up/net/aws"):
    """`locations`: by version, as the list of versions spells it."""
    up.files[".well-known/terraform.json"] = b'{"modules.v1": "/m/"}'
    versions = [{"version": version} for version in locations]
    up.files[f"m/{name}/versions"] = json.dumps({"modules": [{"versions": versions}]}).encode()
    for version, location in locations.items():
        asked = ".".join([*version.lstrip("v").split("."), "0", "0"][:3])  # as clients ask
        up.files[f"m/{name}/{asked}/download"] = json.dumps({"location": location}).encode()


def versions_of(place, repo, name="up/net/aws"):
    return [
        v["version"] for v in place.get(repo, f"v1/modules/{name}/versions").json()["modules"][0]["versions"]
    ]


def download(place, version="1.0.0", name="up/net/aws"):
    """The path that a client gets from the group, and the answer to it without credentials."""
    path = f"v1/modules/{name}/{version}/download"
    url = urljoin(f"/{place.group}/{path}", place.get(place.group, path).json()["location"])
    return url.split("?")[0], Client(place.admin.node).repo("GET", url)


def test_versions_of_modules_have_one_spelling(place):
    offer(place.up, dict.fromkeys(["v1.0.0", "1.0.0", "v1.1", "2", "v3.0.0-rc1", "main"], "/a.tar.gz"))
    place.up.files["a.tar.gz"] = module("")
    assert versions_of(place, place.group) == ["1.0.0", "1.1.0", "2.0.0", "3.0.0-rc1"]
    assert download(place, "1.1.0")[1].body == download(place, "v1.1.0")[1].body == module("")
    place.block("modules/up/net/aws", "1.1.0")
    assert "1.1.0" not in versions_of(place, place.proxy)
    place.get(place.proxy, "modules/up/net/aws/v1.1/net-aws-1.1.0.tar.gz", 403)
    push(place.admin, f"/{place.hosted}/modules/our/net/aws/v1.2.0", module(""))
    assert versions_of(place, place.hosted, "our/net/aws") == ["1.2.0"]


@pytest.mark.parametrize(
    "location, asked, suffix",
    [
        ("/blob/1?archive=zip", "blob/1", ".zip"),
        ("/a.zip.d/1?sig=a%2Fb&archive=tgz&x=1", "a.zip.d/1?sig=a%2Fb&x=1", ".tar.gz"),
        ("/m.zip?archive=tar.gz&checksum=sha256:SUM", "m.zip", ".tar.gz"),
        ("./m.tar.xz", "m/up/net/aws/1.0.0/m.tar.xz", ".tar.xz"),
        ("../m.tar.bz2?name=x.zip", "m/up/net/aws/m.tar.bz2?name=x.zip", ".tar.bz2"),
    ],
)
def test_an_archive_keeps_its_type_and_upstream_gets_no_options(place, location, asked, suffix):
    offer(place.up, {"1.0.0": location.replace("SUM", hashlib.sha256(b"archive").hexdigest())})
    place.up.files[asked] = b"archive"
    path, answer = download(place)
    assert path.endswith("/net-aws-1.0.0" + suffix) and answer.body == b"archive", answer


def test_the_checksum_in_an_address_is_checked(place):
    offer(place.up, {"1.0.0": "/m.zip?checksum=md5:" + hashlib.md5(b"right").hexdigest()})
    place.up.files["m.zip"] = b"wrong"
    assert place.admin.is_withheld(f"/{place.group}/modules/up/net/aws/1.0.0/net-aws-1.0.0.zip")
    place.up.files["m.zip"] = b"right"
    assert download(place)[1].body == b"right"


def test_a_relative_address_that_is_no_archive_points_at_upstream(place):
    offer(place.up, {"1.0.0": "/page//net?x=1"})
    answer = place.get(place.proxy, "v1/modules/up/net/aws/1.0.0/download")
    assert answer.json() == {"location": f"{place.up.url}/page//net?x=1"}


@pytest.mark.parametrize(
    "hosted, asked", [("acme/net/aws", "Acme/net/aws"), ("Acme/Net/aws", "acme/net/aws")]
)
def test_a_hosted_module_answers_for_every_case(place, hosted, asked):
    offer(place.up, {"9.0.0": "/a.tar.gz"}, asked)
    push(place.admin, f"/{place.hosted}/modules/{hosted}/1.0.0", module("one"))
    push(place.admin, f"/{place.hosted}/modules/{asked}/1.0.0", module("other"), 409)
    push(place.admin, f"/{place.hosted}/modules/{asked}/1.1.0", module("two"))
    assert (
        versions_of(place, place.group, asked)
        == versions_of(place, place.group, hosted)
        == ["1.0.0", "1.1.0"]
    )
    assert download(place, name=asked)[1].body == module("one")
    place.admin.must("DELETE", f"/repositories/{place.hosted}/packages", {"path": f"modules/{hosted}"})
    place.get(place.group, f"v1/modules/{asked}/versions", 404)
    assert not place.up.count()


def test_a_bad_entry_of_upstream_harms_only_itself(place):
    up, _ = public("x")
    platforms = [
        {"os": "linux", "arch": "amd64"},
        {"os": "plan9", "arch": "arm"},
    ]  # the second has no archive
    up.files["v1/providers/hashicorp/aws/versions"] = json.dumps(
        {
            "versions": [
                {"version": "4.0.0", "protocols": "5.0", "platforms": platforms},
                {"version": "5.0.0", "protocols": ["5.0"], "platforms": platforms},
            ]
        }
    ).encode()
    place.up.files.update(up.files)
    up.close()
    versions = place.get(place.proxy, "v1/providers/hashicorp/aws/versions").json()["versions"]
    assert [version.get("protocols") for version in versions] == [None, ["5.0"]]
    place.get(place.proxy, "v1/providers/hashicorp/aws/5.0.0/download/linux/amd64")
    place.get(place.proxy, "v1/providers/hashicorp/aws/5.0.0/download/plan9/arm", 404)


def test_archives_that_clients_could_not_use_are_refused(place):
    platform = "providers/acme/demo/1.0.0/linux_amd64"
    for path, data, reason in [
        (platform, zipped("terraform-provider-demo_1.0.0/terraform-provider-demo"), "no executable"),
        (platform, zipped("terraform-provider-demolition"), "no executable"),
        (platform, zipped("terraform-provider-demo", "../x"), "'..'"),
        (platform + "?protocols=five", provider("demo", "1.0.0"), "'protocols' must be"),
        ("modules/acme/net/aws/1.0.0", zipped("main.tf", "a/../../x"), "'..'"),
    ]:
        assert reason in push(place.admin, f"/{place.hosted}/{path}", data, 400).body.decode()
    push(
        place.admin,
        f"/{place.hosted}/{platform}?protocols=5.0,6",
        zipped("terraform-provider-demo.exe", "a..b"),
    )


@pytest.mark.long
def test_tofu_unpacks_upstreams_modules_and_avoids_blocked_versions(make_site, tofu, front, tmp_path):
    site = make_site(config={"base_url": f"https://{front.host}"})
    front.ports = [site.port]
    with closing(Bench(site, site.admin())) as bench:
        place = bench.repositories("terraform")
        place.configure_group(host=front.host)
        offer(place.up, {"v1.0.0": "/blob?archive=zip", "v1.1.0": "/m.tar.xz"})
        place.up.files.update(
            {"blob": zipped("main.tf"), "m.tar.xz": lzma.compress(gzip.decompress(module("")))}
        )
        for version in "1.0.0", "1.1.0":
            push(
                place.admin,
                f"/{place.hosted}/providers/acme/demo/{version}/linux_amd64",
                provider("demo", version),
            )
        client = Tofu(tofu, tmp_path / "tofu", front, token_of(place.admin))
        for version in "1.1.0", "1.0.0":
            said = client.init(
                [(f"{front.host}/acme/demo", "~> 1.0")], [f"{front.host}/up/net/aws"], options=["-upgrade"]
            )
            assert f"up/net/aws {version}" in said and client.lock()[f"{front.host}/acme/demo"][0] == version
            for name in ("providers/acme/demo", "modules/up/net/aws") if version == "1.1.0" else ():
                place.block(name, version)
