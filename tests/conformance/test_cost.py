# SPDX-License-Identifier: Apache-2.0
"""Foreign bytes cannot stop a node: in every format, reading an upload or an upstream's index costs time and
memory in proportion to its size, and beyond a limit only that request fails (docs/guide/limits.md).

Every test has a new node, because the peak memory of a process never falls. The node may grow by 1 GiB, and
ends if it needs more. Times are processor times of the node and its sandbox, so a busy machine changes them
little."""
import functools
import re
import resource
import time
from pathlib import Path
from typing import NamedTuple

import pytest

import drivers
from cost_inputs import ODD_INDEXES, ODD_UPLOADS
from format_examples.cargo import cargo_upload
from format_examples.conda import conda_upload
from format_examples.cost import MIB
from pantera import ROOT, Response, binary
from upstream import Upstream

FORMATS = re.findall(r"^FORMAT\((\w+)\)", Path(ROOT, "src/formats/formats.def").read_text("utf-8"), re.M)
USUAL = 1000  # dependencies, files or versions
HELPER_MIB = 6  # of a helper that has done nothing
INPUTS = {kind.name: kind.examples.cost for kind in drivers.FORMATS}
every_format = pytest.mark.parametrize("name", FORMATS)


@functools.cache
def overhead():
    """A program with a sanitizer needs about ten times as much time and memory."""
    program = Path(binary()).read_bytes()
    return 10 if b"__asan_init" in program or b"__tsan_init" in program else 1


class Cost(NamedTuple):
    response: Response
    seconds: float
    mebibytes: float  # by which the peak memory of the server or a helper has grown since the meter began


class Meter:
    """Sends requests to a node with the repository "r", and measures the node."""

    def __init__(self, node, repository):
        self.node, self.pid, self.admin = node, node.process.pid, node.admin()
        self.admin.timeout = 120
        self.admin.close()
        self.configure(repository)
        self.before = self.status("VmHWM")
        self.factor = overhead()
        most = int(self.status("VmSize") + 1024 * self.factor) * MIB
        resource.prlimit(self.pid, resource.RLIMIT_AS, (most, most))

    def configure(self, repository):
        self.admin.must("PUT", "/repositories/r", {"repo": {"storage": "default", **repository}})

    def status(self, key):
        """In MiB."""
        lines = Path(f"/proc/{self.pid}/status").read_text("utf-8")
        return int(re.search(rf"{key}:\s*(\d+)", lines)[1]) / 1024

    def seconds(self):
        server = time.clock_gettime(~self.pid << 3 | 2)  # the id that clock_getcpuclockid(3) gives
        return server + self.node.sandbox_seconds()

    def measure(self, send):
        before = self.seconds()
        response = send()
        seconds = self.seconds() - before
        assert self.admin.repo("GET", "/.ready").status == 200
        grown = max(self.status("VmHWM") - self.before, self.node.sandbox_peak() / MIB - HELPER_MIB)
        return Cost(response, seconds / self.factor, grown / self.factor)

    def send(self, *request):
        return self.measure(lambda: self.admin.repo(*request))


@pytest.fixture
def hosted(make_node):
    return lambda name: Meter(make_node(), {"type": name, **INPUTS[name].hosted})


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.close()


@pytest.fixture
def proxy(make_node, upstream):
    def make(name, **keys):
        node = make_node({"http_client": {"allow_upstreams": ["127.0.0.1/32"]}})
        return Meter(node, {"type": f"{name}-proxy", "remotes": [{"url": upstream.url}],
                            "cache": {"metadata": {"ttl": "0s"}}, **(keys or INPUTS[name].proxy)})
    return make


def read_index(meter, upstream, files, path):
    upstream.files = files
    cost = meter.send("GET", path)
    assert upstream.count(list(files)[-1]), f"the proxy has not read the index: {cost} {upstream.log}"
    return cost


def assert_linear(usual, tenfold):
    """Quadratic growth would be a hundredfold. The constants cover the noise in measuring `usual`."""
    assert usual.response.status < 300 and tenfold.response.status < 300, (usual, tenfold)
    assert tenfold.mebibytes <= 15 * usual.mebibytes + 16, (usual, tenfold)
    assert tenfold.seconds <= 20 * usual.seconds + 0.3, (usual, tenfold)


