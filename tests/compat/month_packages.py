# SPDX-License-Identifier: Apache-2.0
"""The month's tiny packages, and the mock upstreams that offer them by the calendar."""
import collections
import contextlib
import email.utils
import functools
import gzip
import hashlib
import json
import pathlib
import time

import pydist
from format_bench import tarred
from image_group import CONFIG, LAYER, described, made
from month_calendar import BASE_IMAGES, LONG_AGO, PLATFORMS, TAG_MOVES, VERSIONS, Version
from moving_names import zipped
from npm_kit import document, tgz
from oci import OCI_INDEX, manifest, sha
from pypi_kit import JSON
from upstream import Upstream

MAVEN_GROUP = "test.month"
MAVEN_FOLDER = "test/month"
UPSTREAM_ADVISORY = {"id": 1, "url": "https://public.example/UPSTREAM-1", "title": "known to the upstream",
                     "severity": "low", "vulnerable_versions": "<2.0.0"}


def pom(artifact, version, body=""):
    return (f"<project><modelVersion>4.0.0</modelVersion><groupId>{MAVEN_GROUP}</groupId>"
            f"<artifactId>{artifact}</artifactId><version>{version}</version>{body}</project>")


class Catalog:
    """Builds packages, and knows each by its digest. Digests depend on the date, so the journal records
    labels such as "vendor 1.1.0" instead. Bytes that nobody has published have no label."""

    def __init__(self, folder):
        self.folder, self.labels = folder, {}
        self.package = functools.cache(self.build_package)
        self.image = functools.cache(self.build_image)

    def label(self, data):
        return self.labels.get(sha(data), sha(data))

    def build_package(self, kind, publisher, name, version):
        label = f"{publisher} {version}"
        source = f"# {name}, {label}\n"
        if kind == "maven":
            data = zipped(source)
        elif kind == "npm":
            data = tgz(name, version, {"source": source})
        else:
            data = pathlib.Path(pydist.wheel(self.folder, name, version, body=source)).read_bytes()
        # npm and uv verify the archive's digest, and keep only its contents.
        module = f"VERSION = '{version}'\n{source}"
        installed = {"maven": data, "npm": source.encode(), "pypi": module.encode()}
        self.labels[sha(installed[kind])] = label
        return data

    def build_image(self, label, platform="amd64"):
        """All images share their first layer, which retention must therefore keep."""
        archives = [tarred({"source": text}, packing="") for text in ("shared", f"{label} {platform}")]
        layers = [gzip.compress(archive, mtime=0) for archive in archives]
        rootfs = {"type": "layers", "diff_ids": [sha(archive) for archive in archives]}
        config = json.dumps({"architecture": platform, "os": "linux", "rootfs": rootfs}).encode()
        data = manifest(described(config, CONFIG), [described(layer, f"{LAYER}+gzip") for layer in layers])
        self.labels[sha(data)] = label
        return made(data, [config, *layers])


