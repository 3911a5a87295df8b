# SPDX-License-Identifier: Apache-2.0
"""Moves 1 GiB each way through a node without a cache, with each client, beside the store's own SDK."""

import json
import os
import subprocess
import time

from large import MEBIBYTES, curl, rate_since
from load import DIR, beside, say, wanted
from pantera import Node, process_kib
from stores import running_store
from tools import TOOLS, script

# Both SDKs keep their default settings, and print the seconds that the transfer took without their start.
BOTO3 = """
import boto3, json, sys, time
storage, direction, path = json.loads(sys.argv[1]), *sys.argv[2:]
keys = storage["credentials"]
client = boto3.client("s3", endpoint_url=storage["endpoint"], region_name=storage["region"],
                      aws_access_key_id=keys["accessKeyId"], aws_secret_access_key=keys["secretAccessKey"])
began = time.monotonic()
if direction == "up":
    client.upload_file(path, storage["bucket"], "sdk")
else:
    with open("/dev/null", "wb") as sink:
        client.download_fileobj(storage["bucket"], "sdk", sink)
print(time.monotonic() - began)
"""
AZURE_SDK = """
const {BlockBlobClient, StorageSharedKeyCredential} = require('@azure/storage-blob');
const [storage, direction, path] = [JSON.parse(process.argv[1]), ...process.argv.slice(2)];
const key = new StorageSharedKeyCredential(storage.account, storage.credentials.accountKey);
const blob = new BlockBlobClient(`${storage.endpoint}/${storage.container}/sdk`, key);
const began = Date.now();
(direction === 'up' ? blob.uploadFile(path) : blob.downloadToFile('/dev/null'))
  .then(() => console.log((Date.now() - began) / 1000));
"""


def sdk_rate(storage, direction, path):
    if storage["type"] == "azure":
        command, folder = ["node", "-e", AZURE_SDK], script("npm-install", "azurite")
    else:
        script("s3-server", "moto", "install", DIR)  # Its environment has boto3.
        command, folder = [f"{TOOLS}/moto/bin/python", "-c", BOTO3], DIR
    seconds = float(subprocess.check_output([*command, json.dumps(storage), direction, path], cwd=folder))
    return {"per_s": MEBIBYTES / seconds, "p50_ms": 1000 * seconds, "p99_ms": 0.0}


def measure(name, storage, path):
    node = Node(os.path.join(DIR, f"node-{name}"), config={"storage": storage, "cache": {"bytes": 0}}).start()
    admin, url = node.admin(timeout=600), f"http://127.0.0.1:{node.port}/files/large"
    admin.put_repo("files")

    def transfer(*arguments):
        began = time.monotonic()
        curl("-H", f"Authorization: {admin.authorization}", *arguments, url)
        return rate_since(began)

    def upload():
        with open(path, "r+b") as f:
            f.write(os.urandom(16))  # Otherwise the node would keep the first copy.
        return transfer("-T", path)

    try:
        rows = {
            f"transfer_{name}_up_mib": beside("sdk", upload, lambda: sdk_rate(storage, "up", path)),
            f"transfer_{name}_down_mib": beside("sdk", transfer, lambda: sdk_rate(storage, "down", path)),
        }
        return rows | {f"transfer_{name}_peak_mib": process_kib(node.process.pid, "status", "VmHWM") // 1024}
    finally:
        node.stop()


def transfers():
    path, rows = os.path.join(DIR, "file"), {}
    with open(path, "wb") as f:
        f.writelines(os.urandom(1 << 20) for _ in range(MEBIBYTES))
    for name, kind in (("s3", "builtin-strict"), ("libs3", "libs3-strict"), ("azure", "azure")):
        if wanted(f"transfer_{name}_"):
            say(f"{MEBIBYTES} MiB through {name}")
            with running_store(kind, os.path.join(DIR, name)) as store:
                rows |= measure(name, store.storage("ours"), path)
            subprocess.run(["rm", "-rf", os.path.join(DIR, name)], check=True)
    return rows
