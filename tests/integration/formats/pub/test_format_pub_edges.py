# SPDX-License-Identifier: Apache-2.0
"""The protocol of the format pub: its three steps of publishing, odd uploads, and odd upstreams."""

import hashlib
import json

import pytest

from format_bench import tarred
from pantera import import_file
from pub_kit import archive, offer, offer_list, upload


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("pub")


def publish(place, name, version, **keys):
    return place.admin.repo(*upload(place.hosted, archive(name, version, **keys)))


def listing(place, repo, name="lib"):
    return place.get(repo, f"api/packages/{name}").json()


def versions(place, repo, name="lib"):
    return [entry["version"] for entry in listing(place, repo, name)["versions"]]


def test_the_three_steps_stay_below_the_group(place):
    place.configure_group(upload_to=place.hosted)
    form = place.get(place.group, "api/packages/versions/new").json()
    method, path, body, headers = upload(place.group, archive("lib", "1.0.0+1"))
    assert form["url"].endswith(path) and form["fields"] == {}
    location = place.admin.repo(method, path, body, headers).headers["Location"]
    assert f"/{place.group}/" in location
    assert place.bench.follow(location).json() == {"success": {"message": "Published lib 1.0.0+1."}}
    assert place.bench.follow(location.replace("1.0.0", "2.0.0")).status == 404
    assert "hosted" in place.get(place.proxy, "api/packages/versions/new", 405).json()["error"]["message"]


def test_a_group_serves_the_archives_of_each_hosted_member(place):
    """sonatype/nexus-public#1044: the URL led to a member, which responded 404."""
    stable = place.bench.repository("pub")
    place.configure_group(members=[place.proxy, place.hosted, stable])
    assert publish(place, "lib", "1.0.0-64").status == 204
    assert place.admin.repo(*upload(stable, archive("lib", "1.0.0"))).status == 204
    entries = listing(place, place.group)["versions"]
    assert len(entries) == 2
    for entry in entries:
        assert f"/{place.group}/" in entry["archive_url"]
        data = place.bench.follow(entry["archive_url"]).body
        assert hashlib.sha256(data).hexdigest() == entry["archive_sha256"]


def test_a_proxy_serves_a_package_and_its_advisories(place):
    """dart-lang/sdk#55960: the path of the list was also needed as a folder."""
    updated = {"advisoriesUpdated": "2024-05-06T07:08:09Z"}
    offer_list(place.up, "lib", [offer(place.up, "lib", "1.0.0")], **updated)
    place.bench.offer("api/packages/lib/advisories", {"advisories": [{"id": "GHSA-1"}], **updated})
    for repo in place.proxy, place.group:
        assert listing(place, repo)["advisoriesUpdated"] == updated["advisoriesUpdated"]
        assert place.get(repo, "api/packages/lib/advisories").json()["advisories"] == [{"id": "GHSA-1"}]
    assert publish(place, "ours", "1.0.0").status == 204
    place.get(place.group, "api/packages/ours/advisories", 404)
    assert not place.bench.asked("ours")


def test_an_unknown_package_is_not_redirected(place):
    """dart-lang/pub#3282: the client took its token to the public server, got 401 there, and deleted it."""
    place.up.every = place.up.status(401)
    assert place.get(place.hosted, "api/packages/new_one", 404).json()["error"]["message"]
    assert place.admin.repo("GET", f"/{place.group}/api/packages/new_one").status not in (302, 401)


def test_a_proxy_serves_the_list_without_a_slash_and_the_old_urls(place):
    """groupe-edf/nexus-repository-dart#16: the list got 502.
    onepub-dev/unpubd#6: public packages were missing."""
    offer_list(place.up, "floor_generator", [offer(place.up, "floor_generator", "1.5.0")])
    place.configure_proxy(remotes=[{"url": place.up.url + "/"}])
    for repo in place.proxy, place.group:
        entry = listing(place, repo, "floor_generator")["latest"]
        assert place.get(repo, "api/packages/floor_generator/versions/1.5.0").json() == entry
        data = place.get(repo, "packages/floor_generator/versions/1.5.0.tar.gz").body
        assert data == place.bench.follow(entry["archive_url"]).body == archive("floor_generator", "1.5.0")


