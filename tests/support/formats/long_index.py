# SPDX-License-Identifier: Apache-2.0
"""Makes a package's index long enough to be compressed."""
COMPRESSED_FROM = 1024
COMPRESSED = "pantera_documents_compressed_total"
BARE_LISTS = {"go", "docker", "nuget", "conan", "terraform", "maven", "gradle"}  # little more than versions
NOT_TEXT = {"file", "apk", "deb", "rpm", "hexpm"}  # no index, or one that the format compresses itself


def publish_old_versions(kind, client, repo, package):
    """Publishes enough versions below 1.0.0."""
    suffix = "-" + "a" * 40 if kind.name in BARE_LISTS else ""
    size = COMPRESSED_FROM + (2000 if kind.name == "npm" else 100)  # clients read its abbreviated form
    for minor in range(1, 1 if kind.name in NOT_TEXT else 60):
        response = kind.publish(client, repo, package, f"0.{minor}.0{suffix}")
        assert response.status < 300, response
        if len(kind.index(client, repo, package).body) > size:
            break
