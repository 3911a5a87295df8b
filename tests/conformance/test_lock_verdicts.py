# SPDX-License-Identifier: Apache-2.0
"""In every format, the check of a lock file agrees with a download, or says that it cannot tell."""

import pytest

from drivers import FORMATS

DEFAULT_CONDITION = "one node"
VERSION = "1.0.0"
# In these, a name and a version are enough to find a file that is not cached.
CHECKED_FULLY = {"npm", "pypi", "cargo", "maven", "gradle", "go", "gem", "nuget", "pub", "hexpm"}


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)
def test_the_check_agrees_with_a_download(place, kind):
    hosted = place.filled(kind, kind.packages[:1], (VERSION,))
    proxy = place.proxy(kind, hosted)
    group, name = place.group(kind, proxy), kind.proxied(hosted, kind.packages[0])
    is_checked_fully = kind.name in CHECKED_FULLY

    def verdict(repo=group, package=name, version=VERSION):
        subject = kind.blocked(package, version)
        entry = {
            "format": kind.name,
            "package": subject["package"],
            "version": subject.get("versions", version),
        }
        (item,) = place.admin.must("POST", "/locks/check", {"repositories": [repo], "versions": [entry]})[
            "items"
        ]
        return item.get("cause", item["verdict"])

    def status():
        return kind.download(place.admin, group, name, VERSION).status

    assert verdict() == ("passed" if is_checked_fully else "format")
    assert verdict(version="9.0.0") in ({"unknown"} if is_checked_fully else {"format", "unknown"})
    if is_checked_fully:
        assert verdict(hosted, kind.packages[0]) == "passed"
    place.configure(proxy, cooldown={"duration": "7d"})
    before_download, is_held = verdict(), status() == 403
    if is_checked_fully:
        assert before_download == "cooldown" and is_held
    elif is_held:
        assert {before_download, verdict()} <= {"cooldown", "format"}

    place.configure(proxy, cooldown=None)
    block = place.admin.must("POST", "/blocks", {"reason": "bad", **kind.blocked(name, VERSION)})
    found = verdict(), status()
    place.admin.must("DELETE", f"/blocks/{block['id']}")
    assert found == ("block", 403)
    assert (status(), verdict()) in [(200, "passed")] + [(200, "format")] * (not is_checked_fully)
