# SPDX-License-Identifier: Apache-2.0
"""Requests whose main work is a job in the sandbox: publishing small packages, and composing indexes."""
import itertools
import json
import os

from load import DIR, LUA, SECONDS, alternate, bearer, say, wanted, wrk
from npm_kit import document, publish, tgz
from pantera import Node

PUBLISHES_A_SECOND = 4000  # more than a node takes; a package that came twice would end the run with 409
NUMBERS = itertools.count()


def publishes(admin, auth, bodies):
    repo = f"published-{next(NUMBERS)}"
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "npm", "storage": "default"}})
    request = f"return wrk.format('PUT', '/{repo}/p' .. n, nil, bodies[n])"
    script = f"bodies = {{}}\nfor line in io.lines('{bodies}') do bodies[#bodies + 1] = line end"
    script += LUA % {"addresses": "", "request": request}
    return wrk(admin.node.port, 8, script=script, headers=[*auth, "Content-Type: application/json"])


def composings(admin, auth, name):
    """An index has the addresses of its files, so each new host name needs a new one."""
    request = (f"wrk.headers.Host = 'h{next(NUMBERS)}-' .. n .. '.example'\n"
               f"return wrk.format('GET', '/composed/{name}')")
    return wrk(admin.node.port, 8, script=LUA % {"addresses": "", "request": request}, headers=auth)


def publishing(admin, auth):
    bodies = os.path.join(DIR, "packages")
    with open(bodies, "w", encoding="ascii") as file:
        for n in range(1, PUBLISHES_A_SECOND * SECONDS):
            print(json.dumps(document(f"p{n}", "1.0.0", tgz(f"p{n}", "1.0.0"))), file=file)
    say("publishing small npm packages, 8 clients")
    return alternate({"pantera": lambda: publishes(admin, auth, bodies)})


def composing(admin, auth, versions):
    name = f"versions-{versions}"
    for n in range(versions):
        assert publish(admin, name, f"1.0.{n}", "composed").status == 201
    say(f"composing an npm index of {versions} versions, 8 clients")
    return alternate({"pantera": lambda: composings(admin, auth, name)})


def parsing():
    node = Node(os.path.join(DIR, "parsing"), config={"log": {"access": False}}).start()
    try:
        admin = node.admin()
        auth = [bearer(admin)]
        admin.must("PUT", "/repositories/composed", {"repo": {"type": "npm", "storage": "default"}})
        rows = {"publish_npm": publishing(admin, auth)} if wanted("publish_npm") else {}
        for versions in (10, 1000):
            if wanted(f"compose_{versions}"):
                rows[f"compose_{versions}"] = composing(admin, auth, versions)
        return rows
    finally:
        node.stop()
