# SPDX-License-Identifier: Apache-2.0
"""Which proxies are private, what a group remembers about names and scopes, and how ordinary groups go on
working. conformance/test_private_names.py has the rule itself, for every format."""

import contextlib
import hashlib
import json
import re
import sqlite3
import uuid

import pytest

from format_bench import Bench
from npm_kit import publish, tgz
from pantera import wait_until
from upgrades import TODAY, replace, run_release, wait_state
from upstream import Upstream

FRESH = {"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}
PASSWORD = {"username": "robot", "password": "secret"}


@pytest.fixture(name="ups")
def upstreams():
    with contextlib.closing(Upstream()) as first, contextlib.closing(Upstream()) as second:
        yield first, second


def proxy(bench, kind, up, credentials=None, cache=None, **keys):
    return bench.repository(
        f"{kind}-proxy", remotes=[{"url": up.url, **(credentials or {})}], cache=cache or FRESH, **keys
    )


def settle(bench, repo):
    """Records are written after the response, and this write follows them."""
    bench.admin.must("GET", f"/repositories/{repo}/tree")
    bench.admin.put_role("later", {})


def has_rows(node, table):
    with contextlib.closing(sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)) as db:
        return bool(db.execute(f"SELECT 1 FROM {table}").fetchall())


def offer_npm(up, name, version, content):
    known = json.loads(up.files.get(name, b'{"versions": {}}'))["versions"]
    path, data = f"{name}/-/{name.split('/')[-1]}-{version}.tgz", tgz(name, version, description=content)
    dist = {"tarball": f"{up.url}/{path}", "shasum": hashlib.sha1(data).hexdigest()}
    known[version] = {"name": name, "version": version, "dist": dist}
    document = json.dumps({"name": name, "dist-tags": {"latest": version}, "versions": known}).encode()
    up.files.update({path: data, name: document, name.replace("/", "%2f"): document})


def npm_versions(bench, group, name):
    index = bench.admin.repo("GET", f"/{group}/{name}")
    return sorted(json.loads(index.body)["versions"]) if index.status == 200 else index.status


def install(bench, group, name, version):
    return bench.admin.repo("GET", f"/{group}/{name}/-/{name.split('/')[-1]}-{version}.tgz")


def jar_path(artifact, version):
    return f"com/corp/{artifact}/{version}/{artifact}-{version}.jar"


def offer_jar(up, artifact, version, content):
    listing = f"com/corp/{artifact}/maven-metadata.xml"
    versions = re.findall(r"<version>.*?</version>", up.files.get(listing, b"").decode())
    versions = "".join([*versions, f"<version>{version}</version>"])
    up.files[listing] = (
        f"<metadata><versioning><versions>{versions}</versions></versioning></metadata>".encode()
    )
    up.files[jar_path(artifact, version)] = data = tgz(artifact, "1.0.0", description=content)
    return data


def get_jar(bench, group, artifact, version):
    return bench.admin.repo("GET", f"/{group}/{jar_path(artifact, version)}")


def run_command_in(bench, text, which=-1):
    bench.cli(*re.findall(r"`pantera ([^`]+)`", text)[which].replace("'", "").split())


# --- which proxies are private ---


@pytest.mark.parametrize(
    "credentials, keys, is_private",
    [
        (PASSWORD, {}, True),
        ({"token": "secret"}, {}, True),
        ({}, {"only_upstream": ["lib"]}, True),
        ({}, {"private": True}, True),
        (PASSWORD, {"private": False}, False),
        ({}, {}, False),
    ],
)
def test_a_private_proxy_owns_its_names_wherever_it_is_listed(bench, ups, credentials, keys, is_private):
    public, private = ups
    offer_npm(private, "lib", "1.0.0", "ours")
    offer_npm(public, "lib", "1.9.0", "theirs")
    members = [proxy(bench, "npm", public), proxy(bench, "npm", private, credentials, **keys)]
    group = bench.repository("npm-group", members=members)
    public.log.clear()
    assert npm_versions(bench, group, "lib") == (["1.0.0"] if is_private else ["1.0.0", "1.9.0"])
    assert bool(public.log) != is_private, "the public upstream does not hear of a private name"
    steps = bench.admin.must("GET", f"/explain?repository={group}&package=lib@1.9.0")["steps"]
    assert ("allow_upstream" in str(steps)) == is_private, steps


