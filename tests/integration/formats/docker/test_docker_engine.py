# SPDX-License-Identifier: Apache-2.0
"""Debian's Docker engine and containerd 1.x, with tokens that expire during a transfer, and refusals."""

import concurrent.futures
import contextlib
import os
import shutil
import socket
import subprocess
import tempfile
import threading
import time

import pytest

from oci import Skopeo, make_repo, tags
from pantera import PASSWORD, USER, wait_until
from relay import Listener
from tools import ROOT

pytestmark = pytest.mark.long

TOKEN_SECONDS = 60  # Docker assumes that no token lives shorter.
LAYER_BYTES = 100_000


class SlowLink(Listener):
    """Once a layer has passed in either direction, holds back the responses until every token has expired."""

    def __init__(self, target_port):
        self.target_port, self.count, self.resumes_at, self.late_requests = target_port, 0, None, b""
        super().__init__()
        self.host = f"127.0.0.1:{self.port}"

    def passed(self, source, data):
        with self.lock:
            self.count += len(data)
            if self.resumes_at is None and self.count > LAYER_BYTES:
                self.resumes_at = time.monotonic() + TOKEN_SECONDS + 2
            if self.resumes_at and time.monotonic() > self.resumes_at:
                self.late_requests += data if data.startswith((b"GET", b"HEAD", b"P")) else b""

    def hold(self):
        time.sleep(max(0, (self.resumes_at or 0) - time.monotonic()))

    def serve(self, sock, source_port):
        with socket.create_connection(("127.0.0.1", self.target_port)) as server:
            threading.Thread(target=self.pump, args=(sock, server, lambda: None), daemon=True).start()
            self.pump(server, sock, self.hold)

    def outlasted_a_token(self):
        """The password is sent again, either for a new token or in its place."""
        return all(b"Authorization: " + scheme in self.late_requests for scheme in (b"Bearer", b"Basic"))


