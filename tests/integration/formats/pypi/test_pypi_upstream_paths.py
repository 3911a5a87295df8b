# SPDX-License-Identifier: Apache-2.0
"""A proxy keeps an upstream's paths and unknown keys, so that uv's lock files can keep their public URLs."""
import datetime
import hashlib
import json
import pathlib
from urllib.parse import urljoin

import pytest

from format_bench import WEEK
from pantera import PASSWORD, USER
from pydist import Tools, metadata, sdist, wheel
from pypi_kit import JSON, page

OLD = "2020-01-01T00:00:00Z"
PROJECT = """\
[project]
name = "app"
version = "1"
requires-python = ">=3.8"
dependencies = ["lib"]

[[tool.uv.index]]
name = "public"
url = "{upstream}/simple/"
artifact-base-url = "{upstream}/packages/"
default = true
"""
PROXY_INDEX = """\
[[proxy-index]]
proxy-for = "public"
url = "{group}/simple/"
artifact-base-url = "{group}/packages/"
"""


def offer(bench, project, files, **keys):
    """`files` maps a path below the upstream to its bytes and further keys of its entry."""
    entries = []
    for path, (body, more) in files.items():
        bench.up.files[path] = body
        entries.append({"filename": path.rpartition("/")[2], "url": f"{bench.up.url}/{path}",
                        "hashes": {"sha256": hashlib.sha256(body).hexdigest()}, **more})
    bench.offer(f"simple/{project}/", {"meta": {"api-version": "1.0"}, "files": entries, **keys})
    bench.up.headers[f"simple/{project}/"] = {"Content-Type": JSON}


def group_of(bench):
    proxy = bench.proxy("pypi", "/simple/", cooldown=WEEK)
    return bench.repository("pypi-group", members=[bench.repository("pypi"), proxy])


def wheel_bytes(folder, version):
    return pathlib.Path(wheel(folder, "lib", version)).read_bytes()


def lib(bench, folder):
    """Version 1.0 is old enough, and 2.0 is in cooldown."""
    today = datetime.datetime.now(datetime.UTC).isoformat()
    offer(bench, "lib", {
        f"packages/ab/cd/{version}f/lib-{version}-py3-none-any.whl":
            (wheel_bytes(folder, version), {"upload-time": released})
        for version, released in (("1.0", OLD), ("2.0", today))})


@pytest.mark.parametrize(("project", "path", "link"), [
    ("lib", "packages/ab/cd/ef/lib-1.0.tar.gz", "packages/ab/cd/ef/lib-1.0.tar.gz"),
    ("lib", "mirror/secret/packages/packages/ab/lib-1.0.tar.gz", "packages/ab/lib-1.0.tar.gz"),
    ("py-3to2", "packages/Py_3to2-1.0rc1.tar.gz", "packages/Py_3to2-1.0rc1.tar.gz"),
    ("packages", "packages/1.0/packages-1.0.tar.gz", "packages/1.0/packages-1.0.tar.gz"),
    ("lib", "packages/lib/1.0+cpu/lib-1.0.tar.gz", "packages/lib/1.0+cpu/lib-1.0.tar.gz"),
    ("lib", "secret/python/lib-1.0.tar.gz", "lib/1.0/lib-1.0.tar.gz"),
    ("lib-1", "packages/ab/lib-1-2.tar.gz", "lib-1/2/lib-1-2.tar.gz"),  # could be lib 1.post2
    ("lib", "packages/ab/lib-1.0-py2.7.egg", "lib/1.0/lib-1.0-py2.7.egg"),
])
def test_a_link_keeps_the_path_below_packages_and_nothing_before_it(bench, tmp_path, project, path, link):
    body = pathlib.Path((wheel if path.endswith(".egg") else sdist)(tmp_path, project, "1.0")).read_bytes()
    offer(bench, project, {path: (body, {"upload-time": OLD})})
    group = group_of(bench)
    url = page(bench.admin, group, project)["files"][0]["url"]
    assert urljoin(f"/{group}/simple/{project}/", url) == f"/{group}/{link}"
    assert bench.admin.get(f"/{group}/{link}").body == body


