# SPDX-License-Identifier: Apache-2.0
"""Every relative link in a Markdown file leads to a file or folder, and its anchor to a heading.

The same holds for the pages that messages, alerts and comments name by their path from the root. The manual's
index links to every page for users, and CONTRIBUTING.md to those for contributors."""

import re
from collections import Counter
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path
from urllib.parse import unquote

from .tree import Finding

CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE_SPAN = re.compile(r"`[^`\n]*`")
RELATIVE_LINK = re.compile(r"\]\((?![a-z]+:)([^)\s]+)")
# A message names a section with an anchor, or in quotes before the path.
MENTION = re.compile(r"""(?:['"]([A-Z][\w ,-]*)\\?['"] in )?(?<![\w/.-])(docs/[\w/.-]+\.md(?:#[\w-]+)?)""")
INDEX = "docs/README.md"
CONTRIBUTORS_INDEX = "CONTRIBUTING.md"


def prose(page: Path) -> str:
    """The page with empty lines in place of its blocks of code."""
    text = page.read_text(encoding="utf-8", errors="replace")
    return CODE_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), text)


def anchor_of(heading: str) -> str:
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def anchors(page: Path) -> Iterator[str]:
    """The anchors that GitHub gives to the headings. A repeated heading gets a number."""
    seen: Counter[str] = Counter()
    for heading in re.findall(r"^#+ (.*)", prose(page), re.M):
        anchor = anchor_of(heading)
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def links_of(page: Path) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(prose(page).splitlines(), 1):
        for link in RELATIVE_LINK.findall(CODE_SPAN.sub("", line)):
            yield number, link


def mentions_of(file: Path) -> Iterator[tuple[int, str]]:
    for number, line in enumerate(file.read_text(encoding="utf-8", errors="replace").splitlines(), 1):
        if "docs/" in line:
            for heading, link in MENTION.findall(RELATIVE_LINK.sub("", line)):
                yield number, f"{link}#{anchor_of(heading)}" if heading else link


def broken(root: Path, name: str, base: Path, links: Iterable[tuple[int, str]]) -> Iterator[Finding]:
    for number, link in links:
        path, _, anchor = unquote(link).partition("#")
        target = base / path if path else root / name
        if not target.exists():
            yield Finding(name, number, "link", f"no such file: {link}")
        elif anchor and target.suffix == ".md" and anchor not in anchors(target):
            yield Finding(name, number, "link", f"no such heading: {link}")


def index_of(name: str) -> str | None:
    """The page that must link to this one. The page on the architecture links to the decisions' folder."""
    if name.startswith("docs/contributing/") and name.endswith(".md"):
        return CONTRIBUTORS_INDEX
    return INDEX if re.fullmatch(r"docs/(?!adr/).*\.md", name) and name != INDEX else None


def unlisted(root: Path, index: str, names: Iterable[str]) -> Iterator[Finding]:
    listed = {(Path(index).parent / link).as_posix() for _, link in links_of(root / index)}
    for name in names:
        if index_of(name) == index and name not in listed:
            yield Finding(name, 1, "link", f"{index} does not link to this page")


def check(root: Path, names: Collection[str]) -> Iterator[Finding]:
    for name in names:
        file = root / name
        if name.endswith(".md"):
            yield from broken(root, name, file.parent, links_of(file))
        # Tests make up paths, and read the manuals of earlier releases.
        if name.endswith(".md") or not name.startswith("tests/"):
            yield from broken(root, name, root, mentions_of(file))
    for index in (INDEX, CONTRIBUTORS_INDEX):
        if index in names:
            yield from unlisted(root, index, names)
