# SPDX-License-Identifier: Apache-2.0
"""Real mise, rustup, Deno and rclone, and mocks of the sites that they download from."""

import email.utils
import hashlib
import io
import json
import os
import shutil
import subprocess
import tarfile
import time

from tools import script

TARGET = "x86_64-unknown-linux-gnu"
GITHUB_API, GITHUB = "https://api.github.com", "https://github.com"


def programs():
    """Installs them, so call it while the network is there."""
    rustup = shutil.which("rustup")
    assert rustup, "these tests need rustup on the PATH"
    return {
        "mise": script("npm-install", "mise") + "/node_modules/@jdxcode/mise-linux-x64/bin/mise",
        "rustup": rustup,
        "deno": script("python-clients", "deno") + "/deno",
        "rclone": script("conda-install", "rclone", "rclone=1.73.3") + "/rclone",
    }


def run(home, *command, status=0, **env):
    """Runs a program for a user who has nothing but `home`. Returns its output, and then its errors."""
    home.mkdir(exist_ok=True)
    env = {"PATH": "/usr/bin:/bin", "HOME": str(home), "NO_COLOR": "1", **env}
    done = subprocess.run(
        command, cwd=home, env=env, text=True, capture_output=True, timeout=120, check=False
    )
    assert done.returncode == status, (command, done.stdout, done.stderr)
    return done.stdout, done.stderr


def mise(home, api_url, web_url, *arguments, **env):
    settings = {
        "MISE_URL_REPLACEMENTS": json.dumps({GITHUB_API: api_url, GITHUB: web_url}),
        "MISE_USE_VERSIONS_HOST": "false",
        "MISE_DISABLE_UPDATE_WARNING": "true",
        "MISE_GITHUB_ATTESTATIONS": "false",
        "MISE_GITHUB_SLSA": "false",
        "MISE_MINIMUM_RELEASE_AGE": "0s",
        "MISE_HTTP_RETRIES": "0",
    }
    return run(home, programs()["mise"], *arguments, **settings, **env)[0]


def rustup_stable(home, url):
    """Installs or updates the stable toolchain. Returns its version, and what rustup has warned about."""
    rustup, toolchain = home / "rustup", home / f".rustup/toolchains/stable-{TARGET}"
    if not rustup.exists():
        home.mkdir(exist_ok=True)
        os.symlink(programs()["rustup"], rustup)
    arguments = ["toolchain", "install", "stable", "--profile", "minimal", "--no-self-update"]
    _, said = run(home, rustup, *arguments, RUSTUP_DIST_SERVER=url, RUSTUP_UPDATE_ROOT=url)
    return run(home, toolchain / "bin/rustc")[0].split()[1], [s for s in said.splitlines() if "warn" in s]


