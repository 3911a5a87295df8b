# SPDX-License-Identifier: Apache-2.0
"""The fields of a wheel that only describe it."""

from pydist import Tools, wheel


def test_long_licences_are_accepted_and_the_json_page_has_the_usual_shapes(bench, tmp_path):
    repo = bench.repository("pypi")
    more = "\nProject-URL: Source, https://git.example/lib\nLicense: BSD" + f"\n  {'wörd ' * 14}" * 1000
    path = wheel(tmp_path, "lib", "1.0", summary="a test" + more)
    Tools(tmp_path).uv_publish(f"http://127.0.0.1:{bench.node.port}/{repo}/", path)
    page = bench.admin.get(f"/{repo}/pypi/lib/json").json()
    assert page["info"]["project_urls"] == {"Source": "https://git.example/lib"}
    assert page["urls"][0]["upload_time"] == page["urls"][0]["upload_time_iso_8601"][:19]
