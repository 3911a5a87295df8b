# SPDX-License-Identifier: Apache-2.0
"""A proxy that has none of the requested files, beside nginx as a caching proxy of the same upstream."""
import os
import socket
import subprocess

from formats import put_repo
from load import DIR, LUA, bearer, beside, say, wanted, with_cost, wrk
from origin import origin
from pantera import Node, free_port, wait_until

NGINX = """
worker_processes auto;
daemon off;
pid {dir}/cache.pid;
error_log {dir}/cache.err;
events {{ worker_connections 1024; }}
http {{
  access_log off;
  sendfile on;
  keepalive_requests 1000000000;
  client_body_temp_path {dir}/t1; proxy_temp_path {dir}/t2; fastcgi_temp_path {dir}/t3;
  uwsgi_temp_path {dir}/t4; scgi_temp_path {dir}/t5;
  proxy_cache_path {dir}/cache levels=2 keys_zone=files:64m inactive=1d use_temp_path=off;
  upstream origin {{ server 127.0.0.1:{origin}; keepalive 128; }}
  server {{
    listen 127.0.0.1:{port} reuseport;
    location / {{
      proxy_pass http://origin;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_cache files;
      proxy_cache_valid 200 1d;
      proxy_cache_lock on;
    }}
  }}
}}
"""


def new_files(port, clients, headers=()):
    """Each request is for a file that nobody has asked for before."""
    request = f"return wrk.format('GET', '/mirror/{os.urandom(4).hex()}/' .. n)"
    return wrk(port, clients, script=LUA % {"addresses": "", "request": request}, headers=headers)


def cold():
    node = Node(os.path.join(DIR, "cold"), config={"log": {"access": False}})
    port, conf, out = free_port(), os.path.join(DIR, "cache.conf"), {}
    with origin() as upstream:
        with open(conf, "w", encoding="ascii") as f:
            f.write(("" if os.getuid() else "user root;") + NGINX.format(dir=DIR, port=port, origin=upstream))
        nginx = subprocess.Popen(["nginx", "-c", conf, "-p", DIR], stderr=subprocess.DEVNULL)
        try:
            auth = [bearer(node.start().admin())]
            put_repo(node, "mirror", type="file-proxy", remotes=[{"url": f"http://127.0.0.1:{upstream}"}])
            wait_until("nginx", lambda: socket.create_connection(("127.0.0.1", port), 1).close() or True)
            for clients in (c for c in (1, 16, 64) if wanted(f"cold_{c}")):
                say(f"cold proxy, {clients} clients")
                out[f"cold_{clients}"] = beside(
                    "nginx",
                    lambda c=clients: with_cost([node.process.pid], lambda: new_files(node.port, c, auth)),
                    lambda c=clients: new_files(port, c))
            return out
        finally:
            nginx.terminate()
            nginx.wait()
            node.stop()
