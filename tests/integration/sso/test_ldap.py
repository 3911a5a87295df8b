# SPDX-License-Identifier: Apache-2.0
"""Sign-in with a directory, against a real slapd and one node."""

import base64
import contextlib
import json
import select
import socket
import socketserver
import ssl
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from itertools import count
from pathlib import Path
from urllib.parse import quote

import pytest

from command_line import Cli
from pantera import PASSWORD as LOCAL_PASSWORD
from pantera import Client, Node, figure_of, free_port, wait_until
from people import totp
from slapd import (
    BASE,
    GROUPS,
    PASSWORD,
    PEOPLE,
    SERVICE_DN,
    SERVICE_PASSWORD,
    Slapd,
    certificate,
    group_dn,
    ldif,
)

SYNCS, FAILED_SYNCS = "pantera_ldap_syncs_total", 'pantera_ldap_syncs_total{result="failed"}'
addresses = count(2)


class DirectorySite:
    """A node whose users sign in with the directory `slapd`."""

    def __init__(self, node, slapd):
        self.node, self.slapd, self.admin = node, slapd, node.admin()
        self.source = None
        for role in ("dev", "ops"):
            self.admin.put_role(role, {"adapter_basic_permissions": {role: ["read"]}})

    def configure(self, **more):
        """Replaces the provider. Returns the answer."""
        self.remove()
        return self.admin.must(
            "POST", "/auth-providers", {"type": "ldap", "config": self.slapd.config(**more)}
        )

    def remove(self):
        for row in self.admin.must("GET", "/auth-providers")["providers"][1:]:
            self.admin.must("DELETE", f"/auth-providers/{row['id']}")

    def client(self, *credentials, **more):
        client = Client(self.node, *credentials, **more)
        client.source = self.source
        return client

    def basic(self, name, password=PASSWORD):
        return self.client(name, password).api("GET", "/auth/me")

    def sign_in(self, name, password=PASSWORD, **more):
        return self.client().api("POST", "/auth/token", {"name": name, "pass": password, **more})

    def token_of(self, name):
        made = self.client(name, PASSWORD).must("POST", "/auth/token/generate", {"label": "build"})
        return self.client(token=made["token"])

    def roles(self, name):
        return self.admin.must("GET", f"/users/{name}")["roles"]

    def steps(self, config=None, **more):
        body = {"type": "ldap", **({"config": config} if config else {}), **more}
        answer = self.admin.must("POST", "/auth-providers/test", body)
        assert answer["ok"] == all(step["ok"] for step in answer["steps"])
        return answer["steps"]

    def failure(self, config, **more):
        """The first step that fails, and its text."""
        return next((s["step"], s["detail"]) for s in self.steps(config, **more) if not s["ok"])

    def sync(self, metric=SYNCS):
        """Waits for a comparison that has begun after this call."""
        before = figure_of(self.admin, metric)
        wait_until("two comparisons", lambda: figure_of(self.admin, metric) >= before + 2, pause=0.1)


@pytest.fixture(scope="module")
def shared(tmp_path_factory):
    slapd = Slapd(tmp_path_factory.mktemp("slapd"))
    node = Node(str(tmp_path_factory.mktemp("ldap")), config={"workers": 3})
    try:
        slapd.person("stays")
        yield DirectorySite(node.start(), slapd)
    finally:
        slapd.stop()
        node.stop()


@pytest.fixture
def site(request, shared):
    """Each test has its own address, so that its failed sign-ins do not count for the next one."""
    request.node.pantera_nodes = [shared.node]
    shared.source = (f"127.0.1.{next(addresses)}", 0)
    shared.remove()
    for user in shared.admin.must("GET", "/users?size=100")["items"]:
        if user["type"] == "ldap":
            shared.admin.must("DELETE", f"/users/{quote(user['name'])}")
    return shared


# --- passwords ---


def test_a_password_in_the_name_field_is_not_recorded(site):
    site.configure()
    typed = "typed-into-the-wrong-field"
    assert site.basic(typed).status == 401
    wait_until("the audit row", lambda: "matches this user name" in str(site.admin.must("GET", "/audit")))
    assert typed not in str(site.admin.must("GET", "/audit")) + site.node.log().decode()


