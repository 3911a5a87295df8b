# SPDX-License-Identifier: Apache-2.0
"""What is special about Azure Blob Storage: a listing cannot begin after a name, and keys have no ids."""

import hashlib
import uuid
from contextlib import closing

import pytest

from cloud_mocks import Mock
from s3_driver import drive
from slow_bucket import BucketHandler

PAGE = 10


class ContainerHandler(BucketHandler):
    def do_GET(self):
        query, container = self.target()[1], self.server
        if query.get("comp") != "list":
            super().do_GET()
            return
        container.on_list()
        container.pages += 1
        prefix = query["prefix"]
        start = container.markers.get((prefix, query["marker"])) if "marker" in query else ""
        if start is None:
            self.answer(400, b"<Error><Code>InvalidQueryParameterValue</Code></Error>")
            return
        keys = sorted(key for key in container.objects.copy() if key.startswith(prefix) and key >= start)
        keys = [key for key in keys if "/" not in key[len(prefix) :]]
        blobs = "".join(f"<Blob><Name>{key}</Name></Blob>" for key in keys[:PAGE])
        marker = uuid.uuid4().hex if keys[PAGE:] else ""
        if marker:
            container.markers[prefix, marker] = keys[PAGE]
        text = f"<Blobs>{blobs}</Blobs><NextMarker>{marker}</NextMarker>"
        self.answer(200, f"\N{BYTE ORDER MARK}<EnumerationResults>{text}</EnumerationResults>".encode())


class Container(Mock):
    """Has 20 pages of even numbers in the folder `log`. A marker is valid only for its own folder."""

    def __init__(self):
        self.objects = {f"log/{number:03}": b"" for number in range(0, 400, 2)}
        self.markers, self.reads, self.etag_start = {}, [], ""
        self.pages, self.on_list = 0, lambda: None
        super().__init__(ContainerHandler)

    def storage(self, key="YQ=="):
        storage = {"type": "azure", "account": "pantera", "container": "bucket"}
        credentials = {"type": "shared-key", "accountKey": key}
        return storage | {"endpoint": f"http://127.0.0.1:{self.port}", "credentials": credentials}

    def first_names(self, *questions):
        """Lists each "FOLDER AFTER" with one open store."""
        lines = drive(self.storage(), *" , ".join(f"list {question}" for question in questions).split())
        return [line.values.get("first", line.text) for line in lines]


@pytest.fixture(name="container")
def _container():
    with closing(Container()) as container:
        yield container


def test_a_long_folder_is_read_from_its_start_only_once(container):
    """The continuous backup asks like this every minute, and ships nothing meanwhile."""
    assert container.first_names("log 391", "log 301", "log 391", "log 365") == ["392", "302", "392", "366"]
    assert container.pages == 20 + 3


def test_a_remembered_page_hides_no_new_name(container):
    def add_between_two_pages():
        if container.pages == 20:
            container.objects["log/379"] = b""

    container.on_list = add_between_two_pages
    assert container.first_names("log 391", "log 378") == ["392", "379"]


def test_a_marker_stays_with_its_folder(container):
    container.objects |= {f"log/000a/{number:02}": b"" for number in range(20)}
    assert container.first_names("log/000a 15", "log 001") == ["16", "002"]
    assert container.pages == 2 + 1


def test_a_listing_begins_again_if_its_marker_is_no_longer_valid(container):
    container.on_list = lambda: container.pages == 20 and container.markers.clear()
    assert container.first_names("log 391", "log 301") == ["392", "302"]


def test_the_list_of_storages_tells_an_accounts_keys_apart(make_node, container):
    """Operators wait for the new id before they revoke the old key."""
    admin = make_node({"storage": container.storage()}).admin()
    for key in ("Yg==", "Yw=="):
        admin.must("PUT", "/storages/default", container.storage(key))
        expected = f"sha256:{hashlib.sha256(key.encode()).hexdigest()[:8]}"
        assert admin.must("GET", "/storages")[0]["key_id"] == expected
