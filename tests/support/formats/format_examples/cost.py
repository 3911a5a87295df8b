# SPDX-License-Identifier: Apache-2.0
"""Builds inputs of any size for test_cost.py: an upload and an upstream's index for each format.

An upload is (method, path, body, headers), for the repository "r". An index is (files, path): what the
upstream has, and the path that makes a proxy read it. The last of the files is the index itself."""

import gzip
import json
from collections.abc import Callable
from dataclasses import dataclass, field

from condas import tar

MIB = 1 << 20
SUM = "ab" * 32
DATE = "2020-01-01T00:00:00Z"
SIGNED = {"signature": "own"}  # the proxy reads upstream's indexes and writes its own


@dataclass
class Inputs:
    upload: Callable  # (version, n): a valid upload with n dependencies, files or the like
    index: Callable  # (n): a valid index with n versions
    too_large: Callable  # (): an upload beyond a limit of docs/guide/limits.md
    index_limit: int  # MiB, as in docs/guide/limits.md; 0: the proxy reads no index
    dense: Callable | None = None  # (): in the place of the index, a few MiB that would need hundreds
    hosted: dict = field(default_factory=dict)  # more configuration of the repositories
    proxy: dict = field(default_factory=dict)


def text(value):
    return json.dumps(value, separators=(",", ":")).encode()


def each(n, pattern, between=""):
    """The pattern n times, with a number in the place of each '#'."""
    return between.join(pattern.replace("#", str(i)) for i in range(n))


def empty_objects(before="", after="", size=2 * MIB):
    """JSON in which each three bytes become over 200 when they are parsed."""
    return (before + "[" + "{}," * (size // 3) + "{}]" + after).encode()


def many_files(n):
    return {f"f{i}": "" for i in range(n)}


def bomb():
    """A tar of 64 MiB of zeros, which is more than 200 times its packed size."""
    return gzip.compress(tar({"zeros": bytes(64 * MIB)}), 6)


def plain(file, pattern, before="", between="", after="", path=None):
    """The index of a format whose upstream has one text with an entry for each version."""
    return lambda n: ({file: (before + each(n, pattern, between) + after).encode()}, path or f"/r/{file}")
