# SPDX-License-Identifier: Apache-2.0
"""The lint finds links to files and headings that do not exist."""

import pytest

from linters import links


@pytest.mark.parametrize(("text", "problem"), [
    ("[a](../other.md#the-nodes-key-050) [b](../other.md#twice-1) [c](#here) [d](..)", None),
    ("[a](https://example.org/gone.md) `[b](gone.md)`\n```\n[c](gone.md)\n```", None),
    ("[`a`](other.md)", "no such file: other.md"),
    ("![a](gone.png)", "no such file: gone.png"),
    ("[a](#twice)", "no such heading: #twice"),
    ("[a](../other.md#comment)", "no such heading: ../other.md#comment"),
])
def test_links(tmp_path, text, problem):
    (tmp_path / "other.md").write_text("# The node's `key`: 0.5.0\n## Twice\n## Twice\n```\n# comment\n```\n")
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text(f"# Here\n```\n```\n{text}\n")
    expected = [("docs/page.md", 4, "link", problem)] if problem else []
    assert list(links.check(tmp_path, ["docs/page.md"])) == expected


@pytest.mark.parametrize(("text", "problem"), [
    ("see docs/page.md, docs/page.md#a-disk, 'A disk' in docs/page.md or https://a.example/docs/a.md", None),
    ('fail("see docs/gone.md");', "no such file: docs/gone.md"),
    ("(docs/page.md#gone)", "no such heading: docs/page.md#gone"),
    ("See 'A node' in docs/page.md.", "no such heading: docs/page.md#a-node"),
    (r'"see \"A node\" in docs/page.md"', "no such heading: docs/page.md#a-node"),
])
def test_pages_in_messages(tmp_path, text, problem):
    (tmp_path / "docs").mkdir()
    (tmp_path / "docs/page.md").write_text("# A disk\n")
    (tmp_path / "main.c").write_text(text)
    assert list(links.check(tmp_path, ["main.c"])) == ([("main.c", 1, "link", problem)] if problem else [])


def test_every_page_is_in_the_index_for_its_readers(tmp_path):
    pages = {
        "docs/README.md": "[a](a.md) [d](contributing/d.md)", "docs/a.md": "", "docs/b.md": "",
        "CONTRIBUTING.md": "[b](docs/b.md) [c](docs/contributing/c.md)",
        "docs/contributing/c.md": "", "docs/contributing/d.md": "", "docs/adr/1.md": "",
    }
    for name, text in pages.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    assert [(finding.path, finding.text) for finding in links.check(tmp_path, pages)] == [
        ("docs/b.md", "docs/README.md does not link to this page"),
        ("docs/contributing/d.md", "CONTRIBUTING.md does not link to this page"),
    ]
