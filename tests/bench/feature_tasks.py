# SPDX-License-Identifier: Apache-2.0
"""The features that features.py times: what package clients request, every GET of the API, the commands that
work on packages or repositories, and every page of the console that is about them or has a fixed address."""

import functools
import json
import re
from pathlib import Path
from urllib.parse import quote

from backups import run_retention
from browser import use
from deletions import Deletions
from load import RUNS
from pantera import ROOT
from route_tables import all_routes

API = "/api/v1"
# A route or a page about one of these is not timed, because none grows with the registry.
ONE_OBJECT = re.compile(
    r"/(auth|auth-providers|users|tokens|roles|settings|advisories|blocks|jobs|presets|"
    r"repository-types|agents|fleet|storages|service-accounts|trust-rules|webhooks|"
    r"deletions|manual)(/\w+)?/[:*]"
)
# These name routes by their last segment.
NOT_TIMED = {
    "events": "it never ends",
    "download-direct": "it needs a token for each download",
    "signing-keys": "few formats have keys",
}
OF_IMAGES = ("tag-history", "workloads")
OF_GROUPS_TOO = ("members", "packages", "*package", "tree")
RULES = [{"keep_versions": 1}]


def succeeds(response, request):
    assert response.status < 300, (request, response)


def command(registry, *words):
    process = registry.cli.start(*map(str, words))
    _, errors = process.communicate()
    assert process.returncode in (0, 6), (words, errors)  # 6: it has found something


def client_tasks(r):
    kind, tasks = r.kind, {"client: publish": r.publish_next}

    def read(request, *subject):
        succeeds(request(r.admin, *subject), subject)

    for role, repo in ("hosted", r.hosted), ("proxy", r.proxy), ("group", r.group):
        package = kind.proxied(r.hosted, r.package) if role == "proxy" else r.package
        if kind.has_index:
            tasks[f"client: index, {role}"] = functools.partial(read, kind.index, repo, package)
        tasks[f"client: download, {role}"] = functools.partial(read, kind.download, repo, package, "1.0.0")
        for path in kind.catalogs:
            url = f"/{repo}/{path.format(hosted=r.hosted)}"
            tasks[f"client: {path}, {role}"] = lambda url=url: succeeds(r.admin.repo("GET", url), url)
    return tasks


def api_queries(r):
    """By the last segment of the route."""
    name, word, file = quote(r.kind.named(r.package)), r.kind.word(r.package), quote(stored_path(r))
    return (
        dict.fromkeys(("artifact", "pull", "download", "properties", "locate"), f"path={file}")
        | dict.fromkeys(("tag-history", "workloads"), f"package={name}")
        | {
            "retention": f"rules={quote(json.dumps(RULES))}",
            "search": f"q={word}",
            "move": "to=renamed",
            "search/packages": f"q={word}",
            "affected": f"q={r.kind.name}:{name}",
            "backups": "storage=default",
            "explain": f"repository={r.group}&package={name}",
        }
    )


def api_tasks(r):
    queries, tasks = api_queries(r), {}
    patterns = [
        route.pattern.removeprefix(API)
        for route in all_routes()
        if (route.table, route.method) == ("api", "GET")
    ]
    for pattern in patterns:
        last = pattern.rpartition("/")[2]
        if ONE_OBJECT.search(pattern) or last in NOT_TIMED or (last in OF_IMAGES and r.kind.name != "docker"):
            continue
        repos = {"": r.hosted} if last != "members" else {}
        if last in OF_GROUPS_TOO and ":name" in pattern:
            repos[", group"] = r.group
        for role, repo in repos.items():
            path = pattern.replace(":name", repo).replace("*package", r.kind.named(r.package))
            path += "?" + queries.get(pattern[1:], queries.get(last, ""))
            tasks[f"API: GET {pattern}{role}"] = lambda path=path: succeeds(r.admin.api("GET", path), path)
    return tasks


def stored_path(r):
    """Of any file in the hosted repository."""
    return r.admin.must("GET", f"/search?q=repo:{r.hosted}")["items"][0]["artifact_path"]


