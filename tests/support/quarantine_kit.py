# SPDX-License-Identifier: Apache-2.0
"""A PyPI project that the mock upstream can quarantine. Each of its folders is a separate index."""
import hashlib

WHEEL = "lib/1.0/lib-1.0-py3-none-any.whl"
CONTENT = b"PK\3\4 malware"


def offer_project(bench, folder: str, status: str = "active") -> None:
    name = WHEEL.rpartition("/")[2]
    hashes = {"sha256": hashlib.sha256(CONTENT).hexdigest()}
    files = [{"filename": name, "url": f"{bench.up.url}/{folder}/{name}", "hashes": hashes}]
    bench.up.files[f"{folder}/{name}"] = CONTENT
    bench.up.headers[f"{folder}/lib/"] = {"Content-Type": "application/vnd.pypi.simple.v1+json"}
    bench.offer(f"{folder}/lib/", {"name": "lib", "project-status": {"status": status},
                                   "files": [] if status == "quarantined" else files})


def page_lists_wheel(bench, repo: str) -> bool:
    return b".whl" in bench.admin.repo("GET", f"/{repo}/simple/lib/").body


def download_status(bench, repo: str) -> int:
    return bench.admin.repo("GET", f"/{repo}/{WHEEL}").status
