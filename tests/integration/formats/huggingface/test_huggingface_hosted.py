# SPDX-License-Identifier: Apache-2.0
"""Commits and large files of hosted models, on three nodes."""

import json
import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import pytest

from command_line import Cli
from drivers import Huggingface
from huggingface_kit import api_path, commit_body, sha256
from pantera import PASSWORD

KIND = Huggingface()


class Model:
    def __init__(self, client, repo, name="acme/lib"):
        self.client, self.repo, self.name, self.api = client, repo, name, api_path(repo, name)

    def post(self, path, body):
        return self.client.repo("POST", f"{self.api}/{path}", json.dumps(body).encode())

    def commit(self, files, *lines, branch="main", **header):
        return self.client.repo("POST", f"{self.api}/commit/{branch}", commit_body(files, lines, **header))

    def read(self, path):
        return self.client.repo("GET", f"{self.api}/{path}").json()

    def files(self, revision="main"):
        paths = [file["rfilename"] for file in self.read(f"revision/{revision}")["siblings"]]
        folder = f"/{self.repo}/{self.name}/resolve/{revision}"
        return {path: self.client.repo("GET", f"{folder}/{path}").body for path in paths}

    def batch(self, data):
        body = json.dumps({"operation": "upload", "objects": [{"oid": sha256(data), "size": len(data)}]})
        return self.client.repo("POST", f"/{self.repo}/{self.name}.git/info/lfs/objects/batch", body.encode())

    def upload_path(self, data):
        return "/" + self.batch(data).json()["objects"][0]["actions"]["upload"]["href"].split("/", 3)[3]


def lfs_file(path, data):
    return "lfsFile", {"path": path, "algo": "sha256", "oid": sha256(data), "size": len(data)}


@pytest.fixture
def model(place):
    return Model(place.admin, place.repository(KIND))


def test_a_short_id_names_one_commit(model):
    for prefix in ("abcdef01", "abcdef02", "1234567"):
        assert model.commit({"a": prefix.encode()}, commitOid=prefix.ljust(40, "0")).status == 200
    for prefix in ("abcdef01", "1234567"):
        assert model.files(prefix) == {"a": prefix.encode()}
        assert model.read(f"commits/{prefix}")[0]["id"].startswith(prefix)
    for unclear in ("abcdef0", "123456"):
        assert "was not found" in model.read(f"revision/{unclear}")["error"]


def test_concurrent_commits_lose_nothing(place, model):
    def commit(number, **header):
        client = place.client(token=place.api_token).clients[number % 3]
        return Model(client, model.repo).commit({f"f{number}": b"%d" % number}, **header).status

    with ThreadPoolExecutor(12) as pool:
        assert set(pool.map(commit, range(12))) == {200}
        assert model.files() == {f"f{number}": b"%d" % number for number in range(12)}
        log = [one["id"] for one in model.read("commits/main")]
        assert [len(model.read(f"tree/{one}")) for one in log] == list(range(12, 0, -1))
        rivals = pool.map(lambda number: commit(number, parentCommit=log[0]), range(20, 26))
        assert sorted(rivals) == [200] + [412] * 5


def test_a_signed_url_stores_one_file_with_the_callers_rights(place, model):
    group = place.repository(KIND, "-group", members=[model.repo], upload_to=model.repo)
    rights = {group: ["read"], f"{model.repo}/acme/*": ["read", "write"]}
    place.admin.must("PUT", "/roles/acme", {"permissions": rights})
    place.admin.must("PUT", "/users/ann", {"pass": PASSWORD, "roles": ["acme"]})
    ann, nobody = Model(place.client(user="ann", password=PASSWORD), group), place.client()
    assert Model(ann.client, group, "other/lib").batch(b"data").status == 403
    path, later = ann.upload_path(b"data"), ann.upload_path(b"later")
    assert nobody.repo("PUT", path, b"else").status == 422
    assert nobody.repo("PUT", path.replace("acme/lib", "acme/other"), b"data").status == 401
    assert nobody.repo("GET", path).status == 401
    assert ann.commit({}, lfs_file("a", b"data")).status == 400
    assert [nobody.repo("PUT", path, b"data").status for _ in place.nodes] == [201] * 3
    assert ann.commit({}, lfs_file("a", b"data"), lfs_file("b", b"data")).status == 200
    assert ann.files() == {"a": b"data", "b": b"data"} and b"actions" not in ann.batch(b"data").body
    assert Model(place.admin, model.repo, "acme/other").commit({}, lfs_file("a", b"data")).status == 400
    assert ann.post("tag/main", {"tag": "v1"}).status == 200
    assert ann.client.repo("DELETE", f"{ann.api}/tag/v1").status == 403
    place.admin.must("PUT", "/roles/acme", {"permissions": {model.repo: ["read"]}})
    assert nobody.repo("PUT", later, b"later").status == 403


