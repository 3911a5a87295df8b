# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format helm."""
import gzip
import hashlib
import io
import json
import os
import subprocess
import tarfile
import uuid

import pytest

from tools import script


def chart(name, version, extra="", files=None):
    """A packaged chart, the same bytes each time."""
    files = {"Chart.yaml": f"apiVersion: v2\nname: {name}\nversion: {version}\n{extra}",
             "values.yaml": "a: 1\n", "templates/cm.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n"
             f"  name: {name}\ndata:\n  version: {version}\n", **(files or {})}
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, text in files.items():
            info = tarfile.TarInfo(f"{name}/{path}")
            info.size = len(text)
            t.addfile(info, io.BytesIO(text.encode()))
    return gzip.compress(b.getvalue(), mtime=0)


def prov(name, version, data):
    """What `helm package --sign` puts beside a chart; who signed it is nobody's concern here."""
    return ("-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA512\n\n"
            f"name: {name}\nversion: {version}\n\n...\nfiles:\n"
            f"  {name}-{version}.tgz: sha256:{hashlib.sha256(data).hexdigest()}\n"
            "-----BEGIN PGP SIGNATURE-----\n\nwsBcBAEBCgAQ\n-----END PGP SIGNATURE-----\n").encode()


def form(parts):
    boundary = uuid.uuid4().hex
    b = b"".join(b'--%s\r\nContent-Disposition: form-data; name="%s"; filename="x"\r\n\r\n%s\r\n'
                 % (boundary.encode(), name.encode(), data) for name, data in parts.items())
    return b + f"--{boundary}--\r\n".encode(), {"Content-Type": f"multipart/form-data; boundary={boundary}"}


def put_repo(client, name="charts", **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "helm", "storage": "default", **keys}})


def url(node, repo="charts"):
    return f"http://127.0.0.1:{node.port}/{repo}"


@pytest.fixture(scope="session")
def sdk():
    """sdk(code): what the code, with helm_python as `helm`, puts into `out`; an error's text if it fails."""
    python = os.path.join(script("python-clients", "helm-sdk"), "python")

    def run(code, *args):
        program = ("import json, sys\nimport helm_python as helm\nfrom helm_python import registry\n"
                   "args = json.loads(sys.argv[1])\nout = None\n"
                   f"try:\n    {code}\nexcept helm.HelmError as e:\n    out = 'error: ' + str(e)\n"
                   "print(json.dumps(out))\n")
        r = subprocess.run([python, "-c", program, json.dumps(args)], capture_output=True, text=True,
                           check=False, timeout=120)
        assert r.returncode == 0, r.stderr
        return json.loads(r.stdout.splitlines()[-1])
    return run
