# SPDX-License-Identifier: Apache-2.0
"""Where a repository promises it, a version keeps its bytes after deletions, promotions and respellings."""
import hashlib
import json
import uuid

import pytest

from drivers import FORMATS
from one_release import Releases
from pydist import wheel
from pypi_kit import form

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
# The id of a model's commit is a digest of its files, so other bytes are always another version.
PINNED = [kind for kind in FORMATS if kind.name != "huggingface"]
IMMUTABLE = [kind for kind in PINNED if kind.immutable]
ONCE, KEEP = {"write_policy": "once"}, {"keep_deleted": "7d"}


@pytest.mark.parametrize(("kind", "keys"), [(k, ONCE) for k in PINNED] + [(k, KEEP) for k in IMMUTABLE],
                         ids=lambda value: next(iter(value)) if isinstance(value, dict) else str(value))
def test_a_deleted_version_takes_only_its_bytes_until_it_is_freed(place, kind, keys):
    releases = Releases(place, kind, **keys)
    releases.publish("first")
    first = releases.served()
    releases.delete()
    releases.refusal("second")
    releases.publish("first")
    releases.publish("first")
    assert releases.served() == first

    releases.delete()
    releases.free_as_told(releases.refusal("second"))
    releases.publish("second")
    assert releases.served() not in (None, first)


@pytest.mark.parametrize("move", [True, False], ids=["move", "copy and delete"])
@pytest.mark.parametrize("kind", IMMUTABLE, ids=str)
def test_staging_takes_no_other_bytes_after_a_promotion(place, kind, move):
    staging, releases = Releases(place, kind), Releases(place, kind, **ONCE)
    staging.publish("first")
    assert staging.copy_to(releases, move).status == 200
    if not move:
        staging.delete()
    staging.free_as_told(staging.refusal("second"))
    staging.publish("second")

    releases.delete()
    refused = staging.copy_to(releases, move)
    assert refused.status == 409 and f"free {releases.repo} ".encode() in refused.body, refused


@pytest.mark.parametrize("kind", IMMUTABLE, ids=str)
def test_the_original_is_restorable_after_a_rebuild(place, kind):
    releases = Releases(place, kind, **KEEP)
    releases.publish("first")
    first = releases.served()
    releases.delete()
    releases.free_as_told(releases.refusal("second"))
    originals = place.admin.must("GET", f"{releases.api}/deleted")["items"]
    releases.publish("second")

    listed = place.admin.must("GET", f"{releases.api}/deleted")["items"]
    copy = next(row for row in listed if row["sha256"] == hashlib.sha256(first).hexdigest())
    in_the_way = place.admin.api("POST", f"{releases.api}/restore", {"path": copy["path"], "id": copy["id"]})
    assert in_the_way.status == 409, in_the_way

    releases.delete()
    for row in originals:
        restored = place.admin.api("POST", f"{releases.api}/restore", {"path": row["path"], "id": row["id"]})
        assert restored.status in (200, 404), restored  # 404: it came back with another file
    assert releases.served() == first
    assert kind.versions(place.admin, releases.repo, releases.package) == {"1.0.0"}
    releases.publish("first")  # the index has the original's digest


SPELLINGS = [(kind.name, *pair) for kind in FORMATS for pair in kind.examples.same_versions]


@pytest.mark.parametrize(("name", "package", "version", "other_package", "other_version"), SPELLINGS)
def test_another_spelling_takes_no_other_bytes(place, name, package, version, other_package, other_version):
    releases = Releases(place, KINDS[name], package, **ONCE)
    releases.publish("first", version)
    releases.refusal("second", other_version, other_package)
    releases.delete()
    releases.free_as_told(releases.refusal("second", other_version, other_package))
    assert releases.send("second", other_version, other_package).status < 300


@pytest.mark.parametrize(("name", "versions"), [
    ("helm", ["1.0.0+a", "1.0.0+b"]),
    ("maven", ["1.0", "1.0.0"]),
    ("npm", ["1.0.1", "1.1.0", "1.1.0-0", "0.1.1"]),
    ("pypi", ["1.0", "1.0+cpu", "1.0+gpu", "1.0.post0", "1.0.dev0", "1.0a0", "1!1.0"]),
])
def test_similar_versions_stay_apart(place, name, versions):
    releases = Releases(place, KINDS[name], **ONCE)
    for version in versions:
        releases.publish(version, version)


