# SPDX-License-Identifier: Apache-2.0
"""NuGet: which uploads are refused, searches, vulnerability data, and bad entries of an upstream."""

import base64
import hashlib
import os
import shutil
import subprocess
import time

import pytest

from nuget_kit import Nuget, nuget_exe, nupkg  # noqa: F401

TOOL = '<packageTypes><packageType name="DotnetTool"/></packageTypes>'


def depends(version, package="Other"):
    return f'<dependencies><dependency id="{package}" version="{version}"/></dependencies>'


def push(bench, repo, package, version, more=""):
    bench.admin.put(f"/{repo}/package", nupkg(package, version, more=more))


def entries(bench, repo, package):
    (page,) = bench.admin.get(f"/{repo}/registrations/{package}/index.json").json()["items"]
    return {item["catalogEntry"]["version"]: item["catalogEntry"] for item in page["items"]}


def found(bench, repo, query):
    result = bench.admin.get(f"/{repo}/query?{query}").json()
    return result["totalHits"], [f"{p['id']} {p['version']}" for p in result["data"]]


def indexed(bench, repo, count):
    """The search index follows an upload a moment later."""
    deadline = time.monotonic() + 30
    while found(bench, repo, "")[0] != count:
        assert time.monotonic() < deadline
        time.sleep(0.02)


def offer_service(bench):
    resources = {
        "reg/": "RegistrationsBaseUrl/3.6.0",
        "find": "SearchQueryService",
        "weak": "VulnerabilityInfo/6.7.0",
    }
    listed = [{"@id": f"{bench.up.url}/{path}", "@type": kind} for path, kind in resources.items()]
    bench.offer("index.json", {"resources": listed})


def offer_package(bench, package, *versions):
    """`versions`: catalog entries."""
    offer_service(bench)
    items = []
    for entry in versions:
        path = f"files/{package}.{entry['version']}.nupkg"
        bench.up.files[path] = nupkg(package, entry["version"])
        items.append({"packageContent": f"{bench.up.url}/{path}", "catalogEntry": {"id": package, **entry}})
    bench.offer(f"reg/{package.lower()}/index.json", {"items": [{"items": items}]})


def offer_results(bench, packages):
    """For every query. `packages`: id → versions."""
    offer_service(bench)
    data = [
        {"id": name, "version": listed[-1], "versions": [{"version": v, "@id": "http://up"} for v in listed]}
        for name, listed in packages.items()
    ]
    bench.offer("results", {"totalHits": len(data), "data": data})
    files = bench.up.files
    bench.up.every = lambda h: h.answer(200, files["results" if h.path.startswith("/find?") else h.path[1:]])


@pytest.mark.parametrize(
    "version, more, reason",
    [
        ("1.0.1-ci.007", "", "not a valid NuGet version"),
        ("1.0.20260102150000", "", "not a valid NuGet version"),
        ("1.0.0-a..b", "", "not a valid NuGet version"),
        ("1.0.0+", "", "not a valid NuGet version"),
        ("1.0.0", depends("$version$"), "use a range"),
        ("1.0.0", depends("[1.0"), "use a range"),
        ("1.0.0", depends("[2.0,1.0]"), "use a range"),
        ("1.0.0", depends("1.0", ""), "has no id"),
        ("1.0.0", TOOL.replace("DotnetTool", "symbolsPackage"), "symbols"),
    ],
)
def test_what_clients_cannot_read_is_refused(bench, version, more, reason):
    r = bench.admin.repo("PUT", f"/{bench.repository('nuget')}/package", nupkg("Lib", version, more=more))
    assert r.status == 400 and reason in r.body.decode(), r


def test_the_whole_grammar_is_accepted(bench):
    repo = bench.repository("nuget")
    ranges = ["", "1.0", "[1.0]", "(, 2.0]", "[1.0.0-rc.1, )", "(, )", "1.*", "[1.0.0-*, 2.0)", "*"]
    for i, text in enumerate(ranges):
        push(bench, repo, "Lib", f"01.2147483647.3.{i}-0.007a.B-+build.007", depends(text))
    listed = entries(bench, repo, "lib").values()
    assert [entry["dependencyGroups"][0]["dependencies"][0]["range"] for entry in listed] == ranges


