# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format go."""
import io
import os
import subprocess
import zipfile

import pytest

from front import Front
from pantera import PASSWORD, ROOT, USER
from tools import TOOLS

# Keeps the compiled standard library. Downloaded modules are in GOPATH, which is new for each test.
BUILD_CACHE = os.path.abspath(os.path.join(TOOLS, "go-build"))


def module_zip(module, version, files=None, mod=None):
    """A module's zip file; `files`: names below the module, or with a '/' in front as they are."""
    b = io.BytesIO()
    if files is None:
        files = {"go.mod": mod or f"module {module}\n", "lib.go": f'package lib\n\nconst V = "{version}"\n'}
    with zipfile.ZipFile(b, "w", zipfile.ZIP_DEFLATED) as z:
        for name, text in files.items():
            path = name[1:] if name[0] == "/" else f"{module}@{version}/{name}"
            z.writestr(zipfile.ZipInfo(path), text)  # without a time: the same bytes each time
    return b.getvalue()


def escape(text):
    return "".join("!" + c.lower() if c.isupper() else c for c in text)


def upload(client, module, version, **kw):
    path = f"/go/{escape(module)}/@v/{escape(version)}.zip"
    return client.repo("PUT", path, module_zip(module, version, **kw))


@pytest.fixture
def front(tmp_path):
    made = []

    def make(*nodes):
        certs = str(tmp_path / "front")
        subprocess.run([os.path.join(ROOT, "scripts/certs"), certs, "1"], check=True)
        made.append(Front(certs, [n.port for n in nodes]))
        made[-1].ca = f"{certs}/ca.pem"
        return made[-1]

    yield make
    for f in made:
        f.close()


@pytest.fixture
def go(tmp_path):
    """go(front, args...): its output; in a module of its own, with nothing known."""
    work = tmp_path / "work"
    work.mkdir()

    def run(front, *args, password=PASSWORD, ok=True, repo="go", **env):
        proxy = f"https://{USER}:{password}@127.0.0.1:{front.port}/{repo}"
        e = {**os.environ, "GOPROXY": proxy, "GONOSUMDB": "*", "GOFLAGS": "-mod=mod", "GOTOOLCHAIN": "local",
             "GOPATH": str(tmp_path / "gopath"), "GOCACHE": BUILD_CACHE, "HOME": str(tmp_path),
             "SSL_CERT_FILE": front.ca, "GOWORK": "off", **env}
        r = subprocess.run(["go", *args], cwd=work, env=e, capture_output=True, text=True, check=False,
                           timeout=300)
        assert not ok or r.returncode == 0, r.stdout + r.stderr
        return r.stdout + r.stderr

    (work / "go.mod").write_text("module example.com/app\n\ngo 1.19\n", encoding="utf-8")
    yield run
    subprocess.run(["chmod", "-R", "u+w", str(tmp_path / "gopath")], check=False)


def put_repo(client, name="go", **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "go", "storage": "default", **keys}})
