# SPDX-License-Identifier: Apache-2.0
"""Agents that speak the protocol of `pantera agent`, with the workloads that a test gives them."""
import hashlib
import json

from backups import run_retention
from image_site import ImageSite
from oci import make_group, make_repo
from panguard import ask
from pantera import wait_until


def workload(name, image, digest=None, running=True, namespace="shop", kind="Deployment"):
    entry = {"namespace": namespace, "kind": kind, "name": name, "image": image, "running": running}
    return entry | ({"digest": digest} if digest else {})


def inventory(workloads):
    digest = hashlib.sha256(json.dumps(workloads).encode()).hexdigest()
    return {"hash": digest, "count": len(workloads), "workloads": workloads}


def agent_account(admin, name="agents"):
    """A client with the token of a service account that has the built-in role."""
    admin.must("PUT", f"/service-accounts/{name}", {"roles": ["agent"]})
    return admin.node.client(token=admin.must("POST", f"/service-accounts/{name}/tokens", {})["token"])


def data_of(response, status=200):
    assert response.status == status, response
    return response.json()["data"]


class Agent:
    def __init__(self, client, hostname, **more):
        self.client, self.hostname, self.hash = client, hostname, None
        body = {"hostname": hostname, "os": "linux", "version": "1.0", **more}
        self.id = data_of(ask(client, "POST", "/agents/register", body), 201)["id"]

    def report(self, *workloads):
        body = inventory(list(workloads))
        self.hash = body["hash"]
        return self.client.must("PUT", f"/agents/{self.id}/inventory", body)

    def heartbeat(self, **body):
        body = body or {"inventoryHash": self.hash}
        return data_of(ask(self.client, "POST", f"/agents/{self.id}/heartbeat", body))

    def send_events(self, *events):
        return data_of(ask(self.client, "POST", f"/agents/{self.id}/events", {"events": events}), 201)


def events_of(client, prefix, after=0):
    """(type, data) of the events whose type begins with `prefix`, oldest first."""
    found = []
    while True:
        headers = {"Last-Event-ID": str(after)}
        page = client.request(client.node.api_port, "GET", "/api/v1/events", None, headers).json()
        found += [(event["type"], event["data"]) for event in page["items"]
                  if event["type"].startswith(prefix)]
        if page["last"] == after:
            return found
        after = page["last"]


class FleetSite(ImageSite):
    """One node with the repositories `prod` and `dev`, the group `all` of `prod`, and an agent `eu`."""

    def __init__(self, node):
        super().__init__([node], node.data, "prod", "dev")
        make_group(self.client, "all", ["prod"])
        self.agent = Agent(agent_account(self.client), "eu")
        self.agent.report()

    def wait_read(self, *images):
        """Waits until the leader knows the platforms and configurations of these images."""
        for image in images:
            query = f"SELECT 1 FROM content_image WHERE digest = '{image.digest}'"
            wait_until("the manifest is read", lambda query=query: self.select(query))

    def configure(self, repo, **keys):
        make_repo(self.client, repo, **keys)

    def preview(self, repo="prod", client=None):
        return (client or self.client).must("GET", f"/repositories/{repo}/retention")

    def run_retention(self):
        query = "SELECT 1 FROM counter WHERE name = 'settled_ms'"
        wait_until("the cluster's time", lambda: self.select(query))
        return run_retention(self.client, self.nodes)["progress"]

    def tags(self, name):
        return sorted(self.client.repo("GET", f"/v2/{name}/tags/list").json()["tags"])

    def reader(self):
        """Someone who may read and delete images, but not see the fleet."""
        self.client.put_role("cleaners", {"*": ["read", "delete"], "api_repository_permissions": ["delete"]})
        self.client.put_user("cleaner", roles=["cleaners"])
        return self.client.login("cleaner")
