# SPDX-License-Identifier: Apache-2.0
"""What real firewalls, registries, buckets and company proxies do, imitated on loopback."""
import base64
import gzip
import io
import json
import os
import select
import socket
import zipfile
from contextlib import ExitStack, closing

import pytest

from command_line import UNAVAILABLE, Cli
from format_bench import tarred
from pantera import certificates, wait_until
from slow_bucket import SlowBucket
from upstream import Handler, Upstream

HTML = {"Content-Type": "text/html; charset=utf-8"}
PAGE = b"<!DOCTYPE html><html><body>Sign in</body></html>"
ROBOT = {"username": "robot", "password": "long secret"}


@pytest.fixture(name="serve")
def serve_fixture():
    with ExitStack() as stack:
        yield lambda **keys: stack.enter_context(closing(Upstream(**keys)))


def zipped(files):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for name, data in files.items():
            archive.writestr(name, data)
    return out.getvalue()


def file_proxy(bench, **remote):
    return bench.repository("file-proxy", remotes=[{"url": bench.up.url, **remote}])


def authorizations(server):
    return {headers.get("Authorization") for _, _, headers in server.log} - {None}


# --- answers that are not the file ---

@pytest.mark.parametrize("status, body", [
    (202, b""), (201, b"made"), (204, b""), (200, b""), (200, b"<!-- notice -->\r\n" + PAGE),
    (200, b"\xef\xbb\xbf<?xml version='1.0'?>" + PAGE), (200, b"<script>go()</script>"), (200, b"<!-- long")])
def test_a_firewalls_answer_is_not_kept(bench, status, body):
    proxy, path = bench.proxy("maven"), "g/a/1/a-1.jar"
    bench.up.every = lambda h: h.answer(status, body, HTML)
    bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.every, bench.up.files[path] = None, zipped({})
    assert bench.admin.get(f"/{proxy}/{path}").body == zipped({})


@pytest.mark.parametrize("kind", ["maven", "file"])
def test_a_notice_of_any_type_is_not_kept_as_an_archive(bench, kind):
    proxy = bench.proxy(kind)
    for n, body in enumerate((b"", PAGE, b"Denied<br>", b'{"error": "blocked"}', "<p>".encode("utf-16"))):
        bench.up.files[f"g/a/{n}/a-{n}.jar"] = body
        bench.admin.get(f"/{proxy}/g/a/{n}/a-{n}.jar", 502)


@pytest.mark.parametrize("kind, path, data", [
    ("maven", "g/a/1/a-1.jar", b"#!/bin/sh\nexec java -jar $0\n"),
    ("maven", "g/a/1/a-1.pom", b"\xef\xbb\xbf<!-- A library -->\n<project/>"),
    ("maven", "g/a/1/a-1.module", b'{"formatVersion": "1.1"}'),
    ("go", "a.example/b/@v/v1.0.0.zip", zipped({"a": "b"})),
    ("go", "a.example/b/@v/v1.0.0.mod", b"// Deprecated: old\nmodule a.example/b\n"),
    ("go", "a.example/b/@v/v1.0.0.info", b'{"Version":"v1.0.0","Time":"2020-01-01T00:00:00Z"}'),
], ids=["jar", "pom", "module", "zip", "mod", "info"])
def test_a_notice_does_not_outlast_the_outage(bench, kind, path, data):
    proxy = bench.proxy(kind)
    bench.up.headers[path] = {"Content-Type": "text/plain"}
    for notice in (b"Service is in maintenance\n", b"OK", b'{"status": "error"}', b"<p>Blocked</p>", PAGE):
        bench.up.files[path] = notice
        bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.files[path] = data
    assert bench.admin.get(f"/{proxy}/{path}").body == data


def test_a_pom_is_not_kept_wherever_it_is_cut(bench):
    proxy, path = bench.proxy("maven"), "g/a/1/a-1.pom"
    pom = b"<project><modelVersion>4</modelVersion><project.name>a</project.name><model>b</model></project\n>"
    for end in (b"</modelVersion>", b"</project.name>", b"</model>", b"</project\n"):
        bench.up.files[path] = pom[:pom.index(end) + len(end)]
        bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.files[path] = pom
    assert bench.admin.get(f"/{proxy}/{path}").body == pom


def test_a_pom_that_is_called_html_is_kept(bench):
    path, pom = "g/a/1/a-1.pom", b"<?xml version='1.0'?><!-- <html> --><project/>"
    bench.up.files[path], bench.up.headers[path] = pom, HTML
    assert bench.admin.get(f"/{bench.proxy('maven')}/{path}").body == pom


# --- tokens ---

def demand_tokens(server):
    def answer(h):
        if h.headers["Authorization"] == "Bearer T":
            h.answer(200, b"content")
        else:
            h.answer(401, b"", {"WWW-Authenticate": f'Bearer realm="{server.url}/token"'})
    server.every = answer
    server.faults["token"] = lambda h: h.answer(200, b'{"token": "T"}')


@pytest.mark.parametrize("credentials", [{}, ROBOT, {"token": "ours"}])
def test_a_registry_behind_a_redirect_gets_only_its_anonymous_token(bench, serve, credentials):
    real = serve()
    demand_tokens(real)
    bench.up.every = lambda h: h.answer(307, b"", {"Location": real.url + h.path})
    proxy = file_proxy(bench, **credentials)
    assert [bench.admin.get(f"/{proxy}/{name}").body for name in "ab"] == [b"content"] * 2
    assert authorizations(real) == {"Bearer T"} and real.count("token") == 1
    assert "Bearer T" not in authorizations(bench.up)