class Engine:
    """dockerd and containerd with folders of their own. They change nothing in the machine's network."""

    def __init__(self):
        subprocess.run([os.path.join(ROOT, "scripts/deps"), "docker"], check=True)
        self.home = tempfile.mkdtemp()  # The path of a socket must be short.
        self.containerd, self.socket = f"{self.home}/containerd.sock", f"unix://{self.home}/docker.sock"
        with open(f"{self.home}/containerd.toml", "w", encoding="utf-8") as config:
            config.write('version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri"]\n')
        self.processes = []
        self.start(
            f"/usr/bin/containerd --config {self.home}/containerd.toml --root {self.home}/containerd "
            f"--state {self.home}/state --address {self.containerd}"
        )
        wait_until("containerd", lambda: os.path.exists(self.containerd))
        self.start(
            f"/usr/sbin/dockerd --containerd {self.containerd} --host {self.socket} --storage-driver vfs "
            f"--data-root {self.home}/docker --exec-root {self.home}/run --pidfile {self.home}/pid "
            "--iptables=false --ip6tables=false --bridge=none --ip-forward=false --ip-masq=false "
            "--max-concurrent-uploads 1 --max-concurrent-downloads 1"
        )
        wait_until("dockerd", lambda: self.docker("version", check=False).returncode == 0, 60)

    def start(self, command):
        with open(f"{self.home}/log", "ab") as log:
            self.processes.append(subprocess.Popen(command.split(), stdout=log, stderr=log))

    def run(self, *words, check=True):
        done = subprocess.run(words, capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == 0 or not check, done.stdout[-1000:] + done.stderr
        return done

    def docker(self, *words, check=True):
        return self.run("/usr/bin/docker", "--config", self.home, "--host", self.socket, *words, check=check)

    def ctr(self, *words):
        return self.run("/usr/bin/ctr", "--address", self.containerd, *words)

    def close(self):
        for process in reversed(self.processes):
            process.terminate()
            process.wait(60)
        subprocess.run(["umount", f"{self.home}/docker"], capture_output=True, check=False)
        shutil.rmtree(self.home, ignore_errors=True)


@pytest.fixture(scope="module")
def engine():
    with contextlib.closing(Engine()) as running:
        yield running


def load_image(engine, folder, name):
    """Gives Docker an image with three layers that no other image has."""
    skopeo = Skopeo(folder)
    skopeo.make_image("layout", "1")
    for number in range(3):
        (folder / "file").write_bytes(os.urandom(LAYER_BYTES))
        insert = ["umoci", "insert", "--rootless", "--image", "layout:1", "file", f"/file{number}"]
        subprocess.run(insert, cwd=folder, check=True, capture_output=True)
    skopeo.run("copy", "oci:layout:1", f"docker-archive:image.tar:{name}")
    engine.docker("load", "--input", str(folder / "image.tar"))
    engine.docker("login", "--username", USER, "--password", PASSWORD, name.split("/")[0])


def test_transfers_outlast_their_tokens(make_node, engine, tmp_path):
    # containerd pushes to a second node, where it cannot mount the layers that it has just pulled.
    node, second = (make_node(config={"docker": {"token_seconds": TOKEN_SECONDS}}) for _ in range(2))
    admin = node.admin()
    for client, name in ((admin, "images"), (admin, "public"), (second.admin(), "copies")):
        make_repo(client, name)
    # With anonymous readers, the node offers only tokens. Otherwise Docker would use the password throughout.
    admin.put_role("anonymous", {"adapter_basic_permissions": {"public": ["read"]}})
    admin.must("POST", "/roles/anonymous/enable")
    with contextlib.ExitStack() as stack, concurrent.futures.ThreadPoolExecutor() as pool:
        links = [stack.enter_context(contextlib.closing(SlowLink(to.port))) for to in [node] * 3 + [second]]
        docker_push, docker_pull, ctr_pull, ctr_push = (f"{link.host}/images/app:1" for link in links)
        ctr_push = ctr_push.replace("/images/", "/copies/")
        account = ["--plain-http", "--user", f"{USER}:{PASSWORD}"]

        load_image(engine, tmp_path, docker_push)
        engine.docker("push", docker_push)
        engine.docker("image", "rm", docker_push)
        engine.docker("login", "--username", USER, "--password", PASSWORD, links[1].host)
        pulled = pool.submit(engine.docker, "pull", docker_pull)
        one_by_one = ["--snapshotter", "native", "--max-concurrent-downloads", "1"]
        engine.ctr("images", "pull", *account, *one_by_one, ctr_pull)
        engine.ctr("images", "push", *account, "--max-concurrent-uploaded-layers", "1", ctr_push, ctr_pull)
        pulled.result()

    assert tags(second.admin(), "copies/app") == ["1"]
    assert [link.outlasted_a_token() for link in links] == [True] * 4


def test_docker_prints_why_a_push_is_refused(make_node, engine, tmp_path):
    node = make_node()
    make_repo(node.admin(), "images", quota=LAYER_BYTES)
    name = f"127.0.0.1:{node.port}/images/app:1"
    load_image(engine, tmp_path, name)
    refused = engine.docker("push", name, check=False)
    assert refused.returncode != 0
    assert f"denied: repository 'images' would exceed its quota of {LAYER_BYTES}" in refused.stderr
    assert "Retrying" not in refused.stdout


def test_docker_is_refused_an_image_that_it_already_has(make_node, engine, tmp_path):
    node = make_node()
    make_repo(node.admin(), "images", pulls={"refuse_unscanned": True})
    name = f"127.0.0.1:{node.port}/images/app:1"
    load_image(engine, tmp_path, name)
    for _ in range(2):
        digest = engine.docker("push", name).stdout.split("digest: ")[1].split()[0]
    waiver = node.admin().must("POST", "/exceptions",
                               {"finding": True, "subject": digest, "repo": "images", "reason": "test"})
    engine.docker("pull", name)
    node.admin().must("DELETE", f"/exceptions/{waiver['id']}")
    assert "denied: UNSCANNED" in engine.docker("pull", name, check=False).stderr
