# SPDX-License-Identifier: Apache-2.0
"""What every format promises when upstreams and publishers are unusual or wrong."""
import bz2
import contextlib
import gzip
import http.client
import io
import random
import re
import tarfile
import zipfile

import pytest

from conditions import RepeatedGets
from drivers import FORMATS
from pantera import import_file
from relays import WEB_PAGE, Answer, Relay, RelayedPackage, days_ago

DEFAULT_CONDITION = "one node"
LONG_AGO_MS = 1577934245000
WEEK = {"duration": "P7D"}


def formats(condition=lambda kind: True):
    return pytest.mark.parametrize("kind", [kind for kind in FORMATS if condition(kind)], ids=str)


@pytest.fixture
def lib(place, kind, relay):
    return RelayedPackage(place, kind, relay)


def assert_serves(lib, repo):
    assert not lib.kind.has_index or "1.0.0" in lib.versions(repo), repo
    got = lib.get(repo)
    assert (got.status, got.body) == (200, lib.data), (repo, got)


def offer_as_vendor(lib, **keys):
    """The path of the package's file, if the format has vendor_files."""
    files = lib.kind.vendor_files(lib.package, "1.0.0", lib.data, **keys)
    if files:
        lib.hosted = "vendor"
        lib.relay.files = {f"/vendor/{path}": data for path, data in files.items()}
    return next(iter(files)) if files else None


@contextlib.contextmanager
def blocked(lib, exempt):
    body = {"reason": "steals tokens", "exempt": [exempt], **lib.kind.blocked(lib.name, "1.0.0")}
    number = lib.admin.must("POST", "/blocks", body)["id"]
    try:
        yield
    finally:
        lib.admin.must("DELETE", f"/blocks/{number}")


# --- a package is what its index says ---

def rename_in_indexes(lib):
    """Upstream's URLs of the file get another last segment. Nothing changes if the protocol fixes it."""
    old = lib.kind.file(lib.package, "1.0.0").rsplit("/", 1)[-1]
    new = "Vendor-Build_9_Linux-64bit" + re.search(r"(\.tar)?\.\w+$", old)[0]

    def change(answer):
        if answer.body != lib.data:
            answer.body = answer.body.replace(f"/{old}".encode(), f"/{new}".encode())

    lib.relay.change, lib.relay.real_path = change, lambda path: path.replace(new, old)


@pytest.mark.costly
@formats()
def test_an_unusual_file_name_escapes_no_policy(lib, kind):
    """Blocks, the cooldown and ownership judge the package that the index names, cached or not."""
    real, path = lib.hosted, offer_as_vendor(lib)
    if not path and kind.has_file_names:
        rename_in_indexes(lib)

    def get(repo):
        got = lib.get(repo)
        return lib.admin.repo("GET", f"/{repo}/{path}") if path else got

    warm, cold = lib.proxy(), lib.proxy()
    assert get(warm).body == lib.data
    with blocked(lib, exempt=real):
        for repo in (warm, cold, lib.group(warm, cold)):
            refused = get(repo)
            assert refused.status == 403 and b"steals tokens" in refused.body, (repo, refused)
    assert get(lib.group(cold)).body == lib.data
    ours = lib.place.filled(kind, [lib.name], ["1.1.0"])
    assert get(lib.group(ours, warm, lib.proxy())).status == 404
    if kind.has_index:
        assert get(lib.group(warm, deny_upstream=[kind.named(lib.name)])).status == 404
        assert get(lib.proxy(cooldown=WEEK)).status == 403


def assert_refuses_wrong_bytes(lib, spoil):
    """Clients get an error, and the right bytes as soon as upstream has them."""
    lib.admin = lib.admin.without(RepeatedGets)  # a range gets 409 after wrong bytes were sent
    for repo in lib.proxy_and_group():
        lib.relay.change = lambda answer: answer.body == lib.data and spoil(answer)
        with contextlib.suppress(http.client.IncompleteRead):  # a slow download begins before the check
            got = lib.get(repo)
            assert got.status == 502, (repo, got)
        lib.relay.repair()
        assert_serves(lib, repo)


