# SPDX-License-Identifier: Apache-2.0
"""Unusual packages and upstreams of R. Several cases have the shape of a bug report of another registry."""

import gzip
import hashlib

import pytest

from cran_kit import BUILT, entries, package, run_r, tarred, windows_binary
from format_bench import WEEK
from pantera import PASSWORD, USER
from relays import days_ago
from workstation import Workstation

INDEX = "src/contrib/PACKAGES.gz"
WINDOWS, MACOS = "bin/windows/contrib/4.5", "bin/macosx/big-sur-arm64/contrib/4.5"
PUBLISHED = "Published: 2024-01-01 10:00:00 UTC\n"


@pytest.fixture(name="cran")
def cran_fixture(bench):
    return bench.repositories("cran")


def put(cran, path, data, status=201):
    answer = cran.admin.repo("PUT", f"/{cran.hosted}/{path}", data)
    assert answer.status == status, answer
    return answer


def listed(cran, repo, folder="src/contrib"):
    plain, packed = (cran.get(repo, f"{folder}/PACKAGES{suffix}").body for suffix in ("", ".gz"))
    assert gzip.decompress(packed) == plain
    return [f"{entry['Package']} {entry['Version']}" for entry in entries(plain)]


def available(cran, folder):
    """What R chooses from the group's index."""
    (folder / "PACKAGES").write_bytes(cran.get(cran.group, "src/contrib/PACKAGES").body)
    code = f"a <- available.packages('file://{folder}'); cat(paste(a[, 'Package'], a[, 'Version']))"
    return run_r(folder, code)


def offer(cran, path, data, days=30):
    cran.up.files[path], cran.up.headers[path] = data, {"Last-Modified": days_ago(days)}


def offer_index(cran, text, folder="src/contrib"):
    offer(cran, f"{folder}/PACKAGES.gz", gzip.compress(text.encode()))


def test_a_version_can_have_five_numbers(cran):
    """go-gitea/gitea#33152"""
    put(cran, "src/contrib/RcppEigen_0.3.4.0.2.tar.gz", package("RcppEigen", "0.3.4.0.2"))
    assert listed(cran, cran.group) == ["RcppEigen 0.3.4.0.2"]


def test_every_hosted_version_is_also_in_the_archive(cran):
    """go-gitea/gitea#32782"""
    for version in "1.9", "1.10", "1.2":
        put(cran, f"src/contrib/lib_{version}.tar.gz", package("lib", version))
    assert listed(cran, cran.hosted) == ["lib 1.10", "lib 1.9", "lib 1.2"]
    for folder in "src/contrib", "src/contrib/Archive/lib", "src/contrib/Archive/lib/1.9":
        assert cran.get(cran.group, f"{folder}/lib_1.9.tar.gz").body == package("lib", "1.9")


def test_a_group_keeps_the_fields_by_which_r_filters(cran, tmp_path):
    """sonatype-nexus-community/nexus-repository-r#39"""
    offer_index(cran, "Package: installr\nVersion: 1.0\nOS_type: windows\n\nPackage: lib\nVersion: 1.0\n")
    put(cran, "src/contrib/ours_1.0.tar.gz", package("ours", "1.0", more="OS_type: windows\n"))
    for version, more in ("1.0", ""), ("2.0", "Depends:\n  R (>= 99.0)\n"):
        put(cran, f"src/contrib/new_{version}.tar.gz", package("new", version, more=more))
    assert available(cran, tmp_path) == "lib 1.0 new 1.0"


def test_the_index_follows_uploads_that_cannot_be_replaced(cran):
    """sonatype-nexus-community/nexus-repository-r#138"""
    cran.configure(cran.hosted, "", storage="default", write_policy="once")
    for name in "one", "two":
        put(cran, f"src/contrib/{name}_1.0.tar.gz", package(name, "1.0"))
    assert listed(cran, cran.hosted) == ["one 1.0", "two 1.0"]


