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


class World:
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
        yield World(node.start(), slapd)
    finally:
        slapd.stop()
        node.stop()


@pytest.fixture
def world(request, shared):
    """Each test has its own address, so that its failed sign-ins do not count for the next one."""
    request.node.pantera_nodes = [shared.node]
    shared.source = (f"127.0.1.{next(addresses)}", 0)
    shared.remove()
    for user in shared.admin.must("GET", "/users?size=100")["items"]:
        if user["type"] == "ldap":
            shared.admin.must("DELETE", f"/users/{quote(user['name'])}")
    return shared


# --- passwords ---


def test_the_first_request_creates_the_user(world):
    world.slapd.group("builders", world.slapd.person("Ann", mail="ann@example.org"))
    roles = {"CN=Builders, OU=Groups, DC=Example, DC=Org": "dev", f"cn=builders,{BASE}": "ops"}
    assert "warning" not in world.configure(group_roles=roles, login_attributes="mail")
    for typed in ("ann", " ANN ", "ann@example.org"):
        me = world.basic(typed).json()
        assert (me["name"], me["context"], me["email"]) == ("ann", "ldap", "ann@example.org")
    assert world.roles("ann") == ["dev"], "a group of the same cn in another place gives nothing"
    session = world.client(token=world.sign_in("ann").json()["token"])
    assert session.must("GET", "/auth/me")["groups"] == [group_dn("builders")]
    assert len(world.admin.must("GET", "/audit?action=sso.sign_in&resource=ann")["items"]) == 1


def test_a_build_costs_one_bind(world):
    """With the right password and with an old one, on many connections to several workers."""
    dn = world.slapd.person("bob")
    world.configure()
    for password, statuses, binds in ((PASSWORD, {200}, 1), ("an-old-password", {401, 429}, 2)):
        with ThreadPoolExecutor(8) as pool:
            seen = set(pool.map(lambda p: world.basic("bob", p).status, [password] * 24))
        assert seen <= statuses and world.slapd.binds(dn) == binds


def test_a_changed_password_ends_with_the_cache(world):
    dn = world.slapd.person("cat")
    world.configure(cache_seconds=1)
    assert world.basic("cat").status == 200
    world.slapd.replace(dn, "userPassword", "the-next-one")
    assert world.basic("cat", "the-next-one").status == 200
    wait_until("the old password fails", lambda: world.basic("cat").status == 401, pause=0.1)


@pytest.mark.parametrize("change", ["revoke", "disable", "unlink", "toggle"])
def test_an_administrator_ends_a_cached_password_at_once(world, change):
    name = f"dan-{change}"
    dn = world.slapd.person(name)
    number = world.configure()["id"]
    client = world.client(name, PASSWORD)
    client.must("GET", "/auth/me")
    world.slapd.replace(dn, "userPassword", "the-next-one")
    world.admin.must(
        *{
            "revoke": ("POST", f"/admin/revoke-user/{name}"),
            "disable": ("POST", f"/users/{name}/disable"),
            "unlink": ("DELETE", f"/users/{name}/identities/ldap"),
            "toggle": ("PUT", f"/auth-providers/{number}/toggle", {"enabled": False}),
        }[change]
    )
    assert client.api("GET", "/auth/me").status == 401


def test_an_empty_password_is_refused_before_the_bind(world):
    dn = world.slapd.person("eve")
    world.configure()
    assert world.basic("eve", "").status == 401
    assert world.failure(None, name="eve", password="") == ("password", "the password is empty")
    assert world.slapd.binds(dn) == 0


def test_special_characters_are_only_text(world):
    odd = "jörg (ci)*, o'neil"
    dn = world.slapd.person(odd, dn=f"cn=jörg (ci)*\\, o'neil,{PEOPLE}")
    world.slapd.person("fay")
    world.configure(group_base=GROUPS, group_roles={world.slapd.group("odd", dn): "ops"})
    me = world.basic(odd).json()
    assert (me["name"], me["roles"]) == (odd, ["ops"])
    for typed in ("fa*", "*", "fay)(uid=fay", "fa\\79", "\uff46ay"):
        assert world.basic(typed).status == 401, typed
    assert "(uid=fa\\2A)" in world.slapd.log()


