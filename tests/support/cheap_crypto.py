# SPDX-License-Identifier: Apache-2.0
"""The environment in which a node has cheap password hashes and prepared RSA keys (cheap_crypto.c)."""
import concurrent.futures
import functools
import hashlib
import os
import pathlib
import subprocess
import tempfile

from tools import TOOLS, locked

SOURCE = pathlib.Path(__file__).with_suffix(".c")
KEY_BITS = (2048, 3072)  # for tokens, and for the signatures of repositories
KEYS_OF_EACH_SIZE = 32  # PREPARED_KEYS in the library
# For make_node(env=...) in a test whose subject is the cost of a hash.
REAL_CRYPTO = {"LD_PRELOAD": ""}


@functools.cache
def turns():
    """The file that counts the keys of this process's nodes. Closing it deletes it."""
    return tempfile.NamedTemporaryFile(prefix="pantera-key-turns-")


def generate_key(path, bits):
    draft = path.with_suffix(".draft")
    subprocess.run(["openssl", "genrsa", "-out", draft, str(bits)], check=True)
    draft.rename(path)


def prepare_keys(folder):
    """On a busy machine, generating one key can take longer than a proxy waits for its upstream. So all keys
    exist before the first node starts."""
    keys = [(folder / f"{bits}-{n}.pem", bits) for bits in KEY_BITS for n in range(KEYS_OF_EACH_SIZE)]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        jobs = [pool.submit(generate_key, path, bits) for path, bits in keys if not path.exists()]
    for job in jobs:
        job.result()


@functools.cache
def cheap_crypto():
    folder = pathlib.Path(TOOLS, "cheap-crypto")
    library = folder / f"{hashlib.sha256(SOURCE.read_bytes()).hexdigest()[:16]}.so"
    with locked(folder):
        if not library.exists():
            draft = library.with_suffix(".draft")
            subprocess.run(["cc", "-D_GNU_SOURCE", "-O2", "-shared", "-fPIC", "-o", draft, SOURCE, "-largon2",
                            "-lcrypto"], check=True)
            draft.rename(library)
        prepare_keys(folder)
    # AddressSanitizer refuses to start behind a preloaded library, unless it is told that this is meant.
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": str(library), "CHEAP_KEYS": str(folder), "CHEAP_TURN": turns().name,
            "ASAN_OPTIONS": sanitizer}
