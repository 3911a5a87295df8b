# SPDX-License-Identifier: Apache-2.0
"""Warm reads as builds make them, beside nginx as a cache: many packages in random order, through a group
with a cooldown, with a token, default settings and access logs."""
import asyncio
import concurrent.futures
import contextlib
import dataclasses
import itertools
import json
import os
import pathlib
import re
import socket
import subprocess
import threading
import time

from cold import NGINX
from load import DIR, bearer, beside, option, resident_mib, say, wanted, with_cost, wrk
from many_origin import MANIFEST, Registry, content, digest
from npm_kit import document, tgz
from origin import origin
from pantera import Node, free_port, wait_until

BREADTH = float(option("breadth", 1))
CLIENTS, FEED_BLOCKS, TOKENS, WRITES_A_SECOND = 32, 200_000, 200, 10
HEADERS = ["Accept-Encoding: gzip", f"Accept: application/vnd.pypi.simple.v1+json, {MANIFEST}, */*;q=0.1"]

# The requests are ready before the run, so that wrk takes little of the shared cores.
SCRIPT = """
local requests = {}
function init()
  math.randomseed(os.time())
  for line in io.lines("%s") do requests[#requests + 1] = line:gsub("\\t", "\\r\\n") end
end
function request() return requests[math.random(#requests)] end
"""


@dataclasses.dataclass
class Workload:
    name: str
    format: str
    count: int
    path: object  # of the package with a number; {group} stands before it at Pantera
    status: int = 200

    def requests(self, port, group, tokens=("X-No-Token: 1",)):
        return ["\r\n".join([f"GET {self.path(n).replace('{group}', group)} HTTP/1.1",
                             f"Host: 127.0.0.1:{port}", *HEADERS, tokens[n % len(tokens)], "", ""])
                for n in range(int(self.count * BREADTH))]


WORKLOADS = [
    Workload("jars", "maven", 20_000, lambda n: f"{{group}}/org/example/p{n}/1.0/p{n}-1.0.jar"),
    Workload("npm", "npm", 2_000, lambda n: f"{{group}}/p{n}"),
    Workload("pypi", "pypi", 2_000, lambda n: f"{{group}}/simple/p{n}/"),
    Workload("manifests", "docker", 2_000, lambda n: f"/v2{{group}}/team/p{n}/manifests/1.0"),
    Workload("blobs", "docker", 2_000,
             lambda n: f"/v2{{group}}/team/p{n}/blobs/{digest(content(f'team/p{n}'))}"),
]
BUILD_WORKLOADS = [
    Workload("poms", "build", 3_000, lambda n: f"{{group}}/org/example/b{n}/1.0/b{n}-1.0.pom"),
    Workload("checksums", "build", 3_000, lambda n: f"{{group}}/org/example/b{n}/1.0/b{n}-1.0.pom.sha1"),
    Workload("metadata", "build", 3_000, lambda n: f"{{group}}/org/example/b{n}/maven-metadata.xml"),
    Workload("absent", "build", 3_000, lambda n: f"{{group}}/org/example/b{n}/1.0/b{n}-1.0.module", 404),
]


def read_each(port, requests, status=200):
    """Sends each request once. The mean size of the bodies on the wire."""
    async def client(share):
        (reader, writer), total = await asyncio.open_connection("127.0.0.1", port), 0
        for request in share:
            writer.write(request.encode())
            head = await reader.readuntil(b"\r\n\r\n")
            body = await reader.readexactly(int(re.search(rb"Content-Length: (\d+)", head)[1]))
            assert head.startswith(b"HTTP/1.1 %d" % status), (request.split()[1], head, body)
            total += len(body)
        writer.close()
        return total

    async def clients():
        return sum(await asyncio.gather(*(client(requests[n::CLIENTS]) for n in range(CLIENTS))))

    return asyncio.run(clients()) // len(requests)


def read_randomly(port, requests, status=200):
    path = pathlib.Path(DIR, "requests.txt")
    path.write_text("".join(request.replace("\r\n", "\t") + "\n" for request in requests), encoding="ascii")
    return wrk(port, CLIENTS, script=SCRIPT % path, any_status=status != 200)


@contextlib.contextmanager
def nginx_cache(upstream):
    port, folder = free_port(), pathlib.Path(DIR, "many-nginx")
    folder.mkdir(exist_ok=True)
    text = NGINX.format(dir=folder, port=port, origin=upstream).replace(
        "access_log off;", f"access_log {folder}/access; tcp_nopush on; proxy_cache_key $uri;")
    text = text.replace("proxy_cache_valid ", "proxy_cache_valid 404 1d; proxy_cache_valid ")
    (folder / "conf").write_text(("" if os.getuid() else "user root;") + text, encoding="ascii")
    with subprocess.Popen(["nginx", "-c", folder / "conf", "-p", folder], stderr=subprocess.DEVNULL) as nginx:
        try:
            wait_until("nginx", lambda: socket.create_connection(("127.0.0.1", port), 1).close() or True)
            yield port
        finally:
            nginx.terminate()


