# SPDX-License-Identifier: Apache-2.0
"""Findings and `affected` with many images. Each has an SBOM of 300 components and was pulled once: 100
components are in every image, and 200 are drawn from 5,000 packages with ten versions each."""

import os
import random
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from images import pushed
from load import DIR, RUNS, option
from oci import make_repo, manifest, push_blob
from osv_feeds import CRITICAL, osv_record
from pantera import Node, wait_until
from sboms import CONFIG, attach, cyclonedx

IMAGES = int(option("images", 10_000))
TAGS = 50  # of one name


def push_name(node, number):
    admin, name, draw = node.admin(), f"images/app-{number}", random.Random(number)
    layer = push_blob(admin, name, b"layer") | {"mediaType": "application/vnd.oci.image.layer.v1.tar"}
    for tag in range(TAGS):
        config = push_blob(admin, name, f'{{"author": "{name}:{tag}"}}'.encode()) | {"mediaType": CONFIG}
        purls = [f"pkg:deb/debian/base-{n}@1.0-1" for n in range(100)]
        purls += [f"pkg:npm/lib-{n}@1.{draw.randrange(10)}.0" for n in draw.sample(range(5000), 200)]
        attach(
            admin, name, cyclonedx(*purls), subject=pushed(admin, name, manifest(config, [layer]), str(tag))
        )
        admin.get(f"/v2/{name}/manifests/{tag}")


def milliseconds(client, *request):
    began = time.monotonic()
    client.must(*request)
    return round((time.monotonic() - began) * 1000)


def measure(node):
    admin, bystander, waits, is_done = node.admin(), node.admin(), [], threading.Event()
    requests = {
        "image_findings_ms": ("GET", "/repositories/images/packages/app-0?version=7"),
        "page_of_50_images_ms": ("GET", "/repositories/images/packages/app-0"),
        "list_of_100_names_ms": ("GET", "/repositories/images/packages"),
        "affected_advisory_ms": ("GET", "/affected?q=GHSA-10"),
        "affected_in_every_image_ms": ("GET", "/affected?q=deb:base-1"),
        "affected_500_ms": (
            "POST",
            "/affected",
            {"questions": [{"q": f"npm:lib-{n}@1.2.0"} for n in range(500)]},
        ),
    }
    assert admin.must(*requests["image_findings_ms"])["versions"][0]["findings"]
    assert admin.must(*requests["affected_in_every_image_ms"])["pulls"]["total"] == IMAGES

    def watch():
        while not is_done.wait(0.01):
            waits.append(milliseconds(bystander, "GET", "/auth/me"))

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        figures = {
            name: statistics.median(milliseconds(admin, *request) for _ in range(RUNS))
            for name, request in requests.items()
        }
    finally:
        is_done.set()
        watcher.join()
    return figures | {"slowest_other_request_ms": max(waits)}


def contents():
    node = Node(os.path.join(DIR, "contents")).start()
    try:
        admin = node.admin()
        make_repo(admin, "images")
        events = "introduced 0, fixed 1.5.0"
        records = [osv_record(f"GHSA-{n}", f"lib-{n}", events, severity=CRITICAL) for n in range(0, 5000, 10)]
        admin.must("POST", "/advisory-imports", {"records": records})
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda number: push_name(node, number), range(IMAGES // TAGS)))
        wait_until("all is read", lambda: not node.admin().must("GET", "/scans/due")["total"], 3000, pause=10)
        return {"contents": {"images": IMAGES, **measure(node)}}
    finally:
        node.stop()
