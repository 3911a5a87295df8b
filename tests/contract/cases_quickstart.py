# SPDX-License-Identifier: Apache-2.0
"""Cases for the quick start, presets, changes of single keys, and PUT that only creates."""
from cases_resources import alias_config
from pantera import PASSWORD
from suite import case

ONLY_NEW = {"If-None-Match": "*"}
UNUSED = "https://upstream.example"  # no request goes there
PRESET = {"format": "npm", "url": UNUSED}


def only_new(route, path_of, body_of):
    @case(route, "412 with If-None-Match")
    def _(s):
        path, body = path_of(s), body_of(s)
        s.expect((200, 201), "PUT", path, body, headers=ONLY_NEW)
        s.expect(412, "PUT", path, body, headers=ONLY_NEW)
        s.expect((200, 204), "DELETE", path)


only_new("PUT /users/:name", lambda s: f"/users/{s.name('user')}", lambda s: {"pass": PASSWORD})
only_new("PUT /roles/:name", lambda s: f"/roles/{s.name('role')}", lambda s: {"permissions": {}})
only_new("PUT /roles/default/:provider", lambda s: f"/roles/default/{s.name('provider')}",
         lambda s: {"permissions": {}})
only_new("PUT /repositories/:name", lambda s: f"/repositories/{s.name('repo')}",
         lambda s: {"repo": {"type": "file", "storage": "default"}})
only_new("PUT /storages/:name", lambda s: f"/storages/{s.name('alias')}", alias_config)
only_new("PUT /repositories/:name/storages/:alias", lambda s: f"/repositories/{s.repo()}/storages/own",
         alias_config)
only_new("PUT /presets/:name", lambda s: f"/presets/{s.name('preset')}", lambda s: PRESET)


@case("PATCH /repositories/:name", "200, 400, 404, 409")
def _(s):
    path = f"/repositories/{s.repo(quota=1000, description='old')}"
    s.expect(200, "PATCH", path, {"repo": {"description": None, "keep_deleted": "1d"}}, "")
    assert s.expect(200, "GET", path).json()["repo"] == {
        "type": "file", "storage": "default", "quota": 1000, "keep_deleted": "1d"}
    for bad in ({"repo": None}, {"repo": {"storage": None}}, {"repo": {"colour": 1}}, {"quota": 1}):
        s.expect(400, "PATCH", path, bad)
    s.expect(404, "PATCH", "/repositories/none", {"repo": {}})
    s.expect(409, "PATCH", f"/repositories/{s.artifact()[0]}", {"repo": {"type": "npm"}})


@case("POST /remotes/test", "404")
def _(s):
    s.expect(404, "POST", "/remotes/test", {"remotes": [{"url": UNUSED}], "repository": "none"})


@case("GET /quickstart", "200")
def _(s):
    s.expect(200, "GET", "/quickstart", shape={"formats": [{"format": str, "name": str}], "presets": list})


@case("POST /quickstart", "200, 400, 409")
def _(s):
    name = s.name("quick")
    locked = f"http://127.0.0.1:{s.target.clients[0].node.port}/locked"  # a node wants credentials
    body = {"format": "npm", "name": name, "remotes": [{"url": locked}]}
    s.expect(400, "POST", "/quickstart", body)
    s.expect(200, "POST", "/quickstart", body | {"force": True},
             {"group": name, "hosted": f"{name}-hosted", "proxy": f"{name}-proxy", "created": [str]})
    s.expect(409, "POST", "/quickstart", {"format": "pypi", "name": name})


@case("PUT /presets/:name", "200, 400")
def _(s):
    path = f"/presets/{s.name('preset')}"
    for bad in ({}, {"format": "npm"}, PRESET | {"format": "none"}, PRESET | {"token": "x"},
                PRESET | {"url": "http://user:secret@upstream.example"}, PRESET | {"description": 5}):
        s.expect(400, "PUT", path, bad)
    s.expect(200, "PUT", path, PRESET, "")
    s.expect(200, "DELETE", path)


@case("GET /presets", "200")
def _(s):
    name = s.name("preset")
    s.expect(200, "PUT", f"/presets/{name}", {"format": "NPM", "url": f" {UNUSED}/\n"})
    assert PRESET | {"name": name} in s.expect(200, "GET", "/presets").json()["presets"]
    s.expect(200, "DELETE", f"/presets/{name}")


@case("DELETE /presets/:name", "200, 404")
def _(s):
    path = f"/presets/{s.name('preset')}"
    s.expect(200, "PUT", path, PRESET)
    s.expect(200, "DELETE", path, shape="")
    s.expect(404, "DELETE", path)
