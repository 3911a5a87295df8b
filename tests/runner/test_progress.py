# SPDX-License-Identifier: Apache-2.0
"""scripts/progress shows how far a command is, both on a terminal and in a log."""
import os
import pty
import subprocess

import pytest

from pantera import ROOT


def start(tmp_path, output, stderr):
    """The command prints `output`, and then runs until its input is closed."""
    command = ["sh", "-c", 'echo "$0"; cat; exit 3', output]
    env = os.environ | {"PANTERA_PROGRESS_SECONDS": "0.1", "TERM": "xterm"}
    return subprocess.Popen([f"{ROOT}/scripts/progress", "building", tmp_path / "log", *command],
                            stdin=subprocess.PIPE, stderr=stderr, env=env, text=True)


@pytest.mark.parametrize(("output", "shown"), [
    ("[11/345] Building a.o\n[12/345] Building b.o", "12 of 345"),
    ("[gw1] [ 12/345] PASSED test_a.py::test_range[1/2]\ntest_a.py::test_b", "12 of 345"),
    (" 12/345 Test  #7: base/test_buf ... Passed\n    Start 13: base/test_log", "12 of 345"),
    ("Unpacking gcc\nSetting up gcc 100%s\r\n", "Setting up gcc 100%s")],
    ids=["ninja", "pytest", "ctest", "apt"])
def test_a_log_gets_plain_lines(tmp_path, output, shown):
    with start(tmp_path, output, subprocess.PIPE) as run:
        line = next(line for line in run.stderr if not line.endswith(") \n"))
        run.communicate()
    assert line.startswith("building (") and line.endswith(f") {shown}\n")
    assert run.returncode == 3 and (tmp_path / "log").read_bytes().decode() == output + "\n"


def test_a_terminal_gets_one_line_that_is_erased_at_the_end(tmp_path):
    screen, terminal = pty.openpty()
    with start(tmp_path, "[12/345] Building b.o", terminal):
        shown = b""
        while b"12 of 345" not in shown:
            shown += os.read(screen, 4096)
    os.write(terminal, b"$")
    while not shown.endswith(b"$"):
        shown += os.read(screen, 4096)
    os.close(screen)
    os.close(terminal)
    assert shown.endswith(b"12 of 345\r\033[K$") and b"\n" not in shown
