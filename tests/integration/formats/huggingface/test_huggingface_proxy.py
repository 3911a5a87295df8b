# SPDX-License-Identifier: Apache-2.0
"""What proxies and groups of models check, keep and hide."""

import json
import re

import pytest

from drivers import Huggingface
from huggingface_kit import UPSTREAM_SECRET, commit_body, git_id, sha256
from pantera import wait_until

KIND = Huggingface()
FILES = {"config.json": b"{}", "chunked.txt": b"no length", "weights/model.bin": b"w" * 2000}
WEEK = {"duration": "P7D"}


def proxy_of(place, hub, **keys):
    return place.proxy_of(KIND, [{"url": hub.url, "token": UPSTREAM_SECRET}], **keys)


def group_of(place, *members, **keys):
    return place.repository(KIND, "-group", members=members, **keys)


def get(place, repo, path, revision="main", method="GET"):
    return place.admin.repo(method, f"/{repo}/acme/lib/resolve/{revision}/{path}")


def api(place, repo, path):
    return place.admin.repo("GET", f"/{repo}/api/models/acme/lib/{path}")


def settle(place, repo):
    """A download ends before its row is stored. A listing waits for the rows of its node."""
    for client in place.admin.clients:
        client.must("GET", f"/repositories/{repo}/tree")


def test_a_head_comes_from_the_tree(place, hub):
    commit, proxy = hub.commit(FILES, ref="refs/pr/1"), proxy_of(place, hub)
    for path, digest in (("config.json", git_id), ("weights/model.bin", sha256)):
        head = get(place, proxy, path, "refs%2Fpr%2F1", "HEAD").headers
        assert (head["X-Repo-Commit"], head["X-Linked-Etag"]) == (commit, f'"{digest(FILES[path])}"')
        assert head["Content-Length"] == str(len(FILES[path]))
    for revision, code in ((commit, "EntryNotFound"), ("v9", "RevisionNotFound"), ("main", "RepoNotFound")):
        assert get(place, proxy, "weights", revision, "HEAD").headers["X-Error-Code"] == code
    assert not [path for _, path, _ in hub.log if "/resolve/" in path]


@pytest.mark.parametrize("path", FILES)
def test_wrong_bytes_of_the_right_size_are_refused(place, hub, path):
    hub.commit(FILES)
    proxy, hub.spoil = proxy_of(place, hub), lambda data: bytes(len(data))
    assert place.admin.clients[0].is_withheld(f"/{proxy}/acme/lib/resolve/main/{path}")
    hub.spoil = lambda data: data
    assert get(place, proxy, path).body == FILES[path]


def test_equal_files_are_fetched_once_and_outlast_upstream(place, hub):
    proxy = proxy_of(place, hub)
    changed = FILES | {"config.json": b"[]", "renamed.bin": FILES["weights/model.bin"], "empty": b""}
    for files in (FILES, changed):
        commit = hub.commit(files)
        assert {path: get(place, proxy, path).body for path in files} == files
        settle(place, proxy)
    assert hub.sent == [*FILES, "config.json", "empty"]
    hub.close()
    for repo, revision in ((proxy, "main"), (group_of(place, proxy), commit)):
        assert {path: get(place, repo, path, revision).body for path in changed} == changed
    block = place.admin.must("POST", "/blocks", {"upstream": hub.url, "reason": "taken over"})
    stored = f"/repositories/{proxy}/artifact/download?path=acme/lib/{commit}/renamed.bin"
    assert place.admin.api("GET", stored).status == 403
    place.admin.must("DELETE", f"/blocks/{block['id']}")


def test_a_long_tree_has_our_own_pages_and_nothing_of_upstream(place, hub):
    files = FILES | {f"data/{number}": b"x" for number in range(2500)}
    hub.commit(files | {"../outside": b"x", "line\nfeed": b"x"})
    group = group_of(place, proxy_of(place, hub))
    pages = [api(place, group, "tree/main?recursive=True")]
    while link := pages[-1].headers["Link"]:
        pages.append(place.admin.repo("GET", re.match(rf"<http://[^/]+(/{group}/.*)>", link)[1]))
    assert [len(page.json()) for page in pages] == [1000, 1000, 505]
    assert [entry["path"] for page in pages for entry in page.json()] == sorted([*files, "data", "weights"])
    assert len(api(place, group, "tree/main").json()) == 4
    others = [api(place, group, path) for path in ("revision/main", "refs", "commits/main")]
    for answer in (*pages, *others, get(place, group, "weights/model.bin")):
        assert answer.status == 200
        assert not re.search(f"(?i)xet|{UPSTREAM_SECRET}|{hub.url}", f"{answer.headers}{answer.body}")


