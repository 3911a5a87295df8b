# SPDX-License-Identifier: Apache-2.0
"""What a real client must get from a group whose public upstream has a stranger's builds of our package."""
import pytest

from upstream import Upstream


class Rivals:
    """Two mock upstreams. A test fills them, and then calls `confirm`."""

    def __init__(self, bench, kind):
        self.bench, self.kind, self.private, self.public = bench, kind, Upstream(), bench.up

    def __enter__(self):
        self.private_proxy = self.proxy(self.private, username="robot", password="secret")
        members = [self.proxy(self.public), self.private_proxy]
        self.group = self.bench.repository(f"{self.kind}-group", members=members)
        self.url = f"http://{self.bench.host}/{self.group}"
        return self

    def __exit__(self, *_):
        self.private.close()

    def proxy(self, up, **credentials):
        return self.bench.repository(f"{self.kind}-proxy", remotes=[{"url": up.url, **credentials}])

    def confirm(self, install, expected, error):
        """`install(name)` runs a client without a cache in a new folder of that name. It returns what the
        client has installed, or raises AssertionError with its output. That matches `error` once nobody has
        our package but the stranger."""
        assert (installed := install("healthy")) == expected, installed
        self.private.close()
        assert (installed := install("outage")) == expected, installed
        self.bench.admin.must("DELETE", f"/repositories/{self.private_proxy}/cache")
        with pytest.raises(AssertionError, match=error):
            print("installed", install("uncached"))
