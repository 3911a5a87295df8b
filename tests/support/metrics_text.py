# SPDX-License-Identifier: Apache-2.0
"""Reads a node's metrics from Prometheus' text format."""
import re
from typing import NamedTuple

SAMPLE = re.compile(r"(\w+)(?:\{(.*)\})? (\S+)")
LABEL = re.compile(r'(\w+)="((?:\\.|[^"\\])*)"')


class Sample(NamedTuple):
    name: str
    labels: dict
    value: float


def scrape(client):
    """The text that the client's node sends to this client."""
    response = client.request(client.node.metrics_port, "GET", "/metrics")
    assert response.status == 200, response
    return response.body.decode()


def samples(text):
    """A list, so that a series that the text has twice is there twice."""
    matches = [SAMPLE.fullmatch(line) for line in text.splitlines() if not line.startswith("#")]
    return [Sample(match[1], dict(LABEL.findall(match[2] or "")), float(match[3])) for match in matches]


def types(text):
    return dict(re.findall(r"^# TYPE (\w+) (\w+)$", text, re.M))
