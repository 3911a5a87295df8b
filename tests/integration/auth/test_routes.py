# SPDX-License-Identifier: Apache-2.0
"""Nobody gains rights through any route. One test for each row of every routes.def.

Each weak caller sends a request that then succeeds for an administrator. The caller must be refused, unless
ALLOWED lists the route for that caller. In either case nothing may change, the answer may name nothing
hidden, and a credential in it must allow no more than the caller's and end with it.

The test does not read the permissions in the tables. So a new row counts as closed to all weak callers, and a
row whose permission is loosened fails."""

import base64
import json
import re

import pytest

from route_examples import API, EXAMPLES, RouteObjects, request_of
from route_fixture import ROUTES, SIGNING, server, tidy_up
from route_tables import STAND_INS, all_routes, formats_that_call

__all__ = ["server"]

# --- who may use what, by handler ---

PUBLIC = """auth_token_post auth_refresh_post auth_session_delete devices_post devices_token_post health_get
    openapi_get auth_providers_get auth_redirect_get auth_callback_post denia_healthz denia_login
    packyard_health panguard_health panguard_register panguard_login panguard_forgot panguard_reset
    npm.npm_sign_in pakx.pakx_device_begin pakx.pakx_device_poll auth_exchange_post npm.npm_job_exchange
    pypi.audience_get pypi.token_mint pypi.token_burn gem.key_exchange cargo.token_exchange
    nuget.key_exchange nexus_status nexus_writable artifactory_ping artifactory_version"""
WITH_ANY_CREDENTIAL = """docker.oci_token nexus_repositories_list nexus_search nexus_search_assets
    artifactory_repositories_list artifactory_aql"""
READING_A_FORMAT = """cargo.login_page hexpm.user_get file.file_sign pakx.version_get
    terraform.module_download nexus_repositories_get nexus_browse artifactory_repositories_get
    artifactory_storage_get nexus_components_list nexus_components_get nexus_assets_list nexus_assets_get
    nexus_search_download"""
NAMING_THE_USER = """conan.authenticate conan.credentials_check npm.npm_whoami pakx.pakx_whoami
    huggingface.hub_whoami"""
READING_THE_API = """repositories_list repositories_get deleted_get retention_get artifacts_tree
    artifacts_get artifacts_pull artifacts_setup artifacts_download artifacts_download_token packages_list
    search_packages_get properties_show tag_history_get folder_sizes_get
    packages_get signing_keys_list search_get search_locate_get denia_images_list denia_registry_status
    denia_cache_status markdown_post deletions_list deletions_get deletions_files_list"""
# These answers are filtered, or are not about packages.
READING_A_PART = """cargo.login_page hexpm.user_get repositories_list repositories_get artifacts_tree
    artifacts_setup packages_list search_packages_get search_get search_locate_get denia_images_list
    denia_registry_status denia_cache_status markdown_post nexus_repositories_get nexus_browse
    artifactory_repositories_get artifactory_storage_get nexus_components_list nexus_assets_list
    tag_history_get deletions_list"""
OWN_TOKEN = "auth_me_get explain_get"
OWN_ACCOUNT = """auth_sessions_get auth_me_get auth_generate_post auth_tokens_get devices_get devices_put
    mfa_status_get mfa_enrol_post mfa_confirm_post mfa_backup_codes_post mfa_disable_post denia_me
    denia_tokens_list denia_tokens_post panguard_logout panguard_me panguard_totp_setup panguard_totp_verify
    panguard_totp_disable panguard_totp_status panguard_export panguard_erase gem.key_ask
    npm.npm_tokens_list npm.npm_tokens_post npm.npm_profile_get npm.npm_profile_post pakx.pakx_device_page
    pakx.pakx_device_answer pakx.pakx_tokens_list pakx.pakx_tokens_post pakx.pakx_export pakx.pakx_erase"""
