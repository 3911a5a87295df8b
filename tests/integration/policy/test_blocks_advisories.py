# SPDX-License-Identifier: Apache-2.0
"""The rarer shapes of OSV records, imported as users do."""

import json

import pytest

from command_line import Cli


@pytest.fixture(name="feed")
def feed_fixture(bench, tmp_path):
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{bench.node.api_port}").login()
    folder = tmp_path / "feed"
    folder.mkdir()
    (folder / "index.json").write_text("[]")

    def feed(*records):
        for one in records:
            (folder / f"{one['id']}.json").write_text(json.dumps(one))
        cli("block", "import", str(folder))

    return feed


def record(name, ecosystem="Maven", affected=None, **more):
    package = {"ecosystem": ecosystem, "name": f"org.example:{name}"}
    return {"id": name, "affected": [{"package": package, "versions": ["1.0"], **(affected or {})}], **more}


def status(bench, proxy, name, version="1.0"):
    path = f"org/example/{name}/{version}/{name}-{version}.jar"
    bench.up.files[path] = b"code"
    return bench.admin.repo("GET", f"/{proxy}/{path}").status


def test_malware_is_blocked_under_any_name_and_a_vulnerability_is_not(bench, feed):
    records = [
        record("GHSA-1", aliases=["MAL-7"]),
        record("GHSA-2", database_specific={"cwe_ids": ["CWE-506"]}),
        record("RUSTSEC-1", affected={"database_specific": {"categories": ["malicious"]}}),
        record("GHSA-3", database_specific={"cwe_ids": ["CWE-79"]}),
    ]
    feed(*records)
    proxy = bench.proxy("maven")
    assert [status(bench, proxy, one["id"]) for one in records] == [403, 403, 403, 200]


def test_an_older_copy_does_not_undo_a_withdrawal(bench, feed):
    proxy = bench.proxy("maven")
    for year, withdrawn, expected in ((2021, 0, 403), (2022, 1, 200), (2021, 0, 200), (2023, 0, 403)):
        date = f"{year}-01-01T00:00:00Z"
        feed(record("MAL-2", modified=date, **({"withdrawn": date} if withdrawn else {})))
        assert status(bench, proxy, "MAL-2") == expected, year


def test_an_empty_interval_blocks_no_later_version(bench, feed):
    events = [{"introduced": "2.0"}, {"fixed": "2.0"}]
    feed(record("MAL-3", affected={"ranges": [{"type": "ECOSYSTEM", "events": events}]}))
    proxy = bench.proxy("maven")
    assert [status(bench, proxy, "MAL-3", version) for version in ("1.0", "3.0")] == [403, 200]


def test_a_record_about_one_registry_spares_proxies_of_others(bench, feed):
    proxy = bench.proxy("maven")
    feed(record("MAL-4", f"Maven:{bench.up.url}/"), record("MAL-5", "Maven:https://other.example/"))
    assert [status(bench, proxy, name) for name in ("MAL-4", "MAL-5")] == [403, 200]
