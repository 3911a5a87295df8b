# SPDX-License-Identifier: Apache-2.0
"""Sends requests in the dialect panguard."""
import json


def ask(client, method, path, value=None):
    return client.request(client.node.api_port, method, "/panguard/api" + path, value and json.dumps(value))
