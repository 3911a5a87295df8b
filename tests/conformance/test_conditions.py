# SPDX-License-Identifier: Apache-2.0
"""The short list of cases that the full tier runs under all hard conditions at once, and cases for what
the conditions cannot do to other cases: an unusual first request, and a publisher that leaves."""
import pytest

from conditions import PATIENCE_SECONDS, RANGE, compare_range, is_dated, send_and_leave
from drivers import FORMATS

DEFAULT_CONDITION = "harsh"
pytestmark = pytest.mark.parametrize("kind", FORMATS, ids=str)


def hosted_with_package(place, kind):
    hosted, package = place.repository(kind), kind.packages[0]
    response = kind.publish(place.admin, hosted, package, "1.0.0")
    assert response.status < 300, response
    assert kind.versions(place.admin, hosted, package) == {"1.0.0"}
    return hosted, package


@pytest.mark.costly
def test_hosted_proxy_and_group_serve_a_package(place, kind):
    hosted, package = hosted_with_package(place, kind)
    original = kind.download(place.admin, hosted, package, "1.0.0")
    assert original.status == 200, original
    proxy, there = place.proxy(kind, hosted), kind.proxied(hosted, package)
    group = place.repository(kind, "-group", members=[place.repository(kind), proxy])
    for repo in (proxy, group):
        if kind.has_index:
            assert kind.versions(place.admin, repo, there) == {"1.0.0"}, repo
        assert kind.download(place.admin, repo, there, "1.0.0").body == original.body, repo


class Probing:
    """A client that sends a HEAD, or asks for a range, before each GET."""

    def __init__(self, place, probe):
        self.client, self.folder, self.probe = place.admin.clients[-1], place.folder, probe

    def repo(self, method, path, body=None, headers=None):
        if self.probe == "head":
            first = self.client.repo("HEAD", path, body, headers)
        else:
            first = self.client.repo("GET", path, body, (headers or {}) | RANGE)
        whole = self.client.repo(method, path, body, headers)
        if self.probe == "head":
            assert first.status == whole.status, (path, first, whole)
            assert first.headers["Content-Length"] in (None, str(len(whole.body))) or is_dated(whole, path)
        else:
            compare_range(whole, first, path)
        return whole


@pytest.mark.long
@pytest.mark.parametrize("probe", ["head", "range"])
def test_the_first_request_to_a_proxy_need_not_be_plain(place, kind, probe):
    hosted, package = hosted_with_package(place, kind)
    proxy, there, client = place.proxy(kind, hosted), kind.proxied(hosted, package), Probing(place, probe)
    if kind.has_index:
        assert kind.versions(client, proxy, there) == {"1.0.0"}
    assert kind.download(client, proxy, there, "1.0.0").status == 200


@pytest.mark.long
def test_a_publisher_that_leaves_publishes_all_or_nothing(place, kind):
    hosted, package = hosted_with_package(place, kind)
    client = place.admin.clients[-1]  # adds no requests, whose answers could differ while uploads still land
    for minor, seconds in enumerate(PATIENCE_SECONDS, 1):
        *preparations, last = kind.requests(place.admin, hosted, package, f"1.{minor}.0")
        for request in preparations:
            assert client.repo(*request).status < 300
        send_and_leave(client, last, seconds)
    assert kind.publish(place.admin, hosted, package, "1.9.0").status < 300
    versions = kind.versions(client, hosted, package)
    assert versions >= {"1.0.0", "1.9.0"}
    for version in versions:
        assert kind.download(client, hosted, package, version).status == 200, version
