# SPDX-License-Identifier: Apache-2.0
"""Checks that each addition says since which release it exists (ADR 0020), and that released migrations stay.

What the last release lacks must have the mark of the release in work. Arguments have no complete table, so
the lint follows the calls of each operation and compares the names of the JSON members that they read.
"""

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
ARGUMENTS = "storage/meta/arguments.def"
STORED_SETTINGS = "api/change_needs.c"
# These read keys of repositories, which have their own marks.
KEY_READERS = {"storage/meta/repositories/settings.c", "storage/meta/repositories/group.c",
               "storage/meta/artifacts/protected_tag.c"}
# These describe the object of `_object`. Rows for "*" would cover them in every operation.
OBJECT_IDENTITY = {"kind", "name", "id", "replaced", "resumed", "url"}

MARK = re.compile(r"\bV\d+_\d+\b")
ONE_FORMAT = re.compile(r'\.formats = "(\w+)(?: gradle)?"')  # gradle is another name for maven
COMMENT_OR_LITERAL = re.compile(r"""/\*.*?\*/|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)'""", re.S)
REST = r'(?:[^{}"]|"(?:[^"\\]|\\.)*")*\}'  # of a row in braces
ROW = r'\{\s*(?:\.name = )?"([^"]+)"' + REST
FUNCTION = re.compile(r"^\w[^\n(;=]*?(\w+)\([^;{]*\n\{\n.*?^\}", re.M | re.S)
MEMBER_READ = re.compile(r'\b(?:arg_\w+|\w+_arg|json_object_get|json_get_\w+|json_\w+_at)'
                         r'\((?:[^()"]|\([^()]*\))*"([\w.-]+)"')
ARGS_READ = re.compile(r'\bargs,\s+"([\w.-]+)"')
JOB_ARGS_READ = re.compile(r'\b(?:json_object_get|json_get_\w+|json_\w+_at)\([\w>.-]*\bargs,\s+"([\w.-]+)"')


class Table(NamedTuple):
    name: str
    paths: str  # a regular expression, as are the next two
    row: str  # its groups are the row's name
    array: str = ""  # the names of the C arrays that hold the rows


