# SPDX-License-Identifier: Apache-2.0
"""Connections of clients that have no credentials take nothing away from those who have."""
import os
import socket

from pantera import binary


def flood(port, count, say=b""):
    out = []
    for _ in range(count):
        s = socket.create_connection(("127.0.0.1", port), source_address=("127.0.0.2", 0))
        out.append(s)
        if say:
            try:
                s.sendall(say)
            except OSError:
                pass  # closed at once: beyond its share
    return out


def test_connections_leave_files_for_the_store(make_node, tmp_path, monkeypatch):
    """The process may open few files, and is offered more connections than that, on each port, idle and in
    the middle of a body. The replica, the log and the store go on."""
    few = tmp_path / "few-files"
    few.write_text(f'#!/bin/sh\nulimit -n 400\nexec "{binary()}" "$@"\n')
    few.chmod(0o755)
    monkeypatch.setenv("PANTERA_TEST_BINARY", str(few))
    node = make_node()
    admin = node.admin()
    admin.put_repo("files")
    body = b"POST /api/v1/auth/token HTTP/1.1\r\nHost: a\r\nContent-Length: 1000\r\n\r\n{"
    floods = []
    try:
        for port, say in ((node.port, b""), (node.metrics_port, b""), (node.api_port, b"GET /")):
            floods += flood(port, 450, say)
            admin.close()
            for n in range(20):
                admin.put(f"/files/{port}/{n}", os.urandom(100_000))
            assert admin.request(node.metrics_port, "GET", "/metrics").status == 200
        floods += flood(node.api_port, 100, body)
    finally:
        for s in floods:
            s.close()
    assert admin.must("GET", "/repositories")["items"]
    assert node.alive()
