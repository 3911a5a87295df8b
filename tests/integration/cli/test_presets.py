# SPDX-License-Identifier: Apache-2.0
"""The built-in presets, against mocks of their services. The node's `https_proxy` leads every host name to
one local server, so no request leaves the machine."""

import base64
import json
import select
import socket
import subprocess
from urllib.parse import parse_qs, urlsplit

import pytest

from command_line import FAILED, NOT_FOUND, USAGE, admin_cli
from pantera import Node
from upstream import Handler, Upstream

SECRET = "a-long-secret-of-the-upstream"
BASIC = "Basic " + base64.b64encode(f"me:{SECRET}".encode()).decode()
WITH_SECRET = {"PANTERA_REMOTE_PASS": SECRET}
TOKEN_SERVICES = {
    "registry-1.docker.io": "auth.docker.io/token",
    "ghcr.io": "ghcr.io/token",
    "quay.io": "quay.io/v2/auth",
    "public.ecr.aws": "public.ecr.aws/token/",
    "registry.example": "auth.example/token",
}
METADATA = b'<?xml version="1.0"?>\n<metadata></metadata>'
CHARTS = b"apiVersion: v1\nentries: {}\n"
DISCOVERY = b'{"modules.v1": "/v1/modules/", "providers.v1": "/v1/providers/"}'
# What each service has. Any other path gets 404.
FILES = {
    "archive.ubuntu.com/ubuntu/dists/devel/Release": b"Suite: devel\nComponents: main\n",
    "center2.conan.io/v2/conans/search": b'{"results": ["zlib/1.3.1"]}',
    "charts.jetstack.io/index.yaml": CHARTS,
    "dl-cdn.alpinelinux.org/alpine/latest-stable/main/x86_64/APKINDEX.tar.gz": b"\x1f\x8b",
    "dl.google.com/dl/android/maven2/master-index.xml": METADATA,
    "download.pytorch.org/whl/cpu/torch/": b'<html><a href="torch-2.0.0-cp311-none-any.whl"></a></html>',
    "galaxy.ansible.com/api/": b'{"available_versions": {"v3": "v3/", "v1": "v1/"}}',
    "ghcr.io/v2/homebrew/core/jq/tags/list": b'{"name": "homebrew/core/jq", "tags": ["1.7"]}',
    "mcr.microsoft.com/v2/": b"{}",
    "nodejs.org/dist/index.json": b'[{"version": "v22.0.0"}]',
    "npm.jsr.io/@jsr/std__path": b'{"name": "@jsr/std__path", "dist-tags": {"latest": "1.1.4"}}',
    "plugins.gradle.org/m2/com/gradle/plugin-publish/com.gradle.plugin-publish.gradle.plugin/"
    "maven-metadata.xml": METADATA,
    "prometheus-community.github.io/helm-charts/index.yaml": CHARTS,
    "pub.dev/api/packages/path": b'{"latest": {"archive_url": "path-1.9.0.tar.gz"}}',
    "public.ecr.aws/v2/": b"",
    "quay.io/v2/": b"true",
    "registry-1.docker.io/v2/": b"{}",
    "registry-1.docker.io/v2/team/app/tags/list": b'{"name": "team/app", "tags": ["1"]}',
    "registry.example/v2/": b"{}",
    "registry.k8s.io/v2/": b"",
    "registry.opentofu.org/.well-known/terraform.json": DISCOVERY,
    "registry.terraform.io/.well-known/terraform.json": DISCOVERY,
    "repo.clojars.org/ring/ring/maven-metadata.xml": METADATA,
    "repo.hex.pm/public_key": b"-----BEGIN PUBLIC KEY-----\n",
    "services.gradle.org/distributions/": b"<html>gradle-8.5-bin.zip</html>",
    "static.rust-lang.org/dist/channel-rust-stable.toml.sha256": b"0  channel-rust-stable.toml\n",
}
WITHOUT_KNOWN_FILE = {"jitpack"}  # It builds its files on request.


