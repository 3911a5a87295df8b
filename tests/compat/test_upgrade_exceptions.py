# SPDX-License-Identifier: Apache-2.0
"""Every kind of exception applies, and is listed alike, at each step of an upgrade from 0.8.0."""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from command_line import Cli
from format_bench import WEEK, tarred
from moving_names import date
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import Patient
from upgrades import PREVIOUS, TODAY, make_leader, replace, run_previous, wait_state
from upstream import Upstream

KINDS = ("version", "package", "advisory", "block")
PACKAGES = [f"{kind}-{name}" for kind in KINDS for name in ("kept", "brief")]
DOCUMENT = {"source": "git", "exemptions": [{"package": "@ours/*", "reason": "made here"}]}


@pytest.fixture(name="upstream")
def _upstream():
    """The packages for the cooldown's two kinds are a day old."""
    up = Upstream()
    for name in PACKAGES:
        path = f"{name}/-/{name}-1.0.0.tgz"
        up.files[path] = tarred({"package/package.json": name})
        version = {"name": name, "version": "1.0.0", "dist": {"tarball": f"{up.url}/{path}"}}
        released = date(1 if name.startswith(("version", "package")) else 30)
        up.files[name] = json.dumps(
            {"name": name, "versions": {"1.0.0": version}, "time": {"1.0.0": released}}).encode()
    yield up
    up.close()


def reject_all(admin, upstream):
    admin.must("PUT", "/repositories/mirror", {"repo": {
        "type": "npm-proxy", "storage": "default", "remotes": [{"url": upstream.url}], "cooldown": WEEK,
        "advisories": {"refuse_from": "high"}}})
    for name in ("kept", "brief"):
        import_records(admin, osv_record(f"GHSA-{name}", f"advisory-{name}", severity=CRITICAL))
        admin.must("POST", "/blocks", {"format": "npm", "package": f"block-{name}", "reason": "licence"})


def allow_each_kind(admin, name):
    terms = {"reason": name, "repo": "mirror"}
    admin.must("POST", "/exceptions", {"subject": f"version-{name}@1.0.0", **terms})
    admin.must("POST", "/exceptions", {"subject": f"package-{name}", "expires": "30d", **terms})
    admin.must("POST", "/exceptions", {"subject": f"GHSA-{name.upper()}", "reason": name})
    (block,) = admin.must("GET", f"/blocks?search=block-{name}")["items"]
    admin.must("PUT", f"/blocks/{block['id']}", {"exempt": ["mirror"]})


def remove_each_kind(admin, name):
    for item in admin.must("GET", f"/exceptions?search=-{name}")["items"]:
        request = item["remove"]
        admin.must(request["method"], request["path"], request.get("body"))


def served(admin):
    statuses = {name: admin.repo("GET", f"/mirror/{name}/-/{name}-1.0.0.tgz").status for name in PACKAGES}
    assert set(statuses.values()) <= {200, 403}, statuses
    return {name for name, status in statuses.items() if status == 200}


def listed(admin):
    items = admin.must("GET", "/exceptions")["items"]
    return {item["id"]: item | {"remove": None} for item in items}


def assert_on_all(admin, nodes, names, items):
    for node in nodes:
        assert served(admin.at(node)) == {f"{kind}-{name}" for kind in KINDS for name in names}
        assert listed(admin.at(node)) == items


def add_and_remove(admin, nodes, kept):
    """Each node adds all kinds, and the next one removes them."""
    for position, node in enumerate(nodes):
        allow_each_kind(admin.at(node), "brief")
        both = listed(admin)
        assert len(both) == len(kept) + len(KINDS)
        assert_on_all(admin, nodes, ["kept", "brief"], both)
        remove_each_kind(admin.at(nodes[position - 1]), "brief")
        assert_on_all(admin, nodes, ["kept"], kept)


def finalize(admin):
    admin.must("POST", "/cluster/upgrade/finalize")
    wait_state(admin, "done")


def test_exceptions_apply_throughout_an_upgrade(make_cluster, upstream):
    nodes = make_cluster(prepare=run_previous).nodes
    admin = Patient(nodes[0]).login()
    reject_all(admin, upstream)
    assert served(admin) == set()
    allow_each_kind(admin, "kept")
    kept = listed(admin)
    assert sorted(item["kind"] for item in kept.values()) == sorted(KINDS)

    replace(nodes[0], TODAY, hold=True)
    for leader in (nodes[1], nodes[0]):
        make_leader(admin, leader)
        add_and_remove(admin, nodes[:2], kept)
    for node in nodes[1:]:
        replace(node, TODAY, hold=True)
    wait_state(admin, "held")
    add_and_remove(admin, nodes[:1], kept)
    allow_each_kind(admin, "brief")
    both = listed(admin)

    for node in nodes:
        replace(node, PREVIOUS.program)
    assert_on_all(admin, nodes, ["kept", "brief"], both)
    remove_each_kind(admin, "brief")

    for node in nodes:
        replace(node, TODAY, hold=True)
    wait_state(admin, "held")
    with ThreadPoolExecutor() as pool:
        finished = pool.submit(finalize, admin)
        while not finished.done():
            assert_on_all(admin, nodes, ["kept"], kept)
        finished.result()
    assert_on_all(admin, nodes, ["kept"], kept)
    allow_each_kind(admin, "brief")
    removed_numbers = {name for name in both.keys() - kept.keys() if name.startswith(("p", "a"))}
    assert not removed_numbers & listed(admin).keys()
    remove_each_kind(admin, "brief")
    add_and_remove(admin, nodes, kept)


def test_a_document_keeps_its_exemptions(make_node, tmp_path):
    node = make_node(start=False)
    run_previous(node)
    admin = Patient(node.start()).login()
    made = admin.request(node.api_port, "POST", "/api/v1/cooldown/exemptions",
                         json.dumps(DOCUMENT["exemptions"][0]),
                         {"Content-Type": "application/json", "Pantera-Source": DOCUMENT["source"]})
    assert made.status == 201
    replace(node, TODAY, hold=True)
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()

    def replace_exemption(present, wanted):
        for package in (present, wanted):
            document = DOCUMENT | {"exemptions": [{"package": package, "reason": "made here"}]}
            (tmp_path / "pantera.json").write_text(json.dumps(document))
            cli("config", "diff" if package == present else "apply", "-f", "pantera.json", "--prune")
        assert [item["subject"] for item in listed(admin).values()] == [wanted]

    replace_exemption("@ours/*", "@held/*")
    finalize(admin)
    replace_exemption("@held/*", "@finalized/*")


def test_todays_commands_work_with_the_previous_release(make_node, tmp_path):
    node = make_node(start=False)
    run_previous(node)
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.start().api_port}").login()
    cli("allow", "CVE-2026-1", "--reason", "not reachable")
    assert "exemptions" not in cli.json("config", "export")
    cli("exception", "remove", "a1")
    assert cli.json("exception", "list") == []
