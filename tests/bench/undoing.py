# SPDX-License-Identifier: Apache-2.0
"""Three nodes with a bucket and default settings delete two repositories, apply a wrong retention rule to
them, and undo each mistake, while clients read and upload. Maven and npm then install what came back."""
import contextlib
import itertools
import os
import subprocess
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from backups import start_retention
from deletions import Deletions
from load import DIR, option, say
from npm_kit import publish
from pantera import PASSWORD, USER, wait_until
from s3 import S3
from upgrades import Traffic
from writes import direct_cluster

FILES = int(option("artifacts", 100_000))
VERSIONS = 100  # of each package
ATTACHED = (".jar", "-sources.jar", "-javadoc.jar", "-tests.jar")  # beside each POM
MAVEN_PACKAGES = FILES // ((len(ATTACHED) + 1) * VERSIONS)
NPM_PACKAGES = max(1, FILES // (20 * VERSIONS))
REPOSITORIES = ("maven", "npm")
PATIENCE_SECONDS = 3600

POM = ("<project><modelVersion>4.0.0</modelVersion>{}<groupId>com.acme</groupId><artifactId>{}</artifactId>"
       "<version>{}</version><packaging>pom</packaging></project>")
PARENT = "<parent><groupId>com.acme</groupId><artifactId>lib0</artifactId><version>1.0.0</version></parent>"
SETTINGS = ("<settings><mirrors><mirror><id>pantera</id><mirrorOf>*</mirrorOf><url>{}</url></mirror>"
            "</mirrors><servers><server><id>pantera</id><username>{}</username><password>{}</password>"
            "</server></servers></settings>")


def fill(admin):
    def deploy(package):
        for version in (f"1.{minor}.0" for minor in range(VERSIONS)):
            stem = f"/maven/com/acme/lib{package}/{version}/lib{package}-{version}"
            for path in (stem + ending for ending in ATTACHED):
                admin.put(path, path.encode())
            admin.put(f"{stem}.pom", POM.format("", f"lib{package}", version).encode())

    def release(package):
        for minor in range(VERSIONS):
            publish(admin, f"lib{package}", f"1.{minor}.0")

    admin.put_repo("files")
    for name in REPOSITORIES:
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": name, "storage": "default"}})
    with ThreadPoolExecutor(32) as pool:
        list(pool.map(deploy, range(MAVEN_PACKAGES)))
        list(pool.map(release, range(NPM_PACKAGES)))


def install_oldest(admin):
    """With empty caches, and with no other registry."""
    address = f"127.0.0.1:{admin.node.port}"
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        (folder / "pom.xml").write_text(POM.format(PARENT, "app", "1"))
        (folder / "settings.xml").write_text(SETTINGS.format(f"http://{address}/maven", USER, PASSWORD))
        subprocess.run(["mvn", "-B", "-q", "-C", "-s", "settings.xml", "-gs", "settings.xml",
                        f"-Dmaven.repo.local={folder}/local", "validate"], cwd=folder, check=True)
        (folder / "package.json").write_text("{}")
        (folder / ".npmrc").write_text(f"//{address}/npm/:_authToken={admin.authorization[7:]}\n")
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-update-notifier",
                        f"--registry=http://{address}/npm/", f"--cache={folder}/cache", "lib0@1.0.0"],
                       cwd=folder, check=True)
        assert (folder / "node_modules/lib0/package.json").exists()


def file_counts(admin):
    """Asks for each repository's own page, because a page ends after 10,000 packages."""
    pages = {name: admin.must("GET", f"/dashboard/repositories?after={name[:-1]}") for name in REPOSITORIES}
    return {name: row["artifact_count"] for name, page in pages.items() for row in page["items"]
            if row["name"] == name}


def set_rules(admin, rules):
    for name in REPOSITORIES:
        admin.must("PATCH", f"/repositories/{name}", {"repo": {"retention": rules}})


def delete_repositories(admin):
    for name in REPOSITORIES:
        admin.must("DELETE", f"/repositories/{name}")


def undo_repositories(admin):
    for deletions in (Deletions(admin, name) for name in REPOSITORIES):
        deletions.undo(deletions.of_repository())


def run_retention(admin):
    set_rules(admin, [{"keep_versions": 1}])
    job = start_retention(admin)
    wait_until("retention", lambda: admin.must("GET", f"/jobs/{job}")["state"] not in ("waiting", "running"),
               PATIENCE_SECONDS, 0.1)
    set_rules(admin, None)


def undo_retention(admin):
    for deletions in (Deletions(admin, name) for name in REPOSITORIES):
        assert not any(item["skipped"] for item in deletions.undo(deletions.only()))


def measure(cluster, action, file_numbers):
    admin = cluster.nodes[0].admin()
    before = sum(file_counts(admin).values())
    traffic = Traffic(admin, cluster.nodes, clients=4)
    traffic.files = file_numbers
    with traffic:
        traffic.wait_for_writes()
        began = time.monotonic()
        action(admin)
        duration = time.monotonic() - began
    seconds = sorted(traffic.seconds)
    return {"files": sum(file_counts(admin).values()) - before, "duration_s": round(duration, 2),
            "requests": len(seconds), "failed_requests": len(traffic.failures),
            "p99_ms": round(1000 * seconds[len(seconds) * 99 // 100]), "lost_writes": len(traffic.lost())}


def undo():
    """A release without undo only deletes, so its retention run comes first."""
    with contextlib.ExitStack() as stack:
        s3 = S3(os.path.join(DIR, "undo-s3"), "strict")
        stack.callback(s3.stop)
        cluster = direct_cluster("undo", storage=s3.storage())
        stack.callback(cluster.stop)
        admin = cluster.start().nodes[0].admin()
        can_undo = admin.api("GET", "/deletions").status == 200
        fill(admin)
        counts, rows, file_numbers = file_counts(cluster.nodes[0].admin()), {}, itertools.count()
        for mistake, remedy in (run_retention, undo_retention), (delete_repositories, undo_repositories):
            for action in (mistake, remedy) if can_undo else (mistake,):
                rows[action.__name__] = measure(cluster, action, file_numbers)
                say(f"{action.__name__}: {rows[action.__name__]}")
            if can_undo:
                admin = cluster.nodes[1].admin()
                assert file_counts(admin) == counts
                install_oldest(admin)
        return {"undo": rows}
