# SPDX-License-Identifier: Apache-2.0
"""An upload that is too large learns the limit, in every format."""
import http.client
import os
import re

import pytest

from drivers import FORMATS
from helm_kit import chart
from pantera import Node, import_file
from places import Place

KINDS = {kind.name: kind for kind in FORMATS}
HUGE = 1 << 36


@pytest.fixture(scope="module", name="site")
def _site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("limits")
    node = Node(str(folder / "node")).start()
    yield Place([node], folder)
    assert node.stop() == 0


def send(site, method, path, headers, body=None):
    """Without a body, only announces a huge one. A body is sent in one chunk."""
    connection = http.client.HTTPConnection("127.0.0.1", site.nodes[0].port, timeout=30)
    headers = {**(headers or {}), "Authorization": site.admin.clients[0].authorization}
    if body is None:
        connection.request(method, path, headers=headers | {"Content-Length": str(HUGE)})
    else:
        connection.request(method, path, iter([body]), headers)
    response = connection.getresponse()
    answer = response.status, response.read().decode(errors="replace")
    connection.close()
    return answer


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_an_announced_size_is_rejected_with_the_limit(site, kind):
    repo = site.repository(kind, **{"content-length-max": 1000000})
    must_arrive = kind.name in ("npm", "pypi")  # Their bodies have no limit, only the file inside has one.
    content = os.urandom(1100000).hex() if must_arrive else "x"
    method, path, body, headers = kind.requests(site.admin, repo, kind.packages[0], "1.0.0", content)[-1]
    status, text = send(site, method, path, headers, body if must_arrive else None)
    assert status == 413 and re.search(r"\d{4} bytes", text), text


@pytest.mark.parametrize("name, path, limit", [("maven", "org/a/lib/maven-metadata.xml", 8 << 20),
                                               ("go", "example.com/lib/@v/v1.0.0.mod", 1 << 20)])
def test_a_document_is_rejected_with_its_limit(site, name, path, limit):
    status, text = send(site, "PUT", f"/{site.repository(KINDS[name])}/{path}", None)
    assert status == 413 and f"{limit} bytes" in text, text


def test_a_chunked_upload_is_rejected_with_the_limit(site):
    repo = site.repository(KINDS["file"], **{"content-length-max": 1000})
    status, text = send(site, "PUT", f"/{repo}/large", None, bytes(2000))
    assert status == 413 and "1000 bytes" in text, text


@pytest.mark.parametrize("files, limit", [({f"templates/{n}": "" for n in range(20001)}, "20000 entries"),
                                          ({"zeros": "0" * (20 << 20)}, "200 times")],
                         ids=["members", "ratio"])
def test_the_limits_apply_to_the_whole_chart(site, files, limit):
    repo, data = site.repository(KINDS["helm"]), chart("lib", "1.0.0", files=files)
    response = site.admin.repo("PUT", f"/{repo}/lib-1.0.0.tgz", data)
    assert response.status == 413 and limit.encode() in response.body, response
    import_file(site.admin, "helm", f"{repo}/charts/lib-1.0.0.tgz", data)
    assert KINDS["helm"].versions(site.admin, repo, "lib") == {"1.0.0"}
