# SPDX-License-Identifier: Apache-2.0
"""Crates with build metadata, imported dependencies, and upstreams that want a bare token."""

import json
import uuid

import pytest

from cargo_kit import Cargo, crate, frames, lines, token_of

ELSEWHERE = "https://git.example/registry-index"


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("cargo")


def with_manifest(more, version="1.0.0", files=None):
    manifest = f'[package]\nname = "demo"\nversion = "{version}"\n{more}'
    return crate("demo", version, {"Cargo.toml": manifest, **(files or {})})


def publish(place, more="", version="1.0.0"):
    body = frames("demo", version, with_manifest(more, version))
    return place.admin.repo("PUT", f"/{place.hosted}/api/v1/crates/new", body)


def imported(place, data):
    headers = {"X-Pantera-Repo-Type": "cargo", "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
    answer = place.admin.repo("PUT", f"/.import/{place.hosted}/demo.crate", data, headers)
    assert answer.status == 201, answer
    return answer.json().get("omitted"), [
        d["registry"] for d in lines(place.admin, place.hosted, "demo")[0]["deps"]
    ]


def index_line(name, version):
    return json.dumps({"name": name, "vers": version, "deps": [], "cksum": "0" * 64, "features": {}})


@pytest.mark.parametrize(
    "version, asked", [("1.0.0+zlib.1.3", "1.0.0+zlib.1.3"), ("1.0.0-rc.1+x", "1.0.0-rc.1")]
)
def test_a_version_with_build_metadata_can_be_yanked(place, version, asked):
    assert publish(place, version=version).status == 200
    for method, word in ("DELETE", "yank"), ("PUT", "unyank"):
        assert place.admin.repo(method, f"/{place.hosted}/api/v1/crates/demo/{asked}/{word}").status == 200
        assert lines(place.admin, place.hosted, "demo")[0]["yanked"] == (word == "yank")


def test_an_import_gives_dependencies_the_configured_default_registry(place):
    place.configure(place.hosted, "", storage="default", default_registry=ELSEWHERE)
    more = (
        '[dependencies]\na = "1"\nb = { version = "1", registry-index = "sparse+https://b.example/" }\n'
        '[target.x.build-dependencies]\nc = "1"\n'
    )
    assert imported(place, with_manifest(more)) == (None, [ELSEWHERE, "sparse+https://b.example/", ELSEWHERE])
    config = {"repo": {"type": "cargo", "storage": "default", "default_registry": "default"}}
    assert place.admin.api("PUT", f"/repositories/{place.hosted}", config).status == 400


def test_an_import_finds_the_default_registry_in_the_lock_file(place):
    lock = f'[[package]]\nname = "real"\nversion = "1.0.0"\nsource = "registry+{ELSEWHERE}"\n'
    more = '[dependencies]\nalias = { version = "1", package = "real" }\n'
    assert imported(place, with_manifest(more, files={"Cargo.lock": lock})) == (None, [ELSEWHERE])


def test_an_import_says_that_it_does_not_know_the_default_registry(place):
    omitted, registries = imported(place, with_manifest('[dependencies]\ncommon = "1"\n'))
    assert "'common'" in omitted and "default_registry" in omitted and registries == [None]


def test_a_line_that_cargo_could_not_read_is_refused(place):
    bad = [
        f'[dependencies]\na = "{text}"\n' for text in ("latest", "", "1 2", ">=1,", "1.*.3", "~>1.0", "01")
    ]
    for more in [*bad, '[features]\na = "b"\n', '[dependencies]\na = { version = "1", features = [[]] }\n']:
        assert publish(place, more).status == 400, more
    good = ["*", "1", "^0.2", "~1.2.3", "=1.0.0-rc.1+x", ">= 1.2, < 1.5", "1.*", "1.x.x", "<=2"]
    assert (
        publish(place, "[dependencies]\n" + "".join(f'd{i} = "{t}"\n' for i, t in enumerate(good))).status
        == 200
    )


def test_a_line_about_another_crate_is_left_out(place):
    entries = [index_line("other", "9.0.0"), "{", index_line("Demo", "1.0.0")]
    place.up.files["de/mo/demo"] = "\n".join(entries).encode()
    assert [line["vers"] for line in lines(place.admin, place.group, "demo")] == ["1.0.0"]


@pytest.mark.parametrize(
    "accepted, refusal, requests", [("secret", 401, 3), ("secret", 403, 3), ("Bearer secret", 401, 2)]
)
def test_a_proxy_sends_its_token_in_the_form_that_upstream_accepts(place, accepted, refusal, requests):
    def answer(handler):
        known = handler.headers["Authorization"] == accepted
        handler.answer(200 if known else refusal, index_line("demo", "1.0.0").encode())

    place.up.faults["de/mo/demo"] = answer
    place.configure_proxy(remotes=[{"url": place.up.url, "token": "secret"}])
    for _ in range(2):
        assert lines(place.admin, place.proxy, "demo")
    assert place.up.count("de/mo/demo") == requests


def test_a_wrong_token_is_tried_once_in_each_form(place):
    place.configure_proxy(remotes=[{"url": place.up.url, "token": "wrong"}])
    place.up.every = place.up.status(401)
    place.get(place.proxy, "index/de/mo/demo", 403)
    assert [h["Authorization"] for _, path, h in place.up.log if path == "de/mo/demo"] == [
        "Bearer wrong",
        "wrong",
    ]


@pytest.mark.long
@pytest.mark.parametrize("role", ["hosted", "group"])
def test_cargo_with_a_warm_cache_avoids_a_blocked_version(place, tmp_path, role):
    root, token = f"http://127.0.0.1:{place.admin.node.port}", token_of(place.admin)
    place.configure_proxy(remotes=[{"url": f"{root}/{place.hosted}/index", "token": token}])
    place.configure_group(members=[place.proxy])
    publisher = Cargo(tmp_path / "publisher", token, pantera=f"{root}/{place.hosted}")
    cargo = Cargo(tmp_path / "user", token, used=f"{root}/{getattr(place, role)}")
    for version in "1.0.0", "1.1.0+x":
        publisher.publish(publisher.package("demo-lib", version))
    assert cargo.build({"demo-lib": "1"}, "used")["demo-lib"] == "1.1.0+x"
    place.block("Demo_Lib", "1.1.0")
    assert cargo.build({"demo-lib": "1"}, "used")["demo-lib"] == "1.0.0"