def test_a_bad_commit_changes_nothing(model):
    head = model.commit({"a": b"1"}).json()["commitOid"]
    for path in ("", "../b", "b//c", "/b", ".git/config", "b\tc", ".commit-1.json", "b" * 256):
        assert model.commit({path: b"2"}).status == 400, path
    for line in (("other", {}), ("file", {"path": "b"}), ("lfsFile", {"path": "b", "oid": "0"})):
        assert model.commit({"c": b"2"}, line).status == 400, line
    assert model.commit({"a/b": b"2"}).status == model.commit({"b": b"2"}, commitOid=head).status == 409
    headers = {"X-Pantera-Repo-Type": KIND.name, "X-Pantera-Idempotency-Key": "key"}
    assert model.client.repo("PUT", f"/.import/{model.repo}/acme/lib/{head}/b", b"2", headers).status == 409
    assert model.files() == {"a": b"1"} and len(model.read("commits/main")) == 1


def test_refused_files_are_not_uploaded(place, model):
    strict = place.repository(KIND, refuse_files=["*.pkl"])
    group = place.repository(KIND, "-group", members=[model.repo], upload_to=model.repo, refuse_files=["a/*"])
    for one in (Model(place.admin, strict), Model(place.admin, group)):
        asked = one.post("preupload/main", {"files": [{"path": "a/b.pkl", "size": 1}]})
        for refused in (asked, one.commit({"a/b.pkl": b"x"})):
            assert refused.status == 403 and b"refuse_files" in refused.body
    config = {"type": KIND.name, "storage": "default", "refuse_files": ["*.pkl, *.bin"]}
    assert place.admin.api("PUT", f"/repositories/{strict}", {"repo": config}).status == 400


def test_the_server_applies_gitignore(model):
    rules = "# notes\n.env \n*.log\n!keep.log\nruns/\n/top\n**/tmp/*.pt\r\n"
    ignored = ["a/.env", "a.log", "a/runs/keep.log", "top", "tmp/a.pt", "a/b/tmp/a.pt"]
    files = [{"path": path, "size": 1} for path in (*ignored, "keep.log", "runs", "a/top", "a.pt")]
    answers = model.post("preupload/main", {"files": files, "gitIgnore": rules}).json()["files"]
    assert [file["path"] for file in answers if file["shouldIgnore"]] == ignored


def object_sizes(place):
    """The collector may delete an object at any time."""
    sizes = []
    for path in Path(place.cluster.blobs).glob("blobs/*/*"):
        with suppress(FileNotFoundError):
            sizes.append(path.stat().st_size)
    return sizes


def test_retention_spares_refs_and_the_files_that_commits_share(place):
    model = Model(place.admin, place.repository(KIND, retention=[{"keep_versions": 1}]))
    weights = os.urandom(54321)
    steps = ({"weights": weights}, {"a": b"1"}, {"a": b"2"}, {"a": b"3"})
    commits = [model.commit(files).json()["commitOid"] for files in steps]
    model.post(f"tag/{commits[1]}", {"tag": "v1"})
    place.run_retention()
    assert [commit["id"] for commit in model.read("commits/main")] == [commits[3], commits[1]]
    assert model.files() == {"weights": weights, "a": b"3"}
    assert object_sizes(place).count(len(weights)) == 1
    assert place.admin.repo("DELETE", f"/{model.repo}/acme/lib/{commits[3]}/weights").status == 204
    assert model.files() == {"weights": weights, "a": b"1"}