def test_two_entries_with_one_name_are_refused(world):
    first = world.slapd.person("twin")
    world.slapd.person("twin", dn=f"cn=twin,{PEOPLE}")
    world.configure(user_base=[PEOPLE, BASE])
    assert world.basic("twin").status == 401 and world.slapd.binds(first) == 0
    assert world.basic("stays").status == 200, "one entry in two bases is one entry"


def test_spellings_of_a_name_share_the_limit_of_attempts(world):
    world.slapd.person("gus")
    world.configure()
    statuses = [world.basic(" " * n + "Gus", f"guess-{n}").status for n in range(20)]
    assert statuses[0] == 401 and 429 in statuses


def test_an_entry_takes_over_a_local_user_only_by_a_link(world):
    dn = world.slapd.person("hal", mail="hal@example.org")
    world.admin.put_user("hal", roles=["ops"])
    world.configure(login_attributes=["mail"])
    assert [world.basic(name).status for name in ("hal", "HAL")] == [401, 401]
    assert world.slapd.binds(dn) == 0, "the password of a local user stays here"
    assert world.basic("hal@example.org").status == 401
    subject = world.steps(name="hal")[4]["detail"].split("; id ")[1].split(";")[0]
    for no_id in (dn, "hal"):
        assert world.admin.api("PUT", "/users/hal/identities/ldap", {"subject": no_id}).status == 400
    world.admin.must("PUT", "/users/hal/identities/ldap", {"subject": subject.upper()})
    assert world.basic("hal").json()["roles"] == ["ops"]
    assert world.basic("hal", LOCAL_PASSWORD).json()["context"] == "local"
    world.admin.must("DELETE", "/users/hal")


def test_a_password_is_refused_until_the_user_is_unlinked(world):
    world.slapd.person("mover")
    world.configure()
    token = world.token_of("mover")
    setting = ("POST", "/users/mover/password", {"new_pass": LOCAL_PASSWORD})
    assert world.admin.api(*setting).status == 400
    for body in ({"pass": LOCAL_PASSWORD}, {"must_change_password": True}):
        assert world.admin.api("PUT", "/users/mover", body).status == 400
    token.must("GET", "/auth/me")
    world.admin.must("DELETE", "/users/mover/identities/ldap")
    world.admin.must(*setting)
    assert world.basic("mover", LOCAL_PASSWORD).json()["context"] == "local"


def test_credentials_in_the_encoding_of_pip(world):
    world.slapd.person("jürgen", userPassword="Grün-§-12345")
    world.configure()
    client = world.client()
    client.authorization = "Basic " + base64.b64encode("jürgen:Grün-§-12345".encode("latin-1")).decode()
    assert client.must("GET", "/auth/me")["name"] == "jürgen"


def test_a_token_works_with_each_name_of_its_person(world):
    dn = world.slapd.person("Una", mail="una@example.org")
    world.configure(login_attributes="mail")
    token = world.client("Una", PASSWORD).must("POST", "/auth/token/generate", {"label": "build"})["token"]
    names = ("UNA", "Una@example.org", "Oona", "admin")
    assert [world.basic(name, token).status for name in names] == [200, 200, 401, 401]
    world.slapd.change(ldif(dn, ["changetype: modrdn", "newrdn: uid=oona", "deleteoldrdn: 1"], {}))
    assert world.basic("oona").status == 200
    assert [world.basic(name, token).status for name in names] == [200, 200, 200, 401]


def test_the_id_identifies_a_person(world):
    """A renamed person keeps the user. A new person with the old name does not get it."""
    dn = world.slapd.person("ida")
    world.configure()
    assert world.basic("ida").status == 200
    world.slapd.change(ldif(dn, ["changetype: modrdn", "newrdn: uid=ida2", "deleteoldrdn: 1"], {}))
    world.slapd.person("ida", userPassword="of-the-new-person")
    assert world.basic("ida2").json()["name"] == "ida"
    assert world.basic("ida", "of-the-new-person").status == 401


