# SPDX-License-Identifier: Apache-2.0
"""A multi-platform tag at a mock upstream, and clients that pull one platform each. Images are numbered from
0, and time passes by shortening the cooldown."""
import json

from moving_names import ImageTag, date
from oci import OCI_INDEX, OCI_MANIFEST, manifest, sha
from pantera import figure_of, wait_until

USED = ("amd64", "arm64")
UNUSED = ("arm", "386", "ppc64le", "s390x")
PLATFORMS = (*USED, *UNUSED)


def age(number):
    """In days."""
    return 300 - 8 * number


class PlatformTag(ImageTag):
    def __init__(self, bench, up=None):
        super().__init__(bench, up)
        self.images, self.headers = [], {}

    def platform(self, machine, layers, days):
        platform = {"architecture": machine, "os": "linux"}
        config = json.dumps({"created": date(days), "author": self.proxy, **platform}).encode()
        layer = self.offer("blobs", "application/vnd.oci.image.layer.v1.tar", f"{machine} {layers}".encode())
        data = manifest(self.offer("blobs", "application/vnd.oci.image.config.v1+json", config), [layer])
        return self.offer("manifests", OCI_MANIFEST, data) | {"platform": platform}

    def push(self, layers, late=UNUSED, delay=1.5):
        """Images with the same `layers` differ only in their configuration. `delay` is in days."""
        days = age(len(self.images))
        parts = [self.platform(name, layers, days - delay if name in late else days) for name in PLATFORMS]
        data = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": parts}).encode()
        self.images.append(self.point(self.offer("manifests", OCI_INDEX, data)["digest"]))
        for path, content in self.up.files.items():
            self.up.headers[path] = {"Docker-Content-Digest": sha(content)}
        if len(self.images) > 1:
            self.date_move(days)

    def allow(self, number, since=4):
        """The image's first platform left the cooldown `since` days ago."""
        self.cooldown(age(number) - since)

    def unblock(self, number):
        self.bench.admin.must("POST", f"/repositories/{self.proxy}/cooldown/unblock",
                              {"artifact": self.package, "version": self.images[number]})

    def block_layer(self, machine, layers):
        self.bench.block(digest=sha(f"{machine} {layers}".encode()))

    def withdraw(self, number):
        self.remove(self.images[number])
        for part in json.loads(self.documents[self.images[number]])["manifests"]:
            self.remove(part["digest"])

    def set_down(self, is_down):
        """A 5xx would pause the remote beyond the outage."""
        self.up.every = self.up.status(409) if is_down else None

    def fetch(self, path):
        answer = self.bench.admin.repo("GET", self.url(f"a/web/{path}"), headers=self.headers)
        return answer if answer.status == 200 else None

    def pull(self, machine):
        """The image's number, or None if the pull fails."""
        index = self.fetch("manifests/1")
        part = index and index.json()["manifests"][PLATFORMS.index(machine)]
        image = part and self.fetch(f"manifests/{part['digest']}")
        if not image:
            return None
        blobs = image.json()["config"], *image.json()["layers"]
        if not all(self.fetch(f"blobs/{blob['digest']}") for blob in blobs):
            return None
        wait_until("the copies", lambda: not figure_of(self.bench.admin, "pantera_proxy_flights"))
        return self.images.index(sha(index.body))

    def advance(self, *machines):
        """Pushes an image that has left the cooldown, and pulls it."""
        number = len(self.images)
        self.push(number)
        self.allow(number)
        assert [self.pull(machine) for machine in machines] == [number] * len(machines)

    def manifest_downloads(self):
        return sum(method == "GET" and "/manifests/" in path for method, path, _ in self.up.log)