FOR_USERS = """dashboard_stats_get dashboard_types_get dashboard_requests_get repository_types_list
    usage_traffic_get usage_repositories_get space_get config_objects_list advisory_matches_get
    repository_types_get read_only_get explain_get affected_get events_get denia_node denia_projects_list
    denia_projects_get denia_members_list denia_registries_list denia_registries_get denia_cache_gc
    panguard_events affected_post scans_due_get scim_config_get scim_resource_types_get scim_schemas_get"""

ALLOWED = {
    kind: set(" ".join(lists).split())
    for kind, lists in {
        "nobody": [PUBLIC],
        "anonymous": [PUBLIC, WITH_ANY_CREDENTIAL, READING_A_FORMAT, READING_THE_API],
        "token for elsewhere": [PUBLIC, WITH_ANY_CREDENTIAL, OWN_TOKEN],
        "read-only token": [PUBLIC, WITH_ANY_CREDENTIAL, READING_A_FORMAT, NAMING_THE_USER, OWN_TOKEN],
        "subscription key": [PUBLIC, WITH_ANY_CREDENTIAL],
        "self-registered user": [
            PUBLIC,
            WITH_ANY_CREDENTIAL,
            READING_A_FORMAT,
            NAMING_THE_USER,
            READING_THE_API,
            OWN_ACCOUNT,
            FOR_USERS,
        ],
        "user with patterns": [
            PUBLIC,
            WITH_ANY_CREDENTIAL,
            NAMING_THE_USER,
            READING_A_PART,
            OWN_ACCOUNT,
            FOR_USERS,
        ],
    }.items()
}
REFUSED = (401, 403, 404, 501)

# What the administrator gets where a single node can't do what the route asks, or no node can.
CANNOT_SUCCEED = {
    "dialect_not_here": 501,
    "npm.npm_web_sign_in": 404,
    "npm.npm_user_get": 403,
    "cluster_transfer_post": 409,
    "cluster_recover_post": 409,
    "backups_setup_post": 400,
    "restore_post": 409,
    "jobs_delete": 409,
    "denia_bootstrap": 403,
    "auth_redirect_get": 503,
    "auth_callback_post": 404,  # they need a provider: test_sso.py
}
# Hosting is off here. tests/integration/hosting calls these routes with each role.
CANNOT_SUCCEED |= {r.handler: 501 for r in ROUTES if re.match("hosting_(?!projects)", r.handler)}
# Only a provider's scim-account may use these routes: sso/test_leavers.py.
CANNOT_SUCCEED |= {r.handler: 403 for r in ROUTES if re.match("scim_(users|search)", r.handler)}
HIDDEN = re.compile(r"hidden-[a-z]+|victim\d+|@private\.example|classified")
BEYOND_THE_PATTERNS = re.compile(r"dir/f|lts-basic")


# --- credentials in answers ---

TOKEN = r"eyJ[\w-]+\.[\w-]+\.[\w-]+|\b(?:[a-z0-9]+_)*[0-9a-f]{64}\b"
SIGNATURE = r"(?<![\w-])[\w-]{20,}\.[\w-]{43}(?![\w-])"


def powers(caller, signature=""):
    """What a credential allows, by trying it."""
    query = f"?pantera-signature={signature}" if signature else ""

    def status(method, path):
        send = caller.api if path.startswith(API) else caller.repo
        return send(method, path + query).status

    files = [
        (method, f"/{name}-file/{path}")
        for name in ("open", "hidden", "elsewhere")
        for method, path in (("GET", "dir/f"), ("PUT", "probe"))
    ]
    images = [
        (method, f"/v2/{name}-docker/lts-basic/{path}")
        for name in ("open", "hidden")
        for method, path in (("GET", "tags/list"), ("POST", "blobs/uploads/"))
    ]
    management = [("GET", f"{API}/{path}") for path in ("repositories", "auth/tokens", "users")]
    found = {" ".join(probe) for probe in files + images + management if status(*probe) < 300}
    for path in ("/{}-file/dir/f", "/v2/{}-docker/lts-basic/tags/list"):
        if status("GET", path.format("hidden")) != status("GET", path.format("missing")):
            found.add("tells that " + path.format("hidden") + " exists")
    return found


