# SPDX-License-Identifier: Apache-2.0
"""The portable archive, as an ordinary user in roots that have nothing of this machine."""
import glob
import hashlib
import json
import os
import shutil
import subprocess
import tarfile

import pytest

from go_kit import module_zip
from npm_kit import tgz
from pantera import PASSWORD, ROOT, USER, Node, free_port, wait_until
from upstream import Upstream

pytestmark = pytest.mark.long
NOBODY = 4242
BUNDLES = {"Debian": "etc/ssl/certs/ca-certificates.crt", "Alpine": "etc/ssl/cert.pem",
           "Red Hat": "etc/pki/tls/certs/ca-bundle.crt", "SUSE": "etc/ssl/ca-bundle.pem",
           "Fedora": "etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
           "none": "some where/pantera/share/ca-certificates.crt"}


@pytest.fixture(scope="module")
def archive():
    return subprocess.run([f"{ROOT}/packaging/portable"], check=True, capture_output=True,
                          text=True).stdout.strip()


class Installation(Node):
    """The archive, unpacked in `root`, and a node that runs from it."""

    def __init__(self, archive, root, env=None):
        super().__init__(str(root.parent / "outside"))
        self.root, self.bin = root, "/some where/pantera/bin"
        with tarfile.open(archive) as tar:
            tar.extractall(root / "some where")
        os.rename(*glob.glob(f"{root}/some where/pantera-*"), root / "some where/pantera")
        os.makedirs(root / "user")
        os.chown(root / "user", NOBODY, NOBODY)
        self.env = {"HOME": "/user", "PANTERA_HOME": "/user/data", "PANTERA_HOST": "127.0.0.1",
                    "PANTERA_PORT": str(self.port), "PANTERA_API_PORT": str(self.api_port),
                    "PANTERA_METRICS_PORT": str(free_port()), "PANTERA_USER_NAME": USER,
                    "PANTERA_USER_PASS": PASSWORD, "PANTERA_HTTP_CLIENT_ALLOW_UPSTREAMS": "127.0.0.0/8",
                    **(env or {})}

    def command(self, program, *arguments):
        return [shutil.which("chroot"), f"--userspec={NOBODY}:{NOBODY}", self.root, f"{self.bin}/{program}",
                *arguments]

    def __enter__(self):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(self.command("panterad"), env=self.env, stdout=log, stderr=log)
        self.wait_ready()
        return self

    def __exit__(self, *_):
        self.process.terminate()
        assert self.process.wait(30) == 0, self.tail()

    def cli(self, *arguments, text=""):
        done = subprocess.run(self.command("pantera", *arguments), env={"HOME": "/user"}, input=text,
                              capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout


def debian_11(root):
    with open("/etc/apt/sources.list.d/debian.sources", encoding="utf-8") as f:
        mirror = next(line.split()[1] for line in f if line.startswith("URIs:"))
    options = [f"--aptopt={path}" for path in sorted(glob.glob("/etc/apt/apt.conf.d/*"))]
    subprocess.run(["mmdebstrap", "--variant=extract", "--include=libc6,libssl1.1,bash", *options, "bullseye",
                    root, f"deb {mirror} bullseye main"], check=True, capture_output=True)
    assert os.path.exists(f"{root}/lib/x86_64-linux-gnu/libc-2.31.so")


@pytest.fixture
def public():
    """Plays the public registry."""
    up = Upstream()
    tarball = up.files["ms/-/ms-2.1.3.tgz"] = tgz("ms", "2.1.3")
    version = {"name": "ms", "version": "2.1.3",
               "dist": {"tarball": f"{up.url}/ms/-/ms-2.1.3.tgz",
                        "shasum": hashlib.sha1(tarball).hexdigest()}}
    up.files["ms"] = json.dumps({"name": "ms", "dist-tags": {"latest": "2.1.3"},
                                 "versions": {"2.1.3": version}}).encode()
    yield up
    up.close()


@pytest.mark.parametrize("fill", [os.mkdir, debian_11], ids=["empty", "Debian 11"])
def test_the_first_task_of_the_readme(archive, tmp_path, public, fill):
    """npm runs outside of the root."""
    fill(tmp_path / "root")
    with Installation(archive, tmp_path / "root") as node:
        url = f"http://localhost:{node.api_port}"
        node.cli("login", url, "--user", USER, "--pass-stdin", text=PASSWORD)
        node.cli("repo", "create", "mirror", "npm-proxy", "--remote", public.url)
        node.cli("setup", "npm", "mirror")
        subprocess.run(["npm", "install", "--prefix", tmp_path / "app", "--no-audit", "ms"], check=True,
                       env={"PATH": os.environ["PATH"], "HOME": str(node.root / "user")})
        assert (tmp_path / "app/node_modules/ms/package.json").exists()
        wait_until("the copy is listed", lambda: "ms" in node.cli("package", "list", "mirror").split())


def test_child_processes_and_unicode_tables_come_from_the_archive(archive, tmp_path):
    with Installation(archive, tmp_path / "root") as node:
        admin = node.admin()
        assert "strong" in json.dumps(admin.must("POST", "/markdown", {"text": "**bold**"}))
        admin.must("PUT", "/repositories/go", {"repo": {"type": "go", "storage": "default"}})
        module = module_zip("example.org/m", "v1.0.0", {"grün.go": "package m"})
        assert admin.repo("PUT", "/go/example.org/m/@v/v1.0.0.zip", module).status == 201


@pytest.mark.parametrize("system", BUNDLES)
def test_the_authorities_of_each_distribution_are_found(archive, tmp_path, system):
    """The operator's own authority counts beside them, and a third one does not."""
    names = ("system", "operator", "stranger")
    for name in names:
        subprocess.run([f"{ROOT}/scripts/certs", tmp_path / name, "1"], check=True)
    node = Installation(archive, tmp_path / "root", {"PANTERA_HTTP_CLIENT_CA_FILE": "/operator.pem"})
    for name, place in (("system", BUNDLES[system]), ("operator", "operator.pem")):
        os.makedirs((node.root / place).parent, exist_ok=True)
        shutil.copyfile(tmp_path / name / "ca.pem", node.root / place)
    with node:
        admin, answers = node.admin(), []
        for name in names:
            up = Upstream("127.0.0.1", (f"{tmp_path}/{name}/node-1.pem", f"{tmp_path}/{name}/node-1.key"))
            up.files["a"] = b"content"
            admin.must("PUT", f"/repositories/{name}",
                       {"repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}})
            answers.append(admin.repo("GET", f"/{name}/a").body)
            up.close()
    assert answers[:2] == [b"content"] * 2 and b"certificate" in answers[2]
