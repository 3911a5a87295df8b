# SPDX-License-Identifier: Apache-2.0
"""Dart packages, with dart itself as their client."""

import contextlib
import datetime
import itertools
import json

import pytest

from format_bench import WEEK
from pantera import PASSWORD, Client
from pub_kit import dart_install, dart_project, locked_versions, offer, offer_list
from spread import Spread
from upstream import Upstream
from workstation import Workstation

pytestmark = pytest.mark.long


@pytest.fixture
def workstation(tmp_path):
    """workstation(url, client): a new machine whose default server is `url`, with a token of that user."""
    numbers = itertools.count()

    def make(url, client):
        w = Workstation(tmp_path / f"home-{next(numbers)}")
        dart_install(w)
        w.env["PUB_HOSTED_URL"] = url
        token = client.must("POST", "/auth/token/generate", {"label": "dart"})["token"]
        w.run(f"echo {token} | dart pub token add {url}")
        return w

    return make


def now():
    return datetime.datetime.now(datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def test_dart_publishes_and_builds_through_a_group(make_cluster, s3, s3_prefix, workstation):
    """Each request goes to the next of three nodes."""
    cluster = make_cluster(s3.storage(s3_prefix))
    admin = cluster.nodes[0].admin()
    with contextlib.closing(Spread(cluster.nodes)) as front, contextlib.closing(Upstream()) as up:
        proxy = {"remotes": [{"url": up.url}], "cooldown": WEEK, "cache": {"metadata": {"ttl": "0s"}}}
        for name, repo in {
            "own": {"type": "pub", "storage": "default"},
            "public": {"type": "pub-proxy", "storage": "default", **proxy},
            "all": {"type": "pub-group", "members": ["own", "public"], "upload_to": "own"},
        }.items():
            admin.must("PUT", f"/repositories/{name}", {"repo": repo})
        needs = {"dependencies": {"leaf": "any"}}
        old = [offer(up, "base", version, **needs) for version in ("1.0.0", "1.0.0+2", "1.0.0+10")]
        offer_list(up, "base", [*old, offer(up, "base", "1.1.0", now(), **needs)])
        offer_list(up, "leaf", [offer(up, "leaf", "0.1.0")])
        url = f"http://127.0.0.1:{front.port}/all"

        author = workstation(url, admin)
        for version in ("1.0.0", "1.1.0"):
            dart_project(author, "ours", version, {"base": "^1.0.0"})
            assert f"Published ours {version}" in author.run("dart pub publish")
        author.write("lib/more.dart", "const more = 1;\n")
        assert "already" in author.run("dart pub publish", status=1)
        admin.must("POST", "/pub/own/ours/1.1.0/yank", {"reason": "broken"})

        def build():
            w = workstation(url, admin)
            dart_project(w, "app", dependencies={"ours": "^1.0.0"})
            w.write("bin/app.dart", "import 'package:base/base.dart';\nvoid main() => print('v=$version');\n")
            assert "v=1.0.0+10" in w.run("dart pub get && dart run bin/app.dart")
            assert locked_versions(w) == {"ours": "1.0.0", "base": "1.0.0+10", "leaf": "0.1.0"}

        build()
        with up.refusing():
            build()
        assert not [path for _, path, _ in up.log if "1.1.0" in path]


def test_dart_shows_the_reason_of_a_refusal_and_keeps_its_token(bench, workstation):
    place, admin = bench.repositories("pub"), bench.admin
    offer_list(bench.up, "base", [offer(bench.up, "base", "1.0.0")])
    admin.put_role("pub-reader", {place.hosted: ["read"], place.group: ["read"]})
    admin.put_user("pub-reader", roles=["pub-reader"])
    reader, root = Client(bench.node).login("pub-reader", PASSWORD), f"http://127.0.0.1:{bench.node.port}"

    w = workstation(f"{root}/{place.hosted}", reader)
    dart_project(w, "ours")
    assert "'write'" in w.run("dart pub publish", status=65)
    assert place.hosted in w.run("dart pub token list")

    w = workstation(f"{root}/{place.group}", reader)
    dart_project(w, "app", dependencies={"base": "any"})
    w.run("dart pub get && rm -r ~/.pub-cache")
    place.block("base", "1.0.0")
    assert "base" in w.run("dart pub get --enforce-lockfile", status=69)
    assert place.group in w.run("dart pub token list")


def test_dart_prints_the_advisories_of_the_upstream(bench, workstation):
    """If the upstream announces advisories but has none to serve, the build goes on."""
    place, updated = bench.repositories("pub"), {"advisoriesUpdated": "2024-05-06T07:08:09Z"}
    offer_list(bench.up, "base", [offer(bench.up, "base", "1.0.0")], **updated)
    affected = [{"package": {"ecosystem": "Pub", "name": "base"}, "versions": ["1.0.0"]}]
    record = {"id": "GHSA-1", "summary": "Bad", "aliases": [], "affected": affected, "database_specific": {}}
    for is_served in (False, True):
        if is_served:
            bench.up.files["api/packages/base/advisories"] = json.dumps(
                {"advisories": [record], **updated}
            ).encode()
        w = workstation(f"http://127.0.0.1:{bench.node.port}/{place.group}", bench.admin)
        dart_project(w, "app", dependencies={"base": "any"})
        assert ("affected by advisory" in w.run("dart pub get")) == is_served


def test_a_converted_lock_file_keeps_its_versions(bench, workstation):
    place, up = bench.repositories("pub"), bench.up
    offer_list(up, "base", [offer(up, "base", "1.0.0")])
    offer_list(up, "own", [offer(up, "own", "1.0.0")])
    w = workstation(up.url, bench.admin)
    dart_project(w, "app", dependencies={"base": "any", "own": {"hosted": up.url, "version": "any"}})
    w.run("dart pub get")
    offer_list(up, "base", [offer(up, "base", "1.0.0"), offer(up, "base", "2.0.0")])
    w.env |= {"PANTERA_USER_PASS": PASSWORD, "PANTERA_URL": f"http://127.0.0.1:{bench.node.api_port}"}
    assert "pubspec.lock" in w.run(f"pantera setup dart {place.group}")
    w.run(f"pantera convert {place.group}")
    w.run(f". ~/.config/dart/pantera-{place.group}.sh && dart pub get --enforce-lockfile")
    assert locked_versions(w) == {"base": "1.0.0", "own": "1.0.0"}
    assert place.group in w.path("pubspec.lock").read_text()
