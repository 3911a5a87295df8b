# SPDX-License-Identifier: Apache-2.0
"""The projects of `scripts/bench builds`. To add one, add a row to PROJECTS.

A project has a repository type (`kind`) and two methods, each of which gets an empty folder:
build(folder, url, token) runs the client, and record(folder) yields the files that a build downloads.
Recording uses the registries that this machine's clients are configured for.
"""

import base64
import gzip
import hashlib
import io
import json
import random
import re
import subprocess
import tarfile
import urllib.request
import zipfile
from dataclasses import dataclass
from urllib.parse import unquote, urlsplit

from build_upstream import OWN_URL, File
from many_origin import MANIFEST, RELEASED, digest
from pantera import USER
from pydist import Tools
from pypi_kit import configured_index
from tools import script

POM = """<project><modelVersion>4.0.0</modelVersion><artifactId>app</artifactId>
<parent><groupId>org.springframework.boot</groupId><artifactId>spring-boot-starter-parent</artifactId>
<version>{version}</version></parent><dependencies>{dependencies}</dependencies></project>"""
STARTER = """<dependency><groupId>org.springframework.boot</groupId>
<artifactId>spring-boot-starter-{}</artifactId></dependency>"""
SETTINGS = """<settings><mirrors><mirror><id>m</id><mirrorOf>*</mirrorOf><url>{url}</url></mirror></mirrors>
<servers><server><id>m</id><username>{user}</username><password>{token}</password></server></servers>
</settings>"""
SIMPLE_JSON = "application/vnd.pypi.simple.v1+json"
WHEELS_PYTHON = "--python-version=3.12"  # Every machine downloads the same files, whatever Python it has.
WEB_SERVICE = """
alembic==1.13.3 annotated-types==0.7.0 anyio==4.6.0 certifi==2024.8.30 charset-normalizer==3.3.2 click==8.1.7
fastapi==0.115.0 greenlet==3.1.1 h11==0.14.0 httpcore==1.0.6 httpx==0.27.2 idna==3.10 iniconfig==2.0.0
mako==1.3.5 markupsafe==2.1.5 numpy==2.1.1 packaging==24.1 pandas==2.2.3 pluggy==1.5.0 pydantic==2.9.2
pydantic-core==2.23.4 pytest==8.3.3 python-dateutil==2.9.0.post0 pytz==2024.2 requests==2.32.3 six==1.16.0
sniffio==1.3.1 sqlalchemy==2.0.35 starlette==0.38.6 typing-extensions==4.12.2 tzdata==2024.2 urllib3==2.2.3
uvicorn==0.31.0
"""


def run(folder, *command):
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, timeout=900, check=False)
    if done.returncode:
        raise SystemExit(f"scripts/bench: {command[0]} failed:\n{(done.stdout + done.stderr)[-2000:]}")


@dataclass
class SpringBoot:
    """`mvn test-compile` without sources, so Maven only downloads plugins and dependencies."""

    version: str
    starters: list
    kind = "maven"

    def mvn(self, folder, *options):
        dependencies = "".join(map(STARTER.format, self.starters))
        (folder / "pom.xml").write_text(POM.format(version=self.version, dependencies=dependencies))
        run(folder, "mvn", "-B", "-q", *options, f"-Dmaven.repo.local={folder}/cache", "test-compile")

    def build(self, folder, url, token):
        (folder / "settings.xml").write_text(SETTINGS.format(url=url, user=USER, token=token))
        self.mvn(folder, "-s", "settings.xml", "-gs", "settings.xml")

    def record(self, folder):
        self.mvn(folder)
        cache = folder / "cache"
        for path in cache.rglob("*"):
            if path.is_file() and path.name != "_remote.repositories":
                body = path.read_bytes()
                name = re.sub(r"(maven-metadata)-[^/]*\.xml", r"\1.xml", str(path.relative_to(cache)))
                headers = {"X-Checksum-SHA1": hashlib.sha1(body).hexdigest()}
                yield File(f"/{name}", body, headers, is_index="maven-metadata" in name)


@dataclass
class NpmInstall:
    """`npm install` without a lock file, so npm reads the document of every package."""

    dependencies: dict
    before: str
    kind = "npm"

    def npm(self, folder, *options):
        package = {"name": "app", "version": "1.0.0", "dependencies": self.dependencies}
        (folder / "package.json").write_text(json.dumps(package))
        run(folder, "npm", "install", "--ignore-scripts", "--no-audit", "--no-fund", "--no-update-notifier",
            f"--before={self.before}", "--cache=cache", *options)

    def build(self, folder, url, token):
        credentials = [f"--{url.removeprefix('http:')}:_authToken={token}"] if token else []
        self.npm(folder, f"--registry={url}", *credentials)

    def record(self, folder):
        self.npm(folder)
        cache = folder / "cache/_cacache"
        registry = subprocess.check_output(["npm", "config", "get", "registry"], cwd=folder, text=True)
        prefix = urlsplit(registry.strip()).path.rstrip("/")
        tarball_base = re.compile(rb'("tarball": ?")https?://[^/]+' + re.escape(prefix.encode()))
        for index in cache.glob("index-v5/*/*/*"):
            entry = json.loads(index.read_bytes().rpartition(b"\t")[2])
            sha512 = base64.b64decode(entry["integrity"].split()[0].removeprefix("sha512-")).hex()
            body = (cache / "content-v2/sha512" / sha512[:2] / sha512[2:4] / sha512[4:]).read_bytes()
            path = unquote(urlsplit(entry["metadata"]["url"]).path.removeprefix(prefix))
            if path.endswith(".tgz"):
                yield File(path, body)
            else:
                document = tarball_base.sub(rb"\1" + OWN_URL.encode(), body)
                yield File(path, document, {"Content-Type": "application/json"}, is_index=True)


