# SPDX-License-Identifier: Apache-2.0
"""Reads, checks and updates .config/lint-exempt, the list of files that are older than the linters.

An entry is identified by its origin, the path that the file had in commit BASE. A move changes only the
entry's present path. So "the list only shrinks" means that every origin is in every earlier version.
"""

import io
import os
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from .tree import Finding

LIST = ".config/lint-exempt"
BASE = "69b88bb5fd3586dee70f23b536cc1901b933dcdc"
ARROW = " -> "
# A moved file has at least this share of lines in common with its origin. Otherwise it is a new file.
MIN_COMMON_LINES = 0.25


class Entry(NamedTuple):
    line: int
    origin: str
    path: str


def parse(text: str) -> list[Entry]:
    entries = []
    for number, line in enumerate(text.splitlines(), 1):
        if line.strip() and not line.startswith("#"):
            origin, _, path = line.partition(ARROW)
            entries.append(Entry(number, origin.strip(), (path or origin).strip()))
    return entries


def distinctive_lines(content: bytes) -> set[bytes]:
    """The lines of a file, without the short ones and the licence line, which all files have."""
    lines = (line.strip() for line in content.splitlines())
    return {line for line in lines if len(line) > 10 and b"SPDX" not in line}


def resembles(before: bytes, after: bytes) -> bool:
    old, new = distinctive_lines(before), distinctive_lines(after)
    return len(old & new) >= MIN_COMMON_LINES * min(len(old), len(new)) if old else not new


class ExemptList:
    def __init__(self, root: Path, base: str = BASE) -> None:
        self.root = root
        self.base = base
        self.text = (root / LIST).read_text()
        self.entries = parse(self.text)

    def paths(self) -> set[str]:
        return {entry.path for entry in self.entries}

    def has_git(self) -> bool:
        return (self.root / ".git").exists()

    def has_base(self) -> bool:
        """False in a source archive and in a shallow clone."""
        return self.has_git() and self._objects([self.base]) != [None]

    def check(self) -> list[Finding]:
        """Checks every rule for which the tree has enough history."""
        faults = list(self._check_files())
        if self.has_git():
            faults += self._check_only_shrinks()
        if self.has_base():
            faults += self._check_origins()
        return [Finding(LIST, entry.line, "exempt", text) for entry, text in faults]

    def update(self) -> list[str]:
        """Follows the files that moved and drops the ones that are gone. Returns a line for each change."""
        gone = [entry for entry in self.entries if not (self.root / entry.path).is_file()]
        moves = self._moves() if gone else {}
        lines: list[str | None] = list(self.text.splitlines())
        changes = []
        for entry in gone:
            path = moves.get(entry.path)
            lines[entry.line - 1] = path if path in (None, entry.origin) else f"{entry.origin}{ARROW}{path}"
            changes.append(f"moved: {entry.path}{ARROW}{path}" if path else f"removed: {entry.path}")
        self.text = "".join(f"{line}\n" for line in lines if line is not None)
        self.entries = parse(self.text)
        (self.root / LIST).write_text(self.text)
        return changes

    def _check_files(self) -> Iterator[tuple[Entry, str]]:
        origins: set[str] = set()
        paths: set[str] = set()
        for entry in self.entries:
            if entry.origin in origins or entry.path in paths:
                yield entry, f"{entry.origin if entry.origin in origins else entry.path} is listed twice"
            if not (self.root / entry.path).is_file():
                yield entry, f"{entry.path} is gone; run scripts/lint --update-exempt"
            origins.add(entry.origin)
            paths.add(entry.path)

    def _check_only_shrinks(self) -> Iterator[tuple[Entry, str]]:
        commits = self._list_commits()
        lacking: dict[Entry, str] = {}
        for commit, text in zip(commits, self._objects([f"{c}:{LIST}" for c in commits]), strict=True):
            origins = {entry.origin for entry in parse((text or b"").decode())}
            lacking |= {entry: commit for entry in self.entries if entry.origin not in origins}
        for entry, commit in lacking.items():
            yield entry, f"{entry.origin} was not in the list at {commit[:7]}, and the list may only shrink"

    def _check_origins(self) -> Iterator[tuple[Entry, str]]:
        existed = set(self._git("ls-tree", "-r", "-z", "--name-only", self.base).decode().split("\0"))
        moved = []
        for entry in self.entries:
            if entry.origin not in existed:
                yield entry, f"{entry.origin} did not exist at {self.base[:7]}, so it cannot be exempt"
            elif entry.path != entry.origin and (self.root / entry.path).is_file():
                moved.append(entry)
        originals = self._objects([f"{self.base}:{entry.origin}" for entry in moved])
        for entry, before in zip(moved, originals, strict=True):
            if not resembles(before or b"", (self.root / entry.path).read_bytes()):
                yield entry, f"{entry.path} has little in common with {entry.origin}; remove the entry"

    def _list_commits(self) -> list[str]:
        """The commits that changed the list, newest first."""
        commits = self._git("rev-list", "--ignore-missing", "--full-history", "HEAD", "--", LIST)
        return commits.decode().split()

    def _moves(self) -> dict[str, str]:
        """The present paths of the files that moved since the list was last committed, by their old paths."""
        since = next(iter(self._list_commits()), self.base)
        with tempfile.TemporaryDirectory() as folder:
            # A separate index lets git see moves that are not staged, and leaves the user's index alone.
            index = {"GIT_INDEX_FILE": f"{folder}/index"}
            self._git("read-tree", "HEAD", env=index)
            self._git("add", "--all", "--intent-to-add", env=index)
            diff = self._git("diff", "--find-renames", "-l0", "--diff-filter=R", "--name-status", "-z", since,
                             env=index)
        fields = diff.decode().split("\0")  # Each move has three: similarity, old path, new path.
        return dict(zip(fields[1::3], fields[2::3], strict=True))

    def _objects(self, names: list[str]) -> list[bytes | None]:
        """The contents of git objects, read by one process. None stands for a missing object."""
        answer = io.BytesIO(self._git("cat-file", "--batch", stdin="".join(f"{name}\n" for name in names)))
        contents: list[bytes | None] = []
        for _ in names:
            size = answer.readline().split()[-1]
            contents.append(answer.read(int(size) + 1)[:-1] if size.isdigit() else None)
        return contents

    def _git(self, *words: str, stdin: str = "", env: dict[str, str] | None = None) -> bytes:
        return subprocess.run(["git", *words], cwd=self.root, env=os.environ | (env or {}), check=True,
                              input=stdin.encode(), stdout=subprocess.PIPE).stdout
