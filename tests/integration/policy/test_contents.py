# SPDX-License-Identifier: Apache-2.0
"""Which images contain a version, and which hosted packages may resolve to it."""

import base64
import contextlib
import json
import pathlib
from urllib.parse import quote

import pytest

from cargo_kit import crate
from go_kit import module_zip
from images import INDEX, push_platform, pushed
from npm_kit import publish, put_npm, tgz
from nuget_kit import nupkg
from oci import make_proxy, make_repo
from pantera import PASSWORD, USER, import_file, wait_until
from pydist import wheel
from replicas import check_replicas, select
from sboms import CYCLONEDX, SYFT_TYPES, attach, cyclonedx, push_image_with_syft_sbom, spdx
from upgrades import TODAY, make_leader, replace, run_previous, wait_state

IN_TOTO = "application/vnd.in-toto+json"
DSSE = "application/vnd.dsse.envelope.v1+json"


def number(node, query):
    return select(node, query)[0][0]


def listed(client, package, repo, which):
    items = client.must("GET", f"/affected?q={quote(package)}")[which]["items"]
    return [item for item in items if item["repository"] == repo]


def holders(client, package, repo):
    return sorted(
        {(item["package"], item["relation"]) for item in listed(client, package, repo, "contained")}
    )


def unknown(client, repo):
    return sorted(item["package"] for item in listed(client, "npm:any", repo, "unknown"))


def expect(what, ask, wanted):
    with contextlib.suppress(AssertionError):
        wait_until(what, lambda: ask() == wanted, pause=0.2)
    assert ask() == wanted


def image(client, name, tag="1", architecture="amd64"):
    return push_platform(client, name, architecture, [10], tag)[0]


def index(client, name, *members):
    text = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": members})
    return pushed(client, name, text.encode(), "1", INDEX)


def envelope(predicate):
    return {"payload": base64.b64encode(json.dumps({"predicate": predicate}).encode()).decode()}


def buildx(client, name, platform, document):
    annotations = {
        "vnd.docker.reference.type": "attestation-manifest",
        "vnd.docker.reference.digest": platform["digest"],
    }
    member = attach(client, name, {"predicate": document}, IN_TOTO)
    return member | {"annotations": annotations, "platform": {"os": "unknown", "architecture": "unknown"}}


def test_every_kind_of_attachment_is_read_and_other_images_are_unknown(bench):
    admin, repo, purl = bench.admin, bench.repository("docker"), "pkg:npm/%40a/bad@1.2.3?x=y"
    xml = f"<bom><components><component><purl>{purl}</purl></component></components></bom>"
    tag_value = f"SPDXVersion: SPDX-2.3\r\nExternalRef: PACKAGE-MANAGER purl {purl}\r\n"
    listing = {
        "nested": (CYCLONEDX, {"components": [cyclonedx(purl)]}),
        "subject": (CYCLONEDX, cyclonedx("pkg:npm/x@1.0.0") | {"metadata": {"component": {"purl": purl}}}),
        "capitals": (CYCLONEDX, cyclonedx(purl.replace("bad", "Bad"))),
        "xml": ("application/vnd.cyclonedx+xml", xml.encode()),
        "spdx2": ("application/spdx+json", spdx(*(f"pkg:npm/p{n}@1.0.0" for n in range(1100)), purl)),
        "spdx3": ("application/spdx+json", {"@graph": [{"software_packageUrl": purl}]}),
        "bundle": ("application/vnd.dev.sigstore.bundle.v0.3+json", {"dsseEnvelope": envelope(spdx(purl))}),
    }
    others = {
        "fixed": (CYCLONEDX, cyclonedx("pkg:npm/%40a/bad@1.2.4") | {"metadata": {"tools": cyclonedx(purl)}}),
        "unversioned": (CYCLONEDX, cyclonedx("pkg:npm/%40a/bad")),
        "empty": (CYCLONEDX, cyclonedx()),
        "cut": (CYCLONEDX, json.dumps(cyclonedx(purl)).encode()[:-2]),
        "provenance": (IN_TOTO, {"predicate": {"materials": [{"uri": purl}]}}),
    }
    for name, (kind, document) in (listing | others).items():
        attach(admin, f"{repo}/{name}", document, kind, image(admin, f"{repo}/{name}"))
    for suffix, kind, document in (
        ("sbom", "text/spdx", tag_value.encode()),
        ("att", DSSE, envelope(tag_value)),
    ):
        tag = image(admin, f"{repo}/{suffix}")["digest"].replace(":", "-")
        attach(admin, f"{repo}/{suffix}", document, kind, tag=f"{tag}.{suffix}")
    for name, described in (f"{repo}/buildx", 2), (f"{repo}/half", 1):
        platforms = [image(admin, name, None, architecture) for architecture in ("amd64", "arm64")]
        index(admin, name, *platforms, *(buildx(admin, name, p, spdx(purl)) for p in platforms[:described]))
    image(admin, f"{repo}/bare")

    expect("all is read", lambda: unknown(admin, repo), ["bare", "cut", "empty", "half", "provenance"])
    wanted = [(name, "contains") for name in [*listing, "sbom", "att", "buildx", "half"]]
    expect("the holders", lambda: holders(admin, "npm:@a/bad@1.2.3", repo),
           sorted([*wanted, ("unversioned", "may_resolve_to")]))


