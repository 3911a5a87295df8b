# SPDX-License-Identifier: Apache-2.0
"""The chaos runs use the integration tests' nodes, clusters and relays."""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))),
                                "tests", "integration"))

from fixtures import (bucket, make_cluster, make_node, pytest_runtest_makereport,  # noqa: E402,F401
                      pytest_sessionstart, s3, s3_prefix, s3_proxy, small_disk)
