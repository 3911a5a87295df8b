# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format pub."""

import gzip
import hashlib
import json
import re

from condas import tar
from tools import script

SDK = {"sdk": "^3.0.0"}
LONG_AGO = "2020-01-02T03:04:05.678901Z"


def pubspec(name, version, **keys):
    return {"name": name, "version": version, "environment": SDK, **keys}


def archive(name, version, files=None, **keys):
    """The same bytes each time. JSON is YAML too."""
    files = {
        "pubspec.yaml": json.dumps(pubspec(name, version, **keys), indent=1),
        f"lib/{name}.dart": f"const version = '{version}';\n",
        **(files or {}),
    }
    return gzip.compress(tar({path: text.encode() for path, text in files.items()}), mtime=0)


def upload(repo, data):
    """The second of the client's three requests."""
    head = b'--m\r\nContent-Disposition: form-data; name="file"; filename="package.tar.gz"\r\n\r\n'
    headers = {"Content-Type": "multipart/form-data; boundary=m"}
    return "POST", f"/{repo}/api/packages/versions/upload", head + data + b"\r\n--m--\r\n", headers


def offer(up, name, version, published=LONG_AGO, **keys):
    """Puts an archive on a mock upstream, and returns its entry for the list of versions."""
    data = up.files[f"files/{name}/{version}"] = archive(name, version, **keys)
    return {
        "version": version,
        "pubspec": pubspec(name, version, **keys),
        "archive_url": f"{up.url}/files/{name}/{version}",
        "archive_sha256": hashlib.sha256(data).hexdigest(),
        "published": published,
    }


def offer_list(up, name, entries, **fields):
    document = {"name": name, "latest": entries[-1], "versions": entries, **fields}
    up.files[f"api/packages/{name}"] = json.dumps(document).encode()


def dart_install(w):
    """Installs the client on a workstation. Its default server is one that it cannot reach. It publishes
    without a question, and without its local validation, which needs a file that conda-forge's SDK lacks."""
    program = script("conda-install", "dart", "dart-sdk=3.12") + "/dart"
    w.program("dart", f'[ "$2" != publish ] || set -- "$@" --force --skip-validation; exec {program} "$@"')
    w.env |= {"DASH__SUPPRESS_ANALYTICS": "true", "CI": "true", "PUB_MAX_HTTP_RETRIES": "1"}
    w.env["PUB_HOSTED_URL"] = "http://unreachable.invalid"


def dart_project(w, name, version="1.0.0", dependencies=None):
    keys = pubspec(name, version) | ({"dependencies": dependencies} if dependencies else {})
    w.write("pubspec.yaml", "".join(f"{key}: {json.dumps(value)}\n" for key, value in keys.items()))
    w.write(f"lib/{name}.dart", f"const version = '{version}';\n")


def locked_versions(w):
    text = w.path("pubspec.lock").read_text()
    return dict(re.findall(r'^  (\w+):\n(?:    .*\n)*?    version: "(.*)"', text, re.MULTILINE))
