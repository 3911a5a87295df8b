# SPDX-License-Identifier: Apache-2.0
"""Listens to a node's stream of events."""
import contextlib
import http.client
import json
import threading

from pantera import wait_until

STREAM = {"Accept": "text/event-stream"}


class Listener(threading.Thread):
    """A browser's EventSource: when the connection ends, it continues on the next node after the last id.
    It ends with the nodes, so that it does not disturb later tests."""

    def __init__(self, nodes, authorization, first=0, last_id=None):
        super().__init__(daemon=True)
        self.nodes, self.authorization, self.turn, self.last_id = nodes, authorization, first, last_id
        self.events, self.connected, self.refused, self.over = [], 0, None, False
        self.response = None
        self.start()

    def run(self):
        while not self.over and any(node.alive() for node in self.nodes):
            node = self.nodes[self.turn % len(self.nodes)]
            with contextlib.suppress(OSError, http.client.HTTPException, ValueError):
                self.listen(node)
            self.turn += 1

    def listen(self, node):
        connection = http.client.HTTPConnection("127.0.0.1", node.api_port, timeout=30)
        headers = {**STREAM, "Authorization": self.authorization}
        if self.last_id is not None:
            headers["Last-Event-ID"] = self.last_id
        connection.request("GET", "/api/v1/events", headers=headers)
        response = connection.getresponse()
        if response.status != 200:
            self.refused = response.status
            self.over = response.status in (401, 403)
            return
        assert response.headers["Content-Type"] == "text/event-stream"
        event, data = None, None
        for line in response:
            name, _, value = line.decode().rstrip("\n").partition(": ")
            if name == "id":
                number = value
            elif name == "event":
                event = value
            elif name == "data":
                data = json.loads(value)
            elif not name and not value:
                self.last_id = number
                self.connected += event is None
                if event:
                    assert data["type"] == event and str(data["id"]) == number
                    self.events.append(data)
                event, data = None, None

    def paths(self, kind="artifact_published"):
        return [e["data"]["path"] for e in self.events if e["type"] == kind]


def listening(listeners):
    wait_until("all listen", lambda: all(listener.connected for listener in listeners))


def announced(client, repo):
    """The data of the repository's events version_published, oldest first."""
    found, last = [], 0
    while True:
        headers = {"Last-Event-ID": str(last)}
        page = client.request(client.node.api_port, "GET", "/api/v1/events", None, headers).json()
        found += [event["data"] for event in page["items"]
                  if event["type"] == "version_published" and event["data"]["repository"] == repo]
        if page["last"] == last:
            return found
        last = page["last"]