def test_an_incomplete_tree_is_neither_served_nor_kept(place, hub):
    commit, proxy = hub.commit(FILES), proxy_of(place, hub)
    tree = f"api/models/acme/lib/tree/{commit}?recursive=true&expand=false"
    hub.faults[tree] = lambda request: request.answer(200, b"[]")
    assert get(place, proxy, "config.json").status == 502
    hub.faults.clear()
    assert get(place, proxy, "config.json").status == 200


def test_only_main_falls_back_to_an_older_commit(place, hub):
    hub.commit({}, title="initial commit")
    old, young = hub.commit({"a": b"old"}, days=10), hub.commit({"a": b"young"}, days=1)
    hub.refs["v2"] = young
    proxy = proxy_of(place, hub, cooldown=WEEK)
    got = get(place, proxy, "a")
    assert (got.body, got.headers["X-Repo-Commit"]) == (b"old", old) and young in got.headers["X-HF-Warning"]
    stricter = proxy_of(place, hub, cooldown={"duration": "P30D"})
    for repo, revision in ((proxy, young), (proxy, "v2"), (stricter, "main")):
        refused = get(place, repo, "a", revision, "HEAD")
        assert refused.status == 403 and "TOO_YOUNG" in refused.headers["X-Error-Message"]
    place.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock", {"artifact": f"acme/lib@{young}"})
    assert get(place, proxy, "a").body == b"young"


@pytest.mark.parametrize(("fact", "value"), [("gated", "manual"), ("private", True)])
def test_a_restricted_model_needs_the_operators_word(place, hub, fact, value):
    commit, hub.facts = hub.commit(FILES), {fact: value}
    proxy = proxy_of(place, hub, share_gated=fact != "gated", share_private=fact != "private")
    answers = [api(place, proxy, path) for path in ("", f"tree/{commit}", "refs", "commits/main")]
    for refused in (*answers, get(place, group_of(place, proxy), "config.json", commit)):
        assert refused.status == 403 and f"share_{fact}" in refused.json()["error"]
    assert get(place, proxy_of(place, hub, **{f"share_{fact}": True}), "config.json").status == 200


def test_an_old_name_escapes_no_rule(place, hub):
    hub.commit(FILES)
    hub.facts, proxy = {"id": "Acme/Renamed"}, proxy_of(place, hub)
    path = "/{}/old/resolve/main/config.json"
    assert place.admin.repo("GET", path.format(proxy)).status == 200
    group = group_of(place, proxy, deny_upstream=["acme/*"])
    assert place.admin.repo("GET", path.format(group)).status == 404
    place.admin.must("POST", "/blocks", {"package": "pkg:huggingface/acme/renamed", "reason": "bad"})
    assert place.admin.repo("GET", path.format(proxy)).status == 403


def test_a_block_on_an_old_name_refuses_that_name(place, hub):
    old, _ = hub.commit(FILES), hub.commit(FILES, days=1)
    hub.facts, proxy = {"id": "acme/present"}, proxy_of(place, hub, cooldown=WEEK)
    paths = [f"/{repo}/former/resolve/main/config.json" for repo in (proxy, group_of(place, proxy))]
    for path in paths:
        assert place.admin.repo("GET", path).headers["X-Repo-Commit"] == old
    place.admin.must("POST", "/blocks", {"package": "huggingface:former", "reason": "steals tokens"})
    for path in paths:
        refused = place.admin.repo("GET", path)
        assert refused.status == 403 and "steals tokens" in refused.json()["error"]


def test_the_facts_of_a_gguf_model_are_kept(place, hub):
    hub.commit(FILES)
    hub.facts = {"gguf": {"architecture": "llama", "context_length": 8192}}
    assert api(place, proxy_of(place, hub), "revision/main").json()["gguf"] == hub.facts["gguf"]


