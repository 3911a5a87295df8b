# SPDX-License-Identifier: Apache-2.0
"""`pantera lock check` and `pantera lock allow`."""

import datetime
import hashlib
import threading

from command_line import FAILED, NOT_FOUND, OK, UNAVAILABLE, USAGE, Cli, admin_cli
from download_record import affected, downloads
from format_bench import WEEK, Bench
from lock_files import (
    REJECTED,
    allow,
    check,
    npm_lock,
    offer_npm,
    offer_pypi,
    run_with,
    sbom,
    sha256_of,
    uv_lock,
)
from pantera import wait_until

OLD_WHEEL, LATE_WHEEL = "lib-1.0-cp314-none-any.whl", "lib-1.0-cp315-none-any.whl"


def week_after(released):
    return datetime.datetime.fromisoformat(released) + datetime.timedelta(days=7)


def passes_at(run):
    return datetime.datetime.fromisoformat(run.result["passes_at"])


def proxy_with_cooldown(bench, kind="npm"):
    return bench.repository(f"{kind}-proxy", remotes=[{"url": bench.up.url}], cooldown=WEEK)


def test_it_lists_all_rejections_and_when_they_end(bench):
    proxy, hosted = proxy_with_cooldown(bench), bench.repository("npm")
    group = bench.repository("npm-group", members=[hosted, proxy])
    offer_npm(bench.up, "old", {"1.0.0": 30, "1.1.0": 0})
    offer_npm(bench.up, "new", {"1.0.0": 5})
    newest = offer_npm(bench.up, "newest", {"2.0.0": 1})["2.0.0"]
    lock = npm_lock({"old": "1.0.0", "new": "1.0.0", "newest": "2.0.0"})

    run = check(bench.cli, lock, group)
    assert (run.code, run.result["passed"]) == (REJECTED, 1)
    assert run.causes("rejected") == {"new@1.0.0": "cooldown", "newest@2.0.0": "cooldown"}
    assert passes_at(run) == week_after(newest)
    shown = run_with(bench.cli, lock, "lock", "check", "--repo", group)
    assert f"The check will pass at {run.result['passes_at']}." in shown.out and "lock allow" in shown.err
    assert not bench.asked(".tgz")

    bench.block(format="npm", package="old", versions="1.0.0")
    run = check(bench.cli, lock, group)
    assert run.causes("rejected")["old@1.0.0"] == "block" and run.result["passes_at"] is None
    assert "steals tokens" in run.out


def test_it_leaves_no_trace_of_a_download(bench):
    proxy = proxy_with_cooldown(bench)
    offer_npm(bench.up, "traced", {"1.0.0": 30, "1.1.0": 30, "1.2.0": 30, "2.0.0": 1})
    bench.admin.get(f"/{proxy}/traced/-/traced-1.0.0.tgz")
    for version in "1.0.0", "1.1.0", "2.0.0":
        check(bench.cli, npm_lock({"traced": version}), proxy)
    bench.admin.get(f"/{proxy}/traced/-/traced-1.2.0.tgz")
    rows = downloads(bench.admin, "npm:traced", 2)
    assert {(row["version"], row["count"]) for row in rows} == {("1.0.0", 1), ("1.2.0", 1)}
    assert len(affected(bench.admin, "npm:traced")["stored"]["items"]) == 2
    assert bench.admin.must("GET", "/cooldown/blocked?search=traced")["total"] == 0


def test_what_was_not_checked_has_not_passed(bench):
    proxy = proxy_with_cooldown(bench)
    for name in "lib", "corp":
        offer_npm(bench.up, name, {"1.0.0": 30})
    own = {"own": {"link": True, "resolved": "packages/own"}}
    upstream = {"lib": {"version": "1.0.0", "resolved": f"{bench.up.url}/lib/-/lib-1.0.0.tgz"}}
    run = check(bench.cli, npm_lock({}, own | upstream), proxy)
    assert (run.code, run.result["passed"], run.causes("unchecked")) == (OK, 1, {"own@": "local"})

    for cause, entry in {
        "git": {"version": "1.0.0", "resolved": "git+https://git.example/corp.git#0a1b"},
        "url": {"version": "1.0.0", "resolved": "https://npm.example/lib/-/lib-1.0.0.tgz"},
        "registry": {"version": "1.0.0", "resolved": "https://me:secret@npm.example/corp/-/corp-1.0.0.tgz"},
        "unknown": {"version": "9.0.0"},
    }.items():
        lock = npm_lock({}, {"corp": entry})
        run = check(bench.cli, lock, proxy)
        assert (run.code, run.result["passed"], [*run.causes("unchecked").values()]) == (FAILED, 0, [cause])
        assert "secret" not in run.out
        accepted = check(bench.cli, lock, proxy, "--accept", cause)
        assert (accepted.code, accepted.result) == (OK, run.result)
    assert check(bench.cli, lock, proxy, "--accept", "unavailable").code == USAGE


