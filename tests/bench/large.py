# SPDX-License-Identifier: Apache-2.0
"""A layer of 1 GiB into an S3 store, beside what no registry can avoid: hashing it and sending it to S3."""
import hashlib
import os
import subprocess
import time

from load import DIR, QUICK, beside, say
from formats import put_repo
from pantera import Node
from s3 import S3

MEBIBYTES = 128 if QUICK else 1024


def curl(*arguments):
    subprocess.run(["curl", "-sSf", "-o", os.devnull, *arguments], check=True)


def digest_of(path):
    with open(path, "rb") as f:
        return hashlib.file_digest(f, "sha256").hexdigest()


def rate_since(began):
    """In MiB per second."""
    seconds = time.monotonic() - began
    return {"per_s": MEBIBYTES / seconds, "p50_ms": 1000 * seconds, "p99_ms": 0.0}


def large():
    path, s3 = os.path.join(DIR, "layer"), S3(os.path.join(DIR, "s3"), "strict")
    node = Node(os.path.join(DIR, "large"), config={"storage": s3.storage("ours")}).start()
    with open(path, "wb") as f:
        f.writelines(os.urandom(1 << 20) for _ in range(MEBIBYTES))

    def push(repo):
        with open(path, "r+b") as f:
            f.write(os.urandom(16))  # a new layer each time
        url = f"http://127.0.0.1:{node.port}/v2/{repo}/app/blobs/uploads?digest=sha256:{digest_of(path)}"
        authorization, began = node.admin().authorization, time.monotonic()
        curl("-X", "POST", "-T", path, "-H", f"Authorization: {authorization}", url)
        return rate_since(began)

    def raw():
        began = time.monotonic()
        digest_of(path)
        curl("-T", path, "--aws-sigv4", "aws:amz:us-east-1:s3", f"{s3.endpoint}/{s3.bucket}/raw", "-H",
             "x-amz-content-sha256: UNSIGNED-PAYLOAD", "-u",
             f"{s3.values['S3_ACCESS_KEY']}:{s3.values['S3_SECRET_KEY']}")
        return rate_since(began)

    try:
        unsigned = {**s3.storage("unsigned"), "multipart": {"sign-parts": False}}
        node.admin().must("PUT", "/storages/unsigned", unsigned)
        put_repo(node, "images", type="docker")
        put_repo(node, "unsigned", type="docker", storage="unsigned")
        say(f"a layer of {MEBIBYTES} MiB to S3")
        return {"oci_push_s3_mib": beside("hash+upload", lambda: push("images"), raw),
                "oci_push_s3_unsigned_mib": beside("hash+upload", lambda: push("unsigned"), raw)}
    finally:
        node.stop()
        s3.stop()
