# SPDX-License-Identifier: Apache-2.0
"""Old advisories give a warning that the user sees, and the build goes on."""

import time

import pytest

import php_kit
from client_habits import HABITS
from download_record import affected
from format_bench import bench_fixture, shared_node
from nuget_kit import nupkg
from osv_feeds import osv_record, osv_zip
from pantera import PASSWORD, USER, import_file, wait_until
from workstation import Workstation

__all__ = ["bench_fixture", "shared_node"]
pytestmark = pytest.mark.long
WARNING = "audits may miss recent advisories"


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
    assert "no record after 2024-01-01" in str(affected(bench.admin, "OLD-1")["unchecked"])
    assert "warning" not in bench.admin.get(f"/{hosted}/packages.json").json()
    follow(bench, "NEW-1", "Packagist", modified=time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime()))
    assert "warning" not in bench.admin.get(f"/{group}/packages.json").json()
    assert "no record after" not in str(affected(bench.admin, "OLD-1")["unchecked"])


def test_dotnet_warns_and_restores(bench, tmp_path):
    (group, hosted), w = bench.group("nuget"), Workstation(tmp_path / "home")
    bench.offer("index.json", {"version": "3.0.0", "resources": []})
    import_file(bench.admin, "nuget", f"{hosted}/real/1.0.0/real.1.0.0.nupkg", nupkg("Real", "1.0.0"))
    follow(bench, "OLD-2", "NuGet")
    HABITS["dotnet"].prepare(w)
    HABITS["dotnet"].project(w)
    url = f"http://127.0.0.1:{bench.node.port}/{group}/index.json"
    sources = f'<clear/><add key="p" value="{url}" allowInsecureConnections="true"/>'
    w.write("nuget.config", f"<configuration><packageSources>{sources}</packageSources></configuration>")
    w.env["NuGetPackageSourceCredentials_p"] = f"Username={USER};Password={PASSWORD}"
    w.run("dotnet add package Real --version 1.0.0 --no-restore")
    said = w.run("dotnet restore -p:TreatWarningsAsErrors=true")
    assert WARNING in said
