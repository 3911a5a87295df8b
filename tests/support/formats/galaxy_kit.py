# SPDX-License-Identifier: Apache-2.0
"""Collections, requests, a mock upstream and the real client of the format galaxy."""

import base64
import gzip
import hashlib
import json

from condas import tar
from tools import script

LONG_AGO = "2020-01-02T03:04:05.678901Z"
CONTENT = "api/v3/plugin/ansible/content/published/collections"


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def file_name(collection, version):
    return f"{collection.replace('.', '-')}-{version}.tar.gz"


def described(name, data):
    return {
        "name": name,
        "ftype": "file",
        "chksum_type": "sha256",
        "chksum_sha256": sha256(data),
        "format": 1,
    }


def members(collection, version, files=None, **info):
    """What `ansible-galaxy collection build` puts into an archive, as {path: bytes}."""
    namespace, name = collection.split(".")
    files = {"meta/runtime.yml": "requires_ansible: '>=2.9'\n", **(files or {})}
    files = {path: text.encode() for path, text in files.items()}
    listed = json.dumps(
        {"files": [described(path, data) for path, data in files.items()], "format": 1}
    ).encode()
    info = {"namespace": namespace, "name": name, "version": version, "dependencies": {}, **info}
    manifest = {"collection_info": info, "file_manifest_file": described("FILES.json", listed), "format": 1}
    return {"MANIFEST.json": json.dumps(manifest).encode(), "FILES.json": listed, **files}


def packed(files):
    return gzip.compress(tar(files), mtime=0)


def archive(collection, version, files=None, **info):
    return packed(members(collection, version, files, **info))


def upload(repo, data, digest=None):
    """As the client sends it, with the file in base64."""
    body = (
        b'--m\r\nContent-Disposition: form-data; name="sha256"\r\n\r\n%s\r\n'
        b"--m\r\nContent-Transfer-Encoding: base64\r\n"
        b'Content-Disposition: form-data; name="file"; filename="collection.tar.gz"\r\n\r\n%s\r\n--m--\r\n'
    ) % ((digest or sha256(data)).encode(), base64.encodebytes(data).replace(b"\n", b"\r\n"))
    headers = {"Content-Type": "multipart/form-data; boundary=m"}
    return "POST", f"/{repo}/api/v3/artifacts/collections/", body, headers


def offer(up, collection, dates, page_size=100, **info):
    """Makes a mock upstream behave like the public server, with its API at /api: it redirects to longer
    paths, and its links have no host. `dates`: {version: date}, highest first."""
    name = collection.replace(".", "/")
    folder = f"{CONTENT}/index/{name}/versions/"
    up.faults[f"api/v3/collections/{name}/versions/?limit=100"] = up.redirect(f"/{folder}?limit=100")
    items = [{"version": v, "href": f"/{folder}{v}/", "created_at": date} for v, date in dates.items()]
    for offset in range(0, len(items), page_size):
        end = offset + page_size
        links = {"next": f"/{folder}?limit=100&offset={end}" if end < len(items) else None}
        page = {"meta": {"count": len(items)}, "links": links, "data": items[offset:end]}
        up.files[f"{folder}?limit=100" + (f"&offset={offset}" if offset else "")] = json.dumps(page).encode()
    for item in items:
        file = file_name(collection, item["version"])
        data = up.files[f"bucket/{file}?signature=1"] = archive(collection, item["version"], **info)
        up.faults[f"{CONTENT}/artifacts/{file}"] = up.redirect(f"{up.url}/bucket/{file}?signature=1")
        details = {
            "artifact": {"filename": file, "sha256": sha256(data), "size": len(data)},
            "download_url": f"{up.url}/{CONTENT}/artifacts/{file}",
            "metadata": {"dependencies": info.get("dependencies", {})},
            "signatures": [],
        }
        up.files[f"{folder}{item['version']}/"] = json.dumps(item | details).encode()


def ansible_install(w):
    """Installs the client on a workstation. Its default server is one that does not exist."""
    w.program("ansible-galaxy", f'exec {script("python-clients", "ansible")}/ansible-galaxy "$@"')
    w.env |= {"ANSIBLE_GALAXY_SERVER": "http://unreachable.invalid", "ANSIBLE_NOCOLOR": "1"}


def installed(w):
    manifests = w.home.glob(".ansible/collections/ansible_collections/*/*/MANIFEST.json")
    infos = [json.loads(path.read_text())["collection_info"] for path in manifests]
    return {f"{info['namespace']}.{info['name']}": info["version"] for info in infos}
