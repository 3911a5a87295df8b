# SPDX-License-Identifier: Apache-2.0
"""An upstream that has a package in its "package content" resource, but no registration of it."""

import pytest

from nuget_kit import nupkg


@pytest.mark.parametrize("others", [{"RegistrationsBaseUrl/3.6.0": "registration"}, {}],
                         ids=["an empty resource", "no such resource"])
def test_a_restore_needs_no_registration(bench, others):
    folders = {"PackageBaseAddress/3.0.0": "flat", **others}
    resources = [{"@type": kind, "@id": f"{bench.up.url}/{folder}/"} for kind, folder in folders.items()]
    bench.offer("index.json", {"version": "3.0.0", "resources": resources})
    bench.offer("flat/lib/index.json", {"versions": ["1.0.0", "2.0.0"]})
    bench.up.files["flat/lib/1.0.0/lib.1.0.0.nupkg"] = nupkg("Lib", "1.0.0")
    bench.block(format="nuget", package="Lib", versions="2.0.0")
    group, _ = bench.group("nuget")
    ours = bench.admin.get(f"/{group}/index.json").json()["resources"]
    base = next(r["@id"] for r in ours if r["@type"] == "PackageBaseAddress/3.0.0").rstrip("/")
    assert bench.follow(f"{base}/lib/index.json").json() == {"versions": ["1.0.0"]}
    assert bench.follow(f"{base}/lib/1.0.0/lib.1.0.0.nupkg").body == nupkg("Lib", "1.0.0")
    assert bench.follow(f"{base}/none/index.json").status == 404
