# SPDX-License-Identifier: Apache-2.0
"""Proxies of ECR and CodeArtifact, against mocks. curl itself resolves names below .localhost to loopback."""
import base64
import hashlib
import hmac
import json
import re
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

import pytest

from command_line import Cli
from pantera import wait_until
from upstream import Upstream

HOSTS = {"ecr": "123456789012.dkr.ecr.eu-west-1.localhost",
         "codeartifact": "my-corp-123456789012.d.codeartifact.eu-west-1.localhost"}
PATHS = {"ecr": "/", "codeartifact": "/v1/authorization-token?domain=my-corp&domain-owner=123456789012"}
both = pytest.mark.parametrize("aws", HOSTS, indirect=True)


def is_signed(h, body, service):
    names = re.search("SignedHeaders=([^,]+)", h.headers["Authorization"])[1]
    path, _, query = h.path.partition("?")
    lines = [f"{name}:{h.headers[name]}" for name in names.split(";")]
    canonical = "\n".join(["POST", path, query, *lines, "", names, hashlib.sha256(body).hexdigest()])
    date = h.headers["x-amz-date"]
    scope = [date[:8], "eu-west-1", service, "aws4_request"]
    text = ["AWS4-HMAC-SHA256", date, "/".join(scope), hashlib.sha256(canonical.encode()).hexdigest()]
    key = b"AWS4secret"
    for part in (*scope, "\n".join(text)):
        key = hmac.digest(key, part.encode(), "sha256")
    return h.headers["Authorization"].endswith(key.hex()) and h.headers["x-amz-security-token"] == "session"


class Aws:
    """The API of a service, its registry, another server, and a node with the proxy "p"."""

    def __init__(self, service, make_node):
        self.service, self.make_node, self.valid, self.seconds = service, make_node, [], 43200
        self.api, self.registry, self.other = Upstream(), Upstream(), Upstream()
        self.api.every, self.registry.every = self.give_token, self.give_file
        self.url = f"http://{HOSTS[service]}:{self.registry.port}"

    def give_token(self, h):
        assert h.path == PATHS[self.service] and is_signed(h, self.api.bodies[-1], self.service)
        token, end = uuid.uuid4().hex * 200, time.time() + self.seconds
        self.valid.append(base64.b64encode(f"aws:{token}".encode()).decode())
        answer = {"authorizationToken": token, "expiration": end}
        if self.service == "ecr":
            assert h.headers["x-amz-target"] == "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken"
            answer = {"authorizationData": [{"authorizationToken": self.valid[-1], "expiresAt": end}]}
        h.answer(200, json.dumps(answer).encode())

    def give_file(self, h):
        token = h.headers.get("Authorization", "").removeprefix("Basic ")
        h.answer(200 if token in self.valid else 403, b"x")

    def start(self, **env):
        self.node = self.make_node({"workers": 1, "http_client": {"aws_upstreams": [self.url]}}, {
            "AWS_ACCESS_KEY_ID": "mock", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_SESSION_TOKEN": "session",
            "AWS_ENDPOINT_URL_ECR": self.api.url, "AWS_ENDPOINT_URL_CODEARTIFACT": self.api.url,
            "AWS_EC2_METADATA_DISABLED": "true", "no_proxy": "*", **env})
        self.admin = self.node.admin()
        assert self.save("?probe=false").status < 300

    def save(self, query="", **remote):
        remotes = [{"url": self.url, "aws": True, **remote}]
        return self.admin.api("PUT", f"/repositories/p{query}",
                              {"repo": {"type": "file-proxy", "storage": "default", "remotes": remotes}})

    def miss(self, _=None):
        return self.admin.at(self.node).repo("GET", f"/p/{uuid.uuid4()}").status

    def close(self):
        for server in (self.api, self.registry, self.other):
            server.close()


@pytest.fixture(name="aws")
def aws_fixture(request, make_node):
    with closing(Aws(getattr(request, "param", "ecr"), make_node)) as aws:
        yield aws