def make_groups(admin, upstream):
    """Indexes stay fresh for a day, as in nginx, because filling the caches can outlast the usual time."""
    for kind in {workload.format for workload in WORKLOADS}:
        url = f"http://127.0.0.1:{upstream}" + ("/simple" if kind == "pypi" else "")
        repos = {"own": {"type": kind, "storage": "default"},
                 "public": {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": url}],
                            "cooldown": {"duration": "7d"}, "cache": {"metadata": {"ttl": "1d"}}},
                 "all": {"type": f"{kind}-group", "members": [f"{kind}-own", f"{kind}-public"]}}
        for name, repo in repos.items():
            admin.must("PUT", f"/repositories/{kind}-{name}", {"repo": repo})


def make_build_group(admin, upstream):
    """Two proxies that have nothing come before the one that has the files."""
    for name in ("vendor", "plugins"):
        admin.must("PUT", f"/repositories/{name}", {"repo": {
            "type": "maven-proxy", "storage": "default", "cooldown": {"duration": "7d"},
            "remotes": [{"url": f"http://127.0.0.1:{upstream}/{name}"}]}})
    admin.must("PUT", "/repositories/build-all", {"repo": {
        "type": "maven-group", "members": ["maven-own", "vendor", "plugins", "maven-public"]}})


def import_feed(admin):
    def record(n):
        ecosystem, name = [("npm", "p%d-bad"), ("PyPI", "p%d-bad"), ("Maven", "org.example:p%d-bad")][n % 3]
        return {"id": f"MAL-2026-{n}",
                "affected": [{"package": {"ecosystem": ecosystem, "name": name % n}, "versions": ["1.0.0"]}]}

    for first in range(0, FEED_BLOCKS, 500):
        answer = admin.must("POST", "/block-imports", {"records": [record(first + n) for n in range(500)]})
        assert not answer["invalid"], answer


@contextlib.contextmanager
def writes_beside(admin):
    """Uploads to the groups' hosted members, cold fetches and blocks, in turn."""
    stopped, run = threading.Event(), os.urandom(4).hex()
    writes = [
        lambda name: admin.put(f"/maven-own/org/example/{name}/1.0/{name}-1.0.jar", content(name)),
        lambda name: admin.put(f"/npm-own/{name}",
                               json.dumps(document(name, "1.0.0", tgz(name, "1.0.0"))).encode()),
        lambda name: admin.get(f"/maven-all/org/example/{name}/1.0/{name}-1.0.jar"),
        lambda name: admin.must("POST", "/blocks", {"format": "npm", "package": name, "reason": "measuring"}),
    ]

    def write():
        began = time.monotonic()
        for n in itertools.count():
            if stopped.wait(began + n / WRITES_A_SECOND - time.monotonic()):
                return
            writes[n % len(writes)](f"new-{run}-{n}")

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stopped.set()
        writer.result()


def measure(workload, node, nginx, tokens, meanwhile):
    ours = workload.requests(node.port, f"/{workload.format}-all", tokens)
    theirs = workload.requests(nginx, "")

    def run():
        with meanwhile():
            result = with_cost([node.process.pid], lambda: read_randomly(node.port, ours, workload.status))
        return {**result, "memory_mib": resident_mib(node.process.pid)}

    say(f"{len(ours)} {workload.name}, {len(tokens)} tokens")
    sizes = read_each(node.port, ours, workload.status), read_each(nginx, theirs, workload.status)
    os.sync()
    after_fill = run()["per_s"] / read_randomly(nginx, theirs, workload.status)["per_s"]
    read_each(node.port, ours, workload.status)  # the first download of a day is noted with a write
    os.sync()
    result = beside("nginx", run, lambda: read_randomly(nginx, theirs, workload.status))
    result["pantera"]["ratio_after_fill"] = round(after_fill, 3)
    result["pantera"]["body_bytes"], result["nginx"]["body_bytes"] = sizes
    return result


def many():
    node, result = Node(os.path.join(DIR, "many")), {}
    with origin(Registry) as upstream, nginx_cache(upstream) as nginx, contextlib.ExitStack() as stack:
        admin = node.start().admin()
        stack.callback(node.stop)
        make_groups(admin, upstream)
        tokens = [bearer(admin)]
        for workload in WORKLOADS:
            if wanted(name := f"many_{workload.name}"):
                result[name] = measure(workload, node, nginx, tokens, contextlib.nullcontext)
        make_build_group(admin, upstream)
        for workload in BUILD_WORKLOADS:
            if wanted(name := f"build_{workload.name}"):
                result[name] = measure(workload, node, nginx, tokens, contextlib.nullcontext)
        if wanted("busy_"):
            import_feed(admin)
            tokens += [bearer(admin) for _ in range(TOKENS - 1)]
        for workload in WORKLOADS:
            if wanted(name := f"busy_{workload.name}"):
                result[name] = measure(workload, node, nginx, tokens, lambda: writes_beside(admin))
    return result
