# SPDX-License-Identifier: Apache-2.0
"""Writes databases with a few invented records, with which the real Trivy and Grype run offline."""

import contextlib
import datetime
import json
import sqlite3
import struct

PAGE = 4096
LEAF, META, FREELIST = 0x02, 0x04, 0x10


def days_ago(days):
    return datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days)


def fnv1a(data):
    value = 0xCBF29CE484222325
    for byte in data:
        value = (value ^ byte) * 0x100000001B3 % 2**64
    return value


class Bolt:
    """A file of the key-value store bbolt: two meta pages, the free list, and one leaf for each bucket."""

    def __init__(self):
        self.leaves = b""

    def next_page(self):
        return 3 + len(self.leaves) // PAGE

    def add_bucket(self, bucket):
        """A value is a text, or a dictionary for an inner bucket. Returns the number of the page."""
        elements, data = b"", b""
        for position, key in enumerate(sorted(bucket)):
            is_bucket = isinstance(bucket[key], dict)
            value = struct.pack("<QQ", self.add_bucket(bucket[key]), 0) if is_bucket else bucket[key].encode()
            offset = 16 * (len(bucket) - position) + len(data)
            elements += struct.pack("<IIII", is_bucket, offset, len(key), len(value))
            data += key.encode() + value
        number = self.next_page()
        page = struct.pack("<QHHI", number, LEAF, len(bucket), 0) + elements + data
        assert len(page) <= PAGE
        self.leaves += page.ljust(PAGE, b"\0")
        return number

    def write(self, path, buckets):
        root, pages = self.add_bucket(buckets), []
        for number in 0, 1:
            meta = struct.pack("<IIIIQQQQQ", 0xED0CDAED, 2, PAGE, 0, root, 0, 2, self.next_page(), number)
            pages.append(struct.pack("<QHHI", number, META, 0, 0) + meta + struct.pack("<Q", fnv1a(meta)))
        pages.append(struct.pack("<QHHI", 2, FREELIST, 0, 0))
        path.write_bytes(b"".join(page.ljust(PAGE, b"\0") for page in pages) + self.leaves)


# (feed, package, id, fixed version or None, severity)
TRIVY_RECORDS = [
    ("pip::GitHub Security Advisory pip", "jupyter-server-proxy", "CVE-2099-1001", "4.1.1", "CRITICAL"),
    ("debian 13", "openssl", "CVE-2099-1002", "3.5.2-1", "CRITICAL"),
    ("debian 13", "util-linux", "CVE-2099-1003", "2.41-6", "HIGH"),
    ("debian 13", "tar", "CVE-2099-1004", None, "HIGH"),
    ("debian 10", "tar", "CVE-2099-1004", None, "HIGH"),
    ("alpine 3.99", "openssl", "CVE-2099-1002", "3.5.2-r0", "CRITICAL"),
]


def write_trivy(cache, age_days=0):
    """`cache` is the folder for TRIVY_CACHE_DIR."""
    buckets = {"data-source": {}, "vulnerability": {}}
    for feed, package, name, fix, severity in TRIVY_RECORDS:
        advisory = {"FixedVersion": fix} if fix else {"Status": 2}
        if "::" in feed:
            advisory = {"PatchedVersions": [fix], "VulnerableVersions": [f"< {fix}"]}
        source = "ghsa" if "::" in feed else feed.split()[0]
        rating = {source: ["UNKNOWN", "LOW", "MEDIUM", "HIGH", "CRITICAL"].index(severity)}
        buckets.setdefault(feed, {})[package] = {name: json.dumps(advisory)}
        buckets["data-source"][feed] = json.dumps({"ID": source, "Name": feed})
        buckets["vulnerability"][name] = json.dumps({"Severity": severity, "VendorSeverity": rating})
    (cache / "db").mkdir(parents=True, exist_ok=True)
    Bolt().write(cache / "db/trivy.db", buckets)
    built = days_ago(age_days).isoformat()
    dates = {"UpdatedAt": built, "DownloadedAt": built, "NextUpdate": days_ago(age_days - 1).isoformat()}
    (cache / "db/metadata.json").write_text(json.dumps({"Version": 2} | dates))


