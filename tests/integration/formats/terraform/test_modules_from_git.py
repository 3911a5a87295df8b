# SPDX-License-Identifier: Apache-2.0
"""Modules of public registries, which name Git repositories. A mock on loopback stands in for GitHub."""

import contextlib
import json
import select
import socket
import subprocess
from urllib.parse import urljoin

import pytest

from pantera import Client
from terraform_kit import Tofu, _front, _tofu, public, token_of  # noqa: F401
from upstream import Handler, Upstream

FILES = {"main.tf": 'module "inner" { source = "./modules/inner" }', "modules/inner/main.tf": "# inner"}


def git_archive(folder):
    """Made by git, so it begins with the global header that GitHub's archives have."""
    for name, text in FILES.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    git = ["git", "-C", folder, "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for words in ("init -q", "add .", "commit -qm module", "tag v1.0.0"):
        subprocess.run([*git, *words.split()], check=True)
    return subprocess.check_output([*git, "archive", "--format=tar.gz", "--prefix=renamed-1.0.0/", "v1.0.0"])


@pytest.fixture
def github(tmp_path):
    """`variables` sends a node's HTTPS requests to this mock, whatever their host."""
    files = [str(tmp_path / "github.pem"), str(tmp_path / "github.key")]
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=github.com"
    more = ["-addext", "subjectAltName=DNS:github.com", "-out", files[0], "-keyout", files[1]]
    subprocess.run([*request.split(), *more], check=True, capture_output=True)

    class Tunnel(Handler):
        def do_CONNECT(self):
            self.close_connection = True
            with socket.create_connection(("127.0.0.1", mock.port)) as far:
                self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
                other = {far: self.connection, self.connection: far}
                while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                    other[ready].sendall(data)

    with contextlib.closing(Upstream(cert=files)) as mock, contextlib.closing(Upstream()) as tunnel:
        tunnel.server.RequestHandlerClass = Tunnel
        mock.files["acme/net/archive/v1.0.0.tar.gz"] = git_archive(tmp_path / "git")
        mock.variables = {
            "https_proxy": tunnel.url,
            "no_proxy": "127.0.0.1",
            "PANTERA_HTTP_CLIENT_CA_FILE": files[0],
        }
        yield mock


@pytest.fixture
def registry():
    with contextlib.closing(public("x")[0]) as up:
        yield up


def offer(registry, name, address):
    versions = {"modules": [{"versions": [{"version": "1.0.0"}]}]}
    registry.files[f"m/acme/{name}/aws/versions"] = json.dumps(versions).encode()
    registry.faults[f"m/acme/{name}/aws/1.0.0/download"] = lambda h: h.answer(
        204, b"", {"X-Terraform-Get": address}
    )


def put_group(admin, registry, **keys):
    proxy = {"type": "terraform-proxy", "storage": "default", "remotes": [{"url": registry.url}]}
    admin.must("PUT", "/repositories/public", {"repo": proxy})
    group = {"type": "terraform-group", "members": ["public"], **keys}
    admin.must("PUT", "/repositories/all", {"repo": group})


def test_the_address_names_the_top_folder_of_the_archive(make_node, github, registry):
    private = "git::https://github.com/acme/private?ref=v1.0.0"
    offer(registry, "net", "git::https://github.com/acme/net.git//modules/inner?ref=v1.0.0")
    offer(registry, "private", private)
    admin = make_node(env=github.variables).admin()
    put_group(admin, registry)
    path = "/all/v1/modules/acme/net/aws/1.0.0/download"
    for _ in range(2):
        archive, folder, query = admin.get(path).json()["location"].partition("//renamed-1.0.0/modules/inner")
        sources = Client(admin.node).repo("GET", urljoin(path, archive) + query).body
        assert folder and sources == github.files["acme/net/archive/v1.0.0.tar.gz"]
    assert github.count() == 1
    assert admin.get(path.replace("/net/", "/private/")).json()["location"] == private


@pytest.mark.long
def test_tofu_installs_modules_from_github_and_from_another_git_host(
    make_node, github, registry, tofu, front, tmp_path
):
    offer(registry, "net", "git::https://github.com/acme/net?ref=v1.0.0")
    offer(registry, "inner", "git::https://github.com/acme/net//modules/inner?ref=v1.0.0")
    offer(registry, "elsewhere", f"git::file://{tmp_path}/git?ref=v1.0.0")
    node = make_node(config={"base_url": f"https://{front.host}"}, env=github.variables)
    front.ports = [node.port]
    put_group(node.admin(), registry, host=front.host)
    sources = [f"{front.host}/acme/{name}" for name in ("net/aws", "inner/aws", "elsewhere/aws")]
    sources.append(f"{front.host}/acme/net/aws//modules/inner")
    Tofu(tofu, tmp_path / "tofu", front, token_of(node.admin())).init([], sources)
    installed = json.loads((tmp_path / "tofu/.terraform/modules/modules.json").read_text())["Modules"]
    texts = {m["Key"]: (tmp_path / "tofu" / m["Dir"] / "main.tf").read_text() for m in installed if m["Key"]}
    assert [key for key in sorted(texts) if texts[key] == "# inner"] == ["m0.inner", "m1", "m2.inner", "m3"]


def test_a_server_that_plain_http_has_named_is_not_trusted_for_its_tls(make_node, github, registry):
    discovery = json.dumps({"providers.v1": "https://github.com/p/"}).encode()
    registry.files["http://public.example/.well-known/terraform.json"] = discovery
    versions = [{"version": "1.0.0", "platforms": [{"os": "linux", "arch": "amd64"}]}]
    github.files["p/acme/lib/versions"] = json.dumps({"versions": versions}).encode()
    download = {"shasum": "0" * 64, "download_url": "https://github.com/lib.zip"}
    github.files["p/acme/lib/1.0.0/download/linux/amd64"] = json.dumps(download).encode()
    admin = make_node(env=github.variables | {"http_proxy": registry.url}).admin()
    proxy = {"type": "terraform-proxy", "storage": "default", "remotes": [{"url": "http://public.example"}]}
    for trusts_http, status in (False, 502), (True, 200):
        admin.must("PUT", "/repositories/public", {"repo": proxy | {"trust_http": trusts_http}})
        response = admin.repo("GET", "/public/v1/providers/acme/lib/1.0.0/download/linux/amd64")
        assert response.status == status, response
