# SPDX-License-Identifier: Apache-2.0
"""A wall clock for a node that the test moves, through libfaketime."""
import glob
import os

LIBRARY = "/usr/lib/*/faketime/libfaketimeMT.so.1"


class Clock:
    """The wall clock of one node, set as an offset to the real one."""

    def __init__(self, directory):
        self.path = str(directory / "clock")
        self.set("+0")
        self.env = {"LD_PRELOAD": glob.glob(LIBRARY)[0], "FAKETIME_TIMESTAMP_FILE": self.path,
                    "DONT_FAKE_MONOTONIC": "1", "FAKETIME_NO_CACHE": "1",
                    "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def set(self, offset):
        with open(self.path + ".new", "w", encoding="ascii") as f:
            f.write(offset + "\n")
        os.replace(self.path + ".new", self.path)
