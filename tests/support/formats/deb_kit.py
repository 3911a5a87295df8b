# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format deb."""
import gzip
import hashlib
import io
import os
import re
import subprocess
import tarfile

from pantera import PASSWORD, USER


def control(name, version, arch="all", more=""):
    return (f"Package: {name}\nVersion: {version}\nArchitecture: {arch}\nMaintainer: a <a@b.c>\n{more}"
            "Description: demo\n of pantera\n .\n with an empty line\n")


def deb(folder, name, version, arch="all", more=""):
    """The bytes of a package that dpkg-deb has built."""
    root = folder / f"{name}-{version}-{arch}".replace(":", "-")
    (root / "DEBIAN").mkdir(parents=True)
    (root / "usr/share" / name).mkdir(parents=True)
    (root / "usr/share" / name / "version").write_text(version)
    (root / "DEBIAN/control").write_text(control(name, version, arch, more))
    subprocess.run(["dpkg-deb", "--root-owner-group", "-b", root, f"{root}.deb"], check=True,
                   capture_output=True)
    return open(f"{root}.deb", "rb").read()


def small_deb(name, version, content="x", more=""):
    """A package for all architectures, made without tools: the same bytes each time."""
    def archive(files):
        b = io.BytesIO()
        with tarfile.open(fileobj=b, mode="w") as t:
            for path, text in files.items():
                info = tarfile.TarInfo(path)
                info.size = len(text)
                t.addfile(info, io.BytesIO(text.encode()))
        return gzip.compress(b.getvalue(), mtime=0)

    members = {"debian-binary": b"2.0\n",
               "control.tar.gz": archive({"./control": control(name, version, more=more)}),
               "data.tar.gz": archive({f"./usr/share/{name}": content})}
    return b"!<arch>\n" + b"".join(
        f"{path:<16}{0:<12}{0:<6}{0:<6}{100644:<8}{len(data):<10}`\n".encode() + data
        + b"\n" * (len(data) % 2) for path, data in members.items())


def put_repo(client, name="debs", **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "deb", "storage": "default", **keys}})


class Apt:
    """apt with a configuration of its own."""

    def __init__(self, folder, node, repo="debs", suite="debs", components="main", key="debs", user=USER,
                 password=PASSWORD):
        self.dir, self.url = folder, f"http://127.0.0.1:{node.port}/{repo}"
        for name in ("lists/partial", "cache/archives/partial"):
            (folder / name).mkdir(parents=True)
        (folder / "status").write_text("")
        (folder / "auth.conf").write_text(f"machine {self.url} login {user} password {password}\n")
        trust = "trusted=yes"
        if key:
            answer = node.client().repo("GET", f"/{key}/key.asc")
            assert answer.status == 200, answer
            (folder / "key.asc").write_bytes(answer.body)
            trust = f"signed-by={folder}/key.asc"
        (folder / "sources.list").write_text(f"deb [{trust} arch=amd64] {self.url} {suite} {components}\n")

    def with_sources(self):
        line = (self.dir / "sources.list").read_text()
        (self.dir / "sources.list").write_text(line + "deb-src" + line[3:])
        return self

    def run(self, *args, program="apt-get"):
        """Its output, with errors."""
        options = {"Dir::Etc::SourceList": self.dir / "sources.list", "Dir::Etc::SourceParts": "-",
                   "Dir::State::Lists": self.dir / "lists", "Dir::Cache": self.dir / "cache",
                   "Dir::State::status": self.dir / "status", "Dir::Etc::netrc": self.dir / "auth.conf",
                   "Dir::Etc::netrcparts": "-", "APT::Sandbox::User": "root", "Acquire::Languages": "none",
                   "APT::Architecture": "amd64", "APT::Architectures": "amd64"}
        run = subprocess.run([program, *(f"-o{k}={v}" for k, v in options.items()), *args], cwd=self.dir,
                             stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, env={
                                 "PATH": os.environ["PATH"], "LC_ALL": "C"})
        output = run.stdout.decode()
        assert run.returncode == 0, output
        return output

    def update(self):
        output = self.run("update")
        assert "W:" not in output and "E:" not in output, output
        return output

    def download(self, name):
        """Installs without unpacking; the bytes by file name."""
        self.run("install", "-y", "--download-only", name)
        folder = self.dir / "cache/archives"
        return {f.name: f.read_bytes() for f in folder.glob("*.deb")}


