# SPDX-License-Identifier: Apache-2.0
"""Today's program serves requests while its replica has the schema of the previous release. A statement
that no stand-in covers would end the process."""
from concurrent.futures import ThreadPoolExecutor, wait

from route_examples import API, RouteObjects, request_of
from route_fixture import ROUTES, route_server, tidy_up
from upgrades import PREVIOUS, TODAY, replace, run_previous, wait_state

ENDS_THE_HOLD = f"{API}/cluster/upgrade/finalize"


def start_held(node):
    run_previous(node)
    replace(node.start(), TODAY, hold=True)


def test_no_route_needs_the_new_schema(tmp_path):
    with route_server(tmp_path, start_held) as server:
        node = server.node
        for route in (route for route in ROUTES if route.pattern != ENDS_THE_HOLD):
            given, first = RouteObjects(server, route), server.audit()[0]["seq"]
            target, body, headers = request_of(given)
            port = node.port if route.is_on_repository_port else node.api_port
            response = server.get("owner").send(port, route.method, target, body, headers)
            assert response.status != 500, (route, response.body)
            tidy_up(given, server.audit(first))
        assert server.admin.must("GET", f"{API}/cluster")["schema"] == PREVIOUS.schema


def test_a_migration_ends_the_plans_that_are_running(make_node):
    node = make_node(start=False)
    start_held(node)
    admin = node.admin()
    repository = {"path": "/repositories/planned"}
    step = [{"method": "PUT", **repository, "body": {"repo": {"type": "file", "storage": "default"}}},
            {"method": "DELETE", **repository}]
    assert admin.must("POST", "/config/plan", {"steps": [step]})["order"] == [0]

    with ThreadPoolExecutor() as pool:
        plan = pool.submit(admin.api, "POST", "/config/plan", {"steps": [step] * 5000})
        assert not wait([plan], timeout=0.2).done, plan.result()
        admin.must("POST", "/cluster/upgrade/finalize")
        wait_state(admin, "done")
    # On a busy machine, the plan may begin after the migration.
    assert plan.result().status == 200 or b"being upgraded" in plan.result().body, plan.result()
    assert admin.must("POST", "/config/plan", {"steps": [step]})["order"] == [0]
