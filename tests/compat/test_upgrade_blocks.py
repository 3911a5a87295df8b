# SPDX-License-Identifier: Apache-2.0
"""After the upgrade from 0.8.0, blocks and `affected` reach the binaries and images that it has stored."""
import random
from contextlib import closing

import pytest

import apk_kit
import image_group
from deb_kit import small_deb
from drivers import FORMATS
from format_bench import Bench
from moving_names import ImageTag
from oci import call, push_blob, push_manifest
from pantera import PASSWORD, figure_of, wait_until
from replicas import select
from rpms import small_rpm
from upgrades import TODAY, make_leader, replace, run_release, wait_state

KINDS = [kind for kind in FORMATS if kind.name in ("deb", "rpm", "apk")]


@pytest.fixture(name="old")
def _old(make_node):
    node = make_node(config={"http_client": {"allow_upstreams": ["127.0.0.1"]}}, start=False)
    run_release(node, "0.8.0")
    with closing(Bench(node.start(), node.admin())) as bench:
        yield bench


def restart(bench, hold=False):
    replace(bench.node, TODAY, hold)
    bench.sign_in()
    if not hold:
        wait_state(bench.admin, "done")


def upload(bench, kind, repo, name, source):
    if kind.name == "deb":
        path, data = "?suite=stable", small_deb(name, "5.6", more=f"Source: {source}\n")
    elif kind.name == "rpm":
        path, data = "x.rpm", small_rpm(name, "5.6", t1044=f"{source}-5.6-1.src.rpm".encode())
    else:
        path, data = "x.apk", apk_kit.package(name, "5.6-r0", more=f"origin = {source}\n")
    bench.admin.put(f"/{repo}/{path}", data)


def is_listed(bench):
    return "block widen" in bench.cli.start("status", "--json").communicate()[0]


def wait_all_read(bench):
    unread = ("SELECT 1 FROM rewrite UNION ALL SELECT 1 FROM content_file WHERE due_ms NOT NULL UNION ALL "
              "SELECT 1 FROM artifact a WHERE path GLOB '*.rpm' AND NOT EXISTS "
              "(SELECT 1 FROM upstream WHERE repo_id = a.repo_id) AND NOT EXISTS "
              "(SELECT 1 FROM content_file WHERE repo_id = a.repo_id AND path = a.path)")
    wait_until("the contents", lambda: not select(bench.node, unread))


def test_binaries_get_their_source_packages(old):
    def affected(kind):
        answer = old.admin.must("GET", f"/affected?q={kind.name}:xz-utils")
        found = {(item["repository"], item["package"]) for item in answer["stored"]["items"]}
        return found, any("source packages" in gap["message"] for gap in answer["unchecked"])

    repos, wanted = {}, {}
    for kind in KINDS:
        hosted = old.repository(kind.name)
        remote = {"url": f"http://{old.host}/{hosted}", "username": "admin", "password": PASSWORD}
        proxy = old.repository(f"{kind.name}-proxy", remotes=[remote])
        for name, source in ("liblzma5", "xz-utils"), ("zlib1g", "zlib"):
            upload(old, kind, hosted, name, source)
        assert kind.versions(old.admin, proxy, "liblzma5") == {"5.6"}
        for name in "liblzma5", "zlib1g":
            assert kind.download(old.admin, proxy, name, "5.6").status == 200
        old.block(format=kind.name, package="xz-utils", versions=kind.full_version("5.6"))
        repos[kind.name] = hosted, proxy
        wanted[kind.name] = {(hosted, "liblzma5"), (proxy, "liblzma5")}
    wait_until("the copies", lambda: not figure_of(old.admin, "pantera_proxy_flights"))
    long_description = random.Random(1).randbytes(400_000).hex().encode()
    large = small_rpm("xz-devel", "5.6", t1005=long_description, t1003=[2], t1044=b"xz-utils-5.6-1.src.rpm")
    old.admin.put(f"/{repos['rpm'][0]}/x.rpm", large)
    wanted["rpm"].add((repos["rpm"][0], "xz-devel"))
    wait_all_read(old)

    restart(old, hold=True)
    for kind in KINDS:
        assert affected(kind) == (set(), True)
        upload(old, kind, repos[kind.name][0], "xzdec", "xz-utils")
        wanted[kind.name].add((repos[kind.name][0], "xzdec"))

    restart(old)
    for kind, block in zip(KINDS, old.blocks, strict=True):
        wait_until("the source packages", lambda kind=kind: affected(kind) == (wanted[kind.name], False))
        assert "liblzma5" in old.cli("block", "widen", str(block))
        for repo in repos[kind.name]:
            statuses = [kind.download(old.admin, repo, name, "5.6").status for name in ("liblzma5", "zlib1g")]
            assert statuses == [403, 200]


def test_a_block_under_an_old_leader_says_that_it_must_be_widened(make_cluster):
    new, _, leader = make_cluster(prepare=lambda node: run_release(node, "0.8.0")).nodes
    admin = new.admin()
    replace(new, TODAY)
    make_leader(admin, leader)
    block = admin.api("POST", "/blocks", {"package": "deb:xz-utils", "reason": "bad"}).json()
    advised = any(f"`pantera block widen {block['id']}`" in warning for warning in block["warnings"])
    assert advised == ("binaries" not in block)  # An election may have come in between.


@pytest.mark.parametrize("command", ["widen", "add"])
def test_a_block_gets_the_image_that_its_tag_had_then(old, command):
    def push(text):
        image = image_group.image(text)
        for blob in image.blobs:
            push_blob(old.admin, name, blob)
        push_manifest(old.admin, name, image.data, "latest", image.kind)
        return image.digest

    name = f"{old.repository('docker')}/app"
    earlier, bad = push("earlier"), push("bad")
    old.block(format="docker", package="app", versions="latest")
    later = [push("fixed")]
    old.admin.must("POST", "/blocks", {"package": "docker:app:latest", "reason": "repeated"})
    later.append(push("newest"))
    restart(old)
    assert is_listed(old)
    arguments = [str(old.blocks[0])] if command == "widen" else ["docker:app:latest", "--reason", "bad"]
    for _ in range(2):
        assert bad in old.cli("block", command, *arguments)
        assert f"block add {later[-1]}" in old.cli.err
    answers = [call(old.admin, "GET", f"/v2/{name}/manifests/{each}") for each in (earlier, bad, *later)]
    assert [answer.status for answer in answers] == [200, 403, 200, 200]
    assert not is_listed(old)


@pytest.mark.parametrize(("has_cooldown", "was_pulled"), [(True, False), (False, True), (False, False)])
def test_a_proxy_tells_the_image_that_a_tag_had_then(old, has_cooldown, was_pulled):
    """Without a cooldown, it only remembers the last image that was pulled whole."""
    tag, is_known = ImageTag(old), has_cooldown or was_pulled
    tag.change(cooldown={"enabled": has_cooldown})
    tag.move(50)
    bad = tag.publish(40)
    (tag.resolve if was_pulled else tag.get)()
    tag.block("1")
    for days in 30, 20:
        fixed = tag.publish(days)
        tag.get(status=403)
    restart(old)
    assert is_listed(old) == is_known
    for _ in range(2):
        block = old.admin.api("POST", "/blocks", {"package": "docker:a/web:1", "reason": "bad"}).json()
        assert block.get("images") == ([bad] if is_known else None)
        assert any(f"block add {fixed}" in warning for warning in block["warnings"])
    tag.get(f"a/web/manifests/{fixed}")
