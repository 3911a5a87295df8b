# SPDX-License-Identifier: Apache-2.0
"""The receipts with which `pantera import` keeps exports in order."""

from suite import case

KEYS = [f"{number:064x}" for number in range(101)]


def receipts(keys):
    return {"receipts": {key: {"sha256": key, "exported_ms": 1} for key in keys}}


@case("GET /repositories/:name/receipts", "200, 400, 404")
def _(s):
    path = f"/repositories/{s.repo()}/receipts"
    s.expect(200, "GET", f"{path}?keys={KEYS[0]}", shape={"receipts": dict})
    s.expect(400, "GET", f"{path}?keys=../file")
    s.expect(400, "GET", f"{path}?keys={','.join(KEYS)}")
    s.expect(404, "GET", "/repositories/missing/receipts")


@case("PATCH /repositories/:name/receipts", "204, 400, 404")
def _(s):
    path = f"/repositories/{s.repo()}/receipts"
    s.expect(204, "PATCH", path, receipts(KEYS[:100]))
    for keys in [], ["../file"], KEYS:
        s.expect(400, "PATCH", path, receipts(keys))
    s.expect(404, "PATCH", "/repositories/missing/receipts", receipts(KEYS[:1]))