def test_an_export_keeps_commits_and_branches(place, model, tmp_path):
    model.commit({".gitattributes": b"1", "empty": b"", "weights.sha256": b"5"}, summary="First")
    model.post("branch/next", {})
    model.commit({"a/b": b"2"})
    model.commit({"c": b"3"}, branch="next")
    copy = Model(place.admin, place.repository(KIND))
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{place.nodes[0].api_port}").login()
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{place.nodes[0].port}"
    cli("export", model.repo, str(tmp_path / "export"))
    cli("import", str(tmp_path / "export"), copy.repo)
    assert copy.read("commits/main") == model.read("commits/main")
    assert (copy.files(), copy.files("next")) == (model.files(), model.files("next"))


def stored_commits(place, model):
    folders = place.admin.must("GET", f"/repositories/{model.repo}/tree?path={model.name}")["items"]
    return {folder["name"] for folder in folders}


@pytest.mark.long
def test_commits_of_several_batches_stay_whole(place):
    """Rivals change files that the other one has written ahead. A refused commit leaves no file."""
    model = Model(place.admin, place.repository(KIND, write_policy="once"))
    assert model.commit({f"f{number}": b"old" for number in range(600)}).status == 200

    def commit(number, **header):
        rival = Model(place.client(token=place.api_token).clients[number % 3], model.repo)
        return rival.commit({f"f{number}": b"new"}, ("deletedFile", {"path": f"f1{number}"}), **header).status

    with ThreadPoolExecutor(3) as pool:
        assert set(pool.map(commit, range(3))) == {200}
        head = model.read("revision/main")["sha"]
        assert sorted(pool.map(lambda n: commit(n, parentCommit=head), range(3, 6))) == [200, 412, 412]
    assert model.commit({"f599/below a file": b"x"}).status == 409
    stored = f"/repositories/{model.repo}/artifact/download?path=acme/lib/{head}"
    for number in range(3):
        assert place.admin.api("GET", f"{stored}/f{number}").body == b"new"
        assert place.admin.api("GET", f"{stored}/f1{number}").status == 404
    assert stored_commits(place, model) == {one["id"] for one in model.read("commits/main")}


@pytest.mark.long
def test_a_commit_with_the_most_files(place):
    for client in place.admin.clients:  # One request stores 10,000 objects.
        client.close()
        client.timeout = 300
    model = Model(place.admin, place.repository(KIND, keep_deleted="7d"))
    first = model.commit({f"data/{number}": b"%d" % number for number in range(10000)}).json()["commitOid"]
    assert model.commit({"one more": b"x"}).status == 413
    second = model.commit({"other": b"x"}, ("deletedFile", {"path": "data/0"})).json()["commitOid"]
    assert len(Model(place.admin, place.proxy(KIND, model.repo)).read("revision/main")["siblings"]) == 10000
    assert place.admin.repo("DELETE", f"/{model.repo}/acme/lib/{second}/other").status == 204
    assert stored_commits(place, model) == {first}
    place.admin.must("POST", f"/repositories/{model.repo}/restore", {"path": f"acme/lib/{second}"})
    assert place.admin.repo("GET", f"/{model.repo}/acme/lib/resolve/{second}/data/9999").body == b"9999"
    body = b'{"organization": "acme", "name": "lib"}'
    assert place.admin.repo("DELETE", f"/{model.repo}/api/repos/delete", body).status == 204
    assert place.admin.must("GET", f"/repositories/{model.repo}/tree")["items"] == []


def test_small_shards_of_a_data_set_go_through_lfs(place):
    files = [{"path": f"data/train.{ending}", "size": 9} for ending in ("parquet", "arrow", "json")]
    path = f"/{place.repository(KIND)}/api/datasets/acme/reviews/preupload/main"
    agent = {"User-Agent": "datasets/4.0.0; hf_hub/2.8.0"}
    answers = place.admin.repo("POST", path, json.dumps({"files": files}).encode(), agent).json()["files"]
    assert [file["uploadMode"] for file in answers] == ["lfs", "lfs", "regular"]
