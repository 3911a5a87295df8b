# SPDX-License-Identifier: Apache-2.0
"""Hosting on the Kubernetes of tests/k8s: a client of Denia's API, a visitor, and a Git server."""

import contextlib
import ctypes
import http.client
import itertools
import json
import os
import subprocess
import threading
import time

from kubernetes_site import K8S, call, kubectl, wait_until

CLONE_NEWNET = 0x40000000
API_PORT = 8086


@contextlib.contextmanager
def cluster_network():
    """Moves this thread, and the threads that it starts, into the pods' network."""

    def enter(namespace):
        assert ctypes.CDLL(None).setns(namespace.fileno(), CLONE_NEWNET) == 0

    with open("/proc/self/ns/net") as outside, open("/run/netns/pantera-k8s") as inside:
        enter(inside)
        try:
            yield
        finally:
            enter(outside)


def request(address, method, path, body=None, headers=None):
    """Returns the status and the text. A stream is read for two minutes at most."""
    text, end = "", time.monotonic() + 120
    with contextlib.closing(http.client.HTTPConnection(*address, timeout=60)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        while time.monotonic() < end and (line := response.readline()):
            text += line.decode()
        return response.status, text


class Denia:
    """Sends each request to the next node of a Registry."""

    def __init__(self, registry):
        self.registry, self.token = registry, registry.token()
        self.use_nodes(1, 2, 3)

    def use_nodes(self, *numbers):
        pods = [f"{self.registry.name}-{number}" for number in numbers]
        addresses = [kubectl("get", "pod", pod, "-o", "jsonpath={.status.podIP}") for pod in pods]
        self.nodes = itertools.cycle((address, API_PORT) for address in addresses)

    def send(self, method, path, body=None):
        headers = {"Authorization": f"Bearer {self.token}"}
        if isinstance(body, dict):
            body, headers["Content-Type"] = json.dumps(body), "application/json"
        return request(next(self.nodes), method, f"/denia/v1{path}", body, headers)

    def __call__(self, method, path, body=None, expect=200):
        status, text = self.send(method, path, body)
        assert status == expect, f"{method} {path}: {status} {text}"
        return json.loads(text) if text else None

    def deploy(self, service, source, **fields):
        body = {"service_id": service, "source": source, **fields}
        return self("POST", "/deployments", body, expect=202)["id"]

    def finish(self, deployment, expect="Healthy"):
        """Follows the deployment's log to its end, and returns it."""
        status, log = self.send("GET", f"/deployments/{deployment}/logs/stream")
        log = log.replace(":\n\n", "")  # comments that keep the connection open
        assert status == 200 and "event: done" in log, log
        assert self("GET", f"/deployments/{deployment}")["status"] == expect, log
        return log

    def kill_leader(self):
        """Goes on with the other two nodes."""
        leader = self.registry.status()["leader"]
        path = "jsonpath={.status.containerStatuses[0].containerID}"
        container = kubectl("get", "pod", f"{self.registry.name}-{leader}", "-o", path).split("//")[1]
        self.use_nodes(*({1, 2, 3} - {leader}))
        call(f"{K8S}/cluster", "kill", container)


class Visitor:
    """Fetches pages of one host through Traefik."""

    def __init__(self, host):
        self.host = host
        self.address = (
            kubectl("-n", "traefik", "get", "service", "traefik", "-o", "jsonpath={.spec.clusterIP}"),
            80,
        )

    def get(self, path="/"):
        return request(self.address, "GET", path, headers={"Host": self.host})

    def wait_for(self, text):
        wait_until(f"the page {text!r}", lambda: self.get() == (200, text))

    @contextlib.contextmanager
    def watching(self):
        """Gives the set of all responses, which grows until the block ends."""
        seen, stop = set(), threading.Event()

        def watch():
            while not stop.wait(0.1):
                try:
                    seen.add(self.get())
                except OSError as error:
                    seen.add(repr(error))

        thread = threading.Thread(target=watch)
        thread.start()
        try:
            yield seen
        finally:
            stop.set()
            thread.join()


class GitServer:
    """An sshd in the pods' network that lets one key fetch one repository."""

    PORT = 2222
    url = f"ssh://root@10.244.0.1:{PORT}/site.git"

    def __init__(self, folder):
        self.repository = folder / "site"
        call("git", "init", "-q", "-b", "main", str(self.repository))
        for name in ("host", "deploy", "stranger"):
            call("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", str(folder / name))
        self.key, self.other_key = (folder / "deploy").read_text(), (folder / "stranger").read_text()
        self.known_hosts, self.other_known_hosts = (
            f"[10.244.0.1]:{self.PORT} {(folder / name).read_text()}" for name in ("host.pub", "stranger.pub")
        )
        (folder / "sshd_config").write_text(
            f"ListenAddress 10.244.0.1:{self.PORT}\nHostKey {folder}/host\nPidFile none\nStrictModes no\n"
            f"AuthorizedKeysFile {folder}/deploy.pub\nAuthenticationMethods publickey\n"
            "DisableForwarding yes\n"
            f"AcceptEnv GIT_PROTOCOL\nForceCommand git upload-pack {self.repository}\n"
        )
        os.makedirs("/run/sshd", exist_ok=True)
        self.process = subprocess.Popen(["/usr/sbin/sshd", "-D", "-e", "-f", folder / "sshd_config"])

    def commit(self):
        """Commits all files, and returns the hash."""
        git = ["git", "-C", str(self.repository), "-c", "user.name=Test", "-c", "user.email=test@example.com"]
        call(*git, "add", ".")
        call(*git, "commit", "-q", "-m", "Change the site")
        return call(*git, "rev-parse", "HEAD").strip()

    def stop(self):
        self.process.terminate()
        self.process.wait()
