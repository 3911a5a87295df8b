# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format pakx."""
import gzip
import io
import tarfile

SKILL = {"SKILL.md": "---\nname: pdf\nversion: 1.0.0\ndescription: Reads PDFs\n---\n"}


def bundle(files, links=()):
    """What `pakx pack` makes: the same bytes each time."""
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, text in files.items():
            info = tarfile.TarInfo(path)
            info.size = len(text)
            t.addfile(info, io.BytesIO(text.encode()))
        for path in links:
            info = tarfile.TarInfo(path)
            info.type, info.linkname = tarfile.SYMTYPE, "/etc/passwd"
            t.addfile(info)
    return gzip.compress(b.getvalue(), mtime=0)
