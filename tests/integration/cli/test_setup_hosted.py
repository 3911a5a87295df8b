# SPDX-License-Identifier: Apache-2.0
"""`pantera setup` never combines a hosted repository with a public registry."""

import json
import sys

import pytest

import condas
import pydist
from client_habits import HABITS
from pantera import PASSWORD, USER
from workstation import Workstation

SEARCHING = {
    "conan": ["conan"],
    "conda": ["conda", "micromamba"],
    "cran": ["r"],
    "gem": ["gem"],
    "go": ["go"],
    "maven": ["maven", "gradle"],
    "nuget": ["dotnet", "nuget"],
    "php": ["composer"],
    "pypi": ["pip", "uv"],
}
DOWNLOAD = f"{sys.executable} -m pip download -q --disable-pip-version-check --no-cache-dir --retries 0"


@pytest.fixture(name="w")
def _w(bench, tmp_path):
    session = bench.admin.must("POST", "/auth/token", {"name": USER, "pass": PASSWORD})["token"]
    variables = {"PANTERA_URL": f"http://127.0.0.1:{bench.node.api_port}", "PANTERA_TOKEN": session}
    # The mock is no proxy, so a client that tries a public registry fails.
    return Workstation(tmp_path, variables | {"https_proxy": bench.up.url, "no_proxy": "127.0.0.1"})


def clients(bench, repo):
    setup = bench.admin.must("GET", f"/repositories/{repo}/setup")
    return {client["name"]: client for client in setup["clients"]}


@pytest.mark.parametrize("kind", SEARCHING)
def test_the_snippets_name_a_group_or_say_that_public_packages_will_not_install(bench, kind):
    hosted = bench.repository(kind)
    bench.repository(f"{kind}-group", members=[hosted])
    alone = clients(bench, hosted)
    group = bench.repository(f"{kind}-group", members=[bench.proxy(kind), hosted])
    grouped, of_group = clients(bench, hosted), clients(bench, group)
    for name in SEARCHING[kind]:
        assert (alone[name]["default_source"], grouped[name]["default_source"]) == (hosted, group)
        assert kind == "conda" or "Public packages will not install" in json.dumps(alone[name]["configure"])
        assert "Public packages will not install" not in json.dumps(grouped[name]["configure"])
        assert all(step in grouped[name]["configure"] for step in of_group[name]["configure"])
        assert grouped[name]["publish"] == alone[name]["publish"]


def test_pip_gets_our_package_and_public_ones_only_through_a_group(bench, w):
    for name in ("ours", "public"):
        with open(pydist.wheel(str(w.home), name, "99.0"), "rb") as wheel:
            file = f"{name}-99.0-py3-none-any.whl"
            bench.up.files[file] = wheel.read()
        bench.up.files[f"simple/{name}/"] = f'<a href="/{file}">{file}</a>'.encode()
        bench.up.headers[f"simple/{name}/"] = {"Content-Type": "text/html"}
    hosted, public = bench.repository("pypi"), f"{bench.up.url}/simple"
    w.run(f"pantera file upload {hosted} {pydist.wheel(str(w.home), 'ours', '1.0.0')}")
    before = f"[global]\nindex-url = {public}\nextra-index-url = {public}\n"
    settings = w.write("~/.config/pip/pip.conf", before)

    assert "only to publish" in w.run(f"pantera setup pip {hosted} --publish")
    assert settings.read_text() == before and hosted in w.path("~/.pypirc").read_text()

    assert "Public packages will not install" in w.run(f"pantera setup pip {hosted}")
    w.run(f"{DOWNLOAD} ours && ls ours-1.0.0-* && rm ours-*")
    w.run(f"{DOWNLOAD} public", status=1)

    group = bench.repository("pypi-group", members=[bench.proxy("pypi", "/simple"), hosted])
    assert f"read '{group}'" in w.run(f"pantera setup pip {hosted} --publish")
    w.run(f"{DOWNLOAD} ours public && ls ours-1.0.0-* public-99.0-*")


