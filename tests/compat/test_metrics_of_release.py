# SPDX-License-Identifier: Apache-2.0
"""After the same activity, today's program serves the metrics of the last release, with the same types, label
names and buckets. test_compat.py checks for every release that no metric is gone."""
import contextlib
import types

import pytest

import metrics_text
from pantera import Client, Node, figure_of, wait_until
from upgrades import PREVIOUS, TODAY
from upstream import Upstream

# Their labels are names that only authorized clients may see.
RESTRICTED_LABELS = {"repo", "repository", "remote", "webhook"}
# They depend only on the activity, so both programs must have the same values.
EXACT = ("pantera_repository_requests_total", "pantera_repository_received_bytes_total",
         "pantera_proxy_cache_total", "pantera_proxy_saved_bytes_total", "pantera_proxy_upstream_bytes_total",
         "pantera_upstream_failing")


def act(admin, upstream, folder):
    """Uses everything that gives a metric its first series."""
    admin.must("PUT", "/webhooks/ci", {"url": "https://hooks.example/ci", "enabled": False})
    admin.put_repo("files")
    admin.must("PUT", "/repositories/files/storages/own", {"type": "fs", "path": f"{folder}/own"})
    admin.must("PATCH", "/repositories/files", {"repo": {"storage": "own"}})
    admin.put("/files/a", b"12345")
    admin.get("/files/a")
    proxy = {"type": "file-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
    admin.must("PUT", "/repositories/mirror", {"repo": proxy})
    upstream.every = None
    for path, status in (("a", 200), ("a", 200), ("missing", 404), ("missing", 404)):
        admin.get(f"/mirror/{path}", status)
        wait_until("the answer is cached", lambda: figure_of(admin, "pantera_proxy_flights") == 0)
    upstream.every = upstream.status(500)
    assert admin.repo("GET", "/mirror/broken").status >= 500
    wait_until("the last request is counted, which happens after its response",
               lambda: figure_of(admin, 'pantera_repository_requests_total{repo="mirror"}') == 5)


def scrapes(program, folder, upstream):
    node = Node(str(folder))
    node.program = program
    node.start()
    try:
        admin = node.admin()
        act(admin, upstream, folder)
        return {"authorized": metrics_text.scrape(admin), "anonymous": metrics_text.scrape(Client(node))}
    finally:
        node.kill()


@pytest.fixture(scope="module")
def texts(tmp_path_factory):
    with contextlib.closing(Upstream()) as upstream:
        upstream.add("a", b"content")
        return types.SimpleNamespace(old=scrapes(PREVIOUS.program, tmp_path_factory.mktemp("old"), upstream),
                                     today=scrapes(TODAY, tmp_path_factory.mktemp("today"), upstream))


def shapes(text):
    """For each name of a sample, its combinations of label names, each with the bound of its bucket."""
    found = {}
    for name, labels, _ in metrics_text.samples(text):
        found.setdefault(name, set()).add((tuple(labels), labels.get("le")))
    return found


@pytest.mark.parametrize("client", ["authorized", "anonymous"])
def test_names_types_and_labels_stay(texts, client):
    old, today = texts.old[client], texts.today[client]
    old_types, old_shapes = metrics_text.types(old), shapes(old)
    assert len(old_types) > 80 and len(old_shapes) > 80
    assert {name: metrics_text.types(today).get(name) for name in old_types} == old_types
    assert {name: shapes(today).get(name) for name in old_shapes} == old_shapes


def test_counts_stay(texts):
    def exact(text):
        return {(name, *labels.values()): value for name, labels, value in metrics_text.samples(text)
                if name in EXACT and value}

    old = exact(texts.old["authorized"])
    assert {key[0] for key in old} == set(EXACT)
    assert exact(texts.today["authorized"]) == old


def test_only_authorized_clients_see_names(texts):
    def named(text):
        return {label for sample in metrics_text.samples(text) for label, value in sample.labels.items()
                if label in RESTRICTED_LABELS or value.endswith("/own")}

    assert named(texts.today["authorized"]) == RESTRICTED_LABELS | {"store", "volume"}
    assert not named(texts.today["anonymous"])