def test_each_repository_on_the_way_can_refuse_files(place, hub):
    commit, refuse = hub.commit(FILES), {"refuse_files": ["*.BIN"]}
    strict, lax = proxy_of(place, hub, **refuse), proxy_of(place, hub)
    inner = group_of(place, lax, **refuse)
    assert get(place, group_of(place, lax, strict), "weights/model.bin").status == 200
    for repo in (strict, group_of(place, strict, lax), inner, group_of(place, inner)):
        assert get(place, repo, "weights/model.bin").status == 403
        assert place.admin.repo("GET", f"/{repo}/acme/lib/{commit}/weights/model.bin").status == 403
        for listing in (api(place, repo, "revision/main"), api(place, repo, "tree/main?recursive=1")):
            assert b"config.json" in listing.body and b"model.bin" not in listing.body


def test_a_group_takes_a_model_from_one_member(place, hub):
    theirs, hosted = hub.commit(FILES), place.repository(KIND)
    group = group_of(place, place.proxy(KIND, hosted), proxy_of(place, hub))
    assert get(place, group, "config.json", theirs).status == 200
    place.admin.repo("POST", f"/{hosted}/api/models/acme/lib/commit/main", commit_body({"a": b"first"}))
    assert [get(place, group, name).status for name in ("config.json", "a")] == [200, 404]
    place.admin.must("POST", f"/repositories/{group}/free", {"package": "acme/lib", "version": "*"})
    assert get(place, group, "a").body == b"first"
    assert [get(place, group, "config.json", revision).status for revision in ("main", theirs)] == [404, 404]


@pytest.mark.parametrize("young, pages", [(1, 1), (3, 4)])
def test_the_cooldown_reads_further_pages_of_commits_only_if_needed(place, hub, young, pages):
    hub.PAGE = 2
    allowed = [hub.commit(FILES) for _ in range(3)][-1]
    for _ in range(young):
        hub.commit(FILES, days=0)
    assert get(place, proxy_of(place, hub, cooldown=WEEK), "config.json").headers["X-Repo-Commit"] == allowed
    assert sum("/commits/" in path for _, path, _ in hub.log) == pages


def test_a_file_with_an_unsafe_name_gets_a_warning(place, hub):
    hub.commit(FILES | {"a\\b": b"x"})
    proxy = proxy_of(place, hub)
    for path in ("revision/main", "tree/main"):
        assert "a%5Cb" in api(place, proxy, path).headers["X-HF-Warning"]


def test_a_401_means_an_unknown_model_only_without_a_token(place, hub):
    hub.every = hub.status(401)
    assert get(place, place.proxy_of(KIND, [{"url": hub.url}]), "a").status == 404
    assert get(place, proxy_of(place, hub), "a").status == 403


def stored(place, repo, commit, path):
    return place.admin.api("GET", f"/repositories/{repo}/artifact/download?path=acme/lib/{commit}/{path}")


def store(place, proxy, commit, path):
    assert get(place, proxy, path, commit).status == 200
    wait_until("the stored file", lambda: stored(place, proxy, commit, path).status == 200)


def test_the_management_api_obeys_the_keys_of_the_format(place, hub):
    commit, hub.facts = hub.commit(FILES), {"gated": "manual"}
    proxy = proxy_of(place, hub, share_gated=True)
    store(place, proxy, commit, "config.json")
    strict = group_of(place, proxy, refuse_files=["*.json"])
    assert stored(place, strict, commit, "config.json").status == 403
    place.admin.must("PATCH", f"/repositories/{proxy}", {"repo": {"share_gated": False}})
    refused = stored(place, proxy, commit, "config.json")
    assert refused.status == 403 and "share_gated" in refused.json()["message"]


def test_main_falls_back_past_all_commits_with_a_blocked_file(place, hub):
    path, bad = "weights/model.bin", b"bad weights" * 200
    clean = hub.commit(FILES)
    tainted = [hub.commit(FILES | {path: bad, "README.md": b"%d" % edit}) for edit in range(3)]
    proxy = proxy_of(place, hub)
    store(place, proxy, tainted[-1], path)
    assert get(place, proxy, path, tainted[0], "HEAD").status == 200
    place.admin.must("POST", "/blocks", {"digest": f"sha256:{sha256(bad)}", "reason": "runs code"})
    assert get(place, proxy, path, "main", "HEAD").headers["X-Repo-Commit"] == clean
    assert {get(place, proxy, path, commit, "HEAD").status for commit in tainted} == {403}