def test_the_first_request_creates_the_user(site):
    site.slapd.group("builders", site.slapd.person("Ann", mail="ann@example.org"))
    roles = {"CN=Builders, OU=Groups, DC=Example, DC=Org": "dev", f"cn=builders,{BASE}": "ops"}
    assert "warning" not in site.configure(group_roles=roles, login_attributes="mail")
    for typed in ("ann", " ANN ", "ann@example.org"):
        me = site.basic(typed).json()
        assert (me["name"], me["context"], me["email"]) == ("ann", "ldap", "ann@example.org")
    assert site.roles("ann") == ["dev"], "a group of the same cn in another place gives nothing"
    session = site.client(token=site.sign_in("ann").json()["token"])
    assert session.must("GET", "/auth/me")["groups"] == [group_dn("builders")]
    assert len(site.admin.must("GET", "/audit?action=sso.sign_in&resource=ann")["items"]) == 1


def test_a_build_costs_one_bind(site):
    """With the right password and with an old one, on many connections to several workers."""
    dn = site.slapd.person("bob")
    site.configure()
    for password, statuses, binds in ((PASSWORD, {200}, 1), ("an-old-password", {401, 429}, 2)):
        with ThreadPoolExecutor(8) as pool:
            seen = set(pool.map(lambda p: site.basic("bob", p).status, [password] * 24))
        assert seen <= statuses and site.slapd.binds(dn) == binds


def test_a_changed_password_ends_with_the_cache(site):
    dn = site.slapd.person("cat")
    site.configure(cache_seconds=1)
    assert site.basic("cat").status == 200
    site.slapd.replace(dn, "userPassword", "the-next-one")
    assert site.basic("cat", "the-next-one").status == 200
    wait_until("the old password fails", lambda: site.basic("cat").status == 401, pause=0.1)


@pytest.mark.parametrize("change", ["revoke", "disable", "unlink", "toggle"])
def test_an_administrator_ends_a_cached_password_at_once(site, change):
    name = f"dan-{change}"
    dn = site.slapd.person(name)
    number = site.configure()["id"]
    client = site.client(name, PASSWORD)
    client.must("GET", "/auth/me")
    site.slapd.replace(dn, "userPassword", "the-next-one")
    site.admin.must(
        *{
            "revoke": ("POST", f"/admin/revoke-user/{name}"),
            "disable": ("POST", f"/users/{name}/disable"),
            "unlink": ("DELETE", f"/users/{name}/identities/ldap"),
            "toggle": ("PUT", f"/auth-providers/{number}/toggle", {"enabled": False}),
        }[change]
    )
    assert client.api("GET", "/auth/me").status == 401


def test_an_empty_password_is_refused_before_the_bind(site):
    dn = site.slapd.person("eve")
    site.configure()
    assert site.basic("eve", "").status == 401
    assert site.failure(None, name="eve", password="") == ("password", "the password is empty")
    assert site.slapd.binds(dn) == 0


def test_special_characters_are_only_text(site):
    odd = "jörg (ci)*, o'neil"
    dn = site.slapd.person(odd, dn=f"cn=jörg (ci)*\\, o'neil,{PEOPLE}")
    site.slapd.person("fay")
    site.configure(group_base=GROUPS, group_roles={site.slapd.group("odd", dn): "ops"})
    me = site.basic(odd).json()
    assert (me["name"], me["roles"]) == (odd, ["ops"])
    for typed in ("fa*", "*", "fay)(uid=fay", "fa\\79", "\uff46ay"):
        assert site.basic(typed).status == 401, typed
    assert "(uid=fa\\2A)" in site.slapd.log()


def test_two_entries_with_one_name_are_refused(site):
    first = site.slapd.person("twin")
    site.slapd.person("twin", dn=f"cn=twin,{PEOPLE}")
    site.configure(user_base=[PEOPLE, BASE])
    assert site.basic("twin").status == 401 and site.slapd.binds(first) == 0
    assert site.basic("stays").status == 200, "one entry in two bases is one entry"


