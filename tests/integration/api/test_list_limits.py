# SPDX-License-Identifier: Apache-2.0
"""Every list and search finds a match beyond its internal limits, or reports that it has stopped.

Each reading route of the API and the dialects needs a row in PROBES, or a reason in WITHOUT_LIMITS."""
import json
import re
import socket
from typing import NamedTuple
from urllib.parse import parse_qsl, unquote, urlencode, urlsplit

import pytest

from command_line import Cli
from haystack import FIRST_ID, PAST_LONG_PAGE, PAST_SCAN, Haystack
from pantera import Node
from route_tables import all_routes
from stand_ins import BOTH

FINDS, STOPS = "finds", "stops"
PAGES_MAX = 60
READING_POSTS = {"affected_post", "artifactory_aql", "scim_search_post"}


class Probe(NamedTuple):
    """A request. `parameters` fill the route's path. If there are many pages before a limit, the query starts
    near that limit."""
    handler: str
    query: str = ""
    outcome: str = FINDS
    user: str = "admin"
    parameters: tuple = ()
    needle: str = "needle"
    body: str = None


PROBES = [
    Probe("audit_get", "actor=holder&action=artifact.delete"),
    Probe("audit_get", "token_id=busy&action=artifact.delete"),
    Probe("audit_get", "resource_type=rare"),
    Probe("audit_get", "actor=holder&size=100&page=400"),
    Probe("panguard_audit", "action=artifact.delete"),
    Probe("panguard_audit", "action=artifact.put&limit=200&page=200", needle="hay00002"),
    Probe("panguard_export", "limit=200&page=201", user="holder", needle="big/needle"),
    Probe("events_get", f"Last-Event-ID={FIRST_ID + 2 * PAST_SCAN - PAST_LONG_PAGE}"),

    Probe("users_list", "size=100", needle='"needle"'),
    Probe("denia_users_list", needle='"needle"'),
    Probe("service_accounts_list", "size=100"),
    Probe("roles_list", "size=100"),
    Probe("scim_users_list", user="scim"),
    Probe("scim_search_post", user="scim", body='{"filter": "userName eq \\"needle\\""}'),
    Probe("auth_sessions_get", user="holder"),
    Probe("auth_tokens_get", user="holder"),
    Probe("denia_tokens_list", user="holder"),
    Probe("users_tokens_get", parameters=("holder",)),
    Probe("service_accounts_tokens_get", parameters=("robot-needle",)),
    Probe("token_downloads_get", parameters=("hay00002",)),
    Probe("rejected_tokens_get"),
    Probe("packyard_keys_list"),
    Probe("busiest_accounts_get", outcome=STOPS),

    Probe("repositories_list", "size=100"),
    Probe("usage_repositories_get"),
    Probe("space_get"),
    Probe("nexus_repositories_list"),
    Probe("artifactory_repositories_list"),
    Probe("denia_projects_list"),
    Probe("denia_images_list"),
    Probe("repositories_access", outcome=STOPS, parameters=("tools",)),

    Probe("artifacts_tree", parameters=("big",)),
    Probe("artifacts_tree", outcome=STOPS, user="narrow", parameters=("big",)),
    Probe("packages_list", user="narrow", parameters=("big",)),
    Probe("packages_list", "sort=size&sort_dir=desc", user="narrow", parameters=("big",)),
    Probe("packages_list", "sort=name&sort_dir=desc", user="narrow", parameters=("big",)),
    Probe("packages_get", outcome=STOPS, parameters=("tools", "tool"), needle='"1.1"'),
    Probe("retention_get", 'rules=[{"older_than":"1s"}]', parameters=("tools",)),
    Probe("tag_history_get", "package=app", parameters=("images",)),
    Probe("deleted_get", parameters=("tools",)),
    Probe("purged_get", parameters=("tools",)),
    Probe("deletions_list"),
    Probe("deletions_files_list", parameters=(FIRST_ID + 1,)),
    Probe("search_get", "q=.bin", user="narrow"),
    Probe("search_get", "q=.bin&size=100&page=100", STOPS),
    Probe("search_get", "q=wonderful", STOPS, "narrow"),
    Probe("search_packages_get", "q=.bin", user="narrow"),
    Probe("search_packages_get", "q=.bin&size=100&page=49", STOPS),
    Probe("search_packages_get", "q=wonderful", STOPS, "narrow"),
    Probe("search_locate_get", "path=needle.bin", needle='"big"'),
    Probe("nexus_assets_list", "repository=big", user="narrow"),
    Probe("nexus_components_list", "repository=big", user="narrow"),
    Probe("nexus_search", "repository=big&q=needle"),
    Probe("nexus_search_assets", "repository=big&q=needle"),
    Probe("nexus_browse", parameters=("big", "")),
    Probe("artifactory_storage_get", parameters=("big", "")),
    Probe("artifactory_aql", body='items.find({"repo": "big", "name": {"$match": "*dle.bin"}})'),

    Probe("blocks_get", "size=100"),
    Probe("cooldown_blocked_get", "size=100"),
    Probe("exceptions_get", "size=100"),
    Probe("advisories_get", outcome=STOPS),
    Probe("advisories_get", "package=npm:lib"),
    Probe("advisory_matches_get", outcome=STOPS, user="narrow"),
    Probe("advisory_preview_get", "refuse_from=low", STOPS, parameters=("mirror",), needle="1.0.0-needle"),
    Probe("affected_get", "q=npm:lib", needle="1.0.0-needle"),
    Probe("affected_post", body='{"questions": [{"q": "npm:lib"}]}', needle="1.0.0-needle"),
    Probe("panguard_iocs_list", "category=phishing"),
    Probe("panguard_blacklist"),
    Probe("panguard_feed", "page=4"),
    Probe("panguard_feed_domains"),
    Probe("panguard_feed_packages"),
    Probe("panguard_feed_addresses", needle="192.0.2.7"),
    Probe("panguard_reports", "limit=200&page=100", STOPS),
    Probe("panguard_campaigns", "limit=200"),
    Probe("panguard_campaign", outcome=STOPS, parameters=("worm",), needle='"hay1100"'),

    Probe("agents_list"),
    Probe("panguard_agents_list"),
    Probe("agents_get", outcome=STOPS, parameters=("needle",), needle='"image":"needle"'),
    Probe("agents_workloads_get", parameters=("a-cluster",)),
    Probe("webhooks_deliveries_get", outcome=STOPS, parameters=("chat",)),
    Probe("jobs_list"),
]

