# SPDX-License-Identifier: Apache-2.0
"""Errors and logs never repeat the password of an outbound proxy or of a URL."""
import base64

import pytest

from command_line import USAGE, Cli
from slow_bucket import SlowBucket
from upstream import Handler, Upstream

SECRET = "Winter2027"


class WritableHandler(Handler):
    do_PUT = Handler.do_POST


@pytest.fixture
def server():
    made = Upstream()
    yield made
    made.close()


def fetch_through(make_node, proxy, server):
    """The upstream and the proxy are the same server, which sees whole URLs when it is used as the proxy."""
    node = make_node(env={"http_proxy": proxy, "no_proxy": "", "NO_PROXY": ""})
    admin = node.admin()
    admin.must("PUT", "/repositories/mirror",
               {"repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": server.url}]}})
    server.files[f"{server.url}/a"] = server.files["a"] = b"a"
    return admin, admin.repo("GET", "/mirror/a")


@pytest.mark.parametrize("scheme, written, meant", [
    ("http://", f"{SECRET}#a/b?c@d e", None), ("", f"12/{SECRET}", None),
    ("http://", f"{SECRET}%23", f"{SECRET}#")])
def test_a_proxy_password_needs_no_encoding(make_node, server, scheme, written, meant):
    admin, r = fetch_through(make_node, f"{scheme}user:{written}@127.0.0.1:{server.port}", server)
    assert r.status == 200, r
    sent = base64.b64decode(server.log[-1][2]["Proxy-Authorization"].removeprefix("Basic "))
    assert sent.decode() == f"user:{meant or written}" and SECRET.encode() not in admin.node.log()


@pytest.mark.parametrize("proxy", [f"127.0.0.1:1:user:{SECRET}", f"htp://user:{SECRET}@127.0.0.1:1"])
def test_an_invalid_proxy_is_neither_quoted_nor_bypassed(make_node, server, proxy):
    admin, r = fetch_through(make_node, proxy, server)
    assert r.status == 502 and b"http_proxy" in r.body and not server.log, r
    bucket = SlowBucket()
    warnings = admin.must("PUT", "/storages/bucket", bucket.storage())["warnings"]
    bucket.close()
    log = admin.node.log().decode()
    assert "http_proxy is not a valid proxy URL" in log and SECRET not in f"{r.body} {warnings} {log}"


def test_credentials_in_the_message_of_another_server_are_masked(make_node, server):
    message = f"see ftp://me:{SECRET}/x@mirror/a, https://{SECRET}@mirror or http://mirror:81/@scope"
    message = f"http://me:12/{SECRET}@a/ http://me:/{SECRET}@b {message}"
    error = f"<Error><Code>No</Code><Message>{message}</Message></Error>".encode()
    server.every = lambda h: h.answer(403, error)
    server.server.RequestHandlerClass = WritableHandler
    admin = make_node().admin()
    storage = {"type": "s3", "bucket": "bucket", "endpoint": server.url,
               "credentials": {"type": "basic", "accessKeyId": "id", "secretAccessKey": "secret"}}
    (warning,) = admin.must("PUT", "/storages/bucket", storage)["warnings"]
    assert "http://***@a/ http://***@b see" in warning
    assert warning.endswith("see ftp://***@mirror/a, https://***@mirror or http://mirror:81/@scope")
    admin.put_repo("files", "bucket")
    assert admin.repo("PUT", "/files/a", b"a").status == 503
    log = admin.node.log()
    assert b"ftp://***@mirror" in log and SECRET.encode() not in log


def test_a_password_that_begins_like_a_port_is_recognized(make_node, server):
    """Both readings of each URL lead to the test's own server."""
    admin, host = make_node().admin(), server.url.removeprefix("http://")

    def put(path):
        repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": server.url + path}]}
        return admin.api("PUT", "/repositories/mirror", {"repo": repo})

    for path in f"/{SECRET}@{host}/", f"/a/{SECRET}@{host}":
        r = put(path)
        assert r.status < 300 and b"%40" in r.body and SECRET.encode() not in r.body, r
    for path in "/@scope/name", "/npm/lib@1.2.3/", "/lib@v1.2.3", "/ann%40team/":
        r = put(path)
        assert r.status < 300 and b"%40" not in r.body.replace(path.encode(), b""), r
    assert SECRET.encode() not in admin.api("GET", "/audit").body + admin.node.log()


def test_a_mistake_in_a_json_file_is_not_quoted(make_node, tmp_path):
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{make_node().api_port}").login()
    for text in '{"key": SEKRET}', '{"key": "SEKRET\\q"}', '{"key" "SEKRET"}', '{"key": "SEKRET':
        cli("storage", "put", "default", "--file", "-", stdin=text, code=USAGE)
        assert ":1:" in cli.err and "SEKRET" not in cli.err
