# SPDX-License-Identifier: Apache-2.0
"""A real Nexus Repository OSS on loopback, for tests of the long tier. This edition has the formats maven,
raw and apt. It starts without repositories, so it asks no other server for anything."""

import base64
import http.client
import json
import os
import subprocess
import zipfile
from pathlib import Path

from pantera import Response, free_port, wait_until
from tools import TOOLS, locked

VERSION = "3.71.0-06"
ADMIN = ("admin", "admin123")
REST = "/service/rest/v1"
PROPERTIES = """application-host=127.0.0.1
application-port={port}
nexus.skipDefaultRepositories=true
nexus.security.randompassword=false
nexus.onboarding.enabled=false
"""
JAVA_OPTIONS = "-Xms512m -Xmx1500m -XX:TieredStopAtLevel=1 -XX:+UseSerialGC"


def installed():
    """The folder of the program, from wherever this machine's mvn gets its packages."""
    folder = Path(TOOLS, f"nexus-{VERSION}")
    with locked(folder):
        if not (folder / "complete").exists():
            artifact = f"org.sonatype.nexus.assemblies:nexus-base-template:{VERSION}:zip"
            goal = ["dependency:copy", f"-Dartifact={artifact}", f"-DoutputDirectory={folder}"]
            subprocess.run(["mvn", "-B", "-q", *goal], cwd=folder, check=True)
            archive = next(folder.glob("*.zip"))
            with zipfile.ZipFile(archive) as files:
                files.extractall(folder)
            archive.unlink()
            (folder / "complete").touch()
    return next(folder.glob("*/bin/nexus")).parent.parent


def java_home():
    """This version of Nexus starts only with Java 17."""
    found = sorted(Path("/usr/lib/jvm").glob("*17*/bin/java"))
    assert found, "Nexus needs Java 17 below /usr/lib/jvm"
    return str(found[0].parent.parent)


class NexusClient:
    """Requests to a Nexus on loopback, by its administrator unless `user` is (name, password) or None."""

    def __init__(self, port):
        self.port, self.url = port, f"http://127.0.0.1:{port}"

    def request(self, method, path, body=None, headers=None, user=ADMIN):
        headers = dict(headers or {})
        if user:
            headers["Authorization"] = "Basic " + base64.b64encode(":".join(user).encode()).decode()
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=300)
        try:
            connection.request(method, path, body, headers)
            answer = connection.getresponse()
            return Response(answer.status, answer.headers, answer.read())
        finally:
            connection.close()

    def must(self, method, path, value=None):
        """Calls the REST API. Returns the answer's JSON, or None."""
        body = None if value is None else json.dumps(value)
        answer = self.request(method, REST + path, body, {"Content-Type": "application/json"})
        assert answer.status < 300, (method, path, answer)
        return answer.json() if answer.body else None

    def create(self, kind, name, write_policy="ALLOW", **parts):
        """Creates a repository of a kind such as "maven/hosted". `parts` are members of its configuration."""
        storage = {"blobStoreName": "default", "strictContentTypeValidation": False}
        if kind.endswith("/hosted"):
            storage["writePolicy"] = write_policy
        if kind.startswith("maven/"):
            parts.setdefault("maven", {"versionPolicy": "MIXED", "layoutPolicy": "STRICT"})
        self.must("POST", f"/repositories/{kind}", {"name": name, "online": True, "storage": storage} | parts)

    def empty(self):
        """Removes what an earlier test has made, because a new start is slow."""
        self.request("POST", REST + "/read-only/release")
        for path, key in (("security/users", "userId"), ("security/roles", "id"),
                          ("security/privileges", "name"), ("security/content-selectors", "name"),
                          ("repositories", "name")):
            for item in self.must("GET", f"/{path}"):
                if not item.get("readOnly") and item[key] not in ("admin", "anonymous"):
                    self.must("DELETE", f"/{path}/{item[key]}")
        policies = "/service/rest/internal/cleanup-policies"
        for policy in self.request("GET", policies).json():
            self.request("DELETE", f"{policies}/{policy['name']}")

    def put(self, path, data):
        answer = self.request("PUT", f"/repository/{path}", data)
        assert answer.status == 201, (path, answer)


class Nexus(NexusClient):
    """Starts the server with its data in `folder`, and waits until it takes writes."""

    def __init__(self, folder, port=None, java_options=JAVA_OPTIONS):
        super().__init__(port or free_port())
        self.folder = Path(folder)
        for part in ("etc", "log", "tmp"):
            (self.folder / part).mkdir(parents=True, exist_ok=True)
        (self.folder / "etc/nexus.properties").write_text(PROPERTIES.format(port=self.port))
        env = {"KARAF_DATA": str(self.folder), "JAVA_HOME": java_home(), "EXTRA_JAVA_OPTS": java_options}
        with open(self.folder / "output.log", "wb") as log:
            self.process = subprocess.Popen(
                ["bash", "bin/nexus", "server"],
                cwd=installed(),
                env=os.environ | env | {"KARAF_EXEC": "exec"},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        try:
            wait_until("Nexus takes writes", self.is_ready, seconds=1200, pause=1)
        except BaseException:
            self.stop()
            raise

    def is_ready(self):
        assert self.process.poll() is None, (self.folder / "output.log").read_text()[-2000:]
        try:
            return self.request("GET", REST + "/status/writable", user=None).status == 200
        except (OSError, http.client.HTTPException):
            return False

    def stop(self):
        self.process.kill()
        self.process.wait()
