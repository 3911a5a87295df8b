# SPDX-License-Identifier: Apache-2.0
"""Sets up proxies and their upstreams, and asks them with many clients at once."""
import datetime
import json
import threading

from pantera import wait_until

JSON = "application/vnd.pypi.simple.v1+json"


def ago(days):
    when = datetime.datetime.now(datetime.UTC) - datetime.timedelta(days=days)
    return when.strftime("%Y-%m-%dT%H:%M:%SZ")


def offer(up, name, ages):
    """An index page and its files: {version: age in days, None: not said}."""
    files = []
    for version, age in ages.items():
        file_name = f"{name}-{version}-py3-none-any.whl"
        up.files["files/" + file_name] = file_name.encode()
        files.append({"filename": file_name, "url": f"{up.url}/files/{file_name}", "hashes": {},
                      **({} if age is None else {"upload-time": ago(age)})})
    up.files[f"simple/{name}/"] = json.dumps({"meta": {"api-version": "1.1"}, "name": name, "files": files,
                                              "versions": list(ages)}).encode()
    up.headers[f"simple/{name}/"] = {"Content-Type": JSON}


def put_proxy(client, name, *remotes, **more):
    repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": u} for u in remotes], **more}
    client.must("PUT", f"/repositories/{name}", {"repo": repo})


def settled(client, path, seconds=20):
    """As a real client does: 503 is asked again."""
    def ask():
        r = client.repo("GET", path)
        return r if r.status != 503 else None
    return wait_until(path, ask, seconds)


def crowd(count, work):
    out, errors = [], []

    def run(i):
        try:
            out.append(work(i))
        except Exception as e:  # pylint: disable=broad-except
            errors.append(e)
    threads = [threading.Thread(target=run, args=(i,)) for i in range(count)]
    for t in threads:
        t.start()
    for t in threads:
        t.join(60)
    assert not errors, errors[:3]
    return out
