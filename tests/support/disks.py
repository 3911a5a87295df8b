# SPDX-License-Identifier: Apache-2.0
"""Volumes that are small enough to fill, or slow. Needs root, for tmpfs mounts and strace."""
import contextlib
import errno
import os
import pathlib
import subprocess

from pantera import wait_until


class SmallDisks:
    """Mounts small volumes below a folder and unmounts all of them in the end."""

    def __init__(self, directory):
        self.dir, self.made = str(directory), []

    def mount(self, mebibytes, name="small"):
        path = os.path.join(self.dir, name)
        os.makedirs(path)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={mebibytes}m", "tmpfs", path], check=True)
        self.made.append(path)
        return path

    def unmount(self):
        for path in self.made:
            subprocess.run(["umount", "-l", path], check=False)


def fill(path, name="filler"):
    """Takes all free space of a volume. Returns the name of the file that holds it."""
    name = os.path.join(path, name)
    with open(name, "wb", buffering=0) as f:
        for size in (1 << 20, 4096):
            try:
                while True:
                    f.write(b"\0" * size)
            except OSError:
                pass
    return name


def leave(path, mebibytes):
    """Takes the free space of a volume, except for so much. Returns the name of the file that holds it."""
    name, sizes = os.path.join(path, "filler"), []

    def fill():
        with open(name, "wb") as f:
            volume = os.statvfs(path)
            sizes.append(volume.f_bavail * volume.f_frsize - (mebibytes << 20))
            try:
                # A failed attempt can make the node release its reserve. The next one must not take that too.
                os.posix_fallocate(f.fileno(), 0, min(sizes))
            except OSError as error:
                assert error.errno == errno.ENOSPC  # the node has written since statvfs
                return False
        return True

    wait_until("the volume is filled", fill)
    return name


@contextlib.contextmanager
def delayed_calls(node, threads, calls, delay_ms, trace=os.devnull):
    with subprocess.Popen(["strace", "-o", trace, f"--trace={calls}", *threads,
                           f"--inject={calls}:delay_enter={delay_ms}ms"], stderr=subprocess.PIPE) as strace:
        try:
            said = strace.stderr.readline()
            assert b"attached" in said or not node.alive(), said
            yield
        finally:
            strace.kill()


def slow_disk(node, delay_ms):
    """Meanwhile each write of a running node's log, and each sync of a file, takes so much longer."""
    return delayed_calls(node, ["-f", "-p", str(node.process.pid)], "io_submit,fsync,fdatasync", delay_ms)


def slow_writer(node, calls):
    """Meanwhile these calls of the thread that writes to the replica do not return. The thread exists for 20
    seconds after a write."""
    tasks = pathlib.Path(f"/proc/{node.process.pid}/task")
    for task in tasks.iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # other threads come and go
            if (task / "comm").read_text() == "writer\n":
                return delayed_calls(node, ["-p", task.name], calls, 600000)
    raise AssertionError(f"node {node.id} has no writer")
