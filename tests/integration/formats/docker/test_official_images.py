# SPDX-License-Identifier: Apache-2.0
"""`web` and `library/web` are one image wherever images come from other registries."""
import itertools

import pytest

from moving_names import ImageTag
from oci import push_image, sha
from pantera import PASSWORD, Client, wait_until

NUMBERS = itertools.count()
both_spellings = pytest.mark.parametrize("prefix", ["", "library/"], ids=["short", "full"])


def official_image(bench, days=30):
    """Returns the short name of an image that the upstream has below library/ only."""
    name = f"web{next(NUMBERS)}"
    ImageTag(bench).publish(days)
    bench.up.files = {path.replace("a/web", f"library/{name}"): data for path, data in bench.up.files.items()}
    return name


def statuses(bench, repo, name):
    return [bench.admin.repo("GET", f"/v2/{repo}/{spelled}/manifests/1").status
            for spelled in (name, f"library/{name}")]


@both_spellings
def test_a_block_applies_to_both_names_but_not_to_our_own_namesake(bench, prefix):
    name, proxy, hosted = official_image(bench), bench.proxy("docker"), bench.repository("docker")
    for spelled in name, f"library/{name}":
        push_image(bench.admin, f"{hosted}/{spelled}", "1", spelled.encode())
    assert statuses(bench, proxy, name) == [200, 200]
    bench.block(format="docker", package=prefix + name, versions="1")
    assert statuses(bench, proxy, name) == [403, 403]
    assert statuses(bench, hosted, name) == ([200, 403] if prefix else [403, 200])
    explained = bench.admin.must("GET", f"/explain?repository={proxy}&package=library/{name}")
    assert f"block {bench.blocks[0]} applies" in str(explained)
    bench.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock", {"artifact": name, "version": "1"})
    assert statuses(bench, proxy, name) == [200, 200]
    full_name = {"subject": f"library/{name}", "version": "1", "repo": proxy, "override_blocks": True}
    made = bench.admin.must("POST", "/exceptions", full_name | {"reason": "the same image"})
    bench.admin.must("DELETE", f"/exceptions/{made['id']}")
    assert statuses(bench, proxy, name) == [403, 403]


def test_a_block_counts_the_image_under_its_other_name(bench):
    name, proxy = official_image(bench), bench.proxy("docker")
    assert statuses(bench, proxy, name) == [200, 200]
    bench.block(format="docker", package=name, versions="1")
    wait_until("the match", lambda: bench.admin.must("GET", f"/blocks/{bench.blocks[0]}")["matches"] == 1)


@both_spellings
def test_an_exemption_applies_to_both_names(bench, prefix):
    name, proxy = official_image(bench, days=1), bench.proxy("docker", cooldown={"duration": "7d"})
    assert statuses(bench, proxy, name) == [403, 403]
    exemption = {"kind": "package", "repo": proxy, "subject": prefix + name, "reason": "trusted"}
    bench.admin.must("POST", "/exceptions", exemption)
    assert statuses(bench, proxy, name) == [200, 200]


def test_an_exemption_for_all_proxies_does_not_reach_the_official_namesake(bench):
    name, proxy = official_image(bench, days=1), bench.proxy("docker", cooldown={"duration": "7d"})
    bench.admin.must("POST", "/exceptions",
                     {"kind": "package", "subject": name, "reason": "ours, in another proxy"})
    assert statuses(bench, proxy, name) == [403, 403]


@both_spellings
def test_the_history_has_each_pull_once_under_either_name(bench, prefix):
    name, proxy = official_image(bench), bench.proxy("docker")
    users = [f"{name}-by-short-name", f"{name}-with-library"]
    bench.admin.put_role(name, {proxy: ["read"]})
    for user, spelled in zip(users, (name, f"library/{name}"), strict=True):
        bench.admin.put_user(user, roles=[name])
        Client(bench.node, user, PASSWORD).get(f"/v2/{proxy}/{spelled}/manifests/1")

    def answer():
        return bench.admin.must("GET", f"/affected?q=docker:{prefix}{name}:1")

    def pullers():
        """Other tests' proxies can have the same image."""
        return sorted(d["user"] for d in answer()["downloads"]["items"] if d["repository"] == proxy)

    wait_until("both pulls", lambda: pullers() == users)
    assert "check the spelling" not in str(answer())


def test_a_third_party_repository_serves_the_short_name(bench):
    inside, own = bench.repository("docker", third_party=True), bench.repository("docker")
    group = bench.repository("docker-group", members=[own, inside])
    for repo in inside, own:
        push_image(bench.admin, f"{repo}/library/{repo}", "1", b"official")
    for repo in inside, group:
        image = f"{repo}/{inside}"
        layer = bench.admin.get(f"/v2/{image}/manifests/1").json()["layers"][0]["digest"]
        assert bench.admin.get(f"/v2/{image}/blobs/{layer}").body == b"official"
        assert bench.admin.get(f"/v2/{image}/tags/list").json() == {"name": image, "tags": ["1"]}
    assert statuses(bench, own, own) == statuses(bench, group, own) == [404, 200]

    push_image(bench.admin, f"{own}/{inside}", "2")  # Our own image hides the official one, as with a proxy.
    assert statuses(bench, group, inside) == [404, 200]
    bench.block(format="docker", package=inside, versions="1")
    assert statuses(bench, inside, inside) == [403, 403]


def test_the_short_name_in_a_third_party_repository_can_be_denied_and_pushed(bench):
    inside = bench.repository("docker", third_party=True)
    push_image(bench.admin, f"{inside}/library/corp-app", "1", b"shared")
    group = bench.repository("docker-group", members=[inside], deny_upstream=["corp-*"])
    assert statuses(bench, group, "corp-app") == [404, 200]
    assert bench.admin.repo("HEAD", f"/v2/{inside}/corp-app/blobs/{sha(b'shared')}").status == 404
