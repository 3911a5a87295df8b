# SPDX-License-Identifier: Apache-2.0
"""Lists the settings of repositories, from their settings.def."""

import ast
import re

from .sources import Pages, page, read

TABLE = "include/pantera/meta/repositories/settings.def"
ROW = re.compile(r'^(?:SETTING\(\w+, |KEY\()"([^"]+)", (\w+), ([\w |]*\w)(.*(?:\n +.*)*)', re.MULTILINE)
TEXT = re.compile(r'\.(\w+) = ((?:"(?:[^"\\]|\\.)*"\s*)+)')
KINDS = {"IN_LOCAL": "Hosted repositories", "IN_PROXY": "Proxies", "IN_GROUP": "Groups"}
TYPES = {"SWITCH": "true, false", "BYTES": "size", "MEMBERS": "list", "REMOTES": "list", "RULES": "list",
         "STORAGE": "text", "NAME": "text"}
HEAD = """\
# Repository settings

<!-- Made by scripts/docs from settings.def. -->

Change a setting with `pantera repo edit NAME --set KEY=VALUE`, or in the console.
In JSON and YAML, a key with dots is written as nested objects.
A row for certain formats replaces the general row with the same key. The `cooldown` and `advisories` keys
have an effect only in [formats with that policy](policy.md#policies-by-format)."""


def line_of(key: str, type_name: str, texts: dict[str, str]) -> str:
    values = texts.get("words", "").replace(" ", ", ") or TYPES.get(type_name, type_name.lower())
    default = f"`{texts['standard']}`" if "standard" in texts else ""
    formats = texts.get("formats", "all").replace(" ", ", ")
    description = texts["help"].replace("*", r"\*")
    return f"| `{key}` | {formats} | {values} | {default} | {description} |"


def pages() -> Pages:
    lines = [HEAD]
    for kind, title in KINDS.items():
        lines.append(f"\n## {title}\n")
        lines.append("| Key | Formats | Values | Default | Description |\n|---|---|---|---|---|")
        for key, type_name, kinds, rest in ROW.findall(read(TABLE)):
            texts = {name: ast.literal_eval(f"({text})") for name, text in TEXT.findall(rest)}
            if "help" in texts and (kind in kinds or kinds == "IN_ALL"):
                lines.append(line_of(key, type_name, texts))
    return page("docs/reference/repository-settings.md", lines)
