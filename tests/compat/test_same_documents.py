# SPDX-License-Identifier: Apache-2.0
"""0.8.0 parsed and wrote a whole index for each change. Today's program copies the text of the entries that
stay (ADR 0030). After each step of a seeded history, both must have stored the same bytes."""
import functools
import json
import random
import re
from pathlib import Path
from urllib.parse import quote

import pytest

from backups import run_retention
from compat_releases import RELEASES
from deletions import Deletions
from drivers import FORMATS
from format_examples.cost import text
from format_examples.pypi import pypi_upload
from helm_kit import chart
from npm_kit import document, tgz
from replicas import select

WHOLE_DOCUMENTS = next(release for release in RELEASES if release.version == "0.8.0")
KINDS = {kind.name: kind for kind in FORMATS}
JSON = {"Content-Type": "application/json"}
STEPS = 80
VERSIONS = [f"{major}.{minor}.0" for major in (1, 2) for minor in (0, 1, 2, 9, 10, 11)]
CHARTS = ["lib", "a", "lib-x", "z"]
# Looks like the document's own structure, or needs an escape.
ODD_TEXTS = ['"}],"version":"9.9.9"', "\\", "ä😀", '{"deprecated":"no"}', "a/b", "x" * 3000]
NPM_DESCRIPTION = {"description", "keywords", "author", "readme", "_readmeVersion"}
DATE_OR_REVISION = re.compile(rb'\d{4}-\d\d-\d\dT[\d:.]+Z|(?<="_rev":")(\d+)-\w+')


def odd_value(rng, depth=3):
    if depth and rng.random() < 0.5:
        keys = rng.sample(["version", "deprecated", "dist", "urls", *ODD_TEXTS[:4]], rng.randrange(4))
        return {key: odd_value(rng, depth - 1) for key in keys}
    if depth and rng.random() < 0.4:
        return [odd_value(rng, depth - 1) for _ in range(rng.randrange(3))]
    return rng.choice([*ODD_TEXTS, 0, -1.5, 1e30, True, None])


@functools.cache
def upload_of(name, package, version, seed):
    """A deleted version can only come back with the same bytes."""
    rng = random.Random(f"{seed} {package} {version}")
    if name == "helm":
        more = {"description": rng.choice(ODD_TEXTS[:2] + ODD_TEXTS[3:]), "annotations": {"version": "0"}}
        lines = "".join(f"{key}: {text(value).decode()}\n" for key, value in more.items())
        return "POST", "/r/api/charts", chart(package, version, lines), {}
    if name == "pypi":
        return pypi_upload(version, f"Summary: {rng.choice(ODD_TEXTS)}\nRequires-Dist: a\n")
    body = document("lib", version, tgz("lib", version), rng.choice(["latest", "next"]))
    keys = rng.sample(["description", "keywords", "author", "maintainers", "deprecated", *ODD_TEXTS[:4]], 4)
    body["versions"][version] |= {key: odd_value(rng) for key in keys}
    return "PUT", "/r/lib", text(body), JSON


def npm_edit(admin, version, message):
    """Deprecates the version, or unpublishes it if `message` is None."""
    packument = admin.get("/r/lib").json()
    if message is None:
        del packument["versions"][version]
    else:
        packument["versions"][version]["deprecated"] = message
    return admin.repo("PUT", f"/r/lib/-rev/{packument['_rev']}", text(packument), JSON)


def step_of(name, seed, rng, listed):
    """Returns a function from a node and its administrator to a status."""
    package, version = rng.choice(CHARTS) if name == "helm" else "lib", rng.choice(VERSIONS)
    if version not in listed(package):
        upload = upload_of(name, package, version, seed)
        return lambda _, admin: admin.repo(*upload).status
    page, message = f"/repositories/r/packages/{package}", rng.choice([None, "", *ODD_TEXTS[:4]])

    def delete(_, admin):
        return admin.api("DELETE", f"{page}?version={quote(version)}").status

    def delete_and_undo(node, admin):
        deletions = Deletions(admin, "r")
        return delete(node, admin), deletions.undo(deletions.kept()[0])

    def promote(_, admin):
        return admin.api("POST", "/repositories/r/copy", {
            "to": "target", "package": package, "version": version, "move": message is None}).status

    def retain(node, admin):
        admin.must("PATCH", "/repositories/r", {"repo": {"retention": [{"keep_versions": 5}]}})
        run_retention(admin, [node])
        admin.must("PATCH", "/repositories/r", {"repo": {"retention": None}})

    def change(_, admin):
        if name == "npm":
            return npm_edit(admin, version, message).status
        if name == "helm":
            return admin.repo("DELETE", f"/r/api/charts/{package}").status
        if message is None:
            return admin.must("POST", f"/pypi/r/lib/{version}/unyank")
        return admin.must("POST", f"/pypi/r/lib/{version}/yank", {"reason": message})

    return rng.choice([delete, delete_and_undo, delete_and_undo, promote, promote, change, change, retain])


def without_description(data):
    """0.8.0 went on describing an npm package with a version that it no longer had."""
    fields = {key: value for key, value in json.loads(data).items() if key not in NPM_DESCRIPTION}
    return json.dumps(fields, separators=(",", ":")).encode()


def with_entry(data, entry):
    """Today's entries for npm also have the date of the highest version, so their tails fill up sooner."""
    base, last = json.loads(data), json.loads(entry)
    return json.dumps(last | {key: base[key] | last[key] for key in ("versions", "time")})


def stored_documents(node):
    rows = select(node, "SELECT r.name, path, key FROM artifact a JOIN blob b ON b.id = a.blob_id "
                        "JOIN repository r ON r.id = a.repo_id WHERE path LIKE '.%.json'")
    files = {file.name: file for file in Path(node.dir).rglob("*")}
    found = {(repo, path): files[Path(key).name].read_bytes() for repo, path, key in rows}
    tails = ("SELECT name, path, key, entry FROM document_tail JOIN repository ON id = repo_id "
             "WHERE position > 0 ORDER BY position")
    for repo, path, key, entry in select(node, tails):
        if path.startswith(".npm/"):
            found[repo, path] = with_entry(found[repo, path], entry)
        else:
            found["tail", key] = entry.encode()
    found |= {key: without_description(data) for key, data in found.items() if key[1].startswith(".npm/")}
    return {key: DATE_OR_REVISION.sub(rb"\1", data) for key, data in found.items()}


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(2, 6))])
@pytest.mark.parametrize("name", ["helm", "npm", "pypi"])
def test_a_history_stores_the_same_documents(make_node, name, seed):
    old, new, rng = make_node(start=False), make_node(), random.Random(seed)
    old.program = WHOLE_DOCUMENTS.program
    sides = [(node, node.admin()) for node in (old.start(), new)]
    for _, admin in sides:
        for repo in ("r", "target"):
            admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": name, "storage": "default"}})

    for number in range(STEPS):
        step = step_of(name, seed, rng, lambda package: KINDS[name].versions(sides[1][1], "r", package))
        assert step(*sides[1]) == step(*sides[0]), (number, step)
        assert stored_documents(new) == stored_documents(old), (number, step)
    assert len(stored_documents(new)) >= 2
