# SPDX-License-Identifier: Apache-2.0
"""The examples in the references of the APIs that we serve, with their own values. Only tokens, ids, and
hosts or folders outside the test are replaced. An example that gets another answer than in its reference says
"differs", and docs/dialects must explain it."""
import http.server
import json
import re
import threading

import pytest

from dialect_pakx import SKILL, bundle
from pantera import PASSWORD, Client, free_port

pytestmark = pytest.mark.long

# METHOD PATH [BODY] -> STATUS [MEMBERS OF THE ANSWER]. `member>NAME` keeps the value as $NAME, and
# `list.member` looks into the first item. An indented line continues the example.
# "+" marks a step that only prepares.
EXAMPLE = re.compile(r"\+?(\w+) (\S+) ?(.*) -> (\d+)([^#]*)")
JAR = "com/example/lib/1.0/lib-1.0.jar"
PAGE = "items page size total hasMore"

REPOSITORIES = """
PUT /storages/default {"type": "fs", "path": "$ROOT/var/pantera/data"} -> 200
GET /storages -> 200 name config.type config.path
+PUT /storages/old-storage {"type": "fs", "path": "$ROOT/old"} -> 200
DELETE /storages/old-storage -> 200
PUT /repositories/maven-central
    {"repo": {"type": "maven-proxy", "storage": "default", "remotes": [{"url": "$OTHER/maven2"}]}} -> 200
GET /repositories?type=maven&page=0&size=10 -> 200 $PAGE items.name items.type
GET /repositories/maven-central -> 200 repo.type repo.storage repo.remotes.url
GET /repositories/nonexistent -> 404 error message status
HEAD /repositories/maven-central -> 200
DELETE /storages/default -> 409 error message status
+PUT /repositories/old-repo {"repo": {"type": "file", "storage": "default"}} -> 200
DELETE /repositories/old-repo -> 200
+PUT /repositories/maven-local {"repo": {"type": "maven", "storage": "default"}} -> 200
+PUT /repositories/maven-group
    {"repo": {"type": "maven-group", "members": ["maven-local", "maven-central"]}} -> 200
GET /repositories/maven-group/members -> 200 type members
PUT /repositories/maven-central/storages/local
    {"type": "fs", "path": "$ROOT/var/pantera/data/maven-custom"} -> 200
GET /repositories/maven-central/storages -> 200 name config.path
DELETE /repositories/maven-central/storages/local -> 200
PUT /cooldown/config {"enabled": true, "minimum_allowed_age": "7d", "repo_types": {
    "maven-proxy": {"enabled": true, "minimum_allowed_age": "3d"},
    "npm-proxy": {"enabled": false, "minimum_allowed_age": "7d"}}} -> 200 status
GET /cooldown/config -> 200 enabled minimum_allowed_age repo_types.maven-proxy.minimum_allowed_age
PUT /cooldown/config {"enabled": true, "minimum_allowed_age": "5d"} -> 200 status
GET /cooldown/overview -> 200 repos.name repos.type repos.cooldown repos.active_blocks
GET /cooldown/blocked?page=0&size=50&search=guava -> 200 $PAGE
POST /repositories/maven-central/cooldown/unblock {"artifact": "com.example:lib", "version": "1.0.0"} -> 204
POST /repositories/maven-central/cooldown/unblock-all -> 204
PUT /repositories/maven-central/move {"new_name": "maven-central-v2"} -> 200
"""

