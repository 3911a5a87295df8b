# SPDX-License-Identifier: Apache-2.0
"""Lists the endpoints of api/routes.def."""

from .sources import Pages, page, rows, table_row

HEAD = """\
# API endpoints

<!-- Made by scripts/docs from api/routes.def. -->

The server publishes an OpenAPI 3.1 document for its management API. It describes each endpoint's purpose,
parameters, responses and required [permission](permissions.md) (`x-permission`). Load it into any OpenAPI
viewer, or look up a single path:

```sh
curl -s http://localhost:8086/api/v1/openapi.json | jq '.paths["/api/v1/blocks"]'
curl -H "Authorization: Bearer $TOKEN" http://localhost:8086/api/v1/blocks
```

[Using the API](api-usage.md) describes the errors and rules that apply to all endpoints.
To change files, you also need [permissions on their repository](../guide/roles.md#repositories).

Browsers attach saved Basic credentials to every request, even one that another site triggers. To prevent
cross-site request forgery, Pantera checks every request that uses Basic credentials and can change something,
on all ports. It returns 403 in either of these cases:

- `Sec-Fetch-Site` is neither `same-origin` nor `none`.
- `Origin` is neither the requested host nor `meta.base_url`.

## Paths

| Path | Method | Purpose |
|---|---|---|"""


def pages() -> Pages:
    routes = sorted(rows("api/routes.def", r"\w*ROUTE\w*"), key=lambda route: route[1])
    table = [table_row(f"`{path}`", method, summary) for method, path, *_, summary in routes]
    return page("docs/reference/api.md", [HEAD, *table])
