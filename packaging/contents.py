# SPDX-License-Identifier: Apache-2.0
"""What the container image and the portable archive share: panterad, the files of Debian that it loads, the
list of their packages, and tar files that are the same in every build."""
import hashlib
import io
import json
import os
import platform
import re
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.parse
from dataclasses import dataclass

HERE = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
OUT = os.path.join(HERE, "build/packages")
BINARY = os.environ.get("PANTERA_TEST_BINARY") or os.path.join(HERE, "build/distributed/panterad")
LIBS3_HEADER = "/usr/include/libs3.h"  # libs3 is linked statically, so ldd does not show it


def run(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True, cwd=HERE).stdout.strip()


def read(path: str) -> bytes:
    with open(path, "rb") as f:
        return f.read()


def packaged_file(link: str) -> str:
    """The library behind a link. A newer compiler may have pointed Debian's link at its own version."""
    target = os.path.realpath(link)
    pattern = f"{os.path.dirname(target)}/{os.path.basename(link)}.*"
    search = subprocess.run(["dpkg", "-S", pattern], capture_output=True, text=True, check=False)
    packaged = [line.rpartition(": ")[2] for line in search.stdout.splitlines()]
    return target if target in packaged or not packaged else max(packaged)


def libraries() -> dict[str, str]:
    """{path below the root: file}: what the dynamic linker loads, by the name that it looks for."""
    found = {}
    # A newer compiler's own libstdc++ may come first on this machine.
    debian = f"LD_LIBRARY_PATH=/usr/lib/{platform.machine()}-linux-gnu"
    for line in run("env", debian, "ldd", BINARY).splitlines():
        if match := re.match(r"\s*(?:\S+ => )?(/\S+) \(", line):
            path = os.path.normpath(match[1])  # A library's own search path may be "$ORIGIN/.".
            path = path if path.startswith("/usr/") else "/usr" + path
            found[path[1:]] = packaged_file(match[1])
        elif "not found" in line:
            sys.exit(f"{sys.argv[0]}:{line}")
    return found


@dataclass(order=True)
class Package:
    """A package of Debian. Debian's advisories name its source, so a scanner finds nothing without that."""

    name: str
    version: str
    architecture: str
    source: str
    source_version: str

    def copyright(self) -> bytes:
        return read(f"/usr/share/doc/{self.name}/copyright")

    def status(self) -> bytes:
        """What scanners read of dpkg's database."""
        return (f"Package: {self.name}\nStatus: install ok installed\nArchitecture: {self.architecture}\n"
                f"Source: {self.source} ({self.source_version})\nVersion: {self.version}\n").encode()

    def purl(self) -> str:
        qualifiers = {"arch": self.architecture, "distro": f"debian-{debian_release()}",
                      "upstream": f"{self.source}@{self.source_version}"}
        name, version = map(urllib.parse.quote, (self.name, self.version))
        return f"pkg:deb/debian/{name}@{version}?{urllib.parse.urlencode(qualifiers)}"


def debian_release() -> str:
    return platform.freedesktop_os_release()["VERSION_ID"]


def owners(files: list[str]) -> list[Package]:
    """The Debian packages that installed the files. Another file must not get in."""
    names = set()
    for file in files:
        for path in (file, file.removeprefix("/usr")):  # dpkg may know it from before /lib became a link
            result = subprocess.run(["dpkg", "-S", path], capture_output=True, text=True, check=False)
            if result.returncode == 0:
                names.add(result.stdout.split(": ")[0])
                break
        else:
            sys.exit(f"{sys.argv[0]}: no Debian package owns {file}")
    fields = "${Package} ${Version} ${Architecture} ${source:Package} ${source:Version}\n"
    lines = run("dpkg-query", "-W", "-f", fields, *names).splitlines()
    return sorted(Package(*line.split()) for line in lines)


def authorities() -> bytes:
    """Debian's certificate authorities, without those that this machine's owner has added."""
    return b"".join(read(f) for f in run("dpkg", "-L", "ca-certificates").splitlines()
                    if f.startswith("/usr/share/ca-certificates/") and f.endswith(".crt"))


def spdx_package(name: str, version: str, licence: str = "NOASSERTION") -> dict[str, object]:
    return {"SPDXID": f"SPDXRef-{re.sub('[^A-Za-z0-9.-]', '-', name)}", "name": name, "versionInfo": version,
            "downloadLocation": "NOASSERTION", "filesAnalyzed": False, "licenseConcluded": "NOASSERTION",
            "licenseDeclared": licence, "copyrightText": "NOASSERTION"}


def spdx_purl(purl: str) -> dict[str, object]:
    return {"externalRefs": [{"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl",
                              "referenceLocator": purl}]}