@pytest.mark.costly
@formats(lambda kind: kind.has_versions)
def test_a_web_page_is_not_served_as_a_package(lib):
    assert_refuses_wrong_bytes(lib, lambda answer: answer.become_web_page())


@formats(lambda kind: kind.index_has_digests)
def test_bytes_that_differ_from_the_index_are_not_served(lib):
    def change_last_byte(answer):
        answer.body = answer.body[:-1] + bytes([answer.body[-1] ^ 1])

    assert_refuses_wrong_bytes(lib, change_last_byte)


def send_last_modified(relay, days):
    def change(answer):
        answer.headers.pop("Last-Modified", None)
        if days is not None:
            answer.headers["Last-Modified"] = days_ago(days)

    relay.change = change


@pytest.mark.costly
@formats(lambda kind: kind.dated_by)
def test_a_new_version_needs_an_old_date_from_the_registry(lib, kind):
    """An old Last-Modified counts only where the index has no date. A missing one lets nothing pass."""
    for days, allowed in ((None, False), (0, False), (30, kind.dated_by == "header")):
        send_last_modified(lib.relay, days)
        for repo in lib.proxy_and_group(cooldown=WEEK):
            got = lib.get(repo)
            assert got.status == (200 if allowed else 403), (days, repo, got)
            if days == 0 and kind.index_is_judged:
                assert lib.versions(repo) == set(), repo


@pytest.mark.costly
@formats(lambda kind: kind.dated_by and kind.keeps_age)
def test_an_old_version_passes_without_an_old_last_modified(lib, kind):
    """Mirrors send the time of their copy, or none. In go the publisher chooses the other date, so it only
    counts if there is no header."""
    import_file(lib.admin, kind.name, f"{lib.hosted}/{kind.file(lib.package, '1.1.0')}",
                kind.archive(lib.admin, lib.package, "1.1.0"), LONG_AGO_MS)
    for days, allowed in ((None, True), (0, kind.dated_by == "index")):
        send_last_modified(lib.relay, days)
        for repo in lib.proxy_and_group(cooldown=WEEK):
            assert ("1.1.0" in lib.versions(repo)) == allowed, (days, repo)
            assert lib.get(repo, "1.1.0").status == (200 if allowed else 403), (days, repo)


# --- remotes and members ---

@pytest.mark.costly
@formats()
def test_a_second_remote_gets_its_own_credentials(lib, kind):
    """The first remote is a registry with another package, unless its catalog would hide the second one."""
    lib.relay.token = "second"
    other = lib.place.filled(kind, [kind.packages[1]])
    with contextlib.closing(Relay(lib.place)) as first:
        first.token = "first"
        if kind.index_is_catalog or not kind.upstream(other):
            first.every = first.status(404)
        remotes = [first.remote(kind, other, token="first"), lib.remote(token="second")]
        assert_serves(lib, lib.place.proxy_of(kind, remotes))
        assert_serves(lib, lib.group(lib.place.proxy_of(kind, remotes)))
        sent = {(method, path, headers.get("Authorization")) for method, path, headers in first.log}
        sent.discard(("HEAD", kind.upstream(other).lstrip("/"), None))  # near.c only asks for the address
        assert {authorization for _, _, authorization in sent} == {"Bearer first"}


def stranger(lib, status, **remote):
    """A proxy of a registry that has another package, and answers `status` for everything else."""
    other = lib.place.filled(lib.kind, [lib.kind.packages[1]])

    def change(answer):
        answer.status = status if answer.status == 404 else answer.status

    lib.relay.change = change
    url = lib.relay.url + (f"/{other}" if lib.kind.upstream(other) == "" else lib.kind.upstream(other))
    return lib.place.proxy_of(lib.kind, [{"url": url, **remote}])


