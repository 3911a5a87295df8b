# SPDX-License-Identifier: Apache-2.0
"""Clients that reset their connection in the middle of an upload, in every format: the node must neither
use memory of an upload that has ended nor leak it. Only a sanitizer sees that, so the node is the
debug build. PANTERA_TEST_RESET_SECONDS (10) is how long it runs; the seed is printed, and
PANTERA_SEED repeats one."""
import base64
import concurrent.futures
import hashlib
import json
import os
import random
import socket
import struct
import time

import pytest

import drivers
from oci import OCI_MANIFEST, push_blob, manifest, sha
from pydist import sdist
from cargo_kit import crate, frames
from deb_kit import small_deb
from go_kit import module_zip
from helm_kit import chart, form, prov
from npm_kit import document, tgz
from tools import sanitized_binary

FORMATS = {kind.name: kind for kind in drivers.FORMATS}
IMPORTED = ("file", "go", "helm", "maven", "npm", "pypi")
CONNECTIONS = 4
OPEN = {}  # connection → its last upload of an image's layer
NOISE = random.Random(0).randbytes(1_500_000)  # more than a stage keeps waiting: bodies pause


def noise(rng):
    """Text that does not compress, so that a body comes in many pieces."""
    return base64.b64encode(NOISE[:rng.choice((100, 100, 20_000, len(NOISE)))]).decode()


def cargo(_, rng, n):
    data = crate("lib", f"1.0.{n}", {"src/lib.rs": noise(rng)})
    return [("PUT", "/cargo/api/v1/crates/new", frames("lib", f"1.0.{n}", data, description=noise(rng)), {})]


def deb(_, rng, n):
    data, name = NOISE[:rng.randrange(1, len(NOISE))], f"lib_1.{n}.tar.gz"
    dsc = f"Source: lib\nVersion: 1.{n}\nChecksums-Sha256:\n {sha(data)[7:]} {len(data)} {name}\n"
    return [("PUT", "/debs/main", small_deb("lib", f"1.{n}", noise(rng)), {}),
            ("PUT", f"/debs/{name}", data, {}),
            ("PUT", "/debs/lib.dsc", dsc.encode(), {}),
            ("PUT", "/debs/Contents-amd64", noise(rng).encode(), {})]


def docker(admin, rng, n):
    blob = NOISE[:rng.randrange(1, len(NOISE))]
    name = f"/v2/docker/image{n % 3}"
    if left := OPEN.pop(n % CONNECTIONS, None):
        admin.repo("DELETE", left)  # a user may have a limited number of open uploads
    session = admin.repo("POST", f"{name}/blobs/uploads/").headers["Location"]
    session = OPEN[n % CONNECTIONS] = "/v2/" + session.split("/v2/", 1)[1]
    config = dict(push_blob(admin, f"docker/image{n % 3}", b"{}"), mediaType="application/json")
    image = manifest(config, [], annotations={"n": f"{n} {noise(rng)}"})
    return [("POST", f"{name}/blobs/uploads/?digest={sha(blob)}", blob, {}),
            ("PATCH", session, blob, {}),
            ("PUT", f"{session}?digest={sha(blob)}", blob, {}),
            ("PUT", f"{name}/manifests/tag{n}", image, {"Content-Type": OCI_MANIFEST})]


def file(_, rng, n):
    return [("PUT", f"/file/folder/{n % 5}", NOISE[:rng.randrange(len(NOISE))], {})]


def go(_, rng, n):
    version = f"v1.0.{n}"
    data = module_zip("example.com/lib", version, {"go.mod": "module example.com/lib\n", "x": noise(rng)})
    at = f"/go/example.com/lib/@v/{version}"
    return [("PUT", at + ".zip", data, {}),
            ("PUT", at + ".mod", b"module example.com/lib\n", {}),
            ("PUT", at + ".info", json.dumps({"Version": version}).encode(), {})]


def helm(_, rng, n):
    data = chart("lib", f"1.0.{n}", files={"notes": noise(rng)})
    both, headers = form({"chart": data, "prov": prov("lib", f"1.0.{n}", data)})
    return [("POST", "/helm/api/charts", data, {}),
            ("POST", "/helm/api/charts", both, headers),
            ("PUT", f"/helm/lib-1.0.{n}.tgz", data, {})]


def maven(_, rng, n):
    at, data = f"/maven/org/lib/1.{n}", NOISE[:rng.randrange(len(NOISE))]
    plugins = (f"<metadata><plugins><plugin><name>p{n}</name><prefix>p{n}</prefix>"
               f"<artifactId>p{n}</artifactId></plugin></plugins></metadata>")
    return [("PUT", f"{at}/lib-1.{n}.jar", data, {}),
            ("PUT", f"{at}/lib-1.{n}.jar.sha1", hashlib.sha1(data).hexdigest().encode(), {}),
            ("PUT", "/maven/org/maven-metadata.xml", plugins.encode(), {})]


def npm(_, rng, n):
    data = tgz("lib", f"1.0.{n}") + b"\0" * rng.choice((0, 0, 0, len(NOISE)))
    body = json.dumps(document("lib", f"1.0.{n}", data)).encode()
    return [("PUT", "/npm/lib", body, {"Content-Type": "application/json"}),
            ("PUT", f"/npm/lib/-/lib-1.0.{n}.tgz", data, {})]


