# SPDX-License-Identifier: Apache-2.0
"""A block holds for all that it seems to name, or the answer says what it leaves out."""

import gzip
import re

import pytest

from download_record import affected, downloads
from drivers import small_deb
from npm_kit import old_and_new
from osv_feeds import day, import_records, osv_record

pytestmark = pytest.mark.long
VERSIONS = ("1.0.0", "1.0.1", "1.0.2")


def statuses(bench, repo, name):
    old_and_new(bench.up, name, dict.fromkeys(VERSIONS, day(1)))
    return [bench.admin.repo("GET", f"/{repo}/{name}/-/{name}-{v}.tgz").status for v in VERSIONS]


@pytest.mark.parametrize("name", ["earlier", "later"])
def test_versions_that_an_alias_adds_to_malware_are_blocked(bench, name):
    admin, proxy = bench.admin, bench.proxy("npm")
    malware = osv_record(f"MAL-{name}", name, "", versions=["1.0.0"], aliases=[f"CVE-{name}"])
    alias = osv_record(f"G-{name}", name, "", versions=["1.0.1"], aliases=[f"CVE-{name}"])
    for record in (alias, malware) if name == "earlier" else (malware, alias):
        import_records(admin, record)
    assert statuses(bench, proxy, name) == [403, 403, 200]
    blocks = admin.must("GET", "/blocks")
    import_records(admin, alias, malware)
    assert admin.must("GET", "/blocks") == blocks
    for changed, expected in (
        (malware | {"withdrawn": day(1)}, [200, 200, 200]),
        (malware | {"aliases": []}, [403, 200, 200]),
        (alias | {"withdrawn": day(1)}, [403, 200, 200]),
        (alias | {"aliases": [f"MAL-{name}"]}, [403, 403, 200]),
    ):
        import_records(admin, changed)
        assert statuses(bench, proxy, name) == expected, changed
        import_records(admin, malware, alias)
        assert statuses(bench, proxy, name) == [403, 403, 200]


def test_a_package_that_only_an_alias_of_malware_names_is_blocked(bench):
    malware = osv_record("MAL-worm", "worm", aliases=["G-carrier"])
    import_records(bench.admin, malware, osv_record("G-carrier", "carrier", "", versions=["1.0.1"]))
    assert statuses(bench, bench.proxy("npm"), "carrier") == [200, 403, 200]


def test_an_exemption_names_the_groups_that_it_opens(bench):
    proxy = bench.proxy("npm")
    inner = bench.repository("npm-group", members=[proxy])
    outer = bench.repository("npm-group", members=[inner])
    body = {"package": "npm:lib@1.0.0", "reason": "steals tokens"}
    block = bench.admin.must("POST", "/blocks", body | {"exempt": [proxy]})
    assert {warning.split("'")[1] for warning in block["warnings"]} == {inner, outer}
    assert statuses(bench, outer, "lib")[0] == 200
    changed = bench.admin.api("PUT", f"/blocks/{block['id']}", {"exempt": [outer]})
    assert "members" in changed.headers["Pantera-Warning"]
    assert statuses(bench, outer, "lib")[0] == 200


def test_a_question_needs_no_epoch(bench):
    admin, repo, question = bench.admin, bench.repository("deb"), "deb:sshd@>=8.5 <9.8"
    admin.put(f"/{repo}/?suite=stable", small_deb("sshd", "1:9.2-2", "x"))
    index = gzip.decompress(admin.get(f"/{repo}/dists/stable/main/binary-amd64/Packages.gz").body).decode()
    admin.get(f"/{repo}/" + re.search("Filename: (.*)", index)[1])
    assert affected(admin, question)["stored"]["total"] == 1
    assert [row["version"] for row in downloads(admin, question, 1)] == ["1:9.2-2"]
    assert affected(admin, "deb:sshd@<1:9.0")["verdict"] == "none_found"


