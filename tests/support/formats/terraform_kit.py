# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format terraform."""
import gzip
import hashlib
import io
import json
import os
import re
import subprocess
import tarfile
import zipfile

import pytest

from front import Front
from pantera import ROOT
from upstream import Upstream


def provider(name, version, content="x"):
    """`init` only needs a program, not one that works."""
    b = io.BytesIO()
    with zipfile.ZipFile(b, "w") as z:
        for file, text in (("README.md", name), (f"terraform-provider-{name}_v{version}", content)):
            member = zipfile.ZipInfo(file)
            member.external_attr = 0o755 << 16
            z.writestr(member, f"#!/bin/sh\n# {text}\n")
    return b.getvalue()


def module(text, file="main.tf"):
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        member = tarfile.TarInfo(file)
        member.size = len(text)
        t.addfile(member, io.BytesIO(text.encode()))
    return gzip.compress(b.getvalue(), mtime=0)


@pytest.fixture(name="tofu", scope="session")
def _tofu():
    script = os.path.join(ROOT, "scripts/conda-install")
    return subprocess.check_output([script, "opentofu", "opentofu=1.11"], text=True).strip() + "/tofu"


@pytest.fixture(name="front")
def _front(tmp_path):
    """Clients only use https."""
    certs = str(tmp_path / "front")
    subprocess.run([os.path.join(ROOT, "scripts/certs"), certs, "1"], check=True)
    front = Front(certs, [])
    front.ca, front.host = f"{certs}/ca.pem", f"127.0.0.1:{front.port}"
    yield front
    front.close()


class Tofu:
    """OpenTofu with a home and a configuration of its own."""

    def __init__(self, program, folder, front, token=None, mirror=None):
        os.makedirs(folder)
        self.program, self.folder, self.host = program, str(folder), front.host
        lines = [f'credentials "{front.host}" {{ token = "{token}" }}'] if token else []
        if mirror:
            lines.append(
                f'provider_installation {{ network_mirror {{ url = "https://{front.host}/{mirror}/" }} }}'
            )
        self.write("tofurc", "\n".join(lines))
        self.env = {
            "PATH": os.environ["PATH"],
            "HOME": self.folder,
            "SSL_CERT_FILE": front.ca,
            "TF_CLI_CONFIG_FILE": f"{folder}/tofurc",
            "TF_IN_AUTOMATION": "1",
            "CHECKPOINT_DISABLE": "1",
        }

    def write(self, name, text):
        with open(f"{self.folder}/{name}", "w", encoding="utf-8") as f:
            f.write(text)

    def init(self, providers, modules=(), ok=True, options=()):
        """`providers`: source and version; `modules`: source. Returns what the client says."""
        needs = "".join(
            f'    p{i} = {{ source = "{source}", version = "{version}" }}\n'
            for i, (source, version) in enumerate(providers)
        )
        self.write(
            "main.tf",
            f"terraform {{\n  required_providers {{\n{needs}  }}\n}}\n"
            + "".join(
                f'module "m{i}" {{\n  source = "{source}"\n  version = "~> 1.0"\n}}\n'
                for i, source in enumerate(modules)
            ),
        )
        r = subprocess.run(
            [self.program, "init", "-no-color", *options],
            cwd=self.folder,
            env=self.env,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
            timeout=300,
        )
        assert (r.returncode == 0) == ok, r.stdout
        return re.sub(r"\s*\n[│ ]*", " ", r.stdout)

    def lock(self):
        """Versions and hashes by provider."""
        with open(f"{self.folder}/.terraform.lock.hcl", encoding="utf-8") as f:
            blocks = re.findall(r'provider "([^"]+)" \{(.*?)\n\}', f.read(), re.S)
        return {
            name: (
                re.search(r'version\s*= "([^"]+)"', text)[1],
                set(re.findall(r'"((?:h1|zh):[^"]+)"', text)),
            )
            for name, text in blocks
        }


def token_of(client):
    return client.must("POST", "/auth/token/generate", {"label": "tofu"})["token"]


def push(client, path, data, status=201):
    r = client.repo("PUT", path, data)
    assert r.status == status, r
    return r


def public(content):
    """A public registry with one provider."""
    up, data = Upstream(), provider("aws", "5.0.0", content)
    platforms = [{"os": "linux", "arch": "amd64"}, {"os": "..", "arch": "x"}]
    for path, value in {
        ".well-known/terraform.json": {"providers.v1": "/v1/providers/", "modules.v1": f"{up.url}/m/"},
        "v1/providers/hashicorp/aws/versions": {
            "versions": [
                {"version": "5.0.0", "protocols": ["5.0"], "platforms": platforms},
                {"version": "../5", "platforms": platforms},
            ]
        },
        "v1/providers/hashicorp/aws/5.0.0/download/linux/amd64": {
            "protocols": ["5.0"],
            "download_url": "/files/aws.zip?key=1",
            "shasum": hashlib.sha256(data).hexdigest(),
        },
    }.items():
        up.files[path] = json.dumps(value).encode()
    up.files["files/aws.zip?key=1"] = data
    return up, data