WITHOUT_LIMITS = {
    "it returns one object, a file or a stream": """
        auth_me_get devices_get users_get token_lookup_get roles_get admin_auth_settings_get settings_get
        settings_section_get cooldown_config_get advisories_get_one blocks_get_one cluster_get
        cluster_view_get jobs_get backups_continuous_get health_get metrics_get openapi_get
        repositories_get repository_types_get presets_get deletions_get artifacts_get artifacts_pull
        artifacts_setup artifacts_download artifacts_download_direct properties_show explain_get
        receipts_get
        search_stats_show storages_get repo_storages_get service_accounts_get trust_rules_get webhooks_get
        audit_verify_get auth_redirect_get providers_get mfa_status_get dialect_not_here artifactory_ping
        artifactory_version artifactory_repositories_get denia_healthz denia_me denia_node
        denia_projects_get denia_registries_get hosting_services_get hosting_logs_stream
        hosting_uploads_get hosting_domains_get hosting_challenge_get hosting_deployments_get
        hosting_deployments_log hosting_jobs_get hosting_console_open nexus_status nexus_writable
        nexus_repositories_get nexus_components_get nexus_assets_get nexus_search_download packyard_health
        packyard_auth packyard_keys_get packyard_keys_check panguard_me panguard_totp_status
        panguard_health panguard_events panguard_policy_active panguard_policy_of_agent panguard_iocs_get
        scim_config_get scim_users_get""",
    "it returns totals, or a ranking that is named as one": """
        folder_sizes_get
        dashboard_stats_get dashboard_types_get dashboard_requests_get usage_traffic_get
        denia_registry_status denia_cache_status hosting_metrics_get panguard_overview
        panguard_threats_summary panguard_campaign_stats panguard_timeseries panguard_trends panguard_geo
        panguard_mitre_heatmap""",
    "it returns all items in one response": """
        config_objects_list cooldown_overview_get advisory_sources_get rate_limits_get periodic_list
        check_get
        backups_list repositories_members repositories_move_preview
        repository_types_list quickstart_get presets_list old_server_get
        read_only_get signing_keys_list scans_due_get storages_list repo_storages_list trust_rules_list
        webhooks_list auth_providers_get providers_list denia_members_list denia_registries_list
        hosting_services_list hosting_domains_list hosting_deployments_list hosting_jobs_list
        hosting_runs_list hosting_replicas_list packyard_components_list scim_resource_types_get
        scim_schemas_get""",
    "it has pages with a total of all matches": """
        image_workloads_get cooldown_fixes_get token_suspensions_get""",
    "it is documented as the most recent part of a log": """
        hosting_logs_get hosting_runs_log hosting_requests_list panguard_agents_get""",
}

ROUTES = {route.handler: route for route in all_routes()
          if not route.is_format and (route.method == "GET" or route.handler in READING_POSTS)}


