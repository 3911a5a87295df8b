# SPDX-License-Identifier: Apache-2.0
"""Foreign bytes are read by helper processes that can do nothing else, and whose end fails one request.
tests/conformance/test_sandbox_formats.py repeats the faults in every format on three nodes."""
import json
import os
import re
import signal
from pathlib import Path

import pytest

from helm_kit import chart
from pantera import Node, binary, figure_of, process_file, process_stat, wait_until
from proxies import put_proxy
from upstream import Upstream

SECRET = "a-secret-of-the-environment"
FAULTS = {"PANTERA_FAULTS": "sandbox.inspect=EIO:1+,sandbox.compose=EIO:1+", "SOME_PASSWORD": SECRET}
STARTED, JOBS = "pantera_sandbox_started_total", "pantera_sandbox_jobs_total"


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    config = {"http_client": {"allow_upstreams": ["127.0.0.1/32"]}}
    node = Node(str(tmp_path_factory.mktemp("sandbox")), config=config, env=FAULTS)
    node.start()
    assert not node.descendants(), "the first job starts the sandbox"
    yield node.admin()
    assert node.stop() == 0


def publish(admin, repo, version="1.0.0"):
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "helm", "storage": "default"}})
    return admin.repo("POST", f"/{repo}/api/charts", chart("lib", version))


def is_sanitized():
    """Such a build reports a signal itself, and its filter refuses a call instead of ending the helper."""
    return re.search(rb"__[at]san_init", Path(binary()).read_bytes())


def have_ended(processes):
    return all(process_stat(pid)[0] in ("Z", "0") for pid in processes)


def failures(admin, repo):
    """The reasons in the log."""
    lines = [json.loads(line) for line in admin.node.log().splitlines() if b"helper process failed" in line]
    assert all(line["file"] for line in lines)
    return [line["reason"] for line in lines if line["repository"] == repo]


@pytest.mark.parametrize("fault, status, reason", [
    ("segfault", 400, "crash"), ("abort", 400, "crash"), ("loop", 413, "time"), ("allocate", 413, "memory"),
    ("open", 400, "system_call"), ("socket", 400, "system_call"), ("exec", 400, "system_call"),
    ("garble", 400, "result")])
def test_a_helper_that_misbehaves_fails_one_upload(admin, fault, status, reason):
    repo = f"charts-{fault}"
    reason = "crash" if reason == "system_call" and is_sanitized() else reason
    refused = publish(admin, repo)
    assert refused.status == status and b"cannot be read" in refused.body, refused
    assert admin.repo("GET", f"/{repo}/charts/lib-1.0.0.tgz").status == 404

    assert publish(admin, repo).status == status
    assert failures(admin, repo) == [reason], "the repeated request must not reach a helper"
    assert figure_of(admin, f'pantera_sandbox_failures_total{{reason="{reason}"') >= 2
    assert publish(admin, "good").status == 201


@pytest.mark.parametrize(("fault", "call"), [("open", "openat"), ("socket", "socket"), ("exec", "execve")])
def test_the_log_names_a_forbidden_call(admin, fault, call):
    assert publish(admin, f"named-{fault}").status == 400
    lines = [line for line in admin.node.log().splitlines() if f"named-{fault}".encode() in line]
    named = [line for line in lines if f"forbidden system call {call} (".encode() in line]
    assert len(named) == (0 if is_sanitized() else 1), lines


def test_a_helper_survives_the_calls_that_libraries_only_try(admin):
    jobs = figure_of(admin, JOBS)
    assert publish(admin, "charts-probe").status == 201
    assert figure_of(admin, JOBS) > jobs


def test_no_other_member_stands_in_while_the_node_cannot_read_an_index(make_node):
    admin, upstream = make_node(env={"PANTERA_FAULTS": "sandbox.compose=EIO:1+"}).admin(), Upstream()
    members, index = ["first-starve", "second"], b"entries: {lib: [{version: 1.0.0, urls: [lib.tgz]}]}"
    try:
        for member in members:
            upstream.add(f"{member}/index.yaml", index)
            upstream.add(f"{member}/lib.tgz", chart("lib", "1.0.0", f"description: {member}\n"))
            put_proxy(admin, member, f"{upstream.url}/{member}", type="helm-proxy")
        admin.must("PUT", "/repositories/all", {"repo": {"type": "helm-group", "members": members}})
        admin.get("/second/charts/lib-1.0.0.tgz")
        admin.get("/all/charts/lib-1.0.0.tgz", 503)
    finally:
        upstream.close()


