# SPDX-License-Identifier: Apache-2.0
"""Composer: upstream's security advisories and filter lists, through proxies and groups."""

import json
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.parse import parse_qsl, urlencode

import pytest

from pantera import PASSWORD
from php_kit import NAME, Composer, entry, package

ADVISORY = {"advisoryId": "A-1", "packageName": NAME, "affectedVersions": "<2", "title": "Reads any file",
            "sources": [{"name": "x", "remoteId": "1"}], "reportedAt": "2024-01-01 00:00:00"}
MALWARE = {"malware": [{"constraint": "1.0.0", "reason": "steals tokens"}]}
LISTS = {"malware": {"enabled": True}}
FORM = {"Content-Type": "application/x-www-form-urlencoded"}


class AdvisoryHandler(BaseHTTPRequestHandler):
    def do_POST(self):
        names = [name for _, name in parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode())]
        self.server.asked.append(names)
        body = json.dumps({"advisories": {NAME: [ADVISORY]} if NAME in names else []}).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@pytest.fixture(name="api")
def api_fixture():
    """On a server of its own, as Packagist has it."""
    with HTTPServer(("127.0.0.1", 0), AdvisoryHandler) as server:
        server.asked, server.url = [], f"http://127.0.0.1:{server.server_port}/api/"
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.shutdown()


def offer(bench, api_url=None, **root):
    root["security-advisories"] = {"metadata": True, "api-url": api_url}
    bench.offer("packages.json", {"metadata-url": "/p/%package%.json", **root})
    bench.offer(f"p/{NAME}.json", {"packages": {NAME: [entry(bench, "1.0.0")]},
                                   "security-advisories": [ADVISORY], "filter": MALWARE})


def publish(bench, repo, name):
    bench.admin.put(f"/{repo}/lib.zip?version=1.0.0", package(name))


def audit(bench, repo, *names):
    url = bench.admin.get(f"/{repo}/packages.json").json()["security-advisories"]["api-url"]
    form = urlencode([("packages[]", name) for name in names]).encode()
    return bench.admin.repo("POST", url[url.index(f"/{repo}/"):], form, FORM)


def test_a_group_asks_the_api_of_each_upstream(bench):
    answers = {"a": [], "b": {NAME: [ADVISORY]}, "c": {NAME: [ADVISORY | {"advisoryId": "C-1"}]}}
    answers["mirror"] = answers["b"]
    for name, advisories in answers.items():
        bench.offer(f"{name}/packages.json", {"security-advisories": {"api-url": f"/{name}/api"}})
        bench.offer(f"{name}/api", {"advisories": advisories})
    group = bench.repository("php-group", members=[bench.proxy("php", f"/{name}") for name in answers])

    def found():
        answer = audit(bench, group, NAME)
        ids = sorted(advisory["advisoryId"] for advisory in answer.json()["advisories"][NAME])
        assert answer.json().get("warning") == answer.headers.get("pantera-warning")
        return ids, answer.headers.get("pantera-warning")

    assert found() == (["A-1", "C-1"], None)
    del bench.up.files["c/api"]
    assert found() == (["A-1"], "some upstreams did not respond")
    bench.offer("a/api", {"status": "error", "message": "no"})
    assert audit(bench, group, NAME).status == 502


@pytest.mark.parametrize("first, second, is_partial", [
    ("api", "metadata", False), ("api", "refusing", True),
    ("api", "api", False), ("metadata", "metadata", False), ("api", "plain", False),
    ("api", "missing", False), ("metadata", "missing", False)])
def test_an_audit_says_that_it_has_left_out_an_upstream(bench, first, second, is_partial):
    offers = {"api": {"metadata": True, "api-url": "/api"}, "metadata": {"metadata": True}, "plain": {}}
    bench.offer("api", {"advisories": [], "warning": "this API ends soon"})
    for name, kind in (("a", first), ("b", second)):
        if kind == "refusing":
            bench.up.faults[f"{name}/packages.json"] = bench.up.status(403)
        elif kind != "missing":
            bench.offer(f"{name}/packages.json",
                        {"metadata-url": "/p2/%package%.json", "security-advisories": offers[kind]})
    group = bench.repository("php-group", members=[bench.proxy("php", "/a"), bench.proxy("php", "/b")])
    form = f"packages[]={NAME}".encode()
    answer = bench.admin.repo("POST", f"/{group}/security-advisories.json", form, FORM)
    if second == "refusing":  # Nothing was found, so a warning is not enough.
        assert answer.status == 502, answer
        return
    assert answer.status == 200, answer
    warning = answer.json().get("warning", "")
    assert ("some upstreams did not respond" in warning) == is_partial
    assert ("this API ends soon" in warning) == (first == "api")


