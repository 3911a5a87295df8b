# SPDX-License-Identifier: Apache-2.0
"""Properties of files: they follow their file, and search finds them."""
from urllib.parse import quote

import pytest

from drivers import FORMATS

DEFAULT_CONDITION = "one node"
FILE = next(kind for kind in FORMATS if kind.name == "file")


def change(client, repo, path, **body):
    return client.api("PATCH", f"/repositories/{repo}/properties?path={quote(path)}", body)


def properties(place, repo, path):
    return place.admin.must("GET", f"/repositories/{repo}/properties?path={quote(path)}")["properties"]


def filled(place, *paths, **keys):
    repo = place.repository(FILE, **keys)
    for path in paths:
        assert place.admin.repo("PUT", f"/{repo}/{path}", b"x").status == 201
    return repo


def test_a_change_replaces_only_the_keys_that_it_names(place):
    repo = filled(place, "d/a", "d/e/b", "d0")
    change(place.admin, repo, "d/a", set={"os": ["mac", "linux"], "team": "x", "old": ""})
    answer = change(place.admin, repo, "d", set={"team": "Grün"}, remove=["old"], recursive=True)
    assert answer.json() == {"files": 2}
    assert properties(place, repo, "d/a") == {"os": ["linux", "mac"], "team": ["Grün"]}
    assert properties(place, repo, "d0") == {}
    assert change(place.admin, repo, "d", set={"a": "b"}).status == 404


@pytest.mark.parametrize("body", [{}, {"set": {"a b": "c"}}, {"set": {"a": []}}, {"set": {"a": [1]}},
                                  {"set": []}, {"set": {"a": "b\n"}}, {"set": {"a": "b"}, "remove": ["a"]},
                                  {"remove": [None]}], ids=str)
def test_bad_changes_are_refused(place, body):
    assert change(place.admin, filled(place, "a"), "a", **body).status == 400


def test_a_change_needs_the_right_to_write_and_a_writable_repository(place):
    repo = filled(place, "a")
    token = place.admin.must("POST", "/auth/token/generate", {"label": "t", "repositories": {repo: ["read"]}})
    assert change(place.client(token=token["token"]), repo, "a", set={"a": "b"}).status == 403
    place.admin.must("PUT", f"/repositories/{repo}/read-only", {})
    assert change(place.admin, repo, "a", set={"a": "b"}).status == 403


@pytest.mark.parametrize("keys", [{}, {"keep_deleted": "1d"}], ids=["gone", "kept"])
def test_properties_stay_with_their_bytes(place, keys):
    admin, repo = place.admin, filled(place, "same", "replaced", "deleted", "restored", **keys)
    change(admin, repo, "", set={"ok": "yes"}, recursive=True)
    for path in ("deleted", "restored"):
        assert admin.repo("DELETE", f"/{repo}/{path}").status == 204
    for path, content in (("same", b"x"), ("replaced", b"y"), ("deleted", b"y")):
        assert admin.repo("PUT", f"/{repo}/{path}", content).status == 201
        assert bool(properties(place, repo, path)) == (path == "same")
    if keys:
        admin.must("POST", f"/repositories/{repo}/restore", {"path": "restored"})
        assert properties(place, repo, "restored") == {"ok": ["yes"]}


def test_search_finds_files_by_their_properties(place):
    repo = filled(place, "tool", "game", "plain")
    change(place.admin, repo, "tool", set={"os": ["linux", "mac"], "note": "a [b]"})
    change(place.admin, repo, "game", set={"os": "mac"})

    def search(query, sort="relevance"):
        return place.admin.api("GET", f"/search?repo={repo}&sort={sort}&q={quote(query)}")

    for query, paths in (("property:os", "game tool"), ("property:os=linux", "tool"), ("property:os=lin", ""),
                         ("property:os=m*", "game tool"), ("gam property:os=mac", "game"),
                         ("NOT property:os", "plain"), ('property:"note=a [b]"', "tool"),
                         ("property:os=mac NOT property:os=linux", "game"),
                         ("property:note OR property:nothing", "tool")):
        for sort in ("relevance", "name", "created_at"):
            hits = search(query, sort).json()["items"]
            assert sorted(hit["artifact_path"] for hit in hits) == paths.split(), query
    assert search("tool OR property:os").status == 400
