# SPDX-License-Identifier: Apache-2.0
"""Scans, lists, events and histories speak of names, tags, digests and kinds."""
from pathlib import Path

import pytest

import image_kinds
from backups import back_up, folder_storage
from command_line import Cli
from fake_clock import stopped_replica
from image_kinds import UNSCANNABLE, push, push_platforms
from oci import expect, make_repo
from pantera import USER, wait_until
from webhook_receiver import Receiver


@pytest.fixture(name="admin")
def admin_fixture(make_node):
    return make_node().admin()


@pytest.fixture(name="cli")
def cli_fixture(admin, tmp_path):
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}")
    return cli.login()


def history(client, repo, query="app"):
    items = client.must("GET", f"/repositories/{repo}/tag-history?package={query}")["items"]
    return [tuple(item[key] for key in ("tag", "action", "actor", "from", "to")) for item in reversed(items)]


def test_only_runnable_images_are_due_and_need_known_contents(admin):
    image_kinds.fill(admin)
    image_kinds.check(admin)


def test_pages_and_scans_agree_on_the_platforms_of_an_index(admin):
    make_repo(admin, "d")
    first = push(admin, "d/app", None) | {"platform": {"os": "linux", "architecture": "amd64"}}
    about = {"vnd.docker.reference.type": "attestation-manifest",
             "vnd.docker.reference.digest": first["digest"]}
    disguised = push(admin, "d/app", None, build="disguised") | {
        "annotations": about, "platform": {"os": "linux", "architecture": "arm64", "variant": "v8"}}
    unmarked = push(admin, "d/app", None, layer="application/vnd.in-toto+json") | {
        "platform": {"os": "unknown", "architecture": "unknown"}}
    image_kinds.push_index(admin, "d/app", [first, disguised, unmarked])
    platforms = ["linux/amd64", "linux/arm64/v8"]

    page = admin.must("GET", "/repositories/d/packages/app")
    assert [platform["platform"] for platform in page["images"][0]["platforms"]] == platforms
    wait_until("both platforms are due", lambda: platforms == sorted(
        item["platform"] or "" for item in admin.must("GET", "/scans/due")["items"]))


@pytest.mark.long
def test_lists_and_pages_show_tags_with_their_kinds(admin, cli):
    make_repo(admin, "d")
    latest = push_platforms(admin, "d/app", "latest")
    plain = push(admin, "d/app", "2")["digest"]
    signature = latest.replace(":", "-") + ".sig"
    push(admin, "d/app", signature, layer="application/vnd.dev.cosign.simplesigning.v1+json")
    push(admin, "d/built", "1")
    push(admin, "d/built", "buildcache", **UNSCANNABLE["cache"])
    push(admin, "d/chart", "1.0.0_b1", **UNSCANNABLE["chart"])
    push(admin, "d/files", "1", **UNSCANNABLE["files"])
    expect(admin, "GET", "/v2/d/app/manifests/2", 200)

    rows = admin.must("GET", "/repositories/d/packages")["items"]
    assert [(row["latest"], row["kind"]) for row in rows] == [
        ("latest", "image"), ("1", "image"), ("1.0.0_b1", "artifact"), ("1", "artifact")]
    assert admin.must("GET", "/search/packages?q=chart")["items"][0]["kind"] == "artifact"
    assert admin.must("GET", "/repositories/d/packages/built")["latest"] == "1"
    page = admin.must("GET", "/repositories/d/packages/app")
    assert page["latest"] == "latest"
    assert [change[0] for change in history(admin, "d")] == ["latest", "2"]
    assert {v["version"] for v in page["versions"]} == {"latest", "2", latest, plain}
    assert sorted(part["kind"] for part in page["parts"]) == ["attachment"] * 3 + ["platform"] * 2

    def table():
        return {line.split()[0]: line.split() for line in cli("package", "show", "d", "app").splitlines()[1:]}
    wait_until("the download is counted", lambda: table()["2"][6] == "1")
    assert {tag: row[1:3] for tag, row in table().items()} == {
        "latest": [latest, "image"], "2": [plain, "image"]}

    def command(name, version):
        (shown,) = admin.must("GET", f"/repositories/d/packages/{name}?version={version}")["versions"]
        return shown["install"]
    host = f"127.0.0.1:{admin.node.port}"
    assert command("app", "2") == [f"docker pull {host}/d/app:2"]
    assert command("chart", "1.0.0_b1") == [f"helm pull --plain-http oci://{host}/d/chart --version 1.0.0+b1"]
    assert command("files", "1") == [f"oras pull --plain-http {host}/d/files:1"]
    assert "--cache-from" in command("built", "buildcache")[0]


