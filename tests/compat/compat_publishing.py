# SPDX-License-Identifier: Apache-2.0
"""What came with 0.6.0 for publishing: pins of deleted releases, tag history, shared layers, pull rules,
unfinished Maven deploys and searchable descriptions."""
import json
import pathlib

from compat_moving import FORM
from compat_packages import DRIVERS, publish
from npm_kit import document, tgz
from oci import expect, push_image
from pantera import wait_until

MAVEN = {"User-Agent": "Apache-Maven/3.9.9"}
LIBRARY = "/deploying/org/example/lib"
PINNED = b"the first build"
SEARCH = "/search/packages?q=marmalade"


def fill(site):
    fill_pins(site)
    fill_images(site)
    fill_deploys(site)
    fill_project(site)
    fill_description(site)


def fill_description(site):
    site.put_repository("described", "npm")
    about = {"description": "Makes marmalade", "keywords": ["orange"]}
    sent = document("jam", "1.0.0", tgz("jam", "1.0.0", **about))
    sent["versions"]["1.0.0"] |= about
    assert site.admin.repo("PUT", "/described/jam", json.dumps(sent).encode()).status < 300
    wait_until("the description", lambda: site.unrecorded().must("GET", SEARCH)["items"], 60, 0.1)


def fill_pins(site):
    admin = site.admin
    site.put_repository("pinned-files", "file", write_policy="once")
    for path in ("kept", "freed-by-request", "freed-by-command"):
        admin.put(f"/pinned-files/{path}", PINNED)
        admin.must("DELETE", "/repositories/pinned-files/artifacts", {"path": path})
    site.put_repository("pinned", "npm", write_policy="once")
    for version in ("1.0.0", "1.1.0"):
        publish(admin, DRIVERS["npm"], "pinned", "final", version)
        admin.must("DELETE", f"/repositories/pinned/packages/final?version={version}")


def fill_images(site):
    """A tag that has moved, a deleted tag, and a layer that two packages share."""
    admin = site.admin
    site.put_repository("tagged", "docker", quota="1GB", retention=[{"match": "pr-*", "older_than": "300d"}])
    for name, tag, layer in (("app", "stable", b"one"), ("app", "stable", b"two"), ("app", "pr-1", b"two"),
                             ("twin", "stable", b"two")):
        push_image(admin, f"tagged/{name}", tag, layer)
    expect(admin, "DELETE", "/v2/tagged/app/manifests/pr-1", 202)
    site.put_repository("guarded", "docker", write_policy="once", protect_immutable_tags=True,
                        pulls={"refuse_from": "high", "only_fixed": True})
    push_image(admin, "guarded/app", "1.0")


def fill_deploys(site):
    """Maven has deployed 1.0, and has not yet sent the metadata that completes 1.1."""
    site.put_repository("deploying", "maven")
    for version in ("1.0", "1.1"):
        pom = ("<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>"
               f"<artifactId>lib</artifactId><version>{version}</version></project>")
        deploy(site, f"{version}/lib-{version}.pom", pom)
        deploy(site, f"{version}/lib-{version}.jar", version)
    finish_deploy(site, "1.0")
    assert deployed_versions(site) == {"1.0"}


def deploy(site, path, text):
    response = site.admin.repo("PUT", f"{LIBRARY}/{path}", text.encode(), MAVEN)
    assert response.status == 201, response


def finish_deploy(site, version):
    deploy(site, "maven-metadata.xml",
           f"<metadata><versioning><versions><version>{version}</version></versions></versioning></metadata>")


def deployed_versions(site):
    return set(DRIVERS["maven"].parse(site.admin.get(f"{LIBRARY}/maven-metadata.xml").body))


def fill_project(site):
    """The input of `pantera go` and `pantera convert`."""
    folder = pathlib.Path(site.node.dir)
    (folder / "module").mkdir()
    (folder / "module/go.mod").write_text("module example.com/made\n")
    (folder / "package-lock.json").write_text('{"lockfileVersion": 3, "packages": {}}\n')


def look(site):
    admin = site.admin
    rejected = {
        "a pinned file": admin.repo("PUT", "/pinned-files/kept", b"another build").status,
        "a pinned version": DRIVERS["npm"].publish(admin, "pinned", "final", "1.0.0", "other").status,
        "a protected tag": admin.repo("DELETE", "/v2/guarded/app/manifests/1.0").status,
    }
    assert set(rejected.values()) <= {403, 405, 409}, rejected
    return rejected | {"complete deploys": deployed_versions(site)} | site.pages([
        "/repositories/tagged/tag-history?package=app", "/repositories/tagged", "/repositories/guarded",
        "/repositories/described/packages", SEARCH, "/settings/publishing", "/settings/retention"])


def tour(site):
    admin = site.admin
    admin.must("POST", "/repositories/pinned-files/free", {"path": "freed-by-request"})
    site.put_repository("brief", "file")
    admin.request(site.node.api_port, "POST", "/api/v1/repositories/brief/components", FORM,
                  {"Content-Type": "multipart/form-data; boundary=b"})
    admin.must("DELETE", "/repositories/brief")
