# SPDX-License-Identifier: Apache-2.0
"""Ansible collections, with ansible-galaxy itself as their client."""

import contextlib
import datetime
import json

import pytest

from format_bench import WEEK
from galaxy_kit import LONG_AGO, ansible_install, archive, installed, offer
from pantera import PASSWORD
from spread import Spread
from upstream import Upstream
from workstation import Workstation


def workstation(folder, url, client):
    """The URL lacks api/, which the client finds by itself."""
    w = Workstation(folder)
    ansible_install(w)
    token = client.must("POST", "/auth/token/generate", {"label": "ansible"})["token"]
    w.write("~/.ansible.cfg", f"[galaxy]\nserver_list = p\n[galaxy_server.p]\nurl = {url}\ntoken = {token}\n")
    return w


def test_ansible_publishes_and_installs_through_a_group(make_cluster, s3, s3_prefix, tmp_path):
    """Each request goes to the next of three nodes. The upstream's list has three pages."""
    cluster = make_cluster(s3.storage(s3_prefix))
    admin = cluster.nodes[0].admin()
    with contextlib.closing(Spread(cluster.nodes)) as front, contextlib.closing(Upstream()) as up:
        proxy = {
            "remotes": [{"url": f"{up.url}/api"}],
            "cooldown": WEEK,
            "cache": {"metadata": {"ttl": "0s"}},
        }
        for name, repo in {
            "own": {"type": "galaxy", "storage": "default"},
            "public": {"type": "galaxy-proxy", "storage": "default", **proxy},
            "all": {"type": "galaxy-group", "members": ["own", "public"], "upload_to": "own"},
        }.items():
            admin.must("PUT", f"/repositories/{name}", {"repo": repo})
        now = datetime.datetime.now(datetime.UTC).isoformat()
        dates = {"2.1.0": LONG_AGO, "2.0.0": LONG_AGO, "1.2.0": now, "1.1.0": LONG_AGO, "1.0.0": LONG_AGO}
        offer(up, "public.base", dates, page_size=2, dependencies={"public.leaf": "*"})
        offer(up, "public.leaf", {"0.1.0": LONG_AGO})
        url = f"http://127.0.0.1:{front.port}/all"

        author = workstation(tmp_path / "author", url, admin)
        info = {
            "namespace": "acme",
            "name": "app",
            "version": "1.0.0",
            "readme": "README.md",
            "authors": ["a"],
        }
        author.write("galaxy.yml", json.dumps(info | {"dependencies": {"public.base": "<2.0.0"}}))
        author.write("README.md", "# app\n")
        said = author.run("ansible-galaxy collection build && ansible-galaxy collection publish *.tar.gz")
        assert "successfully published and imported" in said
        author.write("other.tar.gz", archive("acme.app", "1.0.0"))
        assert "already" in author.run("ansible-galaxy collection publish other.tar.gz", status=1)

        wanted = {"acme.app": "1.0.0", "public.base": "1.1.0", "public.leaf": "0.1.0"}
        first, second = (workstation(tmp_path / name, url, admin) for name in ("first", "second"))
        first.run("ansible-galaxy collection install acme.app")
        assert installed(first) == wanted
        with up.refusing():
            second.run("ansible-galaxy collection install acme.app")
        assert installed(second) == wanted

        # The client has cached the list, and the block changes neither the highest version nor any date.
        block = {"format": "galaxy", "package": "public.base", "versions": "1.1.0", "reason": "broken"}
        admin.must("POST", "/blocks", block)
        first.run("rm -r ~/.ansible/collections && ansible-galaxy collection install acme.app")
        assert installed(first) == wanted | {"public.base": "1.0.0"}
        assert not [path for _, path, _ in up.log if "1.2.0" in path]


@pytest.mark.parametrize("order", [("ansible", "r"), ("r", "ansible")], ids="-then-".join)
def test_ansible_works_beside_a_client_that_uses_netrc(bench, tmp_path, order):
    """The client sends the login in ~/.netrc instead of its own token."""
    repos = {"ansible": f"{bench.repository('galaxy')} --publish", "r": bench.repository("cran")}
    w = Workstation(tmp_path)
    ansible_install(w)
    w.env |= {"PANTERA_USER_NAME": "admin", "PANTERA_USER_PASS": PASSWORD}
    w.env["PANTERA_URL"] = f"http://127.0.0.1:{bench.node.api_port}"
    for client in order:
        w.run(f"pantera setup {client} {repos[client]}")
    w.write("lib.tar.gz", archive("acme.lib", "1.0.0"))
    w.run("ansible-galaxy collection publish lib.tar.gz && ansible-galaxy collection install acme.lib")
    assert installed(w) == {"acme.lib": "1.0.0"}
