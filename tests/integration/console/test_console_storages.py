# SPDX-License-Identifier: Apache-2.0
"""The console creates and changes a storage of each type of bucket."""
import pytest

from browser import use
from pantera import free_port


@pytest.mark.long
def test_every_type_of_bucket(make_node, tmp_path):
    """The node itself is the endpoint, so the tests of the new storages fail at once, which only warns."""
    nowhere = f"127.0.0.1:{free_port()}"
    node = make_node(env={"GCE_METADATA_HOST": nowhere, "AZURE_AUTHORITY_HOST": f"http://{nowhere}"})
    token = node.admin().must("POST", "/auth/token/generate", {"label": "test"})["token"]
    use("storages", [node], tmp_path, token=token)
