# SPDX-License-Identifier: Apache-2.0
"""Half an answer with a fitting length replaces no index, and does not stay as a package's file."""

import contextlib
import http.client
import io
import zipfile

import pytest

from conditions import CONDITIONS, KINDS
from drivers import FORMATS
from relays import Relay
from upstream import Upstream

pytestmark = pytest.mark.long


@pytest.fixture(name="place", scope="module")
def _place(tmp_path_factory):
    with CONDITIONS["one node"].place(tmp_path_factory.mktemp("cuts")) as running:
        yield running


def chunked(data, step):
    def send(request):
        request.send_response(200)
        request.send_header("Transfer-Encoding", "chunked")
        request.send_header("Connection", "close")
        request.end_headers()
        for piece in [data[at:at + step] for at in range(0, len(data), step)] + [b""]:
            request.wfile.write(b"%x\r\n%s\r\n" % (len(piece), piece))
    return send


def cut_structured_text(answer):
    if answer.body.startswith((b"{", b"[", b"<?xml", b"-----BEGIN PGP SIGNED")):
        answer.body = answer.body[:len(answer.body) * 2 // 3]


@pytest.mark.parametrize("fault", ["cut", "empty"])
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_index], ids=str)
def test_the_index_stays(place, kind, fault):
    hosted = place.repository(kind)
    assert kind.publish(place.admin, hosted, kind.packages[0], "1.0.0").status < 300
    name = kind.proxied(hosted, kind.packages[0])
    with contextlib.closing(Relay(place)) as relay:
        proxy = place.proxy_of(kind, [relay.remote(kind, hosted)])
        assert "1.0.0" in kind.versions(place.admin, proxy, name)
        if fault == "cut":
            relay.change = cut_structured_text
        else:
            relay.every = chunked(b"", 1)
        is_valid = (kind.name, fault) == ("go", "empty")  # a module without tags
        assert ("1.0.0" in kind.versions(place.admin, proxy, name)) != is_valid


def zipped(content, comment=b""):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        archive.writestr("a", content)
        archive.comment = comment
    return out.getvalue()


@pytest.mark.parametrize("kind, path, data", [
    ("go", "a.example/b/@v/v1.0.0.zip", zipped(b"text")),
    ("maven", "g/a/1/a-1.jar", zipped(zipped(b"inner") + b"P" * 200000, b"c" * 65535)),
    ("maven", "g/a/1/a-1.pom", b"<!-- A library --><project><name>a library</name></project >\n<!-- end -->"),
    ("maven", "g/a/1/a-1.module", rb'{"formatVersion": "1.1", "a": ["{\"[", "\\"]}'),
], ids=["zip", "jar", "pom", "module"])
def test_half_a_file_does_not_outlast_the_outage(place, kind, path, data):
    admin = place.nodes[0].admin()
    with contextlib.closing(Upstream()) as up:
        proxy = place.proxy_of(KINDS[kind], [{"url": up.url}])
        up.files[path] = data[:len(data) // 2]
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):  # if the answer has begun
            admin.get(f"/{proxy}/{path}", 502)
        up.faults[path] = chunked(data, len(data) - 20)  # This splits the last mark of the zip and the POM.
        assert admin.get(f"/{proxy}/{path}").body == data
