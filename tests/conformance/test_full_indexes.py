# SPDX-License-Identifier: Apache-2.0
"""Whatever a node has accepted, it can delete (ADR 0030). A small node gets uploads with dense metadata until
it rejects one. Every way to delete must then work, and make room for the next upload."""
import hashlib
import json
from urllib.parse import quote

import pytest

from backups import run_retention
from deletions import Deletions
from drivers import FORMATS
from format_examples.cost import MIB, each, text
from format_examples.helm import helm_upload
from format_examples.pypi import pypi_upload
from npm_kit import document, tgz
from oci import OCI_MANIFEST
from pantera import Node, Patient

SMALL_NODE = {"PANTERA_MEMORY": "128MiB"}
JSON = {"Content-Type": "application/json"}
WAY_OUT = b"Delete old versions"
PADDING = "x" * 700000  # fills an index in few uploads

WITHOUT_LIST = {"file", "maven", "gradle", "docker", "go"}
# Their lists take almost nothing from an upload's metadata. test_undo.py deletes from them.
WITH_SHORT_ENTRIES = {"conan", "huggingface", "pakx", "terraform"}
# These have code of their own. The others share cargo's, so the default tier does not fill them completely.
OWN_CODE = {"npm", "pypi", "helm", "cargo"}
# A small node cannot serve the index of a full list in these formats, so the package's page is checked.
SERVED_AS_A_WHOLE = {"hexpm", "nuget", "php"}
FEW_UPLOADS = 8
KINDS = [kind for kind in FORMATS if kind.name not in WITHOUT_LIST | WITH_SHORT_ENTRIES]
PACKAGES = {"php": "a/lib", "galaxy": "acme.lib"}


def dense_upload(kind, version, entries):
    """In the formats with a document of their own, a parser needs some MiB for each of these uploads."""
    if kind.name == "npm":
        body = document("lib", version, tgz("lib", version))
        body["versions"][version] |= {"dense": [{}] * 20000, "padding": PADDING}
        return "PUT", "/r/lib", text(body), JSON
    if kind.name == "helm":
        dependencies = each(4000, "- {name: d#, tags: [a], import-values: [{}]}\n")
        return helm_upload(version, f"description: {PADDING}\ndependencies:\n{dependencies}")
    if kind.name == "pypi":
        return pypi_upload(version, f"Classifier: {PADDING[:500]}\n" * 2000 + "Classifier: a\n" * 50000)
    method, path, body, headers = kind.examples.cost.upload(version, entries)
    return method, path.replace("?suite=s", "?suite=stable"), body, headers  # deb's driver reads that suite


def repository_create(admin, name, kind):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})


class FullIndex:
    """A package in a repository of its own, with the versions that it should have."""

    def __init__(self, node, kind, entries=10000):
        self.kind, self.entries, self.repo = kind, entries, f"{kind}-{entries}"
        self.package, self.api = PACKAGES.get(kind.name, "lib"), f"/repositories/{self.repo}"
        self.versions, self.sent, self.is_served = [], 0, True
        self.connect(node)
        repository_create(self.admin, self.repo, kind.name)

    def connect(self, node):
        # A full index can need so much memory that a request gets 503 while a background job reads it too.
        self.node, self.admin = node, Patient(node, timeout=120).login()
        self.deletions = Deletions(self.admin, self.repo)

    def upload(self):
        version = f"1.0.{self.sent}"
        method, path, body, headers = dense_upload(self.kind, version, self.entries)
        response = self.admin.repo(method, path.replace("/r/", f"/{self.repo}/", 1), body, headers)
        self.sent += 1
        if response.status < 300:
            self.versions.append(version)
        return response

    def fill(self):
        while (response := self.upload()).status < 300:
            assert self.sent < 1000, "no upload was rejected"
        assert response.status == 413 and WAY_OUT in response.body, response
        self.is_served = self.kind.name not in SERVED_AS_A_WHOLE

    def check(self):
        if self.is_served or not self.versions:
            listed = self.kind.versions(self.admin, self.repo, self.package)
        else:
            page = self.admin.must("GET", f"{self.api}/packages/{quote(self.kind.named(self.package))}")
            listed = {row["version"] for row in page["versions"]}
        assert listed == set(self.versions)

    def names(self, version):
        return {"package": self.kind.named(self.package), "version": self.kind.full_version(version)}

    def delete(self, version):
        names = {key: quote(value) for key, value in self.names(version).items()}
        self.admin.must("DELETE", f"{self.api}/packages/{names['package']}?version={names['version']}")
        self.versions.remove(version)
        self.check()

    def undo(self, *versions):
        assert not any(item["skipped"] for item in self.deletions.undo(self.deletions.kept()[0]))
        self.versions += versions
        self.check()

    def delete_as_client(self):
        """Deletes 1.0.0, if the format's protocol can delete a single version."""
        templates = [path for path in self.kind.examples.deletions if "1.0.0" in path or "{file}" in path]
        if self.kind.name == "npm":
            packument = self.kind.index(self.admin, self.repo, "lib").json()
            del packument["versions"]["1.0.0"]
            path = f"/{self.repo}/lib/-rev/{packument['_rev']}"
            response = self.admin.repo("PUT", path, text(packument), JSON)
        elif templates:
            file = self.kind.file(self.package, "1.0.0")
            response = self.admin.repo("DELETE", templates[0].format(file=file, **vars(self)))
        else:
            return
        assert response.status < 300, response
        self.versions.remove("1.0.0")
        self.check()

    def move(self, version):
        target = f"{self.repo}-target"
        repository_create(self.admin, target, self.kind.name)
        self.admin.must("POST", f"{self.api}/copy", {"to": target, "move": True, **self.names(version)})
        assert self.kind.versions(self.admin, target, self.package) == {version}
        self.versions.remove(version)
        self.check()

    def retain_all_but_one(self):
        rules = [{"keep_versions": len(self.versions) - 1}]
        self.admin.must("PATCH", self.api, {"repo": {"retention": rules}})
        run_retention(self.admin, [self.node])
        self.admin.must("PATCH", self.api, {"repo": {"retention": None}})
        self.versions.remove(min(self.versions, key=lambda version: int(version.split(".")[-1])))
        self.check()

    def delete_in_every_way(self):
        self.check()
        self.delete("1.0.1")
        self.undo("1.0.1")
        self.delete_as_client()
        assert self.kind.delete(self.admin, self.repo, self.package, "1.0.2").status < 300
        self.versions.remove("1.0.2")
        self.move("1.0.3")
        self.retain_all_but_one()
        assert self.upload().status < 300

        folder = self.kind.file(self.package, "1.0.0").split("/")[0]
        self.admin.must("DELETE", f"{self.api}/packages", {"path": folder})
        deleted, self.versions = self.versions, []
        self.check()
        return deleted


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    small = Node(str(tmp_path_factory.mktemp("full-indexes")), env=SMALL_NODE).start()
    yield small
    small.stop()


