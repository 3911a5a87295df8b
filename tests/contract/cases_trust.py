# SPDX-License-Identifier: Apache-2.0
"""Service accounts, trust rules, and the exchange of a job's token."""

from job_issuer import GRANT, job_token, key_set, trust_rule
from suite import TIME, case, page

ACCOUNT = {"name": str, "description": str, "roles": [str], "enabled": bool, "created": TIME}
RULE = {"name": str, "issuer": str, "audience": [str], "claims": dict, "service_account": str}
ONLY_NEW = {"If-None-Match": "*"}


def account(s):
    name = s.name("robot")
    s.expect(201, "PUT", f"/service-accounts/{name}", {"roles": []}, "")
    return name


def rule(s, **changes):
    name = s.name("rule")
    body = trust_rule(f"https://{name}.example", account(s), [s.repo()], keys=key_set()) | changes
    s.expect(201, "PUT", f"/trust-rules/{name}", body, {"warnings": [str]})
    return f"/trust-rules/{name}", body


@case("GET /service-accounts", "200")
def _(s):
    account(s)
    s.expect(200, "GET", "/service-accounts", shape=page(ACCOUNT))


@case("GET /service-accounts/:name", "200, 404 for a person")
def _(s):
    s.expect(200, "GET", f"/service-accounts/{account(s)}", shape=ACCOUNT)
    s.expect(404, "GET", "/service-accounts/admin")


@case("PUT /service-accounts/:name", "201, 200, 400, 409, 412")
def _(s):
    path, person = f"/service-accounts/{account(s)}", s.user()[0]
    s.expect(200, "PUT", path, {"description": "builds"}, "")
    s.expect(400, "PUT", path, {"password": "x"})
    s.expect(412, "PUT", path, {}, headers=ONLY_NEW)
    s.expect(409, "PUT", f"/service-accounts/{person}", {})


@case("DELETE /service-accounts/:name", "204, 404")
def _(s):
    path = f"/service-accounts/{account(s)}"
    s.expect(204, "DELETE", path, shape="")
    s.expect(404, "DELETE", path)


@case("GET /service-accounts/:name/tokens", "200, 404")
def _(s):
    s.expect(200, "GET", f"/service-accounts/{account(s)}/tokens", shape={"tokens": list})
    s.expect(404, "GET", "/service-accounts/admin/tokens")


@case("POST /service-accounts/:name/tokens", "200, 400, 404")
def _(s):
    path = f"/service-accounts/{account(s)}/tokens"
    s.expect(200, "POST", path, {}, {"token": str, "id": str})
    s.expect(400, "POST", path, {"replaces": "nothing"})
    s.expect(404, "POST", "/service-accounts/admin/tokens", {})


@case("DELETE /service-accounts/:name/tokens/:id", "204, 404")
def _(s):
    path = f"/service-accounts/{account(s)}/tokens"
    s.expect(204, "DELETE", f"{path}/{s.expect(200, 'POST', path, {}).json()['id']}", shape="")
    s.expect(404, "DELETE", f"{path}/nothing")


@case("GET /trust-rules", "200")
def _(s):
    rule(s)
    s.expect(200, "GET", "/trust-rules", shape={"items": [RULE]})


@case("GET /trust-rules/:name", "200, 404")
def _(s):
    s.expect(200, "GET", rule(s)[0], shape=RULE)
    s.expect(404, "GET", f"/trust-rules/{s.name('rule')}")


@case("PUT /trust-rules/:name", "201, 200 for what GET gave, 400, 412")
def _(s):
    path, body = rule(s)
    s.expect(200, "PUT", path, s.expect(200, "GET", path).json())
    s.expect(400, "PUT", path, body | {"claims": {}})
    s.expect(412, "PUT", path, body, headers=ONLY_NEW)


@case("DELETE /trust-rules/:name", "204, 404")
def _(s):
    path, _body = rule(s)
    s.expect(204, "DELETE", path, shape="")
    s.expect(404, "DELETE", path)


@case("POST /auth/token/exchange", "200, 400, 502 if the issuer has no keys")
def _(s):
    def exchange(status, issuer, shape=None, **changes):
        s.expect(
            status,
            "POST",
            "/auth/token/exchange",
            GRANT | {"subject_token": job_token(issuer, **changes)},
            shape,
        )

    issuer = rule(s)[1]["issuer"]
    exchange(200, issuer, {"access_token": str, "expires_in": int})
    exchange(400, issuer, {"error": str}, repository_id="1")
    silent = f"http://127.0.0.1:{s.target.clients[0].node.port}/{s.name('issuer')}"
    exchange(502, rule(s, issuer=silent, keys=None)[1]["issuer"])