def test_a_second_factor_holds_for_a_directory_password(world):
    world.slapd.person("joe")
    world.configure()
    session = world.client(token=world.sign_in("joe").json()["token"])
    secret = session.must("POST", "/auth/mfa/enrol", {"password": PASSWORD})["secret"]
    codes = session.must("POST", "/auth/mfa/confirm", {"mfa_code": totp(secret, int(time.time()) // 30)})[
        "backup_codes"
    ]
    assert (world.basic("joe").status, world.sign_in("joe").status) == (401, 401)
    assert world.sign_in("joe", mfa_code=codes[0]).status == 200


def test_beside_an_openid_provider_that_checks_passwords(world):
    world.configure()
    config = {"url": f"http://127.0.0.1:{free_port()}", "realm": "r", "client-id": "c"}
    world.admin.must("POST", "/auth-providers", {"type": "keycloak", "priority": 1, "config": config})
    assert world.sign_in("stays", "wrong").status == 401
    assert world.sign_in("stays").status == 200


# --- groups ---


@pytest.mark.parametrize("way", ["in-the-user", "in-the-group"])
def test_nested_groups_are_an_option(world, way):
    dn = world.slapd.person(way)
    inner = world.slapd.group(f"inner-{way}", dn)
    outer = world.slapd.group(f"outer-{way}", inner)
    world.slapd.replace(inner, "member", [dn, outer])  # a circle
    settings = {"group_roles": {inner: "dev", outer: "ops"}} | (
        {"group_base": GROUPS} if "group" in way else {}
    )
    for nested, roles in ((False, ["dev"]), (True, ["dev", "ops"])):
        world.configure(nested_groups=nested, **settings)
        assert world.basic(way).json()["roles"] == roles


def test_groups_that_list_names_in_more_than_one_page(world):
    world.slapd.person("kim")
    entry = {"objectClass": "posixGroup", "gidNumber": "1", "memberUid": "kim"}
    world.slapd.change("".join(ldif(group_dn(f"p{n}"), ["changetype: add"], entry) for n in range(510)))
    world.configure(group_base=GROUPS, member_attribute="memberUid", group_roles={group_dn("p509"): "dev"})
    me = world.basic("kim").json()
    assert (me["roles"], len(me["groups"])) == (["dev"], 510)


def test_a_group_lists_a_second_name_and_is_typed_in_another_case(world):
    world.slapd.person("first", uid=["first", "second"])
    world.slapd.add(group_dn("Übersee"), objectClass="posixGroup", gidNumber="1", memberUid="second")
    roles = {group_dn("übersee"): "dev", group_dn("über\N{LATIN SMALL LETTER LONG S}ee"): "ops"}
    world.configure(group_base=GROUPS, member_attribute="memberUid", group_roles=roles)
    assert world.basic("first").json()["roles"] == ["dev"]


def test_allowed_groups(world):
    dn = world.slapd.person("lee")
    world.configure(allowed_groups=[group_dn("allowed")], default_role="dev")
    assert world.basic("lee").status == 401
    assert world.admin.api("GET", "/users/lee").status == 404
    world.slapd.group("allowed", dn)
    assert world.basic("lee").json()["roles"] == ["dev"]


# --- people who leave ---


def test_tokens_follow_a_changed_group_and_a_removed_user(world):
    dn = world.slapd.person("max")
    group = world.slapd.group("moving", dn)
    world.configure(sync_seconds=1, group_roles={group: "dev"})
    token, other = world.token_of("max"), world.token_of("stays")
    assert token.must("GET", "/auth/me")["roles"] == ["dev"]
    world.slapd.replace(group, "member", SERVICE_DN)
    wait_until("the role is gone", lambda: world.roles("max") == [], pause=0.1)
    world.slapd.delete(dn)
    wait_until("the token ends", lambda: token.api("GET", "/auth/me").status == 401, pause=0.1)
    assert world.basic("max").status == 401 and other.api("GET", "/auth/me").status == 200
    assert world.admin.must("GET", "/audit?action=user.enable&resource=max")["items"][0]["actor"] == "system"


def test_the_attributes_of_active_directory(world):
    """The id is binary, and a disabled account counts as gone."""
    guid = uuid.UUID("2a28295c-0000-4fff-8001-020304050607")

    def account(name, identifier):
        more = {
            "objectClass": ["inetOrgPerson", "user"],
            "objectCategory": "person",
            "userAccountControl": "512",
        }
        return world.slapd.person(f"x-{name}", sAMAccountName=name, objectGUID=identifier.bytes_le, **more)

    dn = account("Ned", guid)
    account("Nia", uuid.UUID(int=1))
    world.configure(schema="active-directory", sync_seconds=1)
    assert f"id {guid}" in world.steps(name="ned")[4]["detail"]
    token = world.token_of("ned")
    world.sync()
    assert token.api("GET", "/auth/me").status == 200
    world.slapd.replace(dn, "userAccountControl", "514")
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


def test_one_verdict_on_disabled_and_expired_accounts(world):
    world.configure(sync_seconds=1, user_filter="(uid=*)")
    tokens = {}
    for number, sign in enumerate(ENDED + NOT_ENDED):
        name = f"standing-{number}"
        dn = world.slapd.person(name, objectClass=ANY_ATTRIBUTE)
        tokens[sign] = world.token_of(name)
        world.slapd.replace(dn, *sign)
        if sign in ENDED:
            assert world.basic(name.upper()).status == 401, sign
            assert sign[0] in world.failure(None, name=name)[1]
    world.sync()
    assert [sign for sign, token in tokens.items() if token.api("GET", "/auth/me").status != 200] == ENDED


def test_a_disabled_account_gives_way_to_one_with_its_address(world):
    for name, locked in (("old", "true"), ("present", "false"), ("older", "true")):
        world.slapd.person(name, objectClass=ANY_ATTRIBUTE, mail="same@example.org", nsAccountLock=locked)
    world.configure(login_attributes="mail")
    assert world.basic("same@example.org").json()["name"] == "present"


def test_an_unlocked_account_signs_in_at_once(world):
    policy = world.slapd.add(f"cn=locking,{BASE}", objectClass=["device", "pwdPolicy"],
                             pwdAttribute="userPassword", pwdLockout="TRUE", pwdMaxFailure="1")
    dn = world.slapd.person("locked", pwdPolicySubentry=policy)
    world.configure()
    assert [world.basic("locked", password).status for password in ("wrong", PASSWORD)] == [401, 401]
    world.slapd.replace(dn, "pwdAccountLockedTime", [])
    assert world.basic("locked").status == 200


def test_the_role_of_the_provider_follows_allowed_groups(world):
    dn = world.slapd.person("wanderer")
    group = world.slapd.group("admitted", dn)
    world.admin.put_role("default/ldap", {"api_user_permissions": ["read"]})
    world.configure(sync_seconds=1, allowed_groups=[group])
    token = world.token_of("wanderer")
    world.slapd.replace(group, "member", SERVICE_DN)
    wait_until("no right", lambda: token.api("GET", "/users").status == 403, pause=0.1)
    world.slapd.replace(group, "member", dn)
    wait_until("the right is back", lambda: token.api("GET", "/users").status == 200, pause=0.1)
    world.admin.must("DELETE", "/roles/default/ldap")


def test_a_missing_base_stops_no_other_and_disables_none_of_its_people(world):
    unit = world.slapd.add(f"ou=guests,{BASE}", objectClass="organizationalUnit")
    world.slapd.person("guest", dn=f"uid=guest,{unit}")
    dn = world.slapd.person("leaver")
    world.configure(sync_seconds=1, user_base=[unit, PEOPLE])
    guest, leaver = world.token_of("guest"), world.token_of("leaver")
    world.slapd.change(ldif(unit, ["changetype: modrdn", "newrdn: ou=visitors", "deleteoldrdn: 1"], {}))
    world.slapd.delete(dn)
    assert world.basic("stays").status == 200 and unit in world.failure(None)[1]
    world.sync(FAILED_SYNCS)
    assert [token.api("GET", "/auth/me").status for token in (guest, leaver)] == [200, 401]

    world.slapd.person("leaver")  # another person
    assert world.basic("leaver").status == 401
    assert "not linked to this entry" in world.steps(name="leaver")[-1]["detail"]
    refusals = "/audit?action=login.failed"
    reason = "a disabled directory user"
    wait_until("the reason", lambda: reason in str(world.admin.must("GET", refusals)), pause=0.1)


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


def test_a_search_without_an_answer_harms_nobody_and_protects_nobody_else(world):
    world.slapd.person("unanswered")
    dn = world.slapd.person("went")
    world.configure(id_attribute="uid")
    tokens = [world.token_of(name) for name in ("unanswered", "went")]
    with breaking_at(world.slapd, b"unanswered") as url:
        world.configure(id_attribute="uid", sync_seconds=1, url=url, start_tls=False)
        world.slapd.delete(dn)
        world.sync(FAILED_SYNCS)
    assert [token.api("GET", "/auth/me").status for token in tokens] == [200, 401]


def test_a_failed_search_for_groups_takes_no_role(world):
    roles = {world.slapd.group("kept", world.slapd.person("keeper")): "dev"}
    world.configure(group_base=GROUPS, group_roles=roles)
    token = world.token_of("keeper")
    world.configure(sync_seconds=1, group_base=f"ou=nowhere,{BASE}", group_roles=roles)
    wait_until("the warning", lambda: "comparison_failure" in world.admin.must("GET", "/auth-providers"))
    wait_until("the report", lambda: figure_of(world.admin, 'pantera_periodic_failing{work="directory"}'))
    assert token.must("GET", "/auth/me")["roles"] == ["dev"]


@pytest.mark.parametrize("left", ["(uid=nobody)", "(uid=stays)"])
def test_an_empty_or_thin_answer_disables_nobody(world, left):
    names = [f"crowd-{left[5:-1]}-{n}" for n in range(6 if "stays" in left else 1)]
    world.configure()
    for name in names:
        world.slapd.person(name)
        assert world.basic(name).status == 200
    world.configure(sync_seconds=1, user_filter=left)
    world.sync(FAILED_SYNCS)
    assert all(world.admin.must("GET", f"/users/{name}")["enabled"] for name in names)


def test_a_stopped_server_disables_nobody_and_locks_nobody_out(world):
    world.configure(sync_seconds=1)
    token = world.token_of("stays")
    world.slapd.stop()
    try:
        assert {world.basic(f"somebody-{n}").status for n in range(60)} == {503}
        assert world.sign_in("admin", LOCAL_PASSWORD).status == 200
        world.sync(FAILED_SYNCS)
        assert token.api("GET", "/auth/me").status == 200
        assert world.basic("stays").status == 200, "the password is still cached"
    finally:
        world.slapd.start()


# --- servers and TLS ---


@pytest.fixture
def silent():
    """The port of a server that accepts connections and never answers."""
    with socket.create_server(("127.0.0.1", 0), backlog=64) as listener:
        yield listener.getsockname()[1]


def test_the_next_server_takes_over(world, silent):
    urls = [f"ldap://127.0.0.1:{free_port()}", f"ldaps://127.0.0.1:{silent}", world.slapd.tls_url]
    syncs = figure_of(world.admin, SYNCS)
    assert "or servers failed the test" in world.configure(url=urls, timeout_seconds=2)["warning"]
    assert world.basic("stays").status == 200
    wait_until("the first comparison, which tries them too", lambda: figure_of(world.admin, SYNCS) > syncs)
    failures = figure_of(world.admin, "pantera_ldap_server_failures_total")
    assert world.basic("STAYS").status == 200
    assert figure_of(world.admin, "pantera_ldap_server_failures_total") == failures >= 2


@pytest.mark.parametrize(("start_tls", "step"), [(True, "tls"), (False, "bind")])
def test_a_silent_server_times_out(world, silent, start_tls, step):
    config = world.slapd.config(url=f"ldap://127.0.0.1:{silent}", timeout_seconds=1, start_tls=start_tls)
    failed, detail = world.failure(config)
    assert failed == step and "Timed out" in detail


def test_no_password_goes_to_an_untrusted_server(world, tmp_path):
    slapd, stranger = world.slapd, certificate(tmp_path, "stranger")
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
        assert world.failure(config)[0] == "tls", config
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
def test_the_oldest_version_of_tls(world, make_node, tmp_path, offered, agreed):
    """The limit is the node's own: it holds on a machine whose OpenSSL allows all versions."""
    lax = tmp_path / "openssl.cnf"
    lax.write_text(
        "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = lax\n"
        "[lax]\nMinProtocol = TLSv1\nCipherString = DEFAULT:@SECLEVEL=0\n"
    )
    lax_world = World(make_node(env={"OPENSSL_CONF": str(lax)}), world.slapd)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.set_ciphers("DEFAULT:@SECLEVEL=0")
    context.minimum_version = context.maximum_version = ssl.TLSVersion[offered]
    context.load_cert_chain(world.slapd.ca_file, world.slapd.folder / "server.key")
    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as pool:
        listener.settimeout(30)
        version = pool.submit(handshake, listener, context)
        url = f"ldaps://127.0.0.1:{listener.getsockname()[1]}"
        step, _ = lax_world.failure(world.slapd.config(url=url, timeout_seconds=3))
        assert (version.result(), step) == (agreed, "bind" if agreed else "tls")


def test_a_client_certificate(world, tmp_path):
    strict = Slapd(tmp_path, "TLSVerifyClient demand")
    try:
        strict.person("oda")
        assert world.failure(strict.config())[0] in ("tls", "bind")
        config = strict.config(client_cert_file=strict.ca_file, client_key_file=f"{tmp_path}/server.key")
        assert all(step["ok"] for step in world.steps(config))
    finally:
        strict.stop()


def test_no_sasl_plugin_of_the_machine_is_loaded(world):
    assert "warning" not in world.configure()
    assert "/sasl2/" not in Path(f"/proc/{world.node.process.pid}/maps").read_text()


# --- settings ---


def test_the_test_shows_each_step_and_changes_nothing(world):
    config = world.slapd.config(group_roles={world.slapd.group("tested", world.slapd.person("pam")): "dev"})
    steps = {step["step"]: step["detail"] for step in world.steps(config, name="pam", password=PASSWORD)}
    assert list(steps) == ["connect", "tls", "bind", "users", "user", "groups", "roles", "password"]
    assert (steps["groups"], steps["roles"]) == (group_dn("tested"), "dev")
    assert world.admin.api("GET", "/users/pam").status == 404
    assert world.failure(config | {"bind-password": "wrong"})[0] == "bind"
    assert world.failure(config | {"user-base": f"ou=nowhere,{BASE}"})[0] == "users"
    assert world.failure(config, name="nobody")[0] == "user"
    assert world.failure(config, name="pam", password="wrong")[0] == "password"


def test_invalid_settings_name_the_field(world):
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
        body = {"type": "ldap", "config": world.slapd.config() | {field: value}}
        r = world.admin.api("POST", "/auth-providers", body)
        assert r.status == 400 and f"{field}'" in r.json()["message"], (field, value, r)


def test_the_stored_bind_password_stays_with_its_address(world):
    number = world.configure()["id"]
    shown = world.admin.must("GET", "/auth-providers")["providers"][1]["config"]
    assert SERVICE_PASSWORD not in json.dumps(
        [shown, world.admin.must("GET", "/audit?action=provider.create")]
    )
    for change in (
        {"url": world.slapd.tls_url},
        {"url": [world.slapd.url, world.slapd.tls_url]},
        {"start-tls": False},
    ):
        saved = world.admin.api("PUT", f"/auth-providers/{number}/config", shown | change)
        tested = world.admin.api("POST", "/auth-providers/test", {"type": "ldap", "config": shown | change})
        assert all(r.status == 400 and b"again" in r.body for r in (saved, tested)), change
    assert all(step["ok"] for step in world.steps(shown | {"cache-seconds": 5}))


def test_only_a_full_administrator_chooses_the_servers(world):
    number = world.configure()["id"]
    world.admin.put_role("manager", {"api_admin_permissions": ["*"]})
    world.admin.put_user("manager", roles=["manager"])
    manager = world.client("manager", LOCAL_PASSWORD)
    for r in (
        manager.api("PUT", f"/auth-providers/{number}/config", world.slapd.config()),
        manager.api("POST", "/auth-providers/test", {"type": "ldap"}),
    ):
        assert r.status == 403 and b"any linked user" in r.body, r


def test_the_command_line(world, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{world.node.api_port}")
    env = {"PANTERA_TOKEN": world.admin.authorization.split()[1], "PANTERA_DIRECTORY_PASS": PASSWORD}
    (tmp_path / "ldap.json").write_text(json.dumps(world.slapd.config()))
    cli("provider", "add", "ldap", "--file", str(tmp_path / "ldap.json"), env=env)
    shown = cli("provider", "test", "ldap", "--name", "stays", "--with-password", env=env)
    assert "accepted" in shown
    failing = cli.start("provider", "test", "ldap", f"user-base=ou=x,{BASE}", env=env)
    assert "No such object" in failing.communicate(timeout=60)[0] and failing.returncode == 1
    world.admin.put_user("linked")
    cli("provider", "link", "ldap", "linked", shown.split("; id ")[1].split(";")[0], env=env)
    assert world.basic("stays").json()["name"] == "linked"
    cli("provider", "unlink", "ldap", "linked", env=env)
    assert world.basic("stays").json()["name"] == "stays"
