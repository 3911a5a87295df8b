# SPDX-License-Identifier: Apache-2.0
"""The page of a package tells the same things in every format, and its actions work in every format."""

import gzip
import io
import json
import tarfile
import zipfile
from dataclasses import dataclass, replace
from urllib.parse import quote, urlencode

import pytest

import drivers as d
from pantera import wait_until
from xml_dialects import ENCODINGS, POM_DIALECTS

DEFAULT_CONDITION = "one node"
HOME = "https://lib.example/home"
ABOUT = {"summary": "Pads texts", "license": "MIT", "homepage": HOME}
KINDS = {kind.name: kind for kind in d.FORMATS}


@pytest.fixture(scope="module")
def site(place):
    return place


def packed(files, mode="w:gz"):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode) as t:
        for path, text in files.items():
            member = tarfile.TarInfo(path)
            data = text if isinstance(text, bytes) else text.encode()
            member.size = len(data)
            t.addfile(member, io.BytesIO(data))
    return out.getvalue()


@dataclass
class Sample:
    """Version 1.0.0 of a package whose manifest says all that its format can."""

    package: str
    data: bytes
    dependencies: dict
    about: tuple = tuple(ABOUT)  # which of ABOUT it has
    file: str = ""  # if the manifest is not in the driver's file: its path in the repository


