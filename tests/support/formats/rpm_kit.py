# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format rpm."""
import subprocess

from pantera import PASSWORD, USER

SPEC = """Name: {name}
Version: {version}
Release: 1%{{?dist}}
Summary: {name} & <more>
License: MIT
URL: https://example.com/?a=1&b=2
Vendor: Example
BuildArch: noarch
{more}
%description
Several lines, "quoted",
and ümlauts.
%install
mkdir -p %{{buildroot}}/usr/share/{name} %{{buildroot}}/etc %{{buildroot}}/usr/bin %{{buildroot}}/var/empty
echo {version} > %{{buildroot}}/usr/share/{name}/version
echo a > "%{{buildroot}}/etc/{name}.conf"
echo '#!/bin/sh' > %{{buildroot}}/usr/bin/{name}
%files
%dir /usr/share/{name}
/usr/share/{name}/version
%config /etc/{name}.conf
%attr(755, root, root) /usr/bin/{name}
%ghost /var/{name}.log
%changelog
* Wed Jan 03 2024 A <a@example.com> - 2
- Third & last
* Tue Jan 02 2024 B <b@example.com> - 1
- Second
* Tue Jan 02 2024 B <b@example.com> - 1
- First
"""
COMPS = b"""<?xml version="1.0" encoding="UTF-8"?>
<comps><group><id>ours</id><name>Our tools</name><description>d</description><default>true</default>
<uservisible>true</uservisible><packagelist><packagereq type="mandatory">demo-app</packagereq></packagelist>
</group></comps>
"""


def rpm(folder, name, version, more=""):
    """The path of a package that rpmbuild has built."""
    spec = folder / f"{name}.spec"
    spec.write_text(SPEC.format(name=name, version=version, more=more))
    subprocess.run(["rpmbuild", "-bb", "--quiet", "--define", f"_topdir {folder}/build", spec], check=True,
                   capture_output=True)
    return folder / f"build/RPMS/noarch/{name}-{version}-1.noarch.rpm"


def run(*command):
    done = subprocess.run([str(c) for c in command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          check=False)
    output = done.stdout.decode()
    assert done.returncode == 0, output
    return output


class Dnf:
    """dnf with a root of its own. It verifies the signature of repomd.xml."""

    def __init__(self, folder, node, repo="rpms", key="rpms/key.asc", user=USER, password=PASSWORD):
        folder.mkdir()
        self.root = folder / "root"
        (folder / "key.asc").write_bytes(node.client().repo("GET", f"/{key}").body)
        (folder / "x.repo").write_text(
            f"[x]\nname=x\nbaseurl=http://127.0.0.1:{node.port}/{repo}\nusername={user}\n"
            f"password={password}\n"
            f"gpgcheck=0\nrepo_gpgcheck=1\ngpgkey=file://{folder}/key.asc\nmetadata_expire=0\n")
        self.command = ["dnf", "-y", f"--installroot={self.root}", f"--setopt=reposdir={folder}",
                        f"--setopt=cachedir={folder}/cache", "--setopt=plugins=0", "--releasever=1"]

    def run(self, *args):
        return run(*self.command, *args)
