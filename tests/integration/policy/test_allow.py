# SPDX-License-Identifier: Apache-2.0
"""One route makes every kind of exception, and one list shows and removes them."""
import re

import pytest

from drivers import FORMATS
from moving_names import NpmLatest
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import PASSWORD, Client, wait_until

NPM = next(kind for kind in FORMATS if kind.name == "npm")


def listed(client):
    return client.must("GET", "/exceptions?size=100")["items"]


def remove(client, exception):
    request = exception["remove"]
    client.must(request["method"], request["path"])


@pytest.fixture(name="young")
def _young(bench):
    """The package `lib`, whose version 1.0.0 is a day old."""
    package = NpmLatest(bench)
    package.publish(1)
    yield package
    for exception in listed(bench.admin):
        remove(bench.admin, exception)
    bench.admin.must("DELETE", f"/repositories/{package.proxy}")


def status(young):
    return young.bench.admin.repo("GET", f"/{young.proxy}/lib/-/lib-1.0.0.tgz").status


def allow(young, subject, **keys):
    body = {"subject": subject, "repo": young.proxy, "reason": "urgent", **keys}
    return young.bench.admin.api("POST", "/exceptions", body)


@pytest.mark.parametrize(("subject", "keys", "kind"), [
    ("lib@1.0.0", {}, "version"),
    (" lib ", {"version": "v1.0.0"}, "version"),
    ("npm:lib@1.0.0", {"repo": None}, "version"),
    ("pkg:npm/lib@1.0.0", {}, "version"),
    ("lib@1.0.0", {"repo": None}, "package"),
    ("lib@^1.0", {}, "package"),
    ("lib", {"version": "1.*"}, "package"),
    ("l*", {"version": "1.0.0"}, "package"),
    ("npm:lib", {}, "package"),
    ("lib", {"version": "1.0.0", "kind": "package"}, "package"),
])
def test_what_is_allowed_is_served_until_its_exception_is_removed(bench, young, subject, keys, kind):
    assert status(young) == 403
    made = allow(young, subject, expires="2d", **keys).json()
    assert status(young) == 200
    exception = listed(bench.admin)[0]
    assert (made["kind"], made["id"], made["ids"]) == (kind, exception["id"], [exception["id"]])
    assert exception["overrides"] == {"cooldown": True, "blocks": []} and exception["expires"]
    assert (exception["kind"], exception["created_by"], exception["reason"]) == (kind, "admin", "urgent")
    remove(bench.admin, exception)
    assert status(young) == 403 and not listed(bench.admin)


@pytest.mark.parametrize(("reason", "cause"), [("wrong license", "BLOCKED"), ("malicious code", "MALWARE")])
def test_a_block_is_overridden_only_on_request(bench, young, reason, cause):
    group = bench.repository("npm-group", members=[young.proxy])
    bench.block(format="npm", package="lib", versions="<2", reason=reason)
    for repo in (young.proxy, group):
        refusal = allow(young, "lib@1.0.0", repo=repo)
        assert (refusal.status, refusal.json()["cause"]) == (409, cause)
        assert reason in refusal.json()["message"]
    bench.admin.must("DELETE", f"/repositories/{group}")
    assert allow(young, "lib", override_blocks=True).status == 400
    assert allow(young, "lib").status == allow(young, "lib@1.0.0", repo=None).status == 201
    assert status(young) == 403

    assert allow(young, "lib@1.0.0", override_blocks=True).status == 201
    assert status(young) == 200
    first = bench.blocks[0]
    bench.block(format="npm", package="lib", versions="1.0.0")
    assert status(young) == 403
    assert listed(bench.admin)[0]["overrides"] == {"cooldown": True, "blocks": [first]}


def test_a_vulnerable_version_needs_its_advisory_allowed_too(bench, young):
    young.change(advisories={"refuse_from": "high"})
    import_records(bench.admin, osv_record("OURS-1", "lib", severity=CRITICAL))
    response = allow(young, "lib@1.0.0")
    assert "still rejects lib 1.0.0: VULNERABLE: OURS-1" in response.json()["warnings"][0]
    assert status(young) == 403
    assert allow(young, "OURS-1").json()["kind"] == "advisory"
    assert status(young) == 200
    assert listed(bench.admin)[0]["overrides"] == {"cooldown": False, "blocks": [], "advisory": "OURS-1"}


def test_each_exempt_repository_of_a_block_is_an_exception(bench, young):
    other = bench.repository("npm")
    bench.block(format="npm", package="lib", exempt=[young.proxy, other])
    exceptions = {exception["repo"]: exception for exception in listed(bench.admin)}
    assert exceptions[other]["overrides"] == {"cooldown": False, "blocks": bench.blocks}
    remove(bench.admin, exceptions[young.proxy])
    assert [exception["id"] for exception in listed(bench.admin)] == [exceptions[other]["id"]]


@pytest.mark.parametrize("gap", ["exempt", "expired"])
def test_a_version_allowed_while_a_block_did_not_apply_does_not_override_it(bench, young, gap):
    terms = {"exempt": [young.proxy]} if gap == "exempt" else {"expires": "1s"}
    bench.block(format="npm", package="lib", **terms)
    wait_until("the exception", lambda: allow(young, "lib@1.0.0").status == 201)
    assert status(young) == 200
    path = f"/blocks/{bench.blocks[0]}"
    bench.admin.must("PUT", path, {"exempt": [], "expires": "1d"})
    assert status(young) == 403
    assert listed(bench.admin)[0]["overrides"]["blocks"] == []

    assert allow(young, "lib@1.0.0", override_blocks=True).status == 201
    bench.admin.must("PUT", path, {"reason": "confirmed", "expires": "2d"})
    assert status(young) == 200


