# SPDX-License-Identifier: Apache-2.0
"""The contract of a dialect (api/dialects/NAME): what must be true of every row of its routes.def, and the
cases that its own file registers. Every row needs a case. Requests go to random nodes (suite.Any)."""

import base64
import json
import os
import re
import time

from pantera import PASSWORD, ROOT, figure

ROW = re.compile(r'^ROUTE\((\w+),\s*"([^"]+)", (\w+), \w+, ([^,]+), "', re.M)
NOT_HERE = re.compile(r'^NOT_HERE\((\w+),\s*"([^"]+)", (\w+)\)', re.M)
REASON = re.compile(r'^#define (\w+) "([^"]+)"', re.M)
BIG = 1 << 30


def basic(user, password):
    return "Basic " + base64.b64encode(f"{user}:{password}".encode()).decode()


class Dialect:
    port, rate_header, window = "api", "RateLimit-", 60

    def __init__(self, name, shape, notes):
        """`shape`: checks the body of an error. `notes`: {"GET /path": how it differs from the other system}.
        "new: ..." is about a route that the other system does not have, "works: ..." about additions.
        """
        self.name, self.shape, self.notes, self.cases, self.tested = name, shape, notes, [], set()
        text = self.routes()
        self.rows, self.not_here = ROW.findall(text), NOT_HERE.findall(text)
        self.reasons = dict(REASON.findall(text))
        assert self.rows

    def routes(self):
        with open(os.path.join(ROOT, "api/dialects", self.name, "routes.def"), encoding="ascii") as f:
            return f.read()

    def seconds_to_reset(self, r):
        value = int(r.headers[self.rate_header + "Reset"])
        return value / 1000 - time.time() if self.rate_header.startswith("X-") else value

    def case(self, *routes):
        """Registers a case for routes like "GET /pattern", also of the repository port. The last text says
        what it expects."""

        def register(function):
            self.cases.append((", ".join(routes[:-1]), routes[-1], function))
            self.tested.update(routes[:-1])

        return register

    def generated(self):
        yield "GET /none", "404", lambda s: s.error(404, "GET", "/none")
        yield "GET /none", "429", lambda s: s.too_many()
        methods = {}
        for method, path, _ in self.not_here:
            yield f"{method} {path}", "401", lambda s, m=method, p=path: s.error(401, m, p, as_=None)
            yield f"{method} {path}", "501", lambda s, m=method, p=path: s.error(501, m, p)
        for method, path, *_ in self.rows + self.not_here:
            methods.setdefault(path, set()).add(method)
        for path, known in methods.items():
            yield f"PATCH {path}", "405", lambda s, p=path, k=known: s.other_method(p, k)
        for method, path, permission, limit in self.rows:
            route = f"{method} {path}"
            if permission != "PUBLIC":
                yield route, "401", lambda s, m=method, p=path: s.error(401, m, p, as_=None)
            if permission not in ("PUBLIC", "ANYONE", "SCOPED"):
                yield route, "403", lambda s, m=method, p=path: s.error(403, m, p, as_=s.nobody)
            if limit != "0":
                yield route, "413", lambda s, m=method, p=path: s.too_large(m, p)

    def table(self):
        """The table of routes in docs/dialects/NAME.md."""
        known = [f"{m} {p}" for m, p, *_ in self.rows]
        assert set(self.notes) <= set(known), set(self.notes) - set(known)
        lines = ["| route | | |", "|---|---|---|"]
        for route in known:
            method, path = route.split()
            note = self.notes.get(route, "")
            has_word = note.startswith(("new: ", "works: ", "501: "))
            word, _, text = note.partition(": ") if has_word else ("differs", "", note)
            lines.append(
                f"| {method} `{path}` | {word if note else 'works'} | {text} |".replace("|  |", "| |")
            )
        routes_by_reason = {}
        for method, path, why in self.not_here:
            routes_by_reason.setdefault(self.reasons[why], []).append(f"{method} `{path}`")
        lines += [f"| {', '.join(routes)} | 501 | {reason} |" for reason, routes in routes_by_reason.items()]
        return "\n".join(lines) + "\n"

    def documented(self):
        """Compares the page with the contract. With PANTERA_WRITE_DOCS=1, corrects it."""
        path = os.path.join(ROOT, "docs/dialects", self.name + ".md")
        with open(path, encoding="utf-8") as f:
            text = f.read()
        new = re.sub(r"(?m)^\| route \| \| \|\n(\|.*\n)+", lambda _: self.table(), text)
        if os.environ.get("PANTERA_WRITE_DOCS"):
            with open(path, "w", encoding="utf-8") as f:
                f.write(new)
        else:
            assert text == new, "docs/dialects is not current: run this test with PANTERA_WRITE_DOCS=1"

    def run(self, target):
        """Runs everything, and fails with a list of what failed."""
        suite, problems, passed = Suite(self, target), [], 0
        for route, what, function in [*self.generated(), *self.cases]:
            try:
                function(suite)
                passed += 1
            except AssertionError as e:
                problems.append(f"{route}: {what}: {e}")
        problems += [f"{m} {p} has no case" for m, p, _, _ in self.rows if f"{m} {p}" not in self.tested]
        figure(
            f"contract, {self.name}: {len(self.rows + self.not_here)} routes, {passed} cases passed, "
            f"{len(problems)} failed, {target.requests} requests"
        )
        assert not problems, "\n".join(problems)


