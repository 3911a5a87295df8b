# SPDX-License-Identifier: Apache-2.0
"""What came with 0.3.0 for moving in and out: plans of migrations, old passwords, exports, and the dialects
of Nexus and Artifactory."""
import json

from compat_packages import drivers
from oci import push_image

NEXUS, ARTIFACTORY = "/service/rest/v1", "/artifactory/api"
FORM = b'--b\r\nContent-Disposition: form-data; name="raw.asset1"; filename="f"\r\n\r\nx\r\n--b--\r\n'


def fill_old_server(artifactory):
    for name in ("moved-first", "moved-later"):
        artifactory.repository(name, "local", "Generic")
        artifactory.files[name] = {"a/b.txt": (name.encode(), {"team": ["x"]})}
    artifactory.add("api/security/groups", "name", {"name": "devs"})
    artifactory.user("ben", groups=["devs"])
    artifactory.permission("read", ["ANY"], groups={"devs": ["read"]})


def exported(release):
    """`pantera import` does not read conan."""
    return [kind for kind in drivers(release) if kind.name != "conan"]


def fill(site, artifactory):
    """Leaves a migration that is half done, and an export of each format, in the node's folder."""
    site.admin.must("PUT", "/old-server", {"url": f"{artifactory.url}/", "period": "1d"})
    site.admin.must("DELETE", "/old-server")
    site.must_run(f"migrate artifactory {artifactory.url} --source-user admin")
    site.must_run("migrate run --repo moved-first")
    for kind in exported(site.release):
        site.must_run(f"export {kind}-hosted export-{kind}")


def look(site):
    paths = [f"{NEXUS}/repositories/released", f"{NEXUS}/components?repository=promoted",
             f"{NEXUS}/assets?repository=released", f"{ARTIFACTORY}/repositories/entrance",
             f"{ARTIFACTORY}/storage/released", f"{ARTIFACTORY}/storage/moved-first/a/b.txt",
             f"{ARTIFACTORY}/storage/moved-first/a/b.txt?properties", "/repository/promoted/@scope%2flib"]
    return {path: site.admin.get(path).json() for path in paths} | site.pages(["/old-server"])


def tour(site):
    """The tour's own test notices an endpoint that has not succeeded."""
    repositories = {"brief": "file", "brief-copy": "file", "brief-moved": "file", "brief-images": "docker"}
    for name, kind in repositories.items():
        site.put_repository(name, kind)
    tour_nexus(site.admin)
    tour_artifactory(site.admin)
    for name in repositories:
        site.admin.must("DELETE", f"/repositories/{name}")


def tour_nexus(admin):
    for kind in ("components", "assets"):
        admin.repo("POST", f"{NEXUS}/components?repository=brief", FORM,
                   {"Content-Type": "multipart/form-data; boundary=b"})
        (item,) = admin.get(f"{NEXUS}/{kind}?repository=brief").json()["items"]
        for method in ("GET", "DELETE"):
            admin.repo(method, f"{NEXUS}/{kind}/{item['id']}")
    for path in ("status", "status/writable", "repositories"):
        admin.get(f"{NEXUS}/{path}")
    for path in ("search", "search/assets", "search/assets/download"):
        admin.repo("GET", f"{NEXUS}/{path}?repository=released&name=team/a.txt")
    for path in ("released", "released/team/"):
        admin.repo("GET", f"/service/rest/repository/browse/{path}")


def tour_artifactory(admin):
    for path in ("system/ping", "system/version", "repositories"):
        admin.get(f"{ARTIFACTORY}/{path}")
    admin.put("/artifactory/brief/a;stage=new", b"a")
    admin.repo("POST", f"{ARTIFACTORY}/search/aql", b'items.find({"repo": "brief"}).include("*", "property")')
    for path in ("brief", "brief/a"):
        admin.repo("PUT", f"{ARTIFACTORY}/storage/{path}?properties=team=x")
        admin.repo("DELETE", f"{ARTIFACTORY}/storage/{path}?properties=team")
    for path in ("copy/brief/a?to=brief/b", "move/brief/b?to=brief/c", "copy/brief?to=brief-copy",
                 "move/brief?to=brief-moved"):
        admin.repo("POST", f"{ARTIFACTORY}/{path}")
    push_image(admin, "brief-images/app", "1")
    promotion = {"targetRepo": "brief-images", "dockerRepository": "app", "tag": "1", "targetTag": "2"}
    admin.repo("POST", f"{ARTIFACTORY}/docker/brief-images/v2/promote", json.dumps(promotion).encode())
