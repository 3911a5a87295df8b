# SPDX-License-Identifier: Apache-2.0
"""Upstreams that repeat the secret in their URL, and the search for it in a replica."""
import hashlib

from replicas import select


def echo(status, content_type="text/plain"):
    """An error page that repeats the URL, as those of Express and Apache do."""
    return lambda handler: handler.answer(status, f"Cannot {handler.command} {handler.path}".encode(),
                                          {"Content-Type": content_type})


def chart_offer(up, folder):
    """A Helm repository with lib 1.0.0, whose index entry links to the folder."""
    chart = up.files[f"{folder}/lib-1.0.0.tgz"] = b"chart"
    up.files[f"{folder}/index.yaml"] = f"""apiVersion: v1
entries:
  lib:
  - name: lib
    version: 1.0.0
    created: "2020-01-01T00:00:00Z"
    digest: {hashlib.sha256(chart).hexdigest()}
    icon: {up.url}/{folder}/lib.png
    urls:
    - {up.url}/{folder}/lib-1.0.0.tgz
""".encode()


def tables_with(node, text):
    tables = [name for name, in select(node, "SELECT name FROM sqlite_master WHERE sql LIKE 'CREATE TABLE%'")]
    return {table for table in tables if text in str(select(node, f'SELECT * FROM "{table}"'))}