@pytest.fixture(name="haystack", scope="module")
def _haystack(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("haystack")), config=BOTH)
    try:
        yield Haystack(node)
    finally:
        node.stop()


def test_every_reading_route_is_considered():
    listed = [*{probe.handler for probe in PROBES}, *" ".join(WITHOUT_LIMITS.values()).split()]
    assert sorted(listed) == sorted(ROUTES)


def next_page(response, query):
    """The parameters or the header that lead to the next page, in each way of paging. None after the last."""
    if link := re.match(r"<(.*)>", response.headers.get("Link", "")):
        return dict(parse_qsl(urlsplit(link[1]).query))
    body = response.json() if "json" in response.headers["Content-Type"] else None
    if not isinstance(body, dict):
        return None
    if body.get("continuationToken"):
        return {"continuationToken": body["continuationToken"]}
    if "pagination" in body:
        page = body["pagination"]["page"]
        return {"page": page + 1} if page < body["pagination"]["pages"] else None
    if "startIndex" in body:
        start = body["startIndex"] + body["itemsPerPage"]
        return {"startIndex": start} if start <= body["totalResults"] else None
    if not body.get("hasMore") or "Pantera-Incomplete" in response.headers:
        return None
    if body.get("marker"):
        return {"marker": body["marker"]}
    if "last" in body:
        return {"Last-Event-ID": str(body["last"])}
    if "page" in body:
        return {"page": int(query.get("page", 0)) + 1}
    return {"after": body["items"][-1]["name"]}


def outcome_of(haystack, probe):
    route, parameters = ROUTES[probe.handler], iter(probe.parameters)
    path = re.sub(r"[:*]\w+", lambda _: str(next(parameters)), route.pattern)
    port = haystack.node.port if route.is_on_repository_port else haystack.node.api_port
    query, has_stopped = dict(parse_qsl(probe.query)), False
    for _ in range(PAGES_MAX):
        headers = {"Content-Type": "application/json"} if probe.body else {}
        if "Last-Event-ID" in query:
            headers["Last-Event-ID"] = query.pop("Last-Event-ID")
        response = haystack.clients[probe.user].request(port, route.method, f"{path}?{urlencode(query)}",
                                                        probe.body, headers)
        if response.status == 400 and re.search(b"too many|exceeds", response.body):
            return STOPS
        assert response.status == 200, response
        if probe.needle.encode() in response.body:
            return FINDS
        if "Pantera-Incomplete" in response.headers:
            assert "this list is incomplete" in unquote(response.headers["Pantera-Warning"])
            has_stopped = True
        following = next_page(response, query)
        if following is None:
            return STOPS if has_stopped else f"it ends silently, with {response.body[-300:]}"
        query |= following
    return "it has too many pages"


@pytest.mark.parametrize("probe", PROBES, ids=lambda probe: f"{probe.handler} {probe.query} {probe.user}")
def test_a_list_finds_the_needle_or_says_that_it_stopped(haystack, probe):
    assert outcome_of(haystack, probe) == probe.outcome


def test_a_long_search_stops_when_its_client_closes_the_connection(haystack):
    request = ("GET /api/v1/audit?resource_type=rare HTTP/1.1\r\nHost: localhost\r\n"
               f"Authorization: {haystack.node.admin().authorization}\r\n\r\n")
    with socket.create_connection(("127.0.0.1", haystack.node.api_port), timeout=60) as connection:
        connection.sendall(request.encode(), socket.MSG_MORE)  # The request leaves together with its end.
        connection.shutdown(socket.SHUT_WR)
        assert b"the search was stopped" in connection.makefile("rb").read()


@pytest.fixture(name="cli")
def _cli(haystack, tmp_path):
    return Cli(tmp_path, f"http://127.0.0.1:{haystack.node.api_port}").login()


def test_commands_say_how_far_they_have_looked(cli):
    assert "big/needle" in cli("audit", "--actor", "holder", "--action", "artifact.delete") and not cli.err
    cli("audit", "--actor", "holder")
    assert "Showing 20 of at least 20000 entries" in cli.err
    cli("package", "show", "tools", "tool")
    assert "this list is incomplete" in cli.err
    assert len(json.loads(cli("role", "list", "--size", "5", "--json"))) == 5 and "Showing 5 of" in cli.err


def test_an_actor_is_found_in_another_case_or_called_unknown(cli):
    assert "big/needle" in cli("audit", "--actor", "Holder", "--action", "artifact.delete")
    assert "these are the entries of 'holder'" in cli.err
    cli("audit", "--actor", "holdr")
    assert "no entry in the audit log has this actor" in cli.err


def test_an_empty_period_is_pointed_out(cli):
    cli("audit", "--since", "2027-01-02", "--until", "2027-01-01")
    assert "does not end after its start" in cli.err
