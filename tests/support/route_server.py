# SPDX-License-Identifier: Apache-2.0
"""The node of test_routes.py, with its repositories and its callers.

Repositories "open-*" are readable for some weak callers, "hidden-*" for none. The limited tokens belong to an
administrator, the owner, so that only their limits hold them back."""

import base64
import ipaddress
import itertools
import json

from oci import push_image
from pantera import PASSWORD, Client, wait_until

CONTENT = b"classified"
OWNERS_PASSWORD = "Owner-Of-The-Tokens-1!"
ADDRESSES = (str(ipaddress.IPv4Address("10.0.0.0") + n) for n in itertools.count(1))


def basic(name, secret):
    return "Basic " + base64.b64encode(f"{name}:{secret}".encode()).decode()


class Caller:
    """Sends requests with one credential. Each request claims a new address, so that no rate limit can be
    mistaken for a refusal, and so that the audit log tells which request has changed something."""

    def __init__(self, connection, kind, token=None, user=None, password=None, end=None):
        self.connection, self.kind, self.token, self.user, self.end = connection, kind, token, user, end
        self.secret = password or token or "Only-A-Guess-1!"  # what the caller can offer as a password
        self.address = None  # of the last request

    def send(self, port, method, path, body=None, headers=None):
        self.address = next(ADDRESSES)
        sent = {"X-Forwarded-For": self.address}
        if self.token:
            sent["Authorization"] = "Bearer " + self.token
        if isinstance(body, dict):
            body, sent["Content-Type"] = json.dumps(body).encode(), "application/json"
        sent = {name: value for name, value in (sent | (headers or {})).items() if value}
        response = self.connection.open(port, method, path, body, sent)
        endless = response.headers.get("Content-Type") == "text/event-stream"
        response.body = b"" if endless else response.read()
        if endless or response.will_close:
            self.connection.close(port)
        return response

    def repo(self, method, path, body=None, headers=None):
        return self.send(self.connection.node.port, method, path, body, headers)

    def api(self, method, path, body=None, headers=None):
        """`path` begins with /api/v1 or with a dialect's prefix."""
        return self.send(self.connection.node.api_port, method, path, body, headers)

    def must(self, method, path, body=None):
        response = self.api(method, path, body)
        assert response.status < 300, (method, path, response.status, response.body)
        return json.loads(response.body) if response.body else None


