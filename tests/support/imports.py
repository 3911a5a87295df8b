# SPDX-License-Identifier: Apache-2.0
"""Sends a file to the import route."""
import time


def send(client, repo, path, data, key=None, kind=None, **headers):
    """The answer of an import; a 503 is asked again."""
    h = {"X-Pantera-Repo-Type": kind or repo, "X-Pantera-Idempotency-Key": key or f"{repo}/{path}",
         **{"X-Pantera-" + k.replace("_", "-"): v for k, v in headers.items()}}
    for _ in range(100):
        r = client.repo("PUT", f"/.import/{repo}/{path}", data, h)
        if r.status != 503:
            return r.status, r.json()
        time.sleep(0.1)
    raise AssertionError(r)