def test_a_login_to_a_built_in_preset_is_not_private(bench):
    """The proxy is offline, so nothing connects to the preset's address."""
    hub = next(
        preset for preset in bench.admin.must("GET", "/presets")["built_in"] if preset["name"] == "docker-hub"
    )
    members = []
    for url in bench.up.url, hub["url"], hub["url"] + ".example":
        members.append(f"r-{uuid.uuid4().hex[:8]}")
        remote = {"url": url, **({} if url == bench.up.url else PASSWORD)}
        repo = {"type": "docker-proxy", "storage": "default", "offline": True, "remotes": [remote]}
        bench.admin.must("PUT", f"/repositories/{members[-1]}?probe=false", {"repo": repo})
    group = bench.repository("docker-group", members=members)
    steps = bench.admin.must("GET", f"/explain?repository={group}&package=a/web@1")["steps"]
    order = [step["repository"] for step in steps if "lookup order" in str(step)]
    assert order[0] == members[2], steps
    bench.configure(group, members=members[:2])
    steps = bench.admin.must("GET", f"/explain?repository={group}&package=a/web@1")["steps"]
    assert [step["repository"] for step in steps if "lookup order" in str(step)][:2] == members[:2], steps


def test_a_mirror_with_a_password_does_not_take_over_a_private_name(bench, ups):
    mirror, private = ups
    for name in "served", "named":
        offer_npm(private, name, "1.0.0", "ours")
    members = [proxy(bench, "npm", up, PASSWORD) for up in ups]
    group = bench.repository("npm-group", members=members)
    assert npm_versions(bench, group, "served") == ["1.0.0"]
    settle(bench, group)
    for name in "served", "named", "public":
        offer_npm(mirror, name, "1.9.0", "theirs")
    assert npm_versions(bench, group, "served") == ["1.0.0"]
    assert npm_versions(bench, group, "named") == ["1.9.0"]
    settle(bench, group)
    bench.configure(members[1], only_upstream=["served", "named"])
    assert [npm_versions(bench, group, name) for name in ("served", "named", "public")] == [
        ["1.0.0"],
        ["1.0.0"],
        ["1.9.0"],
    ]


def test_an_empty_list_claims_no_name(bench, ups):
    private, public = ups
    private.files["six/"] = b'{"meta": {"api-version": "1.0"}, "name": "six", "files": []}'
    private.headers["six/"] = {"Content-Type": "application/vnd.pypi.simple.v1+json"}
    public.files["six/"] = b'<html><body><a href="six-1.0.tar.gz">six-1.0.tar.gz</a></body></html>'
    public.headers["six/"] = {"Content-Type": "text/html"}
    group = bench.repository(
        "pypi-group", members=[proxy(bench, "pypi", private, PASSWORD), proxy(bench, "pypi", public)]
    )
    for _ in range(2):
        assert b"six-1.0" in bench.admin.get(f"/{group}/simple/six/").body
        settle(bench, group)


def test_the_plugins_of_a_group_id_come_from_all_members(bench, ups):
    for up, prefix in zip(ups, ("ours", "theirs"), strict=True):
        plugin = f"<plugin><prefix>{prefix}</prefix><artifactId>{prefix}</artifactId></plugin>"
        up.files["org/demo/plugins/maven-metadata.xml"] = (
            f"<metadata><plugins>{plugin}</plugins></metadata>".encode()
        )
    group = bench.repository(
        "maven-group", members=[proxy(bench, "maven", ups[0], PASSWORD), proxy(bench, "maven", ups[1])]
    )
    for _ in range(2):
        assert bench.admin.get(f"/{group}/org/demo/plugins/maven-metadata.xml").body.count(b"<prefix>") == 2
        settle(bench, group)


# --- outages ---