def test_packages_of_distributions_are_found_by_their_sources(bench):
    admin, repo = bench.admin, bench.repository("docker")
    purl = "pkg:apk/alpine/xz-libs@5.6.1-r0?upstream=xz"
    document = json.dumps(cyclonedx(purl, "pkg:rare/thing@1")).encode("utf-16")
    attach(admin, f"{repo}/base", document, "application/vnd.syft+json", image(admin, f"{repo}/base"))
    for question in purl, "apk:xz@>=5.6.0 <5.6.2", "pkg:rare/thing":
        expect(question, lambda: holders(admin, purl, repo), [("base", "contains")])
        assert holders(admin, question, repo) == [("base", "contains")]
    assert holders(admin, "apk:xz@>=5.6.1-r1", repo) == []
    for misspelt in "akp:xz", "pkg:akp/xz":
        assert admin.api("GET", f"/affected?q={misspelt}").status == 400


def test_declared_ranges_mean_what_the_clients_make_of_them(bench, tmp_path):
    requires = ["Lib_A[x] (>=1,<2) ; python_version<'3.9'", "lib-a==3.0; python_version>='3.9'"]
    manifest = '[package]\nname = "app"\nversion = "1.0.0"\n[dependencies]\nlib = "1.2.3"\n'
    nuspec = '<dependencies><dependency id="Lib" version="1.2" /></dependencies>'
    pom = "<project><dependencies><dependency><groupId>g</groupId><artifactId>lib</artifactId>"
    pom += "<version>[1,2)</version></dependency></dependencies></project>"
    mod = "module x.example/app\nrequire x.example/lib v1.2.0 // indirect\n"
    cases = {  # the path, the file, versions that it may resolve to, and one that it may not
        "npm": (
            "app/-/app-1.0.0.tgz",
            tgz("app", "1.0.0", dependencies={"lib": "^1.2.0", "alias": "npm:real@~2.1", "any": "latest"},
                optionalDependencies={"optional": "1.0.0"}),
            ["lib@1.9.0", "lib@<1.2.1", "lib", "real@2.1.5", "any@7.0.0", "optional@1.0.0"],
            "lib@<1.2.0 || >=2.0.0",
        ),
        "pypi": (
            "app/1.0/app-1.0-py3-none-any.whl",
            pathlib.Path(wheel(tmp_path, "app", "1.0", requires)).read_bytes(),
            ["lib.a==1.5", "lib-a==3"],
            "lib-a==2.5",
        ),
        "cargo": (
            "app/1.0.0/app-1.0.0.crate",
            crate("app", "1.0.0", {"Cargo.toml": manifest}),
            ["lib@1.9.0"],
            "lib@2.0.0",
        ),
        "nuget": (
            "app/1.0.0/app.1.0.0.nupkg",
            nupkg("app", "1.0.0", more=nuspec),
            ["LIB@3.0.0"],
            "lib@1.1.0",
        ),
        "maven": ("g/app/1/app-1.pom", pom.encode(), ["g:lib:1.5"], "g:lib:2"),
        "go": (
            "x.example/app/@v/v1.0.0.zip",
            module_zip("x.example/app", "v1.0.0", mod=mod),
            ["x.example/lib@v1.3.0"],
            "x.example/lib@v1.1.0",
        ),
    }
    repos = {kind: bench.repository(kind) for kind in cases}
    for kind, (path, data, _, _) in cases.items():
        import_file(bench.admin, kind, f"{repos[kind]}/{path}", data)
    for kind, (_, _, possible, impossible) in cases.items():

        def relations(package, kind=kind):
            return [relation for _, relation in holders(bench.admin, f"{kind}:{package}", repos[kind])]

        for package in possible:
            expect(package, lambda package=package: relations(package), ["may_resolve_to"])
        assert listed(bench.admin, f"{kind}:{impossible}", repos[kind], "contained") == []


