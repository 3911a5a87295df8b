# SPDX-License-Identifier: Apache-2.0
"""An upgrade never makes a retention rule delete more."""
import contextlib
import itertools
import json
import random
from urllib.parse import quote

import pytest

from backups import run_retention
from compat_releases import RELEASES
from fake_clock import backdate, stopped_replica
from oci import make_group, make_repo, push_blob, push_image
from old_servers import Nexus, Operator
from pantera import wait_until
from replicas import select
from retention_site import import_aged
from upgrades import PREVIOUS, TODAY, make_leader, replace, run_previous, run_release, wait_state


def column(node, query):
    return {value for (value,) in select(node, query)}


def note_download(node, path):
    admin = node.admin()
    admin.put(f"/other/{path}", b"x")
    admin.get(f"/other/{path}")
    wait_until("the download", lambda: path in column(node, "SELECT path FROM download"))


def days_pass(node):
    with stopped_replica(node) as db:
        db.execute("UPDATE counter SET value = value - 10 WHERE name = 'download_since'")
        db.execute("UPDATE retention SET done_ms = done_ms - 10 * 86400000")
    backdate(node, 10)


def left_by_run(node):
    admin = node.admin()
    wait_until("no other job", lambda: not column(node, "SELECT id FROM job WHERE state = 'running'"))
    run_retention(admin, [node])
    return column(node, "SELECT path FROM artifact WHERE doc AND (path GLOB '*/_tags/*' OR path GLOB '*.sh')")


@pytest.mark.long
def test_files_stay_until_all_their_downloads_are_known(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.4.0")
    admin = node.start().admin()
    for repo in ("member", "alone"):
        make_repo(admin, repo)
        push_image(admin, f"{repo}/app", repo)
    make_group(admin, "all", ["member"])
    admin.put_repo("files")
    admin.put_repo("other")
    for path in (".tools/setup.sh", "plain.sh"):
        admin.put(f"/files/{path}", b"x")
    note_download(node, "first")
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    days_pass(node)
    node.admin().get("/v2/all/app/manifests/member")
    node.admin().get("/files/.tools/setup.sh")

    replace(node, TODAY)
    admin = node.admin()
    wait_state(admin, "done")
    for repo in ("member", "alone", "files"):
        admin.must("PATCH", f"/repositories/{repo}", {"repo": {"retention": [{"unused_for": "5d"}]}})
    note_download(node, "upgraded")
    assert left_by_run(node) >= {"app/_tags/member", ".tools/setup.sh"}

    days_pass(node)
    assert left_by_run(node) == set()


def run_daily(node):
    with stopped_replica(node) as db:
        db.execute("DELETE FROM job WHERE kind = 'retention'")
    finished = "SELECT kind FROM job WHERE state = 'done'"
    wait_until("the daily run", lambda: "retention" in column(node, finished))


@pytest.mark.long
@pytest.mark.parametrize("held", [False, True])
def test_the_daily_run_leaves_a_day_to_read_the_preview(make_node, held):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.4.0")
    admin = node.start().admin()
    make_repo(admin, "images", retention=[{"older_than": "5d"}])
    push_blob(admin, "images/app", b"a layer without a manifest")
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    days_pass(node)

    if held:
        replace(node, PREVIOUS.program)
        wait_state(node.admin(), "done")
        replace(node, TODAY, hold=True)
        run_daily(node)
    replace(node, TODAY)
    wait_state(node.admin(), "done")
    run_daily(node)
    assert len(node.admin().must("GET", "/repositories/images/retention")["items"]) == 1

    with stopped_replica(node) as db:
        db.execute("UPDATE retention SET done_ms = done_ms - 86400000")
    run_daily(node)
    assert not column(node, "SELECT path FROM artifact")


LIMITS = ({"keep_versions": 2}, {"older_than": "5d"}, {"older_than": "30d"})
# The scopes that each release has added.
SCOPES = {
    "0.5.0": {"file": ({}, {"match": "*.zip"}),
              "docker": ({}, {"match": "pr-*"}, {"match": "*:pr-[1-4]"}, {"match": "pr-tools/*"},
                         {"match": "*/_tags/[[:digit:]]"})},
    "0.7.0": {"file": ({"except": ["*-3.zip"]}, {"packages": ["notes/*"]}),
              "docker": ({"versions": ["[1-4]"]},)},
    "0.8.0": {"file": ({"folders": "tool/*"},), "docker": ()},
}
REVIEWS = {"match": "pr-*", "older_than": "5d"}
NEW_KEYS = {"include_imported", "match_on", "package_paths"}


def fill_at_random(admin, repo, kind):
    """Moved tags, and versions with late, replaced and imported files."""
    chance, written = random.Random(repo), set()
    if kind == "docker":  # "pr-*" selects the first as a path, and the second as a tag.
        for image, tag in itertools.product(("pr-tools", "app"), "123"):
            push_image(admin, f"{repo}/{image}", tag if image == "pr-tools" else f"pr-{tag}", tag.encode())
        for step in range(4):
            push_image(admin, f"{repo}/app", str(chance.randint(1, 4)), b"%d" % step)
        return
    admin.put(f"/{repo}/notes/today.txt", b"x")
    import_aged(admin, repo, "tool/9/tool-9.zip", 100)
    for step in range(10):
        version = chance.randint(1, 7)
        path = f"tool/{version}/tool-{version}{chance.choice(('.zip', '-debug.zip', '.sbom'))}"
        if path in written or chance.random() < 0.4:
            admin.put(f"/{repo}/{path}", b"%d" % step)
        else:
            import_aged(admin, repo, path, chance.choice((None, 50, 60 + step, 90 - step)))
        written.add(path)


def rules_create(node, release):
    """Runs the release, and returns the documents of the repositories that it has created."""
    switch(node, release)
    admin, documents = node.admin(), {}
    for kind in ("file", "docker"):
        scopes = [scope for since, added in SCOPES.items() if since <= release for scope in added[kind]]
        for number, (scope, limit) in enumerate(itertools.product(scopes, LIMITS)):
            repo = f"{kind}{number}-{release[2]}"
            documents[repo] = {"repo": {"type": kind, "storage": "default", "retention": [scope | limit]}}
            admin.must("PUT", f"/repositories/{repo}", documents[repo])
            fill_at_random(admin, repo, kind)
    return documents


def switch(node, release, hold=False):
    """Restarts the node with a release, or with today's program."""
    replace(node, next((each.program for each in RELEASES if each.version == release), TODAY), hold)
    if not hold:
        wait_state(node.admin(), "done")


def node_of(make_node, release):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, release)
    return node.start()


