# SPDX-License-Identifier: Apache-2.0
"""If an index has no dates, the cooldown uses each file's Last-Modified before any download."""

import contextlib
import gzip
import re

import pytest

from drivers import FORMATS
from relays import Answer, Relay, days_ago

DEFAULT_CONDITION = "one node"
AGES = {"1.0.0": 400, "1.0.1": 300, "1.0.2": 1, "1.1.0": 200, "1.2.0": 2}
MISSING = {"static gem": ("/info/", "/versions"), "static nuget": ("/registration",)}
KINDS = {kind.name: kind for kind in FORMATS}


def without_dates(path, body):
    if "/packages/" in path and body.startswith(b"\x1f\x8b"):
        # Hex: the field with the timestamp gets an unknown number.
        return gzip.compress(re.sub(rb"(?s)\x3a(.\x08.{5}\x10)", rb"z\1", gzip.decompress(body)))
    if body.startswith((b"{", b"---")):
        body = re.sub(rb',created_at:[^,\n]*', b"", body)
        return re.sub(rb'"\d{4}-\d\d-\d\dT[^"]*"', b"null", body)
    return body


class UndatedRelay(Relay):
    missing = ()

    def ask(self, request):
        if any(part in request.path for part in self.missing):
            return Answer(404, {}, b"")
        answer = super().ask(request)
        age = next((days for version, days in AGES.items() if version in request.path), 0)
        answer.headers["Last-Modified"] = days_ago(age)
        if not age:
            answer.body = without_dates(request.path, answer.body)
        return answer


@pytest.mark.parametrize(
    "name", ["cargo", "galaxy", "gem", "hexpm", "nuget", "pakx", "php", "pub", "pypi", *MISSING]
)
def test_an_undated_index_lists_what_can_be_downloaded(place, name):
    kind = KINDS[name.split()[-1]]
    hosted, package = place.repository(kind), kind.packages[0]
    for version in AGES:
        assert kind.publish(place.admin, hosted, package, version).status < 300
    with contextlib.closing(UndatedRelay(place)) as relay:
        relay.missing = MISSING.get(name, ())
        proxy = place.proxy_of(kind, [relay.remote(kind, hosted)], cooldown={"duration": "P7D"})
        group = place.repository(kind, "-group", members=[proxy])
        old = {version for version, days in AGES.items() if days > 7}
        if name == "static nuget":
            listed = place.admin.repo("GET", f"/{group}/content/{package.lower()}/index.json")
            assert set(listed.json()["versions"]) == old
        else:
            assert kind.versions(place.admin, group, package) == old
        for version in AGES:
            assert (kind.download(place.admin, group, package, version).status == 200) == (version in old)
