# SPDX-License-Identifier: Apache-2.0
"""A cluster that loses its leader keeps everything that the leader has acknowledged."""
from concurrent.futures import ThreadPoolExecutor

from drivers import FORMATS
from pantera import Patient, wait_until
from places import Place


def test_every_format_survives_the_loss_of_the_leader(cluster, tmp_path):
    place = Place(cluster.nodes, tmp_path)
    repos, stored = {kind: place.repository(kind) for kind in FORMATS}, {}
    for kind, repo in repos.items():
        assert kind.publish(place.admin, repo, kind.packages[0], "1.0.0").status < 300, kind
        stored[kind] = kind.download(place.admin, repo, kind.packages[0], "1.0.0").body

    leader = cluster.leader()
    leader.kill()
    cluster.leader()
    survivors = [Patient(node, token=place.api_token) for node in cluster.others(leader)]
    for client in survivors:
        client.folder = place.folder  # where the drivers build packages
    for kind, repo in repos.items():
        package = kind.packages[0]
        assert kind.publish(survivors[0], repo, package, "1.1.0").status < 300, kind
        for client in survivors:
            response = kind.download(client, repo, package, "1.0.0")
            assert (response.status, response.body) == (200, stored[kind]), kind
            assert kind.download(client, repo, package, "1.1.0").status == 200, kind


def test_a_leader_acknowledges_nothing_that_only_it_has(cluster):
    """Just after the cut, the leader still has its lease and accepts writes, but it cannot commit them."""
    leader = cluster.leader()
    admin = leader.admin()
    admin.put("/files/before", b"kept")

    cluster.cut(leader)
    with ThreadPoolExecutor() as pool:
        writes = [pool.submit(admin.repo, "PUT", "/files/during", b"lost"),
                  pool.submit(admin.api, "PUT", "/roles/during", {"permissions": {"files": ["read"]}})]
    assert [write.result().status for write in writes] == [503, 503]

    leader.kill()
    for client in map(admin.at, cluster.others(leader)):
        wait_until("the earlier file", lambda c=client: c.repo("GET", "/files/before").body == b"kept")
