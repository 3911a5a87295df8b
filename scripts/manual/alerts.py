# SPDX-License-Identifier: Apache-2.0
"""Lists the alert rules of the chart, with the advice in explanations.toml."""

import re

from .sources import Pages, explanations, page, read, table_row

HEAD = """\
# Alerts

<!-- Made by scripts/docs from alerts.yaml and explanations.toml. -->

These are the [Prometheus alerts](../operate/monitoring.md#prometheus) that come with Pantera. An alert fires
once its condition has been true for the time under "After".

| Alert | Severity | After | What to do |
|---|---|---|---|"""


def pages() -> Pages:
    rules = [rule.split("\n", 1) for rule in read("helm/pantera/files/alerts.yaml").split("- alert: ")[1:]]
    advice = explanations("alerts", (name for name, _ in rules))
    lines = [HEAD]
    for name, rule in rules:
        (severity,) = re.findall(r"severity: (\w+)", rule)
        delay = re.search(r"^ +for: (\w+)", rule, re.M)
        lines.append(table_row(f"`{name}`", severity, delay[1] if delay else "", advice[name]))
    return page("docs/reference/alerts.md", lines)