class RouteServer:
    def __init__(self, node, mailbox, formats):
        self.node, self.mailbox, self.connection = node, mailbox, Client(node)
        self.numbers, self.repositories, self.callers = itertools.count(), set(), {}
        self.admin = self.signed_in("administrator", "admin", PASSWORD)
        self.readable = {f"open-{kind}": ["read"] for kind in {*formats, "file", "pypi", "project"}}
        for role in ("anonymous", "registered"):
            self.admin.must("PUT", f"/api/v1/roles/{role}", {"permissions": self.readable})
        for name in (
            "elsewhere-file",
            "open-file",
            "hidden-file",
            "open-docker",
            "hidden-docker",
            "open-rpm",
        ):
            self.repository(name)
        self.admin.must("PUT", "/packyard/api/v1/components/basic", {"rpm": "open-rpm", "oci": "open-docker"})

    def name(self, word):
        return f"{word}{next(self.numbers)}"

    def repository(self, name):
        """Makes "ANYTHING-TYPE", unless it exists."""
        kind = name.split("-")[1]
        if name in self.repositories:
            return name
        self.repositories.add(name)
        if kind == "project":
            self.admin.must("POST", "/denia/v1/projects", {"name": name})
            return name
        self.admin.must("PUT", f"/api/v1/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})
        if kind == "file":
            content = CONTENT if name.startswith("hidden") else b"x"
            assert self.admin.repo("PUT", f"/{name}/dir/f", content).status == 201
        elif kind == "docker":
            push_image(self.node.admin(), f"{name}/lts-basic", "v1")
        return name

    def caller(self, kind, **identity):
        return Caller(self.connection, kind, **identity)

    def signed_in(self, kind, user, password):
        token = self.caller("nobody").must("POST", "/api/v1/auth/token", {"name": user, "pass": password})
        return self.caller(
            kind,
            token=token["token"],
            user=user,
            password=password,
            end=lambda: self.admin.must("POST", f"/api/v1/admin/revoke-user/{user}"),
        )

    # --- callers: made when they are needed, and again after a route has used them up ---

    def get(self, kind):
        if kind not in self.callers:
            self.callers[kind] = getattr(self, "make_" + kind.replace(" ", "_").replace("-", "_"))()
        return self.callers[kind]

    def forget(self, caller):
        tokens = ("token for elsewhere", "read-only token") if caller.kind == "owner" else ()
        for kind in (caller.kind, *tokens):
            self.callers.pop(kind, None)

    def make_owner(self):
        name = self.name("owner")
        self.admin.must(
            "PUT",
            f"/api/v1/users/{name}",
            {"pass": OWNERS_PASSWORD, "roles": ["admin"], "email": f"{name}@private.example"},
        )
        return self.signed_in("owner", name, OWNERS_PASSWORD)

    def make_nobody(self):
        return self.caller("nobody")

    def make_anonymous(self):
        return self.caller("anonymous", end=lambda: self.allow_anonymous(False))

    def allow_anonymous(self, allowed):
        self.admin.must("POST", f"/api/v1/roles/anonymous/{'enable' if allowed else 'disable'}")

    def limited_token(self, kind, repositories):
        owner = self.get("owner")
        made = owner.must(
            "POST", "/api/v1/auth/token/generate", {"repositories": repositories, "expiry_days": 1}
        )
        return self.caller(
            kind, token=made["token"], end=lambda: owner.must("DELETE", f"/api/v1/auth/tokens/{made['id']}")
        )

    def make_token_for_elsewhere(self):
        return self.limited_token("token for elsewhere", {"elsewhere-file": ["read", "write", "delete"]})

    def make_read_only_token(self):
        return self.limited_token("read-only token", self.readable)

    def make_subscription_key(self):
        key = self.admin.must("POST", "/packyard/api/v1/keys", {"component": "basic"})["id"]
        return self.caller(
            "subscription key",
            token=key,
            end=lambda: self.admin.must("DELETE", f"/packyard/api/v1/keys/{key}"),
        )

    def make_self_registered_user(self):
        name = self.name("guest") + "@example.org"
        made = self.caller("nobody").must(
            "POST", "/panguard/api/auth/register", {"email": name, "name": "Guest", "password": PASSWORD}
        )
        return self.caller(
            "self-registered user",
            token=made["data"]["token"],
            user=name,
            password=PASSWORD,
            end=lambda: self.admin.must("POST", f"/api/v1/admin/revoke-user/{name}"),
        )

    def make_user_with_patterns(self):
        """Has every right on names that no example uses."""
        name = self.name("teammate")
        permissions = {f"{repo}/mine/**": ["*"] for repo in self.readable}
        self.admin.must("PUT", "/api/v1/roles/patterns", {"permissions": permissions})
        self.admin.must("PUT", f"/api/v1/users/{name}", {"pass": PASSWORD, "roles": ["patterns"]})
        return self.signed_in("user with patterns", name, PASSWORD)

    # --- what has happened ---

    def audit(self, after=None):
        """The rows of the audit log after a row, newest first; without `after` only the newest."""
        for size in (1,) if after is None else (8, 100):
            rows = self.admin.must("GET", f"/api/v1/audit?size={size}")["items"]
            if after is None or rows[-1]["seq"] <= after:
                return [row for row in rows if row["seq"] > (after or 0)]
        raise AssertionError("one route has written more than 100 rows to the audit log")

    def wait_for_jobs(self):
        def idle():
            jobs = self.admin.must("GET", "/api/v1/jobs")["items"]
            return all(job["state"] not in ("waiting", "running") for job in jobs)

        wait_until("the end of all jobs", idle)
