# SPDX-License-Identifier: Apache-2.0
"""The time of `pantera config` for 1,000 objects. Most have a secret, or a value in another spelling than
the stored one, so they need a dry run even if they are unchanged."""
import json
import os
import statistics
import time

from command_line import Cli
from load import DIR, RUNS
from pantera import Node

TEAMS = 200  # with five objects each
UNCHANGED_SECONDS_MOST = 5


def team_document(team, upstream):
    remote = {"url": upstream, "username": team, "password": "${UPSTREAM_PASSWORD}"}
    return {"repositories": {f"{team}-own": {"type": "maven", "quota": "10GB"},
                             f"{team}-proxy": {"type": "maven-proxy", "remotes": [remote]},
                             team: {"type": "maven-group", "members": [f"{team}-own", f"{team}-proxy"]}},
            "roles": {team: {"permissions": {team: ["Read"], f"{team}-own": ["Write"]}}},
            "service_accounts": {team: {"roles": [team]}}}


def seconds(cli, expected, *words):
    began = time.monotonic()
    assert expected in cli("config", *words, env={"UPSTREAM_PASSWORD": "walnut-tree"})
    return round(time.monotonic() - began, 2)


def applying():
    node = Node(os.path.join(DIR, "applying")).start()
    try:
        cli = Cli(os.path.join(DIR, "applying-home"), f"http://127.0.0.1:{node.api_port}").login()
        for n in range(TEAMS):
            with open(f"{cli.home}/team-{n}.json", "w", encoding="utf-8") as f:
                json.dump(team_document(f"team-{n}", f"http://127.0.0.1:{node.port}/none"), f)
        create = seconds(cli, "1000 created", "apply", "-f", ".")
        unchanged = statistics.median(seconds(cli, "1000 unchanged", "apply", "-f", ".") for _ in range(RUNS))
        export = statistics.median(seconds(cli, "team-0", "export") for _ in range(RUNS))
    finally:
        node.stop()
    if unchanged >= UNCHANGED_SECONDS_MOST:
        raise SystemExit(f"scripts/bench: 1,000 unchanged objects took {unchanged} s")
    return {"applying": {"create_s": create, "unchanged_s": unchanged, "export_s": export}}
