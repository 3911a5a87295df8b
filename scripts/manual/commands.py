# SPDX-License-Identifier: Apache-2.0
"""Lists the commands of commands.def, with their options."""

from collections.abc import Iterator
from itertools import groupby

from .sources import Pages, page, rows, table_row

COMMANDS = "src/cli/commands.def"
OPTIONS = "src/cli/usage/options.def"
HEAD = """\
# Commands

<!-- Made by scripts/docs from commands.def. -->

This page lists every command of [`pantera`](../guide/cli.md). For an example, and for the options that all
commands share, run `pantera help COMMAND`."""


def option_row(options: list[list[str]], name: str, noun: str) -> str:
    _, _, value, rules, text = next(row for row in options if row[0] == name and row[1] in (noun, ""))
    usage = f"--{name} {value}".strip()
    return table_row(f"`{usage}`", text + (" (repeatable)" if "OPTION_LIST" in rules else ""))


def section(noun: str, commands: list[list[str]], options: list[list[str]]) -> Iterator[str]:
    yield f"\n## pantera {noun}\n\n| Command | Purpose | Options |\n|---|---|---|"
    used: set[str] = set()
    for _, verb, words, _, _, accepted, _, _, summary, _ in commands:
        names = accepted.replace("=", "").split()
        used.update(names)
        usage = " ".join(filter(None, (noun, verb, words)))
        yield table_row(f"`{usage}`", summary, ", ".join(f"`--{name}`" for name in names))
    for alias_noun, verb, command in rows(COMMANDS, "ALIAS"):
        if alias_noun == noun:
            yield table_row(f"`{noun} {verb}`", f"The same as `{command}`", "")
    if used:
        yield "\n| Option | Meaning |\n|---|---|"
        yield from (option_row(options, name, noun) for name in sorted(used))


def pages() -> Pages:
    options = list(rows(OPTIONS, "OPTION"))
    commands = sorted(rows(COMMANDS, "CLI"), key=lambda row: row[0])
    lines = [HEAD]
    for noun, group in groupby(commands, key=lambda row: row[0]):
        lines += section(noun, list(group), options)
    return page("docs/reference/commands.md", lines)
