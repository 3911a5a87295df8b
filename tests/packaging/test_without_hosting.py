# SPDX-License-Identifier: Apache-2.0
"""A build with -DPANTERA_HOSTING=OFF."""
import os
import subprocess

import pytest

from pantera import ROOT, Node


@pytest.mark.long
@pytest.mark.weekly("Wed")
def test_the_registry_works_and_the_routes_say_what_is_missing(tmp_path, monkeypatch):
    build = tmp_path / "build"
    subprocess.run(["cmake", "-GNinja", "-S", ROOT, "-B", build, "-DCMAKE_BUILD_TYPE=None",
                    "-DPANTERA_HOSTING=OFF", "-DPANTERA_TESTS=OFF"], check=True)
    subprocess.run(["ninja", "-C", build, f"-j{os.cpu_count()}", "panterad"], check=True)
    program = (build / "panterad").read_bytes()
    assert b"pantera/deployment" not in program and b"wslay" not in program

    monkeypatch.setenv("PANTERA_TEST_BINARY", str(build / "panterad"))
    node = Node(str(tmp_path / "node")).start()
    try:
        admin = node.admin()
        assert admin.request(node.api_port, "POST", "/denia/v1/projects", b'{"name": "shop"}').status < 300
        response = admin.request(node.api_port, "GET", "/denia/v1/services")
        assert response.status == 501 and b"built without hosting" in response.body
        assert admin.request(node.api_port, "DELETE", "/denia/v1/projects/shop").status == 200
    finally:
        node.stop()
