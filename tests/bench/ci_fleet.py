# SPDX-License-Identifier: Apache-2.0
"""What the download history costs three nodes when every CI job is a new downloader."""
import concurrent.futures
import json
import os
import random
import subprocess
import time

from download_record import BEHIND_INGRESS, affected, stored_number
from load import DIR, option, say, used
from npm_kit import api_token
from origin import origin
from pantera import Client, Cluster, wait_until

JOBS, PROJECTS, JARS, DEPENDENCIES = int(option("jobs", 400)), 20, 4000, 1000
DEFAULT_MAX_ROWS, IDLE_SECONDS = 5_000_000, 10
PATH = "/all/org/example/a%d/1.0/a%d-1.0.jar"
# One job of each project runs at a time. wrk discards the first request that it builds.
SCRIPT = """jobs, sent, received = %s, -2, 0
at_once, length = %d, #jobs[1][3]
function request()
  sent = sent + 1
  local n = math.min(math.max(sent, 0), #jobs * length - 1)
  local job = jobs[math.floor(n / (at_once * length)) * at_once + n %% at_once + 1]
  local jar = job[3][math.floor(n / at_once) %% length + 1]
  local headers = {Authorization = "Bearer " .. job[1], ["X-Forwarded-For"] = job[2]}
  return wrk.format("GET", string.format("%s", jar, jar), headers)
end
function response(status)
  received = received + 1
  if status ~= 200 then os.exit(2) elseif received == #jobs * length then os.exit(0) end
end"""


def dependencies(project):
    """Every project needs jar 0."""
    jars = random.Random(project).sample(range(1, JARS), DEPENDENCIES)
    jars[DEPENDENCIES // 2] = 0
    return jars


def download(nodes, jobs):
    """Each node gets its share of each job. A job is (token, address, project)."""
    clients = []
    for n, node in enumerate(nodes):
        shares = [(token, address, dependencies(project)[n::len(nodes)]) for token, address, project in jobs]
        with open(os.path.join(node.dir, "fleet.lua"), "w", encoding="ascii") as f:
            f.write(SCRIPT % (json.dumps(shares).translate(str.maketrans("[]", "{}")), PROJECTS, PATH))
        clients.append(["wrk", "-t1", f"-c{32 // len(nodes)}", "-d600s", "-s", f.name,
                        f"http://127.0.0.1:{node.port}"])
    with concurrent.futures.ThreadPoolExecutor() as pool:
        assert not any(b"Requests/sec" in out for out in pool.map(subprocess.check_output, clients))
    time.sleep(3)


class MeasuredCluster:
    """Three nodes whose proxy has cached every jar, and what downloads cost them."""

    def __init__(self, cluster, upstream_url):
        self.nodes = [cluster.leader(), *cluster.others(cluster.leader())]
        self.admin = self.nodes[0].admin()
        proxy = {"type": "maven-proxy", "storage": "default", "remotes": [{"url": upstream_url}],
                 "cooldown": {"duration": "7d"}}
        self.admin.must("PUT", "/repositories/public", {"repo": proxy})
        self.admin.must("PUT", "/repositories/all", {"repo": {"type": "maven-group", "members": ["public"]}})
        before = self.cpu_ms()
        time.sleep(IDLE_SECONDS)
        self.idle_ms_per_s = (self.cpu_ms() - before) / IDLE_SECONDS
        self.token = api_token(self.admin, "shared")
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            list(pool.map(lambda n: Client(self.nodes[1], token=self.token).get(PATH % (n, n)), range(JARS)))

    def cpu_ms(self):
        return used(node.process.pid for node in self.nodes)["cpu_ms"]

    def wait_for_merges(self):
        query = "SELECT count(*) FROM download_batch WHERE downloader_id > 1"
        wait_until("the merges", lambda: not stored_number(self.nodes[2], query), 600, 2)

    def totals(self):
        follower = self.nodes[2]
        access_log_bytes = os.path.getsize(os.path.join(follower.dir, "log"))
        kept = "SELECT sum(pgsize) FROM dbstat WHERE name GLOB 'download[e_]*' AND name NOT GLOB '*batch*'"
        rows = ("SELECT value - (SELECT total(1 + length(versions) / 50) FROM download_batch) FROM counter "
                "WHERE name = 'download_record_rows'")
        return {"cpu_ms": self.cpu_ms() - self.idle_ms_per_s * time.monotonic(),
                "written": used([follower.process.pid])["written_kb"] * 1000 - access_log_bytes,
                "kept": stored_number(follower, kept), "rows": stored_number(follower, rows),
                "found": affected(self.admin, "maven:org.example:a0@1.0")["downloads"]["total"]}

    def cost(self, nodes, jobs):
        before = self.totals()
        download(nodes, jobs)
        self.wait_for_merges()
        return {name: value - before[name] for name, value in self.totals().items()}

    def compare(self, nodes, jobs):
        """Runs the same jobs with one token from one address first."""
        alike = [(self.token, "127.0.0.1", project) for _, _, project in jobs]
        download(nodes, alike[:PROJECTS])
        base, cost = self.cost(nodes, alike), self.cost(nodes, jobs)
        result = {"jobs": JOBS, "found": cost["found"],
                  "cpu_ratio": round(cost["cpu_ms"] / base["cpu_ms"], 2),
                  "written_kib_per_job": round(cost["written"] / JOBS / 1024),
                  "kept_bytes_per_job": round(cost["kept"] / JOBS),
                  "jobs_within_max_rows": round(DEFAULT_MAX_ROWS / cost["rows"] * JOBS)}
        say(json.dumps(result))
        return result


def measure(site):
    own, shared = [api_token(site.admin, f"job-{n}") for n in range(JOBS)], [site.token] * JOBS
    one_node = site.nodes[1:2]
    rows = {"a token for each job": (one_node, own, PROJECTS),
            "one token, many addresses": (one_node, shared, PROJECTS),
            "spread over three nodes": (site.nodes, own, PROJECTS),
            "no two jobs alike": (one_node, own, JOBS)}
    return {name: site.compare(nodes, [(token, f"10.{row}.{n // 256}.{n % 256}", n % projects)
                                       for n, token in enumerate(tokens)])
            for row, (name, (nodes, tokens, projects)) in enumerate(rows.items())}


def fleet():
    cluster = Cluster(os.path.join(DIR, "fleet"), config=BEHIND_INGRESS)
    try:
        with origin() as port:
            return {"fleet": measure(MeasuredCluster(cluster.start(), f"http://127.0.0.1:{port}/maven"))}
    finally:
        cluster.stop()
