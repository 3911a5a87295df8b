# SPDX-License-Identifier: Apache-2.0
"""Small entries of a build cache, one worker, beside nginx's WebDAV module with one worker. Pantera checks a
token, syncs each upload to the disk and evicts at its quota. nginx does none of that."""

import os
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from load import DIR, LUA, QUICK, bearer, beside, say, wanted, wrk
from pantera import Client, Node, free_port, wait_until

ENTRIES, ENTRY_BYTES = 1000 if QUICK else 10000, 4096
NGINX = """
worker_processes 1;
daemon off;
pid {dir}/nginx.pid;
error_log {dir}/nginx.err;
events {{ worker_connections 1024; }}
http {{
  access_log off;
  sendfile on;
  tcp_nopush on;
  keepalive_requests 1000000000;
  client_body_temp_path {dir}/t1; proxy_temp_path {dir}/t2; fastcgi_temp_path {dir}/t3;
  uwsgi_temp_path {dir}/t4; scgi_temp_path {dir}/t5;
  server {{ listen 127.0.0.1:{port}; root {dir}/www; dav_methods PUT; create_full_put_path on; }}
}}
"""


class Nginx:
    def __init__(self, folder):
        os.makedirs(f"{folder}/www")
        self.port, self.id = free_port(), "nginx"
        with open(f"{folder}/nginx.conf", "w", encoding="ascii") as conf:
            conf.write(("" if os.getuid() else "user root;") + NGINX.format(dir=folder, port=self.port))
        self.process = subprocess.Popen(["nginx", "-c", f"{folder}/nginx.conf", "-p", folder])

    def wait_ready(self):
        wait_until("nginx", lambda: socket.create_connection(("127.0.0.1", self.port), 1).close() or True)

    def stop(self):
        self.process.terminate()
        self.process.wait()


def fill(client):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda n: client.put(f"/cache/cas/{n:064x}", os.urandom(ENTRY_BYTES)), range(ENTRIES)))


def hits(port, headers=()):
    request = f"return wrk.format('GET', ('/cache/cas/%064x'):format(math.random({ENTRIES}) - 1))"
    return wrk(port, 32, script=LUA % {"addresses": "", "request": request}, headers=headers)


def new_entries(port, headers=()):
    request = (
        f"local key = ('{os.urandom(16).hex()}%032x'):format(n) "
        f"return wrk.format('PUT', '/cache/cas/' .. key, nil, key .. ('x'):rep({ENTRY_BYTES} - 64))"
    )
    return wrk(port, 32, script=LUA % {"addresses": "", "request": request}, headers=headers)


def build_cache():
    config = {"workers": 1, "log": {"access": False}, "gc": {"interval": "1s"}}
    node = Node(os.path.join(DIR, "build-cache"), config=config).start()
    nginx = Nginx(os.path.join(DIR, "webdav"))
    try:
        admin = node.admin()
        keys = {"type": "file", "storage": "default", "build_cache": True, "quota": ENTRIES * ENTRY_BYTES}
        admin.must("PUT", "/repositories/cache", {"repo": keys})
        auth = [bearer(admin)]
        nginx.wait_ready()
        for client in (admin, Client(nginx)):
            fill(client)
        result = {}
        for name, load in (("cache_get", hits), ("cache_put", new_entries)):  # The uploads evict the rest.
            if wanted(name):
                say(f"{name}: {ENTRIES} entries of {ENTRY_BYTES} bytes, 32 connections, one worker each")
                result[name] = beside(
                    "nginx", lambda f=load: f(node.port, auth), lambda f=load: f(nginx.port)
                )
        return result
    finally:
        nginx.stop()
        node.stop()