@pytest.mark.costly
@formats()
@pytest.mark.parametrize("status", [401, 403])
def test_a_member_that_refuses_unknown_names_hides_no_other(lib, kind, status):
    good = lib.place.proxy(kind, lib.hosted)
    for remote in ({}, {"token": "right", "refuses_unknown": True}):
        group = lib.group(stranger(lib, status, **remote), good)
        assert_serves(lib, group)
        assert lib.get(group, "1.9.0").status == 404


def assert_error_or_warning(lib, bad, status):
    """The index of a group with the member `bad` is an error, or with partial_indexes names that member."""
    good = lib.place.proxy(lib.kind, lib.hosted, private=False)
    got = lib.kind.index(lib.admin, lib.group(bad, good), lib.name)
    assert got.status == status, got
    partial = lib.group(bad, good, partial_indexes=True)
    got = lib.kind.index(lib.admin, partial, lib.name)
    assert (got.status, got.headers["X-Pantera-Partial"]) == (200, bad), got
    assert lib.versions(partial) == {"1.0.0"}


@pytest.mark.costly
@formats(lambda kind: kind.has_index)
@pytest.mark.upgraded
def test_wrong_credentials_of_a_member_stay_visible(lib):
    lib.relay.token = "right"
    assert_error_or_warning(lib, lib.proxy({"token": "expired"}, private=False), 403)


@pytest.mark.costly
@formats(lambda kind: kind.has_index)
@pytest.mark.upgraded
def test_an_outage_of_a_member_stays_visible(lib):
    lib.relay.every = lib.relay.status(400)  # a 5xx would also pause the remote, which changes the status
    assert_error_or_warning(lib, lib.proxy(), 502)


@pytest.mark.costly
@formats(lambda kind: kind.has_index)
@pytest.mark.parametrize("spoil", [Answer.become_web_page, Answer.become_noise])
@pytest.mark.upgraded
def test_an_unreadable_member_does_not_vanish_silently(lib, spoil):
    lib.relay.change = lambda answer: answer.status == 200 and spoil(answer)
    assert_error_or_warning(lib, lib.proxy(), 502)


# --- one bad entry harms only itself ---

@pytest.mark.costly
@formats(lambda kind: kind.has_index)
def test_a_bad_entry_of_upstream_harms_only_itself(lib):
    def spoil(answer):
        if lib.kind.name == "hexpm" and answer.body.startswith(b"\x1f\x8b"):  # the CRC must stay right
            answer.body = gzip.compress(gzip.decompress(answer.body).replace(b"1.1.0", b"../ ?"))
        else:
            answer.body = answer.body.replace(b"1.1.0", b"../ ?")

    lib.publish("1.1.0")
    path = offer_as_vendor(lib, bad_entry=True)
    if not path:
        lib.relay.change = spoil
    for repo in lib.proxy_and_group():
        if path:
            assert lib.kind.index(lib.admin, repo, lib.name).status == 200
            assert lib.admin.repo("GET", f"/{repo}/{path}").body == lib.data
        else:
            assert_serves(lib, repo)


