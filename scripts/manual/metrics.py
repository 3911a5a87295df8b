# SPDX-License-Identifier: Apache-2.0
"""Lists the metrics, from the help texts in the C sources."""

import re

from .sources import ROOT, Pages, explanations, page, table_row

NAME = r"(?:pantera|process)_[a-z0-9_]+"
HELP_LINE = re.compile(rf"# HELP ({NAME}) (.*?)\\n")
# A row or a call has the name, perhaps a type or labels, and then the help text.
ARGUMENTS = re.compile(rf'"({NAME})",\s*(?:"(?:[a-z]*|\{{\S*\}})",\s*)?"([^"]* [^"]*|\w+\.)"')
# The program composes the help texts of these metrics, so explanations.toml has them.
COMPOSED = ("pantera_store_failing", "pantera_upstream_failing")
HEAD = """\
# Metrics

<!-- Made by scripts/docs from the C sources. -->

Each node serves its metrics [to Prometheus](../operate/monitoring.md#prometheus). The
[operation reference](operation.md#labels-of-metrics) explains the most important labels.

| Metric | Meaning |
|---|---|"""


def pages() -> Pages:
    metrics = explanations("metrics", COMPOSED)
    for folder in ("api", "cluster", "src", "storage"):
        for path in sorted((ROOT / folder).rglob("*.c")):
            source = re.sub(r'"\n\s*"', "", path.read_text(encoding="utf-8"))
            if "src/cli/" not in path.relative_to(ROOT).as_posix():
                metrics.update(HELP_LINE.findall(source) + ARGUMENTS.findall(source))
    table = [table_row(f"`{name}`", text) for name, text in sorted(metrics.items())]
    return page("docs/reference/metrics.md", [HEAD, *table])
