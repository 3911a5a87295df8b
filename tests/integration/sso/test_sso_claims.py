# SPDX-License-Identifier: Apache-2.0
"""Which name, address and roles a user gets from the claims of a real OpenID provider, by browser and by
password."""
import base64
import ipaddress
import itertools
import json
import urllib.parse

import pytest

import oidc
from pantera import Client, Node

FULL, THIN = "/realms/test", "/realms/thin"  # the claims are in the id_token, or only in userinfo
ROLES = {"group-roles": {"admins": "admin"}}
NUMBERS = itertools.count()


class Visitor(Client):
    """Comes from an address of its own, because a node limits the sign-ins of one address."""

    def __init__(self, node):
        super().__init__(node)
        self.address = str(ipaddress.ip_address("127.1.0.1") + next(NUMBERS))

    def open(self, port, method, path, body=None, headers=None):
        return super().open(port, method, path, body, {"X-Forwarded-For": self.address, **(headers or {})})


class ClaimsSite:
    """A node with one provider. The user `name` signs in by `path`: with a browser or a password."""

    def __init__(self, node, provider):
        self.node, self.provider, self.admin = node, provider, node.admin()
        self.admin.put_role("guest", {"adapter_basic_permissions": {"guest": ["read"]}})
        made = self.admin.must("POST", "/auth-providers", {"type": "oidc", "config": provider.config()})
        self.id = made["id"]
        self.name = self.path = None

    def configure(self, realm, settings):
        config = self.provider.config(**{"issuer": self.provider.issuer + realm, "password-login": True,
                                         "client-id": "RS256" if realm == THIN else "pantera", **settings})
        self.admin.must("PUT", f"/auth-providers/{self.id}/config", config)

    def sign_in(self, forged=None, userinfo=None, **claims):
        """The answer to a sign-in of the test's user, whose account has `claims`."""
        self.provider.control(claims=claims, userinfo=userinfo, forge=forged and {"claims": forged})
        client = Visitor(self.node)
        if self.path == "password":
            return client.api("POST", "/auth/token", {"name": self.name, "pass": "right"})
        query = urllib.parse.urlencode({"callback_url": oidc.CALLBACK})
        start = client.must("GET", f"/auth/providers/oidc/redirect?{query}")
        back = oidc.consent(start["url"], self.name)
        return client.api("POST", "/auth/callback", {"provider": "oidc", "callback_url": oidc.CALLBACK,
                                                     "code": back["code"], "state": back["state"]})

    def refresh(self, answer):
        body = {"refresh_token": answer.json()["refresh_token"]}
        return Client(self.node).api("POST", "/auth/refresh", body)

    def me(self, answer):
        assert answer.status == 200, answer
        return Client(self.node, token=answer.json()["token"]).must("GET", "/auth/me")


@pytest.fixture(name="shared", scope="module")
def _shared(tmp_path_factory):
    provider = oidc.Provider()
    config = {"http_server": {"trusted_proxies": ["127.0.0.1"]}}
    node = Node(str(tmp_path_factory.mktemp("claims")), config=config)
    try:
        yield ClaimsSite(node.start(), provider)
    finally:
        node.stop()
        provider.close()


@pytest.fixture(name="site")
def _world(request, shared):
    """Each test has a user of its own."""
    request.node.pantera_nodes = [shared.node]
    shared.name, shared.path = f"realm-user{next(NUMBERS)}", getattr(request, "param", "browser")
    return shared


both_paths = pytest.mark.parametrize("site", ["browser", "password"], indirect=True)


@both_paths
@pytest.mark.parametrize("realm", [FULL, THIN])
@pytest.mark.parametrize("default", [[], ["guest"]])
def test_missing_groups_are_no_groups(site, realm, default):
    """The earlier session loses the role too, also when it is refreshed."""
    site.configure(realm, ROLES | ({"default-role": default[0]} if default else {}))
    first = site.sign_in(groups=["admins"])
    me = site.me(first)
    assert (me["name"], me["roles"], me["email"]) == (site.name, ["admin"], site.name + "@example.com")
    me = site.me(site.sign_in())
    assert (me["roles"], me["groups"]) == (default, [])
    assert site.me(site.refresh(first))["roles"] == default


@both_paths
def test_a_refused_user_loses_the_roles(site):
    site.configure(FULL, ROLES | {"allowed-groups": ["admins"]})
    assert site.sign_in().status == 401
    assert site.admin.api("GET", f"/users/{site.name}").status == 404
    first = site.sign_in(groups=["admins"])
    assert site.me(first)["roles"] == ["admin"]
    assert site.sign_in().status == 401
    assert site.me(first)["roles"] == []


