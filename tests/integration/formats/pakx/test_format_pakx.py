# SPDX-License-Identifier: Apache-2.0
"""Skills and other context for agents, with the requests of the pakx client: its paths, headers and the
members of JSON that it needs."""

import hashlib
import json
import re
from urllib.parse import urlencode, urlsplit

from pantera import PASSWORD, Client
from pakx_kit import SKILL, bundle


LIMITS = ("RateLimit-Limit", "RateLimit-Remaining", "RateLimit-Reset")


class Pakx:
    """The client: a registry's URL and a token."""

    def __init__(self, node, base, token=None):
        self.client, self.base = Client(node), base
        self.client.authorization = token and f"Bearer {token}"

    def ask(self, status, method, path, value=None, headers=None):
        body = value if isinstance(value, (bytes, type(None))) else json.dumps(value).encode()
        r = self.client.repo(method, f"{self.base}/api/v1/{path}", body, headers)
        assert r.status == status, f"{method} {path}: {r}"
        assert all(int(r.headers[name]) >= 0 for name in LIMITS), r.headers
        return r.json()

    def publish(self, name, version, data, status=201, **package):
        made = self.ask(
            package.pop("registered", 201), "POST", "packages", {"name": name, "kind": "skills", **package}
        )
        return self.ask(
            status,
            "PUT",
            f"packages/{made['owner']}/{made['name']}/{version}",
            data,
            {"Content-Type": "application/gzip"},
        )

    def install(self, package, version=None):
        """Resolves the version, downloads it without credentials, and compares its digest."""
        found = self.ask(200, "GET", f"packages/{package}")
        one = found["versions"][0] if not version else self.ask(200, "GET", f"packages/{package}/{version}")
        url = urlsplit(one["tarballUrl"])
        r = Client(self.client.node).repo("GET", f"{url.path}?{url.query}")
        assert r.status == 200 and hashlib.sha256(r.body).hexdigest() == one["sha256"]
        return r.body


def login(node, person, base, answer="allow", before_it_asks=lambda: None):
    """`pakx login` on one node; a person answers in a browser on another one."""
    device = Pakx(node, base)
    begun = device.ask(200, "POST", "auth/device", {"clientHostname": "build<1>", "clientOs": "linux"})
    assert begun["verification_uri_complete"] == f"{begun['verification_uri']}?user_code={begun['user_code']}"
    poll = {"device_code": begun["device_code"]}
    assert device.ask(200, "POST", "auth/device/poll", poll) == {"status": "pending"}
    page = person.repo("GET", f"{base}/device?user_code={begun['user_code']}")
    assert b"build&lt;1>" in page.body and "form-action 'self'" in page.headers["Content-Security-Policy"]
    form = urlencode({"user_code": begun["user_code"], "answer": answer})
    assert person.repo("POST", f"{base}/device", form.encode()).status == 200
    assert person.repo("POST", f"{base}/device", form.encode()).status == 404  # only once
    before_it_asks()
    done = device.ask(200, "POST", "auth/device/poll", poll)
    assert device.ask(200, "POST", "auth/device/poll", poll) == {"status": "expired"}
    return done


def make_users(admin, *names):
    admin.must("PUT", "/repositories/skills", {"repo": {"type": "pakx", "storage": "default"}})
    admin.must("PUT", "/roles/publisher", {"permissions": {"skills": ["read", "write"]}})
    for name in names:
        admin.must(
            "PUT", f"/users/{name}", {"pass": PASSWORD, "roles": ["publisher"], "email": f"{name}@x.example"}
        )


def test_client(cluster):
    """Log in, publish, search, install, deprecate: each on another node."""
    one, two, three = cluster.nodes
    make_users(one.admin(), "alice", "bob")
    alice = login(one, Client(two, "alice", PASSWORD), "/skills")
    assert alice["status"] == "success" and re.fullmatch("pakx_v1_[0-9a-f]{64}", alice["token"])
    assert login(two, Client(one, "bob", PASSWORD), "/skills", "deny") == {"status": "denied"}
    revoked = login(two, Client(one, "bob", PASSWORD), "/skills",
                    before_it_asks=lambda: three.admin().must("POST", "/admin/revoke-user/bob"))
    assert revoked == {"status": "denied"}  # the permission ended with the tokens
    pakx = Pakx(three, "/skills", alice["token"])
    assert pakx.ask(200, "GET", "whoami") == {"id": "alice", "login": "alice", "email": "alice@x.example"}

    made = pakx.ask(201, "POST", "packages", {"name": "pdf", "kind": "skill", "description": "Reads PDFs"})
    assert made == {"id": "alice/pdf", "owner": "alice", "name": "pdf", "kind": "skill", "created": True}
    assert pakx.ask(200, "GET", "packages/alice/pdf")["versions"] == []
    data = bundle(SKILL)
    up = pakx.publish("pdf", "1.0.0", data, registered=200)
    assert (up["version"], up["sizeBytes"], up["sha256"]) == (
        "1.0.0",
        len(data),
        hashlib.sha256(data).hexdigest(),
    )
    assert up["tarballUrl"]
    newer = bundle({**SKILL, "more.md": "x"})
    pakx.publish("pdf", "1.1.0", newer, registered=200)
    reader = Pakx(one, "/skills", alice["token"])
    found = reader.ask(200, "GET", "packages?q=pdf")["packages"]
    assert found == [
        {
            "id": "alice/pdf",
            "kind": "skill",
            "description": "Reads PDFs",
            "latestVersion": "1.1.0",
            "visibility": "public",
        }
    ]
    assert reader.ask(200, "GET", "packages?q=pdf&kind=mcp")["packages"] == []
    assert reader.install("alice/pdf") == newer and reader.install("alice/pdf", "1.0.0") == data
    assert Pakx(two, f"/t/{alice['token']}/skills").install("alice/pdf") == newer

    assert pakx.ask(200, "DELETE", "packages/alice/pdf/1.1.0") == {"deprecated": True}
    assert [v["version"] for v in reader.ask(200, "GET", "packages/alice/pdf")["versions"]] == ["1.0.0"]
    assert reader.install("alice/pdf", "1.1.0") == newer  # a lock file names it
    assert reader.ask(200, "GET", "packages/alice/pdf/1.1.0")["deprecatedAt"]
    for name in ("aaa", "zzz"):
        pakx.publish(name, "1.0.0", data)
    newest_first = [package["id"] for package in reader.ask(200, "GET", "packages?q=")["packages"]]
    assert newest_first == ["alice/zzz", "alice/aaa", "alice/pdf"]