@pytest.mark.parametrize(
    "name, versions, is_hit",
    [
        ("aa", ">=8.5 <9.8", True),
        ("bb", "9.*", True),
        ("cc", ">=10", True),
        ("dd", "<9", False),
        ("ee", "<0:9.8", False),
    ],
)
def test_a_block_refuses_the_epochs_that_a_question_finds(bench, name, versions, is_hit):
    admin, repo, package = bench.admin, bench.repository("deb"), f"deb:{name}@{versions}"
    admin.put(f"/{repo}/?suite=stable", small_deb(name, "1:9.2-2", "x"))
    index = gzip.decompress(admin.get(f"/{repo}/dists/stable/main/binary-amd64/Packages.gz").body).decode()
    admin.must("POST", "/blocks", {"package": package, "reason": "runs code"})
    admin.get(f"/{repo}/" + re.search("Filename: (.*)", index)[1], 403 if is_hit else 200)
    assert affected(admin, package)["stored"]["total"] == is_hit


def test_a_block_with_a_revision_and_no_epoch_warns(bench):
    for package, is_gap in (
        ("deb:ssh@>=8.5 <9.8-1", True),
        ("rpm:openssl@<3.0.7-25.el9", True),
        ("rpm:openssl@3.0.*", False),
        ("deb:ssh@<1:9.8", False),
        ("deb:ssh@9.2", False),
        ("npm:ssh@<9.8", False),
    ):
        block = bench.admin.must("POST", "/blocks", {"package": package, "reason": "runs code"})
        assert ("epoch" in str(block)) == is_gap, package


def test_a_block_that_would_miss_the_stored_epoch_is_rejected(bench):
    admin, repo = bench.admin, bench.repository("deb")

    def block(versions):
        return admin.api("POST", "/blocks", {"package": f"deb:vim@{versions}", "reason": "runs code"})

    early = block("<9.1-1").json()
    admin.put(f"/{repo}/?suite=stable", small_deb("vim", "2:9.0-2", "x"))
    assert "add the prefix '2:'" in admin.must("GET", f"/blocks/{early['id']}")["problem"]
    rejected = block(">=8.5 <9.0-3")
    assert rejected.status == 400 and "add the prefix '2:'" in rejected.json()["message"]
    assert block(">=2:8.5 <2:9.0-3").json()["matches"] == 1
    admin.put(f"/{repo}/?suite=stable", small_deb("vim", "9.0-1", "x"))
    assert block(">=8.5 <9.0-3").json()["matches"] == 1


def test_an_rpm_block_drops_what_rpm_prints_after_a_version(bench):
    for typed, versions in (
        ("7.76.1-26.el9.x86_64", "7.76.1-26.el9"),
        ("<1:3.0.7-25.el9.noarch.rpm", "<1:3.0.7-25.el9"),
    ):
        block = bench.admin.must("POST", "/blocks", {"package": f"rpm:curl@{typed}", "reason": "runs code"})
        assert block["versions"] == versions


def test_a_block_of_a_file_counts_and_marks_only_what_it_refuses(bench):
    admin, repo = bench.admin, bench.repository("file")
    paths = ["a/tool.zip", "b/tool.zip", "tool.zip"]

    def block(path):
        return admin.must("POST", "/blocks", {"format": "file", "package": path, "reason": "malware"})

    def check(blocked):
        (version,) = admin.must("GET", f"/repositories/{repo}/packages/tool.zip?version=")["versions"]
        assert {file["path"] for file in version["files"] if "blocked" in file} == blocked
        assert {path for path in paths if admin.repo("GET", f"/{repo}/{path}").status == 403} == blocked
        return "blocked" in version, version.get("blockedFiles")

    for path in paths[:2]:
        admin.put(f"/{repo}/{path}", path.encode())
    by_name = block("tool.zip")
    assert by_name["matches"] == 0 and "a/tool.zip" in by_name["warnings"][0]
    assert check(set()) == (False, None)
    assert block(paths[1])["matches"] == 1
    assert check({paths[1]}) == (False, 1)
    page = admin.must("GET", f"/repositories/{repo}/packages/tool.zip?version=")
    assert paths[0] in page["versions"][0]["install"][0]
    admin.must("DELETE", f"/blocks/{by_name['id']}")
    assert block(paths[0])["matches"] == 1
    assert check(set(paths[:2])) == (True, None)
    admin.put(f"/{repo}/tool.zip", b"top")
    assert admin.get(f"/{repo}/tool.zip").body == b"top"
    assert block("tool.zip")["matches"] == 1
    assert admin.repo("GET", f"/{repo}/tool.zip").status == 403
