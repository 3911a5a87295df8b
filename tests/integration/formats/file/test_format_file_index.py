# SPDX-License-Identifier: Apache-2.0
"""A folder of a file repository serves its index.html."""


def test_a_folder_serves_its_index_page_only_if_the_repository_says_so(make_node):
    admin = make_node().admin()
    for repo, keys in (("site", {"index_html": True}), ("plain", {})):
        admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "file", "storage": "default", **keys}})
        for path in ("index.html", "a%20b/index.html", "bare/file"):
            assert admin.repo("PUT", f"/{repo}/{path}", f"<p>{path}".encode()).status == 201
    page = admin.repo("GET", "/site/a%20b/")
    assert page.body == b"<p>a%20b/index.html" and page.headers["Content-Type"].startswith("text/html")
    assert page.headers["Content-Security-Policy"].startswith("sandbox")
    assert admin.repo("GET", "/site/").body == b"<p>index.html"
    for path in ("site", "site/a%20b"):
        assert admin.repo("GET", f"/{path}").headers["Location"] == f"./{path.split('/')[-1]}/"
    listing = admin.repo("GET", "/site/a%20b/", headers={"Accept": "application/json"})
    assert [entry["name"] for entry in listing.json()] == ["index.html"]
    assert admin.repo("GET", "/site/bare/").body.strip().endswith(b"file")
    assert b"<p>" not in admin.repo("GET", "/plain/a%20b/").body
