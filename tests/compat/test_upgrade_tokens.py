# SPDX-License-Identifier: Apache-2.0
"""What the upgrade from 0.8.0 does to existing tokens."""

import json

from fake_clock import Clock
from pantera import PASSWORD, USER, Client, wait_until
from scim_company import Person, company_at
from upgrades import TODAY, replace, run_release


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
    by_api.must("GET", "/users")
    for days, status in ((41, 200), (69, 200), (71, 401)):
        clock.set(f"+{days}d")
        assert ada.api("GET", "/auth/me").status == status, days
