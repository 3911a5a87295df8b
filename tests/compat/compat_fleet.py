# SPDX-License-Identifier: Apache-2.0
"""What came with 0.6.0 for operators: agents, threat campaigns, rate limits and token tracing."""
import pathlib
from urllib.parse import quote

from compat_dialects import PANGUARD
from fleet import Agent, inventory, workload
from oci import push_image, sha
from pantera import wait_until

IMAGE = "registry.example/running/web"
KEEP_ONE = "/repositories/running/retention?rules=" + quote('[{"keep_versions": 1}]')
POLICY = {"name": "strict", "rules": [{"type": "alert_threshold", "config": {"minSeverity": "high"}}]}


def fill(site):
    fill_agent(site)
    fill_token(site)
    labels = {"campaign": "worm", "country": "DE", "mitreIds": ["T1195.002"]}
    admin = site.admin
    admin.must("POST", f"{PANGUARD}/threats", {"value": "pkg:npm/wriggler", "risk": 60, **labels})
    admin.must("POST", f"{PANGUARD}/iocs", {"value": "192.0.2.1", "campaign": "worm"})
    admin.must("POST", "/blocks", {"package": "npm:crawler", "reason": "malware", "campaign": "worm"})
    admin.must("PUT", "/settings/rate_limit", {"per_account": 100000})
    admin.must("PUT", "/rate-limits/ann", {"requests_per_minute": 6000})


def fill_agent(site):
    """The agent has moved from image 1 to image 2, so a rollback may need the first."""
    admin = site.admin
    site.put_repository("running", "docker")
    admin.must("POST", f"{PANGUARD}/policy", POLICY)
    admin.must("PUT", "/service-accounts/agents", {"roles": ["agent"]})
    token = admin.must("POST", "/service-accounts/agents/tokens", {})["token"]
    agent = Agent(site.client(token=token), "prod", tags=["eu"])
    for tag in ("1", "2"):
        digest = sha(push_image(admin, "running/web", tag, tag.encode()))
        workloads = [workload("web", f"{IMAGE}:{tag}", digest), workload("db", "postgres", running=False)]
        agent.report(*workloads)
    agent.heartbeat()
    agent.send_events({"type": "scan", "severity": "low", "details": "a port scan"})
    site.kept["agent"] = {"id": agent.id, "token": token, "inventory": inventory(workloads)}
    pathlib.Path(site.node.dir, "containers.txt").write_text("postgres:17\n")


def fill_token(site):
    token = site.admin.must("POST", "/auth/token/generate", {"label": "leaked"})
    site.kept["traced token"] = token["id"]
    site.put_repository("traced", "file")
    client = site.client(token=token["token"])
    client.put("/traced/a.txt", b"a")
    client.get("/traced/a.txt")
    downloads = f"/tokens/{token['id']}/downloads"
    wait_until("the token's download", lambda: site.unrecorded().must("GET", downloads)["items"], pause=0.2)


def kept_for_rollbacks(site):
    return [item for item in site.unrecorded().must("GET", KEEP_ONE)["kept"] if "rollback" in item["reason"]]


def look(site):
    agent, token = site.kept["agent"]["id"], site.kept["traced token"]
    (campaign,) = [found["id"] for found in site.admin.must("GET", f"{PANGUARD}/campaigns")["data"]
                   if found["name"] == "worm"]
    seen = {"blocked addresses": site.admin.api("GET", f"{PANGUARD}/feeds/ip-blocklist").body,
            "kept for a rollback": wait_until("the retention preview", lambda: kept_for_rollbacks(site))}
    return seen | site.pages([
        "/agents/prod", "/agents/prod/workloads", "/repositories/running/workloads?package=web",
        f"{PANGUARD}/agents/{agent}", f"{PANGUARD}/policy/active", f"{PANGUARD}/policy/agent/{agent}",
        f"{PANGUARD}/campaigns/{campaign}", f"{PANGUARD}/query/geo", f"{PANGUARD}/query/mitre-heatmap",
        "/rate-limits", "/settings/rate_limit",
        f"/tokens/{token}", f"/tokens/{token}/downloads", f"/audit?token_id={token}"])


def tour(site):
    admin = site.admin
    for prefix in ("", PANGUARD):
        admin.must("DELETE", f"{prefix}/agents/{Agent(admin, 'brief').id}")
    admin.must("PUT", "/rate-limits/keeper", {"requests_per_minute": 0})
    admin.must("DELETE", "/rate-limits/keeper")
    admin.must("POST", "/storages/second/allow-deletions")
    wait_until("the request counts", lambda: site.unrecorded().must("GET", "/busiest-accounts")["items"])
    site.pages(["/agents", "/busiest-accounts"])
    site.pages(f"{PANGUARD}/{path}" for path in ("agents", "overview", "threats/summary", "campaigns/stats",
                                                 "query/timeseries", "query/trends"))
