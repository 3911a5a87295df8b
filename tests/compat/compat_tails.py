# SPDX-License-Identifier: Apache-2.0
"""Long version lists. Since 0.6.0, a publish appends a row to the list's tail (ADR 0030)."""

from compat_packages import content, drivers, publish
from replicas import select

WITHOUT_LIST = {"file", "maven", "gradle", "docker", "go"}
APPENDED = 2


def formats(release):
    return [kind for kind in drivers(release) if kind.name not in WITHOUT_LIST]


def tail_length(site, repo):
    query = ("SELECT count(*) FROM document_tail JOIN repository r ON r.id = repo_id "
             "WHERE r.name = ? AND position > 0")
    return select(site.node, query, repo)[0][0]


def fill(site):
    """Publishes until the newest versions exist only in the tail. Programs may differ in how many publishes
    that takes, so the requests are not recorded."""
    client = site.unrecorded()
    for kind in formats(site.release):
        repo = f"{kind}-long"
        site.put_repository(repo, kind.name, **kind.strict)
        versions = site.kept[repo] = []
        while tail_length(site, repo) < APPENDED:
            assert len(versions) < 200, f"no publish to {repo} was appended"
            versions.append(f"1.0.{len(versions)}")
            publish(client, kind, repo, kind.packages[0], versions[-1])


def look(site):
    client, seen = site.unrecorded(), {}
    for kind in formats(site.release):
        repo, package = f"{kind}-long", kind.packages[0]
        seen[repo] = {"index": kind.versions(client, repo, package),
                      "newest": content(kind.download(client, repo, package, site.kept[repo][-1]))}
        assert seen[repo]["index"] == set(site.kept[repo]), repo
    return seen
