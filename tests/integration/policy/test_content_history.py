# SPDX-License-Identifier: Apache-2.0
"""A digest exposes those who downloaded that content, whatever has happened to its files since."""

import pytest

from command_line import FAILED, admin_cli
from download_record import affected, downloads
from drivers import Docker
from oci import make_proxy, sha
from pantera import Client, Node, wait_until
from replicas import change_replica, select
from upstream import Upstream

READER = {"adapter_basic_permissions": {"*": ["read"]}}


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("history")), config={"gc": {"interval": "1s"}}).start()
    node.admin().put_role("reader", READER)
    yield node.admin()
    node.stop()


@pytest.fixture
def upstream():
    up = Upstream()
    yield up
    up.close()


def put_repo(admin, name, kind="file", **more):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default", **more}})


def fetch(admin, user, path, question):
    """Downloads with a new credential, and waits until the history has that."""
    admin.must("PUT", f"/service-accounts/{user}", {"roles": ["reader"]})
    token = admin.must("POST", f"/service-accounts/{user}/tokens", {"label": "build"})["token"]
    response = Client(admin.node, token=token).repo("GET", path)
    assert response.status == 200
    wait_until(f"the download by {user}", lambda: user in (d["user"] for d in downloads(admin, question)))
    return response.body


def exposed(admin, question):
    return {item["name"]: item["certainty"] for item in affected(admin, question)["credentials"]["items"]}


def remove(admin, repo, path, way):
    if way != "overwritten":
        assert admin.repo("DELETE", f"/{repo}/{path}").status < 300
    if way == "purged":
        admin_cli(admin.node)("repo", "purge", repo)


@pytest.mark.parametrize("way", ["purged", "deleted", "overwritten"])
def test_a_reused_path_exposes_only_the_clients_of_the_bad_content(admin, way):
    """The bad content is older than the clean one, and none of the path's files is kept."""
    bad, name = f"bad {way}".encode(), f"{way}.sh"
    put_repo(admin, way, **{} if way == "purged" else {"keep_deleted": "0d"})
    admin.put(f"/{way}/sample", bad)
    for user, content in ("before", b"clean"), ("first", bad), ("between", b"clean"), ("second", bad):
        admin.put(f"/{way}/{name}", content)
        fetch(admin, f"{way}-{user}", f"/{way}/{name}", f"file:{name}")
        remove(admin, way, name, way)
    admin.put(f"/{way}/{name}", b"fixed")
    fetch(admin, f"{way}-after", f"/{way}/{name}", f"file:{name}")

    victims = {f"{way}-first", f"{way}-second"}
    assert exposed(admin, sha(bad)) == dict.fromkeys(victims, "certainly")
    by_name = admin_cli(admin.node).json("contain", f"file:{name}", "--dry-run")
    assert [item["certainty"] for item in by_name["credentials"]] == ["possibly"] * 5
    assert "replaced" in (gap["kind"] for gap in by_name["unchecked"])
    done = admin_cli(admin.node).json("contain", sha(bad), "--reason", "worm", "--yes")
    assert {item["name"] for item in done["credentials"]} == victims


@pytest.mark.parametrize("way", ["evicted", "cleared", "dropped"])
def test_a_proxy_that_has_lost_the_file_still_knows_its_clients(admin, upstream, way):
    bad, cli = f"bad {way}".encode(), admin_cli(admin.node)
    upstream.add(f"{way}-1.0.0.zip", bad, days=30)
    remotes = [{"url": upstream.url}]
    put_repo(admin, way, "file-proxy", remotes=remotes)
    put_repo(admin, f"{way}-group", "file-group", members=[way])
    fetch(admin, way, f"/{way}-group/{way}-1.0.0.zip", f"file:{way}-1.0.0.zip")
    wait_until("the copy", lambda: affected(admin, sha(bad))["stored"]["total"])
    if way == "evicted":
        put_repo(admin, way, "file-proxy", remotes=remotes, quota=1)
    elif way == "cleared":
        cli("repo", "clear-cache", way, "--yes")
    else:
        for repo in f"{way}-group", way:
            cli("repo", "delete", repo, "--yes")
    gone = "SELECT 1 FROM blob WHERE size = ? AND lower(hex(sha256)) = ?"
    wait_until("the removal", lambda: not select(admin.node, gone, len(bad), sha(bad)[7:]), 60)

    assert affected(admin, sha(bad))["verdict"] == "affected"
    assert exposed(admin, sha(bad)) == {way: "certainly"}


def test_an_image_exposes_those_who_pulled_its_digest(admin, make_node):
    kind, outside, cli = Docker(), make_node().admin(), admin_cli(admin.node)
    put_repo(outside, "hub", "docker")
    outside.put_role("anonymous", READER)
    outside.must("POST", "/roles/anonymous/enable")
    make_proxy(admin, "images", f"http://127.0.0.1:{outside.node.port}")
    manifests = "/v2/images/hub/app/manifests"
    for content in "clean", "bad", "fixed":
        assert kind.publish(outside, "hub", "app", "latest", content).status < 300
        digest = sha(fetch(admin, f"{content}-image", f"{manifests}/latest", "docker:hub/app"))
        if content == "bad":
            bad = digest
            fetch(admin, "pinned", f"{manifests}/{bad}", "docker:hub/app")
        wait_until("the copy", lambda digest=digest: affected(admin, digest)["stored"]["total"])
        cli("repo", "clear-cache", "images", "--yes")

    victims = dict.fromkeys(("bad-image", "pinned"), "certainly")
    assert exposed(admin, bad) == exposed(admin, f"docker:hub/app@{bad}") == victims
    assert set(exposed(admin, "docker:hub/app@latest").values()) == {"possibly"}