@pytest.mark.parametrize("kind", [
    pytest.param(kind, id=kind.name, marks=[] if kind.name in OWN_CODE else pytest.mark.long)
    for kind in KINDS])
def test_a_full_index_can_be_deleted_from(node, kind):
    index = FullIndex(node, kind)
    index.fill()
    assert f"in '{index.repo}' needs a node with".encode() in node.log()
    if kind.name == "helm":
        group = {"repo": {"type": "helm-group", "members": [index.repo]}}
        index.admin.must("PUT", "/repositories/charts", group)
        assert kind.versions(index.admin, "charts", "lib") == set(index.versions)
    index.delete_in_every_way()


@pytest.mark.parametrize("kind", [kind for kind in KINDS if kind.name not in OWN_CODE], ids=str)
def test_a_list_of_dense_entries_can_be_deleted_from(node, kind):
    index = FullIndex(node, kind, entries=500)
    for _ in range(FEW_UPLOADS):
        assert index.upload().status < 300
    index.undo(*index.delete_in_every_way())


@pytest.mark.parametrize("kind", [
    pytest.param(kind, id=kind.name, marks=[] if kind.name == "helm" else pytest.mark.long)
    for kind in KINDS if kind.name in OWN_CODE])
def test_an_index_that_has_grown_on_a_larger_node_can_be_deleted_from(make_node, kind):
    node = make_node(env={"PANTERA_MEMORY": "2GiB"})
    index = FullIndex(node, kind)
    for _ in range(12 if kind.name == "cargo" else 23):
        assert index.upload().status < 300
    node.stop()
    node.env |= SMALL_NODE
    index.connect(node.start())
    index.is_served = kind.name != "cargo"  # this list is beyond what the node can serve

    index.delete("1.0.1")
    index.undo("1.0.1")
    assert WAY_OUT in index.upload().body


@pytest.mark.long
def test_a_cluster_with_a_bucket_deletes_from_a_full_index(make_cluster, s3, s3_prefix):
    nodes = make_cluster(s3.storage(s3_prefix), prepare=lambda node: node.env.update(SMALL_NODE)).nodes
    index = FullIndex(nodes[0], next(kind for kind in KINDS if kind.name == "helm"))
    index.fill()
    for number, node in enumerate(nodes):
        index.connect(node)
        index.delete(f"1.0.{number + 10}")
    index.delete_in_every_way()


@pytest.mark.long
def test_referrers_can_be_deleted_from_a_full_list(node):
    admin, index_type = node.admin(timeout=120), OCI_MANIFEST.replace("manifest", "index")
    repository_create(admin, "images", "docker")
    subject = {"mediaType": OCI_MANIFEST, "digest": "sha256:" + "0" * 64, "size": 2}
    accepted = []

    while len(accepted) < 100:
        annotations = dict.fromkeys(map(str, range(40000)), "") | {"padding": PADDING + str(len(accepted))}
        body = text({"schemaVersion": 2, "mediaType": index_type, "manifests": [], "subject": subject,
                     "annotations": annotations})
        digest = "sha256:" + hashlib.sha256(body).hexdigest()
        response = admin.repo("PUT", f"/v2/images/app/manifests/{digest}", body, {"Content-Type": index_type})
        if response.status != 201:
            break
        accepted.append(digest)
    assert response.status == 413 and len(accepted) * len(body) > 14 * MIB, response
    assert b"Delete old" in response.body, response

    assert admin.repo("DELETE", f"/v2/images/app/manifests/{accepted.pop(1)}").status == 202
    listed = json.loads(admin.get(f"/v2/images/app/referrers/{subject['digest']}").body)["manifests"]
    assert [entry["digest"] for entry in listed] == accepted