@pytest.mark.parametrize("has, asked", [("", "Archive/lib/"), ("Archive/lib/", "")], ids=["kept", "moved"])
@pytest.mark.parametrize("version", ["1.0", "2.0"], ids=["listed", "unlisted"])
def test_a_proxy_finds_a_file_wherever_upstream_has_it(cran, has, asked, version):
    """rstudio/renv#397: a mirror's index and its folders can disagree."""
    cran.configure_proxy(cooldown=WEEK)
    offer_index(cran, f"Package: lib\nVersion: {version}\n")
    offer(cran, f"src/contrib/{has}lib_1.0.tar.gz", package("lib", "1.0"))
    assert cran.get(cran.group, f"src/contrib/{asked}lib_1.0.tar.gz").body == package("lib", "1.0")
    cran.up.every = cran.up.status(503)
    assert cran.get(cran.group, f"src/contrib/{has}lib_1.0.tar.gz").body == package("lib", "1.0")


def test_the_first_of_two_entries_for_a_version_counts(cran):
    """rstudio/renv#1996: CRAN lists its recommended packages once more, for the next release of R."""
    cran.configure_proxy(cooldown=WEEK)
    names = [f"lib{n}" for n in range(8)]
    entry = "Package: {}\nVersion: {}\n{}\n"
    next_r = "Depends: R (>= 99.0)\nPath: 99.0/Recommended\n"
    offer_index(cran, "".join(entry.format(name, "1.0", more) for more in ("", next_r) for name in names))
    for name in names:
        offer(cran, f"src/contrib/{name}_1.0.tar.gz", package(name, "1.0"))
        offer(cran, f"src/contrib/99.0/Recommended/{name}_1.0.tar.gz", package(name, "1.0", "next"))
        assert cran.get(cran.group, f"src/contrib/{name}_1.0.tar.gz").body == package(name, "1.0")
    assert entries(cran.get(cran.group, INDEX).body) == [{"Package": n, "Version": "1.0"} for n in names]


def test_the_archive_escapes_no_policy(cran):
    cran.configure_proxy(cooldown=WEEK)
    offer_index(cran, "Package: lib\nVersion: 3.0\n")
    for name, version, days in ("lib", "1.0", 30), ("lib", "2.0", 1), ("ours", "1.0", 30):
        offer(cran, f"src/contrib/Archive/{name}/{name}_{version}.tar.gz", package(name, version), days)
    put(cran, "src/contrib/ours_2.0.tar.gz", package("ours", "2.0"))
    cran.get(cran.group, "src/contrib/Archive/lib/lib_1.0.tar.gz")
    cran.get(cran.group, "src/contrib/Archive/lib/lib_2.0.tar.gz", 403)
    cran.get(cran.group, "src/contrib/Archive/ours/ours_1.0.tar.gz", 404)
    assert not cran.bench.asked("ours")
    cran.block("lib", "1.0-0")
    cran.get(cran.group, "src/contrib/Archive/lib/lib_1.0.tar.gz", 403)


def test_path_and_file_are_followed_upstream_and_hidden_from_clients(cran):
    data = package("lib", "1.0")
    offer_index(cran, f"Package: lib\nVersion: 1.0\nPath: Older\nMD5sum: {hashlib.md5(data).hexdigest()}\n\n"
                      "Package: other\nVersion: 1.0\nFile: build.tar.gz?id=7\n")
    offer(cran, "src/contrib/Older/lib_1.0.tar.gz", data)
    offer(cran, "src/contrib/build.tar.gz?id=7", package("other", "1.0"))
    assert not any({"Path", "File"} & set(entry) for entry in entries(cran.get(cran.proxy, INDEX).body))
    for name in "lib", "other":
        assert cran.get(cran.proxy, f"src/contrib/{name}_1.0.tar.gz").body == package(name, "1.0")
    cran.get(cran.proxy, "src/contrib/build.tar.gz", 404)


def test_a_download_url_is_followed_upstream_and_hidden_from_clients(cran):
    offer_index(cran, f"Package: lib\nVersion: 1.0\nDownloadURL: {cran.up.url}/releases/7.tar.gz\n")
    offer(cran, "releases/7.tar.gz", package("lib", "1.0"))
    assert [set(entry) for entry in entries(cran.get(cran.proxy, INDEX).body)] == [{"Package", "Version"}]
    assert cran.get(cran.proxy, "src/contrib/lib_1.0.tar.gz").body == package("lib", "1.0")


