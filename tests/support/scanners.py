# SPDX-License-Identifier: Apache-2.0
"""The real scanners, for long tests. Run them with OFFLINE in their environment."""

import pytest

import tools

VERSIONS = {"syft": "1.44", "trivy": "0.70", "grype": "0.110"}
OFFLINE = {
    "SYFT_CHECK_FOR_APP_UPDATE": "false",
    "TRIVY_SKIP_VERSION_CHECK": "true",
    "TRIVY_DISABLE_TELEMETRY": "true",
    "TRIVY_SKIP_DB_UPDATE": "true",
    "TRIVY_SKIP_JAVA_DB_UPDATE": "true",
    "TRIVY_OFFLINE_SCAN": "true",
    "GRYPE_CHECK_FOR_APP_UPDATE": "false",
    "GRYPE_DB_AUTO_UPDATE": "false",
    "GRYPE_DB_VALIDATE_AGE": "false",
    "GRYPE_DB_VALIDATE_BY_HASH_ON_START": "false",
}


def install(name):
    """Returns the program's path."""
    return tools.script("conda-install", name, f"{name}={VERSIONS[name]}") + f"/{name}"


@pytest.fixture(name="syft")
def syft_fixture(monkeypatch):
    """The path of syft, for `pantera scan --program`. It sets OFFLINE for the test."""
    for variable, value in OFFLINE.items():
        monkeypatch.setenv(variable, value)
    return install("syft")
