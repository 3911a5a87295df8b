# SPDX-License-Identifier: Apache-2.0
"""The caching servers that `scripts/bench builds` compares."""

import collections
import contextlib
import json
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from pathlib import Path
from typing import ClassVar

import nexus
from beside_nexus import DEFAULT_HEAP
from build_upstream import INDEX_TTL_MINUTES
from distant_bucket import DistantBucket
from fake_clock import Clock
from formats import put_repo
from growth import cpu_seconds
from load import DIR, bearer
from npm_clients import installed
from pantera import free_port, wait_until
from s3 import S3
from writes import direct_cluster

# S3 rejects requests from a clock that is 15 minutes off. So the night is short, and so is the grace period.
GRACE_MINUTES = 1
NIGHT_MINUTES = INDEX_TTL_MINUTES + GRACE_MINUTES + 1
SETTLED_SECONDS, SETTLE_TRIES = 2.2, 5  # Other nodes load new files after a quiet second.
NGINX = """
worker_processes auto;
daemon off;
pid pid;
error_log errors;
events {{}}
http {{
  access_log access;
  sendfile on;
  client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;
  proxy_cache_path cache keys_zone=files:10m inactive=7d use_temp_path=off;
  upstream origin {{ server 127.0.0.1:{upstream}; keepalive 32; }}
  server {{
    listen 127.0.0.1:{port};
    location / {{
      proxy_pass http://origin;
      proxy_http_version 1.1;
      proxy_set_header Host $http_host;
      proxy_set_header Connection "";
      proxy_cache files;
      proxy_cache_valid 404 {ttl}m;
      proxy_cache_revalidate on;
    }}
  }}
}}
"""


def new_folder():
    return Path(tempfile.mkdtemp(dir=DIR))


@contextlib.contextmanager
def running(command, folder, env, port):
    with open(folder / "log", "wb") as log:
        process = subprocess.Popen(command, cwd=folder, env=os.environ | env, stdout=log, stderr=log)
    try:
        wait_until(command[0], lambda: socket.create_connection(("127.0.0.1", port), 1).close() or True, 120)
        yield process
    finally:
        process.terminate()
        process.wait()


class NightClock(Clock):
    """A server reads this clock's file once a second. Reading it on every call would slow the server down."""

    def __init__(self):
        super().__init__(new_folder())
        self.minutes = 0
        del self.env["FAKETIME_NO_CACHE"]
        self.env.update(FAKETIME_CACHE_DURATION="1", FAKETIME_FORCE_MONOTONIC_FIX="0", NO_FAKE_STAT="1")

    def skip_night(self):
        self.minutes += NIGHT_MINUTES
        self.set(f"+{self.minutes}m")


class Server(contextlib.ExitStack):
    """What a build downloads from. This base class has no cache: clients go straight to the upstream."""

    name, storage, token = "upstream", "none", None

    def __init__(self, kind, upstream):
        super().__init__()
        self.kind, self.upstream, self.port = kind, upstream, upstream.port
        self.bucket_requests = collections.Counter()
        self.clock = None

    def start(self):
        """Starts what all runs share."""

    def empty_cache(self):
        """The context of one run, which begins with nothing cached."""
        return contextlib.nullcontext()

    def turn(self):
        """The context of one build."""
        return contextlib.nullcontext()

    def cpu_seconds(self):
        """What the server has used so far. None: it is not measured."""
        return None

    def url(self, _node):
        return f"http://127.0.0.1:{self.port}/"

    def expire_indexes(self):
        self.clock.skip_night()


class Pantera(Server):
    """A group of a hosted repository and a proxy with the quick start's cooldown. Clients send a token."""

    name, storage = "pantera", "three nodes and an S3 bucket"
    cooldown: ClassVar[dict[str, object]] = {"default": "1d"}

    @contextlib.contextmanager
    def empty_cache(self):
        with contextlib.ExitStack() as stack:
            folder, self.clock = new_folder(), NightClock()
            bucket = S3(folder / "s3", "strict")
            stack.callback(bucket.stop)
            relay = DistantBucket(bucket.port)
            cluster = direct_cluster(folder / "cluster", storage=bucket.storage(endpoint=relay.endpoint))
            stack.callback(cluster.stop)
            for node in cluster.nodes:
                del node.config["log"]  # the access log is on by default
                node.env.update(self.clock.env)
            leader = cluster.start().leader()
            self.nodes = cluster.nodes
            self.followers, self.bucket_requests = cluster.others(leader), relay.requests
            self.configure(leader)
            self.settle()
            yield

    def configure(self, node):
        put_repo(node, "own", type=self.kind)
        remote = self.upstream.url + ("/simple/" if self.kind == "pypi" else "/")
        lifetime = {"ttl": f"{INDEX_TTL_MINUTES}m", "grace": f"{GRACE_MINUTES}m"}
        put_repo(node, "public", type=f"{self.kind}-proxy", remotes=[{"url": remote}],
                 cooldown=self.cooldown, cache={"metadata": lifetime})
        admin, group = node.admin(), {"type": f"{self.kind}-group", "members": ["own", "public"]}
        admin.must("PUT", "/repositories/all", {"repo": group})
        self.token = bearer(admin).split()[-1]

    def settle(self):
        """Waits for background work, so that its requests are counted and it slows no other server down."""
        for _ in range(SETTLE_TRIES):
            before = self.bucket_requests.total() + self.upstream.count()
            time.sleep(SETTLED_SECONDS)
            if self.bucket_requests.total() + self.upstream.count() == before:
                return

    @contextlib.contextmanager
    def turn(self):
        yield
        self.settle()

    def cpu_seconds(self):
        return sum(cpu_seconds(node.process.pid) + node.sandbox_seconds() for node in self.nodes)

    def url(self, node):
        return f"http://127.0.0.1:{self.followers[node].port}/all/"