@dataclass
class UvInstall:
    """`uv pip install` of pinned wheels. The upstream serves each wheel's metadata separately (PEP 658)."""

    pins: list
    kind = "pypi"

    def build(self, folder, url, token):
        programs = script("python-clients")
        index = url.replace("://", f"://{USER}:{token}@") if token else url
        run(folder, f"{programs}/uv", "pip", "install", "--no-config", "--cache-dir=cache", "--target=site",
            f"--python={programs}/python", WHEELS_PYTHON, f"--default-index={index}simple/", *self.pins)

    def record(self, folder):
        tools = Tools(folder)
        index = configured_index(tools).rstrip("/")
        run(folder, f"{tools.bin}/pip", "download", "--no-deps", "--only-binary=:all:", WHEELS_PYTHON,
            *self.pins)
        for name in (pin.partition("==")[0] for pin in self.pins):
            request = urllib.request.Request(f"{index}/{name}/", headers={"Accept": SIMPLE_JSON})
            with urllib.request.urlopen(request, timeout=60) as response:
                page = json.load(response)
            for entry in page["files"]:
                path, wheel = f"/packages/{entry['filename']}", folder / entry["filename"]
                entry["url"] = OWN_URL + path
                if wheel.exists():
                    metadata = wheel_metadata(wheel)
                    entry["core-metadata"] = {"sha256": hashlib.sha256(metadata).hexdigest()}
                    yield File(path, wheel.read_bytes())
                    yield File(f"{path}.metadata", metadata)
            headers = {"Content-Type": SIMPLE_JSON}
            yield File(f"/simple/{name}/", json.dumps(page).encode(), headers, is_index=True)


def wheel_metadata(wheel):
    with zipfile.ZipFile(wheel) as archive:
        names = (name for name in archive.namelist() if re.fullmatch(r"[^/]+\.dist-info/METADATA", name))
        return archive.read(next(names))


@dataclass
class ImagePull:
    """`skopeo copy` by tag, without unpacking. The image is generated: its layers contain random bytes."""

    layers_kib: list
    kind = "docker"

    def build(self, folder, url, token):
        credentials = f"--src-creds={USER}:{token}" if token else "--src-no-creds"
        run(folder, "skopeo", "--insecure-policy", "copy", "--quiet", "--src-tls-verify=false", credentials,
            url.replace("http:", "docker:") + "team/app:1", "dir:image")

    def record(self, _folder):
        archives = [random_archive(f"layer-{n}", kib << 10) for n, kib in enumerate(self.layers_kib)]
        layers = [gzip.compress(archive, 0, mtime=0) for archive in archives]
        config = json.dumps({"created": RELEASED, "architecture": "amd64", "os": "linux",
                             "rootfs": {"type": "layers", "diff_ids": list(map(digest, archives))}}).encode()
        manifest = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST,
                               "config": descriptor("config.v1+json", config),
                               "layers": [descriptor("layer.v1.tar+gzip", x) for x in layers]}).encode()
        headers = {"Content-Type": MANIFEST, "Docker-Content-Digest": digest(manifest)}
        yield File("/v2/", b"{}")
        yield File("/v2/team/app/manifests/1", manifest, headers, is_index=True)
        yield File(f"/v2/team/app/manifests/{digest(manifest)}", manifest, headers)
        for blob in (config, *layers):
            yield File(f"/v2/team/app/blobs/{digest(blob)}", blob)


def random_archive(name, size):
    out, member = io.BytesIO(), tarfile.TarInfo(name)
    member.size = size
    with tarfile.open(fileobj=out, mode="w") as archive:
        archive.addfile(member, io.BytesIO(random.Random(name).randbytes(size)))
    return out.getvalue()


def descriptor(kind, blob):
    return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(blob), "size": len(blob)}


PROJECTS = {
    "maven": SpringBoot("3.3.4", ["web", "data-jpa", "test"]),
    "npm": NpmInstall({"express": "4.21.0", "eslint": "9.11.0", "webpack": "5.95.0"}, before="2025-01-01"),
    "uv": UvInstall(WEB_SERVICE.split()),
    "image": ImagePull([29_000, 3_400, 13_000, 1, 55_000, 600]),
}
