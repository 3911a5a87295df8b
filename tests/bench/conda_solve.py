# SPDX-License-Identifier: Apache-2.0
"""rattler, the solver of pixi, solves with an empty cache through a proxy with a cooldown, and through one
without. The channel has shards and a repodata.json.zst, as conda-forge does."""

import contextlib
import hashlib
import json
import os
import subprocess
import tempfile
import time
from compression import zstd

from conda_kit import msgpack
from formats import put_repo
from load import DIR, beside, option, say
from pantera import PASSWORD, USER, Node
from tools import script
from upstream import Upstream

PACKAGES, VERSIONS = int(option("packages", 20_000)), 40
NEEDED = 100  # packages in the solution
RECENT_SHARE = 20  # One package in so many has a build in cooldown.
SOLVE = """
import asyncio, os, sys, time
from rattler import Channel, Client, Gateway, solve
async def main(url, cache):
    began = time.monotonic()
    gateway = Gateway(cache_dir=cache, client=Client.authenticated_client())
    found = await solve([Channel(url)], ["p0"], gateway=gateway, platforms=["noarch"])
    print(time.monotonic() - began, len(found), max(record.version for record in found), flush=True)
asyncio.run(main(*sys.argv[1:]))
os._exit(0)
"""


def records_of(number):
    """The packages of the solution form a binary tree."""
    records = {}
    for minor in range(VERSIONS + (number % RECENT_SHARE == 0)):
        file = f"p{number}-1.{minor}-0.conda"
        records[file] = {
            "name": f"p{number}",
            "version": f"1.{minor}",
            "build": "0",
            "build_number": 0,
            "subdir": "noarch",
            "depends": [
                f"p{child} >=1.{minor // 2}"
                for child in (2 * number + 1, 2 * number + 2)
                if child < NEEDED or NEEDED <= number < PACKAGES // 2 - 1
            ],
            "license": "BSD-3-Clause",
            "size": 1000 + minor,
            "sha256": hashlib.sha256(file.encode()).hexdigest(),
            "timestamp": 1000 * int(time.time() - (VERSIONS - minor) * 30 * 86400),
        }
    return records


def channel_publish(up):
    info, everything, shards = {"subdir": "noarch"}, {}, {}
    for number in range(PACKAGES):
        records = records_of(number)
        everything |= records
        binary = {
            file: record | {"sha256": bytes.fromhex(record["sha256"])} for file, record in records.items()
        }
        shard = zstd.compress(msgpack({"packages": {}, "packages.conda": binary, "removed": []}))
        shards[f"p{number}"] = hashlib.sha256(shard).digest()
        up.files[f"noarch/shards/{shards[f'p{number}'].hex()}.msgpack.zst"] = shard
    listing = {
        "version": 1,
        "info": info | {"base_url": "./", "shards_base_url": "./shards/"},
        "shards": shards,
    }
    up.files["noarch/repodata_shards.msgpack.zst"] = zstd.compress(msgpack(listing))
    index = {"info": info, "packages": {}, "packages.conda": everything, "repodata_version": 1}
    up.files["noarch/repodata.json.zst"] = zstd.compress(json.dumps(index).encode())


def solve_through(node, repo, newest):
    folder = tempfile.mkdtemp(dir=DIR)
    with open(f"{folder}/auth.json", "w", encoding="ascii") as f:
        json.dump({"127.0.0.1": {"BasicHTTP": {"username": USER, "password": PASSWORD}}}, f)
    command = [
        f"{script('python-clients', 'conda')}/python",
        "-c",
        SOLVE,
        f"http://127.0.0.1:{node.port}/{repo}",
        folder,
    ]
    seconds, *solution = subprocess.check_output(
        command, env=os.environ | {"RATTLER_AUTH_FILE": f.name}, text=True
    ).split()
    assert solution == [str(NEEDED), newest], solution
    return {"per_s": 1 / float(seconds), "p50_ms": 1000 * float(seconds)}


def solve():
    with contextlib.ExitStack() as stack:
        up = stack.enter_context(contextlib.closing(Upstream()))
        say(f"generating {PACKAGES * VERSIONS:,} records")
        channel_publish(up)
        node = Node(f"{DIR}/solve").start()
        stack.callback(node.stop)
        put_repo(node, "plain", type="conda-proxy", remotes=[{"url": up.url}])
        put_repo(node, "held", type="conda-proxy", remotes=[{"url": up.url}], cooldown={"duration": "7d"})

        def held():
            return solve_through(node, "held", f"1.{VERSIONS - 1}")

        def plain():
            return solve_through(node, "plain", f"1.{VERSIONS}")

        return {
            "conda_first_solve": {"pantera": held(), "no cooldown": plain()},
            "conda_solve": beside("no cooldown", held, plain),
        }