def age(node):
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    wait_until("the daily run", lambda: not column(node, "SELECT id FROM job WHERE state = 'running'"))
    backdate(node, 10)


def previewed(node, repos):
    admin = node.admin()
    return {(repo, path) for repo in repos
            for row in admin.must("GET", f"/repositories/{repo}/retention")["items"]
            for path in (row["path"], *row.get("parts", ()))}


def save(node, repo, *rules):
    node.admin().must("PATCH", f"/repositories/{repo}", {"repo": {"retention": rules}})


def delete(node, repos):
    """Returns the ids of the deletions."""
    admin, deletions = node.admin(), []
    for repo in repos:
        admin.must("DELETE", f"/repositories/{repo}")
        deletions.append(admin.must("GET", "/deletions")["items"][0]["id"])
    return deletions


def undo(node, deletions):
    admin = node.admin()
    for deletion in deletions:
        admin.must("POST", f"/deletions/{deletion}/undo", {})


def test_rules_of_three_releases_keep_their_previews(make_node):
    node = node_of(make_node, "0.5.0")
    documents = {}
    for release in SCOPES:
        documents |= rules_create(node, release)
    age(node)
    before = previewed(node, documents)
    assert {("docker4-5", "pr-tools/_tags/1"), ("docker4-7", "app/_tags/pr-1"),
            ("file1-8", "tool/9/tool-9.zip"), ("file10-8", "notes/today.txt")} <= before
    assert not before & {("docker4-5", "app/_tags/pr-1"), ("docker4-7", "pr-tools/_tags/1"),
                         ("file1-7", "tool/9/tool-9.zip"), ("file10-7", "notes/today.txt")}

    switch(node, TODAY, hold=True)
    assert previewed(node, documents) == before
    undo(node, delete(node, documents))
    assert previewed(node, documents) == before
    switch(node, "0.8.0")
    assert previewed(node, documents) == before

    switch(node, TODAY, hold=True)
    deletions = delete(node, list(documents)[::2])
    switch(node, TODAY)
    undo(node, deletions)
    assert previewed(node, documents) == before
    admin = node.admin()
    spelled_out = {repo: admin.must("GET", f"/repositories/{repo}") for repo in documents}
    assert spelled_out["docker4-5"]["repo"]["retention"] == [REVIEWS | {"match_on": "paths"}]
    assert spelled_out["file1-7"] == documents["file1-7"]
    assert {key for each in spelled_out.values() for key in each["repo"]["retention"][0]} > NEW_KEYS

    for repo, document in documents.items():  # yesterday's files
        admin.must("PUT", f"/repositories/{repo}", document)
    assert previewed(node, documents) < before
    for repo, document in spelled_out.items():
        admin.must("PUT", f"/repositories/{repo}", document)
    assert previewed(node, documents) == before


