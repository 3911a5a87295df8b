# SPDX-License-Identifier: Apache-2.0
"""Remembers which test files and parts have passed, so that `scripts/test --resume` can leave them out.

A result is valid until the program, the tests' settings or the test file itself changes. Editing other
Python files or the manual keeps it valid, so fixing one test does not repeat hours of others."""
import dataclasses
import functools
import hashlib
import os
import pathlib

from .names import ROOT

FOLDER = ROOT / "build/test/passed"
SOURCES = ("CMakeLists.txt", "CMakePresets.json", "api", "chaos", "cluster", "cmake", "console", "helm",
           "include", "migrations", "packaging", "src", "storage", "tests")
IGNORED_SUFFIXES = (".md", ".py", ".pyc")

Subject = pathlib.Path | str  # a test file, or the name of a part


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


@functools.cache
def program_digest() -> str:
    """Reads the files themselves, because the sources may have uncommitted changes or no git history."""
    paths = [path for name in SOURCES for path in (ROOT / name, *(ROOT / name).rglob("*"))]
    if binary := os.environ.get("PANTERA_TEST_BINARY"):
        paths.append(ROOT / binary)
    lines = [f"{path} {digest(path.read_bytes())}" for path in paths
             if path.is_file() and path.suffix not in IGNORED_SUFFIXES]
    lines += [f"{name}={value}" for name, value in os.environ.items()
              if name.startswith("PANTERA_TEST_") and name != "PANTERA_TEST_WORKERS"]
    return digest(os.fsencode("\n".join(sorted(lines))))


@dataclasses.dataclass
class Record:
    """A folder with an empty file for each subject that has passed. Workers can add to it concurrently."""

    folder: pathlib.Path

    @staticmethod
    def of(tier: str, keywords: str = "") -> "Record":
        """Each selection has its own record, because it runs different tests of the same file."""
        return Record(FOLDER / program_digest() / f"{tier}-{digest(keywords.encode())}")

    def marker(self, subject: Subject) -> pathlib.Path:
        if isinstance(subject, str):
            return self.folder / subject
        return self.folder / f"{subject.stem}-{digest((ROOT / subject).read_bytes())}"

    def has(self, subject: Subject) -> bool:
        return self.marker(subject).exists()

    def add(self, *subjects: Subject) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        for subject in subjects:
            self.marker(subject).touch()

    def remove(self, *subjects: Subject) -> None:
        for subject in subjects:
            self.marker(subject).unlink(missing_ok=True)
