# SPDX-License-Identifier: Apache-2.0
"""Indexes at the size of the public registries: the server's processor time and its peak memory."""

import gzip
import lzma
import os

import apk_kit
import large_indexes
from condas import package as conda_package
from condas import zstd
from cran_kit import package as cran_package
from deb_kit import small_deb
from formats import Session, in_threads, put_repo
from load import DIR, QUICK, say, wanted
from pantera import Node, figure_of
from pypi_kit import JSON
from upstream import Upstream

CLIENTS = 20
SHARE = 10 if QUICK else 1


def cpu_seconds(node):
    with open(f"/proc/{node.process.pid}/stat", encoding="ascii") as f:
        return sum(map(int, f.read().split()[13:15])) / os.sysconf("SC_CLK_TCK") + node.sandbox_seconds()


def download(node, path, headers):
    connection = Session(node.port).connection
    connection.timeout = 900
    connection.request("GET", path, headers=headers)
    answer = connection.getresponse()
    if answer.status != 200:
        raise SystemExit(f"scripts/bench: {path}: {answer.status} {answer.read()[:300]}")
    while answer.read(1 << 20):
        pass


def measure(node, path, clients=1):
    """What it costs when so many clients ask for the path at once."""
    admin = node.admin()
    made = figure_of(admin, "pantera_documents_made_total")
    admin.must("GET", "/repositories")  # checking the password is not part of the measurement
    node.reset_peak()
    before = cpu_seconds(node)
    in_threads(clients, lambda _: download(node, path, {"Authorization": admin.authorization}))
    return {
        "cpu_s": round(cpu_seconds(node) - before, 2),
        "peak_mib": (node.memory("VmHWM") + node.sandbox_peak()) >> 20,
        "composed": int(figure_of(admin, "pantera_documents_made_total") - made),
    }


def put_group(node, kind, up, **proxy):
    put_repo(node, "hosted", type=kind)
    put_repo(node, "proxy", type=f"{kind}-proxy", remotes=[{"url": up.url}], **proxy)
    group = {"type": f"{kind}-group", "members": ["hosted", "proxy"]}
    node.admin().must("PUT", "/repositories/group", {"repo": group})


def upload(node, path, data):
    answer = node.admin().repo("PUT", path, data)
    if answer.status != 201:
        raise SystemExit(f"scripts/bench: {path}: {answer}")