@pytest.mark.parametrize("keys", [{}, {"partial_indexes": True}], ids=["strict", "partial"])
def test_others_stand_in_only_with_the_same_bytes_or_for_names_that_are_known_to_be_public(bench, ups, keys):
    private, public = ups
    for up, other_build in zip(ups, ("ours", "theirs"), strict=True):
        offer_npm(up, "lib", "1.0.0", "same")
        offer_npm(up, "lib", "1.1.0", other_build)
        offer_npm(up, "never-asked", "1.0.0", other_build)
    offer_npm(public, "left-pad", "1.0.0", "theirs")
    members = [
        proxy(bench, "npm", private, PASSWORD, cache={"metadata": {"ttl": "0s"}}),
        proxy(bench, "npm", public),
    ]
    group = bench.repository("npm-group", members=members, **keys)
    assert [npm_versions(bench, group, name) for name in ("lib", "left-pad")] == [
        ["1.0.0", "1.1.0"],
        ["1.0.0"],
    ]
    settle(bench, members[0])
    private.every = private.status(409)
    assert [
        install(bench, group, *release).status
        for release in (("lib", "1.0.0"), ("lib", "1.1.0"), ("left-pad", "1.0.0"), ("never-asked", "1.0.0"))
    ] == [200, 502, 200, 502]
    assert npm_versions(bench, group, "never-asked") == 502


def test_a_missing_list_of_versions_does_not_make_a_name_public(bench, ups):
    private, public = ups
    for version in "1.0", "1.1":
        offer_jar(public, "junit", version, "public")
    offer_jar(public, "lib", "1.0", "theirs")
    group = bench.repository(
        "maven-group", members=[proxy(bench, "maven", private, PASSWORD), proxy(bench, "maven", public)]
    )
    assert get_jar(bench, group, "junit", "1.0").status == 200
    settle(bench, group)
    for path in jar_path("lib", "1.0"), jar_path("junit", "1.1"):
        private.faults[path] = private.faults[path + ".sha1"] = private.status(409)
    assert [get_jar(bench, group, *release).status for release in (("lib", "1.0"), ("junit", "1.1"))] == [
        502,
        200,
    ]


def test_public_proxies_cover_for_each_other(bench, ups):
    data = offer_jar(ups[1], "lib", "1.0", "public")
    ups[0].every = ups[0].status(409)
    group = bench.repository("maven-group", members=[proxy(bench, "maven", up) for up in ups])
    assert get_jar(bench, group, "lib", "1.0").body == data


# --- scopes ---


def npm_group(bench, up):
    hosted = bench.repository("npm")
    return bench.repository("npm-group", members=[hosted, proxy(bench, "npm", up)]), hosted


def test_a_scope_belongs_to_the_team_that_publishes_to_it(bench):
    group, hosted = npm_group(bench, bench.up)
    for name in "@corp/util", "@corp/sdk", "@other/util":
        offer_npm(bench.up, name, "1.0.0", "theirs")
    publish(bench.admin, "@corp/ui", "1.0.0", hosted)
    assert [npm_versions(bench, group, name) for name in ("@corp/util", "@other/util")] == [404, ["1.0.0"]]
    assert not bench.asked("corp")
    run_command_in(bench, install(bench, group, "@corp/sdk", "1.0.0").body.decode())
    assert install(bench, group, "@corp/sdk", "1.0.0").status == 200
    settle(bench, group)
    assert npm_versions(bench, group, "@corp/util") == 404


def test_a_scope_that_the_group_has_served_stays_open(bench):
    group, hosted = npm_group(bench, bench.up)
    for name in "@types/node", "@types/react", "@types/foo":
        offer_npm(bench.up, name, "1.9.0", "theirs")
    assert install(bench, group, "@types/node", "1.9.0").status == 200
    settle(bench, group)
    publish(bench.admin, "@types/foo", "1.0.0", hosted)
    bench.configure(group, members=[hosted, proxy(bench, "npm", bench.up)])
    for url in group, bench.repository("npm-group", members=[group]):
        assert [npm_versions(bench, url, name) for name in ("@types/react", "@types/foo")] == [
            ["1.9.0"],
            ["1.0.0"],
        ]


