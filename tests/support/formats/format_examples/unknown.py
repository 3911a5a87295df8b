# SPDX-License-Identifier: Apache-2.0
"""How a later version of a format's protocol would add a field to an index."""

import json
from collections.abc import Callable
from dataclasses import dataclass

FIELD = "x_future"


@dataclass
class Unknown:
    """Each function gets an upstream's document and a value. It returns the document with FIELD set to that
    value, or unchanged if it is another document."""

    in_entry: Callable | None = None  # of a version; None: the index has only the versions' names
    at_top: Callable | None = None  # beside the versions; None: the index has no such fields
    path: str = ""  # of the document with the field, if that is not the driver's index or its digests
    may_name_versions: bool = False  # A field at the top is passed on even if it names a hidden version.


def beside(key):
    """Adds the field to each JSON object that has the key."""
    def edit(body, value):
        field = json.dumps({FIELD: value})[1:-1]
        return body.replace(f'"{key}":'.encode(), f'{field},"{key}":'.encode())
    return edit


def first_beside(key):
    """Adds the field to the outermost JSON object, if the document has the key."""
    def edit(body, value):
        if not body.startswith(b"{") or key not in json.loads(body):
            return body
        return json.dumps({FIELD: value, **json.loads(body)}).encode()
    return edit


def element_before(tag):
    def edit(body, value):
        return body.replace(tag.encode(), f"<{FIELD}>{value}</{FIELD}>{tag}".encode())
    return edit


def line_before(key):
    def edit(body, value):
        return body.replace(f"\n{key}:".encode(), f"\n{FIELD}: {value}\n{key}:".encode())
    return edit
