# SPDX-License-Identifier: Apache-2.0
"""OSV records, and feeds of them."""

import io
import json
import zipfile

CRITICAL = [{"type": "CVSS_V3", "score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:H/A:H"}]


def day(number):
    return f"2024-01-{number:02}T00:00:00Z"


def osv_record(name, package, events="introduced 0", ecosystem="npm", versions=(), **more):
    """`events`: "introduced 1.0.0, fixed 1.2.0", or "" for a record without a range."""
    entry = {"package": {"ecosystem": ecosystem, "name": package}, "versions": list(versions)}
    if events:
        entry["ranges"] = [{"type": "ECOSYSTEM", "events": [dict([e.split()]) for e in events.split(",")]}]
    return {"id": name, "modified": day(1), "affected": [entry], **more}


def osv_zip(records, files=None):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
        for name, text in (files or {}).items():
            archive.writestr(name, text)
        for record in records:
            archive.writestr(f"{record['id']}.json", json.dumps(record))
    return data.getvalue()


def import_records(client, *records):
    return client.must("POST", "/advisory-imports", {"records": records})
