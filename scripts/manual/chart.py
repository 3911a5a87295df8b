# SPDX-License-Identifier: Apache-2.0
"""Makes the chart's README and its values.yaml from values.schema.json."""

import json
from collections.abc import Iterator
from typing import Any

from .sources import Pages, read

Schema = dict[str, Any]
HEAD = """\
# Helm chart

<!-- Made by scripts/docs from values.schema.json. -->

This chart runs one, three or five Pantera nodes on Kubernetes 1.30 or newer.
For step-by-step instructions, see `docs/operate/kubernetes.md` in the manual.

```sh
helm install registry helm/pantera --set storage.bucket=artifacts --set storage.region=eu-central-1 --wait
helm test registry
```

## Values

| value | default | meaning |
|---|---|---|
"""


def leaves(schema: Schema, path: str = "") -> Iterator[tuple[str, Schema]]:
    """Yields the dotted path and the schema of every value, including those in nested objects."""
    for name, value in schema["properties"].items():
        if "properties" in value:
            yield from leaves(value, f"{path}{name}.")
        else:
            yield path + name, value


def readme(schema: Schema) -> str:
    out = HEAD
    for path, value in leaves(schema):
        choices = ", ".join(f"`{choice}`" for choice in value.get("enum", []))
        text = value.get("description", "")
        out += f"| `{path}` | `{json.dumps(value['default'])}` | {text or choices}"
        out += f" One of {choices}." if text and choices else ""
        out += " |\n"
    return out


def values(schema: Schema, indent: str = "") -> str:
    out = ""
    for name, value in schema["properties"].items():
        if "properties" in value:
            out += f"{indent}{name}:\n" + values(value, indent + "  ")
        else:
            if "description" in value:
                out += f"{indent}# {value['description']}\n"
            out += f"{indent}{name}: {json.dumps(value['default'])}\n"
    return out


def pages() -> Pages:
    schema = json.loads(read("helm/pantera/values.schema.json"))
    return {"helm/pantera/README.md": readme(schema),
            "helm/pantera/values.yaml": "# Made by scripts/docs from values.schema.json.\n" + values(schema)}