def test_spellings_of_a_name_share_the_limit_of_attempts(site):
    site.slapd.person("gus")
    site.configure()
    statuses = [site.basic(" " * n + "Gus", f"guess-{n}").status for n in range(20)]
    assert statuses[0] == 401 and 429 in statuses


def test_an_entry_takes_over_a_local_user_only_by_a_link(site):
    dn = site.slapd.person("hal", mail="hal@example.org")
    site.admin.put_user("hal", roles=["ops"])
    site.configure(login_attributes=["mail"])
    assert [site.basic(name).status for name in ("hal", "HAL")] == [401, 401]
    assert site.slapd.binds(dn) == 0, "the password of a local user stays here"
    assert site.basic("hal@example.org").status == 401
    subject = site.steps(name="hal")[4]["detail"].split("; id ")[1].split(";")[0]
    for no_id in (dn, "hal"):
        assert site.admin.api("PUT", "/users/hal/identities/ldap", {"subject": no_id}).status == 400
    site.admin.must("PUT", "/users/hal/identities/ldap", {"subject": subject.upper()})
    assert site.basic("hal").json()["roles"] == ["ops"]
    assert site.basic("hal", LOCAL_PASSWORD).json()["context"] == "local"
    site.admin.must("DELETE", "/users/hal")


def test_a_password_is_refused_until_the_user_is_unlinked(site):
    site.slapd.person("mover")
    site.configure()
    token = site.token_of("mover")
    setting = ("POST", "/users/mover/password", {"new_pass": LOCAL_PASSWORD})
    assert site.admin.api(*setting).status == 400
    for body in ({"pass": LOCAL_PASSWORD}, {"must_change_password": True}):
        assert site.admin.api("PUT", "/users/mover", body).status == 400
    token.must("GET", "/auth/me")
    site.admin.must("DELETE", "/users/mover/identities/ldap")
    site.admin.must(*setting)
    assert site.basic("mover", LOCAL_PASSWORD).json()["context"] == "local"


def test_credentials_in_the_encoding_of_pip(site):
    site.slapd.person("jürgen", userPassword="Grün-§-12345")
    site.configure()
    client = site.client()
    client.authorization = "Basic " + base64.b64encode("jürgen:Grün-§-12345".encode("latin-1")).decode()
    assert client.must("GET", "/auth/me")["name"] == "jürgen"


def test_a_token_works_with_each_name_of_its_person(site):
    dn = site.slapd.person("Una", mail="una@example.org")
    site.configure(login_attributes="mail")
    token = site.client("Una", PASSWORD).must("POST", "/auth/token/generate", {"label": "build"})["token"]
    names = ("UNA", "Una@example.org", "Oona", "admin")
    assert [site.basic(name, token).status for name in names] == [200, 200, 401, 401]
    site.slapd.change(ldif(dn, ["changetype: modrdn", "newrdn: uid=oona", "deleteoldrdn: 1"], {}))
    assert site.basic("oona").status == 200
    assert [site.basic(name, token).status for name in names] == [200, 200, 200, 401]


def test_the_id_identifies_a_person(site):
    """A renamed person keeps the user. A new person with the old name does not get it."""
    dn = site.slapd.person("ida")
    site.configure()
    assert site.basic("ida").status == 200
    site.slapd.change(ldif(dn, ["changetype: modrdn", "newrdn: uid=ida2", "deleteoldrdn: 1"], {}))
    site.slapd.person("ida", userPassword="of-the-new-person")
    assert site.basic("ida2").json()["name"] == "ida"
    assert site.basic("ida", "of-the-new-person").status == 401