class PanteraWithoutCooldown(Pantera):
    name = "pantera without cooldown"
    cooldown: ClassVar[dict[str, object]] = {"enabled": False}


class Nginx(Server):
    name, storage = "nginx", "local disk"

    def start(self):
        self.port = free_port()
        self.upstream.prepare(self.port)

    def empty_cache(self):
        folder, self.clock = new_folder(), NightClock()
        config = "" if os.getuid() else "user root;\n"
        config += "".join(f"env {name};\n" for name in self.clock.env)
        config += NGINX.format(port=self.port, upstream=self.upstream.port, ttl=INDEX_TTL_MINUTES)
        (folder / "nginx.conf").write_text(config)
        return running(["nginx", "-p", folder, "-c", "nginx.conf"], folder, self.clock.env, self.port)


class Registry(Server):
    """Another registry as a plain proxy, with anonymous access. One process serves all runs, so that its
    compiled code stays warm. It is suspended between its turns, so that it takes no CPU time from others."""

    storage = "local disk"

    def adopt(self, process):
        self.process = process
        self.callback(process.send_signal, signal.SIGCONT)

    @contextlib.contextmanager
    def turn(self):
        self.process.send_signal(signal.SIGCONT)
        time.sleep(0.5)  # for timers that became due while it was suspended
        yield
        time.sleep(0.5)  # for writes that follow the last response
        self.process.send_signal(signal.SIGSTOP)


class Nexus(Registry):
    name = "nexus"

    def start(self):
        self.server = nexus.Nexus(new_folder(), java_options=DEFAULT_HEAP)
        self.callback(self.server.stop)
        self.adopt(self.server.process)
        self.server.must("PUT", "/security/anonymous",
                         {"enabled": True, "userId": "anonymous", "realmName": "NexusAuthorizingRealm"})

    @contextlib.contextmanager
    def empty_cache(self):
        self.repository = f"public-{time.time_ns()}"
        proxy = {"remoteUrl": self.upstream.url, "contentMaxAge": -1, "metadataMaxAge": INDEX_TTL_MINUTES}
        with self.turn():
            self.server.create("maven/proxy", self.repository, proxy=proxy,
                               negativeCache={"enabled": True, "timeToLive": INDEX_TTL_MINUTES},
                               httpClient={"blocked": False, "autoBlock": False})
        yield

    def url(self, _node):
        return f"{self.server.url}/repository/{self.repository}/"

    def expire_indexes(self):
        """Maven requests each index once, so a lifetime of zero has the same effect as a later clock."""
        path = f"/repositories/maven/proxy/{self.repository}"
        with self.turn():
            config = self.server.must("GET", path)
            config["proxy"]["metadataMaxAge"] = 0
            config["negativeCache"]["enabled"] = False
            self.server.must("PUT", path, config)


class Verdaccio(Registry):
    name = "verdaccio"

    def start(self):
        folder, self.port, self.clock = new_folder(), free_port(), NightClock()
        self.cache = folder / "storage"
        config = {"storage": str(self.cache), "auth": {}, "listen": f"127.0.0.1:{self.port}",
                  "uplinks": {"public": {"url": self.upstream.url, "maxage": f"{INDEX_TTL_MINUTES}m"}},
                  "packages": {"**": {"access": "$all", "proxy": "public"}},
                  "log": {"type": "stdout", "format": "json", "level": "warn"}}
        (folder / "config.yaml").write_text(json.dumps(config))
        command = [f"{installed('verdaccio')}/node_modules/.bin/verdaccio", "-c", folder / "config.yaml"]
        env = {**self.clock.env, "NODE_ENV": "production"}
        self.adopt(self.enter_context(running(command, folder, env, self.port)))

    @contextlib.contextmanager
    def empty_cache(self):
        discarded = new_folder()  # ext4 is slow to create files after deletions
        for package in list(self.cache.glob("[!.]*")):
            shutil.move(package, discarded)
        yield


REGISTRIES = {"maven": Nexus, "npm": Verdaccio}