ARTIFACTS = """
GET /repositories/maven-local/tree?path=/com/example -> 200 items.name items.path items.type marker hasMore
GET /repositories/maven-local/artifact?path=$JAR -> 200 path name size modified checksums.md5
GET /repositories/maven-local/artifact/pull?path=$JAR -> 200 type instructions
GET /repositories/maven-local/artifact/download?path=$JAR -> 200
POST /repositories/maven-local/artifact/download-token?path=$JAR -> 200 token>LINK
GET /repositories/maven-local/artifact/download-direct?token=$LINK -> 200
GET /search?q=name:lib+AND+version:1.0 -> 200 items.repo_type items.repo_name items.artifact_path
    items.artifact_name items.version items.size items.created_at items.owner
GET /search?q=guava&page=0&size=10 -> 200 $PAGE
GET /search?q=name%3Aguava+AND+%28version%3A32.1+OR+version%3A33.0%29&page=0&size=10 -> 200 $PAGE
GET /search?q=repo:pypi-proxy+AND+type:pypi -> 200 $PAGE
GET /search -> 400 code message
GET /search/locate?path=com/google/guava/guava/32.1.3-jre/guava-32.1.3-jre.jar -> 200 repositories count
POST /search/reindex -> 202 status message
GET /search/stats -> 200 total_documents index_size_bytes last_indexed
GET /dashboard/stats -> 200 repo_count artifact_count total_storage blocked_count top_repos.name
    top_repos.type top_repos.artifact_count top_repos.size
GET /dashboard/repos-by-type -> 200 types.maven
GET /dashboard/requests?period=7d -> 200 period data
+PUT /repositories/maven-local/artifact?path=com/example/lib/1.0/lib-1.0-sources.jar {} -> 201
DELETE /repositories/maven-local/artifacts {"path": "$JAR"} -> 204
DELETE /repositories/maven-local/packages {"path": "com/example/lib/1.0"} -> 204
"""

ACCOUNTS = """
POST /users/admin/password {"old_pass": "currentPassword", "new_pass": "password123"} -> 400  # differs
POST /auth/token {"name": "admin", "pass": "password123"} -> 401 error message status  # differs
POST /auth/token {"name": "admin", "pass": "currentPassword", "mfa_code": "123456"}
    -> 200 token refresh_token>REFRESH expires_in
POST /auth/refresh {"refresh_token": "$REFRESH"} -> 200 token expires_in
POST /auth/refresh {"refresh_token": "$REFRESH"} -> 200 token expires_in
GET /auth/me -> 200 name context permissions.api_repository_permissions permissions.can_delete_artifacts
POST /auth/token/generate {"label": "CI/CD Pipeline Token", "expiry_days": 90}
    -> 200 token id>ID label expires_at permanent
GET /auth/tokens -> 200 tokens.id tokens.label tokens.created_at tokens.expires_at tokens.expired
DELETE /auth/tokens/$ID -> 204
DELETE /auth/tokens/550e8400-e29b-41d4-a716-446655440000 -> 404 error message status
PUT /roles/developer {"permissions":
    {"maven-central": ["read", "download"], "npm-local": ["read", "download", "upload"]}} -> 201
GET /roles?page=0&size=50 -> 200 $PAGE
GET /roles?q=dev&sort=name&sort_dir=asc -> 200 items.name items.permissions
GET /roles/developer -> 200 permissions.maven-central enabled
POST /roles/developer/disable -> 200
POST /roles/developer/enable -> 200
+PUT /roles/old-role {"permissions": {"*": ["read", "download"]}} -> 201
DELETE /roles/old-role -> 200
PUT /users/newuser {"type": "plain", "pass": "securePassword123", "email": "newuser@example.com"} -> 201
PUT /users/jdoe {"type": "plain", "pass": "securePassword123", "email": "user@example.com",
    "roles": ["reader", "developer"]} -> 201
GET /users?page=0&size=50 -> 200 $PAGE items.name items.type
GET /users?q=alice&sort=email&sort_dir=desc -> 200 $PAGE
GET /users/admin -> 200 type roles enabled
+PUT /users/olduser {"password": "securePassword123"} -> 201
DELETE /users/olduser -> 200
POST /users/jdoe/disable -> 200
POST /users/jdoe/enable -> 200
POST /admin/revoke-user/jdoe -> 200 status username tokens_revoked
POST /users/admin/password {"old_pass": "currentPassword", "new_pass": "newSecurePassword"} -> 200
"""

