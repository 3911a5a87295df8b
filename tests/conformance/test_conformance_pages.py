# SPDX-License-Identifier: Apache-2.0
"""The page of a package tells the same things in every format, and its actions work in every format."""

import gzip
import io
import zipfile
from dataclasses import replace
from urllib.parse import quote, urlencode

import pytest

from drivers import FORMATS
from format_examples import ABOUT, HOME, Sample, packed
from format_examples.gem import GEM
from format_examples.nuget import NUSPEC
from npm_kit import tgz
from pantera import wait_until
from xml_dialects import ENCODINGS, POM_DIALECTS

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}


@pytest.fixture(scope="module")
def site(place):
    return place


SAMPLES = {kind.name: kind.examples.sample for kind in FORMATS if kind.examples.sample}
WITHOUT_DEPENDENCIES = {"docker", "file"}  # an image contains what it needs, and a file has no manifest


def page(client, repo, package, method="GET", **query):
    return client.api(method, f"/repositories/{repo}/packages/{quote(package)}?{urlencode(query)}")


def latest_of(client, repo, package):
    whole = page(client, repo, package)
    assert whole.status == 200, whole
    return page(client, repo, package, version=whole.json()["latest"]).json()["versions"][0]


def publish(kind, client, repo, sample):
    published = kind.publish_sample(client, repo, sample)
    assert published.status < 300, published


def test_every_format_has_a_sample():
    assert set(SAMPLES) | WITHOUT_DEPENDENCIES == set(KINDS)


@pytest.mark.parametrize("kind", [KINDS[name] for name in SAMPLES], ids=str)
def test_a_version_has_dependencies_licence_and_links(site, kind):
    sample, repo = SAMPLES[kind.name], site.repository(kind)
    publish(kind, site.admin, repo, sample)
    version = latest_of(site.admin, repo, sample.package)
    assert {one["name"]: one["versions"] for one in version["dependencies"]} == sample.dependencies
    told = version | version.get("links", {})
    assert {key: told.get(key) for key in sample.about} == {key: ABOUT[key] for key in sample.about}


@pytest.mark.parametrize(
    "manifest, told",
    [
        ({"homepage": "javascript:alert(1)", "bugs": {"url": HOME}}, {"links": {"issues": HOME}}),
        ({"repository": {"type": "git", "url": f"git+{HOME}.git"}}, {"links": {"source": HOME}}),
        ({"licenses": [{"type": "MIT", "url": HOME}, {"type": "ISC"}]}, {"license": "MIT, ISC"}),
        ({"description": "x" + "ü" * 300}, {"summary": "x" + "ü" * 199 + "…"}),
        ({"description": 7, "license": [], "repository": [[]], "homepage": None}, {}),
    ],
    ids=["script", "git", "licences", "long", "nonsense"],
)
def test_fields_as_publishers_write_them(site, manifest, told):
    repo = site.repository(KINDS["npm"])
    publish(KINDS["npm"], site.admin, repo, Sample("lib", tgz("lib", "1.0.0", **manifest), {}))
    version = latest_of(site.admin, repo, "lib")
    assert {key: version[key] for key in ("summary", "license", "links") if key in version} == told


@pytest.mark.parametrize("name", POM_DIALECTS)
def test_a_pom_is_shown_as_maven_reads_it(site, name):
    dialect, repo = POM_DIALECTS[name], site.repository(KINDS["maven"])
    rest = "<dependencies><dependency><groupId>g</groupId><artifactId>a</artifactId></dependency>"
    rest += "</dependencies>"
    pom = dialect.document("project", "description", rest)
    publish(KINDS["maven"], site.admin, repo, replace(SAMPLES["maven"], data=pom))
    version = latest_of(site.admin, repo, SAMPLES["maven"].package)
    assert version.get("summary") == (dialect.shown or dialect.text)
    assert [one["name"] for one in version["dependencies"]] == ["g:a"]