def size_npm(node, up):
    text = large_indexes.packument(22000 // SHARE, up.url)
    up.files["big"], up.headers["big"] = gzip.compress(text, 1), {"Content-Encoding": "gzip"}
    put_group(node, "npm", up, cooldown={"duration": "P7D"})
    name = f"npm, {len(text) // 10**6} MB"
    yield f"{name}, {CLIENTS} clients, empty cache", measure(node, "/group/big", CLIENTS)
    yield f"{name}, one more request", measure(node, "/group/big")


def size_pypi(node, up):
    put_group(node, "pypi", up, cooldown={"duration": "P7D"})
    for count in 10_000 // SHARE, 100_000 // SHARE:
        name = f"big{count}"
        up.files[f"{name}/"] = text = large_indexes.project_page(name, count, up.url)
        up.headers[f"{name}/"] = {"Content-Type": JSON}
        label = f"pypi, {count} files, {len(text) // 10**6} MB, empty cache"
        yield label, measure(node, f"/group/simple/{name}/?format={JSON}")


def size_pub(node, up):
    put_group(node, "pub", up, cooldown={"duration": "P7D"})
    for count in 2000 // SHARE, 20_000 // SHARE:
        path = f"api/packages/big{count}"
        up.files[path] = text = large_indexes.pub_versions(f"big{count}", count, up.url)
        yield f"pub, {count} versions, {len(text) // 10**6} MB, empty cache", measure(node, f"/group/{path}")


def size_galaxy(node, up):
    put_group(node, "galaxy", up, cooldown={"duration": "P7D"})
    for count in 1000 // SHARE, 10_000 // SHARE:
        up.files.update(large_indexes.galaxy_pages(f"big{count}", count))
        path = f"/group/api/v3/collections/acme/big{count}/versions/"
        yield f"galaxy, {count} versions, empty cache", measure(node, path)


def size_conda(node, up):
    text = large_indexes.repodata(930000 // SHARE)
    up.files["noarch/repodata.json.zst"] = zstd(text)
    put_group(node, "conda", up, cooldown={"duration": "P7D"})
    upload(node, "/hosted/noarch/ours-1-0.tar.bz2", conda_package("ours", "1"))
    for file in "repodata_shards.msgpack.zst", "repodata.json.zst", "repodata.json":
        name, path = f"conda, {len(text) // 10**6} MB, as {file}", f"/group/noarch/{file}"
        yield f"{name}, {CLIENTS} clients", measure(node, path, CLIENTS)
        yield f"{name}, one more request", measure(node, path)


def size_cran(node, up):
    put_group(node, "cran", up, cooldown={"duration": "P7D"})
    for folder, count in ("public", 23000 // SHARE), ("tenfold", 230000 // SHARE):
        text, contrib = "".join(map(large_indexes.cran_entry, range(count))).encode(), f"{folder}/src/contrib"
        up.files[f"{contrib}/PACKAGES.gz"] = gzip.compress(text, 1)
        name, path = f"cran, {count} packages, {len(text) // 10**6} MB", f"/group/{contrib}/PACKAGES.gz"
        yield f"{name}, {CLIENTS} clients, empty cache", measure(node, path, CLIENTS)
        upload(node, f"/hosted/{contrib}/ours_1.0.tar.gz", cran_package("ours", "1.0"))
        yield f"{name}, after an upload", measure(node, path)
        yield f"{name}, one more request", measure(node, path)
        up.files[f"{contrib}/p1_1.1-1.tar.gz"] = b"1"
        yield f"{name}, the first download", measure(node, f"/group/{contrib}/p1_1.1-1.tar.gz")


def size_deb(node, up):
    count = 63000 // SHARE
    text = "".join(map(large_indexes.stanza, range(count))).encode()
    up.files.update(large_indexes.suite(lzma.compress(text, preset=0), ".xz"))
    put_group(node, "deb", up)
    name, path = f"deb, {count} packages, {len(text) // 10**6} MB", "/group/dists/stable/InRelease"
    yield f"{name}, empty cache", measure(node, path)
    upload(node, "/hosted/dists/stable/main/ours_1_all.deb", small_deb("ours", "1"))
    yield f"{name}, after an upload", measure(node, path)
    yield f"{name}, one more request", measure(node, path)


def size_apk(node, up):
    put_group(node, "apk", up)
    for count in 20_000 // SHARE, 200_000 // SHARE:
        text, index = "".join(map(large_indexes.apk_entry, range(count))), f"{count}/x86_64/{apk_kit.INDEX}"
        up.files[index], up.files[f"{count}/x86_64/p0-1.0-r0.apk"] = apk_kit.index_of(text), b"0"
        name = f"apk, {count} packages, {len(text) // 10**6} MB"
        yield f"{name}, empty cache", measure(node, f"/group/{index}")
        upload(node, f"/hosted/{count}/ours.apk", apk_kit.package("ours", "1-r0"))
        yield f"{name}, after an upload", measure(node, f"/group/{index}")
        yield f"{name}, one more request", measure(node, f"/group/{index}")
        yield f"{name}, first download", measure(node, f"/group/{count}/x86_64/p0-1.0-r0.apk")


def size_maven(node, _):
    put_repo(node, "hosted", type="maven")
    headers, done = {"Authorization": node.admin().authorization}, 0
    path = "/hosted/org/example/big/maven-metadata.xml"

    def deploy(numbers):
        session = Session(node.port, headers)
        for n in numbers:
            session.ask("PUT", f"/hosted/org/example/big/1.{n}/big-1.{n}.jar", b"x")

    for count in 1000 // SHARE, 10000 // SHARE:
        in_threads(16, lambda thread, first=done, end=count: deploy(range(first + thread, end, 16)))
        done = count
        for when in "after an upload", "one more request":
            yield f"maven, {count} versions, {when}", measure(node, path)


def sizes():
    result = {}
    parts = [part for name, part in globals().items() if name.startswith("size_") and wanted(name)]
    for part in parts:
        node = Node(os.path.join(DIR, part.__name__), config={"log": {"access": False}}).start()
        up = Upstream()
        try:
            for name, figures in part(node, up):
                say(f"{name}: {figures}")
                result[name] = figures
        finally:
            up.close()
            node.stop()
    return {"sizes": result}


def print_sizes(result):
    for name, r in result.items():
        print(f"{name:60}{r['cpu_s']:>7.2f} s CPU{r['peak_mib']:>6} MiB{r['composed']:>3} composed")
