# SPDX-License-Identifier: Apache-2.0
"""The program behind scripts/test.

names.py, shards.py and night.py select tests, plans.py turns them into steps, parts.py runs those, and
report.py counts the results. record.py remembers what has passed. needs.py lists the tools of each area,
machine.py checks the environment, and interrupt.py ends a run early."""