def readme_of(site, name, data):
    repo = site.repository(KINDS[name])
    publish(KINDS[name], site.admin, repo, Sample("lib", data, {}))
    return latest_of(site.admin, repo, "lib").get("readme")


READMES = {
    "markdown": {"README.markdown": "Søren"},
    "plain": {"docs/README.md": "bundled", "README": "Søren"},
    "both": {"README": "see the other", "readme.md": "Søren", "README.txt": "see the other"},
    "UTF-16": {"README.md": "Søren".encode("utf-16")},
    "UTF-8 with a mark": {"README.md": "Søren".encode("utf-8-sig")},
}


@pytest.mark.parametrize("case", READMES)
def test_readmes_as_publishers_name_and_save_them(site, case):
    files = {"package.json": '{"name": "lib", "version": "1.0.0"}', **READMES[case]}
    tarball = packed({f"package/{path}": text for path, text in files.items()})
    assert readme_of(site, "npm", tarball) == "Søren"
    gem = {"metadata.gz": gzip.compress(GEM.encode()), "data.tar.gz": packed(READMES[case])}
    assert readme_of(site, "gem", packed(gem, "w")) == "Søren"


def test_a_readme_that_is_not_utf8_keeps_its_other_characters(site):
    files = {"package/package.json": '{"name": "lib", "version": "1.0.0"}'}
    files["package/README.md"] = "Søren, café!".encode("latin-1")
    assert readme_of(site, "npm", packed(files)) == "S\ufffdren, caf\ufffd!"


@pytest.mark.parametrize(
    "field, readme",
    [
        ("Description: Søren\n        \n            code\n        Name: x\n", "Søren\n\n    code\nName: x"),
        ("Description: a\n       |\n       |  b\n", "a\n\n  b"),
        ("Description: UNKNOWN\n", "the file"),
    ],
    ids=["blanks", "bars", "unknown"],
)
def test_an_old_sdist_has_its_description_in_a_field(site, field, readme):
    info = f"Metadata-Version: 1.1\nName: lib\nVersion: 1.0.0\n{field}Platform: UNKNOWN\n"
    files = {"lib-1.0.0/PKG-INFO": info, "lib-1.0.0/README.md": "the file"}
    assert readme_of(site, "pypi", packed(files)) == readme


def nupkg_of(nuspec):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as z:
        z.writestr("lib.nuspec", nuspec)
    return out.getvalue()


@pytest.mark.parametrize("name", POM_DIALECTS)
def test_a_nuspec_may_have_any_encoding_but_must_be_xml(site, name):
    dialect, kind, repo = POM_DIALECTS[name], KINDS["nuget"], site.repository(KINDS["nuget"])
    rest = f"<id>lib</id><version>1.0.0</version>{NUSPEC}"
    nuspec = dialect.document("package/metadata", "description", rest)
    answer = kind.publish_file(site.admin, repo, "lib", "1.0.0", nupkg_of(nuspec))
    assert answer.status < 300 if name in ENCODINGS else answer.status == 400, answer
    if name in ENCODINGS:
        version = latest_of(site.admin, repo, "lib")
        assert version.get("summary") == (dialect.shown or dialect.text)
        assert [one["name"] for one in version["dependencies"]] == ["dep"]