@both
def test_requests_share_a_token_and_a_refused_one_is_replaced_once(aws):
    aws.start()
    for tokens, status in ((1, 200), (2, 200), (2, 403)):
        with ThreadPoolExecutor(8) as pool:
            assert set(pool.map(aws.miss, range(8))) == {status}
        assert aws.api.count() == tokens
        aws.valid.clear()


@both
def test_a_token_is_renewed_without_a_refusal(aws):
    aws.seconds = 1
    aws.start()
    statuses = set()
    wait_until("a second token", lambda: statuses.add(aws.miss()) or len(aws.valid) > 1, pause=0.1)
    assert statuses == {200}


def test_only_listed_registries_get_a_token(aws):
    aws.start()
    aws.other.files["a"] = b"x"
    aws.registry.every = Upstream.redirect(f"{aws.other.url}/a")
    assert aws.miss() == 200
    aws.registry.every = Upstream.status(401, {"WWW-Authenticate": f'Bearer realm="{aws.other.url}/a"'})
    assert aws.miss() == 403
    before = aws.registry.count()
    for url in (aws.other.url, f"http://{HOSTS['ecr']}:{aws.other.port}", aws.url.replace("//1", "//9")):
        assert "aws_upstreams" in aws.save(url=url).json()["warnings"][0]
        assert aws.miss() == 403
    assert aws.registry.count() == before
    assert ["Authorization" in headers for _, _, headers in aws.other.log] == [False]
    for key in ("auth_host", "username", "token"):
        assert aws.save(**{key: "localhost"}).status == 400


@pytest.mark.parametrize("error, status", [("AccessDeniedException", 403), ("ThrottlingException", 503)])
def test_only_the_log_has_the_reason_of_aws(aws, error, status):
    refusal = json.dumps({"__type": error, "message": "role/ours may not"}).encode()
    aws.api.every = lambda h: h.answer(400, refusal, {"Retry-After": "600"})
    aws.start()
    assert b"role/ours" not in aws.admin.get("/p/a", status).body
    assert (aws.miss(), aws.api.count(), aws.registry.count()) == (status, 1, 0)
    wait_until("the warning", lambda: b"role/ours" in aws.node.log())


def test_the_containers_agent_is_asked_without_the_companys_proxy(aws):
    keys = {"AccessKeyId": "mock", "SecretAccessKey": "secret", "Token": "session"}
    aws.other.files["keys"] = json.dumps(keys).encode()
    with closing(Upstream()) as company:
        aws.start(AWS_ACCESS_KEY_ID="", AWS_ROLE_ARN="", AWS_SHARED_CREDENTIALS_FILE="/nonexistent",
                  AWS_CONTAINER_CREDENTIALS_RELATIVE_URI="", AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE="",
                  AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{aws.other.url}/keys",
                  AWS_ENDPOINT_URL_ECR=f"http://localhost:{aws.api.port}",
                  http_proxy=company.url, no_proxy="localhost")
        assert (aws.miss(), company.count()) == (200, 0)


def test_the_command_line_replaces_a_password_by_aws(aws, tmp_path):
    aws.start()
    assert aws.save("?probe=false", aws=False, username="AWS", password="expired").status < 300
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{aws.node.api_port}").login()
    cli("repo", "create", "p", "file-proxy", "--remote", aws.url, "--remote-aws")
    assert aws.miss() == 200
    assert "aws: true" in cli("config", "export")


@pytest.mark.parametrize("url", ["https://localhost", f"https://{HOSTS['ecr']}/team",
                                 "http://123456789012.dkr.ecr.eu-west-1.invalid"])
def test_a_wrong_list_stops_the_start(make_node, url):
    node = make_node({"http_client": {"aws_upstreams": [url]}}, start=False).start(wait=False)
    assert node.process.wait(30) != 0 and "without a path" in Path(node.log_path).read_text("utf-8")
    node.process = None


def test_the_list_takes_dual_stack_hosts(make_node):
    hosts = ("123456789012.dkr-ecr-fips", "corp-123456789012.codeartifact")
    urls = [f"https://{host}.us-east-1.localhost" for host in hosts]
    assert make_node({"http_client": {"aws_upstreams": urls}}).is_ready()
