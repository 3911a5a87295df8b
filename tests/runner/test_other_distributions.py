# SPDX-License-Identifier: Apache-2.0
"""scripts/build where Debian's libraries cannot be installed. Stand-ins play apt and the container engine."""
import re
import shutil
import subprocess
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
TOOLS = """bash sh env awk cat comm dirname find grep gzip id ln mkdir mktemp mv rm sed sleep sort tail tar
    touch tr uname"""
ENGINE = """
    [ "$1" = run ] || exit 0
    mkdir -p pantera-1/bin; printf '#!/bin/sh\\necho built' >pantera-1/bin/panterad
    /bin/chmod +x pantera-1/bin/panterad; ln -sf panterad pantera-1/bin/pantera; tar -cz pantera-1"""
SYSTEMS = {
    "without dpkg": {},
    "with another libraft": {"dpkg-query": "", "apt-cache": "echo '  Candidate: 0.18.1-1build1'"},
}


def build(folder, programs):
    """Runs scripts/build in an empty checkout. Calls of `programs` are noted in the file `calls`."""
    shutil.copytree(ROOT / "scripts", folder / "scripts", dirs_exist_ok=True)
    (folder / "bin").mkdir(exist_ok=True)
    for name in TOOLS.split():
        if not (folder / "bin" / name).exists():
            (folder / "bin" / name).symlink_to(shutil.which(name))
    for name, script in ({"apt-get": "", "sudo": ""} | programs).items():
        (folder / "bin" / name).write_text(f'#!/bin/sh\necho "{name} $1" >>{folder}/calls\n{script}\n')
        (folder / "bin" / name).chmod(0o755)
    (folder / "calls").write_text("")
    done = subprocess.run([folder / "scripts/build"], env={"PATH": str(folder / "bin")}, text=True,
                          capture_output=True, check=False)
    assert not re.search("apt-get|sudo", (folder / "calls").read_text())
    return done


@pytest.mark.parametrize("system", SYSTEMS)
def test_it_builds_in_a_container_or_says_what_to_install(system, tmp_path):
    refused = build(tmp_path, SYSTEMS[system])
    assert refused.returncode == 1 and "install podman" in refused.stderr

    programs = SYSTEMS[system] | {"podman": "echo 'no subuid' >&2; exit 1", "docker": ENGINE}
    built = build(tmp_path, programs)
    assert built.returncode == 0 and "no subuid" in built.stderr, built.stderr
    assert subprocess.check_output([tmp_path / "build/release/pantera"], text=True) == "built\n"
    assert build(tmp_path, programs).returncode == 0 and not (tmp_path / "calls").read_text()


def test_the_check_accepts_the_same_libraft_as_cmake():
    accepted = re.findall(r"raft_VERSION VERSION_EQUAL ([\d.]+)", (ROOT / "CMakeLists.txt").read_text())
    assert f"'' | {' | '.join(dict.fromkeys(accepted))})" in (ROOT / "scripts/deps").read_text()
