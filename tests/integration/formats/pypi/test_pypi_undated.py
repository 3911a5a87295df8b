# SPDX-License-Identifier: Apache-2.0
"""A cooldown in front of an index in HTML, as pypiserver, nginx and PyTorch serve it."""

import re

from moving_names import zipped
from pantera import figure_of, wait_until

OLD, LATE, NEW = "lib-1.0-py3-none-any.whl", "lib-1.0.tar.gz", "lib-1.0.1-py3-none-any.whl"


def listed(bench, ages, attributes="", downloaded=None, faults=None):
    """An age of None stands for a file without Last-Modified."""
    bench.up.files["lib/"] = "".join(f'<a href="/f/{name}" {attributes}>x</a>' for name in ages).encode()
    bench.up.headers["lib/"] = {"Content-Type": "text/html"}
    for name, days in ages.items():
        bench.up.add(f"f/{name}", b"x", days or 0)
        if days is None:
            del bench.up.headers[f"f/{name}"]
    proxy = bench.proxy("pypi", cooldown={"duration": "P7D"})
    if downloaded:
        bench.up.files[f"f/{downloaded}"] = zipped("lib.py")
        bench.admin.get(f"/{proxy}/lib/1.0/{downloaded}")
        wait_until("the copy", lambda: not figure_of(bench.admin, "pantera_proxy_flights"))
        bench.up.faults = faults or {}
    page = bench.admin.get(f"/{proxy}/simple/lib/")
    return set(re.findall(r">(lib-[^<]*)</a>", page.body.decode()))


def test_each_file_of_a_version_has_its_own_date(bench):
    assert listed(bench, {OLD: 400, LATE: 1, NEW: 1}) == {OLD}
    assert listed(bench, {OLD: 1, LATE: 400, NEW: 1}) == {LATE}


def test_a_release_is_higher_than_its_candidate(bench):
    assert listed(bench, {"lib-1.0.1rc1.tar.gz": 30, NEW: 1}) == {"lib-1.0.1rc1.tar.gz"}
    assert listed(bench, {"lib-1.0.1.post1.tar.gz": 1, NEW: 30}) == {NEW}


def test_a_file_without_a_date_hides_only_itself(bench):
    assert listed(bench, {OLD: 400, NEW: None}) == {OLD}


def test_data_upload_time_saves_the_request(bench):
    assert listed(bench, {OLD: 1}, 'data-upload-time="2020-01-02T03:04:05.678Z"') == {OLD}
    assert not bench.asked(".whl")
    assert listed(bench, {OLD: 400, NEW: 1}, 'data-upload-time="soon"') == {OLD}


def test_a_long_history_needs_few_requests(bench):
    names = {f"lib-1.{minor}.{patch}.tar.gz" for minor in range(30) for patch in range(3)}
    assert listed(bench, dict.fromkeys(names, 400)) == names
    assert len(bench.asked(".tar.gz")) == 16
    assert listed(bench, dict.fromkeys(names, 1)) == set()


def test_a_download_hides_no_other_file_of_its_version(bench):
    other = "lib-1.0-cp312-cp312-win_amd64.whl"
    ages = {OLD: 400, other: 400, LATE: 1}
    assert listed(bench, ages, downloaded=OLD) == {OLD, other}
    assert OLD in listed(bench, ages, downloaded=OLD, faults={f"f/{other}": bench.up.status(409)})
