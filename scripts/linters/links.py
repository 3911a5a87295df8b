# SPDX-License-Identifier: Apache-2.0
"""Every relative link in a Markdown file leads to a file or folder, and its anchor to a heading."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from urllib.parse import unquote

from .tree import Finding

CODE_BLOCK = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE_SPAN = re.compile(r"`[^`\n]*`")
RELATIVE_LINK = re.compile(r"\]\((?![a-z]+:)([^)\s]+)")


def prose(page: Path) -> str:
    """The page with empty lines in place of its blocks of code."""
    text = page.read_text(encoding="utf-8", errors="replace")
    return CODE_BLOCK.sub(lambda block: "\n" * block[0].count("\n"), text)


def anchors(page: Path) -> Iterator[str]:
    """The anchors that GitHub gives to the headings. A repeated heading gets a number."""
    seen: Counter[str] = Counter()
    for heading in re.findall(r"^#+ (.*)", prose(page), re.M):
        anchor = re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def check(root: Path, names: Iterable[str]) -> Iterator[Finding]:
    for name in names:
        if not name.endswith(".md"):
            continue
        page = root / name
        for number, line in enumerate(prose(page).splitlines(), 1):
            for link in RELATIVE_LINK.findall(CODE_SPAN.sub("", line)):
                path, _, anchor = unquote(link).partition("#")
                target = page.parent / path if path else page
                if not target.exists():
                    yield Finding(name, number, "link", f"no such file: {link}")
                elif anchor and target.suffix == ".md" and anchor not in anchors(target):
                    yield Finding(name, number, "link", f"no such heading: {link}")