def test_the_policy_applies_under_any_folders(bench, tmp_path):
    lib(bench, tmp_path)
    group = group_of(bench)
    for folders in ("packages/ab/cd/2.0f", "packages/ab/cd/1.0f", "packages", "lib/2.0"):
        bench.admin.get(f"/{group}/{folders}/lib-2.0-py3-none-any.whl", 403)
    for folders in ("packages/ab/cd/1.0f", "lib/1.0"):
        body = bench.admin.get(f"/{group}/{folders}/lib-1.0-py3-none-any.whl").body
        assert body == wheel_bytes(tmp_path, "1.0")
    assert len(bench.asked(".whl")) == 1
    bench.admin.get(f"/{group}/packages/ab/lib-3.0-py3-none-any.whl", 404)


def test_metadata_is_beside_the_file(bench, tmp_path):
    path, text = "packages/ab/lib-1.0-py3-none-any.whl", metadata("lib", "1.0").encode()
    offer(bench, "lib", {path: (wheel_bytes(tmp_path, "1.0"), {"upload-time": OLD, "core-metadata": True})})
    bench.up.files[f"{path}.metadata"] = text
    assert bench.admin.get(f"/{group_of(bench)}/{path}.metadata").body == text


def test_unknown_keys_are_passed_on_unless_they_could_bypass_the_policy(bench):
    more = {"upload-time": OLD, "variant": {"gpu": ["é"]}, "provenance": "https://elsewhere.example/p",
            "mirrors": ["https://token@elsewhere.example/lib"], "yanked": True}
    offer(bench, "lib", {"lib-1.0.tar.gz": (b"", more)}, funding=[1], **{"files-v2": [{"url": "young"}]})
    text = bench.up.files["simple/lib/"]
    text = text.replace(b'"yanked"', b'"y\\u0061nked"')
    bench.up.files["simple/lib/"] = text.replace(b'"filename"', b'"\\u0075rl": "elsewhere", "filename"')
    listed = page(bench.admin, group_of(bench), "lib")
    assert (listed["funding"], listed["files"][0]["variant"]) == ([1], more["variant"])
    assert listed["files"][0]["yanked"] is True
    assert "elsewhere" not in json.dumps(listed) and "files-v2" not in listed


def test_a_date_that_the_cooldown_has_looked_up_is_listed(bench, tmp_path):
    path = "packages/lib-1.0-py3-none-any.whl"
    offer(bench, "lib", {path: (wheel_bytes(tmp_path, "1.0"), {})})
    bench.up.headers[path] = {"Last-Modified": "Mon, 15 Jun 2020 12:00:00 GMT"}
    group = group_of(bench)
    assert page(bench.admin, group, "lib")["files"][0]["upload-time"].startswith("2020-06-15T")
    tools = Tools(tmp_path)
    index = f"http://{USER}:{PASSWORD}@127.0.0.1:{bench.node.port}/{group}/simple/"
    tools.uv("site", index, "--exclude-newer=2021-01-01", "lib")
    assert tools.installed("site") == {"lib": "1.0"}


def test_a_lock_file_keeps_the_upstreams_urls_and_installs_through_pantera(bench, tmp_path):
    lib(bench, tmp_path)
    tools, group = Tools(tmp_path), f"http://127.0.0.1:{bench.node.port}/{group_of(bench)}"
    del tools.env["UV_NO_CONFIG"]
    project, settings = tmp_path / "app", tmp_path / ".config/uv/uv.toml"
    project.mkdir()
    settings.parent.mkdir(parents=True)
    (project / "pyproject.toml").write_text(PROJECT.format(upstream=bench.up.url))
    (tmp_path / ".netrc").write_text(f"machine 127.0.0.1 login {USER} password {PASSWORD}\n")

    def uv(*words, status=0):
        return tools.run("uv", *words, "--no-cache", cwd=project, status=status)

    uv("lock")  # without Pantera, so it takes the version that is in cooldown
    settings.write_text(PROXY_INDEX.format(group=group))
    assert "403" in uv("sync", "--frozen", status=1)

    (project / "uv.lock").unlink()
    uv("lock")
    lock = (project / "uv.lock").read_text()
    assert f"{bench.up.url}/packages/ab/cd/1.0f/lib-1.0-py3-none-any.whl" in lock and group not in lock
    uv("sync", "--frozen")
    bench.up.log.clear()
    uv("sync", "--frozen", "--reinstall")
    assert not bench.asked(".whl")

    settings.unlink()
    uv("sync", "--frozen", "--reinstall")  # for a colleague without Pantera
    assert bench.asked(".whl")
