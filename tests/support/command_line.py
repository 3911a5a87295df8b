# SPDX-License-Identifier: Apache-2.0
"""Runs `pantera` as a user does, and notes which commands have run."""
import contextlib
import json
import os
import pty
import re
import subprocess

from pantera import PASSWORD, ROOT, USER, binary

OK, FAILED, USAGE, SIGN_IN, NOT_FOUND, UNAVAILABLE = range(6)
driven = set()


def table():
    """"noun verb" of every row of commands.def."""
    with open(os.path.join(ROOT, "src/cli/commands.def"), encoding="utf-8") as f:
        rows = re.findall(r'^CLI\("([^"]+)", (?:"([^"]+)"|NULL)', f.read(), re.M)
    return {f"{noun} {verb}".strip() for noun, verb in rows}


TABLE = table()


class Cli:
    """One person's command line: a home of their own, a server."""

    def __init__(self, home, url=None, program=None):
        self.home, self.url = str(home), url
        self.folder = self.home  # where the commands run
        self.variables = {}  # for every command
        os.makedirs(self.home, exist_ok=True)
        self.program = os.path.join(self.home, "pantera")
        if not os.path.exists(self.program):
            os.symlink(os.path.abspath(program or binary()), self.program)
        self.store = os.path.join(self.home, ".config/pantera/credentials.json")

    def environment(self, extra):
        env = {k: v for k, v in os.environ.items() if not k.startswith(("PANTERA_", "XDG_"))}
        env |= {"PATH": f"{self.home}:{env['PATH']}", "BROWSER": "true"} | self.variables
        return {**env, "HOME": self.home, **({"PANTERA_URL": self.url} if self.url else {}), **extra}

    def start(self, *words, env=None):
        return subprocess.Popen([self.program, *words], env=self.environment(env or {}), text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                cwd=self.folder, start_new_session=True)

    def __call__(self, *words, code=OK, stdin="", env=None):
        for n in (1, 2):
            if " ".join(words[:n]) in TABLE and code == OK:
                driven.add(" ".join(words[:n]))
        process = self.start(*words, env=env)
        out, err = process.communicate(stdin, timeout=60)
        assert process.returncode == code, f"{words}: {process.returncode} instead of {code}: {out}{err}"
        assert "Sanitizer" not in err, err
        if code != OK:
            assert err.startswith("pantera: ") or err.startswith("usage:"), err
            assert out == "" or "import" in words[:2], out  # it counts what it did apply
        self.err = err
        return out

    def json(self, *words, **kw):
        return json.loads(self(*words, "--json", **kw))

    def login(self, user=USER, password=PASSWORD):
        self("login", "--user", user, "--pass-stdin", stdin=password + "\n")
        return self

    def at_terminal(self, *words, stdin="", typed=""):
        """Returns the exit code, and what a terminal shows. Standard input is a pipe, unless `typed`."""
        screen, terminal = pty.openpty()
        os.write(screen, typed.encode())
        with subprocess.Popen([self.program, *words], env=self.environment({}), cwd=self.folder,
                              stdout=terminal, stderr=terminal, stdin=terminal if typed else subprocess.PIPE,
                              start_new_session=True) as process:
            os.close(terminal)
            shown = b""
            if not typed:
                with contextlib.suppress(BrokenPipeError), process.stdin:
                    process.stdin.write(stdin.encode())
            with contextlib.suppress(OSError):  # EIO: the command has closed the terminal
                while piece := os.read(screen, 65536):
                    shown += piece
        os.close(screen)
        return process.returncode, shown.decode()


def admin_cli(node):
    """The administrator's command line, signed in to the node."""
    return Cli(f"{node.dir}/home", f"http://127.0.0.1:{node.api_port}").login()
