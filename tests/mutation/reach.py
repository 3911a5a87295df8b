# SPDX-License-Identifier: Apache-2.0
"""A plugin of pytest. For each test that passes, it appends to MUTANT_MAP.tests which conditions it reached
(switch.c)."""
import json
import os

reports = []


def take(path):
    """The numbers that were reached since the last call."""
    with open(path, "r+b", buffering=0) as f:
        flags = f.read()
        os.pwrite(f.fileno(), bytes(len(flags)), 0)
    return [number for number, flag in enumerate(flags) if flag]


def pytest_runtest_logreport(report):
    reports.append(report)
    if report.when != "teardown":
        return
    path = os.environ["MUTANT_MAP"]
    line = [report.nodeid, sum(r.duration for r in reports), take(path)]
    if all(r.passed for r in reports):
        with open(path + ".tests", "a", encoding="utf-8") as f:
            print(json.dumps(line), file=f)
    reports.clear()