class Suite:
    def __init__(self, dialect, target):
        self.dialect, self.target, self.count, self.sent = dialect, target, 0, 0
        client = target.choose()
        self.admin = client.login().authorization
        client.authorization = self.admin
        client.put_user("contract-nobody")
        client.authorization = None
        self.nobody = basic("contract-nobody", PASSWORD)

    def name(self, kind):
        self.count += 1
        return f"{kind}-{self.count}"

    def send(self, port, method, path, value=None, as_=None, headers=None):
        body = value if value is None or isinstance(value, bytes) else json.dumps(value).encode()
        self.sent += 1  # each request comes from another client, because rates are limited
        headers = {
            "X-Forwarded-For": f"10.1.{self.sent // 250}.{self.sent % 250}",
            **({"Authorization": as_} if as_ else {}),
            **(headers or {}),
        }
        return self.target.send(port, method, path, body, headers)

    def expect(self, status, method, path, value=None, as_="admin", headers=None):
        """A request to the dialect, by its prefix."""
        as_ = self.admin if as_ == "admin" else as_
        r = self.send(self.dialect.port, method, f"/{self.dialect.name}{path}", value, as_, headers)
        assert r.status == status, f"{method} {path}: {r}"
        left, limit = (int(r.headers[self.dialect.rate_header + name]) for name in ("Remaining", "Limit"))
        assert 0 <= left < limit and -60 < self.dialect.seconds_to_reset(r) <= self.dialect.window
        return r

    def error(self, status, method, path, value=None, **more):
        r = self.expect(status, method, path, value, **more)
        self.dialect.shape(r)
        assert status != 401 or "WWW-Authenticate" in r.headers
        return r

    def repo(self, status, path, as_=None, method="GET", headers=None):
        """A request to the repository port."""
        r = self.send("repo", method, path, None, as_, headers)
        assert r.status == status, f"{method} {path}: {r}"
        return r

    def native(self, method, path, value=None):
        r = self.send("api", method, f"/api/v1{path}", value, self.admin)
        assert r.status in (200, 201, 204), f"{method} {path}: {r}"
        return r

    def other_method(self, path, known):
        r = self.error(405, "PATCH", path)
        allowed = set(re.split(r",\s*", r.headers["Allow"]))
        assert known <= allowed and "PATCH" not in allowed, allowed

    def too_many(self):
        """One node after as many requests as it announces, if that is not too many for a test."""
        headers = {"X-Forwarded-For": "10.2.0.1"}
        node, path = self.target.choose(), f"/{self.dialect.name}/none"
        name = self.dialect.rate_header
        limit = int(self.target.send_to(node, "api", "GET", path, None, headers).headers[name + "Limit"])
        if limit > 1000:
            return
        for _ in range(2 * limit):
            r = self.target.send_to(node, "api", "GET", path, None, headers)
            if r.status == 429:
                break
        self.dialect.shape(r)
        assert r.status == 429 and r.headers[name + "Remaining"] == "0" and int(r.headers["Retry-After"])

    def too_large(self, method, path):
        """Refused by its announced length; the body is never sent."""
        self.error(413, method, path, headers={"Content-Length": str(BIG), "Expect": "100-continue"})
        for client in self.target.clients:
            client.close()
