# SPDX-License-Identifier: Apache-2.0
"""Makes repositories for apt and dnf in the shapes that vendors publish, and reads them as those clients do.

One node and one upstream serve all tests of a file. Making a signing key takes long, so the tests share the
repositories that sign, and each test has a folder of its own in the upstream."""

import bz2
import gzip
import hashlib
import itertools
import lzma
import re
import time
from xml.etree import ElementTree

from deb_kit import control, small_deb
from pantera import Node, wait_until
from rpms import small_rpm
from upstream import Upstream

PACKERS = {"": bytes, ".gz": lambda d: gzip.compress(d, mtime=0), ".xz": lzma.compress, ".bz2": bz2.compress}
FIELDS = "Origin: Vendor\nLabel: Vendor\nSuite: stable\nCodename: stable\n"
NOT_CACHED = {"metadata": {"ttl": "0s"}}


def digest(data, kind="sha256"):
    return hashlib.new(kind.lower().removesuffix("sum"), data).hexdigest()


def unpacked(data):
    return {b"\x1f\x8b": gzip.decompress, b"\xfd7": lzma.decompress}.get(data[:2], bytes)(data)


class Shop:
    """A node with the repositories `hosted`, `proxy`, `cooled` (a proxy with a cooldown) and `group`."""

    def __init__(self, folder, kind):
        self.kind, self.numbers = kind, itertools.count()
        self.node = Node(str(folder), config={"http_client": {"allow_upstreams": ["127.0.0.0/8"]}})
        self.up = Upstream()

    def __enter__(self):
        self.client = self.node.start().admin()
        self.repo("hosted", "")
        self.proxy("proxy")
        self.proxy("cooled", cooldown={"duration": "P7D"})
        self.repo("group", "-group", members=["proxy", "hosted"])
        return self

    def __exit__(self, *_):
        self.node.kill()
        self.up.close()

    def repo(self, name, suffix, **keys):
        storage = {} if suffix == "-group" else {"storage": "default"}
        config = {"type": self.kind + suffix, **storage, **keys}
        self.client.must("PUT", f"/repositories/{name}", {"repo": config})

    def proxy(self, name, folder="", **keys):
        self.repo(name, "-proxy", remotes=[{"url": f"{self.up.url}/{folder}"}], cache=NOT_CACHED, **keys)

    def word(self):
        """A name for a folder or a package that no other test has."""
        return f"vendor{next(self.numbers)}"

    def block(self, package, versions="*"):
        block = {"format": self.kind, "package": package, "versions": versions, "reason": "it leaks keys"}
        self.client.must("POST", "/blocks", block)

    def wait_cached(self, path):
        """A client can have the last byte before the proxy has stored the file."""
        folder, _, name = path.rpartition("/")

        def names():
            answer = self.client.api("GET", f"/repositories/proxy/tree?path={folder}&size=100")
            return [item["name"] for item in answer.json()["items"]] if answer.status == 200 else []

        wait_until("the file is cached", lambda: name in names())

    def status(self, path):
        return self.client.repo("GET", path).status


# --- apt ---


def stanza(up, root, name, version, path, days=30, content="x"):
    """Publishes a package's file, and returns its entry."""
    data = small_deb(name, version, content)
    up.add(root + path.removeprefix("./"), data, days)
    return control(name, version) + f"Filename: {path}\nSize: {len(data)}\nSHA256: {digest(data)}\n\n"


def apt_suite(
    up, folder, indexes, *, forms=(".gz",), sums=("SHA256",), roots=("InRelease", "Release"), fields=FIELDS
):
    """Publishes `indexes`, a text for each name, and the root documents that name them."""
    files = {name + form: PACKERS[form](text.encode()) for name, text in indexes.items() for form in forms}
    components = {name.split("/binary-")[0] for name in indexes if "/binary-" in name}
    release = fields + "Date: Mon, 01 Jan 2024 00:00:00 UTC\nArchitectures: amd64\n"
    release += f"Components: {' '.join(components)}\n" if components else ""
    for kind in sums:
        release += f"{kind}:\n" + "".join(
            f" {digest(d, kind)} {len(d)} {name}\n" for name, d in files.items()
        )
    up.files.update({folder + name: data for name, data in files.items()})
    up.files.update({folder + name: release.encode() for name in roots})


def apt_sees(client, folder, index="main/binary-amd64/Packages"):
    """The names and versions in an index, found through Release and checked against it."""
    release = client.get(f"{folder}Release").body.decode()
    listed = re.findall(rf"^ (\w+) +\d+ ({re.escape(index)}(?:\.\w+)?)$", release, re.MULTILINE)
    expected, name = max(listed, key=lambda pair: len(pair[1]))
    data = client.get(folder + name).body
    assert expected in [digest(data, kind) for kind in ("md5", "sha1", "sha256", "sha512")]
    stanzas = unpacked(data).decode().split("\n\n")
    found = [re.findall(r"^(?:Package|Version): (\S+)", s, re.MULTILINE) for s in stanzas if s.strip()]
    return sorted(map(tuple, found))


# --- dnf ---


def rpm_entry(up, root, name, version, path, days=30, *, location=None, kind="sha256", data=None):
    """Publishes a package's file, and returns its entry. `version`: [EPOCH:]VERSION; the release is 1."""
    epoch, _, version = version.rpartition(":")
    data = data or small_rpm(name, version)
    up.add(root + path, data)  # only the index has the right date
    location = location or f'href="{path}"'
    return (
        f'<package type="rpm">\n<name>{name}</name>\n<arch>noarch</arch>\n'
        f'<version epoch="{epoch or 0}" ver="{version}" rel="1"/>\n'
        f'<checksum type="{kind}" pkgid="YES">{digest(data, kind)}</checksum>\n'
        f'<time file="{int(time.time() - days * 86400)}" build="1"/>\n<size package="{len(data)}"/>\n'
        f"<location {location}/>\n</package>\n"
    )


def rpm_repodata(up, root, entries, more=None, *, kind="sha256", form=".gz"):
    """Publishes primary.xml and `more`: for each type the name of its file and its bytes."""
    primary = f'<metadata xmlns="http://linux.duke.edu/metadata/common">\n{entries}</metadata>\n'
    repomd = '<repomd xmlns="http://linux.duke.edu/metadata/repo">\n<revision>1700000000</revision>\n'
    files = {"primary": (f"primary.xml{form}", PACKERS[form](primary.encode())), **(more or {})}
    for data_type, (name, data) in files.items():
        path = f"repodata/{digest(data, kind)}-{name}"
        up.files[root + path] = data
        repomd += (
            f'<data type="{data_type}">\n<checksum type="{kind}">{digest(data, kind)}</checksum>\n'
            f'<location href="{path}"/>\n</data>\n'
        )
    up.files[f"{root}repodata/repomd.xml"] = f"{repomd}</repomd>\n".encode()


def dnf_reads(client, folder):
    """The text of each type of data that repomd.xml names."""
    repomd = ElementTree.fromstring(client.get(f"{folder}repodata/repomd.xml").body)
    return {
        data.get("type"): unpacked(client.get(folder + data.find("{*}location").get("href")).body).decode()
        for data in repomd.findall("{*}data")
    }


def dnf_sees(client, folder):
    primary = ElementTree.fromstring(dnf_reads(client, folder)["primary"])
    return sorted((p.find("{*}name").text, p.find("{*}version").get("ver")) for p in primary)