def test_a_token_service_can_redirect_and_the_password_stays(bench, serve):
    demand_tokens(bench.up)
    moved = serve()
    moved.files["token"] = b'{"token": "T"}'
    bench.up.faults["token?account=robot"] = Upstream.redirect("/near")
    bench.up.faults["near"] = Upstream.redirect(f"{moved.url}/token")
    assert bench.admin.get(f"/{file_proxy(bench, **ROBOT)}/a").body == b"content"
    assert all("Authorization" in headers for _, path, headers in bench.up.log if path == "near")
    assert not authorizations(moved)


@pytest.mark.parametrize("status", [429, 503])
def test_a_token_service_gets_its_pause(bench, status):
    demand_tokens(bench.up)
    bench.up.faults["token"] = Upstream.status(status, {"Retry-After": "600"})
    proxy = file_proxy(bench, url=f"{bench.up.url}/paused")
    for name in "abc":
        bench.admin.get(f"/{proxy}/{name}", 503)
    assert bench.up.count("token") == 1


def test_the_log_has_the_reason_of_a_refusal_once(bench):
    refusal = json.dumps({"errors": [{"message": "long secret has expired"}]}).encode()
    bench.up.every = lambda h: h.answer(403, refusal)
    proxy = file_proxy(bench, **ROBOT)
    for name in "ab":
        bench.admin.get(f"/{proxy}/{name}", 403)
    wait_until("the warning", lambda: b"has expired" in bench.node.log())
    assert bench.node.log().count(b"*** has expired") == 1


# --- values of other systems ---

def test_a_long_key_file_is_a_password(bench):
    key = json.dumps({"type": "service_account", "private_key": "k" * 9000}, indent=2) + "\n"
    bench.admin.get(f"/{file_proxy(bench, username='_json_key', password=key)}/a", 404)
    assert authorizations(bench.up) == {"Basic " + base64.b64encode(f"_json_key:{key}".encode()).decode()}


def test_upload_ids_and_etags_have_any_length(bench):
    with closing(SlowBucket()) as bucket:
        bucket.upload_id, bucket.etag_start = "Ab-9+/=" * 490, "e" * 500
        bench.admin.must("PUT", "/storages/r2", bucket.storage() | {"multipart": {"part-size": 5 << 20}})
        bench.admin.put_repo("in-r2", "r2")
        data = os.urandom(6 << 20)
        bench.admin.put("/in-r2/a", data)
        assert data in bucket.objects.values()


# --- checksums of archives ---

def test_an_archive_with_a_wrong_crc_is_refused(bench):
    def upload(name, data):
        fields = {":action": "file_upload", "name": "a", "version": "1"}
        head = '--cut\r\nContent-Disposition: form-data; name="%s"%s\r\n\r\n'
        form = "".join(head % (key, "") + value + "\r\n" for key, value in fields.items())
        body = (form + head % ("content", f'; filename="{name}"')).encode() + data + b"\r\n--cut--\r\n"
        return bench.admin.repo("POST", f"/{bench.repository('pypi')}/", body,
                                {"Content-Type": "multipart/form-data; boundary=cut"}).status

    metadata = "Metadata-Version: 2.1\nName: a\nVersion: 1\nSummary: right\n"
    sdist = tarred({"a-1/PKG-INFO": metadata, "a-1/data": os.urandom(100000).hex()})
    tar = gzip.decompress(sdist)
    for good in (sdist, sdist + bytes(1), sdist + b"rest", gzip.compress(tar[:9]) + gzip.compress(tar[9:])):
        assert upload("a-1.tar.gz", good) < 300
    assert upload("a-1.tar.gz", sdist[:-8] + bytes([sdist[-8] ^ 1]) + sdist[-7:]) == 400
    wheel = zipped({"a-1.dist-info/METADATA": metadata})
    assert upload("a-1-py3-none-any.whl", wheel) < 300
    assert upload("a-1-py3-none-any.whl", wheel.replace(b"right", b"wrong")) == 400


# --- the command line ---

class Tunnel(Handler):
    def do_CONNECT(self):
        self.close_connection = True
        self.server.upstream.log.append(("CONNECT", self.path, {}))
        with socket.create_connection(("127.0.0.1", int(self.path.rsplit(":", 1)[1]))) as far:
            self.wfile.write(b"HTTP/1.1 200 Connection established\r\n\r\n")
            other = {far: self.connection, self.connection: far}
            while data := (ready := select.select(other, [], [])[0][0]).recv(65536):
                other[ready].sendall(data)


def test_the_command_line_downloads_by_the_same_rules(bench, serve, tmp_path):
    folder = certificates("untidy", 1).name
    near, far = (serve(cert=(f"{folder}/node-1.pem", f"{folder}/node-1.key")) for _ in range(2))
    company = serve()
    company.server.RequestHandlerClass = Tunnel
    record = {"id": "MAL-1", "affected": [{"package": {"ecosystem": "npm", "name": "a"}, "versions": ["1"]}]}
    answers = [(202, b""), (429, b"", {"Retry-After": "1"}), (200, zipped({"a.json": json.dumps(record)}))]
    near.every, far.every = Upstream.redirect(f"{far.url}/all.zip"), lambda h: h.answer(*answers.pop(0))
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    cli.variables = {"https_proxy": company.url, "SSL_CERT_FILE": f"{folder}/ca.pem",
                     **dict.fromkeys(("http_proxy", "no_proxy", "NO_PROXY"), "")}
    cli("block", "import", f"{near.url}/all.zip", code=UNAVAILABLE)
    assert "202 instead of the file" in cli.err
    cli("block", "import", f"{near.url}/all.zip")
    assert not answers and company.count(f"127.0.0.1:{far.port}")
