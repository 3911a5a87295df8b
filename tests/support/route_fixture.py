# SPDX-License-Identifier: Apache-2.0
"""The rows of all tables of routes, and the node on which tests call them."""
import contextlib

import pytest

from mailbox_server import Mailbox
from pantera import Node
from route_examples import API
from route_server import RouteServer
from route_tables import STAND_INS, Route, all_routes

# Routes about packages are in the code of their formats. These hand out signed URLs, which are credentials.
SIGNING = [
    Route("file", "POST", "/:repository/dir/f", "file.file_sign"),
    Route("huggingface", "POST", "/:repository/a/b.git/info/lfs/objects/batch", "huggingface.hub_lfs_batch"),
    Route("pakx", "GET", "/:repository/api/v1/packages/team/:package/:version", "pakx.version_get"),
    Route(
        "terraform",
        "GET",
        "/:repository/v1/modules/team/:package/aws/:version/download",
        "terraform.module_download",
    ),
]
ROUTES = [*all_routes(), *SIGNING]
FORMATS = {route.table for route in ROUTES if route.is_format} | {"deb"}


def route_config(mailbox):
    return {
        "http_server": {"trusted_proxies": ["127.0.0.1/32"]},
        "mail": mailbox.config,
        "dialects": {"panguard": {"registration_role": "registered"}}
        | {name: {"enabled": True} for name in STAND_INS},
    }


@contextlib.contextmanager
def route_server(folder, start=Node.start):
    with Mailbox() as mailbox:
        node = Node(str(folder), config=route_config(mailbox))
        try:
            start(node)
            yield RouteServer(node, mailbox, FORMATS)
        finally:
            node.stop()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    with route_server(tmp_path_factory.mktemp("routes")) as running:
        yield running


def tidy_up(given, rows):
    """Leaves the node as the next route expects it."""
    server = given.server
    for method, path in set(given.cleanups):
        server.admin.api(method, path)
    if any(row["resource_type"] == "provider" for row in rows):
        for provider in server.admin.must("GET", f"{API}/auth-providers")["providers"]:
            if provider["type"] != "local":
                server.admin.must("DELETE", f"{API}/auth-providers/{provider['id']}")
    if any(row["resource_type"] == "job" for row in rows):
        server.wait_for_jobs()
    changed = {
        row["resource"]
        for row in rows
        if row["resource_type"] == "user"
        and row["action"] != "login"
        and row["before"] is not None
        or row["action"].startswith("mfa.")
    }
    for caller in list(server.callers.values()):
        if caller.user in changed or (caller.token and caller.repo("GET", "/v2/").status != 200):
            server.forget(caller)
