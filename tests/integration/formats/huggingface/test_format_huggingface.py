# SPDX-License-Identifier: Apache-2.0
"""Models and data sets, with the real huggingface_hub as their client."""

import os
import subprocess
from pathlib import Path

import pytest

from drivers import Huggingface
from huggingface_kit import CLIENTS, Hf, files_in, sha256
from tools import script

KIND = Huggingface()
FILES = {
    "README.md": b"---\nlicense: mit\n---\n# A model\n",
    "empty": b"",
    "größe/a b+c%.json": b"{}",
    "model.safetensors": os.urandom(3 << 20),
}
every_client = pytest.mark.parametrize("version", ["2", pytest.param("0.36", marks=pytest.mark.long)])


@pytest.fixture
def hf(place, tmp_path, version):
    def make(repo, **variables):
        number = next(place.numbers)
        endpoint = f"http://127.0.0.1:{place.nodes[number % 3].port}/{repo}"
        return Hf(version, tmp_path / f"home{number}", endpoint, place.api_token, **variables)

    return make


@pytest.fixture
def folder(tmp_path):
    for path, data in FILES.items():
        (tmp_path / "model" / path).parent.mkdir(exist_ok=True)
        (tmp_path / "model" / path).write_bytes(data)
    return tmp_path / "model"


@every_client
@pytest.mark.parametrize("repo_type", ["model", pytest.param("dataset", marks=pytest.mark.long)])
def test_a_snapshot_is_uploaded_and_downloaded(place, hf, folder, repo_type):
    hosted = place.repository(KIND)
    inbox = place.repository(KIND, "-group", members=[hosted], upload_to=hosted)
    hf(inbox, HF_HUB_DISABLE_XET="1").run("upload", "Acme/Lib", folder, "--repo-type", repo_type)
    for repo in (hosted, place.repository(KIND, "-group", members=[place.proxy(KIND, hosted)])):
        assert hf(repo).snapshot("Acme/Lib", "--repo-type", repo_type) == FILES


WITHOUT_RIGHTS = """
import os
def error_of(function, *arguments, **keywords):
    try:
        function(*arguments, **keywords)
    except Exception as raised:
        return f"{type(raised).__name__}: {raised}"
    return ""

card = dict(path_or_fileobj=b"# A model", path_in_repo="README.md", repo_id="acme/lib")
file, writer = ("acme/lib", "README.md"), os.environ["WRITER"]
upload_file(**card, token=writer)
assert "Invalid token" in error_of(upload_file, **card, token="wrong")
assert "Invalid token" in error_of(hf_hub_download, *file, token="wrong")
assert "no permission" in error_of(hf_hub_download, *file, token=writer)
for repo in (os.environ["HIDDEN"], "missing"):
    endpoint = os.path.dirname(os.environ["HF_ENDPOINT"]) + "/" + repo
    print(error_of(hf_hub_download, *file, token=writer, endpoint=endpoint))
"""


@every_client
def test_the_client_shows_what_is_wrong_with_its_token(place, hf):
    hosted, hidden = place.repository(KIND), place.repository(KIND)
    limited = {"label": "writer", "repositories": {hosted: ["write"]}}
    token = place.admin.must("POST", "/auth/token/generate", limited)["token"]
    said = hf(hosted, WRITER=token, HIDDEN=hidden).python(WITHOUT_RIGHTS)
    assert said.count("RepositoryNotFoundError") == 2


LIFE_OF_A_MODEL = """
def raises(error, function, *arguments, **keywords):
    try:
        function(*arguments, **keywords)
    except Exception as raised:
        return error in repr(raised)

def add(path, data, **keywords):
    return upload_file(path_or_fileobj=data, path_in_repo=path, repo_id=M, **keywords)

M = create_repo("lib").repo_id
assert M == whoami()["name"] + "/lib" == create_repo(M, exist_ok=True).repo_id
assert raises("409", create_repo, M) and list_repo_files(M) == []
first = add("a/b/large", bytes(3 << 20)).oid
assert add("a/b/large", bytes(3 << 20)).oid == first
create_branch(M, branch="try/it")
create_tag(M, tag="v1")
assert raises("409", create_tag, M, tag="v1") and raises("RevisionNotFound", add, "x", b"x", revision="v1")
add("on branch", b"1", revision="try/it")
assert add("proposed", b"2", create_pr=True).pr_revision == "refs/pr/1"
add("amended", b"3", revision="refs/pr/1")
moves = [CommitOperationCopy("a/b/large", "moved"), CommitOperationDelete("a/")]
create_commit(M, moves, commit_message="Move", parent_commit=first)
assert raises("412", add, "late", b"4", parent_commit=first) and raises("EntryNotFound", delete_file, "x", M)
assert list_repo_files(M) == ["moved"] and list_repo_files(M, revision="v1") == ["a/b/large"]
assert list_repo_files(M, revision="refs/pr/1") == ["a/b/large", "amended", "proposed"]
assert open(hf_hub_download(M, "proposed", revision="refs/pr/1")).read() == "2"
assert [entry.path for entry in list_repo_tree(M, "a/b", revision="try/it")] == ["a/b/large"]
assert [e.path for e in get_paths_info(M, ["a", "x", "on branch"], revision="try/it")] == ["a", "on branch"]
assert [commit.commit_id == first for commit in list_repo_commits(M, revision="try/it")] == [0, 1, 0]
assert model_info(M, files_metadata=True).siblings[0].size == 3 << 20 and not file_exists(M, "x")
refs = list_repo_refs(M, include_pull_requests=True)
assert sorted(r.name for r in refs.branches + refs.tags + refs.pull_requests) == ["1", "main", "try/it", "v1"]
delete_branch(M, branch="try/it")
delete_tag(M, tag="v1")
assert not revision_exists(M, "v1") and not revision_exists(M, "try/it") and revision_exists(M, first)
delete_repo(M)
delete_repo(M, missing_ok=True)
print("exists:", repo_exists(M))
"""