def test_versions_are_listed_from_lowest_to_highest(place):
    """dart-lang/pub#286: a version was out of order. Some tools take the last one as the newest."""
    for version in ("0.10.0", "0.2.10+1", "0.2.7"):
        assert publish(place, "lib", version).status == 204
    assert versions(place, place.group) == ["0.2.7", "0.2.10+1", "0.10.0"]


def test_builds_are_versions_of_their_own(place):
    for version in ("1.0.0+10", "1.0.0", "1.0.0+9", "1.1.0-dev.1"):
        assert publish(place, "lib", version).status == 204
    assert publish(place, "lib", "1.0.0+09").status == 409
    assert listing(place, place.hosted)["latest"]["version"] == "1.0.0+10"
    place.block("lib", "1.0.0+10")
    assert versions(place, place.hosted) == ["1.0.0", "1.0.0+9", "1.1.0-dev.1"]
    refused = place.get(place.hosted, "api/archives/lib-1.0.0%2B10.tar.gz", 403)
    assert "a known fault" in refused.headers["WWW-Authenticate"]


def test_a_retracted_version_stays_listed_but_is_not_the_latest(place):
    entries = [offer(place.up, "lib", "1.0.0"), offer(place.up, "lib", "1.1.0") | {"retracted": True}]
    offer_list(place.up, "lib", entries, isDiscontinued=True, replacedBy="other")
    found = listing(place, place.group)
    assert [entry.get("retracted") for entry in found["versions"]] == [None, True]
    assert (found["latest"]["version"], found["isDiscontinued"], found["replacedBy"]) == (
        "1.0.0",
        True,
        "other",
    )
    assert place.bench.follow(found["versions"][1]["archive_url"]).status == 200


@pytest.mark.parametrize(
    "change",
    [
        {"version": "../x"},
        {"pubspec": "text"},
        {"pubspec": {"name": "other", "version": "2.0.0"}},
        {"pubspec": {"name": "lib", "version": "3.0.0"}},
        {"archive_url": None},
        {"archive_sha256": "xyz"},
    ],
    ids=json.dumps,
)
def test_a_bad_entry_harms_only_itself(place, change):
    good = offer(place.up, "lib", "1.0.0") | {"note": "cut \ud83d"}
    offer_list(place.up, "lib", [good, offer(place.up, "lib", "2.0.0") | change, 7])
    assert versions(place, place.group) == ["1.0.0"]
    assert place.get(place.group, "api/packages/lib").headers["X-Pantera-Left-Out"]


PUBSPEC = "name: lib\nversion: 1.0.0\n"
BAD_UPLOADS = {
    "not a readable archive": b"nothing",
    "no pubspec.yaml in its root": tarred({"lib/pubspec.yaml": PUBSPEC}),
    "compressed with gzip": tarred({"pubspec.yaml": PUBSPEC}, "xz"),
    "cannot read pubspec.yaml": tarred({"pubspec.yaml": "name: [\n"}),
    "not a valid package name": archive("my-lib", "1.0.0"),
    "not a valid version": archive("lib", "1.0"),
    "invalid version constraint for 'dep'": archive("lib", "1.0.0", dependencies={"dep": "^1.2"}),
    "invalid version constraint for 'sdk'": archive("lib", "1.0.0", environment={"sdk": "3"}),
    "is a local path": archive("lib", "1.0.0", dependencies={"dep": {"path": "../dep"}}),
    "must map names": archive("lib", "1.0.0", dependencies=["dep"]),
}


@pytest.mark.parametrize("reason", BAD_UPLOADS)
def test_a_bad_upload_is_rejected_with_the_reason(place, reason):
    answer = place.admin.repo(*upload(place.hosted, BAD_UPLOADS[reason]))
    assert answer.status == 400 and reason in answer.json()["error"]["message"], answer


def test_dart_is_redirected_to_the_reason_of_a_rejection(place):
    method, path, body, headers = upload(place.hosted, archive("my-lib", "1.0.0"))
    answer = place.admin.repo(method, path, body, headers | {"User-Agent": "Dart pub 3.12.1"})
    result = place.bench.follow(answer.headers["Location"])
    assert (answer.status, result.status) == (303, 400)
    assert "'my-lib' is not a valid package name" in result.json()["error"]["message"]


