# SPDX-License-Identifier: Apache-2.0
"""A token in the path of a remote or a feed reaches its upstream, but no stored index, client or export."""
import gzip
import hashlib
import json
import random
import re
import string
from contextlib import closing
from pathlib import Path

import pytest

from command_line import admin_cli
from upstream import Upstream

TOKEN, OTHER_TOKEN = "Zk3vQ9xT2mLp7RwB", "9f86d081884c7d659a2feaa0c55ad015"
TARBALL = b"tarball"


@pytest.fixture(name="up")
def _up():
    with closing(Upstream()) as up:
        yield up


@pytest.fixture(name="admin")
def _admin(make_node, up):
    admin = make_node().admin()
    repo = {"type": "npm-proxy", "storage": "default", "remotes": [{"url": f"{up.url}/{TOKEN}"}],
            "cache": {"metadata": {"ttl": "0s"}}}
    admin.must("PUT", "/repositories/vendor", {"repo": repo})
    return admin


def packument(name, link):
    dist = {"tarball": link, "shasum": hashlib.sha1(TARBALL).hexdigest()}
    version = {"name": name, "version": "1.0.0", "dist": dist, "homepage": link}
    document = {"name": name, "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": version}}
    return json.dumps(document).encode()


def in_small_chunks(data):
    def send(handler):
        handler.send_response(200)
        handler.send_header("Transfer-Encoding", "chunked")
        handler.end_headers()
        for at in range(0, len(data), 5):
            handler.wfile.write(b"%x\r\n%s\r\n" % (len(data[at:at + 5]), data[at:at + 5]))
        handler.wfile.write(b"0\r\n\r\n")
    return send


def stored_bytes(node):
    return b"".join(path.read_bytes() for path in Path(node.data).rglob("*") if path.is_file())


def test_each_kind_of_link_is_followed_but_not_stored(admin, up):
    with closing(Upstream("127.0.0.2")) as cdn:
        links = {"plain": f"{up.url}/{TOKEN}/a.tgz", "rooted": f"/{TOKEN}/a.tgz", "relative": "a.tgz",
                 "elsewhere": f"{cdn.url}/{TOKEN}/a.tgz", "query": f"{cdn.url}/a.tgz?auth={TOKEN}"}
        up.files[f"{TOKEN}/a.tgz"] = cdn.files[f"{TOKEN}/a.tgz"] = cdn.files[f"a.tgz?auth={TOKEN}"] = TARBALL
        for kind, link in links.items():
            up.files[f"{TOKEN}/{kind}"] = packument(kind, link)
            up.files[f"{TOKEN}/{kind}-escaped"] = packument(f"{kind}-escaped", link).replace(b"/", b"\\/")
            up.faults[f"{TOKEN}/{kind}-chunked"] = in_small_chunks(packument(f"{kind}-chunked", link))
            for name in kind, f"{kind}-escaped", f"{kind}-chunked":
                assert TOKEN.encode() not in admin.get(f"/vendor/{name}").body
                assert admin.get(f"/vendor/{name}/-/{name}-1.0.0.tgz").body == TARBALL
    admin.node.stop()
    assert TOKEN.encode() not in stored_bytes(admin.node)


def test_an_index_is_verified_and_revalidated_as_upstream_sent_it(admin, up):
    for name in "good", "bad":
        up.files[f"{TOKEN}/{name}"] = packument(name, f"{up.url}/{TOKEN}/a.tgz")
        up.headers[f"{TOKEN}/{name}"] = {
            "X-Checksum-Sha256": hashlib.sha256(up.files[f"{TOKEN}/good"]).hexdigest()}
    assert admin.repo("GET", "/vendor/bad").status == 502
    first = admin.get("/vendor/good").body
    assert admin.get("/vendor/good").body == first and "If-None-Match" in up.log[-1][2]
    up.every = up.status(503)
    assert admin.get("/vendor/good").body == first


def test_compressed_and_signed_indexes_stay_unchanged(admin, up):
    link = f"{up.url}/{TOKEN}/changelogs"
    release = f"Suite: stable\nComponents: main\nArchitectures: amd64\nChangelogs: {link}\nSHA256:\n".encode()
    archive = gzip.compress(f"X\n {link} ".encode(), compresslevel=0)
    indexes = {"cran": ("src/contrib/Meta/archive.rds", archive), "deb": ("dists/stable/Release", release)}
    for kind, (path, data) in indexes.items():
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": f"{up.url}/{TOKEN}"}]}
        admin.must("PUT", f"/repositories/of-{kind}", {"repo": repo})
        up.files[f"{TOKEN}/{path}"] = data
        assert admin.get(f"/of-{kind}/{path}").body == data