def test_the_client_keeps_its_group_or_is_told_of_the_change(bench, w):
    hosted, outside, proxy = bench.repository("pypi"), bench.repository("pypi"), bench.proxy("pypi")
    better = bench.repository("pypi-group", members=[hosted, outside, proxy], upload_to=hosted)
    chosen = bench.repository("pypi-group", members=[hosted, proxy])
    w.run(f"pantera setup pip {chosen}")
    for _ in range(2):
        assert "now installs" not in w.run(f"pantera setup pip {hosted} --publish")
        assert f"/{chosen}/" in w.path("~/.config/pip/pip.conf").read_text()
    said = w.run(f"pantera setup pip {outside} --publish")
    assert f"install from '{chosen}', and now installs from '{better}'" in said


def test_gem_loses_its_public_source_and_keeps_a_private_one(bench, w):
    public, private = w.run("ruby -e 'puts Gem.default_sources'").strip(), "https://private.example/"
    w.write("~/.gemrc", f":sources: ['{public}', '{private}']\n")
    group, hosted = bench.group("gem")
    assert "also points to private.example" in w.run(f"pantera setup gem {hosted}")
    sources = w.run("ruby -e 'Gem.configuration; puts Gem.configuration.sources'").split()
    assert [source.split("@")[-1] for source in sources] == [f"{bench.host}/{group}/", private]
    w.run("pantera setup --undo")
    assert public in w.path("~/.gemrc").read_text()


@pytest.mark.long
def test_dotnet_loses_its_public_source(bench, w):
    HABITS["dotnet"].prepare(w)
    assert "https://" in w.run("dotnet nuget list source")
    w.run(f"pantera setup dotnet {bench.repository('nuget')}")
    assert "https://" not in w.run("dotnet nuget list source")


@pytest.mark.long
def test_conan_loses_its_public_source(bench, w):
    HABITS["conan"].prepare(w)
    hosted = bench.repository("conan")
    for _ in range(2):
        w.run(f"pantera setup conan {hosted}")
        remotes = json.loads(w.run("conan remote list --format json"))
        assert [remote["name"] for remote in remotes if remote["enabled"]] == [hosted]
        w.run("conan remote remove 'conancenter*'")


@pytest.mark.long
def test_gradle_loses_its_public_sources(bench, w):
    HABITS["gradle"].prepare(w)
    hosted = bench.repository("maven")
    listed = "mavenCentral(); gradlePluginPortal(); maven { url = 'https://vendor.example' }"
    w.write("build.gradle", f"repositories {{ {listed} }}\nprintln repositories*.url\n")
    w.write("settings.gradle", "pluginManagement { repositories { mavenCentral() } }\n")
    w.write("settings.gradle", "println pluginManagement.repositories*.url\n", "ab")
    w.run(f"pantera setup gradle {hosted}")
    ours, said = f"http://{bench.host}/{hosted}", w.run("gradle --offline -q help")
    assert f"[{ours}]" in said and f"[{ours}, https://vendor.example]" in said


@pytest.mark.long
@pytest.mark.parametrize("client", SEARCHING["conda"])
def test_conda_takes_our_package_although_another_channel_has_a_newer_one(bench, w, client):
    hosted, other = bench.repository("conda"), bench.repository("conda")
    for repo, version in (hosted, "1.0.0"), (other, "99.0.0"):
        path = f"/{repo}/noarch/ours-{version}-0.tar.bz2"
        assert bench.admin.repo("PUT", path, condas.package("ours", version)).status < 300
    w.env["SSL_CERT_FILE"] = "false"
    HABITS[client].prepare(w)
    HABITS[client].project(w)
    w.run(f"pantera setup {client} {other}")
    w.write("~/.condarc", f"channel_priority: disabled\nchannels: ['http://{bench.host}/{other}']\n")
    w.run(f"pantera setup {client} {hosted} && {client} install ours")
    assert w.path("~/env/conda-meta/ours-1.0.0-0.json").exists()
