# SPDX-License-Identifier: Apache-2.0
"""In a real cgroup, a node does all kinds of large work at once, in every format, and nothing is killed.

Clients repeat a request after a 503, as real ones do. Ordinary work must succeed in the end. Work that is
too expensive for the node must be rejected."""

import gzip
import json
import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest

import drivers
from cgroups import MemoryGroup
from format_examples.cost import MIB, empty_objects
from format_examples.helm import helm_upload
from format_examples.npm import npm_upload
from large_indexes import helm_index
from pantera import Patient, figure_of
from sboms import cyclonedx
from upstream import Upstream

JSON = {"Content-Type": "application/json"}
AUDIT = "-/npm/v1/security/advisories/bulk"
DEPENDENCIES, VERSIONS = 10000, 8  # of a hosted package
CLIENTS, ATTEMPTS = 64, 900
DENSE_IN_CI = ("helm", "npm", "pub")  # each takes half of the node for a second


class Workload:
    """Each method prepares one kind of work, and returns its requests as (label, send, good statuses)."""

    def __init__(self, node, mebibytes):
        self.node, self.mebibytes = node, mebibytes
        self.admin, self.upstreams = node.admin(timeout=600), []

    def repository(self, name, **keys):
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"storage": "default", **keys}})

    def proxy(self, name, kind, files, **keys):
        self.upstreams.append(Upstream())
        self.upstreams[-1].files = files
        self.repository(name, type=f"{kind}-proxy", remotes=[{"url": self.upstreams[-1].url}], **keys)
        return self.upstreams[-1]

    def send(self, repo, method, path, body=None, headers=None):
        """The examples of the formats are for the repository "r"."""
        path = f"/{repo}" if path == "/r" else path.replace("/r/", f"/{repo}/", 1)
        return partial(self.admin.repo, method, path, body, headers)

    def call(self, method, path, body):
        return partial(self.admin.request, self.node.api_port, method, f"/api/v1{path}", body, JSON)

    def one_format(self, kind):
        name, inputs = kind.name, kind.examples.cost
        own, public, group = f"{name}-own", f"{name}-public", f"{name}-all"
        files, index = inputs.index(self.mebibytes * 40)
        self.repository(own, type=name, **inputs.hosted)
        self.proxy(public, name, files, **inputs.proxy)
        self.repository(group, type=f"{name}-group", members=[own, public])
        uploads = [self.send(own, *inputs.upload(f"1.0.{n}", DEPENDENCIES)) for n in range(VERSIONS + 2)]
        for upload in uploads[:VERSIONS]:
            assert (response := upload()).status < 300, (name, response)
        work = [(f"{name}: publish", upload, range(200, 300)) for upload in uploads[VERSIONS:]]
        # A group that does not merge takes the package from its hosted member, which lacks that revision.
        sources = (group, public) if kind.merges_members else (public,)
        work += [(f"{name}: index", self.send(repo, "GET", index), [200]) for repo in sources]
        for package in self.admin.must("GET", f"/repositories/{own}/packages")["items"][:1]:
            page = f"/repositories/{own}/packages/{package['name']}"
            versions = self.admin.must("GET", page)["versions"]
            work.append((f"{name}: page", self.call("GET", page, None), [200]))
            for version in versions[1:3]:
                delete = self.call("DELETE", f"{page}?version={version['version']}", None)
                work.append((f"{name}: delete", delete, range(200, 300)))
        if inputs.dense and (name in DENSE_IN_CI or self.mebibytes > 256):
            self.proxy(f"{name}-dense", name, files | {list(files)[-1]: inputs.dense()}, **inputs.proxy)
            work.append((f"{name}: dense index", self.send(f"{name}-dense", "GET", index), [502, 503]))
        return work

    def large_charts(self):
        """The manual promises that 512 MiB is enough for a helm index of 26 MB."""
        self.repository("charts", type="helm")
        self.proxy("vendor", "helm", {"index.yaml": helm_index(self.mebibytes * 50)})
        self.repository("catalog", type="helm-group", members=["charts", "vendor"])
        needs = "dependencies:\n" + "".join(f"- {{name: d{n}, version: 1.0.0}}\n" for n in range(2000))
        uploads = [self.send("charts", *helm_upload(f"2.0.{n}", needs)) for n in range(24)]
        reads = [self.send(repo, "GET", "/r/index.yaml") for repo in ("catalog", "vendor")]
        return [("chart", send, [201]) for send in uploads] + [("charts", send, [200]) for send in reads]

    def long_texts(self):
        self.repository("readmes", type="npm")
        method, _, body, headers = npm_upload("1.0.0")
        document = json.loads(body) | {"readme": "long " * MIB}
        bodies = [json.dumps(document).encode()] * 16
        return [("long text", self.send("readmes", method, "/r/lib", b, headers), [200, 201, 403, 409])
                for b in bodies]

    def audits(self):
        def answer(handler):
            time.sleep(1)
            handler.answer(200, b"{}", JSON)

        self.proxy("audited", "npm", {}).faults[AUDIT] = answer
        plain = json.dumps({f"package-{n}": ["1.0.0"] for n in range(30000)}).encode()
        packed = self.send("audited", "POST", f"/r/{AUDIT}", gzip.compress(plain), JSON)
        return [("audit", self.send("audited", "POST", f"/r/{AUDIT}", plain, JSON), [200]),
                ("packed audit", packed, [200])] * 12

    def scan_reports(self):
        report = cyclonedx(*(f"pkg:npm/package-{n}@1.0.0" for n in range(2000)))
        for component in report["components"]:
            component["description"] = "x" * 10000
        body = json.dumps(report).encode()
        return [("scan", self.call("PUT", f"/scans/sha256:{n:064x}", body), [200]) for n in range(24)]

    def dense_bodies(self):
        body = empty_objects('{"a":', "}", size=MIB // 2)
        return [("dense body", self.call("POST", "/config/plan", body), [400, 413, 503])] * 16

    def large_files(self):
        self.repository("files", type="file")
        data = random.Random(1).randbytes(9 * MIB)
        return [("file", self.send("files", "PUT", f"/r/{n}", data), [201]) for n in range(16)]

    def sign_ins(self):
        def sign_in():
            return Patient(self.node, timeout=600).login().api("GET", "/repositories")

        return [("sign-in", sign_in, [200])] * 8


def outcome(request):
    """None if the request has ended as it should."""
    label, send, good = request
    for _ in range(ATTEMPTS):
        response = send()
        if response.status != 503 or 503 in good:
            break
        if b"free memory" not in response.body or not response.headers["Retry-After"]:
            return label, response
        time.sleep(1)
    return None if response.status in good else (label, response)


def peak_mib(group, ended):
    peak = 0
    while not ended.wait(0.01):
        peak = max(peak, group.unreclaimable_mib())
    return peak


@pytest.mark.long
@pytest.mark.parametrize("mebibytes", [256, 512])
def test_nothing_is_killed(make_node, s3, s3_prefix, mebibytes):
    group, ended = MemoryGroup(mebibytes), threading.Event()
    node = group.start(make_node({"storage": s3.storage(s3_prefix), "memory": "4GiB"}, start=False))
    load = Workload(node, mebibytes)
    try:
        assert figure_of(load.admin, "pantera_memory_limit_bytes") == mebibytes * MIB  # despite the setting
        work = [request for kind in drivers.FORMATS for request in load.one_format(kind)]
        work += load.large_charts() + load.long_texts() + load.audits() + load.scan_reports()
        work += load.dense_bodies() + load.large_files() + load.sign_ins()
        random.Random(mebibytes).shuffle(work)
        with ThreadPoolExecutor(CLIENTS + 1) as clients:
            peak = clients.submit(peak_mib, group, ended)
            try:
                failures = [failure for failure in clients.map(outcome, work) if failure]
            finally:
                ended.set()
                assert group.kills() == 0
        refusals = figure_of(load.admin, "pantera_memory_refusals_total")
        print(f"{len(work)} requests, {refusals:.0f} refusals, at most {peak.result()} MiB")
        assert not failures, "\n".join(map(str, failures))
    finally:
        for upstream in load.upstreams:
            upstream.close()
        node.stop()
        group.remove()