def test_a_wheel_is_known_by_its_normalized_name_and_tags(place):
    repo = place.repository(KINDS["pypi"], **ONCE)

    def upload(file_name, body):
        version = file_name.split("-")[1]
        with open(wheel(place.folder, "acme_lib", version, body=f"# {body}"), "rb") as f:
            fields = {":action": "file_upload", "name": "acme_lib", "version": version}
            return place.admin.repo("POST", f"/{repo}/", *form(fields, f.read(), file_name))

    assert upload("acme_lib-1.0-py2.py3-none-any.whl", "first").status == 200
    for file_name in ("Acme_Lib-1.0-py2.py3-none-any.whl", "acme.lib-1.0.0-py3.py2-none-any.whl"):
        refused = upload(file_name, "second")
        assert refused.status in (400, 409) and b"already exists" in refused.body, refused
    assert upload("acme_lib-1.0-cp312-cp312-win_amd64.whl", "another platform").status == 200


@pytest.mark.parametrize(("name", "version", "keys"), [
    ("npm", "1.0.0", {}),
    ("npm", "1.0.0", {**KEEP, "write_policy": "allow"}),
    ("npm", "1.0.0-dev", {**ONCE, "write_policy_except": ["*-dev"]}),
    ("maven", "1.0-SNAPSHOT", {**ONCE, **KEEP}),
    ("maven", "1.0.0", {**KEEP, "redeploy": "allow"}),
    ("docker", "1.0.0", KEEP),
    ("docker", "latest", {**ONCE, "write_policy_except": ["latest"]}),
    ("file", "1.0.0", KEEP),
    ("php", "dev-main", {**ONCE, **KEEP}),
])
def test_what_the_promise_does_not_cover_can_change(place, name, version, keys):
    releases = Releases(place, KINDS[name], **keys)
    releases.publish("first", version)
    releases.delete()
    releases.publish("second", version)


def test_a_move_to_a_repository_that_allows_overwrites_leaves_the_version_free(place):
    staging, releases = Releases(place, KINDS["npm"]), Releases(place, KINDS["npm"], write_policy="allow")
    staging.publish("first")
    assert staging.copy_to(releases, move=True).status == 200
    staging.publish("second")


def test_npm_unpublish_keeps_the_bytes(place):
    releases = Releases(place, KINDS["npm"], **KEEP)
    url = f"/{releases.repo}/lib"
    for version in ("1.0.0", "1.1.0"):
        releases.publish("first", version)
    document = place.admin.repo("GET", f"{url}?write=true").json()
    del document["versions"]["1.0.0"]
    assert place.admin.repo("PUT", f"{url}/-rev/{document['_rev']}", json.dumps(document).encode(),
                            {"Content-Type": "application/json"}).status < 300
    assert b"package free" in releases.refusal("second", "1.0.0").body
    revision = place.admin.repo("GET", f"{url}?write=true").json()["_rev"]
    assert place.admin.repo("DELETE", f"{url}/-rev/{revision}").status < 300
    assert b"package free" in releases.refusal("second", "1.1.0").body


def test_a_deleted_folder_is_closed_to_imports_but_not_to_new_signatures(place):
    admin, repo = place.admin, place.repository(KINDS["maven"], **ONCE)
    jar = "a/lib/1.0/lib-1.0.jar"
    for path in (jar, f"{jar}.asc"):
        assert admin.repo("PUT", f"/{repo}/{path}", b"first").status == 201
    admin.must("DELETE", f"/repositories/{repo}/packages", {"path": "a/lib"})
    headers = {"X-Pantera-Repo-Type": "maven", "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
    assert admin.repo("PUT", f"/.import/{repo}/{jar}", b"second", headers).status == 409
    assert admin.repo("PUT", f"/{repo}/{jar}", b"first").status == 201
    assert admin.repo("PUT", f"/{repo}/{jar}.asc", b"signed again").status == 201


def test_freeing_takes_any_spelling_and_is_audited(place):
    releases = Releases(place, KINDS["pypi"], "acme-lib", **ONCE)
    releases.publish("first")
    order = {"package": "Acme_Lib", "version": "1.0"}
    assert place.admin.api("POST", f"{releases.api}/free", order).status == 404  # it still exists
    releases.delete()
    assert place.admin.must("POST", f"{releases.api}/free", order) == {"files": 1, "more": False}
    entry = place.admin.must("GET", "/audit?action=pin.free")["items"][0]
    assert (entry["actor"], entry["resource"]) == ("admin", f"{releases.repo}/Acme_Lib 1.0")