def test_an_audit_joins_an_api_and_the_advisories_in_metadata(bench):
    full = {"other/lib": ADVISORY | {"advisoryId": "B-1"}, NAME: ADVISORY}
    abridged = {"advisoryId": "A-1", "affectedVersions": "<2"}
    bench.offer("a/api", {"advisories": {NAME: [ADVISORY]}})
    for folder, api_url, name, listed in (
            ("a", "/a/api", NAME, abridged), ("b", None, "other/lib", full["other/lib"])):
        bench.offer(f"{folder}/packages.json", {
            "metadata-url": f"/{folder}/%package%.json",
            "security-advisories": {"metadata": True, "api-url": api_url}})
        bench.offer(f"{folder}/{name}.json", {
            "packages": {name: [entry(bench, "1.0.0") | {"name": name}]}, "security-advisories": [listed]})
    group = bench.repository("php-group", members=[bench.proxy("php", "/a"), bench.proxy("php", "/b")])
    expected = {"advisories": {name: [full[name]] for name in full}}
    assert audit(bench, group, *full).json() == expected
    bench.block(format="php", package="other/lib")
    assert audit(bench, group, *full).json() == expected

    bench.offer("a/api", {"advisories": []})
    (completed,) = audit(bench, group, NAME).json()["advisories"][NAME]
    assert completed.keys() >= ADVISORY.keys() and completed.items() >= abridged.items()


def test_an_audit_reaches_upstream_without_private_names(bench, api):
    offer(bench, api.url)
    group, hosted = bench.group("php", deny_upstream=["secret/*"])
    publish(bench, hosted, "ours/app")
    publish(bench, bench.repository("php"), "neighbour/app")
    answer = audit(bench, group, "Ours/App", NAME, "secret/plan", "neighbour/app", "php")
    assert answer.json() == {"advisories": {NAME: [ADVISORY]}}
    assert audit(bench, bench.proxy("php"), "ours/app", NAME).json() == answer.json()
    assert audit(bench, group, "ours/app").json() == {"advisories": []}
    assert api.asked == [[NAME], [NAME]]
    for form in (b'{"packages": []}', b"packages[]=%zz"):
        assert bench.admin.repo("POST", f"/{group}/security-advisories.json", form, FORM).status == 400


def test_an_upstream_does_not_learn_the_names_that_its_proxy_denies(bench, api):
    offer(bench, api.url)
    members = [bench.proxy("php", deny_upstream=[pattern]) for pattern in ("*", "secret/*", "other/*")]
    answer = audit(bench, bench.repository("php-group", members=members), NAME, "secret/plan")
    assert answer.json() == {"advisories": {NAME: [ADVISORY]}}
    assert sorted(api.asked) == [[NAME], [NAME, "secret/plan"]]


def test_an_audit_fails_while_upstream_does(bench):
    group, hosted = bench.group("php")
    bench.up.every = bench.up.status(500)
    assert audit(bench, group, NAME).status == 502
    assert "security-advisories" not in bench.admin.get(f"/{hosted}/packages.json").json()


def test_filter_lists_are_passed_on(bench):
    summary = {"filter": {"malware": {NAME: "1.0.0"}}}
    offer(bench, filter={"metadata": True, "lists": LISTS, "summary-url": "/lists/summary.json"})
    bench.offer("lists/summary.json", summary)
    proxy = bench.proxy("php")
    for repo in (proxy, bench.group("php")[0]):
        announced = bench.admin.get(f"/{repo}/packages.json").json()["filter"]
        assert bench.follow(announced.pop("summary-url")).json() == summary
        assert announced == {"metadata": True, "lists": LISTS}
        metadata = bench.admin.get(f"/{repo}/p2/{NAME}.json").json()
        assert (metadata["filter"], metadata["security-advisories"]) == (MALWARE, [ADVISORY])
    both = bench.repository("php-group", members=[proxy, bench.proxy("php")])
    assert bench.admin.get(f"/{both}/packages.json").json()["filter"] == {"metadata": True, "lists": LISTS}


@pytest.mark.long
@pytest.mark.parametrize("has_api", [True, False])
def test_composer_audit_shows_the_advisory(bench, api, tmp_path, has_api):
    offer(bench, api.url if has_api else None)
    group, hosted = bench.group("php")
    publish(bench, hosted, "ours/app")
    composer = Composer(tmp_path / "user", bench.node.port, group, "admin", PASSWORD)
    composer.install(**{NAME: "1.0.0", "ours/app": "1.0.0"})
    assert "Reads any file" in composer.run("audit", ok=False)
    assert not bench.asked("ours") and {name for names in api.asked for name in names} <= {NAME}
