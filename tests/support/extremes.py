# SPDX-License-Identifier: Apache-2.0
"""Deep, long and wide values, as text: Python's own JSON library cannot handle the deepest ones."""

import json
import re

# as in docs/guide/limits.md
JSON_LEVELS, WRAPPED_JSON_LEVELS, YAML_LEVELS, XML_LEVELS = 256, 500, 64, 32
OLD_JSON_LEVELS = 2048  # what releases up to 0.8.0 accepted
MARK = "extreme-value"  # stands for the value until the document is text


def lists(levels):
    return "[" * levels + "]" * levels


def objects(levels):
    return '{"a":' * levels + "0" + "}" * levels


def elements(levels):
    return "<a>" * levels + "</a>" * levels


def with_value(document, value):
    """The document as JSON, with the text `value` in place of MARK."""
    return json.dumps(document, separators=(",", ":")).replace(f'"{MARK}"', value)


def levels_of(body):
    """How deeply a JSON text is nested."""
    deepest = level = 0
    for bracket in re.sub(rb'"(?:[^"\\]|\\.)*"|[^][{}"]+', b"", body):
        level += 1 if bracket in b"[{" else -1
        deepest = max(deepest, level)
    return deepest
