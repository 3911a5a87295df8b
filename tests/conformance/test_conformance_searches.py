# SPDX-License-Identifier: Apache-2.0
"""A proxy stores upstream's answers to searches, but only the latest ones."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from drivers import FORMATS
from pantera import Node
from replicas import select

KEPT = 1000
SEARCHES = {"conan": "v2/conans/search?q=", "nuget": "query?q="}


@pytest.mark.long
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name in SEARCHES], ids=str)
def test_searches_do_not_fill_a_proxy(tmp_path, kind):
    node = Node(str(tmp_path)).start()
    try:
        admin = node.admin()
        token = admin.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
        remotes = [{"url": f"http://127.0.0.1:{node.port}{kind.upstream('hosted')}", "token": token}]
        for name, keys in (("hosted", {"type": kind.name}),
                           ("proxy", {"type": f"{kind.name}-proxy", "remotes": remotes})):
            admin.must("PUT", f"/repositories/{name}", {"repo": {"storage": "default", **keys}})

        def search(numbers):
            client = node.client(token=token)
            for number in numbers:
                client.get(f"/proxy/{SEARCHES[kind.name]}w{number}")

        def stored(table):
            return set(select(node, f"SELECT path FROM {table} WHERE path LIKE '.index/.search/%'"))

        search([0])
        (first,) = stored("artifact")
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(search, (range(start, KEPT + 20, 8) for start in range(1, 9))))
        assert len(stored("artifact")) == KEPT and stored("upstream") == stored("artifact")
        assert first not in stored("artifact")
        search([0])
        assert first in stored("artifact")
    finally:
        node.stop()
