# SPDX-License-Identifier: Apache-2.0
"""A cluster as operators run it: three nodes, an S3 store, TLS and tokens, under a mix of requests."""
import http.client
import os
import ssl
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from formats import put_repo
from load import DIR, LUA, QUICK, alternate, bearer, say, with_cost, wrk
from origin import FILE_BYTES, origin
from pantera import PASSWORD, Client, figure_of, wait_until
from s3 import S3
from writes import direct_cluster

CLIENTS = 48
JARS, DOCUMENTS, TOKENS = (200, 20, 5) if QUICK else (20000, 2000, 200)
JAR, NPM, PYPI = "/maven-all/org/example/a#/1.0/a#-1.0.jar", "/npm-all/p#", "/pypi-all/simple/p#/"
PACKAGES = {JAR: JARS, NPM: DOCUMENTS, PYPI: DOCUMENTS}

# Each of wrk's three threads speaks to one node. Of 50 requests, 1 is an upload, 4 are cold fetches, 4 read
# a file that one of the nodes has fetched during the run, and 41 read a cached package through a group.
REQUEST = """
  local step, round = n % 50, math.floor(n / 50)
  wrk.headers["Authorization"] = tokens[math.random(#tokens)]
  if step == 0 then
    return wrk.format("PUT", ("/files/{run}/%d-%d"):format(id, n), nil,
                      ("{run}%8d%16d"):format(id, n) .. ("x"):rep({size} - 32))
  elseif step % 12 == 1 and step < 48 then
    return wrk.format("GET", ("/mirror/{run}/%d-%d"):format(id, n))
  elseif step % 12 == 7 and round >= 4 then
    local earlier = 50 * math.random(0, math.floor(round / 2)) + step - 6
    return wrk.format("GET", ("/mirror/{run}/%d-%d"):format(math.random(3), earlier))
  end
  local path, count = unpack(reads[math.random(#reads)])
  return wrk.format("GET", (path:gsub("#", math.random(count))))
"""


def s3_calls(nodes):
    return sum(figure_of(Client(n), "pantera_store_request_duration_seconds_count") for n in nodes)


def mixed_requests(nodes, tokens):
    request = REQUEST.format(run=os.urandom(4).hex(), size=FILE_BYTES)
    reads = ", ".join(f'{{"{path}", {PACKAGES[path]}}}' for path in (JAR, JAR, NPM, PYPI))
    script = f"local reads, tokens = {{{reads}}}, {{{', '.join(map(repr, tokens))}}}\n"
    script += 'function init() math.randomseed(id); wrk.headers["Accept-Encoding"] = "gzip" end'
    script += LUA % {"addresses": ", ".join(f'"{n.port}"' for n in nodes), "request": request}
    before = s3_calls(nodes)
    r = with_cost([n.process.pid for n in nodes],
                  lambda: wrk(nodes[0].port, CLIENTS, script=script, threads=3, scheme="https"))
    return {**r, "s3_calls": (s3_calls(nodes) - before) / r["requests"]}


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
            return {"mix": alternate({"pantera": lambda: mixed_requests(cluster.nodes, tokens)})}
        finally:
            cluster.stop()
            s3.stop()
