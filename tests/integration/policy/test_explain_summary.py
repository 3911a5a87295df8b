# SPDX-License-Identifier: Apache-2.0
"""An explanation begins with its verdict, and a build's token can ask for it."""

import json
import re
from urllib.parse import urlencode

from command_line import Cli
from pantera import Client


def explain(client, **query):
    return client.api("GET", f"/explain?{urlencode(query)}")


def test_a_limited_token_learns_the_verdict_and_nothing_else(bench, tmp_path):
    admin, hosted = bench.admin, bench.repository("npm")
    proxy = bench.proxy("npm", cooldown={"enabled": True})
    dates = {"1.0.0": "2020-01-01T00:00:00Z", "2.0.0": "2099-01-01T00:00:00Z"}
    versions = {v: {"version": v, "dist": {"tarball": f"{bench.up.url}/lib/-/lib-{v}.tgz"}} for v in dates}
    bench.up.files["lib"] = json.dumps({"name": "lib", "versions": versions, "time": dates}).encode()
    admin.must("PUT", "/repositories/all", {"repo": {"type": "npm-group", "members": [hosted, proxy]}})
    admin.must("PUT", "/cooldown/config", {"release_contact": "#security"})
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    build = json.loads(cli("token", "create", "build", "--repo", "all=read", "--json"))
    job = Client(bench.node)
    job.authorization = f"Bearer {build['token']}"

    answer = explain(job, repository="all", package="lib@2.0.0").json()
    expected = r"lib 2.0.0 is blocked until 2\d+-.*cooldown.*; contact #security\."
    assert re.fullmatch(expected, answer["summary"])
    assert {step.get("repository") for step in answer["steps"]} <= {None, "all"}
    assert not any("fix" in step for step in answer["steps"])
    printed = cli("explain", "all", "lib@2.0.0")
    assert printed.startswith("lib 2.0.0 is blocked")
    assert "is not blocked" not in printed
    assert "allows" in explain(job, repository="all", package="lib@1.0.0").json()["summary"]

    for question in {"url": "/%s/lib"}, {"repository": "%s", "package": "lib@2.0.0"}:
        hidden, absent = (
            json.dumps(
                explain(job, **{k: v.replace("%s", name) for k, v in question.items()}).json()
            ).replace(name, "")
            for name in (proxy, "absent")
        )
        assert hidden == absent
    for other in {"user": "admin"}, {"token_id": build["id"]}:
        assert explain(job, url="/all/lib", **other).status == 403
    me = job.must("GET", "/auth/me")
    assert (me["roles"], me["repositories"], me["scope"]) == ([], {}, "artifacts:all:read")
    assert not any(me["permissions"].values())


def test_a_user_asks_about_her_patterns_and_her_own_token(bench, tmp_path):
    cases = {  # the pattern, and the URLs of an upload within it and outside it
        "file": ("ours/**", "/%s/ours/a.txt", "/%s/theirs/a.txt"),
        "maven": ("org/ours/**", "/%s/org/ours/a/1/a-1.jar", "/%s/org/theirs/a/1/a-1.jar"),
        "npm": ("@ours/*", "/%s/@ours%%2fa", "/%s/@theirs%%2fa"),
        "docker": ("ours/**", "/v2/%s/ours/a/manifests/1", "/v2/%s/theirs/a/manifests/1"),
    }
    repos = {kind: bench.repository(kind) for kind in cases}
    bench.admin.put_role("team", {f"{repos[kind]}/{cases[kind][0]}": ["read", "write"] for kind in cases})
    bench.admin.put_user("ann", roles=["team"])
    ann = Client(bench.node).login("ann")
    for kind, (_, *urls) in cases.items():
        assert [explain(ann, url=url % repos[kind], method="put").json()["status"] for url in urls] == [
            0,
            403,
        ], kind
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login("ann")
    token = json.loads(cli("token", "create", "build", "--repo", f"{repos['file']}=read", "--json"))
    answer = explain(ann, url=f"/{repos['file']}/ours/a.txt", method="put", token_id=token["id"]).json()
    assert "this token does not allow 'write'" in answer["summary"]