SETTINGS = """
GET /health -> 200 status
+POST /auth-providers
    {"type": "okta", "config": {"issuer": "$OTHER", "client-id": "old", "client-secret": "abcxyz",
    "callback-urls": ["http://localhost:3000/callback"]}} -> 201
GET /auth/providers -> 200 providers.type providers.enabled
GET /auth/providers/okta/redirect?callback_url=http://localhost:3000/callback -> 200 url state
POST /auth/callback {"code": "abc123", "provider": "okta", "callback_url": "http://localhost:3000/callback"}
    -> 400  # differs
PUT /auth-providers/2/config {"issuer": "$OTHER", "client-id": "abc123"} -> 200 status
PUT /auth-providers/2/toggle {"enabled": false} -> 200 status
PUT /settings/prefixes {"prefixes": ["test_prefix", "v2"]} -> 200
PUT /settings/http_client {"proxy_timeout": 60000, "connection_timeout": 30000} -> 200 status
GET /settings -> 200 port version prefixes jwt.algorithm jwt.access_token_expiry_seconds
    jwt.refresh_token_expiry_seconds http_client.proxy_timeout http_client.connection_timeout
    http_client.idle_timeout http_client.follow_redirects http_client.connection_acquire_timeout
    http_client.max_connections_per_destination http_client.max_requests_queued_per_destination
    http_server.request_timeout metrics.enabled metrics.jvm metrics.endpoint metrics.port cooldown.enabled
    credentials.id credentials.type credentials.priority database.configured caches.valkey_configured
PUT /admin/auth-settings {"access_token_expiry_seconds": 1800, "refresh_token_expiry_seconds": 86400,
    "api_token_max_expiry_days": 30, "allow_permanent_tokens": false} -> 200 status
PUT /admin/auth-settings {"access_token_expiry_seconds": 1800, "allow_permanent_tokens": false} -> 200 status
GET /admin/auth-settings -> 200 access_token_expiry_seconds refresh_token_expiry_seconds
    api_token_max_expiry_days allow_permanent_tokens
"""

PACKYARD = """
GET /health -> 200
POST /api/v1/keys {"component": "core", "label": "Acme Corp"} -> 400 code message  # differs
+PUT /api/v1/components/core {"visibility": "private"} -> 200
POST /api/v1/keys {"component": "core", "label": "Acme Corp"}
    -> 201 id>ID component label active created_at component_visibility
GET /api/v1/keys -> 200 id
GET /api/v1/keys?component=core -> 200 id
GET /api/v1/keys/$ID -> 200 id
DELETE /api/v1/keys/$ID -> 204
"""

# These two references have no example with a body.
DENIA_AND_PANGUARD = """
GET /denia/healthz -> 200 status
GET /denia/v1/node -> 200 control_domain
GET /denia/.well-known/denia-challenge/token -> 501  # differs
GET /panguard/api/iocs?page=1&limit=200 -> 200 ok data
GET /panguard/api/subscription -> 404 ok error  # differs
"""

PAKX = """
GET /health -> 200 status uptimeSec version checks.db.ok checks.db.latencyMs
POST /packages {"name": "kebab-or-snake-or-dot-case", "kind": "skill",
    "description": "(optional, max 1024 chars)"} -> 201 id owner name kind created
PUT /packages/owner/kebab-or-snake-or-dot-case/1.2.3 BUNDLE -> 201 id version sha256 sizeBytes tarballKey
GET /packages?q=&limit=1 -> 200 packages.id packages.kind packages.description packages.latestVersion
GET /packages/owner/kebab-or-snake-or-dot-case -> 200 id kind description createdAt versions.version
    versions.sha256 versions.sizeBytes versions.publishedAt
GET /whoami -> 200 id login email
POST /tokens {"label": "laptop"} -> 201 id>ID label key createdAt
GET /tokens -> 200 tokens.id tokens.label tokens.lastUsedAt tokens.createdAt
GET /me/export -> 200 schema exportedAt user.id user.githubLogin user.email tokens.hashedKey packages.id
    packages.kind packages.versions.sha256 stripe
DELETE /tokens/$ID -> 200 revoked
DELETE /packages/owner/kebab-or-snake-or-dot-case/1.2.3 -> 200 deprecated
POST /me/delete {"confirm": "owner"} -> 200 requested user tokensRevoked graceDays scheduledFor hint
GET /whoami -> 401 error
"""


