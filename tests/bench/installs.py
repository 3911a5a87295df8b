# SPDX-License-Identifier: Apache-2.0
"""Real clients with empty caches get a large tree: directly, through a cold proxy, and through a warm one.
Upstream is the registry that this machine's client is configured for, so each way runs only once."""
import json
import os
import resource
import subprocess
import time

from load import DIR, say
from formats import put_repo
from npm_clients import Home, machine_registry
from pantera import Node
from pydist import Tools
from pypi_kit import configured_index

NPM = {"jest": "29.7.0", "eslint": "8.57.0", "webpack": "5.91.0", "express": "4.19.2", "mocha": "10.4.0"}
PYTHON = ["jupyterlab==4.2.5", "sphinx==7.4.7"]


def npm(folder, registry, token):
    """Returns the number of packages."""
    home = Home(folder, registry, token)
    project = home.project(dependencies=NPM)
    home.npm("install", "--ignore-scripts", cwd=project)
    with open(os.path.join(project, "package-lock.json"), encoding="utf-8") as f:
        return len(json.load(f)["packages"]) - 1


def timed(install, *arguments):
    """Seconds in all, and seconds of processor time that the client itself used."""
    def used():
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    began, before = time.monotonic(), used()
    count = install(*arguments)
    return {"packages": count, "s": round(time.monotonic() - began, 1), "client_s": round(used() - before, 1)}


def installs():
    config = {"http_client": {"allow_upstreams": ["0.0.0.0/0", "::/0"]}, "log": {"access": False}}
    node, tools = Node(os.path.join(DIR, "installs"), config=config).start(), Tools(DIR)

    def pip(folder, index, token):
        url = index.replace("://", f"://__token__:{token}@") + "/simple" if token else index
        subprocess.run([f"{tools.bin}/pip", "download", "-q", "--no-cache-dir", "--only-binary", ":all:",
                        "--disable-pip-version-check", "-d", folder, "-i", url, *PYTHON], check=True)
        return len(os.listdir(folder))

    try:
        token, out = node.admin().authorization.removeprefix("Bearer "), {}
        for kind, client, url in (("npm", npm, machine_registry()), ("pypi", pip, configured_index(tools))):
            put_repo(node, f"{kind}-mirror", type=f"{kind}-proxy", remotes=[{"url": url}])
            ours = f"http://127.0.0.1:{node.port}/{kind}-mirror", token
            # The first run fills the caches of upstream, which would else favour whoever comes later.
            for way, where in ("first", (url, None)), ("direct", (url, None)), ("cold", ours), ("warm", ours):
                out[f"{kind} {way}"] = timed(client, f"{DIR}/{kind}-{way}", *where)
                say(f"{kind} {way}: {out[f'{kind} {way}']}")
        return {"installs": out}
    finally:
        node.stop()