def test_contents_follow_their_file(bench):
    admin, repo, other = (
        bench.admin,
        bench.repository("maven", keep_deleted="1d", redeploy="allow"),
        bench.repository("maven"),
    )
    path, found = "g/app/1/app-1-cyclonedx.json", [("g:app", "contains")]
    for version in 1, 2:
        admin.put(f"/{repo}/{path}", json.dumps(cyclonedx(f"pkg:maven/g/moving@{version}")).encode())
        assert holders(admin, f"maven:g:moving:{version - 1}", repo) == []
        expect("it is read", lambda: holders(admin, "maven:g:moving", repo), found)
    admin.must("POST", f"/repositories/{repo}/copy", {"to": other, "package": "g:app", "version": "1"})
    admin.must("DELETE", f"/repositories/{repo}/artifacts", {"path": path})
    assert holders(admin, "maven:g:moving", repo) == []
    admin.must("POST", f"/repositories/{repo}/restore", {"path": path})
    for name in repo, other:
        expect("it is read again", lambda name=name: holders(admin, "maven:g:moving:2", name), found)
        admin.must("DELETE", f"/repositories/{name}/artifacts", {"path": path})
    expect(
        "the sweep",
        lambda: number(bench.node, "SELECT count(*) FROM content_package WHERE key LIKE '%moving'"),
        0,
    )


def test_an_image_is_unknown_in_a_proxy_and_after_its_sbom_is_deleted(bench):
    admin, repo = bench.admin, bench.repository("docker")
    name = f"{repo}/web"
    sbom = attach(admin, name, cyclonedx("pkg:npm/late@1.0.0"), subject=image(admin, name))
    make_proxy(
        admin,
        "mirror",
        f"http://127.0.0.1:{bench.node.port}",
        remote={"username": USER, "password": PASSWORD},
    )
    admin.get(f"/v2/mirror/{name}/manifests/1")
    (layer,) = admin.get(f"/v2/mirror/{name}/manifests/{sbom['digest']}").json()["layers"]

    admin.get(f"/v2/mirror/{name}/blobs/{layer['digest']}")
    expect("the SBOM is read", lambda: unknown(admin, repo), [])
    assert [item["tags"] for item in listed(admin, "npm:late", repo, "contained")] == [["1"]]
    assert unknown(admin, "mirror") == [name]
    assert admin.repo("DELETE", f"/v2/{name}/manifests/{sbom['digest']}").status == 202
    assert (holders(admin, "npm:late", repo), unknown(admin, repo)) == ([], ["web"])


@pytest.mark.long
def test_what_syft_writes(bench):
    repo = bench.repository("docker")
    for output in SYFT_TYPES:
        push_image_with_syft_sbom(bench.admin, f"{repo}/{output}", "1", {"@real/lib": "4.4.2"}, output)
    wanted = [(output, "contains") for output in SYFT_TYPES]
    expect("all is read", lambda: holders(bench.admin, "npm:@real/lib@4.4.2", repo), wanted)


@pytest.mark.long
def test_files_of_the_previous_release_are_read_and_a_new_leader_goes_on(make_cluster):
    cluster = make_cluster(prepare=run_previous)
    admin = cluster.nodes[0].admin()
    put_npm(admin)
    make_repo(admin, "images")
    publish(admin, "app", "1.0.0", data=tgz("app", "1.0.0", dependencies={"old": "1"}))
    attach(admin, "images/web", spdx("pkg:npm/old@1.0.0"), subject=image(admin, "images/web"))
    for node in cluster.nodes:
        replace(node, TODAY)
    admin = cluster.nodes[0].admin()
    wait_state(admin, "done")
    expect("the package", lambda: holders(admin, "npm:old", "npm"), [("app", "may_resolve_to")])
    make_leader(admin, cluster.others(cluster.leader())[0])
    attach(admin, "images/new", spdx("pkg:npm/old@1.0.0"), subject=image(admin, "images/new"))
    expect(
        "the images", lambda: holders(admin, "npm:old", "images"), [("new", "contains"), ("web", "contains")]
    )
    check_replicas(cluster)