def with_versions(site, kind, *versions):
    repo = site.repository(kind)
    for version in versions:
        assert kind.publish(site.admin, repo, kind.packages[0], version).status < 300
    return repo, kind.packages[0]


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)
def test_page_list_and_search_agree_on_the_latest_and_a_version_can_be_deleted(site, kind):
    ordered = kind.orders_versions and not kind.tags_last_upload
    repo, package = with_versions(site, kind, *(("1.10.0", "1.9.0") if ordered else ("1.9.0", "1.10.0")))
    shown = page(site.admin, repo, package).json()
    assert kind.spelled("1.10.0") in shown["latest"]
    assert shown["title"] == package and "delete" in shown["actions"]
    [listed] = site.admin.must("GET", f"/repositories/{repo}/packages")["items"]
    [found] = site.admin.must("GET", f"/search/packages?q={kind.word(package)}&repo={repo}")["items"]
    assert (
        (listed["title"], listed["latest"]) == (found["name"], found["latest"]) == (package, shown["latest"])
    )

    assert page(site.admin, repo, package, "DELETE", version=shown["latest"]).status == 204
    assert page(site.admin, repo, package, "DELETE", version=shown["latest"]).status == 404
    assert kind.spelled("1.9.0") in page(site.admin, repo, package).json()["latest"]
    assert kind.download(site.admin, repo, package, "1.10.0").status == 404
    assert kind.download(site.admin, repo, package, "1.9.0").status == 200
    wait_until("the index has one version", lambda: kind.versions(site.admin, repo, package) == {"1.9.0"})


@pytest.mark.parametrize("kind", [KINDS[name] for name in ("cargo", "gem", "nuget", "pypi")], ids=str)
def test_a_yanked_version_is_not_the_latest(site, kind):
    repo, package = with_versions(site, kind, "1.0.0", "2.0.0")
    assert "yank" in page(site.admin, repo, package).json()["actions"]
    site.admin.must("POST", f"/{kind}/{repo}/{package}/2.0.0/yank", {"reason": "it crashes"})
    shown = page(site.admin, repo, package).json()
    assert shown["latest"] == "1.0.0" and shown["versions"][0]["reason"] == "it crashes"
    lists = f"/repositories/{repo}/packages", f"/search/packages?q={kind.word(package)}&repo={repo}"
    assert [site.admin.must("GET", path)["items"][0]["latest"] for path in lists] == ["1.0.0"] * 2
    site.admin.must("POST", f"/{kind}/{repo}/{package}/2.0.0/unyank")
    assert page(site.admin, repo, package).json()["latest"] == "2.0.0"
    assert [site.admin.must("GET", path)["items"][0]["latest"] for path in lists] == ["2.0.0"] * 2


def test_lists_and_search_have_the_description_in_every_format(site):
    repos = {name: site.repository(KINDS[name]) for name in SAMPLES if "summary" in SAMPLES[name].about}
    for name, repo in repos.items():
        publish(KINDS[name], site.admin, repo, SAMPLES[name])
    for name, repo in repos.items():
        path = "/search/packages?" + urlencode({"q": ABOUT["summary"], "repo": repo})
        [found] = wait_until(f"{name} is read", lambda path=path: site.admin.must("GET", path)["items"])
        [listed] = site.admin.must("GET", f"/repositories/{repo}/packages")["items"]
        assert found["description"] == listed["description"] == ABOUT["summary"]
        assert found["size"] == listed["size"] > 0


def test_a_package_in_two_repositories_is_one_result(site):
    kind = KINDS["npm"]
    old, new = site.repository(kind), site.repository(kind)
    for repo, package, version in (
        (old, "once", "1.0.0"), (old, "once", "1.1.0"), (new, "once", "2.0.0"), (new, "once", "3.0.0-rc.1"),
        (new, "not-once", "1.0.0"),
    ):  # fmt: skip
        assert kind.publish(site.admin, repo, package, version).status < 300
    found = site.admin.must("GET", "/search/packages?q=once")
    assert [item["name"] for item in found["items"]] == ["once", "not-once"]
    first = found["items"][0]
    assert (first["latest"], first["repository"], sorted(first["repositories"])) == (
        "2.0.0",
        new,
        sorted([old, new]),
    )
    assert found["type_counts"] == {"npm": 2} and found["repo_counts"] == {old: 1, new: 2}
    [named] = site.admin.must("GET", "/search/packages?q=once@1.1.0")["items"]
    assert (named["version"], named["repository"]) == ("1.1.0", old)
