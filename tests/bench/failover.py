# SPDX-License-Identifier: Apache-2.0
"""Three nodes with a bucket and the default cluster settings lose their leader again and again."""
import contextlib
import os
from pathlib import Path

from failovers import CONFIG, Failovers
from load import DIR, option, say
from pantera import Cluster, Node
from s3 import S3


def failover():
    with contextlib.ExitStack() as stack:
        s3 = S3(os.path.join(DIR, "failover-s3"), "strict")
        stack.callback(s3.stop)
        origin = Node(os.path.join(DIR, "failover-origin"))
        stack.callback(origin.stop)
        cluster = Cluster(os.path.join(DIR, "failover"), s3.storage(), CONFIG)
        stack.callback(cluster.stop)
        failovers = Failovers(cluster.start(), origin.start(), Path(cluster.dir))
        for number in range(1, int(option("failovers", 50)) + 1):
            failovers.round()
            say(f"failover {number}: failed so far: {failovers.failed_commands}")
        return {"failover": failovers.report()}
