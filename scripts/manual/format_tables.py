# SPDX-License-Identifier: Apache-2.0
"""Fills the manual's tables that have a row for each format, from src/formats/*/manual.toml.

Each key of such a file belongs to the table that follows the comment `<!-- KEY: made by ... -->`. It holds
a list of the cells after the format's name, or a list of several such rows. Formats with the same cells
share a row. Two keys are different: `title` is the format's line in the manual's contents, and `policies`
lists the columns that say "yes"."""

import re
import tomllib
from typing import Any

from .sources import ROOT, Pages, SourceError, read

PAGES = {
    "title": "docs/README.md",
    "uploads": "docs/guide/limits.md",
    "indexes": "docs/guide/limits.md",
    "patterns": "docs/reference/access.md",
    "clients": "docs/reference/clients.md",
    "policies": "docs/reference/policy.md",
    "notation": "docs/reference/policy.md",
    "dates": "docs/reference/policy.md",
    "spellings": "docs/reference/promotion.md",
    "rebuild": "docs/reference/storage.md",
}
OPTIONAL = {"indexes", "spellings", "rebuild"}
POLICIES = ("blocks", "cooldown", "advisories", "pull_rule", "promotion_rule")
Formats = dict[str, dict[str, Any]]


def read_formats() -> Formats:
    table = read("src/formats/formats.def")
    formats = {}
    for name in sorted(re.findall(r"^FORMAT\((\w+)\)", table, re.MULTILINE)):
        path = f"src/formats/{name}/manual.toml"
        if not (ROOT / path).exists():
            raise SourceError(path, "the file is missing; start from a copy of src/formats/cargo/manual.toml")
        keys = formats[name] = tomllib.loads(read(path))
        if missing := PAGES.keys() - OPTIONAL - keys.keys():
            raise SourceError(path, f"add these keys: {', '.join(sorted(missing))}")
        if unknown := (keys.keys() - PAGES.keys()) | (set(keys["policies"]) - set(POLICIES)):
            raise SourceError(path, f"unknown keys or policies: {', '.join(sorted(unknown))}")
    return formats


def rows_of(key: str, value: list[Any]) -> list[list[str]]:
    if key == "policies":
        return [["yes" if policy in value else "no" for policy in POLICIES]]
    return [value] if value and isinstance(value[0], str) else value


def table_lines(key: str, formats: Formats, head: list[str]) -> list[str]:
    names_by_cells: dict[tuple[str, ...], list[str]] = {}
    for name, keys in formats.items():
        for cells in rows_of(key, keys.get(key, [])):
            if len(cells) != head[1].count("---") - 1:
                path = f"src/formats/{name}/manual.toml"
                raise SourceError(path, f"`{key}` must fit the columns {head[0]}")
            shown = f"[{name}](../formats/{name}.md)" if key == "clients" else name
            names_by_cells.setdefault(tuple(cells), []).append(shown)
    rows = [" | ".join([", ".join(names), *cells]) for cells, names in names_by_cells.items()]
    return head + [f"| {row} |".replace("|  |", "| |").replace("|  |", "| |") for row in rows]


def rewritten(page: str, key: str, formats: Formats) -> str:
    mark = f"<!-- {key}: made by scripts/docs -->\n\n"
    before, rest = page.split(mark)
    old, after = rest.split("\n\n", 1)
    if key == "title":
        lines = [f"- [{keys['title']}](formats/{name}.md)" for name, keys in formats.items()]
    else:
        lines = table_lines(key, formats, old.splitlines()[:2])
    return before + mark + "\n".join(lines) + "\n\n" + after


def pages() -> Pages:
    formats = read_formats()
    texts = {path: read(path) for path in PAGES.values()}
    for key, path in PAGES.items():
        texts[path] = rewritten(texts[path], key, formats)
    return texts
