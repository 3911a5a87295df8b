# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format maven."""
import os
import shutil
import subprocess
import xml.etree.ElementTree as ET
import zipfile

import pytest

from pantera import PASSWORD, USER

PLUGINS = "org.apache.maven.plugins:maven-{}-plugin:{}:{}"
DEPLOY_FILE = PLUGINS.format("deploy", "3.1.1", "deploy-file")
GET = PLUGINS.format("dependency", "3.6.1", "get")
QUICK = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Xshare:auto"  # a JVM that starts soon
ALL = ("md5", "sha1", "sha256", "sha512")


@pytest.fixture(scope="session")
def plugins(tmp_path_factory):
    return str(tmp_path_factory.mktemp("mvn-plugins"))


@pytest.fixture
def mvn(tmp_path, plugins):
    """mvn(goal, ...): what it printed. What is under test is asked for by this user."""
    def run(*args, user=USER, password=PASSWORD, mirror=None, cwd=None, ok=True, server_id="pantera"):
        settings = tmp_path / "settings.xml"
        mirrors = f"<mirrors><mirror><id>pantera</id><mirrorOf>*</mirrorOf><url>{mirror}</url></mirror>" \
                  "</mirrors>" if mirror else ""
        settings.write_text(
            f"<settings><servers><server><id>{server_id}</id><username>{user}</username>"
            f"<password>{password}</password></server></servers>{mirrors}</settings>", encoding="utf-8")
        r = subprocess.run(["mvn", "-B", "-s", str(settings), f"-Dmaven.repo.local={plugins}",
                            "-Dstyle.color=never", *args], capture_output=True, text=True, check=False,
                           cwd=cwd or tmp_path, timeout=300, env={**os.environ, "MAVEN_OPTS": QUICK})
        assert not ok or r.returncode == 0, r.stdout[-3000:] + r.stderr[-1000:]
        return r.stdout + r.stderr
    return run


def forget(plugins, group):
    shutil.rmtree(os.path.join(plugins, group), ignore_errors=True)


def put_repo(client, name, **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "maven", "storage": "default", **keys}})


def jar(path, text="hello"):
    with zipfile.ZipFile(path, "w") as z:
        z.writestr(zipfile.ZipInfo("hello.txt"), text)
    return str(path)


def url(node, repo="maven"):
    return f"http://127.0.0.1:{node.port}/{repo}"


def deploy_file(mvn, node, file, version, artifact="lib", repo="maven", **kw):
    return mvn(DEPLOY_FILE, f"-Durl={url(node, repo)}", "-DrepositoryId=pantera", f"-Dfile={file}",
               "-DgroupId=org.example", f"-DartifactId={artifact}", f"-Dversion={version}", **kw)


def metadata(client, folder, repo="maven"):
    return ET.fromstring(client.get(f"/{repo}/{folder}/maven-metadata.xml").body)


def versions(client, folder="org/example/lib", repo="maven"):
    return [v.text for v in metadata(client, folder, repo).iter("version")]
