# SPDX-License-Identifier: Apache-2.0
"""A cluster as operators run it: three nodes, an S3 store, TLS and tokens, under a mix of requests."""
import collections
import http.client
import json
import os
import pathlib
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from formats import put_repo
from load import DIR, QUICK, RUNS, bearer, median, option, percentiles, resident_mib, say, with_cost, wrk
from origin import FILE_BYTES, origin
from pantera import PASSWORD, Client, figure_of, wait_until
from s3 import S3
from writes import direct_cluster

CLIENTS = 48
BREADTH = float(option("breadth", 0.01 if QUICK else 1))
JARS, DOCUMENTS, TOKENS = int(20000 * BREADTH), int(2000 * BREADTH), 5 if QUICK else 200
JAR, NPM, PYPI = "/maven-all/org/example/a#/1.0/a#-1.0.jar", "/npm-all/p#", "/pypi-all/simple/p#/"
PACKAGES = {JAR: JARS, NPM: DOCUMENTS, PYPI: DOCUMENTS}


def s3_calls(nodes):
    return sum(figure_of(Client(n), "pantera_store_request_duration_seconds_count") for n in nodes)


def lua(value):
    if isinstance(value, list):
        return "{" + ", ".join(map(lua, value)) + "}"
    return json.dumps(value)


def timed_requests(nodes, tokens, is_mixed):
    """One run of mix.lua. Returns a row for all requests, and one for each kind of request."""
    report = pathlib.Path(DIR, "waits.txt")
    settings = {
        "ports": [str(node.port) for node in nodes],
        "tokens": tokens,
        "packages": [[path, PACKAGES[path]] for path in (JAR, JAR, NPM, PYPI)],
        "run": os.urandom(4).hex(),
        "file_bytes": FILE_BYTES,
        "is_mixed": is_mixed,
        "report": str(report),
    }
    script = "".join(f"local {name} = {lua(value)}\n" for name, value in settings.items())
    script += pathlib.Path(__file__).with_suffix(".lua").read_text(encoding="ascii")
    before = s3_calls(nodes)
    total = with_cost(
        [node.process.pid for node in nodes],
        lambda: wrk(nodes[0].port, CLIENTS, script=script, threads=CLIENTS, scheme="https"),
    )
    total["s3_calls"] = (s3_calls(nodes) - before) / total["requests"]
    total["memory_mib"] = max(resident_mib(node.process.pid) for node in nodes)
    waits = collections.defaultdict(list)
    for kind, ms in map(str.split, report.read_text(encoding="ascii").splitlines()):
        waits[kind].append(float(ms))
        waits["all"].append(float(ms))
    rows = {
        kind: {"per_s": total["per_s"] * len(times) / total["requests"], **percentiles(times)}
        for kind, times in waits.items()
    }
    return {**rows, "all": total | rows["all"]}


def measure(nodes, tokens):
    """Mixed requests and cached reads alone, in turn."""
    runs = collections.defaultdict(list)
    for _ in range(RUNS):
        for kind, row in timed_requests(nodes, tokens, is_mixed=True).items():
            runs[f"mix_{kind}"].append(row)
        runs["mix_cached_alone"].append(timed_requests(nodes, tokens, is_mixed=False)["all"])
    return {name: {"pantera": median(rows)} for name, rows in sorted(runs.items())}


def make_repositories(node, upstream):
    node.admin().put_repo("files")
    put_repo(node, "mirror", type="file-proxy", remotes=[{"url": upstream}])
    for kind in ("maven", "npm", "pypi"):
        put_repo(node, f"{kind}-own", type=kind)
        put_repo(node, f"{kind}-public", type=f"{kind}-proxy", remotes=[{"url": f"{upstream}/{kind}"}],
                 cooldown={"duration": "7d"}, cache={"metadata": {"ttl": "12h"}})
        group = {"type": f"{kind}-group", "members": [f"{kind}-own", f"{kind}-public"]}
        node.admin().must("PUT", f"/repositories/{kind}-all", {"repo": group})


def make_tokens(admin):
    """Each belongs to a user of its own."""
    admin.must("PUT", "/roles/builds", {"permissions": {"*": ["read", "write"]}})
    for name in (f"build-{n}" for n in range(TOKENS)):
        admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": ["builds"]})
        session = admin.must("POST", "/auth/token", {"name": name, "pass": PASSWORD})["token"]
        yield bearer(Client(admin.node, token=session)).removeprefix("Authorization: ")


def read_all(node, token):
    """Fills the node's caches. Composed indexes end with the process, so this follows the restart."""
    paths = [path.replace("#", str(n)) for path, count in PACKAGES.items() for n in range(1, count + 1)]
    context = ssl.create_default_context(cafile=node.config["cluster"]["ca"])

    def read(first):
        with closing(http.client.HTTPSConnection("127.0.0.1", node.port, context=context)) as connection:
            for path in paths[first::CLIENTS]:
                connection.request("GET", path, headers={"Authorization": token, "Accept-Encoding": "gzip"})
                response = connection.getresponse()
                body = response.read()
                assert response.status == 200, (path, response.status, body)

    with ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(read, range(CLIENTS)))


def restart_with_tls(cluster):
    """The client of the tests speaks only plain HTTP, so the nodes begin without TLS."""
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        node.config["ssl"] = {"enabled": True, **{k: node.config["cluster"][k] for k in ("cert", "key")}}
        node.start(wait=False)
    for node in cluster.nodes:
        wait_until("a node with TLS", node.announced)


def mix():
    with origin() as upstream:
        s3 = S3(os.path.join(DIR, "mix-s3"), "strict")
        cluster = direct_cluster("mix", storage=s3.storage())
        try:
            make_repositories(cluster.start().nodes[0], f"http://127.0.0.1:{upstream}")
            tokens = list(make_tokens(cluster.nodes[0].admin()))
            restart_with_tls(cluster)
            for node in cluster.nodes:
                say(f"node {node.id} reads {sum(PACKAGES.values())} packages")
                read_all(node, tokens[0])
            say(f"three nodes with S3 and TLS, {CLIENTS} clients")
            return measure(cluster.nodes, tokens)
        finally:
            cluster.stop()
            s3.stop()
