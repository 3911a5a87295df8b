# SPDX-License-Identifier: Apache-2.0
"""Every format answers at the addresses of Nexus and Artifactory, and keeps its clients there."""

import re
from urllib.parse import quote

import pytest

from deb_kit import small_deb
from drivers import FORMATS
from pantera import PASSWORD, Client, Node
from stand_ins import BOTH

KINDS = {kind.name: kind for kind in FORMATS}


class Below:
    """A client that has `prefix` before each repository's name."""

    def __init__(self, client, prefix, folder):
        self.client, self.prefix, self.folder = client, prefix, folder

    def repo(self, method, path, *more, **kw):
        is_link = path.startswith(self.prefix + "/")
        return self.client.repo(method, path if is_link else self.prefix + path, *more, **kw)


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("addresses"))
    node = Node(folder, config=BOTH | {"global_prefixes": ["nexus"]}).start()
    client = node.admin()
    client.folder = folder
    yield client
    node.stop()


def hosted(admin, kind):
    """One repository of each format serves all tests, because making a signing key takes long."""
    name = f"my-{kind}"
    if admin.api("GET", f"/repositories/{name}").status == 404:
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": "default"}})
        admin.must("PUT", f"/repositories/all-{kind}", {"repo": {"type": f"{kind}-group", "members": [name]}})
    return name


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name != "docker"], ids=str)
def test_a_client_stays_below_the_old_address(admin, kind):
    repo, package = hosted(admin, kind), kind.packages[0]
    prefixes = ["/repository", "/nexus/repository", "/artifactory"]
    if kind.examples.artifactory_api:
        prefixes.append(f"/artifactory/api/{kind.examples.artifactory_api}")
    for number, prefix in enumerate(prefixes):
        client, version = Below(admin, prefix, admin.folder), f"1.{number}.0"
        published = kind.publish(client, repo, package, version)
        assert published.status < 300, published
        assert kind.versions(client, repo, package) == kind.versions(admin, repo, package)
        assert len(kind.versions(client, repo, package)) == number + 1
        answer = kind.download(client, repo, package, version)
        assert answer.status == 200 and answer.body == kind.download(admin, repo, package, version).body
        catalogs = [client.repo("GET", f"/{repo}/{path.format(hosted=repo)}") for path in kind.catalogs]
        for answer in (published, kind.index(client, repo, package), *catalogs):
            text = f"{answer.headers}{answer.body.decode(errors='replace')}"
            links = re.findall(rf"(?::{admin.node.port}|Location: )(/[^\s\"<]*)", text)
            # Artifactory's answer to an upload also links to the file's description.
            homes = (f"{prefix}/{repo}", f"{prefix}/api/storage/{repo}")
            assert all(link.startswith(homes) for link in links), links
    for row in admin.must("GET", f"/search?repo={repo}&q=*")["items"]:
        assert admin.repo("GET", f"/artifactory/{repo}/{quote(row['artifact_path'])}").status == 200, row


LOCKED = [
    ("pypi", "Mixed_Name", "/repository/{}/packages/mixed-name/7.0.0/mixed_name-7.0.0.tar.gz"),
    ("pypi", "Mixed_Name", "/artifactory/api/pypi/{}/packages/packages/ab/cd/ef01/mixed_name-7.0.0.tar.gz"),
    ("npm", "@scope/lib", "/artifactory/api/npm/{}/@scope/lib/-/@scope/lib-7.0.0.tgz"),
    ("nuget", "a-b.C", "/repository/{}/a-b.C/7.0.0"),
    ("nuget", "a-b.C", "/repository/{}/v3/content/a-b.c/7.0.0/a-b.c.7.0.0.nupkg"),
    ("nuget", "a-b.C", "/artifactory/api/nuget/v3/{}/flatcontainer/a-b.c/7.0.0/a-b.c.7.0.0.nupkg"),
    ("helm", "a-b-c", "/repository/{}/a-b-c-7.0.0.tgz"),
    ("cargo", "ab", "/repository/{}/crates/ab/7.0.0/download"),
    ("cargo", "ab", "/artifactory/api/cargo/{}/v1/crates/ab/7.0.0/download"),
    ("deb", "0ad", "/repository/{}/pool/0/0ad/0ad_7.0.0_all.deb"),
    ("rpm", "0ad", "/artifactory/{}/el9/Packages/0ad-7.0.0-1.noarch.rpm"),
    ("maven", "org.sbt:plugin", "/content/groups/{}/org/sbt/plugin/7.0.0/plugin-7.0.0.jar"),
]


@pytest.mark.parametrize("name, package, address", LOCKED)
def test_the_addresses_in_lock_files_answer(admin, name, package, address):
    kind = KINDS[name]
    repo = hosted(admin, kind)
    if kind.download(admin, repo, package, "7.0.0").status != 200:
        assert kind.publish(admin, repo, package, "7.0.0").status < 300
    expected = kind.download(admin, repo, package, "7.0.0").body
    for asked in (repo, f"all-{kind}"):
        assert admin.get(address.format(asked)).body == expected
        assert Client(admin.node).repo("GET", address.format(asked)).status == 401
        admin.get(address.format(asked).replace("7.0.0", "7.0.1"), 404)


def test_the_indexes_of_cargo_and_nuget_are_where_the_old_servers_have_them(admin):
    cargo, nuget = hosted(admin, KINDS["cargo"]), hosted(admin, KINDS["nuget"])
    assert KINDS["cargo"].publish(admin, cargo, "serde", "1.0.0").status == 200
    assert admin.get(f"/repository/{cargo}/se/rd/serde").json()["vers"] == "1.0.0"
    assert f"/repository/{cargo}/" in admin.get(f"/repository/{cargo}/config.json").json()["dl"]
    assert admin.get(f"/artifactory/api/nuget/v3/{nuget}").json()["resources"]


def test_a_repository_with_the_name_of_a_root_is_reported(admin):
    admin.put_repo("repository")
    admin.put("/api/repository/a/b", b"x")
    admin.get("/repository/a/b", 404)
    assert admin.get("/repository/repository/a/b").body == b"x"
    assert "access the repository through /api/repository/" in str(admin.node.log())


def test_nothing_changes_while_the_dialects_are_off(make_node):
    admin = make_node().admin()
    for name in ("repository", "service", "artifactory"):
        admin.put_repo(name)
        admin.put(f"/{name}/rest/v1/status;a=1", b"x")
        assert admin.get(f"/api/{name}/rest/v1/status;a=1").body == b"x"


def test_the_properties_of_a_deploy_do_not_reach_the_file_of_another_team(admin):
    repo, path = hosted(admin, KINDS["deb"]), "other/1.0/other_1.0_all.deb"
    admin.must("PUT", "/roles/team", {"permissions": {f"{repo}/team-*": ["read", "write"]}})
    admin.must("PUT", "/users/tess", {"pass": PASSWORD, "roles": ["team"]})
    assert admin.repo("PUT", f"/{repo}/?suite=stable", small_deb("other", "1.0")).status < 300
    tess = Client(admin.node, user="tess", password=PASSWORD)
    tess.repo("PUT", f"/artifactory/{repo}/{path};approved=yes", small_deb("team-x", "1.0"))
    admin.get(f"/{repo}/team-x/1.0/team-x_1.0_all.deb")
    assert "approved" not in str(admin.must("GET", f"/repositories/{repo}/properties?path={path}"))
