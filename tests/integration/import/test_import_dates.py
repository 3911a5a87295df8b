# SPDX-License-Identifier: Apache-2.0
"""Migrations, exports and imports carry publication dates. Exports and scans do not count as use."""

import contextlib
import json
import os

import pytest

from download_record import downloads
from drivers import FORMATS
from oci import OCI_INDEX, OCI_MANIFEST, push_blob, sha
from old_servers import Artifactory, Harbor, Nexus, Operator, index_of
from retention_site import KINDS, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]
PUSHED = "2014-02-24T17:20:36Z"  # the date of all files of the mocks
BUILT = {"1.9": "2020-01-01T00:00:00Z", "1.10": "2020-02-01T00:00:00Z", "1.11": "2020-03-01T00:00:00Z"}
NO_DATES = {"1-nix": "1970-01-01T00:00:01Z", "1-pack": "1980-01-01T00:00:01Z", "1-odd": 5,
            "1-late": "2999-01-01T00:00:00Z"}


@pytest.fixture(name="pantera")
def pantera_fixture(site, tmp_path):
    return Operator(site.node, tmp_path)


def add_built_image(old, name, tag, created):
    config = old.store(json.dumps({"created": created}).encode(), "application/vnd.oci.image.config.v1+json")
    return old.add_image(name, tag, f"layer {created}".encode(), config=config)


def migrate(site, pantera, kind, url, **entry):
    settings = site.client.must("GET", f"/repositories/{site.repo}")
    repo = {"from": "old", "name": site.repo, "copy": True, "repo": settings["repo"]}
    source = {"kind": kind, "url": url, "user": "admin"}
    pantera.edit({"source": source, "passwords": None, "repositories": [repo | entry]})
    return pantera("migrate", "run")


def tag_dates(site):
    items = site.client.must("GET", f"/repositories/{site.repo}/tree?details=true&path=app/_tags")["items"]
    return {item["name"]: None if item.get("undated") else item["created"] for item in items}


def fill_nexus(old):
    old.repository("old", "hosted", "docker")
    digest = add_built_image(old, "app", "1.9", BUILT["1.9"])
    old.files["old"]["v2/app/manifests/1.9"] = (old.blobs[digest], {})
    return old.url


def fill_artifactory(old):
    old.repository("old", "local", "Docker")
    digest = add_built_image(old, "app", "1.9", BUILT["1.9"])
    old.files["old"]["app/1.9/manifest.json"] = (old.blobs[digest], {})
    return old.url + "/artifactory"


def fill_harbor(old):
    digest = add_built_image(old, "old/app", "1.9", BUILT["1.9"])
    artifact = {"digest": digest, "push_time": BUILT["1.9"], "tags": [{"name": "1.9", "push_time": PUSHED}]}
    old.documents = {"projects/old/repositories": [{"name": "old/app"}]}
    old.documents["projects/old/repositories/app/artifacts"] = [artifact]
    return old.url


@pytest.mark.parametrize("server, fill",
                         [(Nexus, fill_nexus), (Artifactory, fill_artifactory), (Harbor, fill_harbor)])
def test_a_tag_keeps_its_date_at_the_source(site, pantera, server, fill):
    site.create("docker")
    with contextlib.closing(server()) as old:
        migrate(site, pantera, server.__name__.lower(), fill(old))
    assert tag_dates(site) == {"1.9": PUSHED}

    pantera("export", site.repo, "out")
    pantera("import", "out", site.create("docker"))
    assert tag_dates(site) == {"1.9": PUSHED}


