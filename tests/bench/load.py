# SPDX-License-Identifier: Apache-2.0
"""What the parts of scripts/bench share: the load generator, taking turns, medians."""
import os
import re
import subprocess
import sys
import time

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path[:0] = [os.path.join(ROOT, "tests/support"), os.path.join(ROOT, "tests/support/formats")]


def option(name, default=None):
    """The value of the last --NAME=VALUE on the command line."""
    values = [a.partition("=")[2] for a in sys.argv[1:] if a.startswith(f"--{name}=")]
    return values[-1] if values else default


QUICK = "--quick" in sys.argv
SECONDS = int(option("seconds", 2 if QUICK else 5))
RUNS = int(option("runs", 1 if QUICK else 3))
DIR = option("folder") or os.path.join(ROOT, f"build/bench/run-{os.getpid()}")

LUA = """
local n = 0
local addresses = { %(addresses)s }
local count = 0
function setup(thread)
  count = count + 1
  thread:set("id", count)
  if #addresses > 1 then
    thread.addr = wrk.lookup("127.0.0.1", addresses[(count - 1) %% #addresses + 1])[1]
  end
end
function request()
  n = n + 1
  %(request)s
end
"""


def say(text):
    print(text, file=sys.stderr, flush=True)


def wanted(name):
    """False if --only leaves out this benchmark, or all whose names begin with `name`."""
    only = option("only")
    return not only or any(o == name or (name.endswith("_") and o.startswith(name)) for o in only.split(","))


def wrk(port, connections, path="/", script=None, headers=(), threads=1, scheme="http", seconds=SECONDS,
        any_status=False):
    """Requests a second, p50 and p99 in ms; anything but 2xx is an error, unless `any_status` is set."""
    command = ["wrk", f"-t{threads}", f"-c{connections}", f"-d{seconds}s", "--latency", "--timeout", "10s"]
    for h in headers:
        command += ["-H", h]
    if script:
        name = os.path.join(DIR, "request.lua")
        with open(name, "w", encoding="ascii") as f:
            f.write(script)
        command += ["-s", name]
    out = subprocess.run(command + [f"{scheme}://127.0.0.1:{port}{path}"], check=True,
                         capture_output=True).stdout.decode()
    if "Socket errors" in out or ("Non-2xx" in out and not any_status):
        raise SystemExit(f"scripts/bench: {out}")

    def ms(before):
        value, unit = re.search(rf"^\s+{before}\s+([\d.]+)(us|ms|s)", out, re.M).groups()
        return float(value) * {"us": 0.001, "ms": 1, "s": 1000}[unit]

    return {"per_s": float(re.search(r"Requests/sec:\s+([\d.]+)", out).group(1)),
            "requests": int(re.search(r"(\d+) requests in", out).group(1)),
            "p50_ms": ms("50%"), "p99_ms": ms("99%"), "max_ms": ms(r"Latency +\S+ +\S+")}


def used(pids):
    """Processor time of these processes, and the bytes that they have caused to be written to disks."""
    cpu_ms = written = 0
    for pid in pids:
        with open(f"/proc/{pid}/stat", encoding="ascii") as f:
            user, system = f.read().rpartition(")")[2].split()[11:13]
            cpu_ms += (int(user) + int(system)) * 1000 / os.sysconf("SC_CLK_TCK")
        with open(f"/proc/{pid}/io", encoding="ascii") as f:
            written += int(re.search(r"^write_bytes: (\d+)", f.read(), re.M).group(1))
    return {"cpu_ms": cpu_ms, "written_kb": written / 1000}


def resident_mib(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as f:
        return int(re.search(r"VmRSS:\s+(\d+)", f.read())[1]) // 1024


def with_cost(pids, run):
    """The result of run(), and what each of its requests has cost these processes."""
    before = used(pids)
    result = run()
    time.sleep(0.3)  # work that the servers do after their last answer counts too
    return {**result, **{k: (v - before[k]) / result["requests"] for k, v in used(pids).items()}}


def bearer(client):
    token = client.must("POST", "/auth/token/generate", {"label": "bench", "expiry_days": 1})["token"]
    return f"Authorization: Bearer {token}"


def percentiles(waits_ms):
    ordered = sorted(waits_ms)
    return {"p50_ms": ordered[len(ordered) // 2], "p99_ms": ordered[len(ordered) * 99 // 100]}


def median(runs):
    best = sorted(runs, key=lambda r: r["per_s"])[len(runs) // 2]
    return {k: round(v, 3) for k, v in best.items()}


def alternate(rivals):
    """{name: function}: all of them in turn, RUNS times; the medians."""
    results = {name: [] for name in rivals}
    for _ in range(RUNS):
        for name, run in rivals.items():
            results[name].append(run())
    return {name: median(runs) for name, runs in results.items()}


def beside(rival, ours, theirs):
    """Both in turn. The machine's speed drifts, so the ratio is the median of the pairs' ratios."""
    pairs = [(ours(), theirs()) for _ in range(RUNS)]
    r = {"pantera": median([a for a, _ in pairs]), rival: median([b for _, b in pairs])}
    ratios = [round(a["per_s"] / b["per_s"], 3) for a, b in pairs]
    return {**r, "ratio": sorted(ratios)[len(ratios) // 2], "ratios": ratios}
