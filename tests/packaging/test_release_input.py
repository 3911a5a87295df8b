# SPDX-License-Identifier: Apache-2.0
"""packaging/release ships only what git tracks, and refuses a tag that does not describe the files.
Stand-ins replace the scripts that build the programs; tests/k8s/test_release.py runs the real ones."""
import re
import subprocess
import tarfile

import pytest

from pantera import ROOT

pytestmark = pytest.mark.long
STAND_INS = {
    "scripts/deps": "",
    "packaging/image": "mkdir -p build/packages; touch build/packages/pantera{-image.tar,.spdx.json}",
    "packaging/portable": "touch build/pantera-linux.tar.gz; echo build/pantera-linux.tar.gz",
    "packaging/deb": "touch build/pantera.deb; echo build/pantera.deb",
}


class Checkout:
    """A new repository with one commit of the files that a release reads."""

    def __init__(self, folder):
        self.folder = folder
        self.must(f"git -C '{ROOT}' ls-files -z helm docs packaging '*.md' LICENSE NOTICE CMakeLists.txt | "
                  f"tar -c -C '{ROOT}' --null -T - | tar -x")
        for script, text in STAND_INS.items():
            (folder / script).parent.mkdir(exist_ok=True)
            (folder / script).write_text(f"#!/bin/bash\n{text}\n")
            (folder / script).chmod(0o755)
        self.version = re.search(r"pantera VERSION (\S+)", (folder / "CMakeLists.txt").read_text())[1]
        self.must("git init -q")
        self.commit(changelog="Released.")

    def must(self, command):
        subprocess.run(["bash", "-eo", "pipefail", "-c", command], cwd=self.folder, check=True)

    def commit(self, changelog):
        (self.folder / "CHANGELOG.md").write_text(f"{changelog}\n")
        self.must("git add -A; git -c user.name=test -c user.email=test@example.com commit -qm release")

    def release(self):
        return subprocess.run(["packaging/release", "registry.example/pantera"], cwd=self.folder,
                              capture_output=True, text=True, check=False)


@pytest.fixture
def checkout(tmp_path):
    return Checkout(tmp_path)


def test_untracked_files_stay_out_of_a_tagged_release(checkout):
    checkout.must(f"git tag v{checkout.version}; touch helm/pantera/secret.yaml docs/secret.md")
    done = checkout.release()
    assert done.returncode == 0, done.stderr
    for end, tracked in (".tgz", "/values.yaml"), ("-manual.tar.gz", "/docs/tutorial.md"):
        with tarfile.open(checkout.folder / f"build/dist/pantera-{checkout.version}{end}") as tar:
            names = tar.getnames()
        assert any(name.endswith(tracked) for name in names)
        assert not [name for name in names if name.endswith(("/secret.yaml", "/secret.md"))]


def assert_refused(checkout, reason):
    done = checkout.release()
    assert done.returncode == 1 and reason in done.stderr, done.stderr
    assert not (checkout.folder / "build/dist").exists()


def test_the_tag_must_name_the_version(checkout):
    checkout.must("git tag v99.0.0")
    assert_refused(checkout, "the tag is v99.0.0")


def test_the_files_must_be_those_of_the_tag(checkout):
    checkout.must(f"git tag v{checkout.version}; echo more >>README.md")
    assert_refused(checkout, "the files differ from the tag")


def test_the_changelog_must_have_a_date(checkout):
    checkout.commit(changelog="Not released yet.")
    checkout.must(f"git tag v{checkout.version}")
    assert_refused(checkout, "needs the date")
