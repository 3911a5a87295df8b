# SPDX-License-Identifier: Apache-2.0
"""Starts backups and other jobs, and writes files beside them."""
import os
import threading

from pantera import Client, Patient, scale, wait_until

JOB_SECONDS = scale(3600, 120)
ENDED = ("done", "failed", "canceled")


class Load:
    """Writes files to all nodes in turn until it is stopped, and keeps what was acknowledged."""

    def __init__(self, cluster, threads=2):
        self.nodes, self.acknowledged, self.running = cluster.nodes, {}, True
        self.token = cluster.leader().admin(timeout=20).authorization
        self.threads = [threading.Thread(target=self.run, args=(n,)) for n in range(threads)]
        for thread in self.threads:
            thread.start()

    def run(self, number):
        clients = [Patient(node, timeout=20) for node in self.nodes]
        for client in clients:
            client.authorization = self.token
        count = 0
        while self.running:
            count += 1
            path, data = f"/files/load/{number}/{count}", os.urandom(200 + count % 5000)
            try:
                r = clients[count % len(clients)].repo("PUT", path, data)
            except OSError:
                continue
            if r.status in (200, 201):
                self.acknowledged[path] = data

    def stop(self):
        self.running = False
        for thread in self.threads:
            thread.join()
        return self.acknowledged


def put_storage(admin, name, config):
    admin.must("PUT", f"/storages/{name}", config)


def folder_storage(admin, tmp_path, name="backups"):
    path = tmp_path / name
    put_storage(admin, name, {"type": "fs", "path": str(path), "shared": True})
    return path


def wait_job(nodes, number, authorization, seconds=JOB_SECONDS):
    """The job's row when it has ended, by whichever node answers."""
    def ask():
        for node in nodes:
            if node.alive():
                client = Client(node, timeout=5)
                client.authorization = authorization
                r = client.api("GET", f"/jobs/{number}")
                if r.status == 200:
                    return r.json() if r.json()["state"] in ENDED else None
        return None
    return wait_until(f"the end of job {number}", ask, seconds, 0.1)


def start_retention(admin):
    """The ID of a new retention job. The leader can start the daily one at any time, so this waits for it."""
    def start():
        response = admin.api("POST", "/retention")
        if response.status == 409 and b"not finished yet" in response.body:
            return None
        assert response.status == 202, response
        return response.json()["id"]
    return wait_until("the end of the daily retention job", start, JOB_SECONDS)


def run_retention(admin, nodes, state="done"):
    """The job's row. Afterwards the daily job is not due for a day, so it cannot get in a test's way."""
    row = wait_job(nodes, start_retention(admin), admin.authorization)
    assert row["state"] == state, row
    return row


def back_up(admin, nodes, storage="backups", state="done", **options):
    job = admin.must("POST", "/backups", {"storage": storage, **options}, status=(202,))
    row = wait_job(nodes, job["id"], admin.authorization)
    assert row["state"] == state, row
    return row


def objects(cluster):
    found = os.walk(f"{cluster.blobs}/blobs")
    return {os.path.join(folder, name) for folder, _, names in found for name in names}


def check(admin, nodes, **options):
    job = admin.must("POST", "/check", options, status=(202,))
    row = wait_job(nodes, job["id"], admin.authorization)
    assert row["state"] == ("failed" if row["progress"].get("lost") else "done"), row
    return row["progress"]


def keys(node):
    with open(os.path.join(node.data, "cluster.key"), encoding="ascii") as f:
        return [line.split()[0] for line in f]
