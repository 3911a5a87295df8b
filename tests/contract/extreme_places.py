# SPDX-License-Identifier: Apache-2.0
"""Finds the free-form places of a request's body, and the extreme values for each of them.

The places come from the route's schema in openapi.json and from its example in route_examples.py. Dialects
have no schemas, so theirs come from the keys that the handler's source file reads."""

import copy
import functools
import json
import re
from pathlib import Path
from typing import NamedTuple

from extremes import JSON_LEVELS, MARK, OLD_JSON_LEVELS, lists, objects, with_value
from pantera import ROOT

ANY_KEY = "x_extreme"
ALL_TYPES = ("string", "array", "object")
NAMES_GROW_BYTES = 16  # The example gets new names after each accepted value.
SCHEMA_LEVELS = 5  # Some schemas refer to themselves.
ADDRESS_KEY = re.compile("url|endpoint|host|address|issuer|proxy|upstream", re.I)
# Repeated, these nest in version ranges, filters, patterns, paths and Markdown.
NESTING_TEXTS = ("(", "a/", "*[", "> ")


class Value(NamedTuple):
    name: str
    text: str  # JSON
    is_beyond: bool = False  # It exceeds the limit that the schema states.


def resolved(schema, document):
    """One schema with the keywords of its references and alternatives."""
    merged = {}
    parts = [*schema.get("allOf", ()), *schema.get("oneOf", ()), *schema.get("anyOf", ())]
    if "$ref" in schema:
        parts.append(functools.reduce(dict.get, schema["$ref"].split("/")[1:], document))
    for part in (*(resolved(part, document) for part in parts), schema):
        merged |= part | {"properties": merged.get("properties", {}) | part.get("properties", {})}
    return merged


def schema_places(schema, document, path=()):
    """(path, schema) of each value that the schema describes. A path has keys, and 0 for a list's item."""
    schema = resolved(schema, document)
    if schema.get("readOnly") or len(path) > SCHEMA_LEVELS:
        return
    yield path, schema
    inner = dict(schema["properties"])
    for key, keyword in ((ANY_KEY, "additionalProperties"), (0, "items")):
        if isinstance(schema.get(keyword), dict):
            inner[key] = schema[keyword]
    for key, child in inner.items():
        yield from schema_places(child, document, (*path, key))


def example_places(value, path=()):
    """The same for the values of an example, and for an unknown key in each of its objects."""
    yield path, {}
    if isinstance(value, dict):
        yield (*path, ANY_KEY), {}
        for key, child in value.items():
            yield from example_places(child, (*path, key))
    elif isinstance(value, list) and value:
        yield from example_places(value[0], (*path, 0))


@functools.cache
def dialect_sources(dialect):
    return [path.read_text(encoding="utf-8") for path in Path(ROOT, "api/dialects", dialect).glob("*.c")]


def source_names(route, expression):
    sources = [text for text in dialect_sources(route.table) if f"void {route.handler}(" in text]
    return sorted({name for text in sources for name in re.findall(expression, text)})


def source_parameters(route):
    return set(source_names(route, r'query\w*\([^"()]*"(\w+)"'))


def places_of(route, example, schema, document):
    places = {(key,): {} for key in source_names(route, r'\bbody, "(\w+)"')}
    places |= dict(example_places(example))
    places |= dict(schema_places(schema, document))
    return {path: schema for path, schema in places.items() if path}


def marked(example, path):
    """A copy of the example with MARK at the path, and the value that was there."""
    root = parent = copy.deepcopy(example)
    for key, following in zip(path, path[1:], strict=False):
        kind = list if following == 0 else dict
        if not isinstance(member(parent, key), kind):
            put(parent, key, kind())
        parent = parent[key]
    old = member(parent, path[-1])
    put(parent, path[-1], MARK)
    return root, old


def member(parent, key):
    return parent.get(key) if isinstance(parent, dict) else next(iter(parent), None)


def put(parent, key, value):
    if isinstance(parent, dict):
        parent[key] = value
    else:
        parent[:1] = [value]


def types_of(schema):
    if "enum" in schema:
        return ()
    types = schema.get("type", ALL_TYPES)
    return (types,) if isinstance(types, str) else types


def texts(schema, room, prefix):
    longest = min(schema.get("maxLength", room), room - 2)
    for unit in ("x", *NESTING_TEXTS):
        yield f"{unit!r} repeated", json.dumps((prefix + unit * longest)[:longest]), False
    if longest == schema.get("maxLength"):
        yield "too long", json.dumps((prefix + "x" * (longest + 1))[: longest + 1]), True


@functools.lru_cache(maxsize=16)
def rows(count, item):
    return ",".join(item.replace("#", f"{n:06}") for n in range(count))


def wide_lists(schema, room, item):
    widest = min(schema.get("maxItems", room), (room - 2) // (len(item.replace("#", "000000")) + 1))
    yield "widest list", f"[{rows(widest, item)}]", False
    if widest == schema.get("maxItems"):
        yield "too wide", f"[{rows(widest + 1, item)}]", True


def values_at(example, path, schema, size, own_url):
    """The values for one place in a body of at most `size` bytes. Addresses lead to the node itself."""
    document, old = marked(example, path)
    room = size - len(with_value(document, "")) - NAMES_GROW_BYTES
    levels, types = JSON_LEVELS - len(path), types_of(schema)
    prefix = f"{own_url}/" if any(ADDRESS_KEY.search(str(key)) for key in path[-2:]) else ""
    values = []
    if "string" in types:
        values += texts(schema, room, prefix)
        inner = with_value(
            (old if isinstance(old, dict) else {}) | {ANY_KEY: MARK}, lists(OLD_JSON_LEVELS - 8)
        )
        values.append(("JSON in a string", json.dumps(inner), False))
    if "array" in types:
        item = json.dumps(old[0] if old and isinstance(old, list) else f"{prefix}v#")
        values += [("deepest list", lists(levels), False), *wide_lists(schema, room, item)]
    if "object" in types:
        widest = "{" + rows((room - 2) // 14, '"k#":"v"') + "}"
        values += [("deepest object", objects(levels), False), ("widest object", widest, False)]
    return [Value(*value) for value in values]
