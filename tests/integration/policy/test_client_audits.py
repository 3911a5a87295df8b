# SPDX-License-Identifier: Apache-2.0
"""The audits of npm, pip-audit, uv, NuGet and Composer get this server's advisories beside upstream's."""

import gzip
import json
import pathlib
from urllib.parse import urlencode

import pytest

import php_kit
import pydist
from client_habits import HABITS
from npm_clients import Home
from npm_kit import api_token, publish
from nuget_kit import nupkg
from pantera import PASSWORD, USER, Client, import_file
from workstation import Workstation

BULK = "-/npm/v1/security/advisories/bulk"
MEDIUM = [{"type": "CVSS_V3", "score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:L/I:N/A:N"}]


def record(identifier, ecosystem, *names, **more):
    ranges = [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": "2.0.0"}]}]
    affected = [
        {"package": {"ecosystem": ecosystem, "name": name}, "ranges": ranges, "versions": ["1.0.0", "3.0.0"]}
        for name in names
    ]
    text = {"summary": "Reads any file", "modified": "2025-01-01T00:00:00Z", "severity": MEDIUM}
    return {"id": identifier, "affected": affected, **text, **more}


def announce(bench, *records):
    bench.admin.must("POST", "/advisory-imports", {"records": records})


def post(client, path, value, status=200):
    answer = client.repo("POST", path, json.dumps(value).encode(), {"Content-Type": "application/json"})
    assert answer.status == status, answer
    return answer.json() if status == 200 else None


def test_npm_gets_both_sources_and_nothing_about_hosted_names(bench):
    group, hosted = bench.group("npm")
    publish(bench.admin, "ours", "1.0.0", hosted)
    asked = {name: ["1.0.0"] for name in ("ours", "lib", "both", "evil")} | {"fixed": ["2.0.0"]}

    def severities(client=bench.admin):
        return {
            name: [a["severity"] for a in found]
            for name, found in post(client, f"/{group}/{BULK}", asked).items()
        }

    announce(bench, record("T-1", "npm", "ours", "lib", "both", "fixed", aliases=["GHSA-1"]))
    bench.admin.must("POST", "/block-imports", {"records": [record("MAL-1", "npm", "evil", "ours")]})
    theirs = {
        "error": "a text where npm expects a list",
        "both": [{"url": "https://up.example/GHSA-1", "severity": "high", "vulnerable_versions": "<2.0.0"}],
        "lib": [{"url": "https://up.example/GHSA-11", "severity": "low"}],
    }
    bench.up.files[BULK] = gzip.compress(json.dumps(theirs).encode())
    assert severities() == {"both": ["high"], "lib": ["low", "moderate"], "evil": ["critical"]}
    assert b"ours" not in bench.up.bodies[0]
    assert post(bench.admin, f"/{hosted}/{BULK}", asked) == {}

    bench.up.close()
    assert severities() == {"both": ["moderate"], "lib": ["moderate"], "evil": ["critical"]}
    bench.admin.put_role("part", {f"{group}/lib": ["read"]})
    bench.admin.put_user("reader", roles=["part"])
    assert severities(Client(bench.node, "reader", PASSWORD)) == {"lib": ["moderate"]}
    tree = {"dependencies": {"ours": {"version": "1.0.0", "dependencies": {"lib": {"version": "1.0.0"}}}}}
    (advisory,) = post(bench.admin, f"/{group}/-/npm/v1/security/audits", tree)["advisories"].values()
    assert advisory["findings"] == [{"version": "1.0.0", "paths": ["ours>lib"]}]


def test_the_query_routes_of_osv(bench, tmp_path):
    def query(name, version, ecosystem="PyPI"):
        return {"package": {"name": name, "ecosystem": ecosystem}, "version": version}

    admin, (group, hosted) = bench.admin, bench.group("pypi")
    wheel = pathlib.Path(pydist.wheel(tmp_path, "our_app", "1.0"))
    import_file(admin, "pypi", f"{hosted}/our-app/1.0/{wheel.name}", wheel.read_bytes())
    post(admin, f"/{group}/v1/query", query("a-lib", "1.0"), 404)
    announce(
        bench, record("T-2", "PyPI", "a-lib", "Our.App"), record("T-3", "PyPI", "a-lib", aliases=["T-2"])
    )
    (found,) = post(admin, f"/{group}/v1/query", query("A_Lib", "1.0"))["vulns"]
    assert (found["id"], found["aliases"]) == ("T-2", ["T-3"])
    assert admin.get(f"/{group}/v1/vulns/T-3").json() == found
    queries = [query("a-lib", "2.0"), query("Our_App", "1.0"), {"package": {"purl": "pkg:pypi/a-lib@3.0"}}]
    brief = {"vulns": [{"id": "T-2", "modified": found["modified"]}]}
    assert post(admin, f"/{group}/v1/querybatch", {"queries": queries}) == {"results": [{}, {}, brief]}
    admin.get(f"/{group}/v1/vulns/T-99", 404)
    for wrong in [], query("a-lib", "1.0", "npm"), query("a-lib", ""):
        post(admin, f"/{group}/v1/query", wrong, 400)
    post(admin, f"/{hosted}/v1/query", query("a-lib", "1.0"), 404)
    post(Client(bench.node), f"/{group}/v1/query", query("a-lib", "1.0"), 401)


def test_nuget_gets_one_page(bench):
    group, hosted = bench.group("nuget")
    import_file(
        bench.admin, "nuget", f"{hosted}/our.app/1.0.0/our.app.1.0.0.nupkg", nupkg("Our.App", "1.0.0")
    )
    resource = {"@type": "VulnerabilityInfo/6.7.0", "@id": f"{bench.up.url}/v.json"}
    bench.offer("index.json", {"version": "3.0.0", "resources": [resource]})
    bench.offer(
        "v.json", [{"@name": "a", "@id": f"{bench.up.url}/a.json", "@updated": "2025-01-01T00:00:00Z"}]
    )
    bench.offer("a.json", {"a.lib": [{"url": "https://up.example/1", "severity": 3, "versions": "[9.0.0]"}]})
    announce(bench, record("T-4", "NuGet", "A.Lib", "Our.App"))
    (page,) = bench.admin.get(f"/{group}/vulnerabilities/index.json").json()
    found = [
        (name, a["severity"], a["versions"])
        for name, entries in bench.follow(page["@id"]).json().items()
        for a in entries
    ]
    assert found == [("a.lib", 3, "[9.0.0]"), ("a.lib", 1, "(, 2.0.0)"), ("a.lib", 1, "[3.0.0, 3.0.0]")]


@pytest.mark.parametrize("upstream", ["api", "metadata", "down"])
def test_composer_keeps_what_upstream_says(bench, upstream):
    name, theirs = php_kit.NAME, [{"advisoryId": "UP-1"}]
    offer = {"metadata": True, "api-url": "/api" if upstream == "api" else None}
    bench.offer("packages.json", {"metadata-url": "/p/%package%.json", "security-advisories": offer})
    bench.offer(
        f"p/{name}.json", {"packages": {name: [php_kit.entry(bench, "1.0.0")]}, "security-advisories": theirs}
    )
    bench.offer("api", {"advisories": {name: theirs}})
    group, hosted = bench.group("php")
    bench.admin.put(f"/{hosted}/lib.zip?version=1.0.0", php_kit.package("ours/app"))
    announce(bench, record("T-5", "Packagist", name, "ours/app"))
    if upstream == "down":
        bench.up.close()
    form = urlencode([("packages[]", one) for one in ("ours/app", "no/such", name)]).encode()
    answer = bench.admin.repo("POST", f"/{group}/security-advisories.json", form)
    found = [a["advisoryId"] for entries in answer.json()["advisories"].values() for a in entries]
    assert found == (["T-5"] if upstream == "down" else ["UP-1", "T-5"])
    assert bool(answer.headers.get("pantera-warning")) == (upstream == "down")
    assert bench.asked("ours") == []


@pytest.mark.long
@pytest.mark.parametrize(
    "of_composer, of_nuget, is_added",
    [
        ("<1.5|>=1.5,<2.0|=3.0.0", ["(, 1.5.0)", "[1.5.0, 2.0.0)", "[3.0.0]"], False),
        ("<2.0.0", ["(, 2.0.0)"], True),
        ("<1.5.0|3.0.0", ["(, 1.5.0)", "[3.0.0]"], True),
    ],
)
def test_a_narrower_copy_of_upstream_hides_no_version(bench, of_composer, of_nuget, is_added):
    announce(bench, record("W-1", "Packagist", "wide/lib"), record("W-2", "NuGet", "wide"))
    bench.offer("packages.json", {"metadata-url": "/%package%", "security-advisories": {"api-url": "/api"}})
    bench.offer("api", {"advisories": {"wide/lib": [{"remoteId": "W-1", "affectedVersions": of_composer}]}})
    resource = {"@type": "VulnerabilityInfo/6.7.0", "@id": f"{bench.up.url}/v"}
    bench.offer("index.json", {"version": "3.0.0", "resources": [resource]})
    bench.offer("v", [{"@name": "a", "@id": f"{bench.up.url}/a", "@updated": "2025-01-01T00:00:00Z"}])
    theirs = [{"url": "https://up.example/W-2", "severity": 1, "versions": one} for one in of_nuget]
    bench.offer("a", {"wide": theirs})
    php = bench.admin.repo("POST", f"/{bench.proxy('php')}/security-advisories.json", b"packages[]=wide/lib")
    page = bench.admin.get(f"/{bench.proxy('nuget')}/vulnerabilities/all.json").json()
    announce(bench, record("W-2", "NuGet", withdrawn="2025-01-01T00:00:00Z"))  # the page has all packages
    assert [len(php.json()["advisories"]["wide/lib"]) > 1, page["wide"] != theirs] == [is_added] * 2


@pytest.mark.long
@pytest.mark.parametrize("version, count", [("1.2.0", 1), ("1.7.0", 2)])
def test_npm_gets_the_versions_that_upstream_leaves_out(bench, version, count):
    announce(bench, record("W-3", "npm", "wide"))
    proxy, audits = bench.proxy("npm"), "-/npm/v1/security/audits"
    theirs = {"url": "https://up.example/W-3", "module_name": "wide", "vulnerable_versions": "<1.5.0"}
    bench.offer(BULK, {"wide": [theirs]})
    bench.offer(audits, {"advisories": {"1": theirs}})
    assert len(post(bench.admin, f"/{proxy}/{BULK}", {"wide": ["1.0.0", version]})["wide"]) == count
    tree = {"dependencies": {"wide": {"version": "1.0.0", "dependencies": {"wide": {"version": version}}}}}
    assert len(post(bench.admin, f"/{proxy}/{audits}", tree)["advisories"]) == count


# --- the real clients: each installs, and audits after upstream has gone ---


def proxy_of_node(bench, node, kind):
    node.admin().must("PUT", "/repositories/public", {"repo": {"type": kind, "storage": "default"}})
    remote = {"url": f"http://127.0.0.1:{node.port}/public", "username": USER, "password": PASSWORD}
    return bench.repository(f"{kind}-proxy", remotes=[remote])


@pytest.mark.long
@pytest.mark.parametrize("client", ["npm", "pnpm"])
def test_npm_audit(bench, make_node, tmp_path, client):
    public = make_node()
    proxy = proxy_of_node(bench, public, "npm")
    publish(public.admin(), "real", "1.0.0", "public")
    home = Home(tmp_path / "home", f"http://127.0.0.1:{bench.node.port}/{proxy}", api_token(bench.admin))
    project = home.project(name="app", version="1.0.0", dependencies={"real": "1.0.0"})
    home.run(client, "install", cwd=project)
    public.stop()
    announce(bench, record("T-6", "npm", "real"))
    said = home.run(client, "audit", cwd=project, ok=False).said
    assert "Reads any file" in said
    assert "1 moderate" in said


@pytest.mark.long
def test_pip_audit_and_uv(bench, make_node, tmp_path):
    public = make_node()
    base = pydist.index(bench.node, proxy_of_node(bench, public, "pypi"), path="")
    wheel = pathlib.Path(pydist.wheel(tmp_path, "real", "1.0"))
    import_file(public.admin(), "pypi", f"public/real/1.0/{wheel.name}", wheel.read_bytes())
    (tmp_path / "pyproject.toml").write_text(
        '[project]\nname = "app"\nversion = "1"\ndependencies = ["real"]\n'
    )
    (tmp_path / "requirements.txt").write_text("real==1.0\n")
    tools, index = pydist.Tools(tmp_path), {"UV_DEFAULT_INDEX": f"{base}simple/"}
    tools.run("uv", "lock", **index)
    no_data = ["--service-format", "osv", "--service-url", pydist.index(public, "public", path="")]
    assert "404" in tools.run("uv", "audit", "--frozen", *no_data, status=1, **index)
    public.stop()
    announce(bench, record("T-7", "PyPI", "real"))
    by_uv = tools.run(
        "uv", "audit", "--frozen", "--service-format", "osv", "--service-url", base, status=1, **index
    )
    options = [
        "-s",
        "osv",
        "--osv-url",
        f"{base}v1/query",
        "--no-deps",
        "--disable-pip",
        "-r",
        "requirements.txt",
    ]
    for said in by_uv, pydist.Tools(tmp_path, "pip-audit").run("pip-audit", *options, status=1):
        assert "T-7" in said
        assert "2.0.0" in said


@pytest.mark.long
def test_dotnet_restore(bench, make_node, tmp_path):
    public, w = make_node(), Workstation(tmp_path / "home")
    source = f"http://127.0.0.1:{bench.node.port}/{proxy_of_node(bench, public, 'nuget')}/index.json"
    import_file(public.admin(), "nuget", "public/real/1.0.0/real.1.0.0.nupkg", nupkg("Real", "1.0.0"))
    HABITS["dotnet"].prepare(w)
    HABITS["dotnet"].project(w)
    sources = f'<packageSources><clear/><add key="p" value="{source}"/></packageSources>'
    w.write("nuget.config", f"<configuration>{sources}</configuration>")
    w.env["NuGetPackageSourceCredentials_p"] = f"Username={USER};Password={PASSWORD}"
    assert "NU190" not in w.run("dotnet add package Real --version 1.0.0")
    public.stop()
    announce(bench, record("T-8", "NuGet", "Real"))
    assert "NU1902" in w.run("dotnet nuget locals http-cache --clear; dotnet restore --force")


@pytest.mark.long
def test_composer_audit(bench, make_node, tmp_path):
    public = make_node()
    proxy = proxy_of_node(bench, public, "php")
    public.admin().put("/public/lib.zip?version=1.0.0", php_kit.package("real/lib"))
    composer = php_kit.Composer(tmp_path / "home", bench.node.port, proxy, USER, PASSWORD)
    composer.install(**{"real/lib": "1.0.0"})
    public.stop()
    announce(bench, record("T-9", "Packagist", "real/lib"))
    composer.run("clear-cache")  # it keeps packages.json, which announces the audit, for ten minutes
    assert "Reads any file" in composer.run("audit", ok=False)
