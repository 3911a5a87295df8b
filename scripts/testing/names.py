# SPDX-License-Identifier: Apache-2.0
"""Which tests belong to `scripts/test NAME`: a format, a folder, a file or a word of a file's name."""
import dataclasses
import pathlib
import re

ROOT = pathlib.Path(__file__).resolve().parents[2]
# These need a Kubernetes, or they measure; each has a command of its own (tests/README.md).
ELSEWHERE = ("k8s", "bench", "mutation")
# An area is a folder of tests/integration or tests/unit. The unit tests follow the layers of the sources, so
# a few areas take in folders with another name.
MORE_FOLDERS = {"base": ("config", "parse", "archive"), "http": ("client",), "api": ("contract",),
                "proxy": ("registry", "upstream"), "packages": ("unit/formats", "sign", "conformance"),
                "limits": ("sandbox",), "linters": ("lint",), "scripts": ("runner",)}
# The files of plain `scripts/test`. They need no root, no download, and only `scripts/deps quick`.
QUICK = (
    # Every format's protocol, and the API
    "test_conformance", "test_contract", "test_artifacts", "test_events", "test_settings",
    "test_format_file_index", "test_proxy_faults",
    # Failover
    "test_failover", "test_partition", "test_cluster_visibility", "test_rolling", "test_gate", "test_exits",
    # Permissions and revocation
    "test_routes", "test_client_deletions", "test_credentials", "test_mfa", "test_revocation",
    "test_token_policy",
    # Backups and restores
    "test_backup", "test_check", "test_rotate_key",
    # Policy
    "test_blocks", "test_cooldown", "test_read_only")
UNITS_BEYOND_QUICK = ("test_openpgp", "test_blob_fs", "test_sanitizer")  # They need gpg, root, and ASan.
# A C program cannot carry pytest's mark, so those of the long tier are listed here.
LONG_UNITS = ("test_guard_chaos", "test_migration_cost", "test_restrictions", "test_search_random",
              "test_store_usage")


@dataclasses.dataclass
class Selection:
    units: list[pathlib.Path]  # C files of tests/unit
    files: list[pathlib.Path]  # files for pytest
    keywords: str = ""  # pytest's -k expression, for files that also test other things


def formats() -> list[str]:
    return re.findall(r"^FORMAT\((\w+)", (ROOT / "src/formats/formats.def").read_text(), re.MULTILINE)


def areas() -> list[str]:
    paths = [path for path in unit_files() + pytest_files() if path.parts[1] in ("unit", "integration")]
    return sorted({path.parts[2] for path in paths} | set(MORE_FOLDERS))


def unit_files() -> list[pathlib.Path]:
    return sorted(path.relative_to(ROOT) for path in ROOT.glob("tests/unit/*/test_*.c"))


def pytest_files() -> list[pathlib.Path]:
    """Without those of chaos/, which run in a part of their own."""
    paths = (path.relative_to(ROOT) for path in ROOT.glob("tests/**/test_*.py"))
    return sorted(path for path in paths if path.parts[1] not in ELSEWHERE)


def folders() -> list[str]:
    return sorted({path.parts[1] for path in pytest_files()})


def matching(*patterns: str) -> Selection:
    def select(paths: list[pathlib.Path]) -> list[pathlib.Path]:
        return [path for path in paths if any(path.with_suffix("").match(pattern) for pattern in patterns)]
    return Selection(select(unit_files()), select(pytest_files()))


def marks_of(name: str) -> tuple[str, ...]:
    """The ways in which a format appears among the parameters in a test's name."""
    return f"[{name}]", f"[{name}-", f"-{name}]", f"-{name}-"


def of_format(name: str) -> Selection:
    """The format's own folder, and its cases in the tests that run over all formats."""
    units = matching(f"unit/formats/test_{name}", f"unit/formats/test_{name}_*").units
    own, of_formats = in_folders(f"formats/{name}").files, in_folders("formats").files
    shared = [path for path in pytest_files() if path not in of_formats]
    marks = (*(path.name for path in own), *marks_of(name))
    return Selection(units, own + shared, " or ".join(marks))


def in_folders(*names: str) -> Selection:
    return matching(*(name + "/*" * depth for name in names for depth in (1, 2, 3)))


def quick() -> Selection:
    units = [path for path in unit_files() if path.stem not in UNITS_BEYOND_QUICK + LONG_UNITS]
    return Selection(units, matching(*QUICK).files)


def selection(name: str) -> Selection:
    """An unknown name selects nothing."""
    name = name.removeprefix("./")
    if name in formats():
        return of_format(name)
    if name in areas() + folders() or (name.startswith("tests/") and (ROOT / name).is_dir()):
        return in_folders(name, *MORE_FOLDERS.get(name, ()))
    if (stem := pathlib.Path(name).stem).startswith("test_"):
        return matching(stem)
    return matching(f"test_{name}", f"test_{name}_*", f"test_*_{name}", f"test_*_{name}_*")
