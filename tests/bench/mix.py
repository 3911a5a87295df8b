# SPDX-License-Identifier: Apache-2.0
"""A cluster as operators run it: three nodes, an S3 store, TLS and tokens, under a mix of requests."""
import os

from formats import put_repo
from load import DIR, LUA, alternate, bearer, say, with_cost, wrk
from origin import FILE_BYTES, origin
from pantera import Client, figure_of, wait_until
from s3 import S3
from writes import direct_cluster

HOSTED_FILES, CLIENTS = 100, 48

# Each of wrk's three threads speaks to one node. Of 50 requests, 1 is an upload, 4 are cold fetches, 4 read
# a file that one of the nodes has fetched during the run, and 41 read a hosted file.
REQUEST = """
  local step, round = n % 50, math.floor(n / 50)
  if step == 0 then
    return wrk.format("PUT", ("/files/{run}/%d-%d"):format(id, n), nil,
                      ("{run}%8d%16d"):format(id, n) .. ("x"):rep({size} - 32))
  elseif step % 12 == 1 and step < 48 then
    return wrk.format("GET", ("/mirror/{run}/%d-%d"):format(id, n))
  elseif step % 12 == 7 and round >= 4 then
    local earlier = 50 * math.random(0, math.floor(round / 2)) + step - 6
    return wrk.format("GET", ("/mirror/{run}/%d-%d"):format(math.random(3), earlier))
  end
  return wrk.format("GET", "/files/hosted/" .. math.random({hosted}))
"""


def s3_calls(nodes):
    return sum(figure_of(Client(n), "pantera_store_request_duration_seconds_count") for n in nodes)


def mixed_requests(nodes, auth):
    request = REQUEST.format(run=os.urandom(4).hex(), size=FILE_BYTES, hosted=HOSTED_FILES)
    script = LUA % {"addresses": ", ".join(f'"{n.port}"' for n in nodes), "request": request}
    before = s3_calls(nodes)
    r = with_cost([n.process.pid for n in nodes],
                  lambda: wrk(nodes[0].port, CLIENTS, script=script, headers=auth, threads=3, scheme="https"))
    return {**r, "s3_calls": (s3_calls(nodes) - before) / r["requests"]}


def fill(cluster, upstream):
    """Makes the repositories, and lets each node read each hosted file once. Gives a header with a token."""
    admin = cluster.nodes[0].admin()
    admin.put_repo("files")
    put_repo(cluster.nodes[0], "mirror", type="file-proxy", remotes=[{"url": f"http://127.0.0.1:{upstream}"}])
    readers = [admin.at(node) for node in cluster.nodes]
    for n in range(1, HOSTED_FILES + 1):
        admin.put(f"/files/hosted/{n}", os.urandom(FILE_BYTES))
        for reader in readers:
            reader.get(f"/files/hosted/{n}")
    return [bearer(admin)]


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
            auth = fill(cluster.start(), upstream)
            restart_with_tls(cluster)
            say(f"three nodes with S3 and TLS, {CLIENTS} clients")
            return {"mix": alternate({"pantera": lambda: mixed_requests(cluster.nodes, auth)})}
        finally:
            cluster.stop()
            s3.stop()
