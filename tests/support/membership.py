# SPDX-License-Identifier: Apache-2.0
"""Reads the members of a cluster."""


def members(admin):
    return {m["id"]: m for m in admin.must("GET", "/cluster")["members"]}
