# SPDX-License-Identifier: Apache-2.0
"""With `cache.keep_vanished`, retention and eviction delete only what the upstream still has."""

import pytest

from oci import sha
from pantera import figure_of, wait_until
from retention_site import running_site_fixture
from upstream import Upstream

__all__ = ["running_site_fixture"]
BODIES = [b"file %d" % n for n in range(20)]
PATHS = {
    "file-proxy": lambda body: sha(body)[7:],
    "docker-proxy": lambda body: f"v2/team/app/blobs/{sha(body)}",
}


@pytest.fixture(name="up")
def up_fixture():
    upstream = Upstream()
    yield upstream
    upstream.close()


def fill(site, up, repo_type, keep=True):
    site.create(repo_type, remotes=[{"url": up.url}], cache={"keep_vanished": keep})
    with site.long_ago():
        for body in BODIES:
            path = PATHS[repo_type](body)
            up.files[path] = body
            url = f"/v2/{site.repo}/{path[3:]}" if path.startswith("v2/") else f"/{site.repo}/{path}"
            assert site.client.get(url).body == body
        wait_until("the stored copies", lambda: cached(site) == BODIES)


def cached(site):
    query = "SELECT path FROM artifact WHERE repo_id = (SELECT id FROM repository WHERE name = ?)"
    paths = str(site.select(query, site.repo))
    return [body for body in BODIES if sha(body)[7:] in paths]


def change(site, **keys):
    site.client.must("PATCH", f"/repositories/{site.repo}", {"repo": keys})


def retain(site):
    change(site, retention=[{"older_than": "5d"}])
    return str(site.run()["progress"].get("warnings"))


def evict(site):
    change(site, quota=1)
    metrics = [f'pantera_proxy_{name}_total{{repo="{site.repo}"' for name in ("evictions", "vanished")]
    wait_until("the eviction", lambda: sum(figure_of(site.client, m) for m in metrics) == len(BODIES))


@pytest.mark.parametrize("clean", [retain, evict])
@pytest.mark.parametrize("repo_type, keep",
                         [("file-proxy", True), ("docker-proxy", True), ("file-proxy", False)])
def test_the_only_copy_stays(running_site, up, clean, repo_type, keep):
    fill(running_site, up, repo_type, keep)
    for body in BODIES[::7]:
        del up.files[PATHS[repo_type](body)]
    clean(running_site)
    assert cached(running_site) == (BODIES[::7] if keep else [])
    change(running_site, retention=None)


def test_retention_waits_for_an_upstream_that_fails(running_site, up):
    site = running_site
    fill(site, up, "file-proxy")
    up.every = up.status(400)
    assert "the upstream did not confirm" in retain(site)
    assert "cache.keep_vanished" in str(site.show()["warnings"])
    assert cached(site) == BODIES
    assert len({path for method, path, _ in up.log if method == "HEAD"}) < len(BODIES)
    up.every = None
    site.run()
    assert cached(site) == []