TABLES = [
    Table("operation", r"storage/meta/ops\.def", r'^OP\(\w+,\s*"([^"]+)".*'),
    Table("argument", ARGUMENTS, r'^(?:ARGUMENT|IGNORABLE)\("([^"]+)",\s*"([^"]+)".*'),
    Table("item", ARGUMENTS, r'^ITEM\("([^"]+)".*'),
    Table("job", r"src/jobs/jobs\.def", r"^JOB\((\w+).*"),
    Table("setting", r"api/settings\.def", r"^SETTING\((\w+), (\w+).*"),
    Table("stored setting", STORED_SETTINGS, ROW, "stored_settings"),
    Table("permission", r".*/permissions\.def", r'^PERM\(\w+,\s*"(\w+)",\s*"(\w+)".*'),
    Table("format", r"src/formats/.*\.c", r"^const struct format (\w+)_format = \{[^;]*"),
    Table("repository key", r".*/repositories/settings\.def",
          r'^(?:SETTING\(\w+, |KEY\()"([^"]+)", \w+, ([\w |]*\w).*(?:\n +.*)*'),
    Table("repository key", r"(src|include)/.*",  # up to 0.6.0
          r'\{[\s\\]*(?:\.name = )?"([^"]+)",\s+(?:\.type = )?FIELD_\w+,\s+(?:\.kinds = )?(IN_[\w |]*\w)'
          + REST),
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
    mark: str | None
    text: str
    path: str
    line: int

    def identity(self) -> tuple[str, ...]:
        return (self.table, self.owner, *self.name)


def without_comments(text: str) -> str:
    return COMMENT_OR_LITERAL.sub(lambda m: "\n" * m[0].count("\n") if m[0][0] == "/" else m[0], text)


def rows_in(table: Table, path: str, text: str) -> Iterator[Row]:
    is_format_key = table.name == "repository key" and path.startswith("src/formats/")
    places = [(path.split("/")[2] if is_format_key else "", 0, len(text))]
    if table.array:
        arrays = re.finditer(rf" ({table.array})\[\] = \{{(.*?)\n\}}", text, re.S)
        places = [(array[1], *array.span(2)) for array in arrays]
    for owner, start, end in places:
        for row in re.compile(table.row, re.M).finditer(text, start, end):
            mark = MARK.search(re.sub(r"\w+_since = \w+", "", without_comments(row[0])))
            line = text.count("\n", 0, row.start()) + 1
            of_format = ONE_FORMAT.search(row[0])
            yield Row(table.name, of_format[1] if of_format else owner, row.groups(),
                      mark[0] if mark else None, row[0], path, line)


def rows_of(sources: Sources) -> list[Row]:
    """All rows that need a mark. The tests of mixed clusters are generated from them too."""
    return [row for table in TABLES for path, text in sources.items() if re.fullmatch(table.paths, path)
            for row in rows_in(table, path, text)]


def releases_of(sources: Sources) -> dict[str, str]:
    """The version of each mark, oldest first."""
    return dict(re.findall(r'^RELEASE\((\w+), "([^"]+)"', sources[RELEASES], re.M))


class CallGraph:
    """The functions of storage/meta, with the members that each reads."""

    def __init__(self, sources: Sources) -> None:
        self.words: dict[tuple[str, str], set[str]] = {}
        self.reads: dict[tuple[str, str], set[str]] = {}
        self.public: dict[str, str] = {}
        for path, text in sources.items():
            if not path.startswith("storage/meta/") or path in KEY_READERS:
                continue
            for function in FUNCTION.finditer(without_comments(text)):
                body, name = function[0], function[1]
                self.words[path, name] = set(re.findall(r"\w+", COMMENT_OR_LITERAL.sub("", body)))
                self.reads[path, name] = {*MEMBER_READ.findall(body), *ARGS_READ.findall(body)}
                if not body.startswith("static "):
                    self.public[name] = path

    def members_read(self, function: str) -> set[str]:
        seen = {(self.public.get(function, ""), function)} & self.words.keys()
        waiting = list(seen)
        while waiting:
            path, name = waiting.pop()
            for word in self.words[path, name]:
                callee = (path if (path, word) in self.words else self.public.get(word, ""), word)
                if callee in self.words and callee not in seen:
                    seen.add(callee)
                    waiting.append(callee)
        return {member for callee in seen for member in self.reads[callee]}


def arguments_of(sources: Sources) -> dict[str, set[str]]:
    """The names of the members that each operation reads. A job's arguments are those of job.start."""
    graph = CallGraph(sources)
    operations = re.findall(r'^OP\((\w+),\s*"([^"]+)"', sources["storage/meta/ops.def"], re.M)
    read = {name: graph.members_read(f"op_{suffix}") for suffix, name in operations}
    read["*"] = graph.members_read("meta_batch_run") - OBJECT_IDENTITY
    for path, text in sources.items():
        if path.startswith("src/jobs/"):
            read["job.start"].update(JOB_ARGS_READ.findall(text))
    return read


def check_complete(sources: Sources, rows: list[Row]) -> Iterator[Finding]:
    """The rules that need no history."""
    marks = releases_of(sources)
    for row in rows:
        if row.mark not in marks:
            yield Finding(row.path, row.line, "marks",
                          f"the {row.table} '{' '.join(row.name)}' needs a mark of {RELEASES}")
    for name in {table.name for table in TABLES} - {row.table for row in rows}:
        yield Finding("scripts/linters/marks.py", 1, "marks", f"TABLES finds no {name}; has its table moved?")
    known = {(row.table, row.name[0]) for row in rows}
    for path, text in sources.items():
        for name in re.findall(r'#define \w*SETTING "(\w+)"', text):
            if ("stored setting", name) not in known:
                yield Finding(path, 1, "marks", f"the setting '{name}' needs a row in {STORED_SETTINGS}")
        if "enum err item_run(" in text:
            for name in re.findall(r'strcmp\(what, "(\w+)"', text):
                if ("item", name) not in known:
                    yield Finding(path, 1, "marks", f"the item '{name}' needs a row in {ARGUMENTS}")


def check_additions(sources: Sources, rows: list[Row], released: Sources) -> Iterator[Finding]:
    marks = list(releases_of(sources))
    old_rows = rows_of(released)
    old_tables = {row.table for row in old_rows}
    old_marks = {row.identity(): row.mark for row in reversed(old_rows)}
    old_arguments = arguments_of(released)

    def is_released(row: Row) -> bool:
        if row.identity() in old_marks:
            return True
        if row.table == "argument":
            return row.name[1].split(".")[-1] in old_arguments.get(row.name[0], ())
        if row.table == "setting" and row.name[0] == "jwt":  # /admin/auth-settings stores the same keys.
            return any(f'"{row.name[1]}"' in text for text in released.values())
        # A table can be younger than its rows.
        return row.table not in old_tables and any(f'"{row.name[0]}"' in text for text in released.values())

    for row in rows:
        if row.mark is None or row.mark not in marks[:-1]:
            continue
        what, old_mark = f"the {row.table} '{' '.join(row.name)}'", old_marks.get(row.identity())
        if not is_released(row):
            yield Finding(row.path, row.line, "marks", f"the last release lacks {what}: mark it {marks[-1]}")
        elif old_mark and marks.index(row.mark) < marks.index(old_mark):
            yield Finding(row.path, row.line, "marks", f"{what} was released with the mark {old_mark}")

    # An operation also reads the keys of configurations, whose marks are in other tables.
    covered = {("*", part) for row in rows if row.table.endswith(" key") and row.mark == marks[-1]
               for part in row.name[0].split(".")}
    covered |= {(row.name[0], name) for row in rows if row.table == "argument"
                for name in (row.name[1], row.name[1].split(".")[-1])}
    for operation, names in arguments_of(sources).items():
        for name in sorted(names - old_arguments.get(operation, names)):
            if not covered & {(operation, name), ("*", name)}:
                yield Finding(ARGUMENTS, 1, "marks",
                              f"'{operation}' reads '{name}', which the last release ignores: add a row")


def check(sources: Sources, released: Sources | None) -> list[Finding]:
    rows = rows_of(sources)
    findings = list(check_complete(sources, rows))
    if released:
        findings += check_additions(sources, rows, released)
        findings += [Finding(path, 1, "marks", "a released migration must stay as it is; add a new one")
                     for path, text in released.items()
                     if path.startswith("migrations/") and sources.get(path) != text]
    return findings


def read_tree(root: Path) -> Sources:
    return {str(path.relative_to(root)): path.read_text() for folder in FOLDERS
            for path in sorted((root / folder).rglob("*")) if path.suffix in SUFFIXES}


def read_last_release(root: Path, sources: Sources) -> Sources | None:
    """The changelog names its commit. None in a source archive and in a shallow clone."""
    version = list(releases_of(sources).values())[-2]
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
        print("lint: the history lacks the last release, so marks and migrations are checked in part")
    return check(sources, released)