def test_creating_a_model_in_a_group_does_not_hide_upstreams(place, hub):
    hub.every = lambda request: request.answer(404, b"") if "/new" in request.path else hub.respond(request)
    hub.commit(FILES)
    hosted = place.repository(KIND)
    group = group_of(place, hosted, proxy_of(place, hub), upload_to=hosted)
    for name, status in (("lib", 409), ("new", 200), ("new", 409)):
        body = f'{{"organization": "acme", "name": "{name}"}}'.encode()
        answer = place.admin.repo("POST", f"/{group}/api/repos/create", body)
        assert (answer.status, answer.json()["url"]) == (status, f"acme/{name}")
    assert get(place, group, "config.json").body == b"{}"


@pytest.mark.parametrize("first", ["commit", "branch", "tag", "pull request"])
def test_the_first_write_starts_at_the_head_that_the_group_has_shown(place, hub, first):
    def post(path, body=None, **members):
        body = body or json.dumps(members).encode()
        return place.admin.repo("POST", f"/{group}/api/models/acme/lib/{path}", body).status

    def commit(revision, parent):
        return post(f"commit/{revision}", commit_body({"ours.txt": b"ours"}, parentCommit=parent))

    older, head = hub.commit(FILES), hub.commit(FILES)
    hosted = place.repository(KIND)
    group = group_of(place, hosted, proxy_of(place, hub), upload_to=hosted)
    assert (commit("main", older), post("branch/dev", startingPoint=older)) == (412, 404)
    assert (post("branch/main"), post("tag/main", tag="a..b")) == (409, 400)
    assert get(place, group, "config.json").headers["X-Repo-Commit"] == head

    revision = {"branch": "dev", "pull request": "refs%2Fpr%2F1"}.get(first, "main")
    if first == "branch":
        assert post("branch/dev") == post("branch/other", startingPoint=head) == 200
    if first == "tag":
        assert post(f"tag/{head}", tag="v0") == 200
    assert commit("main?create_pr=1" if first == "pull request" else revision, head) == 200
    assert get(place, group, "ours.txt", revision).body == b"ours"
    assert commit(revision, head) == 412


def test_the_parent_of_the_first_commit_is_the_head_that_the_cooldown_allows(place, hub):
    allowed = hub.commit(FILES)
    hub.commit({"config.json": b"new"}, days=0)
    hosted = place.repository(KIND)
    group = group_of(place, hosted, proxy_of(place, hub, cooldown=WEEK), upload_to=hosted)
    assert get(place, group, "config.json").headers["X-Repo-Commit"] == allowed
    body = commit_body({"ours.txt": b"ours"}, parentCommit=allowed)
    assert place.admin.repo("POST", f"/{group}/api/models/acme/lib/commit/main", body).status == 200


def test_files_are_still_fetched_while_the_rate_limit_of_the_api_is_used_up(make_node, hub):
    commit, admin = hub.commit(FILES), make_node().admin()
    config = {"type": "huggingface-proxy", "storage": "default", "remotes": [{"url": hub.url}]}
    admin.must("PUT", "/repositories/hub", {"repo": config | {"cache": {"metadata": {"ttl": "0s"}}}})
    admin.get("/hub/acme/lib/resolve/main/config.json")

    def limit(request):
        if request.path.startswith("/api/"):
            request.answer(429, b"", {"RateLimit": '"api";r=0;t=200'})
        else:
            hub.respond(request)

    hub.every, asked_before = limit, len(hub.log)
    admin.get("/hub/acme/other/resolve/main/config.json", 429)
    for revision, path in (("main", "weights/model.bin"), (commit, "chunked.txt")):
        assert admin.get(f"/hub/acme/lib/resolve/{revision}/{path}").body == FILES[path]
    assert sum(path.startswith("api/") for _, path, _ in hub.log[asked_before:]) == 1
