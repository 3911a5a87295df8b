# SPDX-License-Identifier: Apache-2.0
"""With `If-None-Match: *`, no PUT of the API replaces what exists. A new row of routes.def is tested too."""
import pytest

from route_examples import RouteObjects, request_of
from route_fixture import ROUTES, server, tidy_up  # noqa: F401  (the fixture)

# These name nothing that they could create.
ONLY_CHANGE = {"devices_put", "repositories_move", "read_only_put", "packages_status_put", "scim_users_put"}
PUTS = [route for route in ROUTES if route.method == "PUT" and route.pattern.startswith("/api/v1/")
        and route.handler not in ONLY_CHANGE]


@pytest.mark.parametrize("route", PUTS, ids=str)
def test_a_put_that_only_creates_leaves_what_exists(server, route):  # noqa: F811
    given, first = RouteObjects(server, route), server.audit()[0]["seq"]
    target, body, headers = request_of(given)

    def put(more):
        return given.caller.send(server.node.api_port, "PUT", target, body, headers | more)

    try:
        assert put({}).status < 300
        last = server.audit()[0]["seq"]
        refused = put({"If-None-Match": "*"})
        assert refused.status == 412, refused.body
        assert not server.audit(last)
    finally:
        tidy_up(given, server.audit(first))