def test_the_entry_has_each_kind_of_dependency(place):
    text = (
        PUBSPEC
        + "environment: {sdk: ^3.0.0}\n"
        + "dependencies:\n  a:\n  b: {sdk: flutter}\n  c: {hosted: 'https://x.example', version: any}\n"
    )
    assert place.admin.repo(*upload(place.hosted, tarred({"pubspec.yaml": text}))).status == 204
    assert listing(place, place.hosted)["latest"]["pubspec"]["dependencies"] == {
        "a": None,
        "b": {"sdk": "flutter"},
        "c": {"hosted": "https://x.example", "version": "any"},
    }


def depending(dependency, sdk="^3.0.0"):
    return {"environment": {"sdk": sdk}, "dependencies": {"dep": dependency}}


OLD_SDK, SERVER, GIT = ">=2.12.0 <3.0.0", "https://x.example", "https://x.example/a.git"
UNREADABLE = [
    {"dependencies": {"foo-bar": "any"}},
    {"dependencies": {"foo.": "any"}},
    {"dependencies": {"lib": "any"}},
    {"environment": {"sdk": {"version": "^3.0.0"}}},
    {"environment": {"sdk": "^3.0.0", "dart": "^3.0.0"}},
    depending("^1.2"),
    depending({"path": "../dep"}),
    depending({"git": 12}),
    depending({"git": "../dep"}),
    depending({"git": {"url": GIT, "ref": []}}),
    depending({"git": {"url": GIT, "path": "../dep"}}),
    depending({"hosted": 3}),
    depending({"hosted": "x.example"}),
    depending({"hosted": {"url": "https://me@x.example"}}),
    depending({"hosted": SERVER}, OLD_SDK),
    depending({"hosted": {"url": SERVER}}, OLD_SDK),
    depending({"sdk": None}),
    depending({"sdk": "flutter", "hosted": SERVER}),
]
READABLE = [
    {"environment": None, "dependencies": None},
    {"environment": {"sdk": OLD_SDK, "flutter": None, "fuchsia": "any"}},
    {"dependencies": {"Old.Name_2": ">= 1.0.0<2.0.0"}, "dev_dependencies": {"a-b": {"path": 3}}},
    depending({}),
    depending({"hosted": None, "version": None}),
    depending({"hosted": "dep"}, OLD_SDK),
    depending({"hosted": {"name": "dep", "url": SERVER, "more": 1}}, OLD_SDK),
    depending({"hosted": SERVER}, "<4.0.0 >=2.15.0-0"),
    depending({"git": "git@x.example:a.git"}),
    depending({"git": {"url": "git://x.example/a.git", "ref": None, "path": "a/b"}, "version": "any"}),
    depending({"unknown": 3}),
]


@pytest.mark.parametrize("way", ["upload", "import", "upstream"])
def test_only_versions_whose_requirements_dart_can_read_are_listed(place, way):
    cases = {f"1.0.{n}": keys for n, keys in enumerate(READABLE + UNREADABLE)}
    if way == "upstream":
        entries = [offer(place.up, "lib", version, **keys) for version, keys in cases.items()]
        offer_list(place.up, "lib", entries)
    for version, keys in cases.items():
        if way == "upload":
            assert publish(place, "lib", version, **keys).status == (204 if keys in READABLE else 400), keys
        if way == "import":
            path, data = f"packages/lib/versions/{version}.tar.gz", archive("lib", version, **keys)
            answer = import_file(place.admin, "pub", f"{place.hosted}/{path}", data)
            assert ("not listed" in answer.json().get("omitted", "")) == (keys in UNREADABLE), keys
            assert place.get(place.hosted, path).body == data
    assert [cases[version] for version in versions(place, place.group)] == READABLE


def test_an_import_keeps_what_another_registry_has_accepted(place):
    data = archive("OldLib", "0.1.0")
    import_file(
        place.admin, "pub", f"{place.hosted}/packages/OldLib/versions/0.1.0.tar.gz", data, 1612325106000
    )
    assert listing(place, place.hosted, "OldLib")["latest"]["published"] == "2021-02-03T04:05:06Z"
