# SPDX-License-Identifier: Apache-2.0
"""Agents that speak the protocol of `pantera agent`, with the workloads that a test gives them."""
import hashlib
import json

from panguard import ask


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
