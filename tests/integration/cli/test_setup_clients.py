# SPDX-License-Identifier: Apache-2.0
"""Real clients get nothing but the set-up texts. With them each one publishes, installs, and runs the command
of the package page. A hosted repository is set up by `pantera setup`; for a proxy and a group, the texts are
pasted as the console shows them."""

import itertools
import os
import subprocess
import tomllib
from pathlib import Path
from urllib.parse import quote

import pytest

from client_habits import HABITS
from conditions import KINDS
from front import Front
from long_index import COMPRESSED, NOT_TEXT, publish_old_versions
from pantera import PASSWORD, ROOT, USER, Node, figure_of
from workstation import Workstation

PARTS = sorted(Path(ROOT).glob("src/formats/*/setup.toml"))
TABLE = tomllib.loads("".join(part.read_text(encoding="utf-8") for part in PARTS))["client"]
NOT_RUN = {"mix", "pakx"}  # the tests have no source for these programs
CHEAP = {"curl", "gem"}
TRUST = ("SSL_CERT_FILE", "CURL_CA_BUNDLE", "REQUESTS_CA_BUNDLE", "NODE_EXTRA_CA_CERTS", "CARGO_HTTP_CAINFO")
TRUST += ("NPM_CONFIG_CAFILE", "PIP_CERT")


class Site:
    """One node without TLS and one with it."""

    def __init__(self, folder):
        subprocess.run([os.path.join(ROOT, "scripts/certs"), folder / "certs", "1"], check=True)
        self.ca, self.front = str(folder / "certs/ca.pem"), Front(folder / "certs", [])
        configs = {"http": {}, "https": {"base_url": f"https://127.0.0.1:{self.front.port}"}}
        self.nodes = {
            name: Node(str(folder / name), config=config).start() for name, config in configs.items()
        }
        self.admins = {name: node.admin() for name, node in self.nodes.items()}
        self.front.ports.append(self.nodes["https"].port)

    def close(self):
        self.front.close()
        for node in self.nodes.values():
            node.stop()


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    site = Site(tmp_path_factory.mktemp("site"))
    yield site
    site.close()


class Trial:
    """The repositories of one client: `theirs` is hosted, and is the upstream of `proxy`; `group` has that
    proxy and takes uploads."""

    def __init__(self, site, client, folder):
        self.site, self.client, self.habits = site, client, HABITS[client]
        self.folders = (folder / str(number) for number in itertools.count())
        kind = self.habits.format
        index = {"pypi": "/simple", "cargo": "/index"}.get(kind, "")
        url = f"http://127.0.0.1:{self.admin('theirs').node.port}"
        remote = {"url": url if kind == "docker" else f"{url}/{client}-theirs{index}"}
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
            self.habits.without_default_source(w)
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
        assert list(w.home.glob(self.habits.proof.format(package))), (role, steps)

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
        w, _ = self.configured(role, "install")
        commands, proof = self.page_commands(role, package), self.habits.proof
        self.habits.project(w)
        if self.habits.format == "terraform":  # the page offers the archive, with curl or wget
            commands, proof = commands[:1], "project/{}-aws-1.0.0.tar.gz"
        w.run("\n".join(commands))
        if self.client == "cargo":  # `cargo add` reads only the index
            w.run("cargo fetch")
        assert list(w.home.glob(proof.format(package))), (role, commands)


@pytest.mark.parametrize(
    "client", [pytest.param(name, marks=[] if name in CHEAP else pytest.mark.long) for name in HABITS]
)
def test_the_texts_are_all_that_a_client_needs(site, tmp_path, client):
    trial = Trial(site, client, tmp_path)
    trial.publish("theirs", "dep")
    trial.publish("group", "lib")
    for role in ("theirs", "proxy", "group"):
        trial.install(role, "dep")
    if trial.habits.has_page:
        trial.run_page_command("theirs", "dep")
    if trial.habits.has_page and trial.habits.on_page("lib"):  # a group of files lists none itself
        trial.run_page_command("group", "lib")


def test_every_client_of_the_table_is_tried():
    assert set(HABITS) | NOT_RUN == set(TABLE)


WITHOUT_GZIP = {"helm", "conda", "micromamba"}  # helm does not ask for it, and the others read .zst files
NEWEST = {"maven": "RELEASE", "gradle": "1.+", "conan": "[~1]", "go": "latest"}  # so they need an index
UNREAD = NOT_TEXT | {"docker", "huggingface"}  # the clients of these two read no list of versions
INDEX_READERS = [client for client, habits in HABITS.items() if habits.format not in UNREAD]


@pytest.mark.long
@pytest.mark.parametrize("client", INDEX_READERS)
def test_a_client_installs_with_a_compressed_index(site, client, tmp_path):
    """The node compresses an index only when it sends it so. Only the real client asks for that here."""
    trial, package = Trial(site, client, tmp_path), f"z{client}"[:5]
    habits, admin, repo = trial.habits, trial.admin("theirs"), f"{client}-theirs"
    kind, admin.folder = KINDS[habits.format], str(tmp_path)
    name = habits.on_page(package)
    trial.publish("theirs", package)
    if client == "conan":  # its driver's versions are revisions, but a range reads the list of recipes
        for minor in range(25):
            assert kind.publish(admin, repo, f"{package}/0.{minor}-{'a' * 40}/_/_", "1.0.0").status < 300
    else:
        publish_old_versions(kind, admin, repo, name)
    w, steps = trial.configured("theirs", "install")
    habits.project(w)
    if client == "maven":
        w.write(".mvn/maven.config", "--strict-checksums")
    words = habits.words(package)
    before = figure_of(admin, COMPRESSED)
    w.paste(steps, words=words | {"VERSION": NEWEST.get(client, words["VERSION"])})
    assert list(w.home.glob(habits.proof.format(package))), steps
    assert (figure_of(admin, COMPRESSED) > before) == (client not in WITHOUT_GZIP)
    if client == "bundler":  # it continues the text that it got in gzip with a range
        assert kind.publish(admin, repo, name, "1.1.0").status < 300
        w.run("sed -i 's/1.0.0/1.1.0/' Gemfile && bundle update --verbose > log")
        assert list(w.home.glob(f"gems/specifications/{package}-1.1.0.gemspec"))
        assert any("HTTP 206" in line and "/info/" in line for line in w.path("log").read_text().splitlines())
