# SPDX-License-Identifier: Apache-2.0
"""Readers of events, webhooks and the audit log after a restore."""
from backup_site import BackupSite
from event_stream import Listener
from pantera import wait_until
from replicas import change_replica
from webhook_receiver import Receiver

LOOPBACK = {"http_client": {"allow_upstreams": ["127.0.0.1/32"]}}


def events_after(site, last_id):
    headers = {"Last-Event-ID": str(last_id)}
    return site.admin.request(site.node.api_port, "GET", "/api/v1/events", headers=headers).json()["items"]


def summary(events):
    return [event["data"].get("path", event["type"]) for event in events]


def test_readers_miss_nothing_after_each_restore_of_a_backup(make_node, tmp_path):
    site = first = BackupSite(make_node(LOOPBACK), tmp_path / "backups")
    with Receiver() as receiver:
        first.admin.must("PUT", "/webhooks/ci", {"url": receiver.url})
        first.admin.put("/files/kept", b"kept")
        kept_id = events_after(first, 0)[-1]["id"]
        first.back_up()
        for name in ("second", "third"):
            for number in range(10):
                site.admin.put(f"/files/undone/{number}", b"undone")
            last_id = events_after(site, 0)[-1]["id"]
            site = BackupSite(make_node(LOOPBACK), tmp_path / "backups")
            site.restore(first)
            listener = Listener([site.node], site.admin.authorization, last_id=str(last_id))
            site.admin.put(f"/files/{name}", b"new")

            events = events_after(site, last_id)
            assert summary(events) == ["cluster_restored", name]
            assert kept_id <= events[0]["data"]["last_kept_id"] < last_id < events[0]["id"] < 2 ** 53
            wait_until("the stream", listener.paths)
            assert listener.events == events
            site.cli()("backup", "take-over")
            receiver.wait(name)
            assert events[0] in receiver.taken

    assert summary(events_after(site, kept_id - 1)) == ["kept", "cluster_restored", "third"]
    assert events_after(site, 2 ** 53) == events
    assert events_after(site, events[-1]["id"] + 5) == []  # as from a node that is a moment ahead

    page = site.admin.must("GET", "/audit?size=100")
    assert page["total"] == len(page["items"])
    assert site.admin.must("GET", "/audit/verify")["ok"]
    change_replica(site.node, f"DELETE FROM audit WHERE seq = {events[0]['data']['last_kept_id']}")
    assert site.admin.must("GET", "/audit/verify")["first_bad"]["seq"] == events[0]["id"]