@formats(lambda kind: kind.reads_uploads)
def test_an_upload_that_the_client_could_not_read_is_refused(lib, kind):
    whole = kind.archive(lib.admin, lib.package, "1.1.0").rstrip(b"\0")  # a tar ends with padding
    for data in (b"", WEB_PAGE, whole[:len(whole) // 2]):
        refused = kind.publish_file(lib.admin, lib.hosted, lib.package, "1.1.0", data)
        assert 400 <= refused.status < 500 and refused.body, (data[:20], refused)
    for repo in (lib.hosted, lib.group(lib.hosted)):
        assert kind.versions(lib.admin, repo, lib.package) == {"1.0.0"}


@formats()
def test_a_checksum_without_bytes_stores_nothing(lib, kind):
    """Artifactory's clients first send only a checksum."""
    for method, path, _, headers in kind.requests(lib.admin, lib.hosted, lib.package, "1.1.0"):
        headers = {**headers, "X-Checksum-Deploy": "true", "X-Checksum": "0" * 64}
        assert lib.admin.repo(method, path, b"", headers).status // 100 == 4, path
    assert kind.versions(lib.admin, lib.hosted, lib.package) == {"1.0.0"}


def with_member(archive, name, data=b""):
    """The zip or compressed tar with a further, last file beside its first one."""
    out = io.BytesIO(archive if archive.startswith(b"PK") else b"")
    if archive.startswith(b"PK"):
        with zipfile.ZipFile(out, "a") as z:
            z.writestr(re.sub("[^/]*$", name, z.namelist()[0], count=1), data)
        return out.getvalue()
    with tarfile.open(fileobj=io.BytesIO(archive)) as old, tarfile.open(fileobj=out, mode="w") as new:
        for member in old:
            new.addfile(member, old.extractfile(member))
        last = tarfile.TarInfo(re.sub("[^/]*$", name, old.getnames()[0], count=1))
        last.size = len(data)
        new.addfile(last, io.BytesIO(data))
    if archive.startswith(b"BZh"):
        return bz2.compress(out.getvalue(), 1)  # in blocks of 100 kB
    return gzip.compress(out.getvalue(), 1)


NOISE = random.Random(1).randbytes(250_000)


@pytest.mark.costly
@formats(lambda kind: kind.reads_uploads and kind.name != "docker")
def test_a_large_upload_that_is_cut_off_is_refused(lib, kind):
    """Its manifest is complete, and so is the first block that the server reads."""
    if kind.reads_names:
        whole = with_member(kind.archive(lib.admin, lib.package, "1.1.0"), "noise.bin", NOISE)
    else:
        whole = kind.examples.with_payload(lib.package, "1.1.0", NOISE)
    size = len(whole.rstrip(b"\0"))  # a tar ends with padding
    for cut in (size // 2, size // 1024 * 512, size * 9 // 10, size - 4):
        refused = kind.publish_file(lib.admin, lib.hosted, lib.package, "1.1.0", whole[:cut])
        assert refused.status in (400, 422), (cut, size, refused)
        assert b"cut off" in refused.body or b"truncated" in refused.body, (cut, size, refused)
    accepted = kind.publish_file(lib.admin, lib.hosted, lib.package, "1.1.0", whole)
    assert accepted.status < 300, accepted


@formats(lambda kind: kind.reads_names)
def test_an_archive_may_have_names_outside_ascii(lib, kind):
    data = with_member(kind.archive(lib.admin, lib.package, "1.1.0"), "größe-文.txt")
    accepted = kind.publish_file(lib.admin, lib.hosted, lib.package, "1.1.0", data)
    assert accepted.status < 300, accepted
    for repo in (lib.hosted, *lib.proxy_and_group()):
        assert lib.get(repo, "1.1.0").body == data, repo


@formats()
def test_a_proxy_does_not_pass_on_the_folders_of_upstream(lib):
    """Web servers answer the address of a folder with a page. Only download sites are meant to show it."""
    def change(answer):
        answer.status = 200
        answer.become_web_page()

    lib.relay.change = change
    for repo in lib.proxy_and_group(**({"site_urls": "ignore"} if lib.kind.name == "file" else {})):
        for folder in ("", "some/", "some/deeper/"):
            assert lib.admin.repo("GET", f"/{repo}/{folder}").body != WEB_PAGE, (repo, folder)


@formats()
def test_an_empty_repository_has_a_valid_index(place, kind):
    """Clients can use it before the first upload: its catalogs exist, and a package is simply not found."""
    hosted = place.repository(kind)
    proxy = place.proxy(kind, hosted)
    groups = [place.group(kind, *members) for members in ([hosted], [hosted, proxy])]
    for repo in (hosted, proxy, *groups):
        for path in kind.catalogs:
            got = place.admin.repo("GET", f"/{repo}/{path.format(hosted=hosted)}")
            assert got.status == 200, (repo, path, got)
        assert kind.versions(place.admin, repo, kind.proxied(hosted, kind.packages[0])) == set()