def test_a_tag_stands_for_its_image(admin):
    kind, cli, manifests = Docker(), admin_cli(admin.node), "/v2/tags/tool/manifests"
    put_repo(admin, "tags", "docker")

    def publish(tag, content):
        assert kind.publish(admin, "tags", "tool", tag, content).status < 300
        image = admin.repo("GET", f"{manifests}/{tag}", None, {"Pantera-Purpose": "scan"})
        media_type = {"Content-Type": image.headers["Content-Type"]}
        assert admin.repo("PUT", f"{manifests}/latest", image.body, media_type).status == 201

    publish("1.4", "bad")
    bad = sha(fetch(admin, "by-tag", f"{manifests}/1.4", "docker:tool"))
    fetch(admin, "by-alias", f"{manifests}/latest", "docker:tool")
    fetch(admin, "by-digest", f"{manifests}/{bad}", "docker:tool")
    victims = dict.fromkeys(("by-tag", "by-alias", "by-digest"), "certainly")
    assert exposed(admin, "docker:tool:1.4") == victims
    assert sorted(item["user"] for item in downloads(admin, "docker:tool:1.4")) == sorted(victims)

    cli("block", "add", "docker:tool:1.4", "--reason", "worm", "--campaign", "tool")
    publish("1.5", "fixed")
    downloads(admin, sha(fetch(admin, "by-fix", f"{manifests}/1.5", "docker:tool")), 1)
    assert exposed(admin, "campaign:tool") == victims
    assert exposed(admin, "docker:tool:latest") == dict.fromkeys((*victims, "by-fix"), "possibly")

    cli("block", "add", "docker:tool:latest", "--reason", "worm")
    assert exposed(admin, "docker:tool:latest") == {"by-fix": "certainly"}


def move_tag(admin, repo, content, tag="latest"):
    """Pushes an image, and lets a new client pull the tag. Returns the digest."""
    assert Docker().publish(admin, repo, repo, tag, f"{repo} {content}").status < 300
    return sha(fetch(admin, f"{repo}-{content}", f"/v2/{repo}/{repo}/manifests/{tag}", f"docker:{repo}"))


def test_containing_a_blocked_tag_spares_the_clients_of_its_earlier_images(admin):
    cli = admin_cli(admin.node)
    put_repo(admin, "moving", "docker")
    move_tag(admin, "moving", "old")
    bad = move_tag(admin, "moving", "bad")
    cli("block", "add", "docker:moving:latest", "--reason", "worm")
    listed = downloads(admin, "docker:moving:latest")
    assert [(item["user"], item["version"]) for item in listed] == [("moving-bad", bad)]
    done = cli.json("contain", "docker:moving:latest", "--reason", "worm", "--yes")
    assert [item["name"] for item in done["credentials"]] == ["moving-bad"]


def gaps(answer):
    return {gap["kind"]: gap["message"] for gap in answer["unchecked"]}


def test_the_other_images_of_a_blocked_tag_are_named(admin):
    cli = admin_cli(admin.node)
    put_repo(admin, "fixed", "docker")
    oldest, _, _, bad, _ = (move_tag(admin, "fixed", content) for content in ("a", "b", "c", "bad", "fix"))
    cli("block", "add", "docker:fixed:latest", "--reason", "worm")
    warning = cli.err
    done = cli.json("contain", "docker:fixed:latest", "--reason", "worm", "--yes")
    for text in warning, cli.err, gaps(done)["other_images"]:
        assert f": {bad} (until 2" in text and "and 1 more" in text and oldest not in text


def test_a_tag_that_was_rolled_back_before_its_block_is_not_contained(admin):
    cli, options = admin_cli(admin.node), ("--reason", "worm", "--yes", "--json")
    put_repo(admin, "undone", "docker")
    good = move_tag(admin, "undone", "good")
    image = admin.repo("GET", f"/v2/undone/undone/manifests/{good}", None, {"Pantera-Purpose": "scan"})
    bad = move_tag(admin, "undone", "bad")
    media_type = {"Content-Type": image.headers["Content-Type"]}
    assert admin.repo("PUT", "/v2/undone/undone/manifests/latest", image.body, media_type).status == 201
    cli("block", "add", "docker:undone:latest", "--reason", "worm")
    assert "rolled back" in cli.err and bad in cli.err
    assert bad in gaps(affected(admin, "docker:undone:latest"))["rollback"]

    for more in (), ("--only-certain",):
        process = cli.start("contain", "docker:undone:latest", *options, *more)
        assert bad in "".join(process.communicate(timeout=60)) and process.returncode == FAILED
    (credential,) = affected(admin, "docker:undone:latest")["credentials"]["items"]
    assert (credential["name"], credential["state"]) == ("undone-good", "active")
    assert [item["name"] for item in cli.json("contain", bad, *options[:-1])["credentials"]] == ["undone-bad"]


def test_former_content_is_forgotten_with_the_downloads(make_node):
    node = make_node()
    admin = node.admin()
    put_repo(admin, "files")
    for content in b"first", b"second", b"third":
        admin.put("/files/tool", content)
    node.stop()
    change_replica(node, "UPDATE former_file SET until_ms = until_ms - 181 * 86400000 WHERE id = 1")
    node.start()
    wait_until("the trim", lambda: len(select(node, "SELECT 1 FROM former_file")) == 1, 60)