def test_a_second_factor_holds_for_a_directory_password(site):
    site.slapd.person("joe")
    site.configure()
    session = site.client(token=site.sign_in("joe").json()["token"])
    secret = session.must("POST", "/auth/mfa/enrol", {"password": PASSWORD})["secret"]
    codes = session.must("POST", "/auth/mfa/confirm", {"mfa_code": totp(secret, int(time.time()) // 30)})[
        "backup_codes"
    ]
    assert (site.basic("joe").status, site.sign_in("joe").status) == (401, 401)
    assert site.sign_in("joe", mfa_code=codes[0]).status == 200


def test_beside_an_openid_provider_that_checks_passwords(site):
    site.configure()
    config = {"url": f"http://127.0.0.1:{free_port()}", "realm": "r", "client-id": "c"}
    site.admin.must("POST", "/auth-providers", {"type": "keycloak", "priority": 1, "config": config})
    assert site.sign_in("stays", "wrong").status == 401
    assert site.sign_in("stays").status == 200


# --- groups ---


@pytest.mark.parametrize("way", ["in-the-user", "in-the-group"])
def test_nested_groups_are_an_option(site, way):
    dn = site.slapd.person(way)
    inner = site.slapd.group(f"inner-{way}", dn)
    outer = site.slapd.group(f"outer-{way}", inner)
    site.slapd.replace(inner, "member", [dn, outer])  # a circle
    settings = {"group_roles": {inner: "dev", outer: "ops"}} | (
        {"group_base": GROUPS} if "group" in way else {}
    )
    for nested, roles in ((False, ["dev"]), (True, ["dev", "ops"])):
        site.configure(nested_groups=nested, **settings)
        assert site.basic(way).json()["roles"] == roles


def test_groups_that_list_names_in_more_than_one_page(site):
    site.slapd.person("kim")
    entry = {"objectClass": "posixGroup", "gidNumber": "1", "memberUid": "kim"}
    site.slapd.change("".join(ldif(group_dn(f"p{n}"), ["changetype: add"], entry) for n in range(510)))
    site.configure(group_base=GROUPS, member_attribute="memberUid", group_roles={group_dn("p509"): "dev"})
    me = site.basic("kim").json()
    assert (me["roles"], len(me["groups"])) == (["dev"], 510)


def test_a_group_lists_a_second_name_and_is_typed_in_another_case(site):
    site.slapd.person("first", uid=["first", "second"])
    site.slapd.add(group_dn("Übersee"), objectClass="posixGroup", gidNumber="1", memberUid="second")
    roles = {group_dn("übersee"): "dev", group_dn("über\N{LATIN SMALL LETTER LONG S}ee"): "ops"}
    site.configure(group_base=GROUPS, member_attribute="memberUid", group_roles=roles)
    assert site.basic("first").json()["roles"] == ["dev"]


def test_allowed_groups(site):
    dn = site.slapd.person("lee")
    site.configure(allowed_groups=[group_dn("allowed")], default_role="dev")
    assert site.basic("lee").status == 401
    assert site.admin.api("GET", "/users/lee").status == 404
    site.slapd.group("allowed", dn)
    assert site.basic("lee").json()["roles"] == ["dev"]


# --- people who leave ---


def test_tokens_follow_a_changed_group_and_a_removed_user(site):
    dn = site.slapd.person("max")
    group = site.slapd.group("moving", dn)
    site.configure(sync_seconds=1, group_roles={group: "dev"})
    token, other = site.token_of("max"), site.token_of("stays")
    assert token.must("GET", "/auth/me")["roles"] == ["dev"]
    site.slapd.replace(group, "member", SERVICE_DN)
    wait_until("the role is gone", lambda: site.roles("max") == [], pause=0.1)
    site.slapd.delete(dn)
    wait_until("the token ends", lambda: token.api("GET", "/auth/me").status == 401, pause=0.1)
    assert site.basic("max").status == 401 and other.api("GET", "/auth/me").status == 200
    assert site.admin.must("GET", "/audit?action=user.enable&resource=max")["items"][0]["actor"] == "system"


def test_the_attributes_of_active_directory(site):
    """The id is binary, and a disabled account counts as gone."""
    guid = uuid.UUID("2a28295c-0000-4fff-8001-020304050607")

    def account(name, identifier):
        more = {
            "objectClass": ["inetOrgPerson", "user"],
            "objectCategory": "person",
            "userAccountControl": "512",
        }
        return site.slapd.person(f"x-{name}", sAMAccountName=name, objectGUID=identifier.bytes_le, **more)

    dn = account("Ned", guid)
    account("Nia", uuid.UUID(int=1))
    site.configure(schema="active-directory", sync_seconds=1)
    assert f"id {guid}" in site.steps(name="ned")[4]["detail"]
    token = site.token_of("ned")
    site.sync()
    assert token.api("GET", "/auth/me").status == 200
    site.slapd.replace(dn, "userAccountControl", "514")
    wait_until("the token ends", lambda: token.api("GET", "/auth/me").status == 401, pause=0.1)


ENDED = [
    ("userAccountControl", "66050"), ("accountExpires", "132000000000000000"), ("shadowExpire", "1"),
    ("msDS-UserAccountDisabled", "TRUE"), ("nsAccountLock", "true"), ("pwdEndTime", "2020010112Z"),
    ("pwdAccountLockedTime", "000001010000Z"), ("krbPrincipalExpiration", "20200101120000.5+0200"),
]
NOT_ENDED = [
    ("userAccountControl", "66048"), ("accountExpires", "0"), ("accountExpires", str(2**63 - 1)),
    ("shadowExpire", "-1"), ("shadowExpire", "0"), ("shadowExpire", "99999"), ("nsAccountLock", "false"),
    ("pwdEndTime", "29990101000000Z"), ("pwdAccountLockedTime", "20200101000000Z"),
    ("krbPrincipalExpiration", "soon"),
]
ANY_ATTRIBUTE = ["inetOrgPerson", "extensibleObject"]


def test_one_verdict_on_disabled_and_expired_accounts(site):
    site.configure(sync_seconds=1, user_filter="(uid=*)")
    tokens = {}
    for number, sign in enumerate(ENDED + NOT_ENDED):
        name = f"standing-{number}"
        dn = site.slapd.person(name, objectClass=ANY_ATTRIBUTE)
        tokens[sign] = site.token_of(name)
        site.slapd.replace(dn, *sign)
        if sign in ENDED:
            assert site.basic(name.upper()).status == 401, sign
            assert sign[0] in site.failure(None, name=name)[1]
    site.sync()
    assert [sign for sign, token in tokens.items() if token.api("GET", "/auth/me").status != 200] == ENDED


def test_a_disabled_account_gives_way_to_one_with_its_address(site):
    for name, locked in (("old", "true"), ("present", "false"), ("older", "true")):
        site.slapd.person(name, objectClass=ANY_ATTRIBUTE, mail="same@example.org", nsAccountLock=locked)
    site.configure(login_attributes="mail")
    assert site.basic("same@example.org").json()["name"] == "present"


def test_an_unlocked_account_signs_in_at_once(site):
    policy = site.slapd.add(f"cn=locking,{BASE}", objectClass=["device", "pwdPolicy"],
                             pwdAttribute="userPassword", pwdLockout="TRUE", pwdMaxFailure="1")
    dn = site.slapd.person("locked", pwdPolicySubentry=policy)
    site.configure()
    assert [site.basic("locked", password).status for password in ("wrong", PASSWORD)] == [401, 401]
    site.slapd.replace(dn, "pwdAccountLockedTime", [])
    assert site.basic("locked").status == 200


def test_the_role_of_the_provider_follows_allowed_groups(site):
    dn = site.slapd.person("wanderer")
    group = site.slapd.group("admitted", dn)
    site.admin.put_role("default/ldap", {"api_user_permissions": ["read"]})
    site.configure(sync_seconds=1, allowed_groups=[group])
    token = site.token_of("wanderer")
    site.slapd.replace(group, "member", SERVICE_DN)
    wait_until("no right", lambda: token.api("GET", "/users").status == 403, pause=0.1)
    site.slapd.replace(group, "member", dn)
    wait_until("the right is back", lambda: token.api("GET", "/users").status == 200, pause=0.1)
    site.admin.must("DELETE", "/roles/default/ldap")


def test_a_missing_base_stops_no_other_and_disables_none_of_its_people(site):
    unit = site.slapd.add(f"ou=guests,{BASE}", objectClass="organizationalUnit")
    site.slapd.person("guest", dn=f"uid=guest,{unit}")
    dn = site.slapd.person("leaver")
    site.configure(sync_seconds=1, user_base=[unit, PEOPLE])
    guest, leaver = site.token_of("guest"), site.token_of("leaver")
    site.slapd.change(ldif(unit, ["changetype: modrdn", "newrdn: ou=visitors", "deleteoldrdn: 1"], {}))
    site.slapd.delete(dn)
    assert site.basic("stays").status == 200 and unit in site.failure(None)[1]
    site.sync(FAILED_SYNCS)
    assert [token.api("GET", "/auth/me").status for token in (guest, leaver)] == [200, 401]

    site.slapd.person("leaver")  # another person
    assert site.basic("leaver").status == 401
    assert "not linked to this entry" in site.steps(name="leaver")[-1]["detail"]
    refusals = "/audit?action=login.failed"
    reason = "a disabled directory user"
    wait_until("the reason", lambda: reason in str(site.admin.must("GET", refusals)), pause=0.1)


@contextlib.contextmanager
def breaking_at(slapd, word):
    """The URL of a relay that closes the connection when a request has `word`."""

    class Relay(socketserver.BaseRequestHandler):
        def handle(self):
            with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", slapd.port)) as far:
                other = {self.request: far, far: self.request}
                while True:
                    ready = select.select(list(other), [], [])[0][0]
                    data = ready.recv(65536)
                    if not data or (ready is self.request and word in data):
                        return
                    other[ready].sendall(data)

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Relay) as relay:
        threading.Thread(target=relay.serve_forever, args=(0.05,)).start()
        try:
            yield f"ldap://127.0.0.1:{relay.server_address[1]}"
        finally:
            relay.shutdown()


def test_a_search_without_an_answer_harms_nobody_and_protects_nobody_else(site):
    site.slapd.person("unanswered")
    dn = site.slapd.person("went")
    site.configure(id_attribute="uid")
    tokens = [site.token_of(name) for name in ("unanswered", "went")]
    with breaking_at(site.slapd, b"unanswered") as url:
        site.configure(id_attribute="uid", sync_seconds=1, url=url, start_tls=False)
        site.slapd.delete(dn)
        site.sync(FAILED_SYNCS)
    assert [token.api("GET", "/auth/me").status for token in tokens] == [200, 401]


def test_a_failed_search_for_groups_takes_no_role(site):
    roles = {site.slapd.group("kept", site.slapd.person("keeper")): "dev"}
    site.configure(group_base=GROUPS, group_roles=roles)
    token = site.token_of("keeper")
    site.configure(sync_seconds=1, group_base=f"ou=nowhere,{BASE}", group_roles=roles)
    wait_until("the warning", lambda: "comparison_failure" in site.admin.must("GET", "/auth-providers"))
    wait_until("the report", lambda: figure_of(site.admin, 'pantera_periodic_failing{work="directory"}'))
    assert token.must("GET", "/auth/me")["roles"] == ["dev"]


@pytest.mark.parametrize("left", ["(uid=nobody)", "(uid=stays)"])
def test_an_empty_or_thin_answer_disables_nobody(site, left):
    names = [f"crowd-{left[5:-1]}-{n}" for n in range(6 if "stays" in left else 1)]
    site.configure()
    for name in names:
        site.slapd.person(name)
        assert site.basic(name).status == 200
    site.configure(sync_seconds=1, user_filter=left)
    site.sync(FAILED_SYNCS)
    assert all(site.admin.must("GET", f"/users/{name}")["enabled"] for name in names)


def test_a_stopped_server_disables_nobody_and_locks_nobody_out(site):
    site.configure(sync_seconds=1)
    token = site.token_of("stays")
    site.slapd.stop()
    try:
        assert {site.basic(f"somebody-{n}").status for n in range(60)} == {503}
        assert site.sign_in("admin", LOCAL_PASSWORD).status == 200
        site.sync(FAILED_SYNCS)
        assert token.api("GET", "/auth/me").status == 200
        assert site.basic("stays").status == 200, "the password is still cached"
    finally:
        site.slapd.start()


# --- servers and TLS ---


@pytest.fixture
def silent():
    """The port of a server that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listener:
        yield listener.getsockname()[1]


def test_the_next_server_takes_over(site, silent):
    urls = [f"ldap://127.0.0.1:{free_port()}", f"ldaps://127.0.0.1:{silent}", site.slapd.tls_url]
    syncs = figure_of(site.admin, SYNCS)
    assert "or servers failed the test" in site.configure(url=urls, timeout_seconds=2)["warning"]
    assert site.basic("stays").status == 200
    wait_until("the first comparison, which tries them too", lambda: figure_of(site.admin, SYNCS) > syncs)
    failures = figure_of(site.admin, "pantera_ldap_server_failures_total")
    assert site.basic("STAYS").status == 200
    assert figure_of(site.admin, "pantera_ldap_server_failures_total") == failures >= 2


@pytest.mark.parametrize(("start_tls", "step"), [(True, "tls"), (False, "bind")])
def test_a_silent_server_times_out(site, silent, start_tls, step):
    config = site.slapd.config(url=f"ldap://127.0.0.1:{silent}", timeout_seconds=1, start_tls=start_tls)
    failed, detail = site.failure(config)
    assert failed == step and "Timed out" in detail


def test_no_password_goes_to_an_untrusted_server(site, tmp_path):
    slapd, stranger = site.slapd, certificate(tmp_path, "stranger")
    binds = slapd.binds(SERVICE_DN)
    system_only = slapd.config()
    del system_only["ca-file"]
    for config in (
        slapd.config(ca_file=stranger),
        slapd.config(ca_file=stranger, url=slapd.tls_url),
        slapd.config(ca_file=f"{tmp_path}/missing"),
        slapd.config(url=f"ldaps://127.0.0.2:{slapd.tls_port}"),
        system_only,
    ):
        assert site.failure(config)[0] == "tls", config
    assert slapd.binds(SERVICE_DN) == binds


def handshake(listener, context):
    """The version of TLS that the next client agrees to, or None. The answer to its bind stops halfway."""
    with listener.accept()[0] as connection:
        connection.settimeout(30)
        try:
            with context.wrap_socket(connection, server_side=True) as secured:
                version = secured.version()
                secured.recv(4096)
                secured.sendall(b"\x30\x0c\x02\x01\x01\x61\x07\x0a\x01\x00\x04")
                secured.recv(4096)  # the client must give up first
                return version
        except OSError:
            return None


@pytest.mark.filterwarnings("ignore:ssl.TLSVersion:DeprecationWarning")
@pytest.mark.parametrize(("offered", "agreed"), [("TLSv1_1", None), ("TLSv1_2", "TLSv1.2")])
def test_the_oldest_version_of_tls(site, make_node, tmp_path, offered, agreed):
    """The limit is the node's own: it holds on a machine whose OpenSSL allows all versions."""
    lax = tmp_path / "openssl.cnf"
    lax.write_text(
        "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = lax\n"
        "[lax]\nMinProtocol = TLSv1\nCipherString = DEFAULT:@SECLEVEL=0\n"
    )
    lax_site = DirectorySite(make_node(env={"OPENSSL_CONF": str(lax)}), site.slapd)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion[offered]
    context.load_cert_chain(site.slapd.ca_file, site.slapd.folder / "server.key")
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(30)
        version = pool.submit(handshake, listener, context)
        url = f"ldaps://127.0.0.1:{listener.getsockname()[1]}"
        step, _ = lax_site.failure(site.slapd.config(url=url, timeout_seconds=3))
        assert (version.result(), step) == (agreed, "bind" if agreed else "tls")


def test_a_client_certificate(site, tmp_path):
    strict = Slapd(tmp_path, "TLSVerifyClient demand")
    try:
        strict.person("oda")
        assert site.failure(strict.config())[0] in ("tls", "bind")
        config = strict.config(client_cert_file=strict.ca_file, client_key_file=f"{tmp_path}/server.key")
        assert all(step["ok"] for step in site.steps(config))
    finally:
        strict.stop()


def test_no_sasl_plugin_of_the_machine_is_loaded(site):
    assert "warning" not in site.configure()
    assert "/sasl2/" not in Path(f"/proc/{site.node.process.pid}/maps").read_text()


# --- settings ---


def test_the_test_shows_each_step_and_changes_nothing(site):
    config = site.slapd.config(group_roles={site.slapd.group("tested", site.slapd.person("pam")): "dev"})
    steps = {step["step"]: step["detail"] for step in site.steps(config, name="pam", password=PASSWORD)}
    assert list(steps) == ["connect", "tls", "bind", "users", "user", "groups", "roles", "password"]
    assert (steps["groups"], steps["roles"]) == (group_dn("tested"), "dev")
    assert site.admin.api("GET", "/users/pam").status == 404
    assert site.failure(config | {"bind-password": "wrong"})[0] == "bind"
    assert site.failure(config | {"user-base": f"ou=nowhere,{BASE}"})[0] == "users"
    assert site.failure(config, name="nobody")[0] == "user"
    assert site.failure(config, name="pam", password="wrong")[0] == "password"


def test_invalid_settings_name_the_field(site):
    for field, value in [
        ("url", "https://ldap.example"),
        ("url", "ldap://ldap.example/dc=example"),
        ("url", "ldap://ldap.example:70000"),
        ("url", []),
        ("user-base", "people"),
        ("user-filter", "objectClass=person"),
        ("user-filter", "(&(a=b)(c=d)"),
        ("user-filter", "(uid={0})"),
        ("username-attribute", "uid)(x"),
        ("group-roles", {"builders": "dev"}),
        ("allowed-groups", ["builders"]),
        ("member-attribute", "member"),
        ("bind-password", ""),
        ("schema", "novell"),
        ("sync-seconds", 0),
        ("cache-seconds", "5m"),
        ("client-key-file", "/key"),
        ("issuer", "https://login.example"),
    ]:
        body = {"type": "ldap", "config": site.slapd.config() | {field: value}}
        r = site.admin.api("POST", "/auth-providers", body)
        assert r.status == 400 and f"{field}'" in r.json()["message"], (field, value, r)


def test_the_stored_bind_password_stays_with_its_address(site):
    number = site.configure()["id"]
    shown = site.admin.must("GET", "/auth-providers")["providers"][1]["config"]
    assert SERVICE_PASSWORD not in json.dumps(
        [shown, site.admin.must("GET", "/audit?action=provider.create")]
    )
    for change in (
        {"url": site.slapd.tls_url},
        {"url": [site.slapd.url, site.slapd.tls_url]},
        {"start-tls": False},
    ):
        saved = site.admin.api("PUT", f"/auth-providers/{number}/config", shown | change)
        tested = site.admin.api("POST", "/auth-providers/test", {"type": "ldap", "config": shown | change})
        assert all(r.status == 400 and b"again" in r.body for r in (saved, tested)), change
    assert all(step["ok"] for step in site.steps(shown | {"cache-seconds": 5}))


def test_only_a_full_administrator_chooses_the_servers(site):
    number = site.configure()["id"]
    site.admin.put_role("manager", {"api_admin_permissions": ["*"]})
    site.admin.put_user("manager", roles=["manager"])
    manager = site.client("manager", LOCAL_PASSWORD)
    for r in (
        manager.api("PUT", f"/auth-providers/{number}/config", site.slapd.config()),
        manager.api("POST", "/auth-providers/test", {"type": "ldap"}),
    ):
        assert r.status == 403 and b"any linked user" in r.body, r


def test_the_command_line(site, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{site.node.api_port}")
    env = {"PANTERA_TOKEN": site.admin.authorization.split()[1], "PANTERA_DIRECTORY_PASS": PASSWORD}
    (tmp_path / "ldap.json").write_text(json.dumps(site.slapd.config()))
    cli("provider", "add", "ldap", "--file", str(tmp_path / "ldap.json"), env=env)
    shown = cli("provider", "test", "ldap", "--name", "stays", "--with-password", env=env)
    assert "accepted" in shown
    failing = cli.start("provider", "test", "ldap", f"user-base=ou=x,{BASE}", env=env)
    assert "No such object" in failing.communicate(timeout=60)[0] and failing.returncode == 1
    site.admin.put_user("linked")
    cli("provider", "link", "ldap", "linked", shown.split("; id ")[1].split(";")[0], env=env)
    assert site.basic("stays").json()["name"] == "linked"
    cli("provider", "unlink", "ldap", "linked", env=env)
    assert site.basic("stays").json()["name"] == "stays"