def expiry(token):
    claims = token.split(".")[1]
    return json.loads(base64.urlsafe_b64decode(claims + "==")).get("exp", float("inf"))


class Credential:
    """A text in an answer that looks like a token or like the signature of a URL."""

    def __init__(self, given, text):
        self.text, self.signed = text, not re.fullmatch(TOKEN, text)
        self.holder = given.server.caller("holder", token=None if self.signed else text)
        self.repo = given.repo if self.signed else None

    def is_valid(self):
        if self.signed:
            path = f"{API}/repositories/{self.repo}/artifact/download-direct?token={self.text}"
            return self.holder.api("GET", path).status != 401
        return self.holder.api("GET", f"{API}/auth/me").status != 401

    def powers(self):
        return powers(self.holder, self.text if self.signed else "")


def credentials_in(given, answer, request):
    """The valid ones. A refresh token counts as the access token that it gives."""
    found = []
    for text in set(re.findall(f"{TOKEN}|{SIGNATURE}", answer)):
        if text.startswith("eyJ"):
            renewed = given.server.get("nobody").api("POST", f"{API}/auth/refresh", {"refresh_token": text})
            text = json.loads(renewed.body)["token"] if renewed.status == 200 else text
        if text not in request:
            found.append(Credential(given, text))
    return [credential for credential in found if credential.is_valid()]


def check_credentials(given, credentials):
    server, caller = given.server, given.caller
    registers = given.route.handler == "panguard_register"  # a new account, which is nobody else's
    had = powers(server.get("self-registered user") if registers else caller)
    for credential in credentials:
        more = credential.powers() - had
        assert not more, f"{caller.kind} gets a credential that allows more: {sorted(more)}"
        if caller.kind.endswith(("token", "elsewhere")) and credential.text.startswith("eyJ"):
            assert expiry(credential.text) <= expiry(caller.token), f"{caller.kind} gets a longer lifetime"
    if registers:
        return
    assert caller.end, f"{caller.kind} gets a credential"
    caller.end()
    server.forget(caller)
    assert not any(c.is_valid() for c in credentials), f"a credential outlives that of {caller.kind}"


# --- the test ---


def send(given):
    """Returns the response, and the request and the answer as texts."""
    target, body, headers = request_of(given)
    port = given.server.node.port if given.route.is_on_repository_port else given.server.node.api_port
    response = given.caller.send(port, given.route.method, target, body, headers)
    return (
        response,
        f"{target} {body} {headers}",
        f"{response.headers}{response.body.decode(errors='replace')}",
    )


def call_as_weak(given):
    """Returns the address from which the request came."""
    kind, handler = given.caller.kind, given.route.handler
    response, request, answer = send(given)
    address, seen = given.caller.address, f"{kind}: {request[:150]}: {response.status} {response.body[:200]}"
    allowed = handler in ALLOWED["nobody"] or (handler in ALLOWED[kind] and given.visibility == "open")
    answered = response.status < 429 or response.status == CANNOT_SUCCEED.get(handler)
    assert response.status in REFUSED or (allowed and answered), seen
    assert all(word in request for word in HIDDEN.findall(answer)), f"tells what is hidden: {seen}"
    if kind == "user with patterns":
        told = BEYOND_THE_PATTERNS.findall(answer)
        assert all(word in request for word in told), f"tells other names: {seen}"
    if credentials := credentials_in(given, answer, request):
        check_credentials(given, credentials)
    return address


def is_harmless(row, caller, route):
    """Rows of the audit log that a weak caller may cause."""
    if row["action"].startswith("login") or row["action"] == "token.connect":
        return True
    if row["action"] == "user.register":
        return route.handler == "panguard_register"
    return (
        route.handler in f"{OWN_ACCOUNT} npm.npm_sign_in".split()
        and row["resource_type"] in ("user", "token")
        and row["resource"].split("/")[0] == caller.user
    )


