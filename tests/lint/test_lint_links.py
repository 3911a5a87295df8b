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