@pytest.mark.parametrize("pointer", [{"_claim_names": {"groups": "src1"}}, {"hasgroups": True}])
def test_overage_keeps_no_role(site, pointer):
    """Entra's userinfo has no groups, so its failure must not keep the role either."""
    site.configure(FULL, ROLES)
    assert site.me(site.sign_in(groups=["admins"]))["roles"] == ["admin"]
    assert site.me(site.sign_in(forged=pointer, userinfo=[503, {}]))["roles"] == []
    assert f"groups of '{site.name}' from the id_token".encode() in site.node.log()


def test_roles_stay_if_groups_play_no_part(site):
    site.configure(THIN, {"default-role": "guest"})
    assert site.me(site.sign_in(groups=["any"]))["roles"] == ["guest"]
    site.admin.must("PUT", f"/users/{site.name}", {"roles": ["admin"]})
    assert site.me(site.sign_in(groups=["any"]))["roles"] == ["admin"]


def test_refreshing_does_not_extend_the_session(site):
    def end(answer):
        payload = answer.json()["refresh_token"].split(".")[1]
        return json.loads(base64.urlsafe_b64decode(payload + "=="))["exp"]

    site.configure(FULL, ROLES)
    before = site.admin.must("GET", "/admin/auth-settings")
    site.admin.must("PUT", "/admin/auth-settings", {"refresh_token_expiry_seconds": 600})
    first = site.sign_in(groups=["admins"])
    site.admin.must("PUT", "/admin/auth-settings", before)
    assert end(site.refresh(first)) == end(first)


@pytest.mark.parametrize("path, claims", [
    ("realm_access.roles", {"realm_access": {"roles": ["admins"]}}),
    ("https://example.org/groups", {"https://example.org/groups": "admins"}),
    ("resource_access.my.app.roles", {"resource_access": {"my": {}, "my.app": {"roles": ["admins"]}}}),
    ("a.b", {"a.b": ["admins"], "a": {"b": []}}),
])
def test_nested_and_dotted_claims(site, path, claims):
    site.configure(FULL, ROLES | {"groups-claim": path})
    assert site.me(site.sign_in(forged=claims))["roles"] == ["admin"]


def test_nested_claim_from_userinfo(site):
    site.configure(THIN, ROLES | {"groups-claim": "realm_access.roles"})
    assert site.me(site.sign_in(realm_access={"roles": ["admins"]}))["roles"] == ["admin"]


def test_the_id_token_wins(site):
    site.configure(THIN, ROLES)
    assert site.me(site.sign_in(forged={"groups": []}, groups=["admins"]))["roles"] == []


@pytest.mark.parametrize("userinfo", [[200, {"sub": "another", "groups": ["admins"]}],
                                      [200, {"groups": ["admins"]}],
                                      [200, "a.signed.token"], [503, {}], [429, {}], [0]])
def test_a_bad_userinfo_fails_the_sign_in(site, userinfo):
    site.configure(FULL, ROLES)
    assert site.sign_in(userinfo=userinfo).status == 401
    assert site.admin.api("GET", f"/users/{site.name}").status == 404


@pytest.mark.parametrize("settings, userinfo", [({}, [503, {}]), ({}, [0]), (ROLES, [401, {}]),
                                                (ROLES | {"userinfo": False}, [503, {}])])
def test_a_sign_in_works_without_userinfo(site, settings, userinfo):
    site.configure(FULL, settings)
    me = site.me(site.sign_in(userinfo=userinfo))
    assert (me["name"], me["roles"]) == (site.name, [])


@pytest.mark.parametrize("realm", [FULL, THIN])
@pytest.mark.parametrize("settings", [{"username-claim": "email"}, {"user-domains": ["corp.example"]}])
def test_an_unverified_address_is_no_name(site, realm, settings):
    site.configure(realm, settings)
    address = site.name + "@corp.example"
    for verified in (False, "false"):
        assert site.sign_in(email=address, preferred_username=address, email_verified=verified).status == 401
    answer = site.sign_in(email=address, preferred_username=address, email_verified=True)
    assert site.me(answer)["name"] == address


def test_userinfo_has_the_verdict_on_the_address(site):
    site.configure(THIN, {"username-claim": "email"})
    address = site.name + "@corp.example"
    assert site.sign_in(forged={"email": address}, email=address, email_verified=False).status == 401


@both_paths
def test_an_unverified_address_is_not_stored(site):
    site.configure(FULL, {})
    assert not site.me(site.sign_in(email="boss@corp.example", email_verified=False)).get("email")


@pytest.mark.parametrize("algorithm", ["RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384",
                                       "ES512", "EdDSA"])
def test_signature_algorithms(site, algorithm):
    site.configure(THIN, {"client-id": algorithm})
    assert site.me(site.sign_in())["name"] == site.name
    assert site.sign_in(forged={"groups": ["admins"]}).status == 401  # signed with RS256 instead
