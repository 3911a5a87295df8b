# SPDX-License-Identifier: Apache-2.0
"""Channels, with py-rattler as their client: the code that pixi consists of. It reads shards if there are
any, and repodata.json otherwise."""
import hashlib
import json
import subprocess
import time

import pytest

from condas import package, records, zstd
from pantera import PASSWORD, ROOT, USER, import_file
from pypi_kit import form
from upstream import Upstream
from conda_kit import install


def put_repo(client, name="conda", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"conda{suffix}", **keys}})


def proxy_of(client, name, url, **keys):
    put_repo(client, name, "-proxy", cache={"metadata": {"ttl": "0s"}, "negative": {"enabled": False}},
             remotes=[{"url": url, "username": USER, "password": PASSWORD}], **keys)


def put(client, name, version, status=201, repo="conda", subdir="noarch", **more):
    data = package(name, version, subdir=subdir, **more)
    suffix = more.get("suffix", ".tar.bz2")
    answer = client.repo("PUT", f"/{repo}/{subdir}/{name}-{version}-0{suffix}", data)
    assert answer.status == status, answer
    return data


@pytest.mark.parametrize("suffix", [".conda", pytest.param(".tar.bz2", marks=pytest.mark.long)])
def test_a_client_installs_what_was_published(make_site, tmp_path, suffix):
    """From the hosted channel, through a proxy and a group, with a dependency in another subdir."""
    site = make_site()
    client = site.client()
    put_repo(client)
    proxy_of(client, "mirror", f"http://127.0.0.1:{site.port}/conda")
    put_repo(client, "all", "-group", members=["mirror"])
    put(client, "demo-lib", "1.0", suffix=suffix)
    put(client, "demo-app", "2.0", subdir="linux-64", suffix=suffix, depends=["demo-lib >=1"])
    by_saving = site.log().count("repodata.json")  # saving a proxy tests its password
    for number, repo in enumerate(("conda", "mirror", "all")):
        env = install(tmp_path / str(number), site, repo, "demo-app")
        assert (env / "share/demo-app/text").exists() and (env / "share/demo-lib/text").exists()
    log = site.log()
    assert "msgpack.zst" in log and log.count("repodata.json") == by_saving
    put(client, "demo-lib", "1.0", 409, suffix=suffix, depends=["other"])
    assert client.repo("DELETE", f"/conda/noarch/demo-lib-1.0-0{suffix}").status == 204
    with pytest.raises(AssertionError, match="demo-lib >=1, for which no candidates"):
        install(tmp_path / "deleted", site, "all", "demo-app")
    with pytest.raises(AssertionError, match="403 no permission to read"):
        install(tmp_path / "stranger", site, "conda", "demo-app", *site.stranger("conda", "write"))


def test_records_are_complete(make_node):
    """Everything that the package says about itself, in all forms of the index."""
    client = make_node().client()
    put_repo(client)
    assert records(client, "conda") == {}  # a channel exists before its first package
    old = put(client, "demo", "1.0", constrains=["x <2"], unknown={"a": [1, 2.5, None, True]})
    new = put(client, "demo", "1.0", suffix=".conda")
    found = records(client, "conda")
    record = found["demo-1.0-0.tar.bz2"]
    assert record["sha256"] == hashlib.sha256(old).hexdigest() and record["size"] == len(old)
    assert record["md5"] == hashlib.md5(old).hexdigest() and record["indexed_timestamp"] > 1.7e12
    assert record["unknown"] == {"a": [1, 2.5, None, True]} and record["constrains"] == ["x <2"]
    assert found["demo-1.0-0.conda"]["sha256"] == hashlib.sha256(new).hexdigest()
    for file in ("repodata.json.zst", "current_repodata.json"):
        assert records(client, "conda", file=file) == found
    assert client.repo("HEAD", "/conda/noarch/repodata.json.bz2").status == 404


@pytest.mark.long
def test_repodata_is_that_of_conda_index(make_node, tmp_path):
    """Field by field, apart from the date of the upload, which only we have."""
    client = make_node().client()
    put_repo(client)
    (tmp_path / "noarch").mkdir()
    more = {"depends": ["a >=1", "b"], "constrains": ["c <2"], "track_features": "x y", "arch": None,
            "platform": "linux", "build_number": 3, "unknown": {"a": [1, 2.5, None, "\u00fc"]}}
    for name, suffix, fields in (("one", ".conda", more), ("two", ".tar.bz2", more), ("three", ".conda", {})):
        data = put(client, name, "1.0", suffix=suffix, **fields)
        (tmp_path / f"noarch/{name}-1.0-0{suffix}").write_bytes(data)
    install_it = [f"{ROOT}/scripts/conda-install", "conda-index", "conda-index=0.13"]
    python = subprocess.check_output(install_it, text=True).strip() + "/python"
    subprocess.run([python, "-m", "conda_index", tmp_path], check=True, capture_output=True)
    theirs = json.loads((tmp_path / "noarch/repodata.json").read_bytes())
    ours = records(client, "conda")
    for record in ours.values():
        assert record.pop("indexed_timestamp")
    assert ours == {**theirs["packages"], **theirs["packages.conda"]} and len(ours) == 3