@pytest.mark.parametrize(
    "name, package, version, status",
    [
        ("Lib.1.0.0.symbols.nupkg", "Lib", "1.0.0", 400),
        ("lib.1.0.0-rc.Symbols.NUPKG", "Lib", "1.0.0-rc", 400),
        ("Lib.1.0.0-rc.symbols.nupkg", "Lib", "1.0.0-rc.symbols", 201),
        ("Debug.Symbols.nupkg", "Debug.Symbols", "1.0.0", 201),
    ],
)
def test_imported_symbols_do_not_become_the_library(bench, name, package, version, status):
    headers = {"X-Pantera-Repo-Type": "nuget", "X-Pantera-Idempotency-Key": name}
    r = bench.admin.repo(
        "PUT", f"/.import/{bench.repository('nuget')}/{name}", nupkg(package, version), headers
    )
    assert r.status == status, r


def test_a_license_file_is_not_an_expression(bench):
    repo = bench.repository("nuget")
    push(bench, repo, "Lib", "1.0.0", '<license type="file">LICENSE.txt</license>')
    push(bench, repo, "Lib", "2.0.0", '<license type="expression">MIT</license>')
    assert [entry.get("licenseExpression") for entry in entries(bench, repo, "lib").values()] == [None, "MIT"]


def test_each_version_has_a_leaf(bench):
    group, hosted = bench.group("nuget")
    push(bench, hosted, "Lib", "1.0.0-RC.1+b")
    offer_package(bench, "Service", {"version": "2.0"})  # the name of our copy of the service index
    for package in ("lib", "service"):
        (entry,) = entries(bench, group, package).values()
        leaf = bench.follow(entry["@id"]).json()
        assert leaf["listed"] and bench.follow(leaf["packageContent"]).body.startswith(b"PK")
    bench.admin.get(f"/{group}/registrations/lib/3.0.0.json", 404)


def test_a_bad_entry_of_upstream_harms_only_itself(bench):
    groups = [
        {"dependencies": [{"id": "A", "range": "$version$"}, {"id": "B", "range": "1"}, {"range": "1.0"}]}
    ]
    wrong = {"packageHash": base64.b64encode(hashlib.sha512(b"other").digest()).decode()}
    offer_package(
        bench,
        "Lib",
        {"version": "1.0.0", "dependencyGroups": groups, "description": "half of an emoji: \ud83d"},
        {"version": "1.0.1-ci.007"},
        {"version": "latest"},
        {"version": "2.0.0", "packageHashAlgorithm": "SHA512", **wrong},
    )
    proxy = bench.proxy("nuget", "/index.json")  # the URL that upstream publishes
    listed = entries(bench, proxy, "lib")
    assert list(listed) == ["1.0.0", "2.0.0"]
    assert listed["1.0.0"]["dependencyGroups"][0]["dependencies"] == [
        {"id": "A"},
        {"id": "B", "range": "1.0.0"},
    ]
    r = bench.admin.get(f"/{proxy}/content/lib/index.json")
    assert r.json()["versions"] == list(listed) and r.headers["X-Pantera-Left-Out"] == "latest, 1.0.1-ci.007"
    bench.admin.get(f"/{proxy}/content/lib/2.0.0/lib.2.0.0.nupkg", 502)