def archive(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(text), 0o755
            member.type = tarfile.DIRTYPE if name.endswith("/") else tarfile.REGTYPE
            tar.addfile(member, io.BytesIO(text.encode()))
    return packed.getvalue()


def dated(seconds):
    return {"Last-Modified": email.utils.formatdate(seconds, usegmt=True)}


def publish_rust(up, version, released):
    """Makes `version` the stable one, with a compiler that only prints its version."""
    day, name = time.strftime("%Y-%m-%d", time.gmtime(released)), f"rustc-{version}-{TARGET}"
    path = f"dist/{day}/{name}.tar.gz"
    tarball = archive(
        {
            f"{name}/rust-installer-version": "3\n",
            f"{name}/components": "rustc\n",
            f"{name}/rustc/": "",
            f"{name}/rustc/bin/": "",
            f"{name}/rustc/manifest.in": "file:bin/rustc\n",
            f"{name}/rustc/bin/rustc": f"#!/bin/sh\necho rustc {version}\n",
        }
    )
    package = (
        f'version = "{version}"\n[pkg.NAME.target.{TARGET}]\navailable = true\n'
        f'url = "https://static.rust-lang.org/{path}"\nhash = "{hashlib.sha256(tarball).hexdigest()}"\n'
    )
    manifest = f'manifest-version = "2"\ndate = "{day}"\n[profiles]\nminimal = ["rustc"]\n'
    manifest += "".join(f"[pkg.{pkg}]\n" + package.replace("NAME", pkg) for pkg in ("rustc", "rust"))
    manifest += f'[[pkg.rust.target.{TARGET}.components]]\npkg = "rustc"\ntarget = "{TARGET}"\n'
    checksum = f"{hashlib.sha256(manifest.encode()).hexdigest()}  channel-rust-stable.toml\n"
    for file, data in (
        (path, tarball),
        ("dist/channel-rust-stable.toml", manifest.encode()),
        ("dist/channel-rust-stable.toml.sha256", checksum.encode()),
    ):
        up.files[file], up.headers[file] = data, dated(released)


class GitHub:
    """The releases of acme/tool: the API below /api, and the downloads below /web."""

    def __init__(self, up, is_private=False):
        self.up, self.is_private, self.releases = up, is_private, []

    def publish(self, version, released):
        number, name = len(self.releases), f"tool-{version}-linux-x64.tar.gz"
        asset_path = f"repos/acme/tool/releases/assets/{number}"
        web_path = f"acme/tool/releases/download/v{version}/{name}"
        asset = {
            "name": name,
            "url": f"{GITHUB_API}/{asset_path}",
            "browser_download_url": f"{GITHUB}/{web_path}",
        }
        date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(released))
        release = {
            "tag_name": f"v{version}",
            "draft": False,
            "prerelease": False,
            "created_at": date,
            "published_at": date,
            "assets": [asset],
        }
        self.releases.insert(0, release)

        def send_asset(handler):
            if handler.headers["Accept"] == "application/octet-stream":
                handler.answer(302, b"", {"Location": f"/bucket/{number}", "Vary": "Accept"})
            else:
                handler.answer(200, json.dumps(asset).encode(), {"Vary": "Accept"})

        self.up.files[f"bucket/{number}"] = archive({"tool": f"#!/bin/sh\necho tool {version}\n"})
        self.up.headers[f"bucket/{number}"] = dated(released)
        self.up.faults[f"api/{asset_path}"] = send_asset
        if not self.is_private:
            self.up.faults[f"web/{web_path}"] = self.up.redirect(f"/bucket/{number}")
        for path in ("releases/latest", f"releases/tags/v{version}"):
            self.offer(f"repos/acme/tool/{path}", release, **dated(released))
        pages = [self.releases[i : i + 100] for i in range(0, len(self.releases), 100)]
        paths = ["repos/acme/tool/releases?per_page=100"]
        paths += [f"repositories/1/releases?per_page=100&page={i + 1}" for i in range(1, len(pages))]
        for path, page, following in zip(paths, pages, [*paths[1:], None], strict=True):
            self.offer(
                path, page, **({"Link": f'<{self.up.url}/api/{following}>; rel="next"'} if following else {})
            )

    def offer(self, path, value, **headers):
        self.up.files[f"api/{path}"] = json.dumps(value).encode()
        self.up.headers[f"api/{path}"] = {
            "Content-Type": "application/json",
            "Vary": "Accept",
            "Cache-Control": "public, max-age=60",
            **headers,
        }


def publish_jsr(up, released):
    """@std/demo 1.0.0. Like JSR, the mock finds nothing if the '@' is escaped."""
    source = b'export const greeting: string = "hello from JSR";\n'
    entry = {"size": len(source), "checksum": "sha256-" + hashlib.sha256(source).hexdigest()}
    files = {
        "meta.json": json.dumps({"scope": "std", "name": "demo", "versions": {"1.0.0": {}}}).encode(),
        "1.0.0_meta.json": json.dumps(
            {"manifest": {"/mod.ts": entry}, "exports": {".": "./mod.ts"}}
        ).encode(),
        "1.0.0/mod.ts": source,
    }
    for name, data in files.items():
        up.files[f"@std/demo/{name}"], up.headers[f"@std/demo/{name}"] = data, dated(released)
