# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format conda."""
import hashlib
import io
import json
import os
import subprocess
import time

import tools
from condas import package, zstd
from pantera import PASSWORD, ROOT, USER

# Solves and installs a package. os._exit: the threads of the library can crash the interpreter at its end.
SCRIPT = """
import asyncio, os, sys, tempfile
from rattler import Channel, Client, Gateway, install, solve
async def main(url, prefix, spec):
    client = Client.authenticated_client()
    cache = tempfile.mkdtemp(dir=os.path.dirname(prefix))
    gateway = Gateway(cache_dir=cache, client=client)
    found = await solve([Channel(url)], [spec], gateway=gateway, platforms=["linux-64", "noarch"])
    await install(found, target_prefix=prefix, cache_dir=cache, client=client,
                  show_progress=False)
try:
    asyncio.run(main(*sys.argv[1:]))
except BaseException as e:
    print(e, file=sys.stderr, flush=True)
    os._exit(1)
os._exit(0)
"""
SHARD_LIST = "noarch/repodata_shards.msgpack.zst"


def install(folder, node, repo, spec, user=USER, password=PASSWORD):
    """The folder in which a client has installed a package with its dependencies."""
    folder.mkdir()
    tools = subprocess.run([f"{ROOT}/scripts/python-clients", "conda"], check=True, capture_output=True,
                           text=True)
    auth = {"127.0.0.1": {"BasicHTTP": {"username": user, "password": password}}}
    (folder / "auth.json").write_text(json.dumps(auth))
    env = {"PATH": os.environ["PATH"], "HOME": str(folder), "RATTLER_AUTH_FILE": str(folder / "auth.json")}
    run = subprocess.run([f"{tools.stdout.strip()}/python", "-c", SCRIPT,
                          f"http://127.0.0.1:{node.port}/{repo}", str(folder / "env"), spec],
                         capture_output=True, text=True, check=False, timeout=120, env=env)
    assert run.returncode == 0, run.stderr
    return folder / "env"


def msgpack(value):
    if isinstance(value, dict):
        pairs = (msgpack(key) + msgpack(inner) for key, inner in value.items())
        return b"\xde" + len(value).to_bytes(2, "big") + b"".join(pairs)
    if isinstance(value, list):
        return b"\xdc" + len(value).to_bytes(2, "big") + b"".join(map(msgpack, value))
    if isinstance(value, int):
        return b"\xcf" + value.to_bytes(8, "big")
    head, data = (b"\xc5", value) if isinstance(value, bytes) else (b"\xda", value.encode())
    return head + len(data).to_bytes(2, "big") + data


def unpacked(stream):
    """Reads the MessagePack that the node and `msgpack` write for records."""
    head = stream.read(1)[0]
    if head < 0x80:
        return head
    if head in (0xC0, 0xC2, 0xC3):
        return {0xC0: None, 0xC2: False, 0xC3: True}[head]
    if head < 0xC0:
        return stream.read(head - 0xA0).decode()
    widths = {0xC4: 1, 0xC5: 2, 0xCF: 8, 0xDA: 2, 0xDB: 4, 0xDC: 2, 0xDD: 4, 0xDE: 2, 0xDF: 4}
    number = int.from_bytes(stream.read(widths[head]), "big")
    if head in (0xC4, 0xC5):
        return stream.read(number).hex()
    if head in (0xDA, 0xDB):
        return stream.read(number).decode()
    if head in (0xDC, 0xDD):
        return [unpacked(stream) for _ in range(number)]
    return number if head == 0xCF else {unpacked(stream): unpacked(stream) for _ in range(number)}


def shard_paths(place, repo, subdir="noarch"):
    """The path of each package's shard, by the current list."""
    packed = place.get(repo, f"{subdir}/repodata_shards.msgpack.zst").body
    index = unpacked(io.BytesIO(zstd(packed, "-d")))
    folder = index["info"]["shards_base_url"].removeprefix("./")
    return {name: f"{subdir}/{folder}{digest}.msgpack.zst" for name, digest in index["shards"].items()}


def shard_at(place, repo, path):
    """Also checks its digest. Bytes are given in hex."""
    packed = place.get(repo, path).body
    assert path.endswith(f"/{hashlib.sha256(packed).hexdigest()}.msgpack.zst")
    return unpacked(io.BytesIO(zstd(packed, "-d")))