@pytest.mark.parametrize("way", ["import", "third party"])
def test_packages_from_elsewhere_claim_no_scope(bench, way):
    group, hosted = npm_group(bench, bench.up)
    offer_npm(bench.up, "@types/react", "1.9.0", "theirs")
    if way == "import":
        headers = {"X-Pantera-Repo-Type": "npm", "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
        path = f"/.import/{hosted}/@types/foo/-/foo-1.0.0.tgz"
        assert bench.admin.repo("PUT", path, tgz("@types/foo", "1.0.0"), headers).status < 300
    else:
        bench.configure(hosted, third_party=True)
        publish(bench.admin, "@types/foo", "1.0.0", hosted)
    assert [npm_versions(bench, group, name) for name in ("@types/react", "@types/foo")] == [
        ["1.9.0"],
        ["1.0.0"],
    ]


# --- members that leave ---


@pytest.mark.parametrize("way", ["removed", "deleted for good", "inner group removed"])
def test_names_and_scopes_stay_ours_until_they_are_given_up(bench, way):
    hosted, names = bench.repository("npm", keep_deleted="0d"), ("corp-ui", "@corp/util")
    inner = bench.repository("npm-group", members=[hosted])
    public = proxy(bench, "npm", bench.up)
    group = bench.repository("npm-group", members=[inner if "inner" in way else hosted, public])
    for name in "corp-ui", "@corp/ui":
        publish(bench.admin, name, "1.0.0", hosted)
    for name in names:
        offer_npm(bench.up, name, "1.9.0", "theirs")
    if way == "deleted for good":
        bench.admin.must("DELETE", f"/repositories/{hosted}")
        wait_until("the sweep", lambda: not has_rows(bench.node, "repo_sweep"))
    else:
        saved = bench.admin.must("PATCH", f"/repositories/{group}", {"repo": {"members": [public]}})
        assert "stay protected" in saved["warnings"][0]
    assert [npm_versions(bench, group, name) for name in names] == [404, 404]
    run_command_in(bench, install(bench, group, "corp-ui", "1.9.0").body.decode())
    assert [npm_versions(bench, group, name) for name in names] == [["1.9.0"], ["1.9.0"]]


def test_another_private_proxy_takes_over_from_one_that_has_left(bench, ups):
    private, public = ups
    offer_npm(private, "lib", "1.0.0", "ours")
    offer_npm(public, "lib", "1.9.0", "theirs")
    old, other = proxy(bench, "npm", private, PASSWORD), proxy(bench, "npm", public)
    group = bench.repository("npm-group", members=[old])
    assert install(bench, group, "lib", "1.0.0").status == 200
    settle(bench, group)
    bench.configure(group, members=[other])
    assert npm_versions(bench, group, "lib") == 404
    bench.configure(group, members=[other, proxy(bench, "npm", private, PASSWORD)])
    assert npm_versions(bench, group, "lib") == ["1.0.0"]


def test_a_mirror_does_not_inherit_the_names_of_a_proxy_that_has_left(bench, ups):
    """The outer group has never served the name itself."""
    offer_npm(ups[0], "lib", "1.0.0", "ours")
    offer_npm(ups[1], "lib", "1.9.0", "theirs")
    private, mirror = (proxy(bench, "npm", up, PASSWORD) for up in ups)
    inner = bench.repository("npm-group", members=[private, mirror])
    outer = bench.repository("npm-group", members=[inner])
    assert npm_versions(bench, inner, "lib") == ["1.0.0"]
    settle(bench, inner)
    bench.configure(inner, members=[mirror])
    assert [npm_versions(bench, group, "lib") for group in (inner, outer)] == [404, 404]


def test_a_proxy_keeps_its_names_when_it_loses_its_credentials(bench, ups):
    offer_npm(ups[0], "lib", "1.0.0", "ours")
    offer_npm(ups[1], "lib", "1.9.0", "theirs")
    private = proxy(bench, "npm", ups[0], PASSWORD)
    group = bench.repository("npm-group", members=[private, proxy(bench, "npm", ups[1])])
    assert npm_versions(bench, group, "lib") == ["1.0.0"]
    settle(bench, group)
    bench.configure(private, remotes=[{"url": ups[0].url}])
    assert npm_versions(bench, group, "lib") == ["1.0.0"]


def test_a_new_private_proxy_does_not_change_a_file_that_was_served(bench, ups):
    for up, content in zip(ups, ("first", "second"), strict=True):
        offer_npm(up, "lib", "1.0.0", content)
    offer_npm(ups[1], "lib", "1.1.0", "second")
    members = [proxy(bench, "npm", ups[0])]
    group = bench.repository("npm-group", members=members)
    served = install(bench, group, "lib", "1.0.0").body
    settle(bench, members[0])
    bench.configure(group, members=[*members, proxy(bench, "npm", ups[1], PASSWORD)])
    assert npm_versions(bench, group, "lib") == ["1.1.0"]
    settle(bench, group)
    assert install(bench, group, "lib", "1.0.0").body == served


# --- what was served without a record ---


def test_a_second_proxy_does_not_replace_what_the_first_has_supplied(bench, ups):
    first_build = offer_jar(ups[0], "lib", "1.0", "first")
    offer_jar(ups[1], "lib", "1.0", "second")
    first, second = (proxy(bench, "maven", up) for up in ups)
    group = bench.repository("maven-group", members=[bench.repository("maven-group", members=[first])])
    assert get_jar(bench, group, "lib", "1.0").body == first_build
    settle(bench, first)
    inner = bench.admin.must("GET", f"/repositories/{group}")["repo"]["members"][0]
    bench.configure(inner, members=[second, first])
    assert get_jar(bench, group, "lib", "1.0").body == first_build


@pytest.mark.parametrize("release", ["0.8.0", pytest.param("0.7.0", marks=pytest.mark.long)])
def test_an_upgrade_keeps_what_groups_have_served_and_protects_the_rest(make_node, ups, release):
    vendor, central = ups
    node = make_node(start=False)
    run_release(node, release)
    bench = Bench(node.start(), node.admin())
    for artifact in "both", "reviewed", "ours":
        offer_jar(vendor, artifact, "1.0.vendor", "vendor")
    builds = {
        artifact: offer_jar(central, artifact, "1.0", "central")
        for artifact in ("both", "reviewed", "public")
    }
    members = [proxy(bench, "maven", vendor, PASSWORD), proxy(bench, "maven", central)]
    maven = bench.repository("maven-group", members=members)
    for artifact in "both", "reviewed", "ours":
        assert get_jar(bench, maven, artifact, "1.0.vendor").status == 200
    for artifact, data in builds.items():
        assert get_jar(bench, maven, artifact, "1.0").body == data
    npm, hosted = npm_group(bench, bench.up)
    for name in "@types/node", "@types/react", "@corp/util":
        offer_npm(bench.up, name, "1.9.0", "theirs")
    for name in "@types/foo", "@corp/ui":
        publish(bench.admin, name, "1.0.0", hosted)
    assert install(bench, npm, "@types/node", "1.9.0").status == 200
    for member in members:
        settle(bench, member)

    replace(node, TODAY)
    bench.sign_in()
    wait_state(bench.admin, "done")
    assert get_jar(bench, maven, "both", "1.0").body == builds["both"]
    wait_until("the adoption", lambda: not has_rows(node, "adoption"))
    bench.configure(maven, members=members[::-1])  # as `config apply` rewrites it
    for artifact in "both", "ours", "public":
        offer_jar(central, artifact, "2.0", "central")
    offer_jar(vendor, "public", "1.0", "vendor")
    assert [get_jar(bench, maven, artifact, "2.0").status for artifact in ("both", "ours", "public")] == [
        200,
        404,
        200,
    ]
    assert get_jar(bench, maven, "public", "1.0").body == builds["public"]
    assert [npm_versions(bench, npm, name) for name in ("@types/react", "@corp/util")] == [["1.9.0"], 404]

    def reviews():
        return re.findall(r"[^\"]*review it[^\"]*", bench.cli.start("status", "--json").communicate()[0])

    keep, close = reviews()
    run_command_in(bench, keep, 0)
    run_command_in(bench, close, 1)
    assert reviews() == []
    assert [get_jar(bench, maven, artifact, "1.0").status for artifact in ("both", "reviewed")] == [200, 404]
    bench.close()
