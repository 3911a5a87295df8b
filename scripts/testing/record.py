# SPDX-License-Identifier: Apache-2.0
"""Remembers which test files and parts have passed, so that `scripts/test --resume` can leave them out.

A result is valid until the product, the tests' settings or the test file itself changes. Editing the Python
code of other tests keeps it valid, so fixing one test does not repeat hours of others."""
import dataclasses
import hashlib
import os
import pathlib

from .names import ROOT

FOLDER = ROOT / "build/test/passed"
# The manual counts because drills take their commands from it.
SOURCES = ("CHANGELOG.md", "CMakeLists.txt", "CMakePresets.json", "Containerfile", "README.md", "api",
           "chaos", "cluster", "cmake", "console", "docs", "helm", "include", "migrations", "packaging",
           "scripts", "src", "storage", "tests")
TEST_CODE = ("chaos", "scripts", "tests")

Subject = pathlib.Path | str  # a test file, or the name of a part


def digest(data: bytes) -> str:
    return hashlib.sha256(data).hexdigest()[:16]


def is_input(path: pathlib.Path) -> bool:
    if path.name.startswith((".", "#")) or path.name.endswith("~") or "__pycache__" in path.parts:
        return False  # left by an editor or by Python
    return path.suffix not in (".md", ".py") or path.relative_to(ROOT).parts[0] not in TEST_CODE


def program_digest() -> str:
    """Reads the files themselves, because the sources may have uncommitted changes or no git history."""
    paths = [path for name in SOURCES for path in (ROOT / name, *(ROOT / name).rglob("*")) if is_input(path)]
    if binary := os.environ.get("PANTERA_TEST_BINARY"):
        paths.append(ROOT / binary)
    lines = [f"{path} {digest(path.read_bytes())}" for path in paths if path.is_file()]
    lines += [f"{name}={value}" for name, value in os.environ.items()
              if name.startswith(("PANTERA_TEST_", "PYTEST_ADDOPTS")) and name != "PANTERA_TEST_WORKERS"]
    return digest(os.fsencode("\n".join(sorted(lines))))


@dataclasses.dataclass
class Record:
    """A folder with an empty file for each subject that has passed. Workers can add to it concurrently."""

    folder: pathlib.Path
    digests: dict[pathlib.Path, str] = dataclasses.field(default_factory=dict)

    @staticmethod
    def of(tier: str, keywords: str = "") -> Record:
        """Each selection has its own record, because it runs different tests of the same file."""
        return Record(FOLDER / program_digest() / f"{tier}-{digest(keywords.encode())}")

    def marker(self, subject: Subject) -> pathlib.Path:
        """A file is read only once, before its tests start, so an edit during the run is not recorded."""
        if isinstance(subject, str):
            return self.folder / subject
        if subject not in self.digests:
            self.digests[subject] = digest((ROOT / subject).read_bytes())
        return self.folder / f"{subject.stem}-{self.digests[subject]}"

    def has(self, subject: Subject) -> bool:
        return self.marker(subject).exists()

    def add(self, *subjects: Subject) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        for subject in subjects:
            self.marker(subject).touch()

    def remove(self, *subjects: Subject) -> None:
        for subject in subjects:
            self.marker(subject).unlink(missing_ok=True)

    def add_failure(self, subject: Subject) -> None:
        """Selections overlap, so a failure also cancels the passes of the others."""
        for marker in self.folder.parent.glob(f"*/{self.marker(subject).name}"):
            marker.unlink(missing_ok=True)