def test_a_block_applies_whatever_the_host(bench):
    bench.block(format="npm", package="evil", versions="1.0.0")
    entry = {"version": "1.0.0", "resolved": "https://npm.example/evil/-/evil-1.0.0.tgz"}
    run = check(bench.cli, npm_lock({}, {"evil": entry}), proxy_with_cooldown(bench), "--accept", "registry")
    assert (run.code, run.causes("rejected")) == (REJECTED, {"evil@1.0.0": "block"})


def test_another_repository_has_its_own_policy(bench):
    proxy, other = proxy_with_cooldown(bench), proxy_with_cooldown(bench)
    offer_npm(bench.up, "lib", {"1.0.0": 30})
    entry = {"version": "1.0.0", "resolved": f"http://{bench.host}/{other}/lib/-/lib-1.0.0.tgz"}
    lock, env = npm_lock({}, {"lib": entry}), {"PANTERA_REPO_URL": f"http://{bench.host}"}
    assert check(bench.cli, lock, other, env=env).code == OK
    assert check(bench.cli, lock, proxy, env=env).causes("unchecked") == {"lib@1.0.0": "registry"}


def test_a_mirror_replaces_the_public_registry(bench):
    offer_npm(bench.up, "lib", {"1.0.0": 1})
    entry = {"version": "1.0.0", "resolved": "https://registry.yarnpkg.com/lib/-/lib-1.0.0.tgz"}
    run = check(bench.cli, npm_lock({}, {"lib": entry}), proxy_with_cooldown(bench))
    assert run.causes("rejected") == {"lib@1.0.0": "cooldown"}


def test_an_upstream_that_is_down(bench):
    proxy = proxy_with_cooldown(bench)
    bench.up.close()
    run = check(bench.cli, npm_lock({"lib": "1.0.0"}), proxy, "--accept", "unknown")
    assert (run.code, run.causes("unchecked")) == (UNAVAILABLE, {"lib@1.0.0": "unavailable"})


def test_python_has_a_date_and_a_digest_for_each_file(bench):
    proxy = proxy_with_cooldown(bench, "pypi")
    uploads = offer_pypi(bench.up, "lib", {OLD_WHEEL: 300, LATE_WHEEL: 1})
    both = uv_lock("lib", "1.0", [LATE_WHEEL, OLD_WHEEL])
    assert check(bench.cli, uv_lock("lib", "1.0", [OLD_WHEEL]), proxy).code == OK
    for lock in both, sbom("pkg:pypi/lib@1.0"):
        run = check(bench.cli, lock, proxy)
        assert run.causes("rejected") == {"lib@1.0": "cooldown"}
        assert passes_at(run) == week_after(uploads[LATE_WHEEL])
    assert check(bench.cli, sbom("pkg:pypi/lib@2.0"), proxy).causes("unchecked") == {"lib@2.0": "unknown"}

    for file in OLD_WHEEL, LATE_WHEEL:
        bench.block(digest=f"sha256:{sha256_of(file)}")
        run = allow(bench.cli, both, proxy)
        assert (run.causes("rejected"), run.result["allowed"]) == ({"lib@1.0": "block"}, [])
        bench.unblock()
    assert allow(bench.cli, both, proxy).code == OK


def test_a_digest_that_only_a_download_would_show(bench):
    proxy = proxy_with_cooldown(bench)
    offer_npm(bench.up, "lib", {"1.0.0": 30})
    lock = npm_lock({"lib": "1.0.0"})
    bench.block(digest=f"sha256:{sha256_of('another file')}")
    run = check(bench.cli, lock, proxy)
    assert (run.code, run.result["passed"], run.causes("unchecked")) == (OK, 0, {"lib@1.0.0": "digest"})

    content = bench.admin.get(f"/{proxy}/lib/-/lib-1.0.0.tgz").body
    wait_until("the copy", lambda: check(bench.cli, lock, proxy).result["passed"] == 1)
    bench.block(digest=f"sha256:{hashlib.sha256(content).hexdigest()}")
    assert check(bench.cli, lock, proxy).causes("rejected") == {"lib@1.0.0": "block"}


def test_a_blocked_upstream(bench):
    proxy = proxy_with_cooldown(bench)
    offer_npm(bench.up, "lib", {"1.0.0": 30})
    bench.block(upstream=f"{bench.up.url}/lib/-/")
    assert check(bench.cli, npm_lock({"lib": "1.0.0"}), proxy).causes("rejected") == {"lib@1.0.0": "block"}


