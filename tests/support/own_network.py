# SPDX-License-Identifier: Apache-2.0
"""A network with nothing but loopback, for tests that give a node generated addresses."""
import contextlib
import ctypes
import fcntl
import socket
import struct

CLONE_NEWNET, SIOCSIFFLAGS, IFF_UP = 0x40000000, 0x8914, 1


@contextlib.contextmanager
def own_network():
    """Holds for this thread and for the programs that it starts. It needs root."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as usual:
        assert libc.unshare(CLONE_NEWNET) == 0, f"no network namespace: errno {ctypes.get_errno()}"
        try:
            with socket.socket() as control:
                fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
            yield
        finally:
            assert libc.setns(usual.fileno(), CLONE_NEWNET) == 0
