# SPDX-License-Identifier: Apache-2.0
"""Fills the section about `pantera setup` on each format's page, from src/formats/*/setup.toml.
The rest of the page is written by hand."""

import re
import tomllib
from collections.abc import Iterator
from typing import Any

from .sources import ROOT, Pages, read

PARTS = sorted(ROOT.glob("src/formats/*/setup.toml"))
TABLE = tomllib.loads("".join(part.read_text(encoding="utf-8") for part in PARTS))
BEGIN, END = "<!-- setup: made by scripts/docs -->\n", "<!-- end of setup -->\n"
HOLDS = {"https", "upstream", "own", "hosts", "proxies", "signed", "uploads"}  # pages show a group with TLS
VALUES = {
    "url": "https://HOST",
    "repo_url": "https://HOST/REPO",
    "address": "HOST/REPO",
    "scheme": "https",
    "source_host": "REPO.pantera.internal",
    "suite": "HOSTED",
    "token": "TOKEN",
    "basic": "BASE64",
    **dict.fromkeys(("host", "hostname"), "HOST"),
    **dict.fromkeys(("id", "word", "Word", "repo_path", "hex_name"), "REPO"),
    **{f"if_{name}": "" for name in HOLDS},
}


def fill(text: str) -> str:
    lines = [line for line in text.splitlines() if set(re.findall(r"\{if_(\w+)\}", line)) <= HOLDS]
    return re.sub(r"\{(\w+)\}", lambda m: VALUES.get(m[1], m[0]), "\n".join(lines))


def steps(rows: list[dict[str, Any]]) -> Iterator[str]:
    for row in rows:
        step = TABLE["shared"].get(row.get("use"), {}) | row
        if step.get("when", "https") not in HOLDS:
            continue
        if "locks" in step:  # `pantera setup` prints these for the files that it finds in a project
            continue
        text = fill(step.get("text") or step.get("command") or step["note"])
        if text and "file" in step:
            yield f"# in {fill(step['file'])}\n{text}"
        elif text and "snippet" in step:
            yield f"# add this manually to {step['snippet']}\n{text}"
        elif text:
            yield f"# {text}" if "note" in step else f"$ {text}"


def section(name: str) -> str:
    made = (
        "## Set up a client\n\n[`pantera setup CLIENT REPO`](../guide/clients.md) runs the `configure` step"
        " for you. The examples show a group served over TLS.\n"
        "See also [existing projects](../guide/clients.md#existing-projects) and"
        " [troubleshooting](../troubleshooting.md).\n"
    )
    for client, row in TABLE["client"].items():
        # A client with a page of its own name, such as gradle, is shown only there.
        pages = [client] if client in row["formats"] else row["formats"]
        if name not in pages:
            continue
        parts = (
            f"## {stage}\n" + "\n".join(steps(row[stage])) for stage in ("configure", "install", "publish")
        )
        title = ", ".join([client, *row.get("aliases", [])])
        texts = "\n\n".join(parts)
        made += f"\n<details><summary>{title}</summary>\n\n```\n{texts}\n```\n\n</details>\n"
    return made


def rewritten(name: str) -> str:
    before, rest = read(f"docs/formats/{name}.md").split(BEGIN)
    return f"{before}{BEGIN}\n{section(name)}\n{END}{rest.split(END)[1]}"


def pages() -> Pages:
    formats = {name for row in TABLE["client"].values() for name in row["formats"]}
    return {f"docs/formats/{name}.md": rewritten(name) for name in sorted(formats)}
