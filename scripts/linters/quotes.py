# SPDX-License-Identifier: Apache-2.0
"""Code that a page quotes must be in the file that it comes from.

A block names that file after its language, by its path from the root: ```c src/formats/cargo/cargo.c
Its lines must follow each other in the file, apart from indentation and empty lines. A line with only `...`
stands for any number of lines. In a diff, the added lines are not compared.

Code that was made up for the page says `example` instead of a path. On the pages for contributors, every
block must say one or the other, unless its language is `sh` or `text`."""

import re
import textwrap
from collections.abc import Iterable, Iterator
from pathlib import Path

from .tree import Finding

BLOCK = re.compile(r"^ *(?P<fence>```+|~~~+)(?P<info>[^\n]*)\n(?P<code>.*?)^ *(?P=fence)", re.M | re.S)
INDENTED_BLOCK = re.compile(r"(?<=\n\n)(    |\t)")
# The READMEs of tests show commands and inputs. Those of the manual and the chart are for users.
FOR_CONTRIBUTORS = re.compile(r"CONTRIBUTING\.md|docs/(contributing|adr)/.*|(?!docs/|helm/|tests/).+/.*")
NOT_CODE = ("sh", "text")
EXAMPLE = "example"
GAP = "..."


def lines_of(text: str) -> list[str]:
    return [" ".join(line.split()) for line in text.splitlines() if line.strip()]


def before_diff(diff: str) -> str:
    """The code to which a diff applies."""
    lines = textwrap.dedent(diff).splitlines()
    return "\n".join(line.removeprefix("-") for line in lines if not line.startswith("+"))


def passages_of(quotation: str) -> Iterator[list[str]]:
    """The runs of lines between the gaps."""
    passage: list[str] = []
    for line in [*lines_of(quotation), GAP]:
        if line != GAP:
            passage.append(line)
        elif passage:
            yield passage
            passage = []


def first_difference(quotation: str, source: str) -> str | None:
    """The first line of the quotation that the source does not have in its place."""
    rest = lines_of(source)
    for passage in passages_of(quotation):
        starts = list(range(len(rest)))
        for offset, line in enumerate(passage):
            starts = [start for start in starts if rest[start + offset:start + offset + 1] == [line]]
            if not starts:
                return line
        rest = rest[starts[0] + len(passage):]
    return None


def block_problem(root: Path, page: str, info: str, code: str) -> str | None:
    language, _, source = info.strip().partition(" ")
    if source == EXAMPLE:
        return None
    if not source:
        if language in NOT_CODE or not FOR_CONTRIBUTORS.fullmatch(page):
            return None
        return f"name the language, and then the quoted file or `{EXAMPLE}`; for other text, write ```text"
    if not (root / source).is_file():
        return f"no such file: {source}"
    quotation = before_diff(code) if language == "diff" else code
    line = first_difference(quotation, (root / source).read_text(encoding="utf-8"))
    return None if line is None else f"differs from {source} at: {line}"


def check_page(root: Path, page: str) -> Iterator[Finding]:
    text = (root / page).read_text(encoding="utf-8", errors="replace")
    for block in BLOCK.finditer(text):
        if problem := block_problem(root, page, block["info"], block["code"]):
            yield Finding(page, text.count("\n", 0, block.start()) + 1, "quote", problem)
    if FOR_CONTRIBUTORS.fullmatch(page):
        prose = BLOCK.sub(lambda block: "\n" * block[0].count("\n"), text)
        for block in INDENTED_BLOCK.finditer(prose):
            line = prose.count("\n", 0, block.start()) + 1
            yield Finding(page, line, "quote", "put this block between ``` lines instead of indenting it")


def check(root: Path, names: Iterable[str]) -> Iterator[Finding]:
    for name in names:
        if name.endswith(".md"):
            yield from check_page(root, name)
