# SPDX-License-Identifier: Apache-2.0
"""C and C++ packages, with the real conan 2 as their client."""

import glob
import json
import time

import pytest

from upstream import Upstream
from conan_kit import Conan


def put_repo(client, name="conan", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"conan{suffix}", **keys}})


def publish_packages(site, tmp_path):
    """Makes a hosted repository, a proxy of it and a group of both. Returns the client that has uploaded."""
    admin = site.admin()
    token = admin.must("POST", "/auth/token/generate", {"label": "conan"})["token"]
    put_repo(admin)
    put_repo(
        admin, "mirror", "-proxy", remotes=[{"url": f"http://127.0.0.1:{site.port}/conan", "token": token}]
    )
    put_repo(admin, "all", "-group", members=["mirror", "conan"])
    author = Conan(tmp_path / "author", site, "conan")
    author.create("lib", "1.0")
    author.create("app", "2.0", ["lib/1.0"], "from app")
    author.run("upload", "*", "-r", "pantera", "--confirm")
    return author


def assert_installs(site, tmp_path, repo):
    Conan(tmp_path / repo, site, repo).run("install", "--requires=app/2.0", "-r", "pantera")
    packages = glob.glob(f"{tmp_path}/{repo}/cache/p/*/p/text.txt")
    assert {open(path, encoding="ascii").read() for path in packages} == {"x", "from app"}


def test_conan_uploads_and_installs(make_site, tmp_path):
    site = make_site()
    publish_packages(site, tmp_path)
    assert_installs(site, tmp_path, "all")


@pytest.mark.long
def test_conan_lists_installs_and_removes(make_site, tmp_path):
    site = make_site()
    admin, author = site.admin(), publish_packages(site, tmp_path)
    assert "app/2.0" in author.run("list", "ap*", "-r", "pantera")
    assert admin.get("/conan/v2/conans/search?q=app*").json() == {"results": ["app/2.0"]}
    listed = json.loads(author.run("list", "lib/1.0:*", "-r", "pantera", "--format=json"))
    revision = next(iter(listed["pantera"]["lib/1.0"]["revisions"].values()))
    assert next(iter(revision["packages"].values()))["info"]["settings"]["os"] == "Linux"
    for repo in ("conan", "mirror"):
        assert_installs(site, tmp_path, repo)
    author.run("remove", "lib/1.0", "-r", "pantera", "-c")
    assert author.run("search", "lib", "-r", "pantera").count("lib/1.0") == 0
    with open(f"{author.run('cache', 'path', 'app/2.0').strip()}/conanfile.py", "a", encoding="ascii") as f:
        f.write("# other content in the same revision")
    assert "already" in author.run("upload", "app/2.0", "-r", "pantera", "--force", ok=False)
    user, token = site.stranger("conan", "read")
    author.run("remote", "login", "pantera", user, "-p", token)
    assert "no permission to write" in author.run("upload", "lib/1.0", "-r", "pantera", ok=False)


@pytest.mark.long
def test_conan_uses_an_older_revision_during_a_cooldown(make_node, tmp_path):
    """The versions of a recipe are its revisions. The client builds the newest one that is old enough."""
    node, up = make_node(), Upstream()
    admin, revisions = node.admin(), []
    put_repo(admin, "mirror", "-proxy", remotes=[{"url": up.url}], cooldown={"duration": "P7D"})
    author, recipe = Conan(tmp_path / "author", node, "mirror"), "v2/conans/lib/1.0/_/_/revisions"
    for text, days in (("old", 30), ("young", 1)):
        author.create("lib", "1.0", text=text)
        listed = json.loads(author.run("list", "lib/1.0#latest", "--format=json"))["Local Cache"]["lib/1.0"]
        (revision,) = listed["revisions"]
        date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))
        revisions.insert(0, {"revision": revision, "time": date})
        files = {name: {} for name in ("conanfile.py", "conanmanifest.txt")}
        up.files[f"{recipe}/{revision}/files"] = json.dumps({"files": files}).encode()
        for name in files:
            with open(f"{author.run('cache', 'path', 'lib/1.0').strip()}/{name}", "rb") as f:
                up.add(f"{recipe}/{revision}/files/{name}", f.read(), days)
    up.files[recipe] = json.dumps({"revisions": revisions}).encode()
    user = Conan(tmp_path / "user", node, "mirror")
    user.run("install", "--requires=lib/1.0", "-r", "pantera", "--build=missing")
    (built,) = glob.glob(f"{tmp_path}/user/cache/p/b/*/p/text.txt")
    assert open(built, encoding="ascii").read() == "old"
    young = admin.repo("GET", f"/mirror/{recipe}/{revisions[0]['revision']}/files/conanfile.py")
    assert young.status == 403 and b"blocked" in young.body, young
    up.close()
