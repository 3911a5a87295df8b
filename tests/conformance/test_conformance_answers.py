# SPDX-License-Identifier: Apache-2.0
"""After each kind of block, every kind of request for the file is refused, wherever the file is."""
import contextlib
import hashlib

import pytest

from drivers import FORMATS
from large_files import MIB, Download
from large_packages import Heading, LargeRelay, content_of, download_large

DEFAULT_CONDITION = "one node"
USUAL = ("file", "npm", "huggingface")
KINDS = [kind if kind.name in USUAL else pytest.param(kind, marks=pytest.mark.long) for kind in FORMATS]


class SteadyRelay(LargeRelay):
    """It repeats its first answers, because the blocks also hold for the repository behind it."""

    def __init__(self, place, data):
        super().__init__(place, data)
        self.first_answers = {}

    def ask(self, request):
        if request.path not in self.first_answers:
            self.first_answers[request.path] = super().ask(request)
        return self.first_answers[request.path]


def assert_all_refused(admin, path, file, blocks):
    requests = [("GET", {}), ("HEAD", {}), ("GET", {"Range": "bytes=5-9"}),
                ("GET", {"If-None-Match": f'"{file.headers["X-Checksum-Sha256"]}"'}),
                ("GET", {"If-Modified-Since": file.headers["Last-Modified"]})]
    for keys in blocks:
        block = admin.must("POST", "/blocks", {"reason": "steals tokens", **keys})
        try:
            for method, headers in requests:
                assert admin.repo(method, path, None, headers).status == 403, (keys, method, headers)
        finally:
            admin.must("DELETE", f"/blocks/{block['id']}")


@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_all_answers_obey_a_block(place, kind):
    admin, hosted, package = place.admin, place.repository(kind), kind.packages[0]
    assert kind.publish(admin, hosted, package, "1.0.0", content_of(kind)).status < 300
    data, name = download_large(kind, admin, hosted, package).body, kind.proxied(hosted, package)
    with contextlib.closing(SteadyRelay(place, data)) as relay:
        digest = relay.file.headers["X-Checksum-Sha256"] = hashlib.sha256(data).hexdigest()
        remote = relay.remote(kind, hosted)
        group = place.repository(kind, "-group", members=[place.proxy_of(kind, [remote])])
        if kind.has_index:
            kind.versions(admin, group, name)
        heading = Heading(admin.clients[0])
        assert download_large(kind, heading, group, name).status == 200
        blocks = [{"digest": f"sha256:{digest}"}, {"upstream": remote["url"]}]
        if kind.name != "docker":  # Images share their layers.
            blocks.append(kind.blocked(name, "1.0.0"))

        assert_all_refused(admin, heading.path, relay.file, blocks)  # absent
        download = Download(admin.clients[0], heading.path).read(MIB // 4)
        assert_all_refused(admin, heading.path, relay.file, blocks)  # arriving
        relay.file.allow()
        assert download.finish() == data == admin.repo("GET", heading.path).body
        assert_all_refused(admin, heading.path, relay.file, blocks)  # stored

        exact = admin.repo("HEAD", heading.path).headers["Last-Modified"]
        later = 304 if kind.name == "docker" else 200  # The URL of a layer names its bytes.
        for date, status in ((exact, 304), ("Fri, 01 Jan 2100 00:00:00 GMT", later)):
            assert admin.repo("GET", heading.path, None, {"If-Modified-Since": date}).status == status