def assert_modest(cost, statuses):
    """Within a second and 100 MiB. A refusal for the budget first spends it, which may take longer."""
    assert cost.response.status in statuses, cost
    spent = b"the limit for an input of this size" in cost.response.body
    assert cost.seconds < (4 if spent else 1) and cost.mebibytes < (200 if spent else 100), cost


def test_every_format_has_inputs():
    assert sorted(INPUTS) == sorted(FORMATS)


@pytest.mark.costly
@every_format
def test_an_upload_costs_in_proportion(hosted, name):
    meter, inputs = hosted(name), INPUTS[name]
    assert meter.send(*inputs.upload("1.0.0", 1)).response.status < 300  # makes keys and loads libraries
    assert_linear(meter.send(*inputs.upload("1.0.1", USUAL)), meter.send(*inputs.upload("1.0.2", 10 * USUAL)))


@pytest.mark.costly
@every_format
def test_an_index_costs_in_proportion(proxy, upstream, name):
    meter, costs = proxy(name), []
    for count in (1, USUAL, 10 * USUAL):
        assert meter.admin.api("DELETE", "/repositories/r/cache").status < 300
        costs.append(read_index(meter, upstream, *INPUTS[name].index(count)))
    assert_linear(*costs[1:])
    assert len({cost.response.body for cost in costs}) > 1, "the answer does not follow the index"


@pytest.mark.costly
@every_format
def test_an_upload_beyond_the_limit_is_refused(hosted, name):
    cost = hosted(name).send(*INPUTS[name].too_large())
    assert_modest(cost, [400, 413])
    assert re.search(rb"(?i)large|exceed|longer|more than|at most|can have", cost.response.body), cost


@pytest.mark.costly
@pytest.mark.parametrize("name", [name for name, inputs in INPUTS.items() if inputs.index_limit])
def test_an_index_beyond_the_limit_is_a_bad_gateway(proxy, upstream, name):
    files, path = INPUTS[name].index(1)
    limit = INPUTS[name].index_limit * MIB

    def answer(handler):
        handler.send_response(200)
        handler.send_header("Content-Length", str(limit + 1))
        handler.end_headers()
        for _ in range(limit // MIB):
            handler.wfile.write(b" " * MIB)
        handler.wfile.write(b" ")

    upstream.faults[list(files)[-1]] = answer
    cost = read_index(proxy(name), upstream, files, path)
    assert_modest(cost, [502])
    assert str(limit).encode() in cost.response.body, cost


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name, inputs in INPUTS.items() if inputs.dense])
def test_a_dense_index_spends_its_budget(proxy, upstream, name):
    files, path = INPUTS[name].index(1)
    files[list(files)[-1]] = INPUTS[name].dense()
    cost = read_index(proxy(name), upstream, files, path)
    assert_modest(cost, [502])
    assert b"the limit for an input of this size" in cost.response.body, cost


@pytest.mark.parametrize("case", ODD_UPLOADS)
@pytest.mark.long
def test_an_odd_upload_costs_little(hosted, case):
    name, upload, statuses = ODD_UPLOADS[case]
    assert_modest(hosted(name).send(*upload()), statuses)


@pytest.mark.parametrize("case", ODD_INDEXES)
@pytest.mark.long
def test_an_odd_index_costs_little(proxy, upstream, case):
    name, index, statuses = ODD_INDEXES[case]
    files, path = index()
    keys = {"cooldown": {"enabled": False}} if "shards" in path else {}  # conda reads none under a cooldown
    assert_modest(read_index(proxy(name, **keys), upstream, files, path), statuses)


@pytest.mark.long
def test_dense_records_of_conda_do_not_add_up(hosted):
    """Each record needs 20 MiB while it is parsed, and the shard of the package has all of them."""
    meter = hosted("conda")
    for version in range(10):
        cost = meter.send(*conda_upload(str(version), x=[{}] * 80000))
        assert cost.response.status == 201, cost
    assert cost.mebibytes < 300, cost  # each thread of the pool may keep the memory of one record


def test_the_page_of_a_package_with_a_long_name_among_its_dependencies(hosted):
    meter, name = hosted("cargo"), "a" + "_" * 100000
    assert meter.send(*cargo_upload("1.0.0", f'[dependencies]\n{name} = "1"\n')).response.status == 200
    cost = meter.measure(lambda: meter.admin.api("GET", "/repositories/r/packages/lib?version=1.0.0"))
    assert_modest(cost, [200])
    assert len(cost.response.json()["versions"][0]["dependencies"][0]["name"]) == len(name)
