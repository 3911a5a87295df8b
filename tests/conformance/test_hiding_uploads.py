# SPDX-License-Identifier: Apache-2.0
"""An upload that hides a package which a group has served says so, where the client shows it, and names the
command that brings the package back."""
import re
from urllib.parse import unquote

import pytest

from drivers import FORMATS
from pantera import PASSWORD, wait_until
from stand_ins import BOTH

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
HEADERS = {"npm": "npm-notice", "nuget": "X-NuGet-Warning", "docker": "Warning", "pub": "Pantera-Warning"}
pytestmark = pytest.mark.upgraded


def wait_cached(admin, proxy):
    wait_until("the proxy's copy", lambda: admin.must("GET", f"/repositories/{proxy}/tree")["items"])


class Served:
    """A group that has served version 1.9.0 of a package from its proxy."""

    def __init__(self, place, kind, relay, upstream_prefix=""):
        self.place, self.kind, self.package = place, kind, kind.packages[0]
        self.version = "1.0.0" if kind.name == "conan" else "1.9.0"  # Each version of a recipe is a package.
        self.origin = place.filled(kind, [upstream_prefix + self.package], [self.version])
        self.hosted = place.repository(kind)
        if kind.name == "docker":  # so that the image has the same name in both members
            relay.real_path = lambda path: path.replace("/v2/", f"/v2/{self.origin}/")
        self.proxy = place.proxy_of(kind, [relay.remote(kind, self.origin)])
        self.group = place.group(kind, self.hosted, self.proxy)
        wait_until("the upstream's version", self.is_available)
        wait_cached(place.admin, self.proxy)
        place.configure(self.origin, description="public")  # This write follows that of the copy.

    def is_available(self):
        if self.kind.index_is_catalog:  # Clients learn a file's path from it.
            self.kind.versions(self.place.admin, self.group, self.package)
        return self.kind.download(self.place.admin, self.group, self.package, self.version).status == 200

    def upload(self, version="1.0.0", package=None, client=None):
        """Returns the warnings that the client gets."""
        client, shown = client or self.place.admin, ""
        for request in self.kind.requests(client, self.hosted, package or self.package, version, "ours"):
            response = client.repo(*request)
            assert response.status < 300, response
            if header := HEADERS.get(self.kind.name):
                shown += unquote(response.headers.get(header, ""))
            else:
                shown += response.body.decode(errors="replace")
        return warnings_in(shown)


def warnings_in(text):
    """The group and the command of each."""
    return re.findall(r"the group '([^']+)' now hides .*?allow_upstream: `pantera ([^`]+)`", text)


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_the_first_upload_of_a_served_name_names_the_remedy(place, kind, relay):
    served = Served(place, kind, relay)
    assert served.upload(package=kind.packages[-1]) == []
    [(group, command)] = served.upload()
    assert group == served.group
    assert served.upload("1.1.0") == []
    if kind.merges_members and kind.name != "conan":
        assert not served.is_available()
        place.cli(*command.replace("'", "").split())
        wait_until("both sources", served.is_available)


def test_only_groups_that_change_and_that_the_uploader_can_see_are_named(place, relay):
    kind = KINDS["cran"]
    served = Served(place, kind, relay)
    members = served.hosted, served.proxy
    outer, unseen = place.group(kind, served.group), place.group(kind, *members)
    unchanged = [place.group(kind, *members, allow_upstream=[served.package]),
                 place.group(kind, *members, deny_upstream=[served.package]),
                 place.group(kind, *members, served.origin),
                 place.group(kind, served.hosted, place.proxy(kind, served.origin)),
                 place.group(kind, served.proxy)]
    grants = {served.hosted: ["read", "write"], **dict.fromkeys([served.group, outer, *unchanged], ["read"])}
    place.admin.clients[0].put_role(unseen, grants)
    place.admin.clients[0].put_user(unseen, roles=[unseen])
    warnings = served.upload(client=place.client(user=unseen, password=PASSWORD))
    assert sorted(group for group, _ in warnings) == sorted([served.group, outer])


def test_a_short_name_hides_an_official_image(place, relay):
    served = Served(place, KINDS["docker"], relay, "library/")
    [(_, command)] = served.upload()
    assert not served.is_available()
    place.cli(*command.split())
    wait_until("both sources", served.is_available)


def test_cargo_gets_the_warning_in_its_own_field(place, relay):
    kind = KINDS["cargo"]
    served = Served(place, kind, relay)
    [warning] = kind.publish(place.admin, served.hosted, served.package, "1.0.0").json()["warnings"]["other"]
    assert warnings_in(warning)


@pytest.mark.parametrize("name", ["file", "maven"])
@pytest.mark.parametrize("way", ["command line", "promotion"])
def test_other_ways_to_upload_warn_too(place, relay, tmp_path, name, way):
    kind = KINDS[name]
    served = Served(place, kind, relay)
    staging, path = place.filled(kind, [served.package]), kind.file(served.package, "1.0.0")
    data = kind.download(place.admin, staging, served.package, "1.0.0").body
    if way == "command line":  # by the console's route
        (tmp_path / "build").write_bytes(data)
        upload = place.cli.start("file", "upload", served.hosted, str(tmp_path / "build"), "--to", path)
        _, shown = upload.communicate()
    else:
        order = {"to": served.hosted, "path": path}
        [shown] = place.admin.must("POST", f"/repositories/{staging}/copy", order)["warnings"]
    assert [group for group, _ in warnings_in(shown)] == [served.group], shown


def test_an_artifactory_client_still_gets_the_description_of_its_file(make_bench):
    bench = make_bench(config=BOTH)
    group, hosted = bench.group("file")
    bench.up.files["tools/old.txt"] = b"theirs"
    bench.admin.get(f"/{group}/tools/old.txt")
    proxy = bench.admin.must("GET", f"/repositories/{group}")["repo"]["members"][0]
    wait_cached(bench.admin, proxy)
    created = bench.admin.repo("PUT", f"/artifactory/{hosted}/tools/new.txt", b"ours").json()
    assert created["path"] == "/tools/new.txt" and warnings_in(created["warnings"][0])