def version_tasks(r):
    """They take a new version through its life."""
    name, target, newest = r.kind.named(r.package), r.new_repository("releases"), []

    def on_newest(verb, repo, *words):
        command(r, "package", verb, repo, name, r.kind.full_version(newest[-1]), *words)

    return {
        "client: publish again": lambda: newest.append(r.publish_next()),
        "CLI: package copy": lambda: on_newest("copy", r.hosted, target),
        "CLI: package delete": lambda: on_newest("delete", r.hosted),
        "CLI: deletion undo, one version": lambda: undo_newest(r),
    }


def undo_newest(r):
    command(r, "deletion", "undo", Deletions(r.admin, r.hosted).kept()[0])


def quick_commands(r):
    name = r.kind.named(r.package)
    lines = [
        ("status",),
        ("repo", "list"),
        ("repo", "access", r.hosted),
        ("package", "list", r.hosted),
        ("package", "show", r.hosted, name),
        ("file", "list", r.hosted),
        ("deletion", "list"),
        ("search", r.kind.word(r.package)),
        ("explain", r.group, name),
        ("block", "list"),
        ("affected", f"{r.kind.name}:{name}"),
        ("cooldown", "blocked"),
        ("audit",),
        ("config", "export"),
    ]
    return {
        "CLI: " + " ".join(word for word in words[:2] if word.isalpha() and word != name): functools.partial(
            command, r, *words
        )
        for words in lines
    }


def retention_tasks(r):
    def set_rules(rules):
        r.admin.must("PATCH", f"/repositories/{r.hosted}", {"repo": {"retention": rules}})

    def run():
        set_rules(RULES)
        run_retention(r.admin, [r.node])
        set_rules(None)

    return {
        "CLI: retention show": lambda: command(
            r, "retention", "show", r.hosted, "--rules", json.dumps(RULES)
        ),
        "API: POST /retention": run,
        "CLI: deletion undo, a retention run": lambda: undo_newest(r),
    }


def block_line(block):
    return f"{block['package']}@{block['versions']}\n" if "versions" in block else f"{block['package']}\n"


def long_commands(r):
    folder, copy = Path(r.node.dir, f"size-{r.size}"), r.new_repository(f"copy-{r.size}")
    folder.mkdir()
    backups = f"backups-{r.size}"
    command(r, "storage", "put", backups, "type=fs", f"path={folder}/backups")
    blocked = (r.kind.blocked(r.other_package(number), f"9.{r.size}.0") for number in range(r.size))
    (folder / "blocks.txt").write_text("".join(map(block_line, blocked)))
    port = f"--repo-url=http://127.0.0.1:{r.node.port}"
    lines = {
        "export": ("export", r.hosted, folder / "export", port),
        "import": ("import", folder / "export", copy, port),
        "repo delete": ("repo", "delete", copy, "--yes"),
        "check": ("check",),
        "backup create": ("backup", "create", backups),
        "backup verify": ("backup", "verify", backups),
        "audit verify": ("audit", "verify"),
        "repo clear-cache": ("repo", "clear-cache", r.proxy),
        "block add --from": (
            "block",
            "add",
            "--from",
            folder / "blocks.txt",
            "--format",
            r.kind.name,
            "--reason",
            "a benchmark",
        ),
        "affected --from": ("affected", "--from", folder / "blocks.txt", "--format", r.kind.name),
    }
    return {f"CLI: {name}": functools.partial(command, r, *words) for name, words in lines.items()}


def tasks_of(r):
    """The quick tasks can be repeated. The long ones run once, in this order."""
    return (
        client_tasks(r) | api_tasks(r) | quick_commands(r) | version_tasks(r),
        retention_tasks(r) | long_commands(r),
    )


def console_times(r):
    """In milliseconds, by the page's address in feature.json."""
    features = (json.loads(path.read_text()) for path in Path(ROOT).glob("console/screens/*/feature.json"))
    patterns = [address for feature in features for address in feature.get("routes", {})]
    pages = {}
    for pattern in (pattern for pattern in patterns if not ONE_OBJECT.search(pattern)):
        address = pattern.replace(":", r.group if pattern.endswith("/members") else r.hosted)
        pages[pattern] = address.replace("*", r.kind.named(r.package) if "/packages/" in pattern else "")
    result = Path(r.node.dir, "console.json")
    use(
        "page_times",
        [r.node],
        Path(r.node.dir, f"browser-{r.size}"),
        pages=pages,
        runs=RUNS,
        result=str(result),
    )
    return json.loads(result.read_text())
