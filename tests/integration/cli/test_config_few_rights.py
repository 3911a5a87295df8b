# SPDX-License-Identifier: Apache-2.0
"""`pantera config` for callers with few rights: tokens in addresses, and repositories that stay hidden."""

import json

import pytest
from config_site import CONFIG_READER, DIFFERS, act_as_user, between, new_site, site

from pantera import wait_until

__all__ = ["between", "new_site", "site"]
pytestmark = pytest.mark.long

DOCUMENT = """\
repositories:
  vendor:
    type: file-proxy
    description: old
    remotes: [{url: '${FIRST}', token: '${SECRET}'}, {url: '${SECOND}'}]
webhooks:
  chat: {url: '${FIRST}', events: [artifact_published]}
"""


@pytest.fixture
def urls(site):
    """Applies DOCUMENT, and gives its addresses."""
    variables = {name: f"{site.between.url}/entitlement/{name}" for name in ("FIRST", "SECOND")}
    site.apply(DOCUMENT, **variables)
    return variables


def test_a_mask_keeps_its_address_and_is_never_stored(site, new_site, urls):
    before = site.export()
    act_as_user(site, CONFIG_READER)
    masked = site.export()
    assert "entitlement" not in json.dumps(masked)

    del site.env["PANTERA_USER_NAME"]
    other = new_site("other")
    secrets = dict.fromkeys(("REPOSITORY_VENDOR_TOKEN", "WEBHOOK_CHAT_SECRET"), site.env["SECRET"])
    for section in ("repositories", "webhooks"):
        text = json.dumps({section: masked[section]})
        site.apply(text, "--keep-secrets")
        assert site.export()[section] == before[section]
        assert "send the full URL" in other.refused(text, **secrets)

    del masked["repositories"]["vendor"]["remotes"][0]
    assert "send the full URL" in site.refused(json.dumps({"repositories": masked["repositories"]}))


def test_a_preview_lists_an_address_only_if_it_changes(site, urls):
    def changed_keys(**variables):
        text = DOCUMENT.replace("old", "new").replace("artifact_published", "block_added")
        changes = json.loads(site.diff(text, "--json", code=DIFFERS, **variables))["changes"]
        return {difference["key"] for change in changes for difference in change["differences"]}

    act_as_user(site, CONFIG_READER)
    site.diff(DOCUMENT)
    site.diff(DOCUMENT, **urls)
    assert changed_keys() == changed_keys(**urls) == {"description", "events"}
    assert changed_keys(**urls | {"FIRST": f"{site.between.url}/moved"}) >= {"remotes[0].url", "url"}


@pytest.mark.usefixtures("urls")
def test_a_reader_does_not_see_what_a_receiver_answers(site):
    site.admin.put_repo("own")
    site.admin.put("/own/x", b"x")
    wait_until("a refusal", lambda: "403" in (site.admin.must("GET", "/webhooks/chat")["problem"] or ""))
    reader = act_as_user(site, CONFIG_READER)
    for hook in (reader.must("GET", "/webhooks/chat"), *reader.must("GET", "/webhooks")["items"]):
        assert "403" not in hook["problem"]


def test_a_plan_warns_of_a_repository_that_its_creator_cannot_read(site):
    act_as_user(site, {"api_repository_permissions": ["*"], "seen": ["read"]})
    site.apply("repositories: {seen: {type: file}, unseen: {type: file}}")
    assert "'read' on 'unseen'" in site.err
    assert "'read' on 'seen'" not in site.err
