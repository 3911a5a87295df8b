# SPDX-License-Identifier: Apache-2.0
"""What a remote member costs and gives, 40 ms from the three voters and from their bucket."""
import concurrent.futures
import contextlib
import os
import statistics
import time

from build_projects import PROJECTS
from build_servers import Pantera, new_folder
from build_upstream import Replay
from builds import timed_build
from regions import DelayingRelay, Regions
from s3 import S3

ROUND_TRIP_SECONDS = 0.08
UPLOADS, BUILDS = 50, 3
CLIENTS, LOAD_SECONDS = 256, 10
HOME, REMOTE = 0, 1


class TwoRegions(Pantera):
    @contextlib.contextmanager
    def empty_cache(self):
        with contextlib.ExitStack() as stack:
            folder = new_folder()
            bucket = S3(folder / "s3", "strict")
            stack.callback(bucket.stop)
            relay = DelayingRelay(None, bucket.port, lambda *ports: self.regions.owner_of(*ports))
            stack.callback(relay.close)
            self.regions = Regions(folder / "cluster",
                                   storage=bucket.storage(endpoint=f"http://127.0.0.1:{relay.port}"))
            relay.distant, relay.seconds = {self.regions.remote[0].id}, ROUND_TRIP_SECONDS / 2
            stack.callback(self.regions.stop)
            leader = self.regions.start().leader()
            self.followers = [self.regions.others(leader)[0], self.regions.remote[0]]
            self.configure(leader)
            yield


def upload_round_trips(node):
    admin, seconds = node.admin(), []
    for number in range(UPLOADS):
        began = time.monotonic()
        admin.put(f"/files/{node.id}/{number}", os.urandom(1000))
        seconds.append(time.monotonic() - began)
    return round(statistics.median(seconds) / ROUND_TRIP_SECONDS, 2)


def writes_per_second(node):
    """These writes need no bucket."""
    admin, end = node.admin(), time.monotonic() + LOAD_SECONDS

    def write_until_the_end(client):
        count = 0
        while time.monotonic() < end:
            admin.put_role(f"role{client}", {f"repository{count}": ["read"]})
            count += 1
        return count

    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        return round(sum(pool.map(write_until_the_end, range(CLIENTS))) / LOAD_SECONDS)


def regions():
    project = PROJECTS["maven"]
    with contextlib.closing(Replay(project)) as upstream:
        server = TwoRegions(project.kind, upstream)

        def build(place):
            return timed_build("remote" if place == REMOTE else "home", project, server, place)["seconds"]

        with server.empty_cache():
            home, remote = server.followers
            result = {"first_build_seconds": [build(HOME), build(REMOTE)],
                      "warm_build_ratios": [round(build(REMOTE) / build(HOME), 2) for _ in range(BUILDS)],
                      "upload_round_trips": [upload_round_trips(home), upload_round_trips(remote)],
                      "writes_per_second": writes_per_second(home)}
            remote.stop()
            return {"regions": result | {"writes_per_second_without_remote": writes_per_second(home)}}