@pytest.mark.parametrize("release", ["0.5.0", "0.7.0"])
def test_the_previews_of_an_earlier_release_do_not_grow(make_node, release):
    node = node_of(make_node, release)
    documents = rules_create(node, release)
    age(node)
    before = previewed(node, documents)
    switch(node, TODAY)
    after = previewed(node, documents)
    # These releases previewed imported files, which their runs then skipped.
    assert after < before
    assert {path for repo, path in before - after if "/_tags/" in path} == set()


def reviews_create(node, repo):
    make_repo(node.admin(), repo, retention=[REVIEWS])
    push_image(node.admin(), f"{repo}/pr-tools", "1")
    push_image(node.admin(), f"{repo}/app", "pr-1")


def going_tags(node, repo):
    return {path for _, path in previewed(node, [repo]) if "/_tags/" in path}


def test_rules_that_0_8_has_forgotten_delete_less(make_node):
    node = node_of(make_node, "0.5.0")
    reviews_create(node, "old")
    switch(node, "0.8.0")
    reviews_create(node, "new")
    age(node)
    old, new = delete(node, ["old", "new"])

    switch(node, TODAY, hold=True)
    assert "finish the upgrade" in node.admin().api("POST", f"/deletions/{old}/undo", {}).json()["message"]
    undo(node, [new])
    switch(node, "0.8.0")
    assert going_tags(node, "new") == {"app/_tags/pr-1"}
    switch(node, TODAY)
    undo(node, [old])
    assert (going_tags(node, "old"), going_tags(node, "new")) == (set(), {"app/_tags/pr-1"})
    assert "match_on" in node.admin().must("GET", "/repositories/old/retention")["warnings"][0]


def test_rules_that_are_saved_during_a_hold_keep_their_meaning(make_node):
    node = node_of(make_node, "0.5.0")
    reviews_create(node, "images")
    node.admin().put_repo("files")
    for path in ("releases/tool.sh", "nightly/tool.sh"):
        node.admin().put(f"/files/{path}", b"x")
    import_aged(node.admin(), "files", "imported.sh", 50)
    switch(node, "0.8.0")
    age(node)

    switch(node, TODAY, hold=True)
    save(node, "images")
    save(node, "images", REVIEWS)
    save(node, "files", {"older_than": "5d"}, {"protect": True, "packages": ["releases/*"]})
    document = {"repo": {"type": "file", "storage": "default", "retention": [REVIEWS]}}
    step = {"method": "PUT", "path": "/repositories/files", "body": document}
    (planned,) = node.admin().must("POST", "/config/plan", {"steps": [[step]]})["answers"]
    assert planned["status"] == 200, planned
    refused = node.admin().api("PATCH", "/repositories/images",
                               {"repo": {"retention": [REVIEWS | {"match_on": "paths"}]}})
    assert refused.status >= 400 and b"0.9.0" in refused.body
    for release, hold in ((TODAY, True), ("0.8.0", False), (TODAY, False)):
        switch(node, release, hold)
        assert going_tags(node, "images") == {"app/_tags/pr-1"}
        assert previewed(node, ["files"]) == {("files", "nightly/tool.sh")}
    assert left_by_run(node) == {"pr-tools/_tags/1", "releases/tool.sh", "imported.sh"}


def preview_and_save(node, repo, *rules):
    """Checks that the draft and the saved rules agree. Returns the paths to delete, and the warnings."""
    admin, path = node.admin(), f"/repositories/{repo}"
    draft = admin.must("GET", f"{path}/retention?rules={quote(json.dumps(rules))}")
    answer = admin.must("PATCH", path, {"repo": {"retention": rules}}) or {}
    saved = admin.must("GET", f"{path}/retention")
    assert (draft["items"], draft["kept"]) == (saved["items"], saved["kept"])
    assert draft["warnings"] == answer.get("warnings", []) == saved["warnings"]
    advice = draft["warnings"] + [row["reason"] for row in draft["kept"]]
    assert all("finalized" in text for text in advice if any(key in text for key in NEW_KEYS)), advice
    return {row["path"] for row in draft["items"] if row["version"] or repo == "files"}, draft["warnings"]


