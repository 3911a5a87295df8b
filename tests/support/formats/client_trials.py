# SPDX-License-Identifier: Apache-2.0
"""Repositories for a real client, which publishes and installs with nothing but the set-up texts."""

import itertools
import os
import subprocess
from urllib.parse import quote

from client_habits import HABITS
from conditions import KINDS
from front import Front
from pantera import PASSWORD, ROOT, USER, Node
from workstation import Workstation

TRUST = ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "CARGO_HTTP_CAINFO")
TRUST += ("NPM_CONFIG_CAFILE", "PIP_CERT")


class TrialNodes:
    """One node without TLS and one with it."""

    def __init__(self, folder, common=None):
        subprocess.run([os.path.join(ROOT, "scripts/certs"), folder / "certs", "1"], check=True)
        self.ca, self.front = str(folder / "certs/ca.pem"), Front(folder / "certs", [])
        configs = {"http": {}, "https": {"base_url": f"https://127.0.0.1:{self.front.port}"}}
        self.nodes = {
            name: Node(str(folder / name), config=config | (common or {})).start()
            for name, config in configs.items()
        }
        self.admins = {name: node.admin() for name, node in self.nodes.items()}
        self.front.ports.append(self.nodes["https"].port)

    def close(self):
        self.front.close()
        for node in self.nodes.values():
            node.stop()


class Trial:
    """The repositories of one client: `theirs` is hosted, and is the upstream of `proxy`; `group` has that
    proxy and takes uploads."""

    def __init__(self, site, client, folder):
        self.site, self.client, self.habits = site, client, HABITS[client]
        self.folders = (folder / str(number) for number in itertools.count())
        self.repositories_make()

    def repositories_make(self):
        client, kind = self.client, self.habits.format
        url = f"http://127.0.0.1:{self.admin('theirs').node.port}"
        remote = {"url": url + KINDS[kind].upstream(f"{client}-theirs")}
        proxy = {"storage": "default", "remotes": [remote | {"username": USER, "password": PASSWORD}]}
        proxy |= {"signature": "own"} if kind in ("deb", "rpm") else {}
        group = {"members": [f"{client}-own", f"{client}-proxy"], "upload_to": f"{client}-own"}
        for role, repo in {
            "theirs": {"type": kind, "storage": "default"},
            "own": {"type": kind, "storage": "default"},
            "proxy": {"type": f"{kind}-proxy", **proxy},
            "group": {"type": f"{kind}-group", **group},
        }.items():
            self.admin(role).must("PUT", f"/repositories/{client}-{role}", {"repo": repo})

    def admin(self, role):
        return self.site.admins[self.habits.schemes[role != "theirs"]]

    def configured(self, role, purpose):
        """A new workstation after the set-up, and the steps that remain for its purpose."""
        w = Workstation(next(self.folders), dict.fromkeys(TRUST, self.site.ca), self.habits.own_etc)
        admin, repo = self.admin(role), f"{self.client}-{role}"
        answer = admin.must("GET", f"/repositories/{repo}/setup")
        (texts,) = (client for client in answer["clients"] if client["name"] == self.client)
        self.habits.prepare(w)
        w.env |= self.habits.behind_proxy if role == "proxy" else {}
        if role == "theirs":
            sign_in = f"PANTERA_USER_PASS='{PASSWORD}' PANTERA_URL=http://127.0.0.1:{admin.node.api_port}"
            w.run(f"{sign_in} pantera setup {self.client} {repo} {'--publish' * (purpose == 'publish')}")
        else:
            request = {"label": repo, "repositories": answer["scopes"][purpose]}
            files = [step for step in texts[purpose] if step["type"] == "file"]
            token = admin.must("POST", "/auth/token/generate", request)["token"]
            w.paste(texts["configure"] + files, token, self.habits.words("any"))
        return w, [step for step in texts[purpose] if step["type"] != "file"]

    def publish(self, role, package):
        w, steps = self.configured(role, "publish")
        self.habits.package(w, package)
        w.paste(steps, words=self.habits.words(package))

    def install(self, role, package):
        w, steps = self.configured(role, "install")
        words = self.habits.words(package)
        if self.habits.format == "docker" and role != "theirs":  # the upstream is the whole registry
            words["NAME"] = f"{self.client}-theirs/{package}"
        self.habits.project(w)
        w.paste(steps, words=words)
        proofs = list(w.home.glob(self.habits.proof.format(package)))
        assert proofs, (role, steps)
        return proofs

    def page_commands(self, role, package):
        path, name = f"/repositories/{self.client}-{role}", self.habits.on_page(package)
        if name is None:  # files have no package page
            return self.admin(role).must("GET", f"{path}/artifact/pull?path={package}.txt")["instructions"][
                :1
            ]
        page = f"{path}/packages/{quote(name)}"
        version = self.admin(role).must("GET", page)["versions"][0]["version"]
        return self.admin(role).must("GET", f"{page}?version={quote(version)}")["versions"][0]["install"]

    def run_page_command(self, role, package):
        self.run_page_command_on(self.configured(role, "install")[0], role, package)

    def run_page_command_on(self, w, role, package):
        commands, proof = self.page_commands(role, package), self.habits.proof
        self.habits.project(w)
        if self.habits.format == "terraform":  # the page offers the archive, with curl or wget
            commands, proof = commands[:1], "project/{}-aws-1.0.0.tar.gz"
        w.run("\n".join(commands))
        if self.client == "cargo":  # `cargo add` reads only the index
            w.run("cargo fetch")
        assert list(w.home.glob(proof.format(package))), (role, commands)