def stanzas(text):
    """The fields of each package of an index. A field can have several lines."""
    return [dict(re.split(": ?", field, maxsplit=1) for field in re.split("\n(?! )", s.strip("\n")))
            for s in text.split("\n\n") if s.strip()]


def packages(client, suite="debs", index="main/binary-amd64", repo="debs"):
    """The names and versions in an index, which gzip reads."""
    r = client.repo("GET", f"/{repo}/dists/{suite}/{index}/Packages.gz")
    if r.status == 404:
        raise FileNotFoundError(index)
    assert r.status == 200, r
    text = subprocess.run(["gzip", "-dc"], input=r.body, check=True, capture_output=True).stdout.decode()
    return sorted((s["Package"], s["Version"]) for s in stanzas(text))


def proxy_of(client, name, url, **keys):
    remote = {"url": url, "username": USER, "password": PASSWORD}
    client.must("PUT", f"/repositories/{name}", {
        "repo": {"type": "deb-proxy", "storage": "default", "remotes": [remote], **keys}})


def put_suite(up, days):
    """Makes a suite without a signature. `days`: the age of each version of the package demo."""
    index = b""
    for version, age in days.items():
        data, path = small_deb("demo", version), f"pool/demo_{version}_all.deb"
        up.add(path, data, age)
        index += (control("demo", version) + f"Filename: {path}\nSize: {len(data)}\n"
                  f"SHA256: {hashlib.sha256(data).hexdigest()}\n\n").encode()
    packed = gzip.compress(index)
    up.add("dists/x/main/binary-amd64/Packages.gz", packed)
    up.add("dists/x/InRelease", (
        "Origin: them\nSuite: x\nCodename: x\nDate: Sat, 05 Dec 2026 10:00:00 UTC\nArchitectures: amd64\n"
        f"Components: main\nSHA256:\n {hashlib.sha256(packed).hexdigest()} {len(packed)} "
        "main/binary-amd64/Packages.gz\n").encode())


def source_package(folder, version):
    """Builds a revision of demo 1.0. Returns the bytes by file name, the .dsc last."""
    root, name = folder / "demo-1.0", version.split(":")[-1]
    if not root.exists():
        (root / "debian/source").mkdir(parents=True)
        (root / "main.c").write_text("int main;\n")
        subprocess.run(["tar", "czf", "demo_1.0.orig.tar.gz", "demo-1.0/main.c"], cwd=folder, check=True)
    (root / "debian/source/format").write_text("3.0 (quilt)\n")
    (root / "debian/control").write_text(
        "Source: demo\nMaintainer: a <a@b.c>\nBuild-Depends: make (>= 4), gcc\n\n"
        "Package: demo\nArchitecture: any\nDescription: demo\n")
    (root / "debian/changelog").write_text(
        f"demo ({version}) unstable; urgency=low\n\n  * New.\n\n"
        " -- a <a@b.c>  Sat, 05 Dec 2026 10:00:00 +0000\n")
    subprocess.run(["dpkg-source", "-b", root], cwd=folder, check=True, capture_output=True)
    return {file: (folder / file).read_bytes()
            for file in ("demo_1.0.orig.tar.gz", f"demo_{name}.debian.tar.xz", f"demo_{name}.dsc")}


def publish(client, files, at="/debs/pool/main"):
    """Returns the address of the last file."""
    answers = [client.repo("PUT", f"{at}/{name}", data) for name, data in files.items()]
    assert [a.status for a in answers] == [201] * len(files), answers
    return answers[-1].headers["Location"]
