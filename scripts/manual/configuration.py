# SPDX-License-Identifier: Apache-2.0
"""Lists the keys and variables of config.def."""

import re
from collections.abc import Iterator

from .sources import Pages, page, rows

TABLE = "src/config/config.def"
KINDS = {
    "TEXT": "text", "SECRET": "text (secret)", "URL": "URL", "PATH": "path", "ADDRESS": "host:port",
    "PORT": "port", "INT": "number", "UINT": "number", "BOOL": "true, false",
    "DURATION": "duration", "BYTES": "size", "LEVEL": "debug, info, warn, error",
    "PORT_ROOTS": "list of PORT=REPOSITORY", "HOST_ROOTS": "list of HOST=REPOSITORY", "URLS": "list of URLs",
    "NAMES": "list of names", "NETWORKS": "list of networks", "PEERS": "list of {id, address}",
    "DESTINATIONS": "list of hosts and networks",
}
HEAD = """\
# Node configuration

<!-- Made by scripts/docs from src/config/config.def. -->

`panterad` needs no configuration to start. To change a default, create `pantera.yml` in the current folder,
or pass another file with `panterad -f FILE`. [Installation](../operate/install.md#a-three-node-cluster) has
an example for a cluster.

```yaml
meta:
  home: /var/lib/pantera
  log: {level: debug}
```

You can also set each key with an environment variable, which overrides the file. Write the key in capitals,
and replace `meta` with `PANTERA` and each dot with an underscore. For example, `meta.storage.path_style`
becomes `PANTERA_STORAGE_PATH_STYLE`.

Pantera refuses to start if a key or variable is unknown, or if a value is invalid:

    pantera.yml:12: meta.prot: unknown key; did you mean 'port'?

If you use a key of Pantera 2.1, such as `meta.policy`, the message tells you what replaces it.

- `${NAME}` in a value is replaced with that environment variable, which must be set. Write `$${` for a
  literal `${`.
- To read a secret from a file, add `_FILE` to its variable: `PANTERA_USER_PASS_FILE=/run/secrets/admin`.
  This works for every setting that is marked *secret*. Trailing newlines are ignored.
- You can write [durations, sizes and booleans](../guide/values.md) in several ways, such as `60s`,
  `7 days` and `512MiB`. A plain number means milliseconds or bytes.
- In a variable, separate the items of a list with commas. An empty variable counts as unset.
- The file cannot contain YAML anchors, aliases, tags, duplicate keys or a second document.
- Spellings such as `path-style` and `accessKeyId` work too, and so do their variables.
"""


def snake_case(path: str) -> str:
    return re.sub("[A-Z]", lambda capital: "_" + capital[0].lower(), path.replace("-", "_"))


def key_row(cells: list[str]) -> str:
    path, kind, *field_and_default, low, high, meaning = cells  # A STORE row has neither of the two.
    values = KINDS[kind]
    if kind in ("INT", "UINT", "DURATION") and high != "0":
        values += f", {low} to {high}"
    if kind == "DURATION":
        values += " ms"
    default = f"`{field_and_default[1]}`" if any(field_and_default[1:]) else ""
    return f"| `{snake_case(path)}` | {values} | {default} | {meaning} |"


def lines() -> Iterator[str]:
    yield HEAD
    yield "## Keys\n\n| key | value | default | meaning |\n|---|---|---|---|"
    yield from map(key_row, rows(TABLE, "KEY|STORE"))
    yield "\n## Variables that have no key\n\n| variable | meaning |\n|---|---|"
    for name, kind, *_, meaning in rows(TABLE, "ENV"):
        yield f"| `{name}` | {meaning}{' (secret)' if kind == 'SECRET' else ''} |"
    yield "\nThe server ignores these variables, which are for other programs or for your own use:\n"
    for name, user in rows(TABLE, "OUTSIDE"):
        yield f"- `{name}`: {user.replace('pantera, the command line', 'pantera')}"


def pages() -> Pages:
    return page("docs/reference/configuration.md", lines())
