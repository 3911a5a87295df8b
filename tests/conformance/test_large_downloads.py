# SPDX-License-Identifier: Apache-2.0
"""Many clients read one large object of a bucket at once: more than the node reads ahead for."""
import hashlib
import http.client
import os
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from conditions import CONDITIONS
from s3 import S3

MIB = 1 << 20


def download(node, authorization, manner):
    """Returns what has arrived, as its size and digest."""
    with closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=120)) as connection:
        connection.request("GET", "/large/a", headers={"Authorization": authorization})
        response = connection.getresponse()
        data = response.read(9 * MIB)
        if manner == "pauses":
            time.sleep(3)
        if manner != "leaves":
            data += response.read()
        return len(data), hashlib.sha256(data).digest()


@pytest.mark.long
def test_quick_slow_and_leaving_clients_get_the_right_bytes(tmp_path):
    data, manners = os.urandom(70 * MIB + 1), ["reads", "pauses", "leaves"] * 4
    (tmp_path / "s3").mkdir()
    bucket = S3(tmp_path / "s3", "strict")
    try:
        with CONDITIONS["one node"].place(tmp_path) as site, ThreadPoolExecutor(8) as pool:
            node = site.nodes[0]
            admin = node.admin()
            admin.must("PUT", "/storages/bucket", bucket.storage())
            admin.put_repo("large", storage="bucket")
            admin.put("/large/a", data)
            results = pool.map(lambda manner: download(node, admin.authorization, manner), manners)
            for manner, result in zip(manners, results, strict=True):
                expected = data[:9 * MIB] if manner == "leaves" else data
                assert result == (len(expected), hashlib.sha256(expected).digest()), manner
    finally:
        bucket.stop()
