# SPDX-License-Identifier: Apache-2.0
"""R packages, the entries of PACKAGES, and R as a client."""

import gzip
import io
import re
import subprocess
import tarfile
import zipfile

BUILT = "Built: R 4.5.1; ; 2026-01-01 00:00:00 UTC; windows\n"
NETRC_OPTIONS = "download.file.method = 'curl', download.file.extra = '-fsL --netrc-optional'"


def sources(name, version, content="x", more=""):
    """The files of a package whose function v() returns its version and `content`."""
    description = (
        f"Package: {name}\nVersion: {version}\nTitle: Pads\nDescription: Pads\n    texts.\nAuthor: Ann\n"
        f"Maintainer: Ann <ann@example.com>\nLicense: MIT\n{more}"
    )
    code = f'v <- function() "{version} {content}"\n'
    return {"DESCRIPTION": description, "NAMESPACE": "export(v)\n", "R/v.R": code}


def tarred(files):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w") as archive:
        for path, text in files.items():
            member, data = tarfile.TarInfo(path), text if isinstance(text, bytes) else text.encode()
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return gzip.compress(out.getvalue(), mtime=0)


def package(name, version, content="x", more=""):
    return tarred({f"{name}/{path}": text for path, text in sources(name, version, content, more).items()})


def windows_binary(name, version, content="x", more=BUILT):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for path, text in sources(name, version, content, more).items():
            archive.writestr(zipfile.ZipInfo(f"{name}/{path}"), text.replace("\n", "\r\n"))
    return out.getvalue()


def entries(body):
    """The fields of each entry of PACKAGES or PACKAGES.gz."""
    text = (gzip.decompress(body) if body.startswith(b"\x1f\x8b") else body).decode()
    records = re.sub(r"\n[ \t]+", " ", text.replace("\r\n", "\n")).split("\n\n")
    return [dict(line.split(": ", 1) for line in record.splitlines()) for record in records if record]


def run_r(home, code, repository="", token=""):
    """Runs R with an own library and without Debian's profile, which names a public mirror. Returns what
    it prints. A warning is an error, because that is how install.packages reports a failure."""
    (home / "library").mkdir(parents=True, exist_ok=True)
    env = {"PATH": "/usr/bin:/bin", "HOME": str(home), "R_LIBS_USER": str(home / "library"), "TZ": "UTC"}
    (home / ".netrc").write_text(f"machine 127.0.0.1 login __token__ password {token}\n" if token else "")
    before = f"options(warn = 2, repos = c(CRAN = '{repository}'), {NETRC_OPTIONS})"
    done = subprocess.run(["Rscript", "--no-site-file", "-e", before, "-e", code], env=env, cwd=home,
                          capture_output=True, text=True, timeout=200, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout
