# SPDX-License-Identifier: Apache-2.0
"""Repositories of R packages, with R and the package remotes as their clients."""

import contextlib
import itertools
import shutil
import subprocess
import tempfile
from pathlib import Path

from conditions import KINDS, ON_REQUEST
from cran_kit import package, run_r, sources
from format_bench import WEEK
from relays import days_ago
from upstream import Upstream

CRAN = KINDS["cran"]
# What CRAN runs after each change. The files in Archive/ are not in PACKAGES, but in an object of R.
REINDEX = """
setwd("src/contrib")
invisible(tools::write_PACKAGES())
files <- list.files("Archive", recursive = TRUE)
info <- file.info(file.path("Archive", files))
rownames(info) <- files
dir.create("Meta", showWarnings = FALSE)
saveRDS(split(info, dirname(files)), "Meta/archive.rds")
"""


class Mirror(Upstream):
    """A repository that R's own tools maintain. Only Last-Modified tells the age of a file."""

    def __init__(self, folder):
        super().__init__()
        self.folder, self.contrib, self.ages = folder, folder / "src/contrib", {}
        self.contrib.mkdir(parents=True)

    def release(self, name, version, days, more=""):
        archive = self.contrib / "Archive" / name
        for old in self.contrib.glob(f"{name}_*"):
            archive.mkdir(parents=True, exist_ok=True)
            shutil.move(old, archive)
        (self.contrib / f"{name}_{version}.tar.gz").write_bytes(package(name, version, more=more))
        self.ages[f"{name}_{version}.tar.gz"] = days

    def reindex(self):
        run_r(self.folder, REINDEX)
        files = {str(f.relative_to(self.folder)): f for f in self.contrib.rglob("*") if f.is_file()}
        self.files = {path: file.read_bytes() for path, file in files.items()}
        for path, file in files.items():
            self.headers[path] = {"Last-Modified": days_ago(self.ages.get(file.name, 0))}


class User:
    """Each command asks another node."""

    def __init__(self, folder, place, repo):
        self.folder, self.token = folder, place.api_token
        self.urls = itertools.cycle(f"http://127.0.0.1:{node.port}/{repo}" for node in place.nodes)

    def publish(self, name, version, more=""):
        for path, text in sources(name, version, more=more).items():
            (self.folder / name / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name / path).write_text(text)
        upload = ["curl", "-fsS", "-u", f"__token__:{self.token}", "-T", f"{name}_{version}.tar.gz"]
        for command in ["R", "CMD", "build", name], [*upload, f"{next(self.urls)}/src/contrib/"]:
            subprocess.run(command, cwd=self.folder, check=True, capture_output=True)

    def gets(self, *calls):
        """Runs the calls with an empty library, and returns the versions in it."""
        report = "for (p in list.files(.libPaths()[1])) cat('got', p, getExportedValue(p, 'v')(), '\\n')"
        home = Path(tempfile.mkdtemp(dir=self.folder))
        lines = run_r(home, "; ".join((*calls, report)), next(self.urls), self.token).splitlines()
        return dict(line.split()[1:3] for line in lines if line.startswith("got "))


def install(name):
    return f"install.packages('{name}', INSTALL_opts = '--no-test-load')"


def install_version(name, version):
    return f"remotes::install_version('{name}', '{version}', upgrade = 'never')"


def test_r_installs_through_a_cooldown_and_an_outage(tmp_path):
    """On three nodes with a bucket."""
    with ON_REQUEST["slow_s3"].place(tmp_path) as place, contextlib.closing(Mirror(tmp_path / "cran")) as up:
        up.release("lib", "1.0", 30)
        up.release("tool", "0.9", 30)
        up.release("tool", "1.0", 1)
        up.release("app", "9.0", 30)  # a stranger's namesake
        up.reindex()
        hosted = place.repository(CRAN)
        proxy = place.proxy_of(CRAN, [{"url": up.url}], cooldown=WEEK)
        group = place.repository(CRAN, "-group", members=[hosted, proxy], upload_to=hosted)
        user = User(tmp_path, place, group)
        user.publish("app", "1.9")
        user.publish("app", "1.10", "Imports: lib (>= 1.0)\n")
        wanted = {"app": "1.10", "lib": "1.0", "tool": "0.9"}
        calls = install("app"), install_version("tool", "0.9")
        assert user.gets(*calls) == wanted

        up.release("lib", "2.0", 1)
        up.reindex()
        assert user.gets(install("lib"), install_version("app", "< 1.10")) == {"app": "1.9", "lib": "1.0"}
        assert CRAN.download(place.admin, group, "lib", "2.0").status == 403

        up.every = up.status(503)
        assert user.gets(*calls) == wanted
