# SPDX-License-Identifier: Apache-2.0
"""The environment in which a node has cheap password hashes and prepared RSA keys (cheap_crypto.c)."""
import functools
import hashlib
import os
import pathlib
import subprocess
import tempfile

from tools import TOOLS, locked

SOURCE = pathlib.Path(__file__).with_suffix(".c")
# For make_node(env=...) in a test whose subject is the cost of a hash.
REAL_CRYPTO = {"LD_PRELOAD": ""}


@functools.cache
def turns():
    """The file that counts the keys of this process's nodes. It is deleted when the process ends."""
    return tempfile.NamedTemporaryFile(prefix="pantera-key-turns-")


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
    # AddressSanitizer refuses to start behind a preloaded library, unless it is told that this is meant.
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": str(library), "CHEAP_KEYS": str(folder), "CHEAP_TURN": turns().name,
            "ASAN_OPTIONS": sanitizer}
