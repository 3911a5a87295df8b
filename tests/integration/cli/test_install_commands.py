# SPDX-License-Identifier: Apache-2.0
"""After nothing but the quick start, the real client runs the command from the page of a hosted package."""

import copy

import pytest

from client_habits import HABITS
from client_trials import TRUST, Trial, TrialNodes
from conditions import KINDS
from drivers import FORMATS
from pantera import PASSWORD, USER
from workstation import Workstation

# The pages of gradle repositories show Maven's command.
CLIENTS = {habits.format: name for name, habits in HABITS.items() if habits.has_page} | {"gradle": "maven"}
NOT_RUN = {"apk", "hexpm", "pakx"}  # the tests have no source for apk, mix and pakx
CHEAP = {("file", ""), ("npm", "")}
CASES = [
    pytest.param(name, path, marks=() if (name, path) in CHEAP else pytest.mark.long)
    for path in ("", "/pantera")
    for name in CLIENTS
]


class QuickStart(Trial):
    """The upstream is an empty repository of the other node, or of this one."""

    def __init__(self, site, format_name, folder):
        super().__init__(site, CLIENTS[format_name], folder)
        self.habits = copy.copy(self.habits)
        self.habits.format = format_name
        self.client = format_name  # the first word of the repositories' names

    def repositories_make(self):
        """The command line does that."""

    def workstation(self, *options):
        """A new machine after `pantera login` and `pantera repo quickstart`."""
        name, node = self.habits.format, self.admin("hosted").node
        sub_path = node.config.get("base_path", "")
        url = node.config.get("base_url", f"http://127.0.0.1:{node.port}") + sub_path
        upstream = {"repo": {"type": name, "storage": "default"}}
        self.admin("theirs").must("PUT", f"/repositories/{name}-up", upstream)
        remote = f"http://127.0.0.1:{self.admin('theirs').node.port}"
        if name != "docker":
            remote += sub_path + KINDS[name].upstream(f"{name}-up")
        if name in ("deb", "rpm"):
            options += ("--trust-http",)
        w = Workstation(next(self.folders), dict.fromkeys(TRUST, self.site.ca), self.habits.own_etc)
        self.habits.prepare(w)
        w.run(f"echo '{PASSWORD}' | pantera login {url} --user {USER} --pass-stdin")
        w.run(
            f"PANTERA_REMOTE_PASS='{PASSWORD}' pantera repo quickstart {name} --client {CLIENTS[name]} "
            f"--remote {remote} --remote-user {USER} {' '.join(options)}"
        )
        return w

    def page_commands(self, role, package):
        """Files have no page. Their instructions name the repository that is asked, here the group."""
        if self.client != "file":
            return super().page_commands(role, package)
        path = f"/repositories/file/artifact/pull?path={package}.txt"
        return self.admin(role).must("GET", path)["instructions"][:1]

    def publish_through_group(self, package):
        w, name = self.workstation("--publish"), self.habits.format
        group = f"{name}-all" if name in ("deb", "rpm") else name
        clients = self.admin("hosted").must("GET", f"/repositories/{group}/setup")["clients"]
        (steps,) = (client["publish"] for client in clients if client["name"] == CLIENTS[name])
        self.habits.package(w, package)
        w.paste([step for step in steps if step["type"] != "file"], words=self.habits.words(package))


@pytest.fixture(name="sites", scope="module")
def _sites(tmp_path_factory):
    """sites(sub_path): nodes with one port, as scripts/run starts them."""
    made = {}

    def site(sub_path):
        if sub_path not in made:
            config = {"single_port": True} | ({"base_path": sub_path} if sub_path else {})
            made[sub_path] = TrialNodes(tmp_path_factory.mktemp("site"), config)
        return made[sub_path]

    yield site
    for each in made.values():
        each.close()


@pytest.mark.long
@pytest.mark.parametrize(("format_name", "sub_path"), CASES)
def test_the_command_of_a_hosted_package_works(sites, tmp_path, format_name, sub_path):
    trial = QuickStart(sites(sub_path), format_name, tmp_path)
    trial.publish_through_group("lib")
    trial.run_page_command_on(trial.workstation(), "hosted", "lib")


def test_a_command_for_our_own_package_cannot_fetch_a_public_namesake(sites, tmp_path):
    admin = QuickStart(sites(""), "cargo", tmp_path).admin("hosted")
    kind = next(kind for kind in FORMATS if kind.name == "cargo")
    admin.must("PUT", "/repositories/own", {"repo": {"type": "cargo", "storage": "default"}})
    remote = {"type": "cargo-proxy", "storage": "default", "remotes": [{"url": "http://127.0.0.1:1"}]}
    admin.must("PUT", "/repositories/public", {"repo": remote})
    admin.must("PUT", "/repositories/both", {"repo": {"type": "cargo-group", "members": ["own", "public"]}})
    assert kind.publish(admin, "own", "ours", "1.0.0").status < 300
    (version,) = admin.must("GET", "/repositories/own/packages/ours?version=1.0.0")["versions"]
    assert version["install"] == ["cargo add ours@1.0.0 --registry both"]


@pytest.mark.parametrize("name", ["gradle", "maven"])
def test_the_default_client_is_the_one_that_is_named_like_the_format(sites, tmp_path, name):
    admin = QuickStart(sites(""), name, tmp_path).admin("hosted")
    admin.must("PUT", f"/repositories/plain-{name}", {"repo": {"type": name, "storage": "default"}})
    assert admin.must("GET", f"/repositories/plain-{name}/setup")["clients"][0]["name"] == name


def test_every_format_is_tried():
    assert set(CLIENTS) | NOT_RUN == {kind.name for kind in FORMATS}
