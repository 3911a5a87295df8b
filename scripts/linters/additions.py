# SPDX-License-Identifier: Apache-2.0
"""Compares the tree with the previous release: additions.def lists what is new (ADR 0020), and released
migrations stay as they are.
"""

import fnmatch
import io
import re
import subprocess
import tarfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from .tree import Finding

Sources = dict[str, str]  # the text of each path

FOLDERS = ("api", "include", "migrations", "src", "storage")
SUFFIXES = (".c", ".h", ".def", ".sql")
RELEASES = "include/pantera/base/releases.def"
ADDITIONS = "storage/meta/additions.def"

ADDED = re.compile(r'^ADDED\(("[^"]+"), *(NULL|"[^"]+"), *(NULL|"[^"]+")\)', re.M)
ONE_FORMAT = re.compile(r'\.formats = "(\w+)(?: gradle)?"')  # gradle is another name for maven
REST = r'(?:[^{}"]|"(?:[^"\\]|\\.)*")*\}'  # of a row in braces
ROW = r'\{\s*(?:\.name = )?"([^"]+)"' + REST
NEW_COLUMN = re.compile(r"^ *ALTER TABLE\b", re.M | re.I)


class Table(NamedTuple):
    name: str
    paths: str  # a regular expression, as are the next two
    row: str  # its groups are the row's name
    array: str = ""  # the names of the C arrays that hold the rows


TABLES = [
    Table("operation", r"storage/meta/ops\.def", r'^OP\(\w+,\s*"([^"]+)".*'),
    Table("item", r"storage/meta/artifacts/artifact_put\.c", r'strcmp\(what, "(\w+)"'),
    Table("job", r"src/jobs/jobs\.def", r"^JOB\((\w+).*"),
    Table("setting", r"api/settings\.def", r"^SETTING\((\w+), (\w+).*"),
    Table("stored setting", r".*", r'^#define \w*SETTING "(\w+)"'),
    Table("permission", r".*/permissions\.def", r'^PERM\(\w+,\s*"(\w+)",\s*"(\w+)".*'),
    Table("format", r"src/formats/.*\.c", r"^const struct format (\w+)_format = \{[^;]*"),
    Table("repository key", r".*/repositories/settings\.def",
          r'^(?:SETTING\(\w+, |KEY\()"([^"]+)", \w+, ([\w |]*\w).*(?:\n +.*)*'),
    Table("remote key", r"src/upstream/.*", ROW, "remote_keys"),
    Table("retention key", r"storage/meta/.*", ROW, "rule_keys"),
    Table("storage key", r"storage/blob/.*", ROW, r"\w+_keys"),
    Table("credentials", r"storage/blob/credentials\.c", ROW, "kinds"),
    Table("provider key", r"src/auth/.*providers\.c", ROW, "members"),
    Table("provider type", r"src/auth/.*providers\.c", ROW, "provider_types"),
]


class Row(NamedTuple):
    table: str
    owner: str  # the format of a repository's key, or the C array; or ""
    name: tuple[str, ...]
    path: str
    line: int

    def identity(self) -> tuple[str, ...]:
        return (self.table, self.owner, *self.name)


def rows_in(table: Table, path: str, text: str) -> Iterator[Row]:
    places = [("", 0, len(text))]
    if table.array:
        arrays = re.finditer(rf" ({table.array})\[\] = \{{(.*?)\n\}}", text, re.S)
        places = [(array[1], *array.span(2)) for array in arrays]
    for owner, start, end in places:
        for row in re.compile(table.row, re.M).finditer(text, start, end):
            line = text.count("\n", 0, row.start()) + 1
            of_format = ONE_FORMAT.search(row[0])
            yield Row(table.name, of_format[1] if of_format else owner, row.groups(), path, line)


def rows_of(sources: Sources) -> list[Row]:
    """The rows of all tables whose names reach the arguments of operations."""
    return [row for table in TABLES for path, text in sources.items() if re.fullmatch(table.paths, path)
            for row in rows_in(table, path, text)]


def is_listed(row: Row, sources: Sources) -> bool:
    """Whether an addition has the row's name as its operation, as the end of its member or as its value."""
    for addition in ADDED.findall(sources[ADDITIONS]):
        operation, member, value = (part.strip('"') for part in addition)
        if member == "NULL":
            patterns = [operation]
        elif value == "NULL":
            patterns = [member.split(".", dots)[-1] for dots in range(member.count(".") + 1)]
        else:
            patterns = [value]
        if any(fnmatch.filter(row.name, pattern) for pattern in patterns):
            return True
    return False


def check_rows(sources: Sources, released: Sources) -> Iterator[Finding]:
    rows = rows_of(sources)
    old = {row.identity() for row in rows_of(released)}
    for name in {table.name for table in TABLES} - {row.table for row in rows}:
        yield Finding("scripts/linters/additions.py", 1, "additions",
                      f"TABLES finds no {name}; has its table moved?")
    for row in rows:
        if row.identity() not in old and not is_listed(row, sources):
            yield Finding(row.path, row.line, "additions",
                          f"the previous release lacks the {row.table} '{' '.join(row.name)}': "
                          f"add a row to {ADDITIONS}")


def migrations_of(sources: Sources) -> Sources:
    return {path: text for path, text in sources.items() if re.fullmatch(r"migrations/\w+\.sql", path)}


def check_migrations(sources: Sources, released: Sources) -> Iterator[Finding]:
    for path, text in migrations_of(released).items():
        if sources.get(path) != text:
            yield Finding(path, 1, "additions", "a released migration must stay as it is; add a new one")
    for path, text in migrations_of(sources).items():
        if path not in released and NEW_COLUMN.search(text):
            yield Finding(path, 1, "additions",
                          "a column cannot have a stand-in during an upgrade; add a table instead")


def check(sources: Sources, released: Sources) -> list[Finding]:
    return [*check_rows(sources, released), *check_migrations(sources, released)]


def read_tree(root: Path) -> Sources:
    return {str(path.relative_to(root)): path.read_text() for folder in FOLDERS
            for path in sorted((root / folder).rglob("*")) if path.suffix in SUFFIXES}


def read_last_release(root: Path, sources: Sources) -> Sources | None:
    """The changelog names its commit. None in a source archive and in a shallow clone."""
    version = re.findall(r'^RELEASE\(.*"([\d.]+)"', sources[RELEASES], re.M)[-2]
    commit = re.search(rf"^## {version}\s+Commit (\w+)", (root / "CHANGELOG.md").read_text(), re.M)
    if not commit:
        raise SystemExit(f"lint: CHANGELOG.md must name the commit of {version}")
    if not (root / ".git").exists():
        return None
    done = subprocess.run(["git", "archive", commit[1], *FOLDERS], cwd=root, capture_output=True, check=False)
    if done.returncode:
        return None
    with tarfile.open(fileobj=io.BytesIO(done.stdout)) as archive:
        return {member.name: file.read().decode() for member in archive
                if member.name.endswith(SUFFIXES) and (file := archive.extractfile(member))}


def check_tree(root: Path) -> list[Finding]:
    sources = read_tree(root)
    released = read_last_release(root, sources)
    if not released:
        print("lint: the history lacks the last release, so additions and migrations are not checked")
        return []
    return check(sources, released)
