# SPDX-License-Identifier: Apache-2.0
"""One node of a release or of today's program, and a client that records every answer of the node."""
import collections
import itertools
import json
import os
import re
import shlex
import subprocess

from old_servers import OLD_ADMIN
from pantera import PASSWORD, USER, Client, Node, Patient, binary, wait_until

DIALECTS = ("/denia/", "/packyard/", "/panguard/")
# The parts of a path that a node chooses itself: ids, digests, codes and tokens.
CHOSEN = re.compile(r"[0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-fA-F]{32,}|(?<=/)\d+(?=/|$)|(?<=token=)[^&]+"
                    r"|(?<=/devices/)[^/]+|(?<=tokens/)[^/]+|(?<=/sessions/)[^/]+|127\.0\.0\.1:\d+"
                    r"|(?<=/deliveries/)[^/]+|(?<=rest/v1/assets/).+|(?<=rest/v1/components/).+")


class Recorder(Patient):
    """Adds each answer to those of its installation."""

    def __init__(self, site, **identity):
        super().__init__(site.node, timeout=120, **identity)  # making an RSA key can take long
        self.site, self.folder = site, site.node.dir  # the drivers of formats make packages in `folder`

    def request(self, port, method, path, body=None, headers=None):
        if path.startswith(DIALECTS):  # the dialects limit the rate of each address
            number = len(self.site.answers)
            headers = {"X-Forwarded-For": f"10.1.{number // 250}.{number % 250}", **(headers or {})}
        response = super().request(port, method, path, body, headers)
        self.site.record(method, path, response)
        return response

    def api(self, method, path, value=None):
        """A path with the prefix of a dialect goes to that dialect."""
        if not path.startswith(DIALECTS):
            return super().api(method, path, value)
        body = None if value is None else json.dumps(value).encode()
        return self.request(self.node.api_port, method, path, body, {"Content-Type": "application/json"})


class Installation:
    """Uses only what `release` offers, whichever program runs. The same calls thus go to the release and to
    today's program, and `answers` has the same keys for both."""

    def __init__(self, folder, release):
        self.release = release
        self.node = Node(str(folder), config=configuration(release))
        self.answers = {}
        self.repeats = collections.Counter()
        self.kept = {}  # what filling has made and later steps need: tokens, secrets, names
        self.program = self.admin = None

    def start(self, program=None):
        """Starts `program`, or today's, on the folder and signs in as the administrator."""
        self.program = os.path.abspath(program or binary())
        self.node.program = launcher(self.node.dir, program) if program else None
        self.node.start()
        self.admin = self.sign_in(USER)
        return self

    def record(self, method, path, response):
        name = f"{method} {CHOSEN.sub('*', path)}"
        self.repeats[name] += 1
        self.answers[name if self.repeats[name] == 1 else f"{name} #{self.repeats[name]}"] = response

    def client(self, **identity):
        return Recorder(self, **identity)

    def sign_in(self, user):
        session = self.client().must("POST", "/auth/token", {"name": user, "pass": PASSWORD})
        return self.client(token=session["token"])

    def unrecorded(self):
        """The administrator, for polling: the number of such requests differs from run to run."""
        client = Client(self.node)
        client.authorization, client.folder = self.admin.authorization, self.node.dir
        return client

    def put_repository(self, name, kind, **keys):
        if not kind.endswith("-group"):
            keys.setdefault("storage", "default")
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})

    @property
    def is_todays(self):
        return self.program == os.path.abspath(binary())

    def repositories(self):
        """The items of all pages."""
        items = []
        for number in itertools.count():
            page = self.admin.must("GET", f"/repositories?size=100&page={number}")
            items += page["items"]
            if len(page["items"]) < 100:
                break
        return items

    def run_job(self, path, body=None):
        """Starts a job and returns its row when it is done."""
        job = f"/jobs/{self.admin.must('POST', path, body, status=(202,))['id']}"
        client = self.unrecorded()
        wait_until(job, lambda: client.must("GET", job)["state"] not in ("waiting", "running"), 120)
        row = self.admin.must("GET", job)
        assert row["state"] == "done", row
        return row

    def cli(self, line):
        """Runs a command of the program's `pantera` as the administrator."""
        env = {"HOME": self.node.dir, "PANTERA_URL": f"http://127.0.0.1:{self.node.api_port}",
               "PANTERA_TOKEN": self.admin.authorization.split()[1], "PANTERA_NEW_PASS": PASSWORD,
               "PANTERA_REPO_URL": f"http://127.0.0.1:{self.node.port}", "PANTERA_SOURCE_PASS": OLD_ADMIN[1]}
        return subprocess.run(["pantera", *shlex.split(line)], executable=self.program, env=env, text=True,
                              cwd=self.node.dir, stdin=subprocess.DEVNULL, capture_output=True, timeout=120,
                              check=False)

    def must_run(self, line):
        done = self.cli(line)
        assert done.returncode == 0, f"pantera {line}: {done.stdout}{done.stderr}"
        return done.stdout

    def pages(self, paths, client=None):
        """The JSON of these paths of the API, by path."""
        return {f"GET {CHOSEN.sub('*', path)}": (client or self.admin).must("GET", path) for path in paths}


def configuration(release):
    if not release.at_least("0.2.0"):
        return {}
    dialects = {"panguard": {"registration_role": "reader"}}
    if release.at_least("0.3.0"):
        dialects |= {"nexus": {"enabled": True}, "artifactory": {"enabled": True}}
    config = {"http_server": {"trusted_proxies": ["127.0.0.1"]}, "dialects": dialects}
    if release.at_least("0.6.0"):  # an agent's status must not change during the comparison
        config["agents"] = {"stale_after": "1d", "offline_after": "2d"}
    return config


def launcher(folder, program):
    """A script that starts a release without a variable that Node sets. 0.1.0 does not know it, and
    panterad refuses to start with an unknown PANTERA_ variable."""
    path = os.path.join(folder, "start-release")
    with open(path, "w", encoding="utf-8") as script:
        script.write(f'#!/bin/sh\nunset PANTERA_CORE_DUMPS\nexec {shlex.quote(program)} "$@"\n')
    os.chmod(path, 0o755)
    return path
