# SPDX-License-Identifier: Apache-2.0
"""Old or missing advisories give a warning that the user sees, and the build goes on."""

import time

import pytest

import php_kit
from client_habits import Dotnet
from download_record import affected
from nuget_kit import nupkg
from osv_feeds import osv_record, osv_zip
from pantera import PASSWORD, USER, import_file, wait_until
from workstation import Workstation

pytestmark = pytest.mark.long
WARNING = "audits may miss recent advisories"
UNCHECKED = "advisories were not checked"


def follow(bench, name, ecosystem, **more):
    bench.up.files[name] = osv_zip([osv_record(name, "other/lib", ecosystem=ecosystem, **more)])
    url = f"{bench.up.url}/{name}"
    bench.admin.must("PUT", "/settings/advisories", {"sources": [url]})

    def is_read():
        sources = bench.admin.must("GET", "/advisory-sources")["items"]
        return any(source["name"] == url and source["updated"] for source in sources)

    wait_until("the source", is_read)


def test_composer_and_affected_warn_of_a_frozen_mirror(bench, tmp_path):
    group, hosted = bench.group("php")
    bench.admin.put(f"/{hosted}/lib.zip?version=1.0.0", php_kit.package("real/lib"))
    follow(bench, "OLD-1", "Packagist")
    composer = php_kit.Composer(tmp_path / "home", bench.node.port, group, USER, PASSWORD)
    composer.install(**{"real/lib": "1.0.0"})
    composer.run("clear-cache")
    assert WARNING in composer.run("audit")
    assert "no advisories newer than 2024-01-01" in str(affected(bench.admin, "OLD-1")["unchecked"])
    assert "warning" not in bench.admin.get(f"/{hosted}/packages.json").json()
    follow(bench, "NEW-1", "Packagist", modified=time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime()))
    assert "warning" not in bench.admin.get(f"/{group}/packages.json").json()
    assert "no advisories newer than" not in str(affected(bench.admin, "OLD-1")["unchecked"])


def dotnet_project(bench, folder, dotnet, sections=("packageSources",)):
    """The project needs a hosted package of a group whose upstream has no advisories."""
    (group, hosted), w = bench.group("nuget"), Workstation(folder)
    bench.offer("index.json", {"version": "3.0.0", "resources": []})
    import_file(bench.admin, "nuget", f"{hosted}/real/1.0.0/real.1.0.0.nupkg", nupkg("Real", "1.0.0"))
    dotnet.prepare(w)
    dotnet.project(w)
    url = f"http://127.0.0.1:{bench.node.port}/{group}/index.json"
    source = f'<clear/><add key="p" value="{url}" allowInsecureConnections="true"/>'
    listed = "".join(f"<{section}>{source}</{section}>" for section in sections)
    w.write("nuget.config", f"<configuration>{listed}</configuration>")
    w.env["NuGetPackageSourceCredentials_p"] = f"Username={USER};Password={PASSWORD}"
    w.run("dotnet add package Real --version 1.0.0 --no-restore")
    return w


def test_dotnet_warns_and_restores(bench, tmp_path):
    follow(bench, "OLD-2", "NuGet")
    w = dotnet_project(bench, tmp_path / "home", Dotnet())
    assert WARNING in w.run("dotnet restore -p:TreatWarningsAsErrors=true")


@pytest.fixture
def new_bench(make_bench):
    """Its node has never had advisories."""
    return make_bench()


def import_record(bench, name, ecosystem):
    record = osv_record(name, "other.lib" if ecosystem == "NuGet" else "other/lib", ecosystem=ecosystem)
    bench.admin.must("POST", "/advisory-imports", {"records": [record]})


def test_composer_warns_without_any_advisories(new_bench, tmp_path):
    bench, root = new_bench, {"metadata-url": "/p/%package%.json"}
    group, hosted = bench.group("php")
    bench.offer("packages.json", root)
    bench.admin.put(f"/{hosted}/lib.zip?version=1.0.0", php_kit.package("real/lib"))
    composer = php_kit.Composer(tmp_path / "home", bench.node.port, group, USER, PASSWORD)
    composer.install(**{"real/lib": "1.0.0"})
    composer.run("clear-cache")
    assert UNCHECKED in composer.run("audit")

    def warning(repo):
        return bench.admin.get(f"/{repo}/packages.json").json().get("warning", "")

    # From 2.10.2 on, Composer prints this one, also while it has the root in its cache.
    api = bench.admin.get(f"/{group}/packages.json").json()["security-advisories"]["api-url"]
    answer = bench.admin.repo("POST", api[api.index(f"/{group}/"):], b"packages[]=other/lib")
    assert UNCHECKED in answer.json()["warning"]
    assert not warning(hosted)
    for offer in ({"api-url": "/api"}, {"metadata": True}):
        bench.offer("packages.json", root | {"security-advisories": offer})
        assert not warning(group)
    bench.offer("packages.json", root)
    import_record(bench, "MAL-2025-1", "Packagist")
    assert UNCHECKED in warning(group)
    import_record(bench, "T-1", "Packagist")
    assert not warning(group)


@pytest.mark.parametrize("status", [403, 404, 500])
@pytest.mark.parametrize("path, offer", [("packages.json", {"api-url": "/api"}), ("api", {"api-url": "/api"}),
                                         ("p/some/lib.json", {"metadata": True})])
def test_composer_learns_that_a_source_stands_in_for_upstream(bench, path, offer, status):
    """An API that upstream has announced cannot be absent. An audit never takes a 403 for an absence."""
    import_record(bench, "T-3", "Packagist")
    bench.offer("packages.json", {"metadata-url": "/p/%package%.json", "security-advisories": offer})
    bench.up.faults[path] = bench.up.status(status)
    for repo in bench.proxy("php"), bench.group("php")[0]:
        answer = bench.admin.repo("POST", f"/{repo}/security-advisories.json", b"packages[]=some/lib")
        is_absent = status == 404 and path != "api"
        assert ("did not respond" in answer.json().get("warning", "")) != is_absent, (repo, answer)


def test_dotnet_learns_that_its_audit_source_has_no_data(new_bench, tmp_path):
    """The SDK 8 of the other tests does not know `auditSources`."""
    restore_anew = "dotnet nuget locals http-cache --clear && dotnet restore --force"
    strict = dotnet_project(new_bench, tmp_path / "a", Dotnet(sdk=10))
    strict.run(f"dotnet restore -warnaserror && {restore_anew} -warnaserror")
    w = dotnet_project(new_bench, tmp_path / "b", Dotnet(sdk=10), ("packageSources", "auditSources"))
    assert "NU1905" in w.run(f"dotnet restore && {restore_anew}")
    import_record(new_bench, "MAL-2025-2", "NuGet")
    strict.run(f"{restore_anew} -warnaserror")
    import_record(new_bench, "T-2", "NuGet")
    assert "warning" not in w.run(restore_anew).lower()
