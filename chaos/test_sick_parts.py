# SPDX-License-Identifier: Apache-2.0
"""One node of three stays up, but its disk or its path to the bucket is sick. Clients go through HAProxy.

Invariants: the cluster routes around the node and keeps serving, the node returns when it has recovered, and
no acknowledged upload is lost. `scripts/bench sickness` measures how long that takes."""
import itertools
import json

import pytest

from pantera import PASSWORD, USER, Client, wait_until
from replicas import check_replicas
from sick_cluster import ROWS, SickCluster, Uploads

DEFAULT_ROW = ("leader", "stalled_device")
IN_A_ROW = 15


def is_out_of_rotation(node):
    try:
        return Client(node, timeout=2).repo("GET", "/.ready").status == 503
    except TimeoutError:
        return True


def wait_for_steady_uploads(uploads):
    first = len(uploads.all)

    def are_steady():
        statuses = "".join("+" if upload.status == 201 else "-" for upload in uploads.all[first:])
        return "+" * IN_A_ROW in statuses

    wait_until(f"{IN_A_ROW} uploads in a row", are_steady, 45, 0.2)


def serves_every_request(client):
    sign_in = json.dumps({"name": USER, "pass": PASSWORD})
    return all(client.send("GET", "/files/first") == (200, b"first")
               and client.send("POST", "/api/v1/auth/token", sign_in)[0] == 200 for _ in range(3))


@pytest.mark.parametrize(("role", "sickness"), [
    pytest.param(*row, marks=[] if row == DEFAULT_ROW else pytest.mark.long) for row in ROWS])
def test_the_cluster_routes_around_a_sick_node(request, tmp_path, role, sickness):
    with SickCluster(tmp_path, role) as site:
        request.node.pantera_nodes = site.cluster.nodes
        with Uploads(site.client) as uploads:
            wait_for_steady_uploads(uploads)
            with site.sick_with(sickness):
                wait_until("another leader", lambda: site.leader_id() not in (0, site.patient.id), 45, 0.2)
                wait_until("the sick node leaves", lambda: is_out_of_rotation(site.patient), 45, 0.2)
                wait_for_steady_uploads(uploads)
                wait_until("reads and sign-ins", lambda: serves_every_request(site.client), 15, 0.2)
            site.patient.wait_ready(60)

        readers = itertools.cycle([site.admin.at(node) for node in site.cluster.nodes])
        for upload in uploads.acknowledged():
            assert next(readers).get(upload.path).body == upload.content, upload.path
        check_replicas(site.cluster)
