# SPDX-License-Identifier: Apache-2.0
"""HEAD, ranges, broken fetches and full volumes, with files that a proxy has not stored yet."""
import hashlib
import http.client
import itertools
import os
import select

import pytest

from disks import SmallDisks
from large_files import MIB, Download, LargeFile
from pantera import Node, wait_until
from proxies import put_proxy
from upstream import Upstream

DATA, OTHER = os.urandom(4 * MIB), os.urandom(4 * MIB)
ETAG = f'"{hashlib.sha256(DATA).hexdigest()}"'
NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("large"))).start()
    yield node.admin()
    assert node.stop() == 0


@pytest.fixture
def up():
    upstream = Upstream()
    yield upstream
    upstream.close()


def offer(admin, up, data=DATA, **options):
    name = f"mirror{next(NUMBERS)}"
    put_proxy(admin, name, up.url)
    up.faults["x"] = LargeFile(data, **options)
    return up.faults["x"], f"/{name}/x"


def test_head_has_the_headers_and_fetches_nothing(admin, up):
    file, path = offer(admin, up, digest=True)
    assert admin.node.client(token="wrong").repo("HEAD", path).status == 401 and not up.log
    cold = admin.repo("HEAD", path)
    assert admin.repo("HEAD", path, headers={"If-None-Match": ETAG}).status == 304
    assert not file.starts
    admin.get(path)
    warm = admin.repo("HEAD", path)
    for name in ("Content-Length", "Content-Type", "ETag", "Last-Modified", "Accept-Ranges",
                 "X-Checksum-Sha256"):
        assert cold.headers[name] == warm.headers[name] is not None, name


@pytest.mark.parametrize("status", [403, 404, 405, 500])
def test_head_works_if_upstream_refuses_it(admin, up, status):
    file, path = offer(admin, up, limit=0)
    file.head_status = status
    assert admin.repo("HEAD", path).headers["Content-Length"] == str(len(DATA))
    file.allow()
    assert admin.get(path).body == DATA and file.starts == [0, 0]


def test_head_and_ranges_work_without_a_length(admin, up):
    for method, headers, length in (("HEAD", {}, len(DATA)), ("GET", {"Range": "bytes=-7"}, 7)):
        file, path = offer(admin, up)
        file.names_length = False
        assert admin.repo(method, path, headers=headers).headers["Content-Length"] == str(length)


def test_head_obeys_the_policy(make_node, up):
    admin, data = make_node().admin(), os.urandom(MIB)
    file, path = offer(admin, up, data, digest=True)
    admin.must("POST", "/blocks", {"digest": f"sha256:{hashlib.sha256(data).hexdigest()}", "reason": "x"})
    assert admin.repo("HEAD", path).status == 403 and not file.starts


def test_head_remembers_a_missing_file(admin, up):
    _, path = offer(admin, up)
    assert [admin.repo("HEAD", path + "y").status for _ in range(3)] == [404] * 3 and up.count() == 2


def test_ranges_are_served_while_the_file_arrives(admin, up):
    file, path = offer(admin, up, limit=2 * MIB)
    part = admin.repo("GET", path, headers={"Range": "bytes=10-19"})
    assert (part.status, part.body) == (206, DATA[10:20])
    assert part.headers["Content-Range"] == f"bytes 10-19/{len(DATA)}"
    beyond = admin.repo("GET", path, headers={"Range": f"bytes={len(DATA)}-"})
    assert (beyond.status, beyond.headers["Content-Range"]) == (416, f"bytes */{len(DATA)}")
    opened = Download(admin, path, {"Range": "bytes=5-"}).read(MIB)
    suffix = Download(admin, path, {"Range": f"bytes=-{3 * MIB}"}).read(1000)
    last = Download(admin, path, {"Range": "bytes=-1"})
    several = Download(admin, path, {"Range": "bytes=0-99,200-299"})
    file.allow()
    assert [d.finish() for d in (opened, suffix, last)] == [DATA[5:], DATA[MIB:], DATA[-1:]]
    assert DATA[200:300] in several.finish() and several.response.status == 206
    assert file.starts == [0]


def test_conditions_are_judged_while_the_file_arrives(admin, up):
    file, path = offer(admin, up, limit=2 * MIB, digest=True)
    firsts = {ETAG: 5, file.headers["Last-Modified"]: 5, '"other"': 0, "Fri, 03 Jan 2020 00:00:00 GMT": 0}
    downloads = [Download(admin, path, {"Range": "bytes=5-", "If-Range": v}).read(1000) for v in firsts]
    assert admin.repo("GET", path, headers={"If-Match": '"other"'}).status == 412
    assert admin.repo("GET", path, headers={"If-None-Match": ETAG}).status == 304
    file.allow()
    assert [d.finish() for d in downloads] == [DATA[first:] for first in firsts.values()]


