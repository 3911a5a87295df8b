# SPDX-License-Identifier: Apache-2.0
"""Publishes one package into a large repository: how long until clients see it, and how much memory that
needs.

Our time begins when the last byte of the upload has left, and ends when the client has downloaded the new
index. A rival's time begins when the file is in its folder, and ends when its program has written the index;
nothing is downloaded. Both have the same files."""

import gzip
import os
import re
import shutil
import statistics
import subprocess
import sys
import time

from load import DIR, QUICK, ROOT, RUNS, say
from condas import package as conda_package
from formats import Session, in_threads, put_repo
from pantera import Node
from rpms import small_rpm
from deb_kit import small_deb
from gem_kit import gem


def option(name, default):
    return next((a.split("=")[1] for a in sys.argv if a.startswith(f"--{name}=")), default)


PACKAGES = int(option("packages", 2000 if QUICK else 60000))
KINDS = option("kinds", "deb,rpm,conda,gem").split(",")
PUBLISHERS = 64


def publish(session, kind, file):
    """When the last byte had left."""
    method, path = kind.upload
    with open(file, "rb") as f:
        session.connection.request(
            method, path.replace("FILE", os.path.basename(file)), f.read(), session.headers
        )
    sent = time.monotonic()
    answer = session.connection.getresponse()
    text = answer.read()
    if answer.status // 100 != 2:
        raise SystemExit(f"scripts/bench: {file}: {answer.status} {text[:300]}")
    return sent


def get(session, path):
    return session.ask("GET", path)[1]


# --- formats: how a client refreshes, and who else writes such an index ---


class Deb:
    name, upload = "deb", ("PUT", "/debs/main")

    def file(self, number):
        return f"p{number}_1_all.deb", small_deb(f"p{number}", "1")

    def refresh(self, session):
        release = get(session, "/debs/dists/debs/InRelease").decode()
        digest = re.search(r"^ (\w{64}) +\d+ main/binary-amd64/Packages.gz$", release, re.M)[1]
        return get(session, f"/debs/dists/debs/main/binary-amd64/by-hash/SHA256/{digest}")

    def has(self, index, number):
        return f"Package: p{number}\n".encode() in gzip.decompress(index)

    def rivals(self, folder):
        """By program: the preparation, and the commands after a new file."""
        os.makedirs(f"{folder}/conf")
        with open(f"{folder}/conf/distributions", "w", encoding="ascii") as f:
            f.write("Codename: x\nArchitectures: amd64\nComponents: main\n")
        with open(f"{folder}/aptly.conf", "w", encoding="ascii") as f:
            f.write(f'{{"rootDir": "{folder}/aptly", "architectures": ["amd64"]}}')
        aptly = ["aptly", f"-config={folder}/aptly.conf"]
        include = ["reprepro", "-b", folder, "-S", "misc", "-P", "optional", "includedeb", "x"]
        return {
            "reprepro": ([include + ["FILES"]], [include + ["FILE"]]),
            "aptly": (
                [
                    aptly + ["repo", "create", "x"],
                    aptly + ["repo", "add", "x", "FOLDER"],
                    aptly + ["publish", "repo", "-skip-signing", "-distribution=x", "x"],
                ],
                [aptly + ["repo", "add", "x", "FILE"], aptly + ["publish", "update", "-skip-signing", "x"]],
            ),
        }


class Rpm:
    name, upload = "rpm", ("PUT", "/rpms/x.rpm")

    def file(self, number):
        return f"p{number}-1-1.noarch.rpm", small_rpm(f"p{number}", "1")

    def refresh(self, session):
        root = get(session, "/rpms/repodata/repomd.xml").decode()
        return get(session, "/rpms/" + re.search(r'href="([^"]*-primary.xml.gz)"', root)[1])

    def has(self, index, number):
        return f"<name>p{number}</name>".encode() in gzip.decompress(index)

    def rivals(self, _):
        update = ["createrepo_c", "-q", "--update", "--no-database", "FOLDER"]
        return {"createrepo_c": ([update], [update])}


class Conda:
    name, upload = "conda", ("PUT", "/condas/noarch/FILE")
    folder = "noarch"

    def file(self, number):
        return f"p{number}-1-0.tar.bz2", conda_package(f"p{number}", "1")

    def refresh(self, session):
        return get(session, "/condas/noarch/repodata_shards.msgpack.zst")

    def has(self, index, number):
        text = subprocess.run(["zstd", "-dcq"], input=index, check=True, capture_output=True).stdout
        return f"p{number}".encode() + b"\xc4" in text

    def rivals(self, _):
        tools = subprocess.check_output([f"{ROOT}/scripts/conda-install", "conda-index", "conda-index=0.13"])
        update = [f"{tools.decode().strip()}/python", "-m", "conda_index", "CHANNEL"]
        return {"conda-index": ([update], [update])}


