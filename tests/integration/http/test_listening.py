# SPDX-License-Identifier: Apache-2.0
"""A node that cannot listen as configured ends, and says why."""
from pathlib import Path

from pantera import Node


def refusal(folder, config):
    node = Node(str(folder), config=config).start(wait=False)
    try:
        assert node.process.wait(30) == 1
    finally:
        node.kill()
    return Path(node.log_path).read_text(encoding="utf-8")


def test_a_second_node_does_not_share_a_port(make_node, tmp_path):
    first = make_node()
    for key in ("port", "api_port", "metrics"):
        assert "Address already in use" in refusal(tmp_path / key, {key: first.config[key]})
    assert first.is_ready()


def test_a_missing_certificate_is_named(tmp_path):
    ssl = {"enabled": True, "cert": "tls.pem", "key": "tls.key"}
    assert "tls.pem: No such file or directory" in refusal(tmp_path, {"ssl": ssl})
