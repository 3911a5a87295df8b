# SPDX-License-Identifier: Apache-2.0
"""A node follows a feed that is shaped like npm's, while a client reads and writes."""

import hashlib
import os
import time
from concurrent.futures import ThreadPoolExecutor

from load import DIR, option, say
from osv_feeds import CRITICAL, osv_record, osv_zip
from pantera import Node, process_kib, wait_until
from upstream import Upstream


def record(n):
    """Nine of ten are about malware. Names come in no order, and a record has about 1.6 kB."""
    noise = hashlib.shake_128(str(n).encode()).hexdigest(300)
    name = f"package-{noise[:12]}"
    prose = {
        "summary": f"Malicious code in {name} (npm)",
        "details": noise + "Any computer that has this package is compromised. " * 12,
        "references": [{"type": "ADVISORY", "url": f"https://advisories.example/{noise[:20]}"}],
        "aliases": [f"GHSA-{noise[20:34]}"] * (n % 5 == 0),
    }
    if n % 10:
        return osv_record(f"MAL-2024-{n}", name, "", versions=["1.0.0", "1.0.1"], **prose)
    return osv_record(f"VULN-{n}", name, "introduced 0, fixed 1.2.3", severity=CRITICAL, **prose)


def advisories():
    count, mirror = int(option("records", 250_000)), Upstream()
    mirror.files["all.zip"] = osv_zip(map(record, range(count)))
    node = Node(os.path.join(DIR, "advisories")).start()
    try:
        admin, waits, peak = node.admin(), [], 0
        admin.put_repo("files")
        node.reset_peak()
        began = time.monotonic()
        admin.must("PUT", "/settings/advisories", {"sources": [mirror.url + "/all.zip"]})
        while not (source := admin.must("GET", "/advisory-sources")["items"][0])["updated"]:
            assert not source["problem"], source
            before = time.monotonic()
            admin.put(f"/files/{len(waits)}", b"1")
            admin.get(f"/files/{len(waits)}")
            waits.append(time.monotonic() - before)
            helpers = sum(process_kib(pid, "status", "VmRSS") << 10 for pid in node.descendants())
            peak = max(peak, node.memory() + helpers)
            time.sleep(0.1)
        assert source["records"] == count, source
        result = {
            "records": count,
            "seconds": round(time.monotonic() - began, 1),
            "server_peak_mib": node.memory("VmHWM") >> 20,
            "with_sandbox_mib": peak >> 20,
            "put_and_get_median_ms": round(1000 * sorted(waits)[len(waits) // 2]),
            "put_and_get_longest_ms": round(1000 * max(waits)),
        }
    finally:
        node.stop()
        mirror.close()
    say(f"advisories: {result}")
    return {"advisories": result}


def catalog_rule():
    """The longest wait of other requests on one worker, while gem's catalog is made under a rule."""
    count, mirror = int(option("records", 20_000)), Upstream()
    mirror.files["all.zip"] = osv_zip(
        osv_record(f"V-{n}", f"gem{n}", ecosystem="RubyGems", severity=CRITICAL) for n in range(count)
    )
    mirror.files["versions"] = b"---\ngem1 1.0.0 " + b"0" * 32 + b"\n"
    node = Node(os.path.join(DIR, "catalog"), config={"workers": 1}).start()
    try:
        admin, waits = node.admin(), []
        admin.must("PUT", "/settings/advisories", {"sources": [mirror.url + "/all.zip"]})
        wait_until("the feed", lambda: admin.must("GET", "/advisory-sources")["items"][0]["updated"], 600, 1)
        repo = {"type": "gem-proxy", "storage": "default", "remotes": [{"url": mirror.url}]}
        admin.must("PUT", "/repositories/gems", {"repo": repo | {"advisories": {"refuse_from": "high"}}})
        with ThreadPoolExecutor() as pool:
            catalog = pool.submit(node.admin().get, "/gems/versions")
            while not catalog.done():
                before = time.monotonic()
                admin.must("GET", "/exceptions")
                waits.append(time.monotonic() - before)
            catalog.result()
    finally:
        node.stop()
        mirror.close()
    result = {"records": count, "catalog_ms": round(1000 * sum(waits)), "wait_ms": round(1000 * max(waits))}
    say(f"catalog_rule: {result}")
    return {"catalog_rule": result}