def test_errors(make_node):
    node = make_node()
    make_users(node.admin(), "alice", "bob")
    tokens = {}
    for name in ("alice", "bob"):
        session = Pakx(
            node,
            "/skills",
            Client(node).must("POST", "/auth/token", {"name": name, "pass": PASSWORD})["token"],
        )
        tokens[name] = session.ask(201, "POST", "tokens", {"label": "laptop"})["key"]
    alice, bob, nobody = (
        Pakx(node, "/skills", tokens["alice"]),
        Pakx(node, "/skills", tokens["bob"]),
        Pakx(node, "/skills"),
    )
    alice.publish("pdf", "1.0.0", bundle(SKILL))
    for who, status, word, method, path, value in (
        (nobody, 401, "unauthorized", "GET", "whoami", None),
        (nobody, 401, "unauthorized", "POST", "packages", {"name": "x", "kind": "skill"}),
        (bob, 403, "forbidden", "PUT", "packages/alice/pdf/2.0.0", bundle(SKILL)),
        (bob, 403, "forbidden", "POST", "tokens", {"label": "more"}),  # with an API token
        (alice, 409, "version-exists", "PUT", "packages/alice/pdf/1.0.0", bundle({"SKILL.md": "other"})),
        (alice, 409, "kind-mismatch", "POST", "packages", {"name": "pdf", "kind": "mcp"}),
        (alice, 400, "invalid", "POST", "packages", {"name": "../x", "kind": "skill"}),
        (alice, 400, "invalid", "POST", "packages", {"name": "x", "kind": "game"}),
        (
            alice,
            400,
            "invalid",
            "POST",
            "packages",
            {"name": "x", "kind": "skill", "description": "x" * 1025},
        ),
        (alice, 400, "invalid", "PUT", "packages/alice/pdf/1..2", bundle(SKILL)),
        (alice, 400, "invalid", "PUT", "packages/alice/pdf/1.2.0", bundle(SKILL, ["link"])),
        (alice, 400, "invalid", "PUT", "packages/alice/pdf/1.2.0", bundle({"../up": "x"})),
        (alice, 400, "invalid", "PUT", "packages/alice/pdf/1.2.0", b""),
        (alice, 404, "not-found", "GET", "packages/alice/none", None),
        (alice, 404, "not-found", "GET", "packages/alice/pdf/9.9.9", None),
        (alice, 404, "not-found", "DELETE", "packages/alice/pdf/9.9.9", None),
        (alice, 400, "invalid", "POST", "me/delete", {"confirm": "bob"}),
    ):
        assert who.ask(status, method, path, value)["error"] == word, (method, path)
    for _ in range(30):
        r = alice.client.repo("POST", "/skills/api/v1/packages", b"{}")
        if r.status == 429:
            break
    assert (r.status, r.json()["error"]) == (429, "too-many-requests") and int(r.headers["Retry-After"]) > 0


def test_account(make_node):
    """Tokens, data export, and an erasure, which an administrator takes back."""
    node = make_node()
    admin = node.admin()
    make_users(admin, "alice")
    session = Pakx(
        node,
        "/skills",
        Client(node).must("POST", "/auth/token", {"name": "alice", "pass": PASSWORD})["token"],
    )
    first, second = (session.ask(201, "POST", "tokens", {"label": label}) for label in ("laptop", "ci"))
    alice = Pakx(node, "/skills", first["key"])
    assert {t["label"] for t in alice.ask(200, "GET", "tokens")["tokens"]} == {"laptop", "ci"}
    assert alice.ask(200, "DELETE", f"tokens/{second['id']}") == {"revoked": True}
    Pakx(node, "/skills", second["key"]).ask(401, "GET", "whoami")
    alice.publish("pdf", "1.0.0", bundle(SKILL))
    export = alice.ask(200, "GET", "me/export")
    assert export["user"]["githubLogin"] == "alice" and export["stripe"] is None
    assert export["tokens"][0]["hashedKey"] == hashlib.sha256(first["key"].encode()).hexdigest()
    assert [(p["id"], p["versions"][0]["version"]) for p in export["packages"]] == [("alice/pdf", "1.0.0")]
    assert first["key"] not in json.dumps(export)

    gone = alice.ask(200, "POST", "me/delete", {"confirm": "alice"})
    assert (gone["user"], gone["graceDays"], gone["tokensRevoked"]) == ("alice", 30, True)
    alice.ask(401, "GET", "whoami")
    assert Client(node).api("POST", "/auth/token", {"name": "alice", "pass": PASSWORD}).status == 401
    admin.must("POST", "/users/alice/enable")
    assert Client(node).api("POST", "/auth/token", {"name": "alice", "pass": PASSWORD}).status == 200
    alice.ask(401, "GET", "whoami")  # tokens stay revoked
