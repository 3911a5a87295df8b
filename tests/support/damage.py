# SPDX-License-Identifier: Apache-2.0
"""Damages a document at random, inside of its wrappers (gzip, zip, tar, JSON), so that the damage reaches the
parser behind them."""
import bz2
import gzip
import io
import json
import re
import tarfile
import zipfile

WORDS = ["", "0", "-1", "9" * 30, "..", "../../x", "/", "%", "%s%n", "\0", "\n", "\r\n", " ", '"', "<", "&",
         "\\", "é", "é" * 150, "xé" * 100, "x" * 5000, "http://", ":", "-", "1.0.0", "@", "{", "[", ","]
VALUES = [None, True, 0, -1, 2 ** 62, 1.5, [], {}, [None], [[]], [{}], {"": None}, {"x": {}}]


def damage_json(rng, value):
    places, left = [], [value]
    while left:
        parent = left.pop()
        for key in parent if isinstance(parent, dict) else range(len(parent)):
            places.append((parent, key))
            left += [parent[key]] if isinstance(parent[key], (dict, list)) else []
    parent, key = rng.choice(places)
    if rng.random() < 0.7:
        parent[key] = rng.choice(rng.choice((VALUES, WORDS)))
    elif isinstance(parent, dict):
        parent[rng.choice(WORDS)] = parent.pop(key)
    else:
        parent.append(parent[key])
    return json.dumps(value).encode()


def damage_bytes(rng, data):
    pieces = re.findall(rng.choice((rb"\w+|\W", rb"[\w.-]+|\W", rb".*\n|.+")), data) or [b""]
    at = rng.randrange(len(pieces))
    pieces[at] = rng.choice([rng.choice(WORDS).encode(), rng.choice(WORDS).encode(), rng.choice(pieces), b"",
                             rng.randbytes(len(pieces[at])), 2 * pieces[at]])
    return b"".join(pieces[:at + 1] if rng.random() < 0.1 else pieces)


def damage_zip(rng, data):
    out = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(data)) as old, zipfile.ZipFile(out, "w") as new:
        victim = rng.choice(old.namelist())
        for name in old.namelist():
            new.writestr(name, damage(rng, old.read(name)) if name == victim else old.read(name))
    return out.getvalue()


def damage_tar(rng, data):
    out = io.BytesIO()
    with tarfile.open(fileobj=io.BytesIO(data)) as old, tarfile.open(fileobj=out, mode="w") as new:
        files = [m for m in old if m.isfile()]
        victim = rng.choice(files)
        for member in files:
            content = old.extractfile(member).read()
            content = damage(rng, content) if member is victim else content
            member.size = len(content)
            new.addfile(member, io.BytesIO(content))
    return out.getvalue()


def damage(rng, data):
    try:
        if rng.random() < 0.1:
            return damage_bytes(rng, data)
        if data.startswith(b"\x1f\x8b"):
            return gzip.compress(damage(rng, gzip.decompress(data)))
        if data.startswith(b"BZh"):
            return bz2.compress(damage(rng, bz2.decompress(data)))
        if data.startswith(b"PK"):
            return damage_zip(rng, data)
        if data[257:262] == b"ustar":
            return damage_tar(rng, data)
        if data.startswith((b"{", b"[")):
            return damage_json(rng, json.loads(data))
    except (ValueError, IndexError):
        pass  # it only looked like that, or is empty
    return damage_bytes(rng, data)
