# SPDX-License-Identifier: Apache-2.0
"""The cheap hashes and prepared keys of test nodes come from a preloaded library, and from nothing else."""
import pathlib
import re

from cheap_crypto import REAL_CRYPTO

HASH_COSTS = rb"\$argon2id\$v=19\$(m=\d+,t=\d+)"
PUBLIC_KEY = rb"-----BEGIN PUBLIC KEY-----([^-]+)-----END"


def stored(node, pattern):
    assert node.stop() == 0
    data = b"".join(path.read_bytes() for path in pathlib.Path(node.data).rglob("*") if path.is_file())
    return set(re.findall(pattern, data))


def test_only_the_library_makes_hashes_cheap(make_node):
    assert stored(make_node(), HASH_COSTS) == {b"m=8,t=1"}
    assert stored(make_node(env=REAL_CRYPTO), HASH_COSTS) == {b"m=19456,t=2"}


def test_nodes_get_different_keys(make_node):
    first, second = stored(make_node(), PUBLIC_KEY), stored(make_node(), PUBLIC_KEY)
    assert first and second and first.isdisjoint(second)
