# SPDX-License-Identifier: Apache-2.0
"""The lint compares quoted code with its source, and finds code that names no source."""

import pytest

from linters import quotes

SOURCE = """static const struct route routes[] = {
    { GET,    REPO_READ, "index" },

    { PUT,    REPO_WRITE, "new" },
    { DELETE, REPO_YANK, "yank" },
};
"""
GET, PUT = '{ GET, REPO_READ, "index" },', '{ PUT, REPO_WRITE, "new" },'
YANK, STALE_YANK = '{ DELETE, REPO_YANK, "yank" },', '{ DELETE, REPO_DELETE, "yank" },'
GUIDE = "docs/contributing/guide.md"


def findings(root, page, text):
    (root / "cargo.c").write_text(SOURCE)
    (root / page).parent.mkdir(parents=True, exist_ok=True)
    (root / page).write_text(f"# Title\n\n{text}\n")
    return list(quotes.check(root, ["cargo.c", page]))


@pytest.mark.parametrize(("language", "lines", "differing_line"), [
    ("c", [GET, PUT, YANK], None),
    ("c", ["...", GET, "    ...", YANK, "};"], None),
    ("c", [PUT, STALE_YANK], STALE_YANK),
    ("c", [GET, YANK], YANK),
    ("c", [YANK, "...", GET], GET),
    ("c", [GET, "...", GET], GET),
    ("c", ["};", "more"], "more"),
    ("c", ["REPO_READ"], "REPO_READ"),
    ("diff", [f" {PUT}", f"-{YANK}", f"+{STALE_YANK}"], None),
    ("diff", [f"-{STALE_YANK}", f"+{YANK}"], STALE_YANK),
])
def test_a_quotation_is_compared_with_its_source(tmp_path, language, lines, differing_line):
    block = "\n".join([f"```{language} cargo.c", *lines, "```"])
    expected = [(GUIDE, 3, "quote", f"differs from cargo.c at: {differing_line}")] if differing_line else []
    assert findings(tmp_path, GUIDE, block) == expected


@pytest.mark.parametrize("page", [GUIDE, "docs/guide/ci.md", "tests/README.md"])
def test_the_source_must_exist(tmp_path, page):
    assert findings(tmp_path, page, "```c gone.c\nx\n```") == [(page, 3, "quote", "no such file: gone.c")]


@pytest.mark.parametrize("page", [GUIDE, "CONTRIBUTING.md", "docs/adr/0001-a.md", "src/http/README.md"])
@pytest.mark.parametrize("block", ["```c\nx;\n```", "```\nx;\n```", "~~~c\nx;\n~~~", "  ```C\n  x;\n  ```",
                                   "    x;\n    y;"])
def test_code_for_contributors_must_name_its_source(tmp_path, page, block):
    assert [(finding.path, finding.line) for finding in findings(tmp_path, page, block)] == [(page, 3)]


@pytest.mark.parametrize(("page", "block"), [
    (GUIDE, "```c example\nx;\n\n    y;\n```"),
    (GUIDE, "```sh\nscripts/test\n```\n\n```text\na -> b\n```"),
    ("docs/guide/ci.md", "```yaml\na: b\n```"),
    ("README.md", "```\nnpm install\n```"),
])
def test_other_blocks_need_no_source(tmp_path, page, block):
    assert findings(tmp_path, page, block) == []