POM = f"""<project><groupId>org.example</groupId><artifactId>lib</artifactId><version>1.0.0</version>
<description>Pads
  texts</description><url>{HOME}</url><licenses><license><name>MIT</name><url>x</url></license></licenses>
<properties><dep.version>2.1</dep.version></properties><dependencies>
<dependency><groupId>${{project.groupId}}</groupId><artifactId>dep</artifactId>
<version>${{dep.version}}</version></dependency>
<dependency><groupId>junit</groupId><artifactId>junit</artifactId><scope>test</scope></dependency>
</dependencies></project>"""
RECIPE = f"""class Lib(ConanFile):
    description = "Pads texts"
    license = "MIT"
    homepage = "{HOME}"
    requires = "dep/2.1", "other/[>=1 <2]"
    def requirements(self):
        self.requires('third/3.0', transitive_headers=True)
        self.tool_requires("cmake/3.30")
"""
MODULE = {
    "main.tf": 'module "a" {\n  source  = "acme/dep/aws"\n  version = "2.1"\n}\n'
    'module "b" {\n  source = "./b"\n}\n'
    'resource "x" "y" {\n  source = "a file"\n}\n',
    "b/main.tf": 'module "c" {\n  source = "not/at/top"\n}\n',
    "versions.tf": 'terraform {\n  required_version = ">= 1"\n  required_providers {\n'
    '    aws = { source = "hashicorp/aws", version = "~> 5.0" }\n  }\n}\n',
}
GEM = f"""name: lib
version: {{version: 1.0.0}}
description: A longer text
summary: Pads texts
licenses: [MIT]
homepage: {HOME}
dependencies:
- {{name: dep, type: ':runtime', requirement: {{requirements: [['>=', {{version: '2.1'}}]]}}}}
- {{name: rake, type: ':development', requirement: {{requirements: [['>=', {{version: '0'}}]]}}}}
"""
CARD = b"---\nlicense: MIT\nbase_model: [Acme/Dep]\n---\n# Lib\n"
CARGO = (
    '[package]\nname = "lib"\nversion = "1.0.0"\ndescription = "Pads texts"\n'
    f'license = "MIT"\nhomepage = "{HOME}"\n'
    '[dependencies.dep]\nversion = "2.1"\n'
)
PKG_INFO = (
    "Metadata-Version: 2.1\nName: lib\nVersion: 1.0.0\nSummary: Pads texts\nLicense: UNKNOWN\n"
    f"Classifier: License :: OSI Approved :: MIT\nProject-URL: Homepage, {HOME}\nRequires-Dist: dep>=2.1\n"
)
# The terms follow the value of "requirements", which the driver's package ends with "}.".
HEX = (
    '[{<<"dep">>,[{<<"requirement">>,<<"~> 2.1">>}]}]}.\n{<<"licenses">>,[<<"MIT">>]}.\n'
    f'{{<<"links">>,[{{<<"Homepage">>,<<"{HOME}">>}}]'
)
NUSPEC = (
    f'<license type="expression">MIT</license><projectUrl>{HOME}</projectUrl>'
    '<dependencies><group><dependency id="dep" version="2.1"/></group></dependencies>'
)
CONDA = {
    "info/index.json": json.dumps(
        {"name": "lib", "version": "1.0.0", "build": "0", "build_number": 0, "subdir": "noarch"}
        | {"depends": ["dep >=2.1"], "license": "MIT"}
    ),
    "info/about.json": json.dumps({"home": HOME, "description": "A longer text", "summary": "Pads texts"}),
}
RPM = {"t1014": b"MIT", "t1020": HOME.encode(), "t1048": [12, 8]}
RPM |= {"t1049": [b"dep", b"rpmlib(FileDigests)"], "t1050": [b"2.1", b"4.6"]}
MANIFEST = {"description": "Pads texts", "license": "MIT", "homepage": HOME}
CHART = f"description: Pads texts\nhome: {HOME}\ndependencies:\n- name: dep\n  version: '2.1'\n"
SKILL = "---\nname: lib\ndescription: Pads texts\nlicense: MIT\ndependencies: {team/dep: ^2.1}\n---\n# Lib\n"
GO = "module example.com/lib\nrequire example.com/dep v1.1.0\n"
MAVEN = Sample(
    "org.example:lib", POM.encode(), {"org.example:dep": "2.1"}, file="org/example/lib/1.0.0/lib-1.0.0.pom"
)
SAMPLES = {
    "cargo": Sample("lib", d.crate("lib", "1.0.0", {"Cargo.toml": CARGO}), {"dep": "2.1"}),
    "conan": Sample("lib/1.0/_/_", RECIPE.encode(), {"dep": "2.1", "other": "[>=1 <2]", "third": "3.0"}),
    "conda": Sample("lib", packed(CONDA, "w:bz2"), {"dep": ">=2.1"}),
    "deb": Sample(
        "lib",
        d.small_deb("lib", "1.0.0", more=f"Homepage: {HOME}\nPre-Depends: early\nDepends: dep (>= 2.1)\n"),
        {"early": "", "dep": "(>= 2.1)"},
        ("homepage",),
    ),
    "gem": Sample("lib", d.gem("lib", "1.0.0", **{"metadata.gz": GEM}), {"dep": ">= 2.1"}),
    "go": Sample(
        "example.com/lib",
        d.module_zip("example.com/lib", "v1.0.0", mod=GO),
        {"example.com/dep": "v1.1.0"},
        (),
    ),
    "gradle": MAVEN,
    "helm": Sample("lib", d.chart("lib", "1.0.0", CHART), {"dep": "2.1"}, ("summary", "homepage")),
    "hexpm": Sample(
        "lib", d.hex_package("lib", "1.0.0", requirements=HEX), {"dep": "~> 2.1"}, ("license", "homepage")
    ),
    "huggingface": Sample("acme/lib", CARD, {"acme/dep": ""}, ("license",)),
    "maven": MAVEN,
    "npm": Sample("lib", d.tgz("lib", "1.0.0", dependencies={"dep": "^2.1"}, **MANIFEST), {"dep": "^2.1"}),
    "nuget": Sample("lib", d.nupkg("lib", "1.0.0", more=NUSPEC), {"dep": "2.1"}, ("license", "homepage")),
    "pakx": Sample("team/lib", d.bundle({"SKILL.md": SKILL}), {"team/dep": "^2.1"}, ("summary", "license")),
    "php": Sample(
        "acme/lib",
        d.composer_package("acme/lib", "1.0.0", require={"acme/dep": "^2.1"}, **MANIFEST),
        {"acme/dep": "^2.1"},
    ),
    "pypi": Sample("lib", packed({"lib-1.0.0/PKG-INFO": PKG_INFO}), {"dep": ">=2.1"}),
    "rpm": Sample("lib", d.small_rpm("lib", "1.0.0", "Pads texts", **RPM), {"dep": ">= 2.1"}),
    "terraform": Sample(
        "modules/acme/lib/aws", packed(MODULE), {"acme/dep/aws": "2.1", "hashicorp/aws": "~> 5.0"}, ()
    ),
}
WITHOUT_DEPENDENCIES = {"docker", "file"}  # an image contains what it needs, and a file has no manifest


