# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format pypi."""
import os
import subprocess
import sys

JSON = "application/vnd.pypi.simple.v1+json"


def put_repo(client, name, kind="pypi", **keys):
    repo = {"type": kind, **({} if kind.endswith("-group") else {"storage": "default"}), **keys}
    client.must("PUT", f"/repositories/{name}", {"repo": repo})


def page(client, repo, project, status=200):
    r = client.repo("GET", f"/{repo}/simple/{project}/", headers={"Accept": JSON})
    assert r.status == status, r
    return r.json() if status == 200 else r


def url(client, repo):
    return f"http://127.0.0.1:{client.node.port}/{repo}/"


def form(fields, content=None, name="lib-1.0.tar.gz"):
    """(body, headers) of an upload made by hand."""
    parts = [f'--m\r\nContent-Disposition: form-data; name="{k}"\r\n\r\n{v}\r\n'.encode()
             for k, v in fields.items()]
    if content is not None:
        head = f'--m\r\nContent-Disposition: form-data; name="content"; filename="{name}"\r\n\r\n'
        parts.append(head.encode() + content + b"\r\n")
    return b"".join(parts) + b"--m--\r\n", {"Content-Type": "multipart/form-data; boundary=m"}


def configured_index(tools):
    """That of this machine's pip; else the one that pip has built in."""
    run = subprocess.run([sys.executable, "-m", "pip", "config", "get", "global.index-url"], check=False,
                         capture_output=True)
    if run.returncode == 0:
        return run.stdout.decode().strip()
    return subprocess.run([os.path.join(tools.bin, "python"), "-c",
                           "from pip._internal.models.index import PyPI; print(PyPI.simple_url)"],
                          check=True, capture_output=True).stdout.decode().strip()
