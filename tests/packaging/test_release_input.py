# SPDX-License-Identifier: Apache-2.0
"""packaging/release ships only what git tracks, and refuses libs3 and a tag that does not describe the files.
Stand-ins replace the scripts that build the programs; tests/k8s/test_release.py runs the real ones."""
import re
import subprocess
import tarfile

import pytest

from pantera import ROOT

pytestmark = pytest.mark.long
STAND_INS = {
    "scripts/deps": "",
    "packaging/image": """
        mkdir -p build/packages build/blobs/sha256; cd build; touch packages/pantera.spdx.json
        tar -czf blobs/sha256/1a -C image usr
        echo '[{"Config": "blobs/sha256/2b", "Layers": ["blobs/sha256/1a"]}]' >manifest.json
        tar -cf packages/pantera-image.tar manifest.json blobs""",
    "packaging/portable": """
        archive=build/pantera-$(cat build/version)-linux-any.tar.gz
        tar -czf $archive -C build portable; echo $archive""",
    "packaging/deb": """
        mkdir -m 755 build/deb/DEBIAN
        printf 'Package: pantera\\nVersion: 1\\nArchitecture: all\\n' >build/deb/DEBIAN/control
        dpkg-deb --build build/deb build/pantera.deb >&2; echo build/pantera.deb""",
}
PROGRAMS = {"the image": "image/usr/bin", "the portable archive": "portable/libexec",
            "the Debian package": "deb/usr/bin"}


class Checkout:
    """A new repository with one commit of the files that a release reads."""

    def __init__(self, folder):
        self.folder = folder
        self.must(f"git -C '{ROOT}' ls-files -z helm docs packaging '*.md' LICENSE NOTICE CMakeLists.txt | "
                  f"tar -c -C '{ROOT}' --null -T - | tar -x")
        for script, text in STAND_INS.items():
            self.write_script(script, text)
        self.version = re.search(r"pantera VERSION (\S+)", (folder / "CMakeLists.txt").read_text())[1]
        for file in PROGRAMS:
            self.write_program(file, "not included")
        self.must(f"echo {self.version} >build/version; git init -q")
        self.commit(changelog="Released.")

    def write_script(self, path, text):
        (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
        (self.folder / path).write_text(f"#!/bin/bash\n{text}\n")
        (self.folder / path).chmod(0o755)

    def write_program(self, file, libs3):
        self.write_script(f"build/{PROGRAMS[file]}/panterad", f"echo panterad; echo 'libs3: {libs3}, so'")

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


@pytest.mark.parametrize("file", PROGRAMS)
def test_no_file_may_contain_libs3(checkout, file):
    checkout.write_program(file, "included")
    assert_refused(checkout, f"{file} contains libs3")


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