def pypi(admin, rng, n):
    path = sdist(admin.node.dir, "lib", f"1.{n}")
    with open(path, "rb") as f:
        data = f.read()
    fields = {":action": "file_upload", "name": "lib", "version": f"1.{n}", "filetype": "sdist",
              "description": noise(rng)}
    body, headers = form({**{k: v.encode() for k, v in fields.items()}, "content": data})
    body = body.replace(b'name="content"; filename="x"',
                        b'name="content"; filename="%s"' % os.path.basename(path).encode())
    return [("POST", "/pypi/", body, headers)]


def uploads(kind, admin, rng, n):
    """Formats that have no function above send what their driver sends."""
    own = globals().get(kind)
    return own(admin, rng, n) if own else FORMATS[kind].requests(
        admin, f"{kind}s", FORMATS[kind].packages[0], f"1.0.{n}", noise(rng))


def imported(requests, kind, n):
    """The same bytes by /.import/."""
    paths = {"helm": f"lib-1.0.{n}.tgz", "pypi": f"lib-1.{n}.tar.gz", "npm": f"lib/-/lib-1.0.{n}.tgz"}
    data = requests[-1 if kind == "npm" else 0]
    path = paths.get(kind) or data[1].split("/", 2)[2]
    return ("PUT", f"/.import/{kind}/{path}", data[2],
            {"X-Pantera-Repo-Type": kind, "X-Pantera-Idempotency-Key": f"{kind} {n}"})


def chunked(rng, body):
    """As many pieces as a connection handles in one or two turns of the loop (RUN_BUDGET in src/http/conn.h),
    or a few less: the end of the body is then read, but not told yet, when the reset is noticed."""
    count = min(len(body), 32 * rng.randrange(1, 3) - rng.randrange(6))
    cuts = [len(body) * i // count for i in range(count + 1)]
    pieces = [body[a:b] for a, b in zip(cuts, cuts[1:])]
    return b"".join(b"%x\r\n%s\r\n" % (len(p), p) for p in pieces) + b"0\r\n\r\n"


def cut(admin, rng, request):
    """Sends a part of a request, or all of it, and resets the connection a moment later."""
    method, path, body, headers = request
    headers = {"Host": "localhost", "Authorization": admin.authorization, **headers}
    if 0 < len(body) < 50_000 and rng.random() < 0.7:
        headers["Transfer-Encoding"] = "chunked"
        body = chunked(rng, body)
    else:
        headers["Content-Length"] = len(body)
        end = len(body) if rng.random() < 0.5 else rng.randrange(len(body) + 1)
        body = body[:end]
    head = "".join(f"{k}: {v}\r\n" for k, v in headers.items())
    with socket.create_connection(("127.0.0.1", admin.node.port), 10) as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        try:
            s.sendall(f"{method} {path} HTTP/1.1\r\n{head}\r\n".encode() + body)
        except OSError:
            pass  # it has refused the rest
        time.sleep(rng.choice((0.0005, 0.001, 0.001, 0.02)) * rng.random())


@pytest.mark.long
def test_reset_connections(make_node):
    node = make_node({"http_server": {"request_timeout": "20s"}}, start=False)
    node.program = sanitized_binary()
    node.start()
    token = node.admin().must("POST", "/auth/token/generate", {"label": "reset"})["token"]
    admin = node.client(token=token)  # the token of a sign-in expires after an hour
    for kind in FORMATS:
        name = kind if kind in globals() and kind != "deb" else f"{kind}s"  # "deb" is reserved
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})
    seed = int(os.environ.get("PANTERA_SEED") or random.randrange(1 << 32))
    end = time.monotonic() + float(os.environ.get("PANTERA_TEST_RESET_SECONDS", "10"))
    print(f"PANTERA_SEED={seed}", flush=True)

    def run(worker):
        rng, n, count = random.Random(seed + worker), worker, 0
        while (time.monotonic() < end or count * CONNECTIONS <= 50) and node.alive():
            kind = rng.choice(list(FORMATS))
            requests = uploads(kind, admin, rng, n)
            admin.close()  # the node could close an idle connection just when it is used again
            if kind in IMPORTED:
                requests.append(imported(requests, kind, n))
            for request in requests * 4:
                cut(admin, rng, request)
                count += 1
            n += CONNECTIONS
        return count

    with concurrent.futures.ThreadPoolExecutor(CONNECTIONS) as pool:
        count = sum(pool.map(run, range(CONNECTIONS)))
    assert node.alive(), node.tail(60)
    for kind in FORMATS:  # and every format still takes uploads; they wait for those without a client
        method, path, body, headers = uploads(kind, admin, random.Random(seed), 10**6)[0]
        r = admin.repo(method, path, body, headers)
        assert r.status < 300 or r.status == 413, (kind, r)  # the text may be longer than a format allows
    assert node.stop() == 0, node.tail(60)
    with open(node.log_path, "rb") as f:
        log = f.read()
    for word in (b"AddressSanitizer", b"runtime error", b"LeakSanitizer", b"check failed"):
        assert word not in log, node.tail(60)
    assert count > 50
    print(f"{count} uploads")
