# SPDX-License-Identifier: Apache-2.0
"""Lists the server settings of api/settings.def, with the meanings in explanations.toml."""

from .sources import Pages, explanations, page, rows, table_row

KINDS = {"MS": "duration, or milliseconds", "DURATION": "duration", "SECONDS": "seconds", "COUNT": "number",
         "BOOL": "true, false", "PATH": "path", "LEVEL": "debug, info, warn, error", "URLS": "list of URLs",
         "STORAGE": "name"}
HEAD = """\
# Server settings

<!-- Made by scripts/docs from api/settings.def and explanations.toml. -->

Settings apply to the whole cluster. A change takes effect on every node with the next request:

```sh
pantera settings show
pantera settings set logging level=debug
```

A setting overrides the value in each [node's configuration](configuration.md). Set it to `null` to go back to
that value. To work with settings, you need [`api_role_permissions`](permissions.md). The
[cooldown](../guide/cooldown.md#configuration) has its own keys.

| Section | Key | Value | Meaning |
|---|---|---|---|"""
TAIL = """
## URL prefixes

To also serve repositories at `/PREFIX/REPOSITORY/...`, send `{"prefixes": [...]}` to
`PUT /api/v1/settings/prefixes`. You can have up to 32 prefixes. A prefix cannot be `api` or a repository's
name, or start with a dot. The prefix `v2` does not affect image URLs."""


def pages() -> Pages:
    settings = list(rows("api/settings.def", "SETTING"))
    meanings = explanations("settings", (f"{section}.{key}" for section, key, *_ in settings))
    lines = [HEAD]
    for section, key, kind, _, _, default in settings:
        meaning = meanings[f"{section}.{key}"]
        if default.isdigit() or default in ("true", "false"):
            meaning += f" The default is `{default}`."
        lines.append(table_row(f"`{section}`", f"`{key}`", KINDS[kind], meaning))
    return page("docs/reference/settings.md", [*lines, TAIL])
