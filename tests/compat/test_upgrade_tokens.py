# SPDX-License-Identifier: Apache-2.0
"""What the upgrade from 0.8.0 does to existing tokens."""

import json

from fake_clock import Clock
from pantera import PASSWORD, USER, Client, wait_until
from scim_company import Person, company_at
from upgrades import TODAY, replace, run_release


def set_period(admin, period):
    (oidc,) = [row for row in admin.must("GET", "/auth-providers")["providers"] if row["type"] == "oidc"]
    config = oidc["config"] | {"reauthenticate-after": period}
    admin.must("PUT", f"/auth-providers/{oidc['id']}/config", config)


def test_package_tokens_lose_the_api_and_the_month_begins_with_the_upgrade(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node({"dashboard": {"interval": "100ms"}}, clock.env, start=False)
    run_release(node, "0.8.0")
    with company_at(node.start()) as company:
        session = company.sign_in(Person("1", "ada"))
    ada, by_api = (
        Client(node, token=owner.must("POST", "/auth/token/generate", {"expiry_days": 90})["token"])
        for owner in (session, company.admin)
    )
    revoked = company.admin.must("POST", "/auth/token/generate", {"expiry_days": 90})
    company.admin.must("DELETE", f"/auth/tokens/{revoked['id']}")
    company.admin.must("PUT", "/repositories/npms", {"repo": {"type": "npm", "storage": "default"}})
    login = json.dumps({"name": USER, "password": PASSWORD})
    by_npm = Client(
        node, token=Client(node).repo("PUT", "/npms/-/user/org.couchdb.user:admin", login).json()["token"]
    )
    company.admin.must("PUT", "/repositories/gems", {"repo": {"type": "gem", "storage": "default"}})
    gem_name = "build-1.example-root-20270108143000"  # the form that `gem signin` suggests
    key = node.client().repo("POST", "/gems/api/v1/api_key", f"name={gem_name}&push_rubygem=true")
    by_gem = Client(node, token=key.body.decode().strip())
    namesake = company.admin.must("POST", "/auth/token/generate", {"expiry_days": 90, "label": gem_name})

    clock.set("+40d")
    replace(node, TODAY, hold=True)
    assert b"was revoked" in Client(node, token=revoked["token"]).get("/npms/a", 401).body
    requests = "/dashboard/requests"
    before = by_api.must("GET", requests)
    wait_until("a flush while the upgrade is held", lambda: by_api.must("GET", requests) != before)
    assert "suspends_at" not in ada.must("GET", "/auth/tokens")["tokens"][0]

    by_api.must("POST", "/cluster/upgrade/finalize")
    wait_until("the limit of npm's token", lambda: by_npm.api("GET", "/users").status == 403, 60)
    by_npm.get("/npms/-/whoami")
    wait_until("the limit of gem's token", lambda: by_gem.api("GET", "/users").status == 403, 60)
    by_api.must("GET", "/users")
    Client(node, token=namesake["token"]).must("GET", "/users")
    for days, status in ((41, 200), (69, 200), (71, 401)):
        clock.set(f"+{days}d")
        assert ada.api("GET", "/auth/me").status == status, days
    for period, status in (("45d", 200), ("30d", 401), ("29d", 401)):
        set_period(by_api, period)
        assert ada.api("GET", "/auth/me").status == status, period


def test_a_period_that_was_set_before_the_upgrade_keeps_counting_from_the_last_sign_in(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node({}, clock.env, start=False)
    run_release(node, "0.8.0")
    with company_at(node.start()) as company:
        session = company.sign_in(Person("1", "ada"))
    ada = Client(node, token=session.must("POST", "/auth/token/generate", {"expiry_days": 90})["token"])
    set_period(company.admin, "45d")

    clock.set("+50d")
    replace(node, TODAY, hold=True)
    admin = node.client()
    admin.must("POST", "/cluster/upgrade/finalize")
    wait_until("the rewrites", lambda: "rewrite" not in admin.must("GET", "/cluster")["upgrade"], 60)
    assert ada.api("GET", "/auth/me").status == 401
    set_period(admin, "60d")
    ada.must("GET", "/auth/me")
    clock.set("+61d")
    assert ada.api("GET", "/auth/me").status == 401


def test_people_sign_in_and_providers_can_be_deleted_while_the_upgrade_is_held(make_node):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    with company_at(node.start()) as company:
        set_period(company.admin, "45d")
        replace(node, TODAY, hold=True)
        company.sign_in(Person("1", "ada"))
    company.admin.must("DELETE", "/auth-providers/2")