class Gem:
    name, upload = "gem", ("POST", "/gems/api/v1/gems")
    folder = "gems"

    def file(self, number):
        return f"p{number}-1.0.0.gem", gem(f"p{number}", "1.0.0")

    def refresh(self, session):
        return get(session, "/gems/versions")

    def has(self, index, number):
        return f"\np{number} 1.0.0 ".encode() in index

    def rivals(self, _):
        write = ["gem", "generate_index", "--silent", "--directory", "CHANNEL"]
        return {"gem generate_index": ([write], [write])}


# --- ours ---


def ours(node, kind, files):
    headers = {"Authorization": node.admin().authorization}

    def fill(number):
        session = Session(node.port, headers)
        for file in files[number:PACKAGES:PUBLISHERS]:
            publish(session, kind, file)

    put_repo(node, f"{kind.name}s", type=kind.name)
    in_threads(PUBLISHERS, fill)
    session, seconds = Session(node.port, headers), []
    node.reset_peak()
    for number, file in enumerate(files[PACKAGES:], PACKAGES):
        sent = publish(session, kind, file)
        index = kind.refresh(session)
        seconds.append(time.monotonic() - sent)
        if not kind.has(index, number):
            raise SystemExit(f"scripts/bench: {file} is not in the index after its upload was answered")
    peak = node.memory("VmHWM") + node.sandbox_peak()
    return {"ms": round(1000 * statistics.median(seconds), 1), "mib": round(peak / 2**20, 1)}


# --- rivals ---


def run(command, channel, folder, files):
    """Seconds, and the peak memory of the largest process in MiB."""
    words = []
    for word in command:
        words += (
            files if word in ("FILE", "FILES") else [{"FOLDER": folder, "CHANNEL": channel}.get(word, word)]
        )
    began = time.monotonic()
    with open(os.path.join(DIR, "indexes.log"), "ab") as log:
        logged = log.tell()
        process = subprocess.Popen(words, stdout=log, stderr=log)
        _, status, used = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    with open(log.name, "rb") as log:  # createrepo_c skips what it cannot read, and still ends with 0
        log.seek(logged)
        skipped = re.search(rb"^error: |Cannot read package", log.read(), re.M)
    if process.returncode or skipped:
        raise SystemExit(f"scripts/bench: {' '.join(command)} failed: see {log.name}")
    return time.monotonic() - began, used.ru_maxrss / 1024


def theirs(kind, files):
    result = {}
    for name, (before, after) in kind.rivals(os.path.join(DIR, f"{kind.name}-rivals")).items():
        if not shutil.which(before[0][0]):
            result[name] = "missing: not installed here"
            continue
        channel = os.path.join(DIR, f"{kind.name}-{name.split()[0]}")
        folder = os.path.join(channel, getattr(kind, "folder", ""))
        os.makedirs(folder)
        for file in files[:PACKAGES]:
            os.link(file, os.path.join(folder, os.path.basename(file)))
        for command in before:
            step = 10000 if "FILES" in command else PACKAGES  # a command line has a limited length
            for first in range(0, PACKAGES, step):
                run(command, channel, folder, files[first:min(first + step, PACKAGES)])
        seconds, peak = [], 0
        for file in files[PACKAGES:]:
            os.link(file, os.path.join(folder, os.path.basename(file)))
            runs = [run(command, channel, folder, [file]) for command in after]
            seconds.append(sum(s for s, _ in runs))
            peak = max(peak, *(m for _, m in runs))
        result[name] = {"ms": round(1000 * statistics.median(seconds), 1), "mib": round(peak, 1)}
    return result


def write_files(kind):
    folder, files = os.path.join(DIR, f"{kind.name}-files"), []
    os.makedirs(folder)
    for number in range(PACKAGES + RUNS):
        name, data = kind.file(number)
        files.append(os.path.join(folder, name))
        with open(files[-1], "wb") as f:
            f.write(data)
    return files


def indexes():
    result = {"packages": PACKAGES}
    node = Node(os.path.join(DIR, "indexes"), config={"log": {"access": False}}).start()
    try:
        for kind in (k for k in (Deb(), Rpm(), Conda(), Gem()) if k.name in KINDS):
            say(f"{kind.name}: one package into an index of {PACKAGES}")
            files = write_files(kind)
            result[kind.name] = {"pantera": ours(node, kind, files)}
            say(f"{kind.name}: {result[kind.name]}")
            result[kind.name].update(theirs(kind, files))
            say(f"{kind.name}: {result[kind.name]}")
    finally:
        node.stop()
    return {"indexes": result}


def print_indexes(result):
    print(f"one more package in an index of {result['packages']}: time until clients see it, peak memory")
    for kind, rivals in result.items():
        for name, r in rivals.items() if kind != "packages" else ():
            print(
                f"  {kind:6}{name:20}" + (r if isinstance(r, str) else f"{r['ms']:>10} ms {r['mib']:>8} MiB")
            )