def page(client, repo, package, method="GET", **query):
    return client.api(method, f"/repositories/{repo}/packages/{quote(package)}?{urlencode(query)}")


def latest_of(client, repo, package):
    whole = page(client, repo, package)
    assert whole.status == 200, whole
    return page(client, repo, package, version=whole.json()["latest"]).json()["versions"][0]


def publish(kind, client, repo, sample):
    if kind.name == "conan":
        for name, data in ("conanfile.py", sample.data), ("conanmanifest.txt", b"1"):
            published = client.repo("PUT", kind.url(repo, sample.package, "1.0.0", name), data)
    elif kind.name == "huggingface":
        body = d.commit_body({"README.md": sample.data})
        published = client.repo("POST", f"{d.api_path(repo, sample.package)}/commit/main", body)
    elif sample.file:
        published = client.repo("PUT", f"/{repo}/{sample.file}", sample.data)
    else:
        published = kind.publish_file(client, repo, sample.package, "1.0.0", sample.data)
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
    publish(KINDS["npm"], site.admin, repo, Sample("lib", d.tgz("lib", "1.0.0", **manifest), {}))
    version = latest_of(site.admin, repo, "lib")
    assert {key: version[key] for key in ("summary", "license", "links") if key in version} == told


@pytest.mark.parametrize("name", POM_DIALECTS)
def test_a_pom_is_shown_as_maven_reads_it(site, name):
    dialect, repo = POM_DIALECTS[name], site.repository(KINDS["maven"])
    rest = "<dependencies><dependency><groupId>g</groupId><artifactId>a</artifactId></dependency>"
    rest += "</dependencies>"
    pom = dialect.document("project", "description", rest)
    publish(KINDS["maven"], site.admin, repo, replace(MAVEN, data=pom))
    version = latest_of(site.admin, repo, MAVEN.package)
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
    "Latin-1": {"README.md": "Søren".encode("latin-1")},
}


@pytest.mark.parametrize("case", READMES)
def test_readmes_as_publishers_name_and_save_them(site, case):
    files = {"package.json": '{"name": "lib", "version": "1.0.0"}', **READMES[case]}
    tarball = packed({f"package/{path}": text for path, text in files.items()})
    assert readme_of(site, "npm", tarball) == "Søren"
    gem = {"metadata.gz": gzip.compress(GEM.encode()), "data.tar.gz": packed(READMES[case])}
    assert readme_of(site, "gem", packed(gem, "w")) == "Søren"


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
    files = {"lib-1.0.0/PKG-INFO": info.encode("latin-1"), "lib-1.0.0/README.md": "the file"}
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


@pytest.mark.parametrize("kind", [kind for kind in d.FORMATS if kind.has_versions], ids=str)
def test_page_list_and_search_agree_on_the_latest_and_a_version_can_be_deleted(site, kind):
    # Tags, revisions and commits have no order, and npm's client moves the tag "latest" to each upload.
    ordered = kind.name not in ("docker", "conan", "huggingface", "npm")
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
    site.admin.must("POST", f"/{kind}/{repo}/{package}/2.0.0/unyank")
    assert page(site.admin, repo, package).json()["latest"] == "2.0.0"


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
