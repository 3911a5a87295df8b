# SPDX-License-Identifier: Apache-2.0
"""The container image: reproducible, complete, and content with few rights."""
import json
import os
import subprocess
import tarfile
import urllib.request

import pytest

import scanners
from pantera import PASSWORD, ROOT, USER, free_port, wait_until
from podman import Machine

pytestmark = pytest.mark.long
PACKAGES = os.path.join(ROOT, "build/packages")
# What a container runtime does with the pod's security context: a read-only root, a user without rights.
RUN = """
mount --bind "$0" "$0" && mount -o remount,ro,bind "$0" && mount -t proc proc "$0/proc"
mount -t tmpfs -o mode=1777 tmpfs "$0/tmp"
mount -t tmpfs -o "$(stat -c uid=%u,gid=%g,mode=%a "$0/var/lib/pantera")" tmpfs "$0/var/lib/pantera"
exec setpriv --no-new-privs chroot --userspec="$AS" "$0" "$@"
"""


def build(source=ROOT, **env):
    done = subprocess.run([f"{source}/packaging/image"], check=True, capture_output=True, text=True,
                          env={**os.environ, **env})
    return done.stdout.split()[1].rstrip(",")


@pytest.fixture(name="digest", scope="module")
def fixture_digest():
    return build()


@pytest.fixture(name="blobs")
def fixture_blobs(digest):
    """Reads a blob of the image by its digest."""
    with tarfile.open(f"{PACKAGES}/pantera-image.tar") as archive:
        def blob(name):
            return archive.extractfile("blobs/sha256/" + name.removeprefix("sha256:"))
        manifest = json.load(blob(digest))
        yield manifest, blob


def test_same_digest_twice(digest):
    """The time, the time zone and the user's mask leave no trace in the image."""
    mask = os.umask(0o077)
    try:
        assert build(TZ="Asia/Tokyo") == digest
    finally:
        os.umask(mask)


@pytest.mark.weekly("Thu")
def test_same_digest_from_another_folder(digest, tmp_path):
    subprocess.run(["git", "clone", "-q", ROOT, tmp_path / "clone"], check=True)
    assert build(tmp_path / "clone") == digest


@pytest.mark.usefixtures("digest")
def test_podman_loads_it(tmp_path):
    """Unlike tar, podman refuses a layer that has a path twice."""
    assert "localhost/pantera:" in Machine(tmp_path).podman("load", "-i", f"{PACKAGES}/pantera-image.tar")


def test_bill_of_materials(blobs):
    """Names every library that panterad links, with its version."""
    with open(f"{PACKAGES}/pantera.spdx.json", encoding="utf-8") as f:
        bill = json.load(f)
    packages = {p["name"]: p for p in bill["packages"]}
    assert bill["spdxVersion"] == "SPDX-2.3" and {"pantera", "libc6", "libssl3", "libraft2"} <= set(packages)
    assert all(p["versionInfo"] for p in packages.values())
    manifest, blob = blobs
    config = json.load(blob(manifest["config"]["digest"]))
    assert config["config"]["User"] == "10001:10001"
    assert "PANTERA_NODE_IN_CONTAINER=true" in config["config"]["Env"]  # or no published port would work
    assert packages["pantera"]["licenseDeclared"] == "Apache-2.0" and "libs3-dev" not in packages


@pytest.mark.usefixtures("digest")
@pytest.mark.parametrize("target", [("image", "--input", "pantera-image.tar"), ("sbom", "pantera.spdx.json")],
                         ids=["image", "sbom"])
def test_a_scanner_finds_the_sources_of_the_libraries(target, tmp_path):
    """Debian's advisories name a release and a source package. Without both, a scan looks clean."""
    command = [scanners.install("trivy"), *target, "--scanners=license", "--list-all-pkgs", "--format=json",
               f"--cache-dir={tmp_path}"]
    found = json.loads(subprocess.check_output(command, cwd=PACKAGES, env=os.environ | scanners.OFFLINE))
    system = found["Metadata"]["OS"]
    assert (system["Family"], system["Name"].split(".")[0]) == ("debian", "12")
    sources = {(p["Name"], p["SrcName"]) for result in found["Results"] for p in result.get("Packages", ())}
    assert sources >= {("libc6", "glibc"), ("libssl3", "openssl"), ("libcurl4", "curl")}


@pytest.mark.parametrize("user", ["10001:10001", "1000730000:0"])
def test_runs_without_rights(blobs, tmp_path, user):
    """As the image's user or any other, on a read-only root, without capabilities: stores a file and gives
    it back."""
    manifest, blob = blobs
    root = str(tmp_path / "root")
    with tarfile.open(fileobj=blob(manifest["layers"][0]["digest"]), mode="r:gz") as layer:
        layer.extractall(root, filter="fully_trusted")  # keeps the owner and mode of the data folder
    os.mkdir(f"{root}/proc")
    os.chmod(tmp_path, 0o755)
    port, api_port, metrics_port = free_port(), free_port(), free_port()
    env = {"PANTERA_HOME": "/var/lib/pantera", "PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": PASSWORD,
           "PANTERA_HOST": "127.0.0.1", "PANTERA_PORT": str(port), "PANTERA_API_PORT": str(api_port),
           "PANTERA_METRICS_PORT": str(metrics_port), "PATH": os.environ["PATH"], "AS": user}
    with open(tmp_path / "log", "wb") as log:
        process = subprocess.Popen(["unshare", "--mount", "--propagation", "private", "sh", "-ec", RUN, root,
                                    "/usr/bin/panterad"], env=env, stdout=log, stderr=log)
    url = f"http://127.0.0.1:{port}"
    passwords = urllib.request.HTTPPasswordMgrWithPriorAuth()
    passwords.add_password(None, url, USER, PASSWORD, is_authenticated=True)
    client = urllib.request.build_opener(urllib.request.HTTPBasicAuthHandler(passwords))

    def ready():
        assert process.poll() is None, (tmp_path / "log").read_text()
        try:
            return client.open(f"{url}/.ready", timeout=5).status == 200
        except OSError:
            return False

    try:
        wait_until("the container is ready", ready)
        put = urllib.request.Request(f"{url}/files/a/b", b"content", method="PUT")
        assert client.open(put, timeout=30).status in (200, 201)
        assert client.open(f"{url}/files/a/b", timeout=30).read() == b"content"
    finally:
        process.terminate()
        assert process.wait(30) == 0
