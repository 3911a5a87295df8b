# SPDX-License-Identifier: Apache-2.0
"""The protocol of the format galaxy: pages, links, odd uploads, and odd upstreams."""

import contextlib
import json

import pytest

from galaxy_kit import CONTENT, LONG_AGO, archive, members, offer, packed, sha256, upload
from old_servers import Nexus, Operator
from upstream import Upstream

COLLECTION = "api/v3/collections/acme/lib/"
UPSTREAM_LIST = f"{CONTENT}/index/acme/lib/versions/"


@pytest.fixture(name="place")
def _place(bench):
    place = bench.repositories("galaxy")
    place.configure_proxy(remotes=[{"url": f"{place.up.url}/api"}])
    return place


def offer_many(place, count, page_size=100):
    dates = dict.fromkeys((f"1.{minor}.0" for minor in reversed(range(count))), LONG_AGO)
    offer(place.up, "acme.lib", dates, page_size)
    return list(dates)


def versions(place, repo):
    page = place.get(repo, f"{COLLECTION}versions/?limit=100").json()
    assert page["links"]["next"] is None and page["meta"]["count"] == len(page["data"])
    return [item["version"] for item in page["data"]]


def download(place, repo, version):
    details = place.get(repo, f"{COLLECTION}versions/{version}/").json()
    assert f"/{repo}/" in details["download_url"]
    data = place.bench.follow(details["download_url"]).body
    assert sha256(data) == details["artifact"]["sha256"]
    return data


def test_a_proxy_follows_the_redirects_of_the_public_server(place):
    """l3ender/nexus-repository-ansiblegalaxy#23: archives got 404 after the server had moved its paths."""
    offer_many(place, 1)
    assert download(place, place.group, "1.0.0") == archive("acme.lib", "1.0.0")


def test_every_link_leads_to_the_address_that_the_client_used(place):
    """l3ender/nexus-repository-ansiblegalaxy#21: behind a reverse proxy, downloads led to 127.0.0.1."""
    offer_many(place, 1)
    for path in ("", "versions/", "versions/1.0.0/"):
        body = place.admin.repo(
            "GET", f"/{place.group}/{COLLECTION}{path}", headers={"Host": "a.example"}
        ).body
        assert f"http://a.example/{place.group}/api/".encode() in body
        assert b"127.0.0.1" not in body and b'"/api' not in body


@pytest.mark.parametrize(("count", "page_size"), [(148, 100), (35, 10)])
def test_a_proxy_reads_every_page(place, count, page_size):
    """getnora-io/nora#876: links without a host got 404. getnora-io/nora#433: the first page was repeated."""
    offered = offer_many(place, count, page_size)
    assert versions(place, place.group) == offered
    assert download(place, place.group, "1.0.0") == archive("acme.lib", "1.0.0")
    with place.up.refusing():
        assert versions(place, place.group) == offered


def test_a_proxy_of_a_proxy_has_the_versions_of_later_pages(place):
    """l3ender/nexus-repository-ansiblegalaxy#26."""
    offered, inner = offer_many(place, 120), f"{place.name}-inner"
    token = place.admin.must("POST", "/auth/token/generate", {"label": inner})["token"]
    url = f"http://127.0.0.1:{place.bench.node.port}/{place.proxy}/api"
    place.configure_proxy(inner, remotes=[{"url": url, "token": token}])
    assert versions(place, inner) == offered
    assert download(place, inner, "1.0.0") == archive("acme.lib", "1.0.0")


@pytest.mark.parametrize("has_new_urls", [False, True])
def test_an_upstream_whose_pages_never_end_gets_an_error(place, has_new_urls):
    def answer(handler):
        following = f"?page={place.up.count() if has_new_urls else 2}"
        handler.answer(200, json.dumps({"next": following, "results": [{"version": "1.0.0"}]}).encode())

    place.up.every = answer
    assert (
        b"repeats a page, or has more than 100" in place.get(place.proxy, f"{COLLECTION}versions/", 502).body
    )


def offer_empty_list(up):
    """That is how galaxy_ng says that it has no such collection."""
    offer(up, "acme.lib", {})
    page = {"meta": {"count": 0}, "links": {"next": None}, "data": []}
    up.files[f"{UPSTREAM_LIST}?limit=100"] = json.dumps(page).encode()


def test_an_empty_list_leaves_the_collection_to_the_next_remote(place):
    with contextlib.closing(Upstream()) as first:
        offer_empty_list(first)
        place.configure_proxy(remotes=[{"url": f"{up.url}/api"} for up in (first, place.up)])
        assert offer_many(place, 2) == versions(place, place.proxy)


def test_an_empty_list_does_not_replace_a_collection_that_is_kept(place):
    cache = {"metadata": {"ttl": "0s"}, "keep_vanished": True}
    place.configure_proxy(remotes=[{"url": f"{place.up.url}/api"}], cache=cache)
    assert offer_many(place, 1) == versions(place, place.proxy)
    offer_empty_list(place.up)
    assert versions(place, place.proxy) == ["1.0.0"]


def test_a_collection_has_the_fields_that_renovate_requires(place):
    offer_many(place, 1)
    collection = place.get(place.group, f"{CONTENT}/index/acme/lib/").json()
    assert collection["deprecated"] is False and collection["highest_version"]["version"] == "1.0.0"


