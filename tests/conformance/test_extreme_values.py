# SPDX-License-Identifier: Apache-2.0
"""The deepest, longest and widest value in each format's uploads and upstream indexes, and one step more."""

import contextlib
import re
from urllib.parse import quote

import pytest

from drivers import FORMATS
from extreme_uploads import SPOTS, SUBJECT
from extremes import (
    MARK,
    OLD_JSON_LEVELS,
    WRAPPED_JSON_LEVELS,
    XML_LEVELS,
    YAML_LEVELS,
    elements,
    levels_of,
    lists,
)
from pantera import scale
from relays import RelayedPackage
from upstream_story import DatingRelay, story_with_field

FAR_TOO_DEEP, COMPOSER_LEVELS = 20_000, 512
LONGEST, WIDEST = scale(16 << 20, 2 << 20), scale(200_000, 5_000)  # where the search for a limit ends
HALVINGS = scale(24, 4)
UPSTREAM_LEVELS = scale((WRAPPED_JSON_LEVELS - 10, 1020, OLD_JSON_LEVELS - 4, FAR_TOO_DEEP), (FAR_TOO_DEEP,))
pytestmark = pytest.mark.upgraded


class Uploads:
    """Sends each upload to a new repository. If it is accepted, reads all that shows it, and deletes it."""

    def __init__(self, place, kind):
        self.place, self.kind, self.admin = place, kind, place.admin
        self.repo = self.group = None

    def send(self, method, path, body, headers):
        if not self.repo:
            self.repo = self.place.repository(self.kind)
            self.group = self.place.group(self.kind, self.repo)
        response = self.admin.repo(method, path.replace("/r/", f"/{self.repo}/", 1), body, headers)
        assert response.status < 500, response
        if response.status < 300:
            self.read_and_delete()
            self.repo = None
        return response

    def read_and_delete(self):
        packages = f"/repositories/{self.repo}/packages"
        for row in self.admin.must("GET", packages)["items"]:
            package = f"{packages}/{quote(row['name'])}"
            for version in self.admin.must("GET", package)["versions"]:
                self.admin.must("GET", f"{package}?version={quote(version['version'])}")
        for repo in self.repo, self.group:
            index = self.kind.index(self.admin, repo, self.kind.packages[0])
            assert index.status in (200, 404), index
        if self.kind.name == "docker":
            assert self.admin.repo("GET", f"/v2/{self.repo}/lib/referrers/{SUBJECT['digest']}").status == 200
        self.admin.must("GET", f"/audit?repository={self.repo}")
        for entry in self.admin.must("GET", f"/repositories/{self.repo}/tree")["items"]:
            self.admin.api("DELETE", packages, {"path": entry["name"]})
        assert self.admin.must("GET", packages)["items"] == []

    def largest(self, upload, most):
        """Closes in on the largest size that is accepted. `most`: there is no limit up to that size."""
        low, high = 0, None
        size = most >> 15 or 10
        while high is None and low < most:
            if self.send(*upload(size)).status < 300:
                low, size = size, min(size * 32, most)
            else:
                high = size
        for _ in range(HALVINGS if high else 0):
            size = (low + high) // 2
            if self.send(*upload(size)).status < 300:
                low = size
            else:
                high = size
        return low


CASES = [pytest.param(kind, spot, id=f"{kind}-{spot.name}") for kind in FORMATS for spot in SPOTS[kind.name]]


@pytest.mark.costly
@pytest.mark.parametrize("kind, spot", CASES)
def test_deep_uploads(place, kind, spot):
    uploads = Uploads(place, kind)
    if spot.levels:
        deepest = uploads.send(*spot.upload(spot.nest(spot.levels)))
        assert deepest.status < 300, deepest
        deeper = uploads.send(*spot.upload(spot.nest(spot.levels + 1)))
        assert deeper.status >= 400 and re.search(b"deep|longer than", deeper.body), deeper
    for levels in 30, 250, OLD_JSON_LEVELS - 8, FAR_TOO_DEEP:
        response = uploads.send(*spot.upload(spot.nest(levels)))
        assert response.status >= 400 or not 0 < spot.levels < levels, response


@pytest.mark.costly
@pytest.mark.parametrize("kind, spot", CASES)
def test_long_uploads(place, kind, spot):
    assert Uploads(place, kind).largest(lambda size: spot.upload(spot.long(size)), LONGEST) > 0


@pytest.mark.costly
@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_wide_uploads(place, kind):
    assert Uploads(place, kind).largest(lambda count: kind.examples.cost.upload("1.0.0", count), WIDEST) > 0