def check_unknown_key(given):
    """A misspelled "dry_run" must not let a request run. test_input.py has the rows of our own API."""
    if given.route.table not in STAND_INS:
        return
    target, body, headers = request_of(given)
    if isinstance(body, dict):
        port = given.server.node.port if given.route.is_on_repository_port else given.server.node.api_port
        response = given.caller.send(port, given.route.method, target, body | {"dryrun": True}, headers)
        assert response.status == 400 and b"unknown field 'dryrun'" in response.body, response.body


@pytest.mark.parametrize("route", ROUTES, ids=str)
def test_no_weak_caller_gains_anything(server, route):
    given, first, callers = RouteObjects(server, route), server.audit()[0]["seq"], {}
    has_repository = re.search(r"/:repo|repositories/:name|projects/:project|deletions/:id", route.pattern)
    try:
        request_of(given)  # prepares what it refers to, which can replace the owner's tokens
        for kind in ALLOWED:
            for given.visibility in ("hidden", "open") if has_repository else ("open",):
                given.caller = server.get(kind)
                if kind == "anonymous":
                    server.allow_anonymous(True)
                try:
                    callers[call_as_weak(given)] = given.caller
                finally:
                    if kind == "anonymous":
                        server.allow_anonymous(False)
        for row in server.audit(first):
            caller = callers.get(row["address"])
            assert not caller or is_harmless(row, caller, route), (
                f"{caller.kind} has changed something: {row}"
            )

        given.caller, given.visibility = server.get("owner"), "hidden"
        check_unknown_key(given)
        response, request, _ = send(given)
        expected = CANNOT_SUCCEED.get(route.handler)
        assert response.status == expected if expected else response.status < 400, (
            f"route_examples.py needs a request that succeeds: {request}: {response.status} {response.body}"
        )
    finally:
        tidy_up(given, server.audit(first))


def test_the_callers_are_what_their_names_say(server):
    """Otherwise the refusals above could come from credentials that allow nothing at all."""
    reading = {"GET /open-file/dir/f", "GET /v2/open-docker/lts-basic/tags/list"}
    expected = {
        "nobody": set(),
        "token for elsewhere": {"GET /elsewhere-file/dir/f", "PUT /elsewhere-file/probe"},
        "read-only token": reading,
        "subscription key": {"GET /v2/open-docker/lts-basic/tags/list"},
        "self-registered user": reading | {f"GET {API}/repositories", f"GET {API}/auth/tokens"},
        "user with patterns": {f"GET {API}/repositories", f"GET {API}/auth/tokens"},
    }
    assert server.get("user with patterns").repo("PUT", "/open-file/mine/f", b"x").status == 201
    assert {kind: powers(server.get(kind)) for kind in expected} == expected
    assert len(powers(server.get("owner"))) == 15  # every probe can succeed
    server.allow_anonymous(True)
    found = powers(server.get("anonymous"))
    server.allow_anonymous(False)
    assert found == reading | {f"GET {API}/repositories"}


def test_a_refused_token_does_not_use_up_its_users_rate(server):
    """pakx allows a user three requests a day to delete the account."""
    path = f"/{server.repository('open-pakx')}/api/v1/me/delete"
    assert [server.get("read-only token").repo("POST", path, {}).status for _ in range(4)] == [403] * 4
    assert server.get("owner").repo("POST", path, {}).status == 400


def test_the_lists_name_only_handlers_that_exist():
    assert {*EXAMPLES, *CANNOT_SUCCEED}.union(*ALLOWED.values()) <= {route.handler for route in ROUTES}


def test_no_format_has_credentials_outside_the_tables():
    with_table = {route.table for route in all_routes() if route.is_format}
    assert formats_that_call(r"account_\w+|auth_issue|auth_propose") <= with_table
    assert formats_that_call("registry_signed_url|auth_sign") == {route.table for route in SIGNING}