# Only the columns that Grype's queries name, in version 6 of its schema.
PACKAGE_HANDLE = "id integer primary key, vulnerability_id, operating_system_id, package_id, blob_id"
CPE_HANDLE = "id integer primary key, vulnerability_id, cpe_id, blob_id"
GRYPE_TABLES = {
    "blobs": "id integer primary key, value",
    "db_metadata": "build_timestamp datetime, model, revision, addition",
    "providers": "id, version, processor, date_captured datetime, input_digest",
    "vulnerability_handles": "id integer primary key, name, status, provider_id, blob_id",
    "vulnerability_aliases": "name, alias",
    "packages": "id integer primary key, ecosystem, name",
    "operating_systems": "id integer primary key, name, release_id, major_version, minor_version, "
    "label_version default '', codename default '', channel default '', eol_date datetime",
    "affected_package_handles": PACKAGE_HANDLE,
    "unaffected_package_handles": PACKAGE_HANDLE,
    "affected_cpe_handles": CPE_HANDLE,
    "unaffected_cpe_handles": CPE_HANDLE,
    "cpes": "id integer primary key, part, vendor, product, edition, language, software_edition, "
    "target_hardware, target_software, other",
    "package_cpes": "package_id, cpe_id",
    "package_specifier_overrides": "ecosystem, replacement_ecosystem",
    "operating_system_specifier_overrides": "alias, version, version_pattern, codename, channel",
    "known_exploited_vulnerability_handles": "id integer primary key, cve, blob_id",
    "epss_handles": "id integer primary key, cve, epss, percentile",
    "epss_metadata": "date datetime",
    "cwe_handles": "id integer primary key, cve, cwe, source, type",
}
# (provider, distribution, ecosystem, package, ids, fixed version or None, severity)
GRYPE_RECORDS = [
    (
        "github",
        None,
        "python",
        "jupyter-server-proxy",
        "GHSA-aaaa-bbbb-cccc CVE-2099-1001",
        "4.1.1",
        "critical",
    ),
    ("debian", "debian 13", "deb", "openssl", "CVE-2099-1002", "3.5.2-1", "critical"),
    ("debian", "debian 13", "deb", "util-linux", "CVE-2099-1003", "2.41-6", "high"),
    ("debian", "debian 13", "deb", "tar", "CVE-2099-1004", None, "high"),
    ("debian", "debian 10", "deb", "tar", "CVE-2099-1004", None, "high"),
    ("alpine", "alpine 3.99", "apk", "openssl", "CVE-2099-1002", "3.5.2-r0", "critical"),
    ("debian", "debian 13", "deb", "curl", "DSA-9999-1 CVE-2099-1005 CVE-2099-1006", "8.15.0-1", "high"),
]


def write_grype(cache, age_days=0):
    """`cache` is the folder for GRYPE_DB_CACHE_DIR."""
    (cache / "6").mkdir(parents=True, exist_ok=True)
    (cache / "6/import.json").write_text(json.dumps({"digest": "xxh64:0", "client_version": "v6.1.4"}))
    (cache / "6/vulnerability.db").unlink(missing_ok=True)
    with contextlib.closing(sqlite3.connect(cache / "6/vulnerability.db")) as db, db:
        for table, columns in GRYPE_TABLES.items():
            db.execute(f"CREATE TABLE {table} ({columns})")
        add_grype_records(db, days_ago(age_days).isoformat(" "))


def add_grype_records(db, built):
    def insert(table, **row):
        marks = ", ".join("?" * len(row))
        return db.execute(
            f"INSERT INTO {table} ({', '.join(row)}) VALUES ({marks})", [*row.values()]
        ).lastrowid

    def blob(**value):
        return insert("blobs", value=json.dumps(value))

    insert("db_metadata", build_timestamp=built, model=6, revision=1, addition=4)
    for provider in {record[0] for record in GRYPE_RECORDS}:
        insert("providers", id=provider, version="1", processor="test", date_captured=built, input_digest="")
    systems = {None: None}
    for system, end in ("debian 13", None), ("debian 10", "2024-06-30 00:00:00+00:00"), ("alpine 3.99", None):
        name, version = system.split()
        major, _, minor = version.partition(".")
        release = {"major_version": major, "minor_version": minor, "eol_date": end}
        systems[system] = insert("operating_systems", name=name, release_id=name, **release)
    for provider, system, ecosystem, package, ids, fix, severity in GRYPE_RECORDS:
        name, *aliases = ids.split()
        details = blob(
            id=name, aliases=aliases, severities=[{"scheme": "CHMLN", "value": severity, "rank": 1}]
        )
        affected = {
            "version": {"type": ecosystem, "constraint": f"< {fix}" if fix else ""},
            "fix": {"version": fix, "state": "fixed"} if fix else {"state": "not-fixed"},
        }
        record = {"name": name, "status": "active", "provider_id": provider, "blob_id": details}
        insert(
            "affected_package_handles",
            vulnerability_id=insert("vulnerability_handles", **record),
            operating_system_id=systems[system],
            package_id=insert("packages", ecosystem=ecosystem, name=package),
            blob_id=blob(cves=aliases or [name], ranges=[affected]),
        )