def test_an_alias_leads_to_the_token_only_in_a_link_to_its_host(admin, up):
    up.files[f"{TOKEN}/lib"] = packument("lib", f"{up.url}/{TOKEN}/a.tgz")
    alias = re.search(r"xxx-\w+", admin.get("/vendor/lib").body.decode()).group()
    with closing(Upstream("127.0.0.2")) as other:
        up.files[f"{TOKEN}/copy"] = packument("copy", f"{other.url}/{alias}/a.tgz")
        admin.repo("GET", "/vendor/copy/-/copy-1.0.0.tgz")
        assert {path for _, path, _ in other.log} == {f"{alias}/a.tgz"}
    found = {"objects": [{"package": {"name": "lib", "links": {"npm": f"{up.url}/{TOKEN}/lib"}}}], "total": 1}
    up.every = lambda handler: handler.answer(200, json.dumps(found).encode(),
                                              {"Content-Type": "application/json"})
    assert f"/{alias}/lib".encode() in admin.get(f"/vendor/-/v1/search?text={alias}").body
    assert f"text={alias}" in up.log[-1][1]


def test_an_export_has_references_only_for_urls_with_a_token(make_node, up):
    admin = make_node().admin()
    cli = admin_cli(admin.node)
    readable = [f"{up.url}/{path}" for path in (
        "maven2", "repository/MyCompanyReleases", "content/rhel-9-for-x86_64-baseos-rpms",
        "repositories/openSUSE_Tumbleweed", "archive/debian/20240101T000000Z", "compute/cuda12-ubuntu2204")]
    first, second = (f"{up.url}/{token}/all.zip" for token in (TOKEN, OTHER_TOKEN))
    remotes = [{"url": url} for url in (first, readable[0], second)]
    repo = {"type": "file-proxy", "storage": "default", "remotes": remotes}
    admin.must("PUT", "/repositories/a", {"repo": repo})
    for number, url in enumerate([first, *readable]):
        admin.must("PUT", f"/presets/p{number}", {"format": "file", "url": url})
    admin.must("PUT", "/settings/advisories", {"sources": [f"{up.url}/osv/all.zip", second]})
    exported = cli("config", "export")
    assert TOKEN not in exported and OTHER_TOKEN not in exported
    assert all(url in exported for url in readable) and "/osv/all.zip" in exported

    file = Path(cli.home, "pantera.yaml")
    file.write_text(exported, encoding="utf-8")
    variables = {"REPOSITORY_A_URL": first, "REPOSITORY_A_URL_2": second, "PRESET_P0_URL": first,
                 "SETTING_ADVISORIES_SOURCES": second}
    diff = "config", "diff", "--file", file.name
    cli(*diff, "--keep-secrets")
    cli(*diff, env=variables)
    other = admin_cli(make_node())
    other("config", "apply", "--file", str(file), env=variables)
    other("config", "diff", "--file", str(file), env=variables)

    admin.put_role("checker", {"api_config_permissions": ["read"]})
    admin.put_user("checker", "Checker-password-1!", ["checker"])
    cli.login("checker", "Checker-password-1!")
    cli(*diff)
    cli(*diff, env=variables)
    file.write_text(cli("config", "export"), encoding="utf-8")
    assert OTHER_TOKEN not in file.read_text(encoding="utf-8")
    cli(*diff)


def test_random_tokens_are_recognised(make_node, up):
    admin, rng = make_node().admin(), random.Random(1)
    kinds = [(string.ascii_lowercase + string.digits, 20), (string.ascii_uppercase + "234567", 26),
             ("0123456789abcdef", 16), (string.ascii_letters + string.digits, 20)]
    tokens = ["".join(rng.choices(alphabet, k=length)) for alphabet, length in kinds for _ in range(20)]
    for number, token in enumerate(tokens):
        admin.must("PUT", f"/presets/p{number}", {"format": "file", "url": f"{up.url}/{token}/acme"})
    exported = admin_cli(admin.node)("config", "export")
    assert [token for token in tokens if token in exported] == []


def test_a_stored_index_works_with_a_new_token(admin, up):
    admin.must("PATCH", "/repositories/vendor", {"repo": {"cache": {"metadata": {"ttl": "1h"}}}})
    up.files[f"{TOKEN}/lib"] = packument("lib", f"{up.url}/{TOKEN}/a.tgz")
    admin.get("/vendor/lib")
    up.files[f"{OTHER_TOKEN}/a.tgz"] = TARBALL
    admin.must("PATCH", "/repositories/vendor", {"repo": {"remotes": [{"url": f"{up.url}/{OTHER_TOKEN}"}]}})
    assert admin.get("/vendor/lib/-/lib-1.0.0.tgz").body == TARBALL
