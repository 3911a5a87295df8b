# SPDX-License-Identifier: Apache-2.0
"""A company whose mock provider signs people in, and manages them over SCIM as Entra or Okta would."""
import contextlib
import http.server
import json
import threading
import time
from dataclasses import dataclass, field
from urllib.parse import parse_qs, urlencode, urlsplit

from job_issuer import job_token, key_set
from pantera import PASSWORD, Client

CALLBACK = "http://127.0.0.1:9/callback"  # never requested


class ProviderHandler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        url = self.server.url
        self.send(key_set() if self.path == "/keys" else {
            "issuer": url, "jwks_uri": f"{url}/keys", "authorization_endpoint": f"{url}/auth",
            "token_endpoint": f"{url}/token"})

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.send({"id_token": self.server.id_token, "access_token": "unused", "token_type": "Bearer"})

    def send(self, document):
        body = json.dumps(document).encode()
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


@dataclass
class Person:
    id: str
    name: str
    domain: str = ""  # SCIM's userName has it, and the name in a sign-in does not
    record: str = None  # the path of the SCIM user
    account: str = None
    token: str = field(default=None, repr=False)
    has_password: bool = False
    is_active: bool = True

    @property
    def user_name(self):
        return self.name + self.domain


class Company:
    """Entra's externalId is the claim `oid`, and it updates with PATCH. Okta's is `sub`, and it uses PUT."""

    def __init__(self, node, server, style):
        self.node, self.server, self.style = node, server, style
        self.admin, self.addresses = node.admin(), {}
        self.days_ahead = 0  # of the node's clock
        self.admin.put_role("staff", {"*": ["read"]})
        self.admin.must("PUT", "/service-accounts/scim", {"roles": []})
        self.scim_token = self.admin.must("POST", "/service-accounts/scim/tokens", {"label": "test"})
        config = {"issuer": server.url, "client-id": "pantera", "client-secret": "secret",
                  "callback-urls": [CALLBACK], "default-role": "staff", "scim-account": "scim"}
        if style == "entra":
            config["scim-id-claim"] = "oid"
        self.admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})

    # --- SCIM ---

    def scim(self, method, path, body=None):
        return Client(self.node, token=self.scim_token["token"]).api(method, f"/scim/v2{path}", body)

    @staticmethod
    def attributes(person):
        return {"userName": person.user_name, "externalId": person.id, "active": person.is_active}

    def find(self, user_name):
        query = urlencode({"filter": f'userName eq "{user_name}"'})
        found = self.scim("GET", f"/Users?{query}").json()["Resources"]
        return f"/Users/{found[0]['id']}" if found else None

    def update(self, path, attributes):
        if self.style == "okta":
            return self.scim("PUT", path, self.scim("GET", path).json() | attributes)
        operations = [{"op": "Replace", "path": key, "value": str(value)}
                      for key, value in attributes.items()]
        return self.scim("PATCH", path, {"Operations": operations})

    def announce(self, person):
        """Both providers look the name up first, and adopt the SCIM user that they find."""
        person.record = self.find(person.user_name)
        if person.record:
            response = self.update(person.record, self.attributes(person))
        else:
            response = self.scim("POST", "/Users", self.attributes(person))
        assert response.status in (200, 201), response
        person.record = f"/Users/{response.json()['id']}"

    def set_active(self, person, is_active):
        person.is_active = is_active
        return self.update(person.record, {"active": is_active})

    # --- access ---

    def subject(self, person):
        return f"sub-{person.id}" if self.style == "entra" else person.id

    def link_local_account(self, person, roles=("staff",)):
        self.admin.put_user(person.name, roles=roles)
        self.admin.must("PUT", f"/users/{person.name}/identities/oidc", {"subject": self.subject(person)})
        person.account, person.has_password = person.name, True

    def computer_of(self, person):
        """People have their own addresses, because the server limits the sign-ins from each."""
        number = self.addresses.setdefault(person.id, len(self.addresses))
        client = Client(self.node)
        client.source = (f"127.1.{number // 250}.{number % 250 + 1}", 0)
        return client

    def try_sign_in(self, person):
        nobody = self.computer_of(person)
        start = nobody.must("GET", f"/auth/providers/oidc/redirect?callback_url={CALLBACK}")
        (nonce,) = parse_qs(urlsplit(start["url"]).query)["nonce"]
        now = int(time.time()) + self.days_ahead * 86400
        self.server.id_token = job_token(self.server.url, aud="pantera", sub=self.subject(person),
                                         oid=person.id, preferred_username=person.name, nonce=nonce,
                                         iat=now, exp=now + 600)
        body = {"provider": "oidc", "code": "1", "state": start["state"], "callback_url": CALLBACK}
        return nobody.api("POST", "/auth/callback", body)

    def sign_in(self, person):
        """Gives the person a token if they have none, and returns their session."""
        response = self.try_sign_in(person)
        assert response.status == 200, f"{person.id} is active, but cannot sign in: {response}"
        session = Client(self.node, token=response.json()["token"])
        account = session.must("GET", "/auth/me")["name"]
        assert person.account in (None, account), f"{person.id} got the account {account}"
        person.account = account
        person.token = person.token or session.must("POST", "/auth/token/generate", {"label": "pc"})["token"]
        return session

    def token_works(self, person):
        return Client(self.node, token=person.token).api("GET", "/auth/me").status == 200

    def password_works(self, person):
        credentials = {"name": person.account, "pass": PASSWORD}
        response = self.computer_of(person).api("POST", "/auth/token", credentials)
        assert response.status in (200, 401, 403), response
        return response.status == 200

    def is_enabled(self, person):
        return self.admin.must("GET", f"/users/{person.account}")["enabled"]


@contextlib.contextmanager
def company_at(node, style="entra"):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), ProviderHandler) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        try:
            yield Company(node, server, style)
        finally:
            server.shutdown()