def test_nobody_completes_wrong_bytes(admin, up):
    file, path = offer(admin, up, limit=2 * MIB, digest=True)
    file.data = OTHER
    downloads = [Download(admin, path, {"Range": f"bytes={r}"}).read(1) for r in ("0-99", "0-", "9-999999")]
    file.allow()
    for download in downloads:
        with pytest.raises(http.client.IncompleteRead):
            download.finish()
    file.data = DATA
    for begins_again in ({"User-Agent": "hf_hub/2.8"}, {"If-Range": ETAG}):
        rest = admin.repo("GET", path, headers={"Range": f"bytes={MIB}-"} | begins_again)
        assert (rest.status, rest.body) == (200, DATA)
    for rest in (f"{MIB}-", f"{MIB}-{2 * MIB}", f"{len(DATA)}-"):
        assert admin.repo("GET", path, headers={"Range": f"bytes={rest}"}).status == 409


def break_download(admin, up, remotes, fault):
    """The first remote fails after the download has begun. Afterwards, its answers pause in the middle."""
    name = f"mirror{next(NUMBERS)}"
    put_proxy(admin, name, *[up.url, f"{up.url}/second"][:remotes])
    up.files["second/x"] = DATA
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB, digest=True)
    file.data = OTHER if fault == "corrupt" else DATA
    broken = Download(admin, f"/{name}/x").read(MIB)
    if fault == "corrupt":
        file.allow()
    else:
        up.faults["x"] = up.status(404)
        file.cut()
    with pytest.raises(http.client.IncompleteRead):
        broken.finish()
    up.faults["x"] = file
    file.allow(2 * MIB)
    return file, f"/{name}/x"


@pytest.mark.parametrize("recovers", [False, True])
def test_the_next_remote_can_answer_after_a_corrupt_download(admin, up, recovers):
    file, path = break_download(admin, up, 2, "corrupt")
    file.data = DATA if recovers else OTHER
    retry = Download(admin, path)
    wait_until("the second fetch", lambda: len(file.starts) == 2)
    assert not select.select([retry.connection.sock], [], [], 0.5)[0], "unverified bytes were sent"
    file.allow()
    assert retry.finish() == DATA
    assert up.count("second/x") == (0 if recovers else 1)