def test_a_cached_package_keeps_its_bytes_after_its_removal_while_its_upstream_fails(bench):
    offer_package(bench, "Lib", {"version": "1.0.0"})
    proxy, hosted = bench.proxy("nuget"), bench.repository("nuget")
    push(bench, hosted, "Lib", "1.0.0", depends("2.0"))
    group = bench.repository("nuget-group", members=[proxy, hosted], order="listed", allow_upstream=["*"])
    resources = bench.admin.get(f"/{group}/index.json").json()["resources"]
    folder = next(r["@id"] for r in resources if r["@type"] == "PackageBaseAddress/3.0.0").rstrip("/")
    theirs = bench.follow(f"{folder}/lib/1.0.0/lib.1.0.0.nupkg")
    bench.admin.must("GET", f"/repositories/{proxy}/tree")  # waits until the file is stored
    for path in [path for path in bench.up.files if "lib" in path.lower()]:
        del bench.up.files[path]
    bench.follow(f"{folder}/lib/index.json")
    bench.up.every = bench.up.status(500)
    again = bench.follow(f"{folder}/lib/1.0.0/lib.1.0.0.nupkg")
    assert (theirs.status, again.status) == (200, 200) and again.body == theirs.body


def test_an_unreadable_page_is_an_error(bench):
    offer_service(bench)
    bench.offer("reg/lib/index.json", {"items": [{"@id": f"{bench.up.url}/page"}]})
    bench.up.files["page"] = b"<html>"
    bench.admin.get(f"/{bench.proxy('nuget')}/content/lib/index.json", 502)


def test_a_search_understands_its_filters(bench):
    repo = bench.repository("nuget")
    assert found(bench, repo, "q=") == (0, [])
    push(bench, repo, "A.Gone", "1.0.0")
    for version in ("1.2.3", "1.2.4-alpha", "1.2.5-alpha.1"):
        push(bench, repo, "Web.Client", version, "<tags>http rest</tags><title>The web client</title>")
    push(bench, repo, "Web.Client.Tool", "1.0.0", TOOL)
    push(bench, repo, "Zip", "0.1.0-beta")
    assert bench.admin.repo("DELETE", f"/{repo}/package/A.Gone/1.0.0").status == 204
    indexed(bench, repo, 3)
    tool, newest = "Web.Client.Tool 1.0.0", "Web.Client 1.2.5-alpha.1"
    for query, wanted in {
        "prerelease=false": (2, ["Web.Client 1.2.3", tool]),
        "q=rest&prerelease=true": (1, ["Web.Client 1.2.4-alpha"]),
        "q=rest&prerelease=true&semVerLevel=2.0.0": (1, [newest]),
        "packageType=dotnettool": (1, [tool]),
        "q=PackageId:web.client": (1, [newest]),
        "q=tags:http": (1, [newest]),
        "q=title:%22web%20client%22": (1, [newest]),
        "q=tags:zip": (0, []),
        "skip=1&take=1": (3, [tool]),
    }.items():
        assert found(bench, repo, query) == wanted, query
    bench.block(format="nuget", package="Web.Client", versions=">1.2.3")
    assert found(bench, repo, "q=http") == (1, ["Web.Client 1.2.3"])


def test_a_search_joins_hosted_packages_and_upstream(bench):
    group, hosted = bench.group("nuget", deny_upstream=["secret.*"])
    push(bench, hosted, "Corp.Lib", "1.0.0")
    indexed(bench, hosted, 1)
    theirs = {
        "Corp.Lib": ["9.0.0"],
        "Secret.Lib": ["1.0.0"],
        "Up.Lib": ["1.0.0", "2.0.0"],
        "Z.Lib": ["1.0.0"],
    }
    offer_results(bench, {**theirs, "not a valid NuGet package ID": ["1.0.0"], "Bad.Lib": ["latest"]})
    every = ["Corp.Lib 1.0.0", "Up.Lib 2.0.0", "Z.Lib 1.0.0"]
    assert found(bench, group, "q=lib") == (3, every)
    assert [found(bench, group, f"q=lib&skip={i}&take=1")[1] for i in range(3)] == [[name] for name in every]
    assert found(bench, bench.proxy("nuget"), "q=lib")[0] == 4
    for query in ("q=Corp.Lib", "q=packageid:corp.lib", "q=lib+%22CORP.LIB%22"):
        assert found(bench, group, query) == (1, ["Corp.Lib 1.0.0"])
    assert found(bench, group, "q=Secret.Lib") == (0, [])
    assert not bench.asked("corp") + bench.asked("secret")
    bench.block(format="nuget", package="up.lib", versions="2.0.0")
    result = bench.admin.get(f"/{group}/query?q=lib")
    assert result.json()["data"][1]["version"] == "1.0.0" and b"http://up" not in result.body
    bench.block(upstream=bench.up.url)
    assert b"steals tokens" in bench.admin.get(f"/{group}/query?q=further", 403).body
    assert not bench.asked("further")