def test_read_is_enough_to_check_but_not_to_allow(bench, tmp_path):
    proxy, closed = proxy_with_cooldown(bench), proxy_with_cooldown(bench)
    group = bench.repository("npm-group", members=[proxy])
    offer_npm(bench.up, "lib", {"1.0.0": 1})
    token = bench.cli("token", "create", "pull requests", "--repo", f"{group}=read").strip()
    cli, env, lock = Cli(tmp_path, bench.cli.url), {"PANTERA_TOKEN": token}, npm_lock({"lib": "1.0.0"})
    run = check(cli, lock, group, env=env)
    assert run.causes("rejected") == {"lib@1.0.0": "cooldown"} and proxy not in run.out
    hidden, missing = (check(cli, lock, repo, env=env) for repo in (closed, "missing"))
    assert (
        hidden.code,
        hidden.out,
        hidden.err.replace(closed, "missing"),
    ) == missing and missing.code == NOT_FOUND
    assert allow(cli, lock, group, env=env).code != OK
    assert check(cli, lock, group, env=env).code == REJECTED


def test_allowing_names_exact_versions_and_overrides_no_block(bench):
    proxy = proxy_with_cooldown(bench)
    group = bench.repository("npm-group", members=[proxy])
    for name in "tool", "tool-win32", "bad":
        offer_npm(bench.up, name, {"1.0.0": 1, "1.0.1": 1})
    bench.block(format="npm", package="bad", versions="1.0.0")
    optional = {"tool-win32": {"version": "1.0.0", "optional": True, "os": ["win32"]}}
    run = allow(bench.cli, npm_lock({"tool": "1.0.0", "bad": "1.0.0"}, optional), group, "--expires", "1d")
    assert (run.code, run.result["passed"], run.causes("rejected")) == (REJECTED, 2, {"bad@1.0.0": "block"})
    assert [item["package"] for item in run.result["allowed"]] == ["tool", "tool-win32"]
    bench.admin.get(f"/{group}/tool-win32/-/tool-win32-1.0.0.tgz")
    bench.admin.get(f"/{group}/tool/-/tool-1.0.1.tgz", 403)
    made = bench.admin.must("GET", f"/exceptions?search={proxy}")["items"]
    assert len(made) == 2 and all(
        e["expires"] and (e["reason"], e["created_by"]) == ("urgent", "admin") for e in made
    )

    versions = [
        {"format": "npm", "package": package, "version": version}
        for package, version in (("bad", "1.0.0"), ("tool", "*"), ("tool", ">=1"), ("t*", "1.0.1"))
    ]
    answer = bench.admin.must(
        "POST", "/locks/allow", {"repositories": [group], "versions": versions, "reason": "r"}
    )
    assert [item["allowed"] for item in answer["items"]] == [False] * 4
    bench.admin.get(f"/{group}/bad/-/bad-1.0.0.tgz", 403)


def test_indexes_are_fetched_together_and_the_client_can_leave(bench):
    proxy = proxy_with_cooldown(bench)
    versions = {f"slow{i}": "1.0.0" for i in range(8)}
    for name in versions:
        offer_npm(bench.up, name, {"1.0.0": 30})
    bench.up.gate = threading.Event()
    with open(f"{bench.cli.folder}/slow.json", "w", encoding="utf-8") as file:
        file.write(npm_lock(versions))
    with bench.cli.start("lock", "check", "slow.json", "--repo", proxy) as process:
        wait_until("all requests", lambda: len(bench.asked("slow")) == len(versions))
        process.kill()
    bench.admin.must("GET", f"/repositories/{proxy}")
    bench.up.gate.set()
    assert check(bench.cli, npm_lock(versions), proxy).result["passed"] == len(versions)


def test_three_nodes(make_cluster):
    nodes = make_cluster().nodes
    bench = Bench(nodes[0], nodes[0].admin())
    try:
        proxy = proxy_with_cooldown(bench)
        ages = {f"1.0.{i}": 1 for i in range(150)}
        offer_npm(bench.up, "lib", ages)
        lock = npm_lock({}, {f"alias{version}": {"name": "lib", "version": version} for version in ages})
        clis = [admin_cli(node) for node in nodes]
        assert [len(check(cli, lock, proxy).result["rejected"]) for cli in clis] == [len(ages)] * 3
        assert len(allow(clis[1], lock, proxy).result["allowed"]) == len(ages)
        assert [check(cli, lock, proxy).result["passed"] for cli in clis] == [len(ages)] * 3
    finally:
        bench.close()
