# SPDX-License-Identifier: Apache-2.0
"""Lists the permissions of permissions.def."""

from .sources import Pages, page, rows, table_row

HEAD = """\
# Permissions

<!-- Made by scripts/docs from permissions.def. -->

A [role](../guide/roles.md#management-api) can grant these permissions for administration, as in
`pantera role put helpdesk api_user_permissions=read,enable`. Access to packages is granted
[for each repository](../guide/roles.md#repositories).

| Type | Action | Lets you |
|---|---|---|"""


def pages() -> Pages:
    permissions = rows("include/pantera/auth/permissions.def", "PERM")
    table = [table_row(f"`{domain}`", f"`{action}`", text) for _, domain, action, text in permissions]
    return page("docs/reference/permissions.md", [HEAD, *table])
