# SPDX-License-Identifier: Apache-2.0
"""Lists the metrics of metrics.def."""

from .sources import Pages, page, rows, table_row

TABLE = "include/pantera/base/metrics.def"
HEAD = f"""\
# Metrics

<!-- Made by scripts/docs from {TABLE}. -->

Each node serves its metrics [to Prometheus](../operate/monitoring.md#prometheus). The
[operation reference](operation.md#labels-of-metrics) explains the most important labels.

Restricted metrics include the names of repositories, remotes or webhooks, and require authentication.

| Metric | Type | Labels | Meaning |
|---|---|---|---|"""


def pages() -> Pages:
    table = []
    for name, kind, audience, labels, text in sorted(row[1:] for row in rows(TABLE, "METRIC")):
        label_list = ", ".join(f"`{label}`" for label in labels.split())
        meaning = f"{text} Restricted." if audience == "RESTRICTED" else text
        table.append(table_row(f"`{name}`", kind.lower(), label_list, meaning))
    return page("docs/reference/metrics.md", [HEAD, *table])
