# SPDX-License-Identifier: Apache-2.0
"""Rate limits, half answers, renewed dates, and proxies that are offline."""
import hashlib
import itertools
import os
import time

import pytest

from command_line import Cli
from pantera import wait_until


@pytest.mark.parametrize("header", [
    {"Retry-After": "200"}, {"RateLimit": '"day";r=9;t=500, "api"; r=0; t=200'}])
@pytest.mark.parametrize("kind, path, status", [
    ("npm", "left", 503), ("npm", "left/-/left-1.0.0.tgz", 503), ("file", "a", 503),
    ("huggingface", "acme/lib/resolve/main/a", 429)])
def test_clients_learn_how_long_a_rate_limit_lasts(bench, header, kind, path, status):
    group = bench.repository(f"{kind}-group", members=[bench.proxy(kind, f"/{os.urandom(4).hex()}")])
    bench.up.every = bench.up.status(429, header)
    for _ in range(2):
        (pause,) = bench.admin.get(f"/{group}/{path}", status).headers.get_all("Retry-After")
        assert 100 < int(pause) <= 201
    assert bench.up.count() == 1


@pytest.mark.parametrize("size", [1000, 3 << 20])
def test_half_an_answer_without_a_length_is_not_kept(bench, size):
    data = os.urandom(size)
    sizes = itertools.chain([size // 2], itertools.repeat(size))

    def answer(request):
        request.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + data[:next(sizes)])
        request.close_connection = True
    repo, bench.up.every = bench.proxy("file"), answer
    for _ in range(2):
        assert bench.admin.get(f"/{repo}/a").body == data


def test_an_offline_proxy_asks_nobody(bench, tmp_path):
    bench.up.files.update({"a": b"old", "new": b"new"})
    repo = bench.proxy("file", expiring_paths=["a"])
    bench.admin.get(f"/{repo}/a")
    bench.admin.must("GET", f"/repositories/{repo}/tree")  # A listing waits for the stored copy.
    cli, asked = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login(), bench.up.count()
    cli("repo", "offline", repo)
    assert bench.admin.get(f"/{repo}/a").headers["X-Pantera-Stale"] == repo
    assert b"offline" in bench.admin.get(f"/{repo}/new", 503).body
    assert bench.up.count() == asked
    cli("repo", "online", repo)
    bench.admin.get(f"/{repo}/new")


@pytest.mark.parametrize("later_bytes, is_allowed", [(b"\x1f\x8bold", True), (b"\x1f\x8bnew", False)])
def test_eviction_changes_no_verdict(make_bench, later_bytes, is_allowed):
    bench = make_bench({"gc": {"interval": "100ms"}})
    repo = bench.proxy("helm", cooldown={"duration": "7d"})

    def verdicts(data, date):
        entry = {"name": "lib", "version": "1.0.0", "created": date, "urls": ["lib-1.0.0.tgz"],
                 "digest": hashlib.sha256(data).hexdigest()}
        bench.offer("index.yaml", {"apiVersion": "v1", "entries": {"lib": [entry]}})
        bench.up.files["lib-1.0.0.tgz"] = data
        return {b"1.0.0.tgz" in bench.admin.get(f"/{repo}/index.yaml").body,
                bench.admin.repo("GET", f"/{repo}/charts/lib-1.0.0.tgz").status == 200}

    assert verdicts(b"\x1f\x8bold", "2020-01-01T00:00:00Z") == {True}
    bench.admin.must("PATCH", f"/repositories/{repo}", {"repo": {"quota": 1}})
    stored = f"/repositories/{repo}/artifact?path=charts/lib-1.0.0.tgz"
    wait_until("the eviction", lambda: bench.admin.api("GET", stored).status == 404)
    bench.admin.must("PATCH", f"/repositories/{repo}", {"repo": {"quota": None}})
    today = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    assert verdicts(later_bytes, today) == {is_allowed}
    bench.admin.must("DELETE", f"/repositories/{repo}/cache?path=charts/lib-1.0.0.tgz")
    assert verdicts(later_bytes, today) == {False}