def service_answer(handler):
    host, url = handler.headers["Host"], urlsplit(handler.path)
    place, realm = host + url.path, TOKEN_SERVICES.get(host)
    if place in TOKEN_SERVICES.values():
        # For /v2/, GitHub's challenge has a sample scope, which it then denies to anonymous clients.
        is_denied = parse_qs(url.query).get("scope") == ["repository:user/image:pull"]
        is_wrong = handler.headers.get("Authorization", BASIC) != BASIC
        handler.answer(403 if is_denied else 401 if is_wrong else 200, b'{"token": "t", "expires_in": 300}')
    elif realm and handler.headers.get("Authorization") != "Bearer t":
        scope = ',scope="repository:user/image:pull"' if place == "ghcr.io/v2/" else ""
        handler.answer(401, b"{}", {"WWW-Authenticate": f'Bearer realm="https://{realm}",service="s"{scope}'})
    else:
        handler.answer(200 if place in FILES else 404, FILES.get(place, b""))


class TunnelToServices(Handler):
    def do_CONNECT(self):
        self.close_connection = True
        with socket.create_connection(("127.0.0.1", self.server.services_port)) as far:
            self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            other = {far: self.connection, self.connection: far}
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    folder = tmp_path_factory.mktemp("certificate")
    hosts = {place.split("/")[0] for place in (*FILES, *TOKEN_SERVICES.values(), "jitpack.io")}
    names = ",".join(f"DNS:{host}" for host in hosts)
    command = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=services -keyout key -out cert -addext"
    subprocess.run([*command.split(), f"subjectAltName={names}"], cwd=folder, check=True, capture_output=True)
    return folder / "cert", folder / "key"


@pytest.fixture(scope="module")
def services(certificate):
    server = Upstream(cert=certificate)
    server.every = service_answer
    yield server
    server.close()


@pytest.fixture(scope="module")
def node(services, certificate, tmp_path_factory):
    proxy = Upstream()
    proxy.server.RequestHandlerClass, proxy.server.services_port = TunnelToServices, services.port
    env = {"https_proxy": proxy.url, "no_proxy": "127.0.0.1", "SSL_CERT_FILE": str(certificate[0])}
    running = Node(str(tmp_path_factory.mktemp("presets") / "node"), env=env).start()
    yield running
    running.stop()
    proxy.close()


@pytest.fixture
def cli(node, services):
    services.log.clear()
    return admin_cli(node)


def hosts_with_password(services):
    return {headers["Host"] for _, _, headers in services.log if headers.get("Authorization") == BASIC}


def rows_with_problems(cli, *words):
    process = cli.start("preset", "test", "--json", *words)
    out, err = process.communicate(timeout=60)
    assert process.returncode == 6, err
    return json.loads(out)


def test_every_preset_passes_its_test(cli):
    rows = rows_with_problems(cli)
    assert {row["name"] for row in rows if row["status"] != "ok"} == WITHOUT_KNOWN_FILE
    assert {row["status"] for row in rows} == {"ok", "unverified"}
    assert "fetched https://npm.jsr.io/" in cli("preset", "test", "jsr", "github")
    cli("preset", "test", "jsr", "typo", code=NOT_FOUND)


def test_a_saved_preset_is_tested_instead_of_the_built_in_one(cli):
    cli("preset", "put", "quay", "helm", "https://quay.io/nothing")
    (row,) = rows_with_problems(cli, "quay")
    assert "/nothing/index.yaml was not found" in row["message"]
    cli("preset", "delete", "quay")


@pytest.mark.parametrize(
    ("name", "upstream"), [("named", "--preset=docker-hub"), ("typed", "--remote=registry-1.docker.io")]
)
def test_the_quick_start_signs_in_to_docker_hub(cli, node, services, name, upstream):
    words = "repo", "quickstart", "docker", upstream, "--name", name, "--remote-user", "me", "--no-setup"
    cli(*words, env={"PANTERA_REMOTE_PASS": "wrong"}, code=FAILED)
    assert "rejected the username or password" in cli.err
    cli(*words, env=WITH_SECRET)
    assert node.admin().repo("GET", f"/v2/{name}/team/app/tags/list").json()["tags"] == ["1"]
    assert hosts_with_password(services) <= {"auth.docker.io", "registry-1.docker.io"}


def test_another_token_host_gets_the_password_only_if_it_is_named(cli, services):
    words = "repo", "quickstart", "docker", "--remote=registry.example", "--name=own", "--no-setup"
    cli(*words, "--remote-user=me", env=WITH_SECRET, code=FAILED)
    assert "--remote-auth-host" in cli.err and "rejected" not in cli.err
    assert "auth.example" not in hosts_with_password(services)
    cli(*words, "--remote-auth-host=auth.example", code=USAGE)
    cli(*words, "--remote-user=me", "--remote-auth-host=auth.example", env=WITH_SECRET)
    assert "auth.example" in hosts_with_password(services)