def test_a_tag_has_a_history_and_an_audit_trail(admin, cli):
    make_repo(admin, "dev")
    make_repo(admin, "prod", keep_deleted="1d", write_policy="allow")
    admin.put_user("bob", roles=["admin"])
    tested = push(admin, "dev/app", "stable")["digest"]
    cli("package", "copy", "dev", "app", "stable", "prod")
    bob = admin.node.client().login("bob")
    for _ in range(2):  # the second push changes nothing
        other = push(bob, "prod/app", "stable")["digest"]
    expect(bob, "DELETE", f"/v2/prod/app/manifests/{other}", 202)
    assert "app:stable" in cli("repo", "deleted", "prod", "app:stable")
    cli("repo", "restore", "prod", "app:stable")
    push(admin, "prod/app", "next")

    changes = [("stable", "promote", USER, None, tested), ("stable", "push", "bob", tested, other),
               ("stable", "delete", "bob", other, None), ("stable", "restore", USER, None, other)]
    assert history(admin, "prod", "app:stable") == changes == history(admin, "prod")[:-1]
    assert cli("package", "history", "prod", "app", "stable").splitlines()[-1].split()[1:] == [
        "stable", "promote", USER, "-", tested, "dev"]
    rows = admin.must("GET", "/audit?resource=prod/app:stable")["items"]
    assert rows == admin.must("GET", "/audit?resource=prod/app/_tags/stable")["items"]
    assert [row["actor"] for row in rows if row["action"] != "version.publish"] == [USER, "bob", "bob", USER]
    assert "_tags" not in cli("audit", "--resource", "prod/app:stable")
    cli("audit", "verify")

    cli("repo", "rename", "prod", "live")
    make_repo(admin, "prod")
    assert history(admin, "live", "app&tag=stable") == changes and history(admin, "prod") == []


@pytest.mark.long
def test_the_history_has_pages_and_is_only_for_readers_of_the_image(admin, cli):
    for repo in ("dev", "d"):
        make_repo(admin, repo)
    push(admin, "dev/app", "0")
    cli("package", "copy", "dev", "app", "0", "d")
    push(admin, "d/secret", "1")
    admin.put_role("team", {"d/app": ["read"]})
    admin.put_user("ann", roles=["team"])
    ann = admin.node.client().login("ann")
    (promotion,) = ann.must("GET", "/repositories/d/tag-history?package=app")["items"]
    assert promotion["action"] == "promote" and "source" not in promotion
    assert history(ann, "d", "secret") == [] != history(admin, "d", "secret")
    assert ann.api("GET", "/repositories/dev/tag-history?package=app").status in (403, 404)

    data = expect(admin, "GET", "/v2/d/app/manifests/0", 200)
    for first in (1, 61):
        query = "&".join(f"tag={n}" for n in range(first, first + 60))
        expect(admin, "PUT", f"/v2/d/app/manifests/{promotion['to']}?{query}", 201, data.body)
    listed = cli.json("package", "history", "d", "app")
    assert [item["tag"] for item in listed] == [str(n) for n in range(120, -1, -1)]


@pytest.mark.long
def test_old_entries_expire_unless_the_image_that_the_tag_left_is_stored(admin):
    make_repo(admin, "d")
    first, second = (push(admin, "d/app", "main", build=build)["digest"] for build in "12")
    with stopped_replica(admin.node) as db:
        db.execute("UPDATE tag_change SET expires_ms = -1")
    admin.close()
    push(admin, "d/other", "1")
    assert history(admin, "d") == [("main", "push", USER, first, second)]


@pytest.mark.long
def test_a_backup_has_the_history(admin, make_node, tmp_path):
    make_repo(admin, "d")
    for build in "12":
        push(admin, "d/app", "main", build=build)
    folder_storage(admin, tmp_path)
    back_up(admin, [admin.node])
    other = make_node()
    folder_storage(other.admin(), tmp_path)
    key = Path(admin.node.data, "cluster.key").read_text(encoding="ascii")
    other.admin().must("POST", "/restore", {"storage": "backups", "secret_key": key}, status=(202,))
    wait_until("the restore", lambda: other.client().api("GET", "/repositories/d").status == 200)
    restored = history(other.client(), "d")
    assert len(restored) == 2 and restored == history(admin, "d")


@pytest.mark.long
def test_events_name_the_tag_and_a_chat_gets_one_message(admin):
    make_repo(admin, "d")
    with Receiver() as chat, Receiver() as standard:
        admin.must("PUT", "/webhooks/chat", {"url": chat.url, "format": "slack", "repositories": ["d"]})
        admin.must("PUT", "/webhooks/standard", {"url": standard.url, "repositories": ["d"]})
        index = push_platforms(admin, "d/app", "release-7")
        chart = push(admin, "d/chart", "1.0", **UNSCANNABLE["chart"])["digest"]
        expect(admin, "DELETE", "/v2/d/chart/manifests/1.0", 202)
        wait_until("the messages", lambda: "deleted" in str(chat.taken) and "_deleted" in str(standard.taken))
    lines = [[block["text"]["text"] for block in message["blocks"]] for message in chat.taken]
    assert len(lines) == 3 and "_tags" not in str(lines)
    assert lines[0][1:] == [
        "repository: d", "package: app", "version: release-7", f"digest: {index}", "kind: image"]
    facts = {(event["type"], *(event["data"].get(key) for key in ("package", "version", "digest", "kind")))
             for event in standard.taken}
    assert facts >= {("artifact_published", "app", "release-7", index, "image"),
                     ("version_published", "chart", "1.0", chart, "artifact"),
                     ("artifact_deleted", "chart", "1.0", chart, "artifact")}
