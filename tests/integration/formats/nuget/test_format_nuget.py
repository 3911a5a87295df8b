# SPDX-License-Identifier: Apache-2.0
"""NuGet packages, with the real NuGet.exe (on mono) as their client."""

import json
import os

import pytest

from pantera import import_file
from upstream import Upstream
from nuget_kit import Nuget, nuget_exe, nupkg  # noqa: F401 (fixtures)


def put_repo(client, name="packages", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"nuget{suffix}", **keys}})


DEPENDS = (
    '<dependencies><group targetFramework="net45"><dependency id="Pantera.Lib" version="[1.0.0, )"/></group>'
    "</dependencies>"
)


def publish_packages(site, nuget_exe, tmp_path):
    """Makes a hosted repository, a proxy of it and a group of both. Returns the client that has pushed, and
    its token."""
    admin = site.admin()
    token = admin.must("POST", "/auth/token/generate", {"label": "nuget"})["token"]
    put_repo(admin)
    put_repo(
        admin, "mirror", "-proxy", remotes=[{"url": f"http://127.0.0.1:{site.port}/packages", "token": token}]
    )
    put_repo(admin, "all", "-group", members=["mirror", "packages"])
    nuget = Nuget(nuget_exe, tmp_path, site, "packages", token)
    nuget.push("Pantera.Lib", "1.0.0")
    nuget.push("Pantera.App", "2.0.0-beta.1", DEPENDS)
    return nuget, token


def assert_installs(site, nuget_exe, tmp_path, repo, token):
    os.makedirs(tmp_path / repo)
    client = Nuget(nuget_exe, tmp_path / repo, site, repo, token)
    client.run("install", "Pantera.App", "-Prerelease", "-Framework", "net45", "-OutputDirectory", "out")
    with open(tmp_path / repo / "out/Pantera.Lib.1.0.0/Pantera.Lib.1.0.0.nupkg", "rb") as f:
        assert f.read() == nupkg("Pantera.Lib", "1.0.0")


def test_nuget_pushes_and_installs(make_site, nuget_exe, tmp_path):
    site = make_site()
    _, token = publish_packages(site, nuget_exe, tmp_path)
    assert_installs(site, nuget_exe, tmp_path, "all", token)


@pytest.mark.long
def test_nuget_installs_deletes_and_shows_refusals(make_site, nuget_exe, tmp_path):
    site = make_site()
    admin = site.admin()
    nuget, token = publish_packages(site, nuget_exe, tmp_path)
    assert "409" in nuget.push("Pantera.Lib", "1.0.0", content="other", ok=False)
    for repo in ("packages", "mirror"):
        assert_installs(site, nuget_exe, tmp_path, repo, token)
    found = admin.repo("GET", "/packages/query?q=lib&take=5").json()
    assert [p["id"] for p in found["data"]] == ["Pantera.Lib"] and found["totalHits"] == 1
    nuget.run("delete", "Pantera.Lib", "1.0.0", token, "-Source", nuget.url)
    item = admin.repo("GET", "/packages/registrations/pantera.lib/index.json").json()["items"][0]["items"][0]
    assert not item["catalogEntry"]["listed"]
    assert admin.repo("GET", "/packages/content/pantera.lib/1.0.0/pantera.lib.1.0.0.nupkg").status == 200
    _, token = site.stranger("packages", "read")
    reader = Nuget(nuget_exe, tmp_path, site, "packages", token, "stranger")
    assert "no permission to write" in reader.push("Pantera.Lib", "3.0.0", ok=False)


def test_nuget_installs_an_older_version_during_a_cooldown(make_node, nuget_exe, tmp_path):
    node = make_node()
    admin = node.admin()
    token = admin.must("POST", "/auth/token/generate", {"label": "nuget"})["token"]
    put_repo(admin)
    remotes = [{"url": f"http://127.0.0.1:{node.port}/packages", "token": token}]
    put_repo(admin, "mirror", "-proxy", remotes=remotes, cooldown={"duration": "P7D"})
    for version, created_ms in (("1.0.0", 1577934245000), ("1.1.0", None)):
        import_file(admin, "nuget", "packages/any/name.nupkg", nupkg("Pantera.Lib", version), created_ms)
    Nuget(nuget_exe, tmp_path, node, "mirror", token).run("install", "Pantera.Lib", "-OutputDirectory", "out")
    assert os.listdir(tmp_path / "out") == ["Pantera.Lib.1.0.0"]
    young = admin.repo("GET", "/mirror/content/pantera.lib/1.1.0/pantera.lib.1.1.0.nupkg")
    assert young.status == 403 and b"blocked" in young.body, young


def test_upstream_splits_its_index_into_pages(make_node):
    """Packages with many versions have pages that are documents of their own, on another path."""
    admin, up = make_node().admin(), Upstream()

    def item(n):
        return {
            "packageContent": f"{up.url}/files/lib/1.0.{n}/lib.1.0.{n}.nupkg",
            "catalogEntry": {"id": "Lib", "version": f"1.0.{n}", "published": "2020-01-01T00:00:00Z"},
        }

    def publish(*pages):
        up.files["deep/lib/index.json"] = json.dumps(
            {
                "items": [
                    {"@id": f"{up.url}/pages/{i}", "commitTimeStamp": f"{len(page)}"}
                    for i, page in enumerate(pages)
                ]
            }
        ).encode()
        for i, page in enumerate(pages):
            up.files[f"pages/{i}"] = json.dumps({"items": [item(n) for n in page]}).encode()

    up.files["v3/index.json"] = json.dumps(
        {"resources": [{"@id": f"{up.url}/deep/", "@type": "RegistrationsBaseUrl/3.6.0"}]}
    ).encode()
    up.files["files/lib/1.0.70/lib.1.0.70.nupkg"] = b"PK\5\6 seventy"
    put_repo(admin, "mirror", "-proxy", remotes=[{"url": f"{up.url}/v3"}], cache={"metadata": {"ttl": "0s"}})
    for last in (100, 130):  # a page with the same URL gets more versions
        publish(range(64), range(64, last))
        versions = admin.repo("GET", "/mirror/content/lib/index.json").json()["versions"]
        assert versions == [f"1.0.{n}" for n in range(last)]
    assert admin.repo("GET", "/mirror/content/lib/1.0.70/lib.1.0.70.nupkg").body == b"PK\5\6 seventy"
    del up.files["pages/1"]
    publish(range(64), range(64, 131))
    up.faults["pages/1"] = up.status(404)
    assert admin.repo("GET", "/mirror/content/lib/index.json").status == 502  # never a part of the versions
    up.close()