def test_bad_entries_and_details_harm_only_their_version(place):
    offer_many(place, 3)
    page = json.loads(place.up.files[f"{UPSTREAM_LIST}?limit=100"])
    place.bench.offer(f"{UPSTREAM_LIST}?limit=100", page | {"data": [{"version": "../x"}, 7, *page["data"]]})
    place.bench.offer(f"{UPSTREAM_LIST}1.1.0/", {"version": "1.1.0", "metadata": {}})
    del place.up.files[f"{UPSTREAM_LIST}1.2.0/"]
    assert versions(place, place.proxy) == ["1.2.0", "1.1.0", "1.0.0"]
    assert place.get(place.proxy, f"{COLLECTION}versions/").headers["X-Pantera-Left-Out"]
    place.get(place.proxy, f"{COLLECTION}versions/1.1.0/", 502)
    place.get(place.proxy, f"{COLLECTION}versions/1.2.0/", 404)
    assert download(place, place.proxy, "1.0.0") == archive("acme.lib", "1.0.0")


def test_a_proxy_sends_a_token_with_the_word_that_the_upstream_wants(place):
    def answer(handler):
        is_known = handler.headers.get("Authorization") == "Token secret"
        handler.answer(200 if is_known else 401, json.dumps({"data": [{"version": "1.0.0"}]}).encode())

    place.up.every = answer
    place.configure_proxy(remotes=[{"url": f"{place.up.url}/api", "token": "secret"}])
    assert versions(place, place.proxy) == ["1.0.0"]


def test_an_upload_has_a_finished_task_and_its_details(place):
    data = archive("acme.lib", "1.0.0+b", dependencies={"acme.dep": ">=1.0.0"})
    task = place.admin.repo(*upload(place.hosted, data)).json()["task"]
    assert place.bench.follow(task).json()["state"] == "completed"
    assert place.bench.follow(task.replace("1.0.0", "2.0.0")).status == 404
    details = place.get(place.group, f"{COLLECTION}versions/1.0.0+b/").json()
    assert (details["metadata"]["dependencies"], details["requires_ansible"]) == (
        {"acme.dep": ">=1.0.0"},
        ">=2.9",
    )
    assert download(place, place.group, "1.0.0+b") == data


def test_a_plain_put_at_the_path_of_nexus_publishes(place):
    data = archive("acme.lib", "1.0.0")
    assert place.admin.repo("PUT", f"/{place.hosted}/{CONTENT}/artifacts/any.tar.gz", data).status == 202
    assert place.get(place.hosted, f"{UPSTREAM_LIST}1.0.0/").json()["artifact"]["sha256"] == sha256(data)


GOOD = members("acme.lib", "1.0.0")
BAD_UPLOADS = {
    "not a readable archive": b"nothing",
    "no MANIFEST.json in its root": packed({"galaxy.yml": b"name: lib\n"}),
    "not a JSON object": packed(GOOD | {"MANIFEST.json": b"{"}),
    "no FILES.json": packed({"MANIFEST.json": GOOD["MANIFEST.json"]}),
    "FILES.json does not match": packed(GOOD | {"FILES.json": b"{}"}),
    "not a valid collection name": archive("my-team.lib", "1.0.0"),
    "not a valid version": archive("acme.lib", "1.0"),
    "must map names": archive("acme.lib", "1.0.0", dependencies=["acme.dep"]),
    "must be a string": archive("acme.lib", "1.0.0", dependencies={"acme.dep": 1.0}),
}


@pytest.mark.parametrize("reason", BAD_UPLOADS)
def test_a_bad_upload_is_rejected_with_the_reason(place, reason):
    answer = place.admin.repo(*upload(place.hosted, BAD_UPLOADS[reason]))
    assert answer.status == 400 and reason in answer.json()["errors"][0]["detail"], answer


READABLE_RANGES = ["*", "1.0.0", "=1", "==1.0.0-rc.1+b", ">=1.2,<2,!=1.5.0", ">=2.0-0", ">=*", ">1.0.0rc1"]
UNREADABLE_RANGES = ["", "^1.0", "~=1.0", "1.*", "v1.0.0", ">= 1.0.0", ">=1.0, <2.0", ">=1.0,", "!1.0.0"]


def test_an_upload_needs_dependencies_that_the_client_can_read(place):
    good = [{"acme.dep": text} for text in READABLE_RANGES]
    good += [{"git+https://x.example/a.git": "main"}, {"https://x.example/a.tar.gz": "*"}]
    bad = [{"acme.dep": text} for text in UNREADABLE_RANGES]
    bad += [{name: "*"} for name in ("foo", "a.b.c", "my-team.dep", "../dep")]
    for n, dependencies in enumerate(good + bad):
        data = archive("acme.lib", f"1.0.{n}", dependencies=dependencies)
        answer = place.admin.repo(*upload(place.hosted, data))
        assert answer.status == (202 if dependencies in good else 400), (dependencies, answer)


def test_an_upload_must_have_its_announced_digest(place):
    answer = place.admin.repo(*upload(place.hosted, packed(GOOD), digest="ab" * 32))
    assert answer.status == 400 and b"sha256" in answer.body, answer


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("https://galaxy.example/", "https://galaxy.example/api"),
        ("https://hub.example/api/galaxy/content/published/",) * 2,
    ],
)
def test_a_migrated_proxy_gets_the_root_of_the_api(bench, tmp_path, old, new):
    with contextlib.closing(Nexus()) as nexus:
        nexus.repository("public", "proxy", "ansiblegalaxy", proxy={"remoteUrl": old})
        operator = Operator(bench.node, tmp_path)
        operator("migrate", "nexus", nexus.url, "--source-user", "admin")
    assert operator.plan()["repositories"][0]["repo"]["remotes"] == [{"url": new}]
