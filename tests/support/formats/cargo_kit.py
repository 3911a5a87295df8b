# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format cargo."""
import gzip
import io
import json
import os
import struct
import subprocess
import tarfile
import tomllib


def crate(name, version, files=None):
    """A packaged crate, the same bytes each time."""
    manifest = f'[package]\nname = "{name}"\nversion = "{version}"\n'
    files = {"Cargo.toml": manifest, "src/lib.rs": "", **(files or {})}
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, text in files.items():
            info = tarfile.TarInfo(f"{name}-{version}/{path}")
            info.size = len(text)
            t.addfile(info, io.BytesIO(text.encode()))
    return gzip.compress(b.getvalue(), mtime=0)


def frames(name, version, data, **keys):
    """The body of an upload: both parts after their length."""
    head = json.dumps({"name": name, "vers": version, "deps": [], "features": {}, **keys}).encode()
    return struct.pack("<I", len(head)) + head + struct.pack("<I", len(data)) + data


def index_path(name):
    name = name.lower()
    return {1: f"1/{name}", 2: f"2/{name}", 3: f"3/{name[:1]}/{name}"}.get(
        len(name), f"{name[:2]}/{name[2:4]}/{name}")


class Cargo:
    """cargo with a home of its own. `registries`: name → URL of a repository."""

    def __init__(self, folder, token, **registries):
        self.folder = str(folder)
        self.env = {**os.environ, "CARGO_HOME": f"{folder}/home",
                    "RUSTUP_HOME": os.environ.get("RUSTUP_HOME") or os.path.expanduser("~/.rustup")}
        os.makedirs(f"{folder}/home")
        with open(f"{folder}/home/config.toml", "w", encoding="ascii") as f:
            f.write('[registry]\nglobal-credential-providers = ["cargo:token"]\n')
            for name, url in registries.items():
                f.write(f'[registries.{name}]\nindex = "sparse+{url}/index/"\n')
                if token:
                    self.env[f"CARGO_REGISTRIES_{name.upper()}_TOKEN"] = token

    def package(self, name, version, dependencies="", code="pub fn v() -> u32 { 7 }", main=False, more=""):
        folder = f"{self.folder}/{name}"
        os.makedirs(f"{folder}/src", exist_ok=True)
        with open(f"{folder}/src/{'main' if main else 'lib'}.rs", "w", encoding="ascii") as f:
            f.write(code)
        with open(f"{folder}/Cargo.toml", "w", encoding="ascii") as f:
            f.write(f'[package]\nname = "{name}"\nversion = "{version}"\nedition = "2021"\n'
                    f'description = "A demonstration"\nlicense = "MIT"\n{more}'
                    f'[dependencies]\n{dependencies}')
        return folder

    def run(self, *args, cwd=None, ok=True, stdin=subprocess.DEVNULL):
        r = subprocess.run(["cargo", *args], cwd=cwd or self.folder, env=self.env, capture_output=True,
                           text=True, check=False, timeout=300, stdin=stdin)
        assert (r.returncode == 0) == ok, r.stderr
        return r.stdout + r.stderr

    def publish(self, folder, registry="pantera", ok=True):
        return self.run("publish", "-q", "--registry", registry, "--allow-dirty", cwd=folder, ok=ok)

    def build(self, dependencies, registry="pantera", ok=True):
        """Builds and runs a program that uses demo_lib; the versions in its lock file, or cargo's refusal."""
        app = self.package("app", "0.1.0", "".join(
            f'{name} = {{ version = "{version}", registry = "{registry}" }}\n'
            for name, version in dependencies.items()),
            'fn main() { println!("v={}", demo_lib::v()) }', main=True)
        if os.path.exists(f"{app}/Cargo.lock"):
            os.unlink(f"{app}/Cargo.lock")
        out = self.run("run", "-q", cwd=app, ok=ok)
        if not ok:
            return out
        assert "v=7" in out
        with open(f"{app}/Cargo.lock", "rb") as f:
            return {p["name"]: p["version"] for p in tomllib.load(f)["package"]}


def token_of(client):
    return client.must("POST", "/auth/token/generate", {"label": "cargo"})["token"]


def lines(client, repo, name):
    r = client.repo("GET", f"/{repo}/index/{index_path(name)}")
    assert r.status == 200, r
    return [json.loads(line) for line in r.body.splitlines()]
