# SPDX-License-Identifier: Apache-2.0
"""Indexes that are read as streams and kept in files, and what a second request costs."""

import contextlib
import gzip
import hashlib
import json
import os
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

import large_indexes as large
from condas import records, zstd
from deb_kit import small_deb
from format_bench import WEEK
from pantera import figure_of, wait_until

MADE, IN_FILES = "pantera_documents_made_total", "pantera_documents_file_bytes"
WINDOW = 256 << 10  # of the server's reader


def nameless_bytes(node):
    """Of the deleted files in the cache folder that the node holds open."""
    folder, total = f"/proc/{node.process.pid}/fd", 0
    for link in (f"{folder}/{fd}" for fd in os.listdir(folder)):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(link).st_size if re.search(r"/cache/.* \(deleted\)$", os.readlink(link)) else 0
    return total


def test_a_large_npm_document_is_made_once_and_kept_in_a_file(admin, bench):
    place = bench.repositories("npm")
    text = large.packument(1200, place.up.url)
    place.up.files.update({"big": gzip.compress(text, 1), "big-1.0.1199.tgz": b"tarball"})
    place.up.headers["big"] = {"Content-Encoding": "gzip"}
    place.configure_proxy(cooldown=WEEK)
    made, before = figure_of(admin, MADE), figure_of(admin, IN_FILES)
    with ThreadPoolExecutor(4) as pool:
        (body,) = set(pool.map(lambda _: place.get(place.group, "big").body, range(4)))
    assert place.up.log[0][2]["Accept-Encoding"] == "gzip"
    ours, theirs = json.loads(body), json.loads(text)
    assert list(ours["versions"]) == [f"1.0.{n}" for n in range(1200) if n % large.YOUNG_EVERY]
    assert ours["readme"] == "the end"
    for version, manifest in ours["versions"].items():
        assert {**manifest, "dist": None} == {**theirs["versions"][version], "dist": None}
    assert place.get(place.group, "big").headers["ETag"] == f'"{hashlib.sha256(body).hexdigest()}"'
    assert (figure_of(admin, MADE), figure_of(admin, IN_FILES)) == (made + 1, before + len(body))
    assert place.get(place.group, "big/-/big-1.0.1199.tgz").body == b"tarball"

    place.block("big", "1.0.5")
    newer = place.get(place.group, "big").body
    assert b'"1.0.5"' not in newer
    wait_until("the older file is closed", lambda: nameless_bytes(admin.node) == before + len(newer))
    assert not os.listdir(f"{admin.node.data}/cache"), "a crash would leave these files"


def test_a_package_that_is_named_like_a_gzip_file_is_asked_for_without_encoding(bench):
    place = bench.repositories("npm")
    place.up.files["tar.gz"] = large.packument(2, place.up.url)
    place.get(place.proxy, "tar.gz")
    assert place.up.log[0][2]["Accept-Encoding"] == "identity"


def test_values_may_cross_the_end_of_the_window(bench):
    place = bench.repositories("npm")
    tail = '","a":12345,"b":"\\ud83d\\ude00\\ud83d","c":true,'
    for cut in range(len(tail)):
        head = '{"pad":"'.ljust(WINDOW - cut, "x") + tail
        place.up.files[f"big{cut}"] = head.encode() + large.packument(2, place.up.url)[1:]
        found = place.get(place.proxy, f"big{cut}").json()
        assert (found["a"], found["b"], found["c"]) == (12345, "\U0001f600\ufffd", True)


@pytest.mark.parametrize("ending", [b"", b"}x", b",}", b' "a":1}', b',"a":}', b"}{}"], ids=range(6))
def test_damage_behind_the_entries_is_noticed(bench, ending):
    npm, conda = bench.repositories("npm"), bench.repositories("conda")
    npm.up.files["big"] = large.packument(2, npm.up.url)[:-1] + ending
    npm.get(npm.group, "big", 502)
    conda.up.files["noarch/repodata.json"] = large.repodata(4)[:-1] + ending
    conda.get(conda.group, "noarch/repodata.json", 502)


