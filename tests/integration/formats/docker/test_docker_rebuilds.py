# SPDX-License-Identifier: Apache-2.0
"""skopeo and containerd pull a tag every day under a week's cooldown, while upstream rebuilds it."""
import os
import subprocess
import tempfile

import pytest

from fake_clock import Clock, skip_days
from moving_names import IndexTag
from oci import SRC, Skopeo, sha
from pantera import PASSWORD, USER, wait_until


@pytest.fixture(name="ctr")
def containerd_client(tmp_path):
    (tmp_path / "config.toml").write_text(
        'version = 2\ndisabled_plugins = ["io.containerd.grpc.v1.cri", "io.containerd.internal.v1.opt"]\n'
        '[plugins."io.containerd.metadata.v1.bolt"]\ncontent_sharing_policy = "isolated"\n')
    with tempfile.TemporaryDirectory() as run:  # the path of a socket must be short
        address = ["--address", f"{run}/socket"]
        with subprocess.Popen(["containerd", "--config", tmp_path / "config.toml", *address,
                               "--root", tmp_path / "root", "--state", f"{run}/state"]) as daemon:
            try:
                wait_until("containerd listens", lambda: os.path.exists(address[1]))
                yield lambda *words: subprocess.check_output(["ctr", *address, *words], text=True, timeout=60)
            finally:
                daemon.terminate()


@pytest.mark.long
@pytest.mark.parametrize("weekdays", [(0, 3), range(7)], ids=["twice a week", "daily"])
def test_a_month_of_pulls(make_bench, tmp_path, ctr, weekdays):
    clock, skopeo = Clock(tmp_path), Skopeo(tmp_path)
    bench = make_bench(env=clock.env)
    tag, builds = IndexTag(bench), {}
    image = f"{bench.host}/{tag.repo}/a/web:1"
    for day in range(31):
        skip_days(bench.node, clock, day)
        if day % 7 in weekdays:
            builds[day] = tag.publish(0.5 - day, arm_delay=0.25)
        copy = ["copy", "--all", *SRC, f"docker://{image}", f"dir:day{day}"]
        if day < 7:
            skopeo.run(*copy, fails="TOO_YOUNG")
            continue
        expected = builds[max(built for built in builds if built <= day - 7)]
        skopeo.run(*copy)
        assert sha((tmp_path / f"day{day}/manifest.json").read_bytes()) == expected, day
        ctr("-n", f"day{day}", "content", "fetch", "--all-platforms", "--plain-http",
            "--user", f"{USER}:{PASSWORD}", image)
        assert expected in ctr("-n", f"day{day}", "images", "list"), day
