# SPDX-License-Identifier: Apache-2.0
"""The requests that huggingface_hub sends, the real client, and a stand-in for the hub."""

import base64
import hashlib
import json
import os
import re
import subprocess
import time
from urllib.parse import parse_qs, unquote, urlsplit

from tools import script
from upstream import Upstream

CLIENTS = {"2": "huggingface", "0.36": "huggingface-0"}
UPSTREAM_SECRET = "only-for-the-proxy"


def api_path(repo, model):
    return f"/{repo}/api/{model}" if model.startswith("datasets/") else f"/{repo}/api/models/{model}"


def commit_body(files, lines=(), **header):
    """`files` is {path: bytes}, and `lines` has further pairs of key and value."""
    inline = [
        ("file", {"path": path, "encoding": "base64", "content": base64.b64encode(data).decode()})
        for path, data in files.items()
    ]
    pairs = [("header", {"summary": "Upload", **header}), *inline, *lines]
    return "".join(json.dumps({"key": key, "value": value}) + "\n" for key, value in pairs).encode()


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def git_id(data):
    return hashlib.sha1(b"blob %d\0" % len(data) + data).hexdigest()


def files_in(folder):
    """{path: bytes}, without the client's own notes."""
    paths = [path.relative_to(folder) for path in folder.rglob("*") if path.is_file()]
    return {str(path): (folder / path).read_bytes() for path in paths if path.parts[0] != ".cache"}


class Hf:
    """The real client with a home of its own. It inherits no variable, because some would hide faults."""

    def __init__(self, version, home, endpoint, token, **variables):
        self.programs, self.home = script("python-clients", CLIENTS[version]), home
        home.mkdir(exist_ok=True)
        self.env = {"HOME": str(home), "PATH": os.environ["PATH"], "HF_ENDPOINT": endpoint, "HF_TOKEN": token}
        self.env |= {f"HF_HUB_DISABLE_{name}": "1" for name in ("TELEMETRY", "UPDATE_CHECK", "PROGRESS_BARS")}
        self.env |= variables

    def run(self, *words, program="hf", ok=True):
        command = [f"{self.programs}/{program}", *words]
        done = subprocess.run(
            command, cwd=self.home, env=self.env, capture_output=True, text=True, check=False, timeout=600
        )
        assert (done.returncode == 0) == ok, done.stdout + done.stderr[-3000:]
        return done.stdout + done.stderr

    def python(self, code, ok=True):
        return self.run("-c", f"from huggingface_hub import *\n{code}", program="python", ok=ok)

    def snapshot(self, model, *options):
        self.run("download", model, "--local-dir", model, *options)
        return files_in(self.home / model)


class Hub(Upstream):
    """One model under any name. As on the hub, large files are behind redirects and have Xet hashes."""

    LFS_FROM, PAGE = 1000, 700
    ADDRESS = re.compile(r"(?:/api/models|/api)?/(.+?)/(revision|tree|commits|refs|resolve)/?([^/]*)/?(.*)")

    def __init__(self):
        super().__init__()
        self.every, self.commits, self.refs = self.respond, {}, {}
        self.facts = {}  # further members of the model's description
        self.sent = []  # the paths of the files that it has sent
        self.spoil = lambda data: data

    def commit(self, files, days=100, ref="main", title="Update"):
        name = os.urandom(20).hex()
        date = time.strftime("%Y-%m-%dT%H:%M:%S.000Z", time.gmtime(time.time() - days * 86400))
        self.commits[name] = {"id": name, "date": date, "title": title, "files": files}
        self.refs[ref] = name
        return name

    def entry(self, path, data):
        entry = {"type": "file", "path": path, "size": len(data), "oid": git_id(data)}
        if len(data) < self.LFS_FROM:
            return entry
        lfs = {"oid": sha256(data), "size": len(data), "pointerSize": 130}
        return entry | {"oid": git_id(path.encode()), "lfs": lfs, "xetHash": UPSTREAM_SECRET}

    def send_file(self, request, path, data):
        headers = {"X-Xet-Hash": UPSTREAM_SECRET, "Link": f'<{self.url}/xet>; rel="xet-auth"'}
        if len(data) >= self.LFS_FROM and UPSTREAM_SECRET not in request.path:
            request.answer(302, b"", headers | {"Location": f"{self.url}{request.path}?{UPSTREAM_SECRET}"})
            return
        self.sent.append(path)
        if path.startswith("chunked"):
            head = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
            request.wfile.write(head + b"%x\r\n%s\r\n0\r\n\r\n" % (len(data), self.spoil(data)))
        else:
            request.answer(200, self.spoil(data), headers)

    def send_page(self, request, items):
        url = urlsplit(request.path)
        start = int(parse_qs(url.query).get("cursor", [0])[0])
        end = start + self.PAGE
        link = {"Link": f'<{self.url}{url.path}?cursor={end}>; rel="next"'} if items[end:] else {}
        request.answer(200, json.dumps(items[start:end]).encode(), link)

    def respond(self, request):
        model, verb, revision, path = map(unquote, self.ADDRESS.match(urlsplit(request.path).path).groups())
        commit = self.commits.get(self.refs.get(revision or "main", revision))
        if not commit:
            request.answer(404, b"")
        elif verb == "resolve":
            self.send_file(request, path, commit["files"][path])
        elif verb == "tree":
            self.send_page(request, [self.entry(*file) for file in commit["files"].items()])
        elif verb == "commits":
            log = list(reversed(self.commits.values()))
            self.send_page(request, [one | {"files": None} for one in log[log.index(commit):]])
        elif verb == "refs":
            branches = [{"ref": "refs/heads/main", "targetCommit": commit["id"], "url": self.url}]
            request.answer(200, json.dumps({"branches": branches}).encode())
        else:
            info = {"id": model.removeprefix("datasets/"), "sha": commit["id"], "url": self.url}
            info |= {"lastModified": commit["date"], "siblings": [{"rfilename": p} for p in commit["files"]]}
            request.answer(200, json.dumps(info | self.facts).encode())