@pytest.mark.parametrize("subject", ["l*", "CVE-2026-1", "lib@1.0.0"])
def test_the_warning_about_a_group_has_the_ids_of_the_list(bench, young, subject):
    second = bench.proxy("npm")
    group = bench.repository("npm-group", members=[young.proxy, second])
    warnings = allow(young, subject, repo=group).json()["warnings"]
    [ids] = re.findall(r"these IDs: \[(.*?)\]", " ".join(warnings))
    assert set(ids.split(",")) == {exception["id"] for exception in listed(bench.admin)}
    for name in (group, second):
        bench.admin.must("DELETE", f"/repositories/{name}")


def test_an_image_can_be_named_like_a_format(bench, young):
    images, packages = bench.proxy("docker"), bench.proxy("php")
    for subject, repo, allowed in (("docker:27-dind", images, ("docker", "27-dind", images)),
                                   ("docker:nginx:1", images, ("nginx", "1", images)),
                                   ("php:8.3", None, ("php:8.3", None, None)),
                                   ("npm:7zip", None, ("7zip", None, young.proxy))):
        made = allow(young, subject, repo=repo).json()
        assert (made["subject"], made["version"], made["repo"]) == allowed
    assert "a tag of the image 'docker'" in allow(young, "docker:dind", repo=images).json()["message"]
    for name in (images, packages):
        bench.admin.must("DELETE", f"/repositories/{name}")


def test_a_format_without_a_repository_must_not_be_ambiguous(bench, young):
    second = bench.proxy("npm")
    refusal = allow(young, "npm:lib@1.0.0", repo=None)
    assert refusal.status == 400 and second in refusal.json()["message"]
    assert not listed(bench.admin)
    bench.admin.must("DELETE", f"/repositories/{second}")


def test_exceptions_need_the_right_to_read_their_repository(bench, young):
    allow(young, "lib@1.0.0")
    allow(young, "lib")
    allow(young, "CVE-2026-1")
    bench.block(format="npm", package="lib", exempt=[young.proxy])
    permissions = {"api_cooldown_permissions": ["read", "write"]}
    bench.admin.must("PUT", "/roles/stranger", {"permissions": permissions})
    bench.admin.must("PUT", "/users/stranger", {"pass": PASSWORD, "roles": ["stranger"]})
    stranger = Client(bench.node, "stranger", PASSWORD)
    assert (len(listed(bench.admin)), listed(stranger)) == (4, [])
    for body in ({"subject": "lib@2.0.0", "repo": young.proxy}, {"subject": "npm:lib@2.0.0"},
                 {"subject": "lib"}, {"subject": "CVE-2026-2"}):
        assert stranger.api("POST", "/exceptions", {**body, "reason": "mine"}).status in (400, 403, 404)
    for exception in listed(bench.admin):
        assert stranger.api("DELETE", exception["remove"]["path"]).status == 404
    assert len(listed(bench.admin)) == 4


def client_with(bench, name, permissions):
    bench.admin.put_role(name, permissions)
    bench.admin.put_user(name, roles=[name])
    return Client(bench.node, name, PASSWORD)


def test_changing_a_block_needs_the_right_to_read_all_repositories(bench, young):
    bench.block(format="npm", package="lib", exempt=[young.proxy])
    permissions = {young.proxy: ["read"], "api_cooldown_permissions": ["read", "write"]}
    owner = client_with(bench, "owner", permissions)
    (exception,) = listed(owner)
    assert owner.api("DELETE", exception["remove"]["path"]).status == 403


def test_a_reader_of_the_configuration_sees_only_the_kind_that_documents_have(bench, young):
    allow(young, "lib@1.0.0")
    allow(young, "lib")
    checker = client_with(bench, "checker", {"api_config_permissions": ["read"]})
    assert [item["kind"] for item in checker.must("GET", "/exceptions?kind=package")["items"]] == ["package"]
    for query in ("", "?kind=version", "?kind=version&kind=package"):
        assert checker.api("GET", f"/exceptions{query}").status in (400, 403)


def test_a_dry_run_changes_nothing(bench, young):
    body = {"subject": "lib@1.0.0", "repo": young.proxy, "reason": "urgent"}
    assert bench.admin.api("POST", "/exceptions?dry_run=true", body).status == 400
    body["kind"] = "package"
    assert bench.admin.must("POST", "/exceptions?dry_run=true", body)["change"] == "create"
    assert not listed(bench.admin)
    for subject in ("lib@1.0.0", "lib", "CVE-2026-1"):
        allow(young, subject)
    bench.block(format="npm", package="lib", exempt=[young.proxy])
    for exception in listed(bench.admin):
        assert bench.admin.must("DELETE", f"/exceptions/{exception['id']}?dry_run=true")["dry_run"]
    assert len(listed(bench.admin)) == 4


def test_undoing_the_deletion_of_a_repository_brings_its_exceptions_back(bench, young):
    hosted = bench.repository("npm")
    assert NPM.publish(bench.admin, hosted, "lib", "1.0.0").status < 300
    bench.block(format="npm", package="lib")
    assert allow(young, "lib@1.0.0", repo=hosted, override_blocks=True).status == 201
    before = listed(bench.admin)
    bench.admin.must("DELETE", f"/repositories/{hosted}")
    assert not listed(bench.admin)
    deletion = bench.admin.must("GET", "/deletions")["items"][0]
    bench.admin.must("POST", f"/deletions/{deletion['id']}/undo", {})
    wait_until("the file", lambda: bench.admin.repo("GET", f"/{hosted}/lib/-/lib-1.0.0.tgz").status == 200)
    assert listed(bench.admin) == before
