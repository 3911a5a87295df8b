# SPDX-License-Identifier: Apache-2.0
"""Hosted Maven files beside a real Nexus. Both check credentials and write an access log."""

import base64
import contextlib
import itertools
import os
import time

import nexus
from formats import Session, in_threads, put_repo
from load import DIR, LUA, QUICK, SECONDS, beside, percentiles, resident_mib, say, wanted, wrk
from pantera import PASSWORD, Node

JARS, JAR_BYTES, UPLOADERS, READERS = 2000, 16384, 8, 32
WARM_UP_SECONDS = 5 if QUICK else 40  # for the JVM's compiler
DEFAULT_HEAP = "-Xms2703m -Xmx2703m"  # as in the nexus.vmoptions that Sonatype ships


class Repository:
    """A hosted Maven repository of either server."""

    def __init__(self, port, path, user, password):
        self.port, self.path = port, path
        self.authorization = "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()
        self.versions = (f"1.{minor}" for minor in itertools.count())

    def jar(self, number, version):
        return f"{self.path}/org/example/a{number}/{version}/a{number}-{version}.jar"

    def upload(self):
        """Uploads the next version of every jar."""
        version, waits = next(self.versions), []

        def client(first):
            session = Session(self.port, {"Authorization": self.authorization})
            for number in range(first, JARS, UPLOADERS):
                began = time.monotonic()
                session.ask("PUT", self.jar(number, version), b"PK" + os.urandom(JAR_BYTES))
                waits.append(1000 * (time.monotonic() - began))

        seconds = in_threads(UPLOADERS, client)
        return {"per_s": JARS / seconds, **percentiles(waits)}

    def download(self, seconds=SECONDS):
        path = f'(("{self.jar("#", "1.0")}"):gsub("#", math.random(0, {JARS - 1})))'
        script = LUA % {"addresses": "", "request": f'return wrk.format("GET", {path})'}
        headers = [f"Authorization: {self.authorization}"]
        return wrk(self.port, READERS, script=script, headers=headers, seconds=seconds)


def maven():
    with contextlib.ExitStack() as stack:
        node = Node(os.path.join(DIR, "maven")).start()
        stack.callback(node.stop)
        put_repo(node, "releases", type="maven")
        say("starting Nexus")
        rival = nexus.Nexus(os.path.join(DIR, "nexus"), java_options=DEFAULT_HEAP)
        stack.callback(rival.stop)
        rival.create("maven/hosted", "releases")
        ours = Repository(node.port, "/releases", "admin", PASSWORD)
        theirs = Repository(rival.port, "/repository/releases", *nexus.ADMIN)
        say("warming up")
        for repository, seconds in ((ours, SECONDS), (theirs, WARM_UP_SECONDS)):
            repository.upload()
            repository.download(seconds)
        result = {}
        workloads = {
            "maven_download": (ours.download, theirs.download),
            "maven_upload": (ours.upload, theirs.upload),
        }
        for name in filter(wanted, workloads):
            say(name)
            row = result[name] = beside("nexus", *workloads[name])
            row["pantera"]["memory_mib"] = resident_mib(node.process.pid)
            row["nexus"]["memory_mib"] = resident_mib(rival.process.pid)
        return result