def test_an_upstream_can_have_only_a_plain_index_in_a_deeper_folder(cran):
    cran.configure_proxy(cooldown=WEEK)
    old, young = "Package: old\r\nVersion: 1.0\r\n", "Package: young\r\nVersion: 1.0"
    offer(cran, "bioc/src/contrib/PACKAGES", f"{old}\r\n{young}".encode())
    for name, days in ("old", 30), ("young", 1):
        offer(cran, f"bioc/src/contrib/{name}_1.0.tar.gz", package(name, "1.0"), days)
    assert listed(cran, cran.group, "bioc/src/contrib") == ["old 1.0"]
    cran.get(cran.group, "bioc/src/contrib/old_1.0.tar.gz")
    cran.get(cran.group, "typo/src/contrib/PACKAGES", 404)


def test_entries_that_would_break_r_are_left_out(cran):
    bad = ("Package: aa\nVersion: 1.x", "Package: bb\nVersion: 1.0\nno field", "Version: 1.0",
           "Package: cc\nVersion: 1.0\nDepends: R (>= four)",
           "Package: dd\nVersion: 1.0\nX: y\rPackage: ours")
    offer_index(cran, "\n\n".join((*bad, "Package: lib\nVersion: 1.0")))
    assert listed(cran, cran.group) == ["lib 1.0"]


def test_r_can_read_every_dependency_that_is_listed(cran, tmp_path):
    spellings = "R (>=3.5.0)", "R(>=3.5.0)", "R ( >= 3.5.0 )"
    unreadable = "R (>= r1.2)", "R (>= r56550)", "R (>= 3.2147483648)"
    index = "".join(f"Package: up{n}\nVersion: 1.0\nDepends: {depends}\n\n"
                    for n, depends in enumerate(spellings + unreadable))
    offer_index(cran, f"{index}Package: up0\nVersion: 9999999999.0\n")
    for n, depends in enumerate(spellings + unreadable):
        data = package(f"own{n}", "1.0", more=f"Depends: {depends}\n")
        put(cran, "src/contrib/", data, 201 if depends in spellings else 400)
    put(cran, "src/contrib/", package("own0", "9999999999.0"), 400)
    assert available(cran, tmp_path) == "own0 1.0 own1 1.0 own2 1.0 up0 1.0 up1 1.0 up2 1.0"


def offer_build(cran, path, content, days, more=""):
    """Returns the file, and its entry's checksum."""
    data = (windows_binary if path.endswith(".zip") else package)("lib", "1.0", content)
    md5 = hashlib.md5(data).hexdigest()
    offer(cran, path, data, days)
    offer_index(cran, f"Package: lib\nVersion: 1.0\nMD5sum: {md5}\n{more}", path.rpartition("/")[0])
    return data, md5


def test_a_binary_does_not_have_the_date_of_its_source(cran):
    cran.configure_proxy(cooldown=WEEK)
    offer_build(cran, f"{WINDOWS}/lib_1.0.zip", "new", 1, PUBLISHED)
    assert listed(cran, cran.group, WINDOWS) == []
    cran.get(cran.group, f"{WINDOWS}/lib_1.0.zip", 403)


@pytest.mark.parametrize("first", ["index", "file"])
@pytest.mark.parametrize("path, more", [
    (f"{WINDOWS}/lib_1.0.zip", ""), (f"{WINDOWS}/lib_1.0.zip", PUBLISHED),
    ("src/contrib/lib_1.0.tar.gz", PUBLISHED),
], ids=["undated", "binary", "source"])
def test_a_cached_build_stays_until_the_next_one_is_old_enough(cran, path, more, first):
    def served():
        if first == "file":
            cran.get(cran.group, path)
        (entry,) = entries(cran.get(cran.group, f"{path.rpartition('/')[0]}/PACKAGES").body)
        return cran.get(cran.group, path).body, entry["MD5sum"]

    cran.configure_proxy(cooldown=WEEK)
    old = offer_build(cran, path, "old", 30, more)
    assert served() == old
    new = offer_build(cran, path, "new", 3, more)
    assert served() == served() == old
    cran.configure_proxy(cooldown={"duration": "P2D"})
    assert served() == served() == new


