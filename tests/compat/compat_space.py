# SPDX-License-Identifier: Apache-2.0
"""What came with 0.8.0 for deleting and for storage space: deletions and their undo, deleted repositories,
more kinds of retention rule, build caches, and the sizes of packages and folders."""
from compat_packages import DRIVERS, VERSIONS, content, publish
from oci import expect, push_image

NPM = DRIVERS["npm"]
LAYER = b"the layer of a deleted image"
BUILDS = {"nightly/1/app.zip": b"1", "nightly/2/app.zip": b"22", "nightly/3/app.zip": b"333"}
RULES = {
    "builds": [{"folders": "nightly/*", "keep_versions": 1, "older_than": "300d"}],
    "undoable-images": [{"untagged": True, "older_than": "300d"}, {"protect": True, "versions": ["v*"]}],
}


def deletion_in(site, repo):
    """The path of the repository's newest deletion."""
    items = site.admin.must("GET", "/deletions")["items"]
    newest = next(item for item in items if item["repository"] == repo)
    return f"/deletions/{newest['id']}"


def fill(site):
    fill_deletions(site)
    site.put_repository("builds", "file", retention=RULES["builds"])
    for path, data in BUILDS.items():
        site.admin.put(f"/builds/{path}", data)
    site.put_repository("build-cache", "file", build_cache=True, quota=1000)
    site.admin.put("/build-cache/cas/result", b"a cached result")


def fill_deletions(site):
    """A version, an image and a repository that can be restored, and a file that has been purged."""
    admin = site.admin
    site.put_repository("undoable", "npm")
    for version in VERSIONS:
        publish(admin, NPM, "undoable", "regretted", version)
    admin.must("DELETE", f"/repositories/undoable/packages/regretted?version={VERSIONS[1]}")

    site.put_repository("undoable-images", "docker", retention=RULES["undoable-images"])
    push_image(admin, "undoable-images/app", "v1")
    push_image(admin, "undoable-images/app", "regretted", LAYER)
    admin.must("DELETE", "/repositories/undoable-images/packages/app?version=regretted")
    expect(admin, "GET", "/v2/undoable-images/app/manifests/regretted", 404)

    site.put_repository("vanished", "npm", description="Deleted by mistake")
    publish(admin, NPM, "vanished", "inside", "1.0.0")
    site.put_repository("vanished-group", "npm-group", members=["undoable", "vanished"])
    admin.must("DELETE", "/repositories/vanished")

    site.put_repository("purged", "file")
    admin.put("/purged/secret", b"a secret")
    admin.must("DELETE", "/repositories/purged/artifacts", {"path": "secret"})
    admin.must("POST", f"{deletion_in(site, 'purged')}/purge")
    site.kept["deletions"] = {repo: deletion_in(site, repo)
                              for repo in ("undoable", "undoable-images", "vanished", "purged")}
    site.kept["deletion"] = site.kept["deletions"]["undoable"].rpartition("/")[2]


def look(site):
    admin = site.admin
    seen = {f"the deletion in {repo}": [admin.must("GET", path), admin.must("GET", f"{path}/files")]
            for repo, path in site.kept["deletions"].items()}
    assert [deletion["state"] for deletion, _ in seen.values()] == ["kept", "kept", "kept", "purged"]
    seen["a cached result"] = content(admin.get("/build-cache/cas/result"))
    assert admin.repo("PUT", "/build-cache/cas/large", b"x" * 2000).status == 413
    (folder,) = admin.must("GET", "/repositories/builds/folders")["items"]
    assert folder["size"] == sum(map(len, BUILDS.values()))
    return seen | site.pages([
        "/repositories/build-cache", "/repositories/builds/folders?path=nightly",
        *(f"/repositories/{repo}{page}" for repo in RULES for page in ("", "/retention", "/packages"))])


def tour(site):
    admin, repo = site.admin, "/repositories/brief"
    site.put_repository("brief", "file", retention=[{"older_than": "300d"}])
    admin.put("/brief/a.txt", b"a")
    admin.must("DELETE", f"{repo}/artifacts", {"path": "a.txt"})
    admin.must("POST", f"{deletion_in(site, 'brief')}/undo", {})
    admin.must("DELETE", f"{repo}/artifacts", {"path": "a.txt"})
    admin.must("POST", f"{repo}/purge", {})
    site.pages([f"{repo}/move", "/dashboard/space"])
    site.run_job(f"{repo}/retention")
    admin.must("DELETE", repo)
