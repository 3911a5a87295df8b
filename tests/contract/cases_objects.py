# SPDX-License-Identifier: Apache-2.0
"""Cases for single objects of the configuration, and for their marks."""
from cases_operation import provider
from cases_quickstart import PRESET
from cases_resources import alias_config
from suite import case


def read_back(route, path_of, body_of):
    @case(route, "200, 404")
    def _(s):
        path, body = path_of(s), body_of(s)
        s.expect(404, "GET", path)
        s.expect(200, "PUT", path, body)
        assert s.expect(200, "GET", path).json().keys() == body.keys()
        s.expect(200, "DELETE", path)


read_back("GET /presets/:name", lambda s: f"/presets/{s.name('preset')}", lambda s: PRESET)
read_back("GET /storages/:name", lambda s: f"/storages/{s.name('alias')}", alias_config)
read_back("GET /repositories/:name/storages/:alias", lambda s: f"/repositories/{s.repo()}/storages/own",
          alias_config)


@case("GET /settings/:section", "200, 404")
def _(s):
    s.expect(200, "GET", "/settings/logging", shape={"level": str, "access": bool})
    s.expect(200, "GET", "/settings/prefixes", shape={"prefixes": list})
    s.expect(404, "GET", "/settings/none")


@case("GET /auth-providers/:id", "200, 404")
def _(s):
    assert s.expect(200, "GET", f"/auth-providers/{provider(s)}").json()["priority"] == 30
    s.expect(404, "GET", "/auth-providers/999")


@case("PUT /auth-providers/:id", "200, 400, 404")
def _(s):
    path = f"/auth-providers/{provider(s)}"
    s.expect(200, "PUT", path, {"priority": 31})
    s.expect(400, "PUT", path, {"type": "okta"})
    s.expect(404, "PUT", "/auth-providers/999", {})


def marked_role(s):
    name = s.name("role")
    s.expect(201, "PUT", f"/roles/{name}", {}, headers={"Pantera-Source": "roles.yaml"})
    return name


@case("GET /config/objects", "200")
def _(s):
    mark = {"kind": "role", "name": marked_role(s), "source": "roles.yaml", "made": True}
    assert mark in s.expect(200, "GET", "/config/objects").json()["items"]


@case("PUT /config/objects/:kind/:name", "204, 400, 404")
def _(s):
    path = f"/config/objects/role/{marked_role(s)}"
    s.expect(204, "PUT", path, {"source": "other"})
    s.expect(400, "PUT", path, {"source": ""})
    s.expect(404, "PUT", path + "-missing", {"source": "other"})


@case("POST /config/plan", "200, 400")
def _(s):
    request = {"method": "PUT", "path": f"/roles/{s.name('role')}", "body": {}}
    assert s.expect(200, "POST", "/config/plan", {"steps": [[request]]}).json()["order"] == [0]
    s.expect(400, "POST", "/config/plan", {"steps": [[]]})


@case("DELETE /config/objects/:kind/:name", "204, 404")
def _(s):
    path = f"/config/objects/role/{marked_role(s)}"
    s.expect(204, "DELETE", path)
    s.expect(404, "DELETE", path)


@case("DELETE /repositories/:name", "409 with if_empty")
def _(s):
    s.expect(409, "DELETE", f"/repositories/{s.artifact()[0]}?if_empty=true")
