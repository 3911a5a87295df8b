# SPDX-License-Identifier: Apache-2.0
"""What the tests need from the machine and from their environment."""
import os
import pathlib
import shutil

from .names import ROOT

LOOPBACK = "localhost,127.0.0.1,::1"
WITHHELD = ("PYTHONPATH", "PYTHONDONTWRITEBYTECODE")  # without bytecode, pytest collects four times as long
NUMBERS = ("WORKERS", "SEEDS", "CHAOS_SECONDS", "FUZZ_SECONDS")


def environment() -> dict[str, str]:
    """The variables of a runner. A proxy may fetch tools, but it cannot reach the nodes of a test."""
    env = {key: value for key, value in os.environ.items() if key not in WITHHELD}
    if any(key.lower() in ("http_proxy", "https_proxy", "all_proxy") for key in env):
        direct = env.get("no_proxy") or env.get("NO_PROXY")
        if direct != "*":
            env["no_proxy"] = env["NO_PROXY"] = f"{direct},{LOOPBACK}" if direct else LOOPBACK
    return env


def tools_folder() -> pathlib.Path:
    """Whatever is worth keeping between runs."""
    return ROOT / (os.environ.get("PANTERA_TOOLS") or "build/tools")


def wrong_numbers() -> list[str]:
    values = {name: os.environ.get(name, "1") for name in (f"PANTERA_TEST_{word}" for word in NUMBERS)}
    return [f"{name} must be a whole number, not '{value}'" for name, value in values.items()
            if not value.isdecimal()]


def shortcomings(has_long: bool) -> list[str]:
    """Reasons why some tests will fail here, so that nobody learns them at the end of a long run."""
    found = []
    if os.geteuid() != 0:
        found.append("without root, the tests that mount volumes or build containers will fail")
    found += [f"without {program}, the tests that use it as a client will fail" for program in ("go", "cargo")
              if not shutil.which(program)]
    if has_long and not any(map(shutil.which, ("micromamba", "mamba", "conda"))):
        found.append("without micromamba, mamba or conda, the long tests with tools of conda-forge will fail")
    if " " in str(tools_folder()):
        found.append("LD_PRELOAD cannot name a path with a space; set PANTERA_TOOLS to a folder without one")
    return found