def test_a_fetch_that_is_held_back_resumes_like_any_other(admin, up):
    file, path = break_download(admin, up, 2, "corrupt")
    file.data = DATA
    file.allow()

    def break_early(request):
        up.faults["x"] = file
        request.send_response(200)
        for name, value in {**file.headers, "Content-Length": len(DATA), "Connection": "close"}.items():
            request.send_header(name, value)
        request.end_headers()
        request.wfile.write(DATA[:MIB // 2])

    up.faults["x"] = break_early
    assert admin.get(path).body == DATA and not up.count("second/x")


@pytest.mark.parametrize("remotes, fault", [(1, "corrupt"), (2, "cut")])
def test_other_broken_downloads_begin_again_at_once(admin, up, remotes, fault):
    file, path = break_download(admin, up, remotes, fault)
    file.data = DATA
    retry = Download(admin, path).read(MIB)
    file.allow()
    assert retry.finish() == DATA


@pytest.mark.parametrize("sent, status", [(DATA, 206), (OTHER, 409)], ids=["same", "other"])
def test_a_fetch_that_was_given_up_is_resumed_only_with_the_same_file(make_node, up, sent, status):
    """The rest comes after a restart, and from another member of the group."""
    node = make_node()
    admin = node.admin()
    file, path = offer(admin, up, sent, limit=2 * MIB)
    put_proxy(admin, "second", f"{up.url}/second")
    up.files["second/x"] = DATA
    group = {"type": "file-group", "members": [path.split("/")[1], "second"]}
    admin.must("PUT", "/repositories/all", {"repo": group})
    download = Download(admin, "/all/x").read(MIB)
    up.faults["x"] = up.status(404)
    file.cut()
    with pytest.raises(http.client.IncompleteRead):
        download.finish()
    node.kill()
    admin = node.start().admin()
    for _ in ("cold", "stored"):
        rest = admin.repo("GET", "/all/x", headers={"Range": f"bytes={MIB}-"})
        assert (rest.status, rest.body == DATA[MIB:]) == (status, sent == DATA)


def test_a_node_that_stops_notes_what_it_has_sent(make_node, up):
    node = make_node()
    _, path = offer(node.admin(), up, OTHER, limit=2 * MIB)
    download = Download(node.admin(), path).read(MIB)
    download.response.close()
    download.connection.close()
    assert node.stop() == 0
    up.faults["x"] = LargeFile(DATA)
    assert node.start().admin().repo("GET", path, headers={"Range": f"bytes={MIB}-"}).status == 409


def use_date(file):
    file.headers["ETag"] = 'W/"weak"'


def use_digest(file):
    file.headers = {"X-Checksum-Sha256": ETAG.strip('"')}


HABITS = {  # Each has a change of the upstream, and says whether a range can then be used.
    "etag": (lambda file: None, True),
    "date": (use_date, True),
    "digest": (use_digest, True),
    "no length": (lambda file: setattr(file, "names_length", False), True),
    "short ranges": (lambda file: setattr(file, "range_most", MIB // 2), True),
    "no validator": (lambda file: file.headers.clear(), False),
    "no ranges": (lambda file: setattr(file, "takes_ranges", False), False),
}


@pytest.mark.parametrize("habit", HABITS)
def test_a_broken_fetch_continues(admin, up, habit):
    (file, path), (change, uses_range) = offer(admin, up, limit=2 * MIB), HABITS[habit]
    change(file)
    download = Download(admin, path).read(MIB)
    file.cut()
    assert download.finish() == DATA and admin.get(path).body == DATA
    assert (file.starts[1] > 0) == uses_range


def test_many_breaks_each_follow_a_new_redirect(admin, up):
    step = len(DATA) // 8
    file, path = offer(admin, up, limit=step)
    up.faults = {"x": up.redirect("/signed0"), "signed0": file}
    download = Download(admin, path).read(step // 2)
    for n in range(1, 8):
        up.faults = {"x": up.redirect(f"/signed{n}"), f"signed{n}": file}
        file.cut((n + 1) * step)
        download.read(step)
    assert download.finish() == DATA and len(file.starts) == 8


@pytest.mark.parametrize("change", ["etag", "ignored condition", "same etag", "length"])
def test_parts_of_two_files_are_never_joined(admin, up, change):
    file, path = offer(admin, up, limit=2 * MIB)
    download = Download(admin, path).read(MIB)
    file.data = {"same etag": OTHER, "length": DATA + b"x"}.get(change, OTHER[:100] + DATA[100:])
    file.takes_if_range = change != "ignored condition"
    if change in ("etag", "ignored condition"):
        file.headers["ETag"] = '"second"'
    file.cut()
    with pytest.raises(http.client.IncompleteRead):
        download.finish()
    assert admin.get(path).body == file.data


@pytest.mark.parametrize("status, requests",
                         [(200, 3), (404, 2), pytest.param(500, 6, marks=pytest.mark.long)])
def test_attempts_are_bounded(admin, up, status, requests):
    file, path = offer(admin, up, limit=2 * MIB)
    download = Download(admin, path).read(MIB)
    up.faults["x"] = up.cut(DATA, MIB) if status == 200 else up.status(status)
    file.cut()
    with pytest.raises(http.client.IncompleteRead):
        download.finish()
    assert up.count("x") == requests


@pytest.mark.long
def test_a_stalled_fetch_keeps_its_client_and_continues(make_node, up):
    admin = make_node().admin()
    admin.must("PUT", "/settings/http_client", {"idle_timeout": "5s"})
    file, path = offer(admin, up, limit=2 * MIB)
    download = Download(admin, path).read(2 * MIB - 2048)
    assert len(download.response.peek()) < 2048, "the reserve comes byte by byte"
    wait_until("the second request", lambda: len(file.starts) > 1, 30)
    file.allow()
    assert download.finish() == DATA and file.starts[1] > MIB


def test_the_limit_names_its_key(make_node, up):
    admin = make_node(env={"PANTERA_HTTP_CLIENT_MAX_DOWNLOAD": "2MiB"}).admin()
    _, path = offer(admin, up)
    assert admin.repo("HEAD", path).status == 502
    assert b"max_download" in admin.get(path, 502).body


@pytest.mark.long
def test_a_scratch_file_never_fills_its_volume(make_node, up, tmp_path):
    disks, data = SmallDisks(tmp_path), DATA * 6
    try:
        node = make_node({"cache": {"path": disks.mount(16)}})
        admin = node.admin()
        file, path = offer(admin, up, data, limit=20 * MIB)
        download = Download(admin, path)
        wait_until("the warning", lambda: "no space for a temporary copy" in node.tail())
        file.allow()
        assert download.finish() == data
        file, path = offer(admin, up, data)
        file.names_length = False
        refused = admin.repo("HEAD", path)
        assert refused.status == 507 and "cannot write the temporary file" not in node.tail()
    finally:
        disks.unmount()


def test_a_file_may_be_larger_than_the_cache(make_node, up, s3, s3_prefix):
    admin = make_node({"storage": s3.storage(s3_prefix), "cache": {"bytes": "1MiB"}}).admin()
    file, path = offer(admin, up, limit=2 * MIB)
    download = Download(admin, path).read(MIB)
    file.allow()
    assert download.finish() == DATA and admin.get(path).body == DATA and file.starts == [0]
