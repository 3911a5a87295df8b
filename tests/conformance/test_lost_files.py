# SPDX-License-Identifier: Apache-2.0
"""The answer for a lost file says "upload the file again". That works in every format, at once."""
import os
import uuid

import pytest

from backup_site import BackupSite, objects, spoil
from conditions import CONDITIONS
from drivers import FORMATS
from oci import call, make_repo, push_blob, sha
from pantera import wait_until
from replicas import select


def every_format_but(name):
    return pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name != name], ids=str)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """On three nodes a write takes long enough for a download to overtake it."""
    with CONDITIONS["three nodes"].place(tmp_path_factory.mktemp("lost")) as place:
        yield place


def lose_files(site, repo):
    query = ("SELECT DISTINCT b.key FROM artifact a JOIN blob b ON b.id = a.blob_id "
             "JOIN repository r ON r.id = a.repo_id WHERE r.name = ? AND a.doc IS NOT NULL")
    for key, in select(site.cluster.leader(), query, repo):
        os.unlink(os.path.join(site.nodes[0].config["storage"]["path"], key))


def lose_and_send_again(site, kind, repo, requests):
    def send():
        return max(site.admin.repo(*request).status for request in requests)

    def download():
        return kind.download(site.admin, repo, kind.packages[0], "1.0.0")

    assert send() < 300
    before = download()
    assert before.status == 200
    lose_files(site, repo)
    assert download().status >= 400
    if send() >= 300:  # some formats refuse every second upload of a version
        wait_until("the refused bytes have repaired the file", lambda: download().status == 200)
    assert download().body == before.body


@every_format_but("huggingface")  # a commit cannot be repeated
def test_a_repeated_upload_brings_a_lost_file_back(site, kind):
    repo = site.repository(kind)
    lose_and_send_again(site, kind, repo, kind.requests(site.admin, repo, kind.packages[0], "1.0.0"))


@every_format_but("docker")  # an image is not one file
def test_an_import_with_the_same_key_brings_a_lost_file_back(site, kind):
    repo, package = site.repository(kind), kind.packages[0]
    headers = {"X-Pantera-Repo-Type": kind.name, "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
    path = f"/.import/{repo}/{kind.file(package, '1.0.0')}"
    data = kind.archive(site.admin, package, "1.0.0")
    lose_and_send_again(site, kind, repo, [("PUT", path, data, headers)])


@pytest.mark.long
def test_a_push_does_not_skip_a_layer_that_a_check_found_damaged(make_node, tmp_path):
    single = BackupSite(make_node(), tmp_path / "backups")
    admin, path = single.admin, f"/v2/own/app/blobs/{sha(b'layer')}"
    make_repo(admin, "own")
    push_blob(admin, "own/app", b"layer")
    spoil(objects(single.node.dir, b"layer")[0])
    assert single.job("/check")["state"] == "failed"
    assert call(admin, "HEAD", path).status == 404
    push_blob(admin, "own/app", b"layer")
    assert call(admin, "HEAD", path).status == 200
    assert call(admin, "GET", path).body == b"layer"