@dataclass
class Contents:
    version: str
    commit: str
    licence: str  # of the program, as an SPDX expression
    time: int  # of the commit; 0 for a source without history
    program: bytes  # without symbols
    libraries: dict[str, str]
    packages: list[Package]

    @property
    def created(self) -> str:
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(self.time))

    def bill(self) -> bytes:
        """SPDX 2.3: panterad and the packages whose files come with it."""
        main = spdx_package("pantera", self.version, self.licence) | spdx_purl(
            f"pkg:generic/pantera@{self.version}?vcs_commit={self.commit}")
        # Trivy knows the distribution by this id, and a source package by these words.
        system = spdx_package("debian", debian_release()) | {
            "SPDXID": "SPDXRef-OperatingSystem-debian", "primaryPackagePurpose": "OPERATING-SYSTEM"}
        others = [system, *(spdx_package(p.name, p.version) | spdx_purl(p.purl())
                            | {"sourceInfo": f"built package from: {p.source} {p.source_version}"}
                            for p in self.packages)]
        known = hashlib.sha256(json.dumps([main, others]).encode()).hexdigest()
        relations = [{"spdxElementId": "SPDXRef-DOCUMENT", "relationshipType": "DESCRIBES",
                      "relatedSpdxElement": main["SPDXID"]}]
        relations += [{"spdxElementId": main["SPDXID"], "relationshipType": "DEPENDS_ON",
                       "relatedSpdxElement": p["SPDXID"]} for p in others]
        return json.dumps({
            "spdxVersion": "SPDX-2.3", "dataLicense": "CC0-1.0", "SPDXID": "SPDXRef-DOCUMENT",
            "name": f"pantera-{self.version}", "documentNamespace": f"urn:sha256:{known}",
            "creationInfo": {"created": self.created, "creators": ["Tool: packaging-image"]},
            "packages": [main, *others], "relationships": relations}, indent=1).encode()


def collect() -> Contents:
    """Builds panterad without libs3, unless PANTERA_TEST_BINARY names a program."""
    if "PANTERA_TEST_BINARY" not in os.environ:
        for command in (["scripts/deps", "distributed"], ["scripts/build-preset", "distributed", "panterad"]):
            subprocess.run(command, check=True, stdout=subprocess.DEVNULL, cwd=HERE)
    os.makedirs(OUT, exist_ok=True)
    first_line, _, build = run(BINARY, "--version").partition("\n")
    # The first versions did not name their commit.
    named = re.fullmatch(r"panterad (\S+)(?: \((\S+)\))?", first_line)
    if not named:
        sys.exit(f"{sys.argv[0]}: {BINARY} does not tell its version")
    version, commit = named.groups("HEAD")
    committed = 0 if commit == "unknown" else int(run("git", "log", "-1", "--format=%ct", commit))
    with tempfile.TemporaryDirectory() as folder:
        # The build id also covers the debug information, which gcc does not write the same in every build.
        run("strip", "--remove-section=.note.gnu.build-id", "-o", f"{folder}/panterad", BINARY)
        program = read(f"{folder}/panterad")
    files = libraries()
    licence, debian_files = "Apache-2.0", [*files.values(), "/usr/share/ca-certificates"]
    if build.startswith("libs3: included"):
        licence = "Apache-2.0 AND GPL-3.0-only"
        debian_files.append(LIBS3_HEADER)
    return Contents(version, commit, licence, committed, program, files, owners(debian_files))


class Tar:
    """A tar file whose bytes depend only on what is added."""

    def __init__(self, modified: int) -> None:
        self.bytes, self.modified = io.BytesIO(), modified
        self.folders: set[str] = set()
        self.tar = tarfile.TarFile(fileobj=self.bytes, mode="w", format=tarfile.GNU_FORMAT)

    def entry(self, path: str, kind: bytes, mode: int) -> tarfile.TarInfo:
        parent = os.path.dirname(path)
        if parent and parent not in self.folders:
            self.folder(parent)
        entry = tarfile.TarInfo(path)
        entry.type, entry.mode, entry.mtime = kind, mode, self.modified
        return entry

    def folder(self, path: str, mode: int = 0o755, user: int = 0, group: int = 0) -> None:
        self.folders.add(path)
        entry = self.entry(path, tarfile.DIRTYPE, mode)
        entry.uid, entry.gid = user, group
        self.tar.addfile(entry)

    def file(self, path: str, content: bytes, mode: int = 0o644) -> None:
        entry = self.entry(path, tarfile.REGTYPE, mode)
        entry.size = len(content)
        self.tar.addfile(entry, io.BytesIO(content))

    def link(self, path: str, target: str) -> None:
        entry = self.entry(path, tarfile.SYMTYPE, 0o777)
        entry.linkname = target
        self.tar.addfile(entry)

    def close(self) -> bytes:
        self.tar.close()
        return self.bytes.getvalue()