def records_in(index):
    """Of repodata.json or of a shard, by map and key."""
    maps = {"packages": index["packages"], "packages.conda": index["packages.conda"], **index.get("v3", {})}
    return {(name, key): record for name, records in maps.items() for key, record in records.items()}


def build(name, version, days=30, number="0", file=None, **more):
    """The name of a file, its bytes and its record."""
    data = package(name, version, version, build=number)
    record = {
        "name": name,
        "version": version,
        "build": number,
        "build_number": 0,
        "depends": [],
        "subdir": "noarch",
        "noarch": "generic",
        "size": len(data),
        "sha256": hashlib.sha256(data).hexdigest(),
        "timestamp": int(time.time() - days * 86400) * 1000,
    }
    return file or f"{name}-{version}-{number}.tar.bz2", data, {**record, **more}


def record_maps(builds):
    """Records with conditional dependencies belong in "v3" (CEP 48)."""
    maps = {"packages": {}, "packages.conda": {}}
    for file, _, record in builds:
        if "[when=" in str(record):
            maps.setdefault("v3", {"tar.bz2": {}})["tar.bz2"][file.removesuffix(".tar.bz2")] = record
        else:
            maps["packages"][file] = record
    return maps


def publish(up, builds, form="repodata.json", folder="noarch", base=None):
    """Gives the upstream the files, without Last-Modified, and one form of the index."""
    info = {"subdir": "noarch", **({"base_url": base} if base else {})}
    for file, data, _ in builds:
        up.files[f"{'elsewhere' if base else folder}/{file}"] = data
    if form != "shards":
        index = {"info": info, **record_maps(builds), "repodata_version": 2 if base else 1}
        text = json.dumps(index).encode()
        up.files[f"{folder}/{form}"] = zstd(text) if form.endswith(".zst") else text
        return
    shards = {}
    for name in {record["name"] for _, _, record in builds}:
        own = [(file, data, {**r, "sha256": bytes.fromhex(r["sha256"])})
               for file, data, r in builds if r["name"] == name]
        shard = zstd(msgpack({**record_maps(own), "removed": []}))
        shards[name] = hashlib.sha256(shard).digest()
        up.files[f"{folder}/shards/{shards[name].hex()}.msgpack.zst"] = shard
    index = {"version": 1, "info": {"base_url": "", "shards_base_url": "./shards/", **info}, "shards": shards}
    up.files[f"{folder}/repodata_shards.msgpack.zst"] = zstd(msgpack(index))


def versions(place, repo, package):
    """As repodata.json lists them."""
    records = records_in(place.get(repo, "noarch/repodata.json").json())
    return sorted(r["version"] for r in records.values() if r["name"] == package)


def upload(place, name, version, subdir="noarch", **more):
    path = f"/{place.hosted}/{subdir}/{name}-{version}-0.tar.bz2"
    return place.admin.repo("PUT", path, package(name, version, version, subdir=subdir, **more))


def micromamba_creates(home, place, repo, *specs, settings="repodata_shards_ttl: 0"):
    """The version in each installed package's file. The client's cache stays in `home`."""
    program = tools.script("conda-install", "micromamba", "micromamba=2") + "/micromamba"
    prefix = home / f"env{time.monotonic_ns()}"
    host = f"127.0.0.1:{place.admin.node.port}"
    channel, token = f"http://{host}/{repo}", place.admin.must("POST", "/auth/token/generate", {"label": "x"})
    (home / "mambarc").write_text(settings)
    (home / ".mamba/auth").mkdir(parents=True, exist_ok=True)
    (home / ".mamba/auth/authentication.json").write_text(
        json.dumps({host: {"type": "BearerToken", "token": token["token"]}})
    )
    run = subprocess.run(
        [
            program,
            "create",
            "-y",
            "--rc-file",
            home / "mambarc",
            "-p",
            prefix,
            "--override-channels",
            "-c",
            channel,
            *specs,
        ],
        env={"PATH": os.environ["PATH"], "HOME": home, "MAMBA_ROOT_PREFIX": home},
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert run.returncode == 0, run.stdout + run.stderr
    return {folder.name: (folder / "text").read_text() for folder in (prefix / "share").iterdir()}