def test_the_build_date_stands_in(site, pantera, tmp_path):
    site.create("docker")
    with contextlib.closing(Harbor()) as old:
        dates = BUILT | NO_DATES
        digests = {tag: add_built_image(old, "old/app", tag, date) for tag, date in dates.items()}
        index = index_of((old.blobs[digests["1.9"]], "amd64"), (old.blobs[digests["1.10"]], "arm64"))
        old.tags["old/app"]["sha-a3f9c21"] = old.store(index, OCI_INDEX)["digest"]
        migrate(site, pantera, "oci", old.url, image_names=["app"])
    expected = BUILT | dict.fromkeys(NO_DATES) | {"sha-a3f9c21": BUILT["1.10"]}
    assert tag_dates(site) == expected

    pantera("export", site.repo, "out")
    pantera("import", "out", site.create("docker"))
    assert tag_dates(site) == expected

    layout = tmp_path / "out/app/index.json"  # Older exports have no dates.
    layout.write_text(layout.read_text().replace("org.opencontainers.image.created", "other"))
    (tmp_path / "out/.pantera-export.json").unlink()
    pantera("import", "out", site.create("docker"))
    assert tag_dates(site) == expected


def test_a_second_migration_dates_only_undated_imports(site, pantera):
    name = site.create("docker", write_policy="once") + "/app"
    with contextlib.closing(Harbor()) as old:
        digests = {tag: add_built_image(old, "old/app", tag, date) for tag, date in BUILT.items()}
        for data in old.blobs.values():
            push_blob(site.client, name, data)

        def push(tag, headers):
            headers = {"Content-Type": OCI_MANIFEST} | headers
            body = old.blobs[digests[tag]]
            return site.client.repo("PUT", f"/v2/{name}/manifests/{tag}", body, headers).status

        imported = {"X-Pantera-Artifact-Origin": "old"}
        assert push("1.9", imported | {"X-Pantera-Artifact-Created": "yesterday"}) == 400
        assert [push("1.9", imported), push("1.10", {})] == [201, 201]
        before = tag_dates(site)
        assert before["1.9"] is None
        migrate(site, pantera, "oci", old.url, image_names=["app"])
        assert tag_dates(site) == BUILT | {"1.10": before["1.10"]}
        assert "0 created" in pantera("migrate", "run")


def used_paths(site):
    """Nodes report their downloads when they stop."""
    site.node.stop()
    site.node.start()
    site.client.close()
    query = "SELECT path FROM download WHERE repo_id = (SELECT id FROM repository WHERE name = ?)"
    return site.select(query, site.repo)


@pytest.fixture(name="source")
def source_fixture(site):
    site.create("docker")
    with contextlib.closing(Harbor()) as old:
        for tag, date in BUILT.items():
            add_built_image(old, "old/app", tag, date)
        yield old


def import_tags(site, source, dates_ms):
    for data in source.blobs.values():
        push_blob(site.client, f"{site.repo}/app", data)
    for tag, date_ms in dates_ms.items():
        assert import_tag(site, tag, source.blobs[source.tags["old/app"][tag]], date_ms) == 201


def import_tag(site, tag, body, date_ms=None):
    headers = {"Content-Type": OCI_MANIFEST, "X-Pantera-Artifact-Origin": "old"}
    headers |= {"X-Pantera-Artifact-Created": str(date_ms)} if date_ms else {}
    return site.client.repo("PUT", f"/v2/{site.repo}/app/manifests/{tag}", body, headers).status


def going(site, rule):
    return {row["version"] for row in site.preview(rule | {"include_imported": True})["items"]}


def test_a_moving_tag_is_not_as_old_as_its_image(site, pantera, source):
    source.tags["old/app"]["prod"] = source.tags["old/app"]["1.9"]
    migrate(site, pantera, "oci", source.url, image_names=["app"])
    assert going(site, {"keep_versions": 2}) == {"1.9"}
    assert going(site, {"older_than": "30d"}) == set(BUILT)
    assert "0 created" in pantera("migrate", "run")


def test_promoted_tags_stay_undated_but_are_no_imports(site, source):
    order = ("1.10", "1.11", "1.9")
    import_tags(site, source, dict.fromkeys(order))
    staging, target = site.repo, site.create("docker")
    for tag in order:
        site.client.must("POST", f"/repositories/{staging}/copy",
                         {"to": target, "package": "app", "version": tag})
    assert not going(site, {"keep_versions": 1})
    assert import_tag(site, "1.9", source.blobs[source.tags["old/app"]["1.10"]]) == 403


@pytest.mark.parametrize("dates_ms, expected", [((3000, 2000, 1000), {"1.10", "1.9"}),
                                                ((None,) * 3, set()), ((1000,) * 3, set())])
