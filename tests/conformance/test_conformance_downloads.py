# SPDX-License-Identifier: Apache-2.0
"""In every format, the record of downloads names a version as a block does."""

import pytest

from download_record import affected, downloads
from drivers import FORMATS, Docker
from pantera import wait_until

DEFAULT_CONDITION = "one node"


def question_of(kind, package, version):
    block = kind.blocked(package, version)
    return {"question": f"{kind}:{block['package']}", "versions": block.get("versions", "*")}


def repositories(items):
    return {item["repository"] for item in items}


@pytest.mark.costly
@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_hosted_and_cold_downloads_are_recorded(place, kind):
    admin, hosted, package = place.admin, place.repository(kind), kind.packages[-1]
    proxy = place.proxy(kind, hosted)
    group = place.repository(kind, "-group", members=[proxy])
    names = {hosted: package, proxy: kind.proxied(hosted, package)}
    for version in ("1.0.0", "1.1.0"):
        assert kind.publish(admin, hosted, package, version).status < 300
    assert kind.download(admin, group, names[proxy], "1.0.0").status == 200  # the proxy downloads it too

    for repo, label in ((hosted, "upstream"), (proxy, None)):
        asked = question_of(kind, names[repo], "1.0.0")
        wait_until(
            "its download", lambda a=asked, r=repo: r in repositories(downloads(admin, **a)), pause=0.2
        )
        rows = [row for row in downloads(admin, **asked) if row["repository"] == repo]
        assert {(row["user"], row["token_label"]) for row in rows} == {("admin", label)}
        assert repo in repositories(affected(admin, **asked)["stored"]["items"])
    assert proxy not in repositories(downloads(admin, **question_of(kind, names[proxy], "1.1.0")))


@pytest.mark.parametrize("is_judged", [False, True])
def test_an_image_is_recorded_by_tag_and_by_digest(place, is_judged):
    admin, kind = place.admin, Docker()
    hosted = place.repository(kind)
    proxy, image = place.proxy(kind, hosted), f"app-{hosted}"
    name = kind.proxied(hosted, image)
    digest = kind.publish(admin, hosted, image, "1").headers["Docker-Content-Digest"]
    if is_judged:
        admin.must("POST", "/blocks", {"reason": "broken", **kind.blocked(name, "2")})
    assert kind.download(admin, proxy, name, "3").status == 404
    assert kind.download(admin, proxy, name, "1").status == 200
    for asked in (image, name):
        assert downloads(admin, f"docker:{asked}@{digest}", 1)
        assert {row["version"] for row in downloads(admin, f"docker:{asked}", 2)} == {"1", digest}


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)
def test_the_understood_question_can_be_asked_again(place, kind):
    """The console makes its links and blocks from it."""
    asked = question_of(kind, kind.packages[0], "1.0.0")
    other = question_of(kind, kind.packages[0], "1.1.0")["versions"]
    (first,) = affected(place.admin, asked["question"], versions=f"{asked['versions']} || {other}")[
        "packages"
    ]
    again = affected(place.admin, f"{first['format']}:{first['package']}", versions=first["versions"])
    assert again["packages"] == [first]