def advisories(bench, repo):
    """What a restore gets, or None if the repository offers no such resource."""
    resources = bench.admin.get(f"/{repo}/index.json").json()["resources"]
    for resource in resources:
        if resource["@type"] == "VulnerabilityInfo/6.7.0":
            (page,) = bench.follow(resource["@id"]).json()
            return bench.follow(page["@id"]).json()
    return None


def test_vulnerabilities_come_from_upstream(bench):
    group, hosted = bench.group("nuget")
    assert advisories(bench, hosted) is None
    bench.offer("index.json", {"resources": []})
    bench.admin.get(f"/{group}/index.json")
    assert not bench.asked("index.json")  # A push must not wait for an upstream that has never answered.
    assert advisories(bench, group) == {}
    assert advisories(bench, group) is None
    bench.offer("index.json", {"version": "3.0.0"})
    assert advisories(bench, group) is not None
    offer_service(bench)
    old, new = (
        {"url": f"https://advisory.example/{n}", "severity": n, "versions": "(, 2.0.0)"} for n in (1, 2)
    )
    bench.offer("base", {"lib": [old, {**old, "versions": "<2"}]})
    for day, update, wanted in ((1, [], [old]), (2, {"lib": [old, new]}, [old, new])):
        pages = [{"@name": n, "@id": n, "@updated": f"2026-01-0{day}T00:00:00Z"} for n in ("base", "update")]
        bench.offer("weak", pages)
        bench.offer("update", update)
        assert advisories(bench, group) == {"lib": wanted}
    for invalid in (b"<html>", b"[broken]"):
        bench.up.files["weak"] = invalid
        assert advisories(bench, group) == {"lib": [old, new]}  # This is an outage.
    bench.up.files["weak"] = b"{}"
    bench.admin.get(f"/{group}/vulnerabilities/index.json", 502)


@pytest.mark.long
def test_nuget_installs_the_newest_allowed_version(bench, nuget_exe, tmp_path):  # noqa: F811
    """Upstream also has entries that the client could not parse."""
    groups = [{"dependencies": [{"id": "Other", "range": "$version$"}]}]
    versions = [{"version": "0.9.0", "dependencyGroups": groups}, {"version": "1.0.1-ci.007"}]
    offer_package(bench, "Lib", *versions, {"version": "1.0.0"}, {"version": "1.1.0"})
    offer_results(bench, {"Lib": ["1.0.0", "1.1.0"]})
    token = bench.admin.must("POST", "/auth/token/generate", {"label": "nuget"})["token"]
    nuget = Nuget(nuget_exe, tmp_path, bench.node, bench.group("nuget")[0], token)
    nuget.run("install", "Lib", "-OutputDirectory", "before")
    assert os.listdir(tmp_path / "before") == ["Lib.1.1.0"]
    bench.block(format="nuget", package="Lib", versions="1.1.0")
    # The client's cache still lists the version, so it asks for the file and shows the refusal.
    shutil.rmtree(tmp_path / ".nuget/packages")

    def run_with_cache(*args):
        command = [*nuget.command, *args, "-NonInteractive"]
        r = subprocess.run(command, cwd=tmp_path, env=nuget.env, capture_output=True, text=True, check=False)
        return r.stdout + r.stderr

    assert "steals tokens" in run_with_cache("install", "Lib", "-OutputDirectory", "warm")
    nuget.run("install", "Lib", "-OutputDirectory", "after")
    assert os.listdir(tmp_path / "after") == ["Lib.1.0.0"]
    assert "Lib | 1.0.0" in run_with_cache("search", "lib")