def test_drafts_of_image_rules_agree_with_the_saved_rules_during_a_hold(make_node):
    node = node_of(make_node, "0.5.0")
    reviews_create(node, "old")
    switch(node, "0.8.0")
    reviews_create(node, "new")
    save(node, "new")
    age(node)

    switch(node, TODAY, hold=True)
    assert preview_and_save(node, "new", REVIEWS) == ({"app/_tags/pr-1"}, [])
    protection = {"protect": True, "match": "pr-*"}
    assert preview_and_save(node, "new", {"older_than": "5d"}, protection) == ({"pr-tools/_tags/1"}, [])
    assert preview_and_save(node, "old", REVIEWS | {"older_than": "6d"}) == ({"pr-tools/_tags/1"}, [])
    for release in ("0.8.0", TODAY):
        switch(node, release)
        assert going_tags(node, "old") == going_tags(node, "new") == {"pr-tools/_tags/1"}


def test_drafts_of_file_rules_agree_with_the_saved_rules_during_a_hold(make_node):
    node = node_of(make_node, "0.8.0")
    rule, by_path = {"older_than": "5d"}, {"older_than": "5d", "packages": ["notes/*"]}
    node.admin().put_repo("files")
    node.admin().put("/files/notes/today.txt", b"x")
    import_aged(node.admin(), "files", "imported.sh", 50)
    save(node, "files", rule, by_path)
    age(node)

    switch(node, TODAY, hold=True)
    assert preview_and_save(node, "files", by_path, rule) == ({"notes/today.txt", "imported.sh"}, [])
    assert preview_and_save(node, "files", rule | {"except": ["notes/*"]}) == ({"imported.sh"}, [])
    switch(node, "0.8.0")
    save(node, "files")

    switch(node, TODAY, hold=True)
    going, warnings = preview_and_save(node, "files", rule, by_path)
    assert going == {"notes/today.txt"}
    assert "include_imported" in str(warnings) and "package_paths" in str(warnings)
    for release in ("0.8.0", TODAY):
        switch(node, release)
        assert previewed(node, ["files"]) == {("files", "notes/today.txt")}


def test_a_new_rule_gets_a_warning_while_a_node_of_0_8_could_save_it(make_cluster):
    first, *others = make_cluster(prepare=run_previous).nodes
    admin, rules = first.admin(), [{"older_than": "5d"}]
    admin.put_repo("files")
    draft = f"/repositories/files/retention?rules={quote(json.dumps(rules))}"
    replace(first, TODAY, hold=True)
    make_leader(admin, others[0])
    assert "0.8.0" in str(admin.must("GET", draft)["warnings"])
    assert "0.8.0" in str(admin.must("PATCH", "/repositories/files", {"repo": {"retention": rules}}))
    assert admin.must("GET", draft)["warnings"] == []

    admin.must("PATCH", "/repositories/files", {"repo": {"retention": []}})
    for node in others:
        replace(node, TODAY, hold=True)
    wait_until("no warning", lambda: admin.api("GET", draft).json().get("warnings") == [])


class NexusWithCleanup(Nexus):
    def answer(self, request):
        if request.route.endswith("/cleanup-policies"):
            return 200, [{"name": "old", "criteriaLastBlobUpdated": 30}]
        return super().answer(request)


def test_a_cleanup_policy_of_nexus_is_migrated_during_a_hold(make_node, tmp_path):
    node = node_of(make_node, "0.8.0")
    switch(node, TODAY, hold=True)
    pantera = Operator(node, tmp_path)
    with contextlib.closing(NexusWithCleanup()) as old:
        old.repository("raw", "hosted", "raw", cleanup={"policyNames": ["old"]})
        assert '"include_imported": true' in pantera.move(old)
        assert node.admin().must("GET", "/repositories/raw")["repo"]["retention"] == [{"older_than": "30d"}]

        switch(node, TODAY)
        assert pantera.differences() == []
        plan = pantera.plan()
        plan["repositories"][0]["repo"]["retention"][0]["include_imported"] = True
        pantera.edit(plan)
        pantera("migrate", "run", "--replace")
        assert pantera.differences() == []
        shown = pantera("migrate", "nexus", old.url, "--source-user", "admin", "--force")
        assert "include_imported" not in shown
        (entry,) = pantera.plan()["repositories"]
        assert entry["repo"]["retention"] == [{"older_than": "30d", "include_imported": True}]