def test_untagged_images_are_ranked_by_their_original_dates(site, source, dates_ms, expected):
    with site.long_ago():
        import_tags(site, source, dict(zip(reversed(BUILT), dates_ms, strict=True)))
    for tag in BUILT:
        assert site.client.repo("DELETE", f"/v2/{site.repo}/app/manifests/{tag}").status == 202
    rule = {"keep_versions": 1, "include_imported": True}
    deleted = {row["version"] for row in site.preview(rule)["items"] if "/_manifests/" in row["path"]}
    assert deleted == {source.tags["old/app"][tag] for tag in expected}


def test_a_repeated_migration_uses_only_what_new_images_need(site, pantera, source):
    with site.long_ago():
        import_tags(site, source, dict.fromkeys(BUILT))
    changes = "SELECT path, modified_ms FROM artifact"
    before = site.select(changes)
    migrate(site, pantera, "oci", source.url, image_names=["app"])
    assert tag_dates(site) == BUILT
    pantera("migrate", "run")
    assert used_paths(site) == [] and site.select(changes) == before

    layer = f"layer {BUILT['1.9']}".encode()
    config = source.store(b'{"new": 1}', "application/vnd.oci.image.config.v1+json")
    source.add_image("old/app", "2.0", layer, config=config)
    del source.blobs[config["digest"]]  # The copy stops before its manifest.
    pantera("migrate", "run", code=1)
    assert used_paths(site) == [("app/_blobs/" + sha(layer).replace(":", "/"),)]


def first_date_s(site):
    query = "SELECT min(a.created_ms) / 1000 FROM artifact a JOIN repository r ON r.id = repo_id"
    return site.select(query + " WHERE r.name = ? AND version <> ''", site.repo)


@pytest.mark.parametrize("kind", [k for k in FORMATS if k.name != "conan"], ids=str)
def test_an_export_carries_the_date_and_is_no_use(site, pantera, tmp_path, kind):
    site.create(kind.name)
    with site.long_ago():
        site.publish("1.0.0")
    published = first_date_s(site)
    pantera("export", site.repo, "out")
    assert used_paths(site) == []

    for path in (tmp_path / "out").rglob("*"):
        os.utime(path)  # as `cp -r` does
    pantera("import", "out", site.create(kind.name))
    assert first_date_s(site) == published


def test_an_undated_file_stays_undated(site, pantera):
    site.create("file")
    headers = {"X-Pantera-Artifact-Origin": "old", "X-Pantera-Repo-Type": "file",
               "X-Pantera-Idempotency-Key": "k"}
    assert site.client.repo("PUT", f"/.import/{site.repo}/tool", b"tool", headers).status == 201
    pantera("export", site.repo, "out")
    pantera("import", "out", site.create("file"))
    assert site.client.must("GET", f"/repositories/{site.repo}/artifact?path=tool")["undated"]


SCANS = {"api_scan_permissions": ["write"]}


@pytest.mark.parametrize("name", ["npm", "docker"])
@pytest.mark.parametrize("permissions, is_use",
                         [({}, True), (SCANS, False), (SCANS | {"other": ["write"]}, True)],
                         ids=["reader", "scanner", "a build that also scans"])
def test_a_scanner_uses_nothing_but_is_in_the_history(site, name, permissions, is_use):
    account = site.create(name)
    site.client.put_role(account, {"*": ["read"]} | permissions)
    site.client.put_user(account, roles=[account])
    assert KINDS[name].publish(site.client, site.repo, account, "1.0.0").status < 300
    assert KINDS[name].download(site.node.client().login(account), site.repo, account, "1.0.0").status == 200
    assert bool(used_paths(site)) == is_use
    assert {row["user"] for row in downloads(site.client, f"{name}:{account}", 1)} == {account}


def test_an_export_is_in_the_history(site, pantera):
    assert KINDS["npm"].publish(site.client, site.create("npm"), "exported", "1.0.0").status < 300
    pantera("export", site.repo, "out")
    assert [row["user"] for row in downloads(site.client, "npm:exported", 1)] == ["admin"]
