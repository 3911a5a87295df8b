# SPDX-License-Identifier: Apache-2.0
"""Developers know only the group's name, so an exception for a group applies to its members."""
import json
from urllib.parse import unquote

import pytest

from command_line import Cli
from drivers import FORMATS
from moving_names import NpmLatest
from pantera import PASSWORD, Client

NPM = next(kind for kind in FORMATS if kind.name == "npm")
TARBALL = "lib/-/lib-1.0.0.tgz"
RELEASE = {"artifact": "lib", "version": "1.0.0"}


def nested_group(bench, days):
    """Returns the proxy's name, and that of a group that has it through another group."""
    package = NpmLatest(bench)
    package.publish(days)
    inner = bench.repository("npm-group", members=[package.proxy])
    return package.proxy, bench.repository("npm-group", members=[bench.repository("npm"), inner])


def status(bench, group):
    return bench.admin.repo("GET", f"/{group}/{TARBALL}").status


def test_a_release_and_its_end(bench):
    proxy, group = nested_group(bench, days=1)
    assert status(bench, group) == 403
    released = bench.admin.api("POST", f"/repositories/{group}/cooldown/unblock", RELEASE)
    assert unquote(released.headers["Pantera-Warning"]).endswith(f"everyone who uses them: {proxy}")
    assert status(bench, group) == 200
    (listed,) = bench.admin.must("GET", f"/exceptions?search={proxy}")["items"]
    bench.admin.must("DELETE", f"/exceptions/{listed['id']}")
    assert status(bench, group) == 403
    assert bench.admin.api("DELETE", f"/exceptions/{listed['id']}").status == 404
    bench.admin.must("POST", f"/repositories/{group}/cooldown/unblock-all")
    assert status(bench, group) == 200


def test_an_exemption_is_made_for_each_proxy(bench):
    proxy, group = nested_group(bench, days=1)
    second = bench.proxy("npm")
    group = bench.repository("npm-group", members=[group, second])
    exemption = {"kind": "package", "repo": group, "subject": "lib", "reason": "ours"}
    made = bench.admin.must("POST", "/exceptions", exemption)
    assert status(bench, group) == 200 and "no effect" not in str(made)
    listed = bench.admin.must("GET", "/exceptions?size=100")["items"]
    assert {e["repo"] for e in listed if e["id"] in made["ids"]} == {proxy, second}


def test_a_block_spares_the_members(bench):
    proxy, group = nested_group(bench, days=30)
    other = bench.proxy("npm")
    bench.block(format="npm", package="lib", exempt=[group])
    assert (status(bench, group), status(bench, other)) == (200, 403)
    assert proxy in bench.admin.must("GET", f"/blocks/{bench.blocks[0]}")["exempt"]


def test_an_exception_for_our_own_package_does_not_reach_its_public_namesake(bench):
    proxy, inner = nested_group(bench, days=1)
    hosted = bench.repository("npm")
    group = bench.repository("npm-group", members=[hosted, inner])
    assert NPM.publish(bench.admin, hosted, "lib", "1.0.0").status < 300
    bench.block(format="npm", package="lib")
    bench.admin.must("POST", f"/repositories/{group}/cooldown/unblock", RELEASE)
    assert (status(bench, group), status(bench, proxy)) == (200, 403)
    bench.unblock()
    exemption = {"kind": "package", "repo": group, "subject": "lib", "reason": "ours"}
    assert "no effect" in str(bench.admin.must("POST", "/exceptions", exemption))
    assert status(bench, proxy) == 403


def test_a_change_of_a_block_leaves_its_earlier_groups_without_effect(bench):
    _, group = nested_group(bench, days=30)
    block = {"format": "npm", "package": "lib", "reason": "bad", "exempt": [group]}
    headers = {"Content-Type": "application/json", "Pantera-Source": "earlier"}
    literal = bench.admin.request(bench.node.api_port, "POST", "/api/v1/blocks", json.dumps(block), headers)
    bench.blocks.append(literal.json()["id"])
    bench.admin.must("PUT", f"/blocks/{bench.blocks[0]}", {"exempt": [group, bench.repository("npm")]})
    assert status(bench, group) == 403


