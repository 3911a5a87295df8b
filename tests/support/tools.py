# SPDX-License-Identifier: Apache-2.0
"""Programs that a test installs or builds when it first needs them. Several workers may ask at once."""
import contextlib
import fcntl
import functools
import os
import subprocess

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
TOOLS = os.environ.get("PANTERA_TOOLS") or os.path.join(ROOT, "build/tools")


@contextlib.contextmanager
def locked(folder):
    """Makes the folder, and keeps other processes waiting while this one fills it."""
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


@functools.cache
def script(name, *arguments):
    """What an installing script of scripts/ prints: the path of a program or of its folder."""
    return subprocess.run([os.path.join(ROOT, "scripts", name), *arguments], check=True, text=True,
                          stdout=subprocess.PIPE).stdout.strip()


def helm_program():
    """For long tests. The full tier has helm's own library as its client (helm_kit.sdk)."""
    return script("conda-install", "helm", "kubernetes-helm=3.19") + "/helm"


def sanitized(path):
    """A program of the build with AddressSanitizer and UndefinedBehaviorSanitizer, such as "panterad"."""
    return os.path.join(script("build-preset", "debug", os.path.basename(path)), path)


def sanitized_binary():
    """panterad with sanitizers, unless PANTERA_TEST_BINARY names another one."""
    return os.environ.get("PANTERA_TEST_BINARY") or sanitized("panterad")