def test_an_index_that_ends_its_helper_is_a_bad_gateway(admin):
    upstream = Upstream()
    version = {"name": "lib", "version": "1.0.0", "dist": {"tarball": f"{upstream.url}/lib/-/lib-1.0.0.tgz"}}
    upstream.files = {"lib": json.dumps({"name": "lib", "versions": {"1.0.0": version}}).encode()}
    try:
        for repo, status in (("npm-segfault", 502), ("npm", 200)):
            config = {"type": "npm-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
            admin.must("PUT", f"/repositories/{repo}", {"repo": config})
            assert admin.repo("GET", f"/{repo}/lib").status == status
    finally:
        upstream.close()
    assert failures(admin, "npm-segfault") == ["crash"]


def test_a_helper_serves_one_repository(admin):
    """The node also reads each new package in the background, which can need another helper."""
    for repo in ("one", "two"):
        started = figure_of(admin, STARTED)
        assert publish(admin, repo).status == 201
        assert figure_of(admin, STARTED) > started, "the idle helper of another repository was used"
        for major in range(2, 12):
            assert publish(admin, repo, f"{major}.0.0").status == 201
        assert figure_of(admin, STARTED) <= started + 5, "the repository's own helper was not used again"


@pytest.mark.parametrize("victims", [slice(1, None), slice(0, 1)], ids=["helpers", "starter"])
def test_killed_idle_processes_fail_no_request(admin, victims):
    assert publish(admin, "good").status == 201
    processes = admin.node.descendants()
    for pid in processes[victims]:
        os.kill(pid, signal.SIGKILL)
    wait_until("the helpers have ended", lambda: have_ended(processes[1:]))
    assert publish(admin, "good").status == 201


def memory_of(pid):
    """Everything that the process can write."""
    pieces = []
    with open(f"/proc/{pid}/mem", "rb", buffering=0) as memory:
        for start, end in re.findall(r"^(\w+)-(\w+) rw", process_file(pid, "maps"), re.M):
            if int(end, 16) - int(start, 16) <= 64 << 20:  # larger ones are the shadows of sanitizers
                pieces.append(os.pread(memory.fileno(), int(end, 16) - int(start, 16), int(start, 16)))
    return b"".join(pieces)


def test_a_helper_is_confined_and_has_no_secret(admin):
    assert publish(admin, "good").status == 201
    starter, *helpers = admin.node.descendants()
    assert helpers and figure_of(admin, "pantera_sandbox_filtered") == 1
    for pid in helpers:
        assert re.search(r"NoNewPrivs:\s1\nSeccomp:\s2", process_file(pid, "status"))
    try:
        server = memory_of(admin.node.process.pid)
    except PermissionError:
        pytest.skip("reading the memory of a node needs CAP_SYS_PTRACE")
    text = re.search(r"[0-9a-f]{64}", Path(admin.node.data, "cluster.key").read_text("ascii"))[0]
    assert bytes.fromhex(text) in server and SECRET.encode() in server
    for pid in (starter, *helpers):
        memory = memory_of(pid)
        assert not [s for s in (bytes.fromhex(text), text.encode(), SECRET.encode()) if s in memory]
    for pid in helpers:
        # It keeps the standard descriptors, and one from which it reads its own memory use.
        wait_until("the job's files are closed", lambda p=pid: len(os.listdir(f"/proc/{p}/fd")) == 4)


def test_the_sandbox_ends_with_a_killed_node(make_node):
    node = make_node()
    assert publish(node.admin(), "good").status == 201
    processes = node.descendants()
    assert len(processes) == 2
    node.kill()
    wait_until("their end", lambda: have_ended(processes))


def test_an_idle_helper_makes_room_at_the_limit_of_processes(make_node):
    node = make_node(env={"PANTERA_FAULTS": "sandbox.fork=EAGAIN:2"})
    admin = node.admin()
    assert publish(admin, "one").status == 201
    idle = node.descendants()[1:]
    assert publish(admin, "two").status == 201
    assert idle and have_ended(idle) and not node.errors()


def test_the_helper_of_a_large_upload_ends_at_once(make_node):
    admin = make_node().admin()
    admin.must("PUT", "/repositories/big", {"repo": {"type": "helm", "storage": "default"}})
    assert admin.repo("POST", "/big/api/charts", os.urandom(5 << 20)).status == 400
    assert (figure_of(admin, STARTED), figure_of(admin, "pantera_sandbox_helpers")) == (1, 0)


@pytest.mark.long
def test_an_idle_node_has_no_sandbox(make_node):
    node = make_node()
    assert publish(node.admin(), "good").status == 201
    wait_until("the sandbox has ended", lambda: not node.descendants(), seconds=60, pause=1)
    assert publish(node.admin(), "good", "2.0.0").status == 201
