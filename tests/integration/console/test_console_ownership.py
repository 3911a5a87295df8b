# SPDX-License-Identifier: Apache-2.0
"""The home page warns of a copy and of a disputed storage, until the command that it names has run."""
import pytest

from browser import use
from disaster_site import Operator
from ownership import EAGER, clone_of, wait_claim, wait_renewals


@pytest.mark.long
def test_the_warnings_about_a_clone(make_node, tmp_path):
    first = Operator(make_node(EAGER | {"storage": {"type": "fs", "path": str(tmp_path / "store")}}))
    first.admin.put("/files/one", b"1")
    wait_claim(first.admin, "owned")
    clone = clone_of(first.node, make_node)
    wait_renewals(lambda: tmp_path.glob("store/owners/*"))
    clone.start()
    wait_claim(first.admin, "disputed")
    use("ownership", [first.node], tmp_path / "disputed", warnings=["disputed"])

    first.run("backup", "take-over")
    wait_claim(clone.admin(), "yielded")
    use("ownership", [first.node], tmp_path / "owner", warnings=[])
    use("ownership", [clone], tmp_path / "copy", warnings=["copy", "yielded"])