@every_client
def test_branches_tags_and_pull_requests(place, hf):
    assert "exists: False" in hf(place.repository(KIND), HF_HUB_DISABLE_XET="1").python(LIFE_OF_A_MODEL)


@pytest.mark.long
@pytest.mark.parametrize("version", ["2"])
def test_an_upload_by_xet_says_what_to_do(place, hf, folder):
    client = hf(place.repository(KIND))
    assert "pantera-r" in client.run("auth", "login", "--token", place.api_token)
    assert "HF_HUB_DISABLE_XET=1" in client.run("upload", "acme/lib", folder, ok=False)


@pytest.mark.long
@pytest.mark.parametrize("version", ["2"])
@pytest.mark.parametrize("ending", ["parquet", "arrow"])
def test_a_small_shard_needs_no_variable(place, hf, tmp_path, ending):
    client, shard = hf(place.repository(KIND)), tmp_path / f"train-00000-of-00001.{ending}"
    shard.write_bytes(b"PAR1")
    client.run("upload", "acme/lib", shard, "--repo-type", "dataset")
    assert client.snapshot("acme/lib", "--repo-type", "dataset") == {shard.name: b"PAR1"}


@pytest.mark.long
@every_client
def test_the_client_shows_why_it_is_refused(place, hub, hf, version):
    old, young = hub.commit({"a": b"old", "b.pkl": b"code"}), hub.commit({"a": b"young"}, days=1)
    proxy = place.proxy_of(KIND, [{"url": hub.url}], cooldown={"duration": "P7D"}, refuse_files=["*.pkl"])
    client = hf(proxy)
    said = client.run("download", "acme/lib")
    assert f"snapshots/{old}" in said
    assert ("older commit" in said and "'b.pkl' are omitted" in said) == (version == "2")
    assert "TOO_YOUNG" in client.run("download", "acme/lib", "--revision", young, ok=False)
    assert "refuse_files" in client.run("download", "acme/lib", "b.pkl", ok=False)
    client = hf(place.proxy_of(KIND, [{"url": hub.url}]))
    client.run("download", f"acme/{proxy}")
    place.admin.must("POST", "/blocks", {"package": f"huggingface:acme/{proxy}", "reason": "steals tokens"})
    for call in (f"snapshot_download('acme/{proxy}')", f"hf_hub_download('acme/{proxy}', 'a')"):
        assert "steals tokens" in client.python(call, ok=False), "the client has used its copy"


@pytest.mark.long
@every_client
def test_a_real_model_arrives_also_without_its_upstream(place, hub, hf, tmp_path):
    """The standard client fetches the model with this machine's configuration."""
    model, program = "timm/resnet18.a1_in1k", script("python-clients", CLIENTS["2"]) + "/hf"
    command = [program, "download", model, "config.json", "model.safetensors", "--local-dir", "real"]
    subprocess.run(command, cwd=tmp_path, check=True, timeout=600)
    real = files_in(tmp_path / "real")
    assert len(real["model.safetensors"]) > 40_000_000
    hub.commit(real)
    proxy = place.proxy_of(KIND, [{"url": hub.url}])
    for _ in ("running", "stopped"):
        got = hf(proxy).snapshot(model)
        assert {path: sha256(got[path]) for path in got} == {path: sha256(real[path]) for path in real}
        hub.close()
    assert sorted(hub.sent) == sorted(real)


@pytest.mark.long
@pytest.mark.parametrize("version", ["2"])
def test_a_file_above_five_gigabytes(place, hf, tmp_path):
    hosted, size = place.repository(KIND), (5 << 30) + 3
    with open(tmp_path / "large", "wb") as file:
        file.seek(size - 3)
        file.write(b"end")
    hf(hosted, HF_HUB_DISABLE_XET="1").run("upload", "acme/lib", tmp_path / "large")
    got = place.admin.repo("GET", f"/{hosted}/acme/lib/resolve/main/large", headers={"Range": "bytes=-4"})
    assert (got.body, got.headers["X-Linked-Size"]) == (b"\0end", str(size))
    place.admin.must("DELETE", f"/repositories/{hosted}")
    for path in Path(place.folder).glob("**/blobs/**/*"):  # pytest keeps the folders of its last runs
        if path.is_file() and path.stat().st_size == size:
            path.unlink(missing_ok=True)


@pytest.mark.long
@pytest.mark.parametrize("version", ["2"])
def test_the_client_waits_for_the_end_of_a_rate_limit(place, hf, hub):
    """The pause is longer than all of the client's own retries."""
    hub.commit({"a": b"a"})

    def limit_once(request, *_):
        del hub.send_file
        request.answer(429, b"", {"RateLimit": '"resolvers";r=0;t=40'})
    hub.send_file = limit_once
    assert hf(place.proxy_of(KIND, [{"url": hub.url}])).snapshot("acme/lib") == {"a": b"a"}
