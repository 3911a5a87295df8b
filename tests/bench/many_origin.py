# SPDX-License-Identifier: Apache-2.0
"""An upstream with any number of old packages in four formats. It makes each answer from its path."""
import base64
import gzip
import hashlib
import json
import os
import re

from origin import Connection

VERSIONS, RELEASED = [f"1.{n}.0" for n in range(100)], "2024-01-01T00:00:00.000Z"
FILLER = os.urandom(16384)
MANIFEST = "application/vnd.oci.image.manifest.v1+json"
DEPENDENCIES = {f"dependency-{n}": f"^1.{n}.0" for n in range(12)}


def digest(data):
    return "sha256:" + hashlib.sha256(data).hexdigest()


def content(name):
    return b"PK" + name.encode() + FILLER


def packed(value, content_type):
    body = gzip.compress(json.dumps(value).encode(), 6)
    return body, f"Content-Type: {content_type}\r\nContent-Encoding: gzip"


def npm_document(name):
    def manifest(version):
        integrity = base64.b64encode(hashlib.sha512((name + version).encode()).digest()).decode()
        return {"name": name, "version": version, "description": "A package for measuring. " * 8,
                "dependencies": DEPENDENCIES,
                "dist": {"tarball": f"http://127.0.0.1/{name}/-/{name}-{version}.tgz",
                         "integrity": "sha512-" + integrity}}

    return packed({"name": name, "dist-tags": {"latest": VERSIONS[-1]},
                   "versions": {version: manifest(version) for version in VERSIONS},
                   "time": dict.fromkeys(VERSIONS, RELEASED)}, "application/json")


def pypi_page(name):
    wheels = [f"{name}-{version}-py3-none-any.whl" for version in VERSIONS]
    files = [{"filename": wheel, "url": f"http://127.0.0.1/files/{wheel}", "size": len(FILLER),
              "hashes": {"sha256": hashlib.sha256(wheel.encode()).hexdigest()}, "upload-time": RELEASED}
             for wheel in wheels]
    return packed({"meta": {"api-version": "1.1"}, "name": name, "versions": VERSIONS, "files": files},
                  "application/vnd.pypi.simple.v1+json")


def image_config(name):
    return json.dumps({"created": RELEASED, "author": name}).encode()


def image_manifest(name):
    def part(kind, data):
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest(data), "size": len(data)}

    body = json.dumps({"schemaVersion": 2, "mediaType": MANIFEST,
                       "layers": [part("layer.v1.tar", content(name))],
                       "config": part("config.v1+json", image_config(name))}).encode()
    return body, f"Content-Type: {MANIFEST}\r\nDocker-Content-Digest: {digest(body)}"


def pom(name):
    return (f"<project><groupId>org.example</groupId><artifactId>{name}</artifactId><version>1.0</version>"
            f"<description>{'words ' * 400}</description></project>").encode()


def maven_metadata(name):
    return (f"<metadata><groupId>org.example</groupId><artifactId>{name}</artifactId><versioning>"
            "<versions><version>1.0</version></versions></versioning></metadata>").encode()


def plain(body):
    return body, "Content-Type: application/octet-stream"


def image_blob(name, wanted):
    return plain(image_config(name) if digest(image_config(name)) == wanted else content(name))


ROUTES = {
    r"/org/(.*\.jar)": lambda path: plain(content(path)),
    r"/org/(.*\.jar)\.sha1": lambda path: plain(hashlib.sha1(content(path)).hexdigest().encode()),
    r"/org/example/(\w+)/.*\.pom": lambda name: plain(pom(name)),
    r"/org/example/(\w+)/.*\.pom\.sha1": lambda name: plain(hashlib.sha1(pom(name)).hexdigest().encode()),
    r"/org/example/(\w+)/maven-metadata\.xml": lambda name: plain(maven_metadata(name)),
    r"/(p\d+)": npm_document,
    r"/simple/(p\d+)/": pypi_page,
    r"/v2/(.*)/manifests/.*": image_manifest,
    r"/v2/(.*)/blobs/(.*)": image_blob,
}


class Registry(Connection):
    def data_received(self, data):
        *requests, self.received = (self.received + data).split(b"\r\n\r\n")
        for request in requests:
            self.transport.write(self.response(*request.decode().split(" ")[:2]))

    @staticmethod
    def response(method, path):
        for pattern, make in ROUTES.items():
            if found := re.fullmatch(pattern, path):
                body, headers = make(*found.groups())
                head = (f"HTTP/1.1 200 OK\r\n{headers}\r\nContent-Length: {len(body)}\r\n"
                        "Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT\r\n\r\n")
                return head.encode() + (b"" if method == "HEAD" else body)
        return b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n"