def test_malware_needs_confirmation_through_a_group_too(bench):
    _, group = nested_group(bench, days=30)
    bench.block(format="npm", package="lib", reason="malicious code")
    careful = RELEASE | {"unless_malware": True}
    asked = bench.admin.api("POST", f"/repositories/{group}/cooldown/unblock", careful)
    assert (asked.status, status(bench, group)) == (409, 403)


def test_a_waiver(bench):
    proxy, group = nested_group(bench, days=30)
    bench.admin.must("PATCH", f"/repositories/{proxy}", {"repo": {"advisories": {"refuse_from": "high"}}})
    record = {"id": "GHSA-2222-3333-4444", "database_specific": {"severity": "HIGH"},
              "affected": [{"package": {"ecosystem": "npm", "name": "lib"}, "versions": ["1.0.0"]}]}
    bench.admin.must("POST", "/advisory-imports", {"source": "test", "records": [record]})
    assert status(bench, group) == 403
    bench.admin.must("POST", "/exceptions",
                     {"repo": group, "subject": record["id"], "reason": "not reachable"})
    assert status(bench, group) == 200


def reader_of(bench, group, **permissions):
    bench.admin.put_role(group, {group: ["read"], **permissions})
    bench.admin.put_user(group, roles=[group])
    return Client(bench.node).login(group, PASSWORD)


@pytest.mark.parametrize("path, body", [
    ("/repositories/{group}/cooldown/unblock", json.dumps(RELEASE)),
    ("/repositories/{group}/cooldown/unblock-all", "{}"),
    ("/exceptions", '{"repo": "{group}", "subject": "lib", "reason": "ours"}'),
])
def test_a_group_gives_no_say_over_members_that_the_caller_cannot_read(bench, path, body):
    proxy, group = nested_group(bench, days=1)
    assert status(bench, group) == 403
    reader = reader_of(bench, group, api_cooldown_permissions=["read", "write"])
    refused = reader.api("POST", path.replace("{group}", group), json.loads(body.replace("{group}", group)))
    assert refused.status == 403 and b"is a group" in refused.body and proxy.encode() not in refused.body
    assert status(bench, group) == 403


def test_a_dry_run_does_not_tell_a_hidden_repository_from_a_missing_one(bench):
    proxy, group = nested_group(bench, days=1)
    reader = reader_of(bench, group, api_cooldown_permissions=["read", "write"])
    for name in ("missing", proxy, bench.repository("npm")):
        body = {"kind": "package", "repo": name, "subject": "lib", "version": "[1,2)", "reason": "ours"}
        headers = {"Pantera-Assume": f"repository:{name}:maven-proxy", "Content-Type": "application/json"}
        answer = reader.request(bench.node.api_port, "POST", "/api/v1/exceptions?dry_run=true",
                                json.dumps(body).encode(), headers)
        assert answer.json() == {"dry_run": True, "change": "create"}


def test_affected_shows_a_reader_what_the_group_offers(bench):
    proxy, group = nested_group(bench, days=30)
    assert status(bench, group) == 200
    bench.admin.must("GET", f"/repositories/{proxy}/tree")  # waits until the file is stored
    answer = reader_of(bench, group).must("GET", "/affected?q=npm:lib@1.0.0")
    assert [item["repository"] for item in answer["stored"]["items"]] == [group]
    assert "check the spelling" not in str(answer) and f"'{proxy}'" not in str(answer)


def test_a_configuration_document_is_taken_literally(bench, tmp_path):
    """Otherwise each run would find its exemption missing, and add more."""
    _, group = nested_group(bench, days=1)
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    document = {"exemptions": [{"repo": group, "package": "lib", "reason": "ours"}],
                "blocks": [{"format": "npm", "package": "other", "reason": "bad", "exempt": [group]}]}
    (tmp_path / "pantera.json").write_text(json.dumps(document))
    cli("config", "apply", "-f", "pantera.json")
    assert "has no effect" in cli.err and status(bench, group) == 403
    cli("config", "diff", "-f", "pantera.json")