# --- upstream indexes ---


@pytest.fixture(name="relay")
def _relay(place):
    with contextlib.closing(DatingRelay(place)) as relay:
        yield relay


def nested_field(field, levels):
    """An edit that adds a field in the index's own syntax. Lines of text cannot nest, and get brackets."""

    def edit(body):
        body = field(body, MARK).replace(f">{MARK}<".encode(), f">{elements(levels)}<".encode())
        return re.sub(f'"{MARK}"|{MARK}'.encode(), lists(levels).encode(), body)

    return edit


# These formats leave a deep entry out. Each row has the text before the entries, and a further entry.
DEEP_ENTRIES = {
    "conda": ('"packages": {', lambda levels: f'"a-1-0.tar.bz2": {{"name": "a", "x": {lists(levels)}}},'),
    "rpm": (
        'packages="1">',
        lambda levels: f'<package type="rpm"><name>a</name>{elements(levels)}</package>',
    ),
}


def deep_entry(kind, levels):
    before, entry = DEEP_ENTRIES[kind.name]

    def edit(body):
        assert before.encode() in body
        return body.replace(before.encode(), (before + entry(levels)).encode())

    return edit


def assert_offered(story, relay):
    for repo in story.proxy, story.group:
        assert "1.0.0" in story.listed(repo), repo
        assert relay.files or story.download(repo, "1.0.0").status == 200  # Those files have other names.
        assert story.admin.api("GET", f"/repositories/{repo}/packages/{quote(story.name)}").status < 500


EDITABLE = [kind for kind in FORMATS if kind.name != "hexpm"]  # Its index is binary, and cannot nest.
FIELDS = [
    pytest.param(kind, getattr(kind.examples.unknown, where), id=f"{kind}-{where}")
    for kind in EDITABLE
    for where in ("in_entry", "at_top")
    if getattr(kind.examples.unknown, where)
]


@pytest.mark.costly
@pytest.mark.parametrize("kind, field", FIELDS)
def test_an_extreme_field_of_an_upstream_harms_no_other_entry(place, kind, relay, field):
    assert_offered(story_with_field(place, kind, relay, lambda body: field(body, "x" * 60_000)), relay)
    assert_offered(story_with_field(place, kind, relay, nested_field(field, XML_LEVELS - 3)), relay)
    for levels in UPSTREAM_LEVELS:
        story = story_with_field(place, kind, relay, nested_field(field, levels))
        if kind.name in ("maven", "gradle"):  # The field is in no entry, and the index has one package.
            assert kind.index(place.admin, story.group, story.name).status == 502
        elif kind.name in DEEP_ENTRIES and field is kind.examples.unknown.in_entry:
            assert story.listed(story.group) == set()
            assert_offered(story_with_field(place, kind, relay, deep_entry(kind, levels)), relay)
        else:
            assert_offered(story, relay)
            index = kind.index(place.admin, story.group, story.name).body
            assert not index.startswith((b"{", b"[")) or levels_of(index) < COMPOSER_LEVELS


@pytest.mark.costly
@pytest.mark.parametrize("kind", [kind for kind in EDITABLE if kind.has_index], ids=str)
def test_a_long_version_of_an_upstream_harms_no_other(place, kind, relay):
    """Each hyphen begins a further list in Maven's order of versions."""
    long_version = b"1.1.0" + b"-1" * FAR_TOO_DEEP
    story = story_with_field(place, kind, relay, lambda body: body.replace(b"1.1.0", long_version))
    assert_offered(story, relay)


@pytest.mark.parametrize("levels", [YAML_LEVELS - 6, YAML_LEVELS, 1000])
def test_a_deep_chart_of_an_upstream_harms_no_other(place, relay, levels):
    """Helm's index has no unknown fields, but a dependency can have any value in `import-values`."""
    helm = next(kind for kind in FORMATS if kind.name == "helm")
    upstream = RelayedPackage(place, helm, relay)
    relay.files[f"/{upstream.hosted}/index.yaml"] = (
        "apiVersion: v1\nentries:\n"
        f"  deep:\n  - {{name: deep, version: 1.0.0, dependencies: [{{import-values: {lists(levels)}}}]}}\n"
        "  lib:\n  - {name: lib, version: 1.0.0, urls: [charts/lib-1.0.0.tgz]}\n"
    ).encode()
    for repo in upstream.proxy_and_group():
        assert upstream.versions(repo) == {"1.0.0"}
        assert upstream.get(repo).body == upstream.data