class Registry(Upstream):
    """One upstream for all four formats."""

    def __init__(self, name, catalog, clock):
        super().__init__()
        self.name, self.catalog, self.clock = name, catalog, clock

    def remote(self, kind):
        return self.url if kind == "docker" else f"{self.url}/{kind}"

    @contextlib.contextmanager
    def outage(self, kind):
        if kind == "refusing":
            with self.refusing():
                yield
        else:
            self.every = self.status(int(kind))
            yield
            self.every = None

    def date(self, day, form="%Y-%m-%dT%H:%M:%SZ"):
        return time.strftime(form, time.gmtime(self.clock.midnight(day)))

    def offer(self, path, data, day, headers=None):
        self.files[path] = data
        modified = email.utils.formatdate(self.clock.midnight(day), usegmt=True)
        self.headers[path] = {"Last-Modified": modified, **(headers or {})}

    def update(self, day):
        listed = [version for version in VERSIONS if version.upstream == self.name and version.is_listed(day)]
        with self.lock:
            self.files.clear()
            for package in {version.package for version in listed}:
                versions = [version for version in listed if version.package == package]
                self.offer_maven(package, versions)
                self.offer_npm(package, versions, {"latest": versions[-1].number})
                self.offer_pypi(package, versions)
            self.offer_image("sdk", f"{self.name} 1.0.0", LONG_AGO)
            if any(version.package == "util" for version in listed):
                self.offer_image("util", f"{self.name} 1.0.0", LONG_AGO)
            advisories = {}
            if self.name == "public":
                self.offer_moving_names([move for move in TAG_MOVES if move <= day])
                self.offer_image("core", "public 1.99.0", LONG_AGO)
                for build in (build for build in BASE_IMAGES if build.is_listed(day)):
                    self.offer_platforms(build)
                advisories = {"lib": [UPSTREAM_ADVISORY]}
            self.files["npm/-/npm/v1/security/advisories/bulk"] = json.dumps(advisories).encode()

    def offer_moving_names(self, days):
        builds = [Version(self.name, "tool", f"2.0.0-rc.{n}", day) for n, day in enumerate(days, 1)]
        stable = Version(self.name, "tool", "1.0.0", LONG_AGO)
        self.offer_npm("tool", [stable, *builds], {"latest": stable.number, "next": builds[-1].number})
        for number, build in enumerate(builds, 1):
            self.offer_snapshot(number, build)
            self.offer_image("tool", f"{self.name} {build.number}", build.released)

    def archive(self, kind, version):
        return self.catalog.package(kind, self.name, version.package, version.number)

    def offer_maven_file(self, path, data, day):
        self.offer(f"maven/{MAVEN_FOLDER}/{path}", data, day)
        self.offer(f"maven/{MAVEN_FOLDER}/{path}.sha1", hashlib.sha1(data).hexdigest().encode(), day)

    def offer_maven(self, package, versions):
        for version in versions:
            stem = f"{package}/{version.number}/{package}-{version.number}"
            self.offer_maven_file(f"{stem}.jar", self.archive("maven", version), version.released)
            self.offer_maven_file(f"{stem}.pom", pom(package, version.number).encode(), version.released)
        newest = versions[-1]
        listed = "".join(f"<version>{version.number}</version>" for version in versions)
        index = (f"<metadata><groupId>{MAVEN_GROUP}</groupId><artifactId>{package}</artifactId><versioning>"
                 f"<release>{newest.number}</release><versions>{listed}</versions><lastUpdated>"
                 f"{self.date(newest.released, '%Y%m%d%H%M%S')}</lastUpdated></versioning></metadata>")
        self.offer_maven_file(f"{package}/maven-metadata.xml", index.encode(), newest.released)

    def offer_snapshot(self, number, build):
        stamp = self.date(build.released, "%Y%m%d.%H%M%S")
        value, updated = f"2.0-{stamp}-{number}", stamp.replace(".", "")
        files = {"jar": self.archive("maven", build), "pom": pom("tool", "2.0-SNAPSHOT").encode()}
        entries = ""
        for extension, data in files.items():
            self.offer_maven_file(f"tool/2.0-SNAPSHOT/tool-{value}.{extension}", data, build.released)
            entries += (f"<snapshotVersion><extension>{extension}</extension><value>{value}</value>"
                        f"<updated>{updated}</updated></snapshotVersion>")
        index = (f"<metadata><groupId>{MAVEN_GROUP}</groupId><artifactId>tool</artifactId>"
                 f"<version>2.0-SNAPSHOT</version><versioning><snapshot><timestamp>{stamp}</timestamp>"
                 f"<buildNumber>{number}</buildNumber></snapshot><lastUpdated>{updated}</lastUpdated>"
                 f"<snapshotVersions>{entries}</snapshotVersions></versioning></metadata>")
        self.offer_maven_file("tool/2.0-SNAPSHOT/maven-metadata.xml", index.encode(), build.released)

    def offer_npm(self, package, versions, tags):
        index = {"name": package, "dist-tags": tags, "versions": {}, "time": {}}
        for version in versions:
            path, data = f"npm/{package}/-/{package}-{version.number}.tgz", self.archive("npm", version)
            self.offer(path, data, version.released)
            entry = document(package, version.number, data)["versions"][version.number]
            entry["dist"]["tarball"] = f"{self.url}/{path}"
            index["versions"][version.number] = entry
            index["time"][version.number] = self.date(version.released)
        self.offer(f"npm/{package}", json.dumps(index).encode(), versions[-1].released)

    def offer_pypi(self, package, versions):
        index = {"meta": {"api-version": "1.0"}, "name": package, "files": []}
        for version in versions:
            name, data = f"{package}-{version.number}-py3-none-any.whl", self.archive("pypi", version)
            self.offer(f"wheels/{name}", data, version.released)
            index["files"].append({"filename": name, "url": f"{self.url}/wheels/{name}",
                                   "hashes": {"sha256": hashlib.sha256(data).hexdigest()},
                                   "upload-time": self.date(version.released)})
        self.offer(f"pypi/{package}/", json.dumps(index).encode(), versions[-1].released,
                   {"Content-Type": JSON})

    def offer_manifest(self, name, image, day, tags=("main",)):
        headers = {"Content-Type": image.kind, "Docker-Content-Digest": image.digest}
        for reference in (*tags, image.digest):
            self.offer(f"v2/team/{name}/manifests/{reference}", image.data, day, headers)
        for blob in image.blobs:
            self.offer(f"v2/team/{name}/blobs/{sha(blob)}", blob, day)

    def offer_image(self, name, label, day):
        self.offer_manifest(name, self.catalog.image(label), day)

    def offer_platforms(self, build):
        entries = []
        for platform in PLATFORMS:
            image = self.catalog.image(f"{self.name} {build.number}", platform)
            self.offer_manifest(build.package, image, build.released, tags=())
            entries.append(image.descriptor | {"platform": {"architecture": platform, "os": "linux"}})
        index = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": entries}).encode()
        self.offer_manifest(build.package, made(index, [], OCI_INDEX), build.released)

    def take_requests(self):
        """Counts the requests since the last call, by format."""
        formats = {"v2": "docker", "wheels": "pypi"}
        with self.lock:
            folders, self.log = [path.split("/")[0] for _, path, _ in self.log], []
        return collections.Counter(formats.get(folder, folder) for folder in folders)
