# SPDX-License-Identifier: Apache-2.0
"""Since 0.6.0, a proxy keeps listing a cached chart while the upstream's replacement is in cooldown."""
from compat_packages import DRIVERS, content, publish, remote
from pantera import wait_until

HELM, PROXY = DRIVERS["helm"], "remembering"


def fill(site, upstream):
    origin = f"replacing-{site.node.port}"  # the installations share the upstream
    upstream.put_repository(origin, "helm")
    remotes = [remote(upstream, HELM) | {"url": f"http://127.0.0.1:{upstream.node.port}/{origin}"}]
    site.put_repository(PROXY, "helm-proxy", remotes=remotes, cache={"metadata": {"ttl": "0s"}})
    client, api = site.unrecorded(), f"/repositories/{PROXY}"
    publish(upstream.admin, HELM, origin, "swapped", "1.0.0")
    client.must("POST", f"{api}/cooldown/unblock", {"artifact": "swapped", "version": "1.0.0"})
    look(site)
    wait_until("the cached file", lambda: client.must("GET", f"{api}/packages")["items"])
    publish(upstream.admin, HELM, origin, "swapped", "1.1.0")
    assert HELM.delete(upstream.admin, origin, "swapped", "1.0.0").status < 300
    look(site)


def look(site):
    client = site.unrecorded()
    assert HELM.versions(client, PROXY, "swapped") == {"1.0.0"}
    return {"a replaced version": content(HELM.download(client, PROXY, "swapped", "1.0.0"))}
