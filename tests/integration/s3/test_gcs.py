# SPDX-License-Identifier: Apache-2.0
"""Requests to Google Cloud Storage have no signature, so headers of their own protect the objects."""

from contextlib import closing

import pytest

from cloud_mocks import GoogleBucket, TokenServices
from s3_driver import MIB, drive, key


@pytest.fixture(name="bucket")
def _bucket(tmp_path):
    with closing(TokenServices(tmp_path)) as tokens, closing(GoogleBucket(tokens)) as bucket:
        yield bucket


def put(bucket, name, size):
    return drive(bucket.storage("p"), "put", name, size, 1, env=bucket.tokens.env)


def test_an_object_is_never_overwritten(bucket):
    name = key()
    assert put(bucket, name, 10).ok
    assert put(bucket, name, 20).error == "CONFLICT"
    assert len(bucket.objects[f"p/{name}"]) == 10


@pytest.mark.parametrize("size", [10, 9 * MIB])
def test_bytes_that_change_on_the_way_are_not_stored(bucket, size):
    bucket.damages_uploads = True
    assert "BadDigest" in put(bucket, key(), size).text
    assert not bucket.objects
