# SPDX-License-Identifier: Apache-2.0
"""A missing right must not look like a missing package, in `affected` and in `explain --as`."""

import pytest
from config_site import act_as_user, between, new_site, site

from command_line import FAILED, OK

__all__ = ["between", "new_site", "site"]
pytestmark = pytest.mark.long


def test_a_pipeline_fails_if_it_cannot_see_its_packages(site):
    site.apply("repositories: {inner: {type: npm}, all: {type: npm-group, members: [inner]}}")
    for names, code in (
        (["all"], FAILED),
        (["all", "inner/@a/*"], FAILED),
        (["misspelled"], FAILED),
        (["all", "inner"], OK),
        (["all/@a/*", "inner/@a/*"], OK),
        (["inner"], OK),
    ):
        act_as_user(site, {name: ["read"] for name in names})
        process = site.cli.start("affected", "npm:debug", "--fail-on-hit", env=site.env)
        output = "".join(process.communicate(timeout=60))
        assert process.returncode == code, (names, output)
        assert "inner" not in output


def test_explain_names_the_right_that_another_user_lacks(site):
    def summary(client, query):
        answer = client.must("GET", f"/explain?url={query}")
        assert answer["status"] == 404
        return answer["summary"]

    site.apply("repositories: {parts: {type: file}, own: {type: npm}, images: {type: docker}}")
    dora = act_as_user(site, {"parts/a/**": ["read"]})
    for url in ("/own/x", "/own/x&method=PUT", "/v2/images/x/manifests/1"):
        assert "grant no permissions on" in summary(site.admin, f"{url}&user=dora")
        assert "grant" not in summary(dora, f"{url}&user=dora")
    assert "only for: a/**" in summary(site.admin, "/parts/b/x&user=dora")
    for url in ("/parts/a/x", "/missing/x"):
        assert "grant" not in summary(site.admin, f"{url}&user=dora")
    limited = {"label": "t", "repositories": {"parts": ["read"]}}
    token = site.admin.must("POST", "/auth/token/generate", limited)
    assert "scope does not include 'own'" in summary(site.admin, f"/own/x&token_id={token['id']}")
