# SPDX-License-Identifier: Apache-2.0
"""Reads the tables from which the pages are made, and formats their rows."""

import ast
import re
import tomllib
from collections.abc import Iterable, Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
EXPLANATIONS = "scripts/manual/explanations.toml"
STRING = r'"(?:\\.|[^"\\\n])*"'
ARGUMENT = rf'(?:{STRING}|\((?:{STRING}|[^()"])*\)|[^,()"])+'

Pages = dict[str, str]  # the text of each file, by its path from the root


class SourceError(Exception):
    """A table cannot be read, or lacks something that its page needs."""

    def __init__(self, path: str, reason: str) -> None:
        super().__init__(f"{path}: {reason}")
        self.path = path
        self.reason = reason


def read(name: str) -> str:
    return (ROOT / name).read_text(encoding="utf-8")


def value(argument: str) -> str:
    """A C string without its quotes, an empty text for NULL, and any other expression as it is."""
    if argument.startswith('"'):
        return str(ast.literal_eval(f"({argument})"))
    return "" if argument == "NULL" else argument


def rows(name: str, macro: str) -> Iterator[list[str]]:
    """The arguments of each row of a .def file whose macro matches a regular expression."""
    text = read(name)
    row = re.compile(rf"({ARGUMENT}(?:,{ARGUMENT})*)\)")
    for start in re.finditer(rf"^(?:{macro})\(", text, re.M):
        match = row.match(text, start.end())
        if not match:
            raise SourceError(name, f"cannot parse {text[start.start():].splitlines()[0]}")
        yield [value(argument.strip()) for argument in re.findall(ARGUMENT, match[1])]


def explanations(section: str, names: Iterable[str]) -> dict[str, str]:
    """A section of explanations.toml, which must explain exactly these names."""
    texts: dict[str, str] = tomllib.loads(read(EXPLANATIONS))[section]
    if differing := set(names) ^ set(texts):
        raise SourceError(EXPLANATIONS, f"add or remove {', '.join(sorted(differing))}")
    return texts


def table_row(*cells: str) -> str:
    """Escapes what would end a cell, and what would start emphasis or a tag outside code."""
    escaped = (re.sub(r"(`[^`]*`)|[*<]", lambda match: match[1] or "\\" + match[0], cell) for cell in cells)
    return "| " + " | ".join(cell.replace("|", r"\|") for cell in escaped) + " |"


def page(path: str, lines: Iterable[str]) -> Pages:
    return {path: "".join(f"{line}\n" for line in lines)}
