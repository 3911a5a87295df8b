# SPDX-License-Identifier: Apache-2.0
"""A node that stops ends its fetches while their clean-up can still run."""
import pathlib
from contextlib import closing

import pytest

from large_files import MIB, Download, LargeFile
from pantera import wait_until
from proxies import put_proxy
from tools import sanitized
from upstream import Upstream


@pytest.mark.long
def test_a_fetch_that_no_client_reads_leaks_nothing(make_node):
    node = make_node({"http_server": {"drain_timeout": 100}}, start=False)
    node.program = sanitized("panterad")
    admin = node.start().admin()
    with closing(Upstream()) as upstream:
        upstream.faults["x"] = LargeFile(bytes(4 * MIB), limit=2 * MIB)
        put_proxy(admin, "mirror", upstream.url)
        with closing(Download(admin, "/mirror/x", {"Range": "bytes=-1,0-1"}).connection):
            wait_until("the first bytes in the store", lambda: any(
                path.stat().st_size >= MIB for path in pathlib.Path(node.data).glob("**/blobs/*/*")))
        assert node.stop() == 0, node.tail(40)
