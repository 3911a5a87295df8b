# SPDX-License-Identifier: Apache-2.0
"""What the first runs of retention keep after an upgrade."""
import itertools
import random

import pytest

from backups import run_retention
from fake_clock import backdate, stopped_replica
from oci import make_group, make_repo, push_blob, push_image
from pantera import wait_until
from replicas import select
from retention_site import import_aged
from upgrades import TODAY, replace, run_release, wait_state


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
    in_use = {"app/_tags/member", ".tools/setup.sh"}

    replace(node, TODAY, hold=True)
    admin = node.admin()
    for repo in ("member", "alone", "files"):
        admin.must("PATCH", f"/repositories/{repo}", {"repo": {"retention": [{"unused_for": "5d"}]}})
    note_download(node, "held")
    assert left_by_run(node) == in_use

    days_pass(node)
    replace(node, TODAY)
    wait_state(node.admin(), "done")
    note_download(node, "upgraded")
    assert left_by_run(node) == in_use

    days_pass(node)
    assert left_by_run(node) == set()


def run_daily(node):
    with stopped_replica(node) as db:
        db.execute("DELETE FROM job WHERE kind = 'retention'")
    finished = "SELECT kind FROM job WHERE state = 'done'"
    wait_until("the daily run", lambda: "retention" in column(node, finished))


@pytest.mark.long
def test_the_daily_run_leaves_a_day_to_read_the_preview(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.4.0")
    admin = node.start().admin()
    make_repo(admin, "images", retention=[{"older_than": "5d"}])
    push_blob(admin, "images/app", b"a layer without a manifest")
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    days_pass(node)

    replace(node, TODAY)
    wait_state(node.admin(), "done")
    run_daily(node)
    assert len(node.admin().must("GET", "/repositories/images/retention")["items"]) == 1

    with stopped_replica(node) as db:
        db.execute("UPDATE counter SET value = value - 86400000 WHERE name = 'retention_upgraded_ms'")
    run_daily(node)
    assert not column(node, "SELECT path FROM artifact")


LIMITS = ({"keep_versions": 1}, {"keep_versions": 3}, {"older_than": "5d"}, {"older_than": "30d"})
SCOPES = {"file": ({}, {"match": "*.zip"}, {"match": "*-debug.zip"}, {"except": ["*-3.zip"]}),
          "docker": ({}, {"versions": ["[1-4]"]}, {"except": ["2"]})}


def fill_at_random(admin, repo, kind):
    """Moved tags, and versions with late, replaced and imported files."""
    chance, written = random.Random(repo), set()
    for step in range(16):
        version = chance.randint(1, 7)
        path = f"tool/{version}/tool-{version}{chance.choice(('.zip', '-debug.zip', '.sbom'))}"
        if kind == "docker":
            push_image(admin, f"{repo}/app", str(version), b"%d" % step)
        elif path in written or chance.random() < 0.4:
            admin.put(f"/{repo}/{path}", b"%d" % step)
        else:
            import_aged(admin, repo, path, chance.choice((None, 50, 60 + step, 90 - step)))
        written.add(path)


def previewed(node, repos):
    admin = node.admin()
    return {(repo, path) for repo in repos
            for row in admin.must("GET", f"/repositories/{repo}/retention")["items"]
            for path in (row["path"], *row.get("parts", ()))}


def test_saved_rules_delete_no_more_than_in_0_7(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.7.0")
    admin, rules = node.start().admin(), {}
    for kind, scopes in SCOPES.items():
        for number, (scope, limit) in enumerate(itertools.product(scopes, LIMITS)):
            repo = f"{kind}{number}"
            rules[repo] = scope | limit
            admin.must("PUT", f"/repositories/{repo}",
                       {"repo": {"type": kind, "storage": "default", "retention": [rules[repo]]}})
            fill_at_random(admin, repo, kind)
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    backdate(node, 10)
    before = previewed(node, rules)

    replace(node, TODAY, hold=True)
    after = previewed(node, rules)
    assert after < before
    assert {repo for repo, _ in before - after if repo.startswith("docker")} == set()
    replace(node, TODAY)
    admin = node.admin()
    wait_state(admin, "done")

    def save(repo, *new_rules):
        admin.must("PATCH", f"/repositories/{repo}", {"repo": {"retention": new_rules}})

    for repo, rule in rules.items():
        save(repo, {"protect": True, "versions": ["99"]}, rule)
    assert previewed(node, rules) == after
    for repo, rule in rules.items():  # A changed rule uses the original dates.
        save(repo, rule | {"packages": ["*"]})
    assert previewed(node, rules) - before


def test_a_saved_rule_still_skips_the_imported_files_that_0_7_only_previewed(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.7.0")
    node.start().admin().put_repo("files")
    import_aged(node.admin(), "files", "old.sh", 50)
    wait_until("the cluster's time", lambda: "settled_ms" in column(node, "SELECT name FROM counter"))
    left_by_run(node)  # Now the daily run is not due.
    backdate(node, 10)
    node.admin().must("PATCH", "/repositories/files", {"repo": {"retention": [{"older_than": "5d"}]}})
    assert previewed(node, ["files"]) and left_by_run(node) == {"old.sh"}

    replace(node, TODAY)
    wait_state(node.admin(), "done")
    assert not previewed(node, ["files"]) and left_by_run(node) == {"old.sh"}
    for exceptions in (["x"], ["x", "y"]):
        rule = {"older_than": "5d", "except": exceptions}
        node.admin().must("PATCH", "/repositories/files", {"repo": {"retention": [rule]}})
        assert left_by_run(node) == {"old.sh"}
    for rules in ([], [{"older_than": "5d"}]):
        node.admin().must("PATCH", "/repositories/files", {"repo": {"retention": rules}})
    assert left_by_run(node) == set()