def test_each_binary_folder_has_its_own_index(cran):
    assert listed(cran, cran.group, WINDOWS) == []
    offer_index(cran, "Package: lib\nVersion: 9.0\n\nPackage: other\nVersion: 1.0\n", WINDOWS)
    offer(cran, f"{WINDOWS}/other_1.0.zip", windows_binary("other", "1.0"))
    put(cran, "src/contrib/lib_1.0.tar.gz", package("lib", "1.0"))
    assert listed(cran, cran.group, WINDOWS) == ["other 1.0"], "the hosted source hides upstream's binary"
    files = {f"{WINDOWS}/lib_1.0.zip": windows_binary("lib", "1.0"),
             f"{MACOS}/lib_1.1.tgz": package("lib", "1.1", more=BUILT)}
    for path, data in files.items():
        put(cran, path, data)
        assert cran.get(cran.group, path).body == data
    assert cran.get(cran.group, f"{WINDOWS}/other_1.0.zip").body == windows_binary("other", "1.0")
    assert [listed(cran, cran.group, folder) for folder in ("src/contrib", WINDOWS, MACOS)] == [
        ["lib 1.0"], ["lib 1.0", "other 1.0"], ["lib 1.1"]]


def test_a_description_cannot_add_fields_to_the_index(cran):
    more = "Path: ../..\nPublished: 2001-01-01 00:00:00 UTC\nMD5sum: 00\nSuggests: a,\n Package: other\n"
    data = package("lib", "1.0", more=more)
    put(cran, "src/contrib/any-name", data)
    (entry,) = entries(cran.get(cran.hosted, INDEX).body)
    assert entry.pop("Published") > "2026"
    assert entry == {"Package": "lib", "Version": "1.0", "Suggests": "a, Package: other", "License": "MIT",
                     "MD5sum": hashlib.md5(data).hexdigest(), "SHA256": hashlib.sha256(data).hexdigest()}


def test_a_description_in_latin_1_does_not_spoil_the_index(cran, tmp_path):
    description = "Package: lib\nVersion: 1.0\nEncoding: latin1\nAuthor: Jürgen\nLicense: Université\x0c 2\n"
    put(cran, "src/contrib/lib_1.0.tar.gz", tarred({"lib/DESCRIPTION": description.encode("latin-1")}))
    assert available(cran, tmp_path) == "lib 1.0"


@pytest.mark.parametrize("path, data, advice", [
    ("lib_1.0.tar.gz", package("lib", "1.0"), "to src/contrib/"),
    ("src/contrib/lib_1.1.tar.gz", package("lib", "1.0"), "must be named lib_1.0.tar.gz"),
    ("src/contrib/x", tarred({"DESCRIPTION": "Package: lib\nVersion: 1.0\n"}), "R CMD build"),
    ("src/contrib/x", package("my-lib", "1.0"), "Package must"),
    ("src/contrib/x", package("lib", "1.0-rc.1"), "Version must"),
    ("src/contrib/x", package("lib", "1.0", more="Imports: dep >= 1\n"), "Imports must"),
    ("src/contrib/x", package("lib", "1.0", more="\nPackage: other\n"), "empty line"),
    (f"{WINDOWS}/lib_1.0.zip", windows_binary("lib", "1.0", more=""), "is a source package"),
], ids=range(8))
def test_a_rejected_upload_is_told_why(cran, path, data, advice):
    assert advice in put(cran, path, data, 400).body.decode()
    assert listed(cran, cran.hosted) == []


@pytest.mark.parametrize("own", [
    'if (interactive()) {\n  options(prompt = "R> ")\n}\n', "options(\n  digits = 4\n)\n",
], ids=["if", "call"])
def test_the_lines_of_setup_run_last(cran, tmp_path, own):
    def repositories():
        return w.run("""Rscript --no-site-file -e 'cat(getOption("repos"))'""").split()

    node = cran.admin.node
    session = cran.admin.must("POST", "/auth/token", {"name": USER, "pass": PASSWORD})["token"]
    w = Workstation(tmp_path, {"PANTERA_URL": f"http://127.0.0.1:{node.api_port}", "PANTERA_TOKEN": session})
    own = f'options(repos = c(CRAN = "https://cran.example.com"))\n{own}'
    profile = w.write("~/.Rprofile", own)
    w.run(f"pantera setup r {cran.group}; pantera setup r {cran.hosted}")
    assert repositories() == [f"http://127.0.0.1:{node.port}/{cran.group}"]
    ours = profile.read_text().removeprefix(own)
    profile.write_text(own + ours + own)
    w.run(f"pantera setup r {cran.group}")
    assert profile.read_text() == own + own + ours
    profile.write_text(own + own + ours + "x <- 1\n")
    w.run("pantera setup --undo")
    assert profile.read_text() == own + own + "x <- 1\n"