def test_a_large_conda_index_is_read_in_its_packed_form(admin, bench):
    place, count = bench.repositories("conda"), 10000
    text = large.repodata(count)
    place.up.files["noarch/repodata.json.zst"] = zstd(text)
    place.up.files[f"noarch/{large.conda_file(9998)}"] = b"9998"
    place.configure_proxy(cooldown=WEEK)
    theirs, before = json.loads(text), figure_of(admin, IN_FILES)
    theirs = {**theirs["packages"], **theirs["packages.conda"]}
    old = (large.conda_file(n) for n in range(count) if n % large.YOUNG_EVERY)
    wanted = {file: theirs[file] for file in old}
    for file in "repodata.json", "repodata.json.zst":
        assert records(admin, place.group, file=file) == wanted
    assert figure_of(admin, IN_FILES) > before and not place.up.count("noarch/repodata.json")
    assert place.get(place.group, f"noarch/{large.conda_file(9998)}").body == b"9998"


def test_the_first_member_owns_a_conda_package_in_both_maps(admin, bench):
    """Its maps are in the other order, too."""
    place = bench.repositories("conda")
    index, second = json.loads(large.repodata(44)), place.name + "-second"
    first = {"packages.conda": {"p0-1.0-0.conda": index["packages.conda"]["p0-1.0-0.conda"]}, "packages": {}}
    place.up.files["noarch/repodata.json"] = json.dumps(first).encode()
    place.up.files["b/noarch/repodata.json"] = json.dumps(dict(reversed(index.items()))).encode()
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}])
    place.configure_group(members=[place.proxy, second])
    assert set(records(admin, place.group)) == set(map(large.conda_file, (0, 40, 41, 42, 43)))


def packages_of(place):
    release = place.get(place.group, "dists/stable/InRelease").body.decode()
    packed = place.get(place.group, "dists/stable/main/binary-amd64/Packages.gz").body
    text = gzip.decompress(packed)
    for data in packed, text:
        assert re.search(rf" {hashlib.sha256(data).hexdigest()} +{len(data)} main/binary-amd64/", release)
    return text.decode()


def test_an_upload_does_not_make_a_deb_group_parse_upstreams_index_again(admin, bench):
    place = bench.repositories("deb")
    stanzas = list(map(large.stanza, range(6000)))
    place.up.files.update(large.suite(gzip.compress("".join(stanzas).encode(), 1), ".gz"))
    assert packages_of(place) == "".join(stanzas)
    made = figure_of(admin, MADE)
    path = f"/{place.hosted}/dists/other/main/p2000_9_all.deb"
    assert admin.repo("PUT", path, small_deb("p2000", "9")).status == 201
    assert packages_of(place) == "".join(stanzas[:2000] + stanzas[2001:])
    assert figure_of(admin, MADE) == made + 2, "the hosted names and the suite, but not upstream's blocks"
    place.block("p0", "1.0-1")
    place.block("p5999", "1.39-1")
    assert packages_of(place) == "".join(stanzas[1:2000] + stanzas[2001:-1])
    path = f"/{place.hosted}/dists/stable/main/ours_1_all.deb"
    assert admin.repo("PUT", path, small_deb("ours", "1")).status == 201
    ours, theirs = packages_of(place).split("\n\n", 1)
    assert "Package: ours\n" in ours and theirs == "".join(stanzas[1:2000] + stanzas[2001:-1])


def test_maven_metadata_follows_every_change_of_its_folder(admin, bench):
    place = bench.repositories("maven")
    folder = f"/{place.hosted}/org/example/lib"

    def listed():
        repos = (place.hosted, place.group) * 2
        answers = [place.get(repo, "org/example/lib/maven-metadata.xml") for repo in repos]
        (text,) = {answer.body.decode() for answer in answers}
        return re.findall("<version>(.*)</version>", text)

    for versions in ["1"], ["1", "2"]:
        assert admin.repo("PUT", f"{folder}/{versions[-1]}/lib-{versions[-1]}.jar", b"x").status == 201
        assert listed() == versions
    assert admin.repo("DELETE", f"{folder}/1/lib-1.jar").status == 204
    assert listed() == ["2"]
