# SPDX-License-Identifier: Apache-2.0
"""Real clients get nothing but the set-up texts. With them each one publishes, installs, and runs the command
of the package page. A hosted repository is set up by `pantera setup`; for a proxy and a group, the texts are
pasted as the console shows them."""

import tomllib
from pathlib import Path

import pytest

from client_habits import HABITS
from client_trials import Trial, TrialNodes
from conditions import KINDS
from long_index import COMPRESSED, NOT_TEXT, publish_old_versions
from pantera import ROOT, figure_of

PARTS = sorted(Path(ROOT).glob("src/formats/*/setup.toml"))
TABLE = tomllib.loads("".join(part.read_text(encoding="utf-8") for part in PARTS))["client"]
NOT_RUN = {"apk", "mix", "pakx"}  # the tests have no source for these programs


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    site = TrialNodes(tmp_path_factory.mktemp("site"))
    yield site
    site.close()


@pytest.mark.long
@pytest.mark.parametrize("client", HABITS)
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


# helm and ansible do not ask for it, and the others read .zst or .gz files.
WITHOUT_GZIP = {"helm", "ansible", "conda", "micromamba", "r"}
NEWEST = {"maven": "RELEASE", "gradle": "1.+", "conan": "[~1]", "go": "latest"}  # so they need an index
UNREAD = NOT_TEXT | {name for name, kind in KINDS.items() if not kind.client_reads_index}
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
