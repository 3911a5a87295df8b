# SPDX-License-Identifier: Apache-2.0
"""Runs the flows of tests/integration/console in a real browser."""
import json
import os
import shutil
import subprocess

from npm_clients import installed
from npm_kit import document, tgz
from pantera import PASSWORD, ROOT, USER

README = """# Demo

Some **text**, [a link](https://example.org/docs), [a trap](javascript:window.hacked=1) and `code`.
<script>window.hacked = 1</script> <img src=x onerror="window.hacked=1"> ![logo](https://example.org/logo.png)

## Usage

```js
import demo from '@example/demo-lib';
```

- one
  - two
- [x] three <b onclick="alert(1)">bold</b>

| option | meaning |
|---|---|
| `a` | the <i>first</i> |
"""


def publish(client, package, version, **manifest):
    data = tgz(package, version)
    body = document(package, version, data, over={"readme": README})
    body["versions"][version].update(manifest, description="Shows <b>texts</b> as texts")
    r = client.repo("PUT", "/npm/" + package.replace("/", "%2f"), json.dumps(body).encode(),
                    {"Content-Type": "application/json"})
    assert r.status == 201, r


def use(flow, nodes, tmp_path, **order):
    """Runs a flow of tests/integration/console in a real browser. PANTERA_SCREENSHOTS=FOLDER keeps
    pictures."""
    order = {"browser": shutil.which("chromium"), "profile": str(tmp_path / "profile"),
             "shots": os.environ.get("PANTERA_SCREENSHOTS"), "name": USER, "password": PASSWORD,
             "repositories": f"http://127.0.0.1:{nodes[0].port}",
             "consoles": [f"http://127.0.0.1:{n.api_port}" for n in nodes], **order}
    script = os.path.join(ROOT, "tests/integration/console", flow + ".mjs")
    r = subprocess.run(["node", script, json.dumps(order)], cwd=installed("console"), timeout=500,
                       capture_output=True, text=True, check=False)
    assert r.returncode == 0, r.stderr[:6000]
    print(r.stdout, end="")