def member_of(value, path):
    for key in path.split("."):
        value = (value[0] if isinstance(value, list) else value)[key]
    return value


def replay(client, port, base, examples, **values):
    """Returns the examples that got another answer."""
    values |= {"JAR": JAR, "PAGE": PAGE}
    problems = []
    for line in re.sub(r"\n +", " ", examples).strip().splitlines():
        example = re.sub(r"\$([A-Z]+)", lambda name: str(values.get(name[1])), line)
        method, path, text, status, members = EXAMPLE.match(example).groups()
        body, kind = text.encode() or None, "application/json"
        if text == "BUNDLE":
            body, kind = bundle(SKILL), "application/gzip"
        r = client.request(port, method, base + path, body, {"Content-Type": kind} if body else {})
        if r.status != int(status):
            problems.append(f"{example}: {r}")
            continue
        for member, _, name in (word.partition(">") for word in members.split()):
            try:
                values[name] = member_of(r.json(), member)
            except LookupError:
                problems.append(f"{method} {path} lacks {member}: {r}")
    return problems


class OtherHost(http.server.BaseHTTPRequestHandler):
    """Stands for the upstream and the sign-in provider of the examples."""

    def do_GET(self):
        url = f"http://127.0.0.1:{self.server.server_port}"
        self.send_response(200 if self.path.endswith("openid-configuration") else 404)
        self.end_headers()
        keys = "issuer", "authorization_endpoint", "token_endpoint", "jwks_uri"
        self.wfile.write(json.dumps(dict.fromkeys(keys, url)).encode())


@pytest.fixture(name="other_host")
def other_host_url():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherHost) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_port}"
        server.shutdown()


def test_pantera(make_node, other_host, tmp_path):
    node = make_node(env={"PANTERA_USER_PASS": "currentPassword"})
    admin = Client(node).login("admin", "currentPassword")
    problems = replay(admin, node.api_port, "/api/v1", REPOSITORIES, ROOT=tmp_path, OTHER=other_host)
    imported = admin.repo("PUT", "/.import/maven-local/" + JAR, b"test", {
        "X-Pantera-Repo-Type": "maven", "X-Pantera-Idempotency-Key": "import-lib-1.0-1774173600",
        "X-Pantera-Artifact-Name": "lib", "X-Pantera-Artifact-Version": "1.0",
        "X-Pantera-Checksum-Sha256": "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"})
    assert imported.status == 201, (imported, problems)
    assert imported.json()["digests"]["sha1"] == "a94a8fe5ccb19ba61c4c0873d391e987982fbbd3"
    problems += replay(admin, node.api_port, "/api/v1", ARTIFACTS)
    problems += replay(Client(node), node.port, "", "GET /.health -> 200 status")
    problems += replay(Client(node), node.port, "", "GET /.version -> 200 version")
    problems += replay(Client(node), node.metrics_port, "", "GET /metrics/vertx -> 200")
    problems += replay(admin, node.api_port, "/api/v1", ACCOUNTS)
    assert not problems, "\n".join(problems)


def test_pantera_settings(make_node, other_host):
    node = make_node()
    problems = replay(node.admin(), node.api_port, "/api/v1", SETTINGS, OTHER=other_host)
    assert not problems, "\n".join(problems)
    node.admin().get("/v2/")


def test_the_other_systems(make_node):
    port = free_port()
    node = make_node({"dialects": {"packyard": {"listen": f"127.0.0.1:{port}", "user": "admin"}}})
    admin = node.admin()
    admin.must("PUT", "/repositories/pakx", {"repo": {"type": "pakx", "storage": "default"}})
    admin.put_role("author", {"pakx": ["read", "write"]})
    admin.put_user("owner", PASSWORD, ["author"])
    problems = replay(Client(node), port, "", PACKYARD)
    problems += replay(admin, node.api_port, "", DENIA_AND_PANGUARD)
    problems += replay(admin.login("owner"), node.port, "/pakx/api/v1", PAKX)
    assert not problems, "\n".join(problems)
