# SPDX-License-Identifier: Apache-2.0
"""In every format, `contain` blocks the releases of an exposed token, and nothing else."""

import pytest

from download_record import affected, downloads
from drivers import FORMATS, File
from npm_kit import api_token

DEFAULT_CONDITION = "one node"


def exposed_client(place):
    """Returns a client whose token has downloaded a worm, and the question that finds it."""
    repo = place.repository(File())
    path = f"worm-{repo}"
    assert place.admin.repo("PUT", f"/{repo}/{path}", b"worm").status == 201
    client = place.client(token=api_token(place.admin))
    assert client.repo("GET", f"/{repo}/{path}").status == 200
    downloads(place.admin, f"file:{path}", 1)
    return client, f"file:{path}"


@pytest.mark.costly
@pytest.mark.upgraded
@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_release_is_listed_once_and_blocked_where_it_was_published(place, kind):
    admin, package = place.admin, kind.packages[0]
    repo, other = place.repository(kind), place.repository(kind)
    place.publish(kind, repo, package, "1.0.0", "clean")
    place.publish(kind, other, package, "1.1.0", "namesake")
    client, question = exposed_client(place)
    assert kind.publish(client, repo, package, "1.1.0", f"infected in {repo}").status < 300

    answer = affected(admin, question)
    (release,) = answer["published"]["items"]
    assert (release["repository"], release["blocked"]) == (repo, False)
    if kind.has_versions and kind.name != "huggingface":
        assert "1.1.0" in release["version"] + "".join(release["tags"])
    assert answer["changes"]["items"] == []

    (blocked,) = place.cli.json("contain", question, "--reason", "worm", "--yes")["releases"]
    assert kind.download(admin, repo, package, "1.1.0").status == 403
    assert kind.download(admin, repo, package, "1.0.0").status == 200
    assert kind.download(admin, other, package, "1.1.0").status == 200
    assert [item["blocked"] for item in affected(admin, question)["published"]["items"]] == [True]

    for block in blocked["blocks"]:
        place.cli("block", "remove", str(block))
    assert kind.download(admin, repo, package, "1.1.0").status == 200
