# SPDX-License-Identifier: Apache-2.0
"""Properties of files, and copies between repositories."""
from suite import case


def stored(s):
    repo = s.repo()
    s.upload(repo, "a", b"a")
    return repo


@case("GET /repositories/:name/properties", "200, 400, 404")
def _(s):
    path = f"/repositories/{stored(s)}/properties"
    s.expect(200, "GET", f"{path}?path=a", shape={"path": str, "properties": dict})
    s.expect(400, "GET", path)
    s.expect(404, "GET", f"{path}?path=b")


@case("PATCH /repositories/:name/properties", "200, 400, 404")
def _(s):
    path, body = f"/repositories/{stored(s)}/properties", {"set": {"os": ["linux"]}}
    s.expect(200, "PATCH", f"{path}?path=a", body, {"files": int})
    s.expect(400, "PATCH", f"{path}?path=a", {})
    s.expect(404, "PATCH", f"{path}?path=b", body)


@case("POST /repositories/:name/copy", "200, 400, 404, 409, 507")
def _(s):
    path, body = f"/repositories/{stored(s)}/copy", {"to": s.repo(), "path": "a", "move": True}
    taken, full = s.repo(write_policy="once"), s.repo(quota=1)
    s.upload(taken, "a", b"other")
    s.upload(full, "b", b"b")
    s.expect(409, "POST", path, body | {"to": taken})
    s.expect(507, "POST", path, body | {"to": full})
    s.expect(200, "POST", path, body, {"files": int, "bytes": int, "transferred": int})
    s.expect(404, "POST", path, body)
    s.expect(400, "POST", path, {"path": "a"})
