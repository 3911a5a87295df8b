# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format npm."""
import base64
import hashlib
import io
import json
import os
import pty
import select
import tarfile
import time

OLD = "2020-01-01T00:00:00.000Z"


def put_npm(admin, name="npm", **more):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "npm", "storage": "default", **more}})


def api_token(admin, label="test"):
    return admin.must("POST", "/auth/token/generate", {"label": label})["token"]


def tgz(name, version, files=None, **manifest):
    """A package as bytes, as npm packs it: the same content always gives the same bytes."""
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz", mtime=0) as t:
        everything = {"package.json": json.dumps({"name": name, "version": version, **manifest}),
                      "index.js": "module.exports = 1\n", **(files or {})}
        for path, text in everything.items():
            info = tarfile.TarInfo("package/" + path)
            info.size = len(text.encode())
            t.addfile(info, io.BytesIO(text.encode()))
    return out.getvalue()


def document(name, version, data, tag="latest", over=None):
    """What npm publish sends."""
    dist = {"integrity": "sha512-" + base64.b64encode(hashlib.sha512(data).digest()).decode(),
            "shasum": hashlib.sha1(data).hexdigest(), "tarball": "http://example/elsewhere.tgz"}
    doc = {"_id": name, "name": name, "dist-tags": {tag: version},
           "versions": {version: {"name": name, "version": version, "dist": dist}},
           "_attachments": {f"{name}-{version}.tgz": {"content_type": "application/octet-stream",
                                                      "data": base64.b64encode(data).decode(),
                                                      "length": len(data)}}}
    doc.update(over or {})
    return doc


def publish(client, name, version, repo="npm", data=None, tag="latest"):
    data = data or tgz(name, version)
    return client.repo("PUT", f"/{repo}/{name.replace('/', '%2f')}",
                       json.dumps(document(name, version, data, tag)).encode(),
                       {"Content-Type": "application/json"})


def packument(client, name, repo="npm"):
    return client.get(f"/{repo}/{name}").json()


def typed(home, *args, answers):
    """Runs npm on a terminal and types what it asks for: [(what it asks, answer)]."""
    pid, fd = pty.fork()
    if pid == 0:
        os.chdir(home.dir)
        os.execvpe("npm", ["npm", *args], {**home.env, "CI": ""})
    said, left, end = b"", list(answers), time.monotonic() + 60
    while time.monotonic() < end:
        if not select.select([fd], [], [], 0.2)[0]:
            continue
        try:
            piece = os.read(fd, 4096)
        except OSError:
            piece = b""
        if not piece:
            break
        said += piece
        if left and left[0][0].encode() in said.rsplit(b"\n", 1)[-1]:
            os.write(fd, left.pop(0)[1].encode() + b"\r")
            said += b"\n"
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    return status, said.decode("utf-8", "replace")


def put_proxy(admin, name, url, **more):
    admin.must("PUT", f"/repositories/{name}",
               {"repo": {"type": "npm-proxy", "storage": "default", "remotes": [{"url": url}], **more}})


def put_group(admin, name, *members):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "npm-group", "members": list(members)}})


def old_and_new(up, name, versions):
    """An upstream's package: {version: when}."""
    doc = {"name": name, "dist-tags": {"latest": list(versions)[-1]}, "versions": {}, "time": dict(versions)}
    for version in versions:
        data = tgz(name, version)
        path = f"{name}/-/{name}-{version}.tgz"
        up.files[path] = data
        dist = document(name, version, data)["versions"][version]["dist"]
        doc["versions"][version] = {"name": name, "version": version,
                                    "dist": {**dist, "tarball": f"{up.url}/{path}"}}
    up.files[name] = json.dumps(doc).encode()
