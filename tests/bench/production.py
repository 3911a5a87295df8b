# SPDX-License-Identifier: Apache-2.0
"""Downloads as they happen in production, beside nginx serving a folder: over TLS, with files of the usual
sizes, and from one node of a cluster that did not receive the uploads."""

import contextlib
import os
import pathlib
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

from load import DIR, LUA, bearer, beside, resident_mib, say, wanted, wrk
from mix import restart_with_tls
from pantera import free_port, wait_until
from writes import direct_cluster

NGINX = """
worker_processes auto;
daemon off;
pid {dir}/pid;
error_log {dir}/errors;
events {{ worker_connections 4096; }}
http {{
  access_log {dir}/access;
  sendfile on;
  tcp_nopush on;
  keepalive_requests 1000000000;
  client_body_temp_path {dir}/t1; proxy_temp_path {dir}/t2; fastcgi_temp_path {dir}/t3;
  uwsgi_temp_path {dir}/t4; scgi_temp_path {dir}/t5;
  ssl_protocols TLSv1.2 TLSv1.3;
  ssl_certificate {cert};
  ssl_certificate_key {key};
  server {{ listen 127.0.0.1:{port} ssl reuseport; root {dir}; }}
}}
"""
FILES = {"16k": (16 << 10, 1500), "200k": (200 << 10, 1500), "32m": (32 << 20, 8)}  # size and number
WORKLOADS = {  # files, clients and additional headers
    "tls_16k": ("16k", 32, []),
    "tls_200k": ("200k", 32, []),
    "tls_32m": ("32m", 8, []),
    "tls_16k_connect": ("16k", 32, ["Connection: close"]),
}


def fill(node, folder):
    """Gives both servers the same files."""
    admin = node.admin()

    def put(name, size):
        body = os.urandom(size)
        (folder / name).write_bytes(body)
        admin.put(f"/builds/{name}", body)

    folder.mkdir(parents=True)
    admin.put_repo("builds")
    sizes = {f"{kind}-{n}": size for kind, (size, count) in FILES.items() for n in range(count)}
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(put, sizes, sizes.values()))


@contextlib.contextmanager
def nginx_with_tls(folder, cert, key):
    port, text = free_port(), "" if os.getuid() else "user root;"
    (folder / "conf").write_text(text + NGINX.format(dir=folder, port=port, cert=cert, key=key))
    with subprocess.Popen(["nginx", "-c", folder / "conf", "-p", folder], stderr=subprocess.DEVNULL) as nginx:
        try:
            wait_until("nginx", lambda: socket.create_connection(("127.0.0.1", port), 1).close() or True)
            yield port
        finally:
            nginx.terminate()


def measure(workload, node, token, nginx):
    kind, clients, headers = workload
    request = f'return wrk.format("GET", "/builds/{kind}-" .. math.random(0, {FILES[kind][1] - 1}))'
    script = LUA % {"addresses": "", "request": request}
    result = beside(
        "nginx",
        lambda: wrk(node.port, clients, script=script, headers=[token, *headers], scheme="https"),
        lambda: wrk(nginx, clients, script=script, headers=headers, scheme="https"),
    )
    result["pantera"]["memory_mib"] = resident_mib(node.process.pid)
    return result


def production():
    cluster, folder, result = direct_cluster("production"), pathlib.Path(DIR, "production-nginx"), {}
    for member in cluster.nodes:
        member.config["log"] = {"access": True}  # as in nginx
    try:
        receiver, node, _ = cluster.start().nodes
        fill(receiver, folder / "builds")
        token = bearer(receiver.admin())
        restart_with_tls(cluster)
        with nginx_with_tls(folder, node.config["ssl"]["cert"], node.config["ssl"]["key"]) as nginx:
            os.sync()
            for name in filter(wanted, WORKLOADS):
                say(name)
                result[name] = measure(WORKLOADS[name], node, token, nginx)
        return result
    finally:
        cluster.stop()
