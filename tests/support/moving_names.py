# SPDX-License-Identifier: Apache-2.0
"""Names that move at a mock upstream. Each class has `publish(days)`, which points the name to a new target
of that age and returns it, and `resolve()`, which downloads the name's target as a client does."""
import gzip
import io
import json
import re
import time
import zipfile

from format_bench import WEEK, tarred
from oci import OCI_INDEX, OCI_MANIFEST, manifest, sha
from pantera import figure_of, wait_until

EXPIRED = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}


def date(days, form="%Y-%m-%dT%H:%M:%SZ"):
    return time.strftime(form, time.gmtime(time.time() - days * 86400))


def zipped(name):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr(name, "text")
    return data.getvalue()


class Name:
    format = package = path = prefix = ""

    def __init__(self, bench, up=None):
        self.bench, self.up, self.documents = bench, up or bench.up, {}
        self.repo = self.proxy = bench.repository(
            f"{self.format}-proxy", remotes=[{"url": self.up.url}], cache=EXPIRED, cooldown=WEEK)

    def url(self, path=None):
        return f"/{self.prefix}{self.repo}/{path or self.path}"

    def get(self, path=None, status=200):
        answer = self.bench.admin.get(self.url(path), status)
        wait_until("the copy", lambda: not figure_of(self.bench.admin, "pantera_proxy_flights"))
        return answer

    def change(self, **keys):
        self.bench.admin.must("PATCH", f"/repositories/{self.proxy}", {"repo": keys})

    def cooldown(self, days):
        self.change(cooldown={"duration": f"P{days}D"})

    def point(self, target):
        self.up.files[self.prefix + self.path] = self.documents[target]
        return target

    def move(self, days):
        target = self.publish(days)
        self.resolve()
        return target

    def remove(self, target):
        self.up.files = {path: data for path, data in self.up.files.items() if target not in path}

    def block(self, target):
        self.bench.block(format=self.format, package=self.package, versions=target)


class ImageTag(Name):
    format, package, path, prefix = "docker", "a/web", "a/web/manifests/1", "v2/"

    def offer(self, folder, kind, data):
        self.documents[sha(data)] = self.up.files[f"v2/a/web/{folder}/{sha(data)}"] = data
        return {"mediaType": kind, "digest": sha(data), "size": len(data)}

    def image(self, days, machine):
        layer, platform = tarred({machine: str(days)}), {"architecture": machine, "os": "linux"}
        rootfs = {"type": "layers", "diff_ids": [sha(gzip.decompress(layer))]}
        config = json.dumps({"created": date(days), "rootfs": rootfs, **platform}).encode()
        data = manifest(self.offer("blobs", "application/vnd.oci.image.config.v1+json", config),
                        [self.offer("blobs", "application/vnd.oci.image.layer.v1.tar+gzip", layer)])
        return self.offer("manifests", OCI_MANIFEST, data) | {"platform": platform}

    def date_move(self, days):
        """Without the tag's Last-Modified, the proxy would know that the tag has only just moved."""
        headers = self.up.headers.setdefault(self.prefix + self.path, {})
        headers["Last-Modified"] = date(days, "%a, %d %b %Y %H:%M:%S GMT")

    def publish(self, days):
        if self.prefix + self.path in self.up.files:
            self.date_move(days)
        return self.point(self.image(days, "amd64")["digest"])

    def resolve(self, path=None):
        answer = self.get(path)
        content = answer.json()
        for image in content.get("manifests", []):
            self.resolve(f"a/web/manifests/{image['digest']}")
        for blob in [content["config"], *content["layers"]] if "layers" in content else []:
            self.get(f"a/web/blobs/{blob['digest']}")
        assert answer.headers["Docker-Content-Digest"] == sha(answer.body)
        return sha(answer.body)


class IndexTag(ImageTag):
    def publish(self, days, arm_delay=0):
        if self.prefix + self.path in self.up.files:
            self.date_move(days)
        images = [self.image(days, "amd64"), self.image(days - arm_delay, "arm64")]
        data = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": images}).encode()
        return self.point(self.offer("manifests", OCI_INDEX, data)["digest"])


class NpmLatest(Name):
    format, package, path, tag = "npm", "lib", "lib", "latest"

    def publish(self, days):
        version = f"1.{len(self.documents)}.0"
        self.documents[version] = date(days)
        self.up.files[f"lib/-/lib-{version}.tgz"] = tarred({"package/package.json": version})
        return self.point(version)

    def point(self, target):
        files = {version: f"lib/-/lib-{version}.tgz" for version in self.documents}
        versions = {version: {"name": "lib", "version": version, "dist": {"tarball": f"{self.up.url}/{path}"}}
                    for version, path in files.items() if path in self.up.files}
        document = {"versions": versions, "time": self.documents, "dist-tags": {self.tag: target}}
        self.up.files["lib"] = json.dumps({"name": "lib", **document}).encode()
        return target

    def resolve(self):
        version = self.get().json()["dist-tags"][self.tag]
        self.get(f"lib/-/lib-{version}.tgz")
        return version


class NpmNext(NpmLatest):
    tag = "next"


class GoLatest(Name):
    format, package, path = "go", "example.test/exp", "example.test/exp/@latest"

    def publish(self, days):
        version = f"v0.0.0-{date(days, '%Y%m%d%H%M%S')}-{len(self.documents):012x}"
        self.documents[version] = json.dumps({"Version": version, "Time": date(days)}).encode()
        self.up.files[f"{self.package}/@v/{version}.info"] = self.documents[version]
        self.up.files[f"{self.package}/@v/{version}.zip"] = zipped(f"{self.package}@{version}/a.go")
        return self.point(version)

    def resolve(self):
        version = self.get().json()["Version"]
        self.get(f"{self.package}/@v/{version}.zip")
        return version


class GoBranch(GoLatest):
    path = "example.test/exp/@v/main.info"


class Snapshot(Name):
    format, package, path = "maven", "org.demo:lib", "org/demo/lib/1.0-SNAPSHOT/maven-metadata.xml"
    stem = "org/demo/lib/1.0-SNAPSHOT/lib-1.0-"

    def publish(self, days):
        stamp, number = date(days, "%Y%m%d.%H%M%S"), len(self.documents) + 1
        build = f"{stamp}-{number}"
        self.up.add(f"{self.stem}{build}.pom", b"<project></project>", days)
        self.up.add(f"{self.stem}{build}.jar", zipped(build), days)
        self.documents[build] = (
            f"<metadata><version>1.0-SNAPSHOT</version><versioning><snapshot><timestamp>{stamp}</timestamp>"
            f"<buildNumber>{number}</buildNumber></snapshot><snapshotVersions><snapshotVersion>"
            f"<extension>jar</extension><value>1.0-{build}</value></snapshotVersion></snapshotVersions>"
            "</versioning></metadata>").encode()
        return self.point(build)

    def resolve(self):
        build = re.search("<value>1.0-(.*?)<", self.get().body.decode())[1]
        for extension in ("pom", "jar"):
            self.get(f"{self.stem}{build}.{extension}")
        return build
