# SPDX-License-Identifier: Apache-2.0
"""People join and leave a real Active Directory: a Samba domain controller."""

import pytest

from pantera import Client, figure_of, wait_until
from samba_domain import DOMAIN, Samba
from slapd import PASSWORD

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def samba(tmp_path_factory):
    server = Samba(tmp_path_factory.mktemp("dc"))
    yield server
    server.stop()


def connect(node, config):
    admin = node.admin()
    admin.put_repo("files")
    admin.put("/files/a", b"a")
    admin.put_role("default/ldap", {"files": ["read"]})
    assert "warning" not in admin.must("POST", "/auth-providers", {"type": "ldap", "config": config})
    return admin


def reads(node, name, secret=PASSWORD):
    return Client(node, name, secret).repo("GET", "/files/a").status


def token_of(node, name):
    return Client(node, name, PASSWORD).must("POST", "/auth/token/generate", {"label": "build"})["token"]


def test_each_way_of_leaving_ends_access(samba, make_node):
    node = make_node()
    expected = {"Stays": 200, "Disabled": 401, "Deleted": 401, "Expired": 401, "Outside": 404}
    for name in expected:
        samba.tool("user", "add", name, PASSWORD)
    for group, members in (("Team", ",".join(expected)), ("Übersee", "Team")):
        samba.tool("group", "add", group)
        samba.tool("group", "addmembers", group, members)
    connect(node, samba.config(sync_seconds=1, user_filter="(objectClass=user)", group_base=DOMAIN,
                               nested_groups=True, allowed_groups=[f"cn=übersee,cn=users,{DOMAIN}"]))
    tokens = {name: token_of(node, name) for name in expected}
    assert {reads(node, *pair) for pair in tokens.items()} == {200}
    samba.tool("user", "setexpiry", "Stays", "--days=1")
    samba.tool("user", "disable", "Disabled")
    samba.tool("user", "delete", "Deleted")
    samba.tool("user", "setexpiry", "Expired", "--days=0")
    samba.tool("group", "removemembers", "Team", "Outside")
    wait_until("access ends", lambda: {n: reads(node, n, tokens[n]) for n in tokens} == expected, pause=0.2)


def test_a_lock_spares_tokens_and_is_not_remembered(samba, make_node):
    node, address = make_node(), "locked@corp.test"
    samba.tool("user", "add", "locked", PASSWORD)
    admin = connect(node, samba.config(sync_seconds=1, login_attributes="userPrincipalName"))
    token = token_of(node, address)
    assert [reads(node, "locked", secret) for secret in ("wrong-1", "wrong-2", PASSWORD)] == [401] * 3
    done = 'pantera_ldap_syncs_total{result="done"}'
    before = figure_of(admin, done)
    wait_until("two comparisons", lambda: figure_of(admin, done) >= before + 2, pause=0.2)
    assert reads(node, address, token) == 200
    samba.tool("user", "unlock", "locked")
    assert reads(node, "locked") == 200


def test_a_renamed_unit_harms_only_its_sign_ins(samba, make_node):
    node = make_node()
    samba.tool("ou", "add", "OU=Guests")
    samba.tool("user", "add", "visitor", PASSWORD, "--userou=OU=Guests")
    samba.tool("user", "add", "leaver", PASSWORD)
    bases = [f"OU=Guests,{DOMAIN}", f"CN=Users,{DOMAIN}"]
    admin = connect(node, samba.config(sync_seconds=1, user_base=bases))
    visitor, leaver = token_of(node, "visitor"), token_of(node, "leaver")
    samba.tool("ou", "rename", "OU=Guests", "OU=Visitors")
    samba.tool("user", "delete", "leaver")
    wait_until("the token ends", lambda: reads(node, "leaver", leaver) == 401, pause=0.2)
    wait_until("the warning", lambda: "comparison_failure" in admin.must("GET", "/auth-providers"), pause=0.2)
    assert (reads(node, "visitor", visitor), reads(node, "service")) == (200, 200)
