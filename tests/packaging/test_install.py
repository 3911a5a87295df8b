# SPDX-License-Identifier: Apache-2.0
"""`cmake --install`: what it puts where, and that it works from there."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from pantera import ROOT

BUILD = os.path.join(ROOT, "build/release")


@pytest.fixture(name="root", scope="module")
def fixture_root(tmp_path_factory):
    root = tmp_path_factory.mktemp("root")
    install(root)
    return str(root)


def install(root):
    subprocess.run(["cmake", "--install", BUILD, "--prefix", "/usr"], check=True, capture_output=True,
                   env={**os.environ, "DESTDIR": str(root)})


def run(*command):
    return subprocess.run(command, check=True, text=True, capture_output=True, timeout=60)


def test_installed_files(root):
    """Both programs run; systemd accepts the unit and its user."""
    assert re.fullmatch(r"panterad [0-9.]+ \([0-9a-f]{12}\)\nlibs3: .*\n",
                        run(f"{root}/usr/bin/panterad", "--version").stdout)
    assert "pantera login" in run(f"{root}/usr/bin/pantera", "help").stdout
    unit = f"{root}/usr/lib/systemd/system/pantera.service"
    run("systemd-analyze", "security", "--offline=true", "--threshold=20", unit)
    with open(unit, encoding="utf-8") as f:
        text = f.read()
    assert "\nExecStart=/usr/bin/panterad -f /etc/pantera/pantera.yml\n" in text
    assert "\nStartLimitIntervalSec=0\n" in text.split("[Service]")[0]
    assert "ProcSubset" not in text  # the Denia dialect reads /proc/stat and /proc/meminfo
    run("systemd-sysusers", "--dry-run", f"{root}/usr/lib/sysusers.d/pantera.conf")


def test_the_version_says_whether_libs3_is_linked():
    is_linked = " S3_initialize\n" in run("nm", f"{BUILD}/panterad").stdout
    expected = r"libs3: included, .* GPL-3.0" if is_linked else r"libs3: not included, .* Apache-2.0"
    assert re.fullmatch(expected, run(f"{BUILD}/panterad", "--version").stdout.splitlines()[1])


def test_the_manual_is_whole(root):
    folder = Path(root, "usr/share/doc/pantera")
    pages = run("git", "-C", ROOT, "ls-files", "docs", "CHANGELOG.md").stdout.split()
    assert pages and [page for page in pages if not (folder / page).exists()] == []
    for page in folder.rglob("*.md"):
        prose = re.sub(r"```.*?```|`[^`\n]*`", "", page.read_text(encoding="utf-8"), flags=re.S)
        for link in re.findall(r"\]\(([^):#]+)[)#]", prose):
            assert (page.parent / link).exists(), (page, link)


def test_without_access_to_etc(tmp_path):
    """As for an ordinary user, the configuration goes below the prefix. A file stops root as well."""
    (tmp_path / "etc").touch()
    install(tmp_path)
    assert (tmp_path / "usr/etc/pantera/pantera.yml").exists()


def test_an_existing_configuration_stays(root):
    path = f"{root}/etc/pantera/pantera.yml"
    with open(path, "a", encoding="utf-8") as f:
        f.write("# mine\n")
    install(root)
    with open(path, encoding="utf-8") as f:
        assert f.read().endswith("# mine\n")


@pytest.mark.parametrize("page, words", [
    ("man1/pantera.1", ["repo create NAME TYPE", "--storage=STORAGE", "PANTERA_TOKEN"]),
    ("man5/pantera.yml.5", ["meta.http_server.trusted_proxies", "PANTERA_USER_PASS", "Default: 8080"]),
    ("man8/panterad.8", ["--recover", "SIGHUP"])])
def test_manual_pages(root, page, words):
    """man shows them without a warning."""
    shown = subprocess.run(["man", "--warnings", "-l", f"{root}/usr/share/man/{page}"], check=True, text=True,
                           capture_output=True, env={**os.environ, "MANWIDTH": "200", "LC_ALL": "C.UTF-8"})
    assert not shown.stderr
    for word in words:
        assert word in shown.stdout


def test_an_unsafe_libraft_is_refused(tmp_path):
    """The guard is not compiled for 0.18, which still has the defects that it corrects."""
    (tmp_path / "raft.pc").write_text("Name: raft\nDescription: raft\nVersion: 0.18.1\nLibs: -lraft\n")
    done = subprocess.run(["cmake", "-S", ROOT, "-B", tmp_path / "build"], capture_output=True, text=True,
                          env={**os.environ, "PKG_CONFIG_PATH": str(tmp_path)}, check=False)
    assert done.returncode != 0 and "libraft 0.18.1 can lose acknowledged writes" in done.stderr