def test_uploads_are_checked(make_node):
    """Other bytes for the same file are a conflict; the name and the folder must fit the package."""
    client = make_node().client()
    put_repo(client)
    data = put(client, "demo", "1.0")
    put(client, "demo", "1.0")
    put(client, "demo", "1.0", 409, content="other")
    for path in ("noarch/demo-1.1-0.tar.bz2", "linux-64/demo-1.0-0.tar.bz2", "noarch/demo.tar.bz2",
                 "noarch/demo-1.0-0.conda"):
        assert client.repo("PUT", f"/conda/{path}", data).status == 400, path
    assert client.repo("PUT", "/conda/noarch/demo-1.0-0.conda", b"no package").status == 400
    assert list(records(client, "conda")) == ["demo-1.0-0.tar.bz2"]


def test_uploads_of_other_servers_clients(make_node):
    """rattler-build and pixi can send packages as to quetz, and as to prefix.dev."""
    node = make_node()
    client = node.client()
    put_repo(client)
    token = client.must("POST", "/auth/token/generate", {"label": "x"})["token"]
    answer = node.client(token="none").request(
        node.port, "POST", "/conda/api/channels/any/upload/demo-1.0-0.tar.bz2?force=false",
        package("demo", "1.0"), {"X-API-Key": token, "Authorization": ""})
    assert answer.status == 201, answer
    body, headers = form({}, package("demo", "2.0"), "demo-2.0-0.tar.bz2")
    answer = client.repo("POST", "/conda/api/v1/upload/any", body, headers)
    assert answer.status == 201, answer
    assert {r["version"] for r in records(client, "conda").values()} == {"1.0", "2.0"}


def shards(client, repo="conda", subdir="noarch"):
    """The list of shards, packed and unpacked."""
    r = client.repo("GET", f"/{repo}/{subdir}/repodata_shards.msgpack.zst")
    assert r.status == 200, r
    return zstd(r.body, "-d")


def digest_of(listed, name):
    at = listed.index(bytes([0xa0 | len(name)]) + name.encode() + b"\xc4\x20") + len(name) + 3
    return listed[at:at + 32].hex()


def test_a_change_leaves_other_shards(make_node):
    """Clients with an older list can finish, and fetch again only what has changed."""
    client = make_node().client()
    put_repo(client)
    put(client, "one", "1")
    put(client, "two", "1")
    before = shards(client)
    put(client, "one", "2")
    after = shards(client)
    assert digest_of(before, "two") == digest_of(after, "two")
    assert digest_of(before, "one") != digest_of(after, "one")
    for listed in (before, after):
        digest = digest_of(listed, "one")
        shard = client.repo("GET", f"/conda/noarch/shards/{digest}.msgpack.zst")
        assert shard.status == 200 and hashlib.sha256(shard.body).hexdigest() == digest
        assert "immutable" in shard.headers["Cache-Control"]
    client.must("DELETE", "/repositories/conda/packages", {"path": "one"})
    assert b"one" not in shards(client) and b"two" in shards(client)


def test_a_group_never_mixes_channels(make_node):
    """All records of a package are those of the first member that has it, in both kinds of index."""
    node, up = make_node(), Upstream()
    client = node.client()
    record = {"name": "x", "version": "9", "build": "0", "build_number": 0, "depends": [], "subdir": "noarch"}
    try:
        up.files["noarch/repodata.json"] = json.dumps({
            "info": {"subdir": "noarch"}, "packages": {"ours-9-0.tar.bz2": {**record, "name": "ours"}},
            "packages.conda": {"theirs-9-0.conda": {**record, "name": "theirs"}}}).encode()
        put_repo(client)
        put(client, "ours", "1")
        proxy_of(client, "mirror", up.url)
        put_repo(client, "all", "-group", members=["mirror", "conda"])
        assert sorted(records(client, "all")) == ["ours-1-0.tar.bz2", "theirs-9-0.conda"]
        assert client.repo("GET", "/mirror/noarch/repodata_shards.msgpack.zst").status == 404
    finally:
        up.close()


@pytest.mark.parametrize("group", [False, True])
def test_a_client_installs_an_older_version_during_a_cooldown(make_node, tmp_path, group):
    """Young versions are not in the index of the proxy, nor in that of its group."""
    node, up = make_node(), Upstream()
    client = node.client()
    try:
        found = {}
        for version, days in ("1.0", 30), ("2.0", 1):
            file, data = f"demo-{version}-0.conda", package("demo", version, version, suffix=".conda")
            digest = hashlib.sha256(data).hexdigest()
            up.add(f"noarch/{file}", data, days)
            found[file] = {"name": "demo", "version": version, "build": "0", "build_number": 0, "depends": [],
                           "subdir": "noarch", "noarch": "generic", "sha256": digest,
                           "size": len(data), "timestamp": int(time.time() - days * 86400) * 1000}
        up.add("noarch/repodata.json", json.dumps({"info": {"subdir": "noarch"}, "packages": {},
                                                   "packages.conda": found}).encode())
        proxy_of(client, "mirror", up.url, cooldown={"duration": "P7D"})
        put_repo(client, "all", "-group", members=["mirror"])
        env = install(tmp_path / "x", node, "all" if group else "mirror", "demo")
        assert (env / "share/demo/text").read_text() == "1.0"
        assert client.repo("GET", "/mirror/noarch/demo-2.0-0.conda").status == 403
    finally:
        up.close()


def test_imported_packages_are_listed(make_node):
    """With the date that the other registry had."""
    client = make_node().client()
    put_repo(client)
    data = package("demo", "1.0", suffix=".conda")
    import_file(client, "conda", "conda/noarch/demo-1.0-0.conda", data, 1600000000000)
    assert records(client, "conda")["demo-1.0-0.conda"]["indexed_timestamp"] == 1600000000000
