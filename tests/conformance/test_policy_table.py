# SPDX-License-Identifier: Apache-2.0
"""A rule appears only where it is enforced. Each format declares its policies, and each test here checks one
column of the manual's table: the download, the form, the warnings and the overview agree with the cell."""
import contextlib
import pathlib
import re

import pytest

from drivers import FORMATS
from pantera import ROOT
from sboms import push_layer_image

DEFAULT_CONDITION = "one node"
pytestmark = pytest.mark.parametrize("kind", FORMATS, ids=str)
COLUMNS = ("blocks", "cooldown", "advisories", "pull_rule", "promotion_rule")
# The ecosystems of the OSV schema that resemble one of our formats.
ECOSYSTEMS = ("AlmaLinux", "Alpine:v3.20", "Bitnami", "Debian:12", "Red Hat", "Ubuntu",
              *sorted({kind.examples.advisory[0] for kind in FORMATS if kind.examples.advisory}))
VERSION = "1.0.0"


def described(place, repo_type):
    return place.admin.must("GET", f"/repository-types/{repo_type}")


def declares(place, kind, policy):
    return policy in described(place, kind.name)["policies"]


def form_offers(place, repo_type, key):
    return any(field["name"] == key for field in described(place, repo_type)["fields"])


def change(place, repo, **keys):
    return place.admin.api("PATCH", f"/repositories/{repo}", {"repo": keys})


def published(place, kind):
    hosted = place.repository(kind)
    assert kind.publish(place.admin, hosted, kind.packages[0], VERSION).status < 300
    return hosted


def proxy_status(place, kind, hosted, proxy):
    return kind.download(place.admin, proxy, kind.proxied(hosted, kind.packages[0]), VERSION).status


def test_the_manual_has_the_declared_row(place, kind):
    manual = pathlib.Path(ROOT, "docs/reference/policy.md").read_text(encoding="utf-8")
    table = manual.partition("## Policies by format")[2].partition("\n## ")[0]
    (row,) = re.findall(rf"^\| (?:\w+, )*{kind.name}(?:, \w+)* \|(.*)\|$", table, re.MULTILINE)
    expected = ["yes" if declares(place, kind, policy) else "no" for policy in COLUMNS]
    assert [cell.strip() for cell in row.split("|")] == expected


def test_blocks(place, kind):
    hosted = published(place, kind)
    block = place.admin.must("POST", "/blocks", {"reason": "bad", **kind.blocked(kind.packages[0], VERSION)})
    status = kind.download(place.admin, hosted, kind.packages[0], VERSION).status
    place.admin.must("DELETE", f"/blocks/{block['id']}")
    assert status == (403 if declares(place, kind, "blocks") else 200)


def test_cooldown(place, kind):
    is_declared, hosted = declares(place, kind, "cooldown"), published(place, kind)
    proxy = place.proxy(kind, hosted)
    assert change(place, proxy, cooldown={"duration": "7d"}).status == 200
    assert proxy_status(place, kind, hosted, proxy) == (403 if is_declared else 200)
    assert form_offers(place, f"{kind.name}-proxy", "cooldown.duration") == is_declared
    overview = place.admin.must("GET", "/cooldown/overview")
    assert (proxy in [repo["name"] for repo in overview["repos"]]) == is_declared
    assert (proxy in overview["not_covered"]) != is_declared


@contextlib.contextmanager
def advisory(place, name):
    """About all versions of this name, in every ecosystem."""
    ranges = [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}]}]
    record = {"id": f"GHSA-{next(place.numbers)}", "database_specific": {"severity": "HIGH"},
              "affected": [{"package": {"ecosystem": e, "name": name}, "ranges": ranges} for e in ECOSYSTEMS]}
    place.admin.must("POST", "/advisory-imports", {"source": "test", "records": [record]})
    yield
    record |= {"modified": "2026-01-01T00:00:00Z", "withdrawn": "2026-01-01T00:00:00Z"}
    place.admin.must("POST", "/advisory-imports", {"source": "test", "records": [record]})


def test_advisories(place, kind):
    is_declared, hosted = declares(place, kind, "advisories"), published(place, kind)
    proxy = place.proxy(kind, hosted)
    saved = change(place, proxy, advisories={"refuse_from": "high"})
    assert saved.status == 200 and (b"'advisories' has no effect" in saved.body) != is_declared
    assert form_offers(place, f"{kind.name}-proxy", "advisories.refuse_from") == is_declared
    name = kind.named(kind.proxied(hosted, kind.packages[0]))
    with advisory(place, name.partition("/")[0] if kind.name == "conan" else name):
        status = proxy_status(place, kind, hosted, proxy)
    assert status == (403 if is_declared else 200)


def test_pull_rule(place, kind):
    is_declared, hosted = declares(place, kind, "pull_rule"), published(place, kind)
    assert form_offers(place, kind.name, "pulls.refuse_unscanned") == is_declared
    assert change(place, hosted, pulls={"refuse_unscanned": True}).status == (200 if is_declared else 400)
    if is_declared:
        push_layer_image(place.admin, f"{hosted}/runnable", b"layer", VERSION)
        assert kind.download(place.admin, hosted, "runnable", VERSION).status == 403


def test_promotion_rule(place, kind):
    is_declared = declares(place, kind, "promotion_rule")
    source, target = published(place, kind), place.repository(kind)
    assert form_offers(place, kind.name, "advisories.refuse_unknown_contents") == is_declared
    saved = change(place, target, advisories={"refuse_unknown_contents": True})
    assert saved.status == (200 if is_declared else 400)
    if is_declared:
        order = {"to": target, "package": kind.named(kind.packages[0]), "version": VERSION}
        refused = place.admin.api("POST", f"/repositories/{source}/copy", order)
        assert 400 <= refused.status < 500 and b"SBOM" in refused.body, refused
