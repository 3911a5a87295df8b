# SPDX-License-Identifier: Apache-2.0
"""Packages and indexes of the format apk, and a reader that checks them as apk-v2(5) describes.

Neither Debian nor conda-forge has apk, so the reader stands in for it. openssl verifies the signatures."""

import base64
import gzip
import hashlib
import io
import subprocess
import tarfile
import zlib

INDEX = "APKINDEX.tar.gz"
HASHES = {"RSA": "sha1", "RSA256": "sha256", "RSA512": "sha512"}


def members(files, checksums=False):
    """A tar without its end. Like abuild, it has an extended header before each file."""
    out = b""
    for name, data in files.items():
        member = tarfile.TarInfo(name)
        member.size, member.pax_headers = len(data), {"ctime": "0"}
        if checksums:
            member.pax_headers["APK-TOOLS.checksum.SHA1"] = hashlib.sha1(data).hexdigest()
        out += member.tobuf(tarfile.PAX_FORMAT) + data + bytes(-len(data) % 512)
    return out


def stream(data, level=6):
    return gzip.compress(data, level, mtime=0)


def package(name, version, content="x", arch="x86_64", more="", before=b""):
    """`more`: further lines of .PKGINFO. `before`: the streams with signatures."""
    content = content if isinstance(content, bytes) else content.encode()
    data = stream(members({f"{name}.txt": content}, checksums=True) + bytes(1024))
    info = f"pkgname = {name}\npkgver = {version}\narch = {arch}\nsize = {len(content)}\n"
    info += f"datahash = {hashlib.sha256(data).hexdigest()}\n"
    more = more if isinstance(more, bytes) else more.encode()
    return before + stream(members({".PKGINFO": info.encode() + more})) + data


def streams(data):
    while data:
        reader = zlib.decompressobj(31)
        reader.decompress(data)
        assert reader.eof
        yield data[: len(data) - len(reader.unused_data)]
        data = reader.unused_data


def checksum(data):
    *_, control, _ = streams(data)
    return "Q1" + base64.b64encode(hashlib.sha1(control).digest()).decode()


def entry(name, version, data, arch="x86_64", more=""):
    return f"C:{checksum(data)}\nP:{name}\nV:{version}\nA:{arch}\nS:{len(data)}\nI:1\n{more}\n"


def index_of(text, level=6):
    """Without a signature. Some tools put the description last."""
    text = text if isinstance(text, bytes) else text.encode()
    return stream(members({"APKINDEX": text, "DESCRIPTION": b"P:not an entry\n\n"}) + bytes(1024), level)


def files_in(data):
    with tarfile.open(fileobj=io.BytesIO(gzip.decompress(data))) as tar:
        assert all(member.type == tarfile.REGTYPE for member in tar)
        return {member.name: tar.extractfile(member).read() for member in tar}


def entries(index):
    *blocks, rest = files_in(index)["APKINDEX"].decode().split("\n\n")
    assert rest == ""
    return [dict(line.split(":", 1) for line in block.split("\n")) for block in blocks]


def openssl(*arguments, data=b""):
    command = ["openssl", *map(str, arguments)]
    return subprocess.run(command, input=data, capture_output=True, check=True).stdout


class Signer:
    """The key of an upstream."""

    def __init__(self, path):
        self.path = path
        openssl("genrsa", "-out", path, "2048")
        self.public = openssl("rsa", "-in", path, "-pubout").decode()

    def signature(self, data, algorithm="RSA"):
        value = openssl("dgst", f"-{HASHES[algorithm]}", "-sign", self.path, data=data)
        return members({f".SIGN.{algorithm}.vendor.rsa.pub": value})

    def signed(self, data, algorithm="RSA"):
        return stream(self.signature(data, algorithm)) + data


class Reader:
    """Trusts only the key of the repository `signer`, under the name that the setup gives it."""

    def __init__(self, client, folder, signer):
        self.client, self.folder, self.key_name = client, folder, f"pantera-{signer}.rsa.pub"
        (folder / "key.pem").write_bytes(client.get(f"/{signer}/key.rsa.pub").body)

    def update(self, url, arch="x86_64"):
        index = self.client.get(f"/{url}/{arch}/{INDEX}").body
        _, signed = streams(index)
        files = files_in(index)
        assert list(files) == [f".SIGN.RSA256.{self.key_name}", "APKINDEX"]
        (self.folder / "signature").write_bytes(files[f".SIGN.RSA256.{self.key_name}"])
        options = "-verify", self.folder / "key.pem", "-signature", self.folder / "signature"
        openssl("dgst", "-sha256", *options, data=signed)
        return entries(index)

    def fetch(self, url, arch="x86_64"):
        """Downloads all that is listed. Returns the contents by NAME-VERSION."""
        found = {}
        for fields in self.update(url, arch):
            stem = f"{fields['P']}-{fields['V']}"
            data = self.client.get(f"/{url}/{fields['A']}/{stem}.apk").body
            assert (checksum(data), str(len(data))) == (fields["C"], fields["S"]), stem
            found[stem] = files_in(data)[f"{fields['P']}.txt"].decode()
        return found
