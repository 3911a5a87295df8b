# SPDX-License-Identifier: Apache-2.0
"""Readmes: the tree that POST /markdown makes, its limits, and the page that a real browser makes of it."""
import json

import pytest

from browser import use
from npm_kit import document, tgz
from pantera import Client, Node

SIZE = 512 << 10


def fill(unit, size=SIZE):
    """`unit`, repeated to at most `size` bytes."""
    return unit * (size // len(unit.encode()))


def nest(before, middle, after):
    count = SIZE // (len(before) + len(after))
    return before * count + middle + after * count


# Shapes that cost parsers more than linear time, or browsers much layout.
HOSTILE = {unit: fill(unit) for unit in (
    "`", ">", "[", "![[]()", "[a](", "*a **a ", "*_", "~~a ", "a <!--", "a <![CDATA[", "&copy;", "- ",
    "a\n\n", "# a\n", "a@b.", "www.a_", "[a]\n", "[a](#b)", "<a href=a>", "a", "a ", "a\t", "\u0301",
    "\u05d0a", "\u202e\u2067a", "\u6f22", "\U0001f468\u200d", "\u0644\u0627", "\u200b", "a\u00ad",
)} | {
    "runs of backticks": "".join("e" + "`" * count for count in range(1, 1020)),
    "nested brackets": "[x]: y\n\n" + nest("[", "a", "]"),
    "nested emphasis": nest("*a **a ", "b", " a** a*"),
    "nested lists": "".join("  " * depth + "* a\n" for depth in range(720)),
    "empty lines in lists": fill("- ", SIZE // 2) + "x" + fill("\n", SIZE // 2),
    "missing cells": fill("a|", SIZE // 4) + "\n" + fill("-|", SIZE // 4) + "\n" + fill("x\n", SIZE // 2),
    "too many rows": "a|b\n-|-\n" + fill("x|y\n"),
    "many rows": "a|b\n-|-\n" + ("word " * 8 + "|" + "word " * 8 + "\n") * 6000,
    "columns": "a|" * 100 + "\n" + "-|" * 100 + "\n" + ("some words in each of them|" * 100 + "\n") * 190,
    "many headings": ("# " + "a" * 24 + "\n") * 19000,
    "many links": "[some text](#some-anchor) " * 19000,
    "deep quotes": ("> " * 38 + "word " * 200 + "\n\n") * 480,
    "long reference": "[a]: https://example.org/" + fill("x", SIZE // 2) + "\n\n" + fill("[a] ", SIZE // 2),
    "two directions in code": "```\n" + fill("\u05d0a"),
    "two directions in a table": "a|b\n-|-\n" + fill("\u05d0a"),
    "two directions as plain text": ">" * 50 + fill("\u05d0a"),
    "all scripts": "".join(map(chr, [*range(0xa1, 0xd800), *range(0x10000, 0x26000)])),
}

README = """<h1 align="center">Demo</h1>
<p align="center">
<a href="https://example.org/?a=1&amp;b=2"><img src="https://example.org/b.svg" alt="Badge"></a></p>

See [the manual][manual], [usage](#usage-and-more),
[again](#usage-and-more-1), [größe](#größe) and [old](#Old).
[Trap](javascript:alert(1)) [trap](&#106;avascript:alert(1))
<a href="data:text/html,x">trap</a> [trap](/console/users)
<img src=x onerror="alert(1)"> ![Logo](https://example.org/logo.png) <span id="main">text</span>

<script>

alert(1)
</script>

| option | default |
|---|--:|
| `a` | 1 |

## Usage, and *more*!
## Größe
""" + "Some words to fill the window.\n\n" * 1500 + """
## Usage, and more
<a name="old"></a>The end.

[manual]: https://example.org/manual
"""


@pytest.fixture(name="node", scope="module")
def _node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("readme")))
    try:
        node.start().admin().must("PUT", "/repositories/npm", {"repo": {"type": "npm", "storage": "default"}})
        yield node
    finally:
        node.stop()


@pytest.fixture(name="admin", scope="module")
def _admin(node):
    return node.admin()


def outline(nodes):
    """The tree as text: tag attribute=value(children)."""
    def one(node):
        if isinstance(node, str):
            return node
        attributes = "".join(f" {key}={node[key]}" for key in node if key not in ("tag", "children"))
        return f"{node['tag']}{attributes}({outline(node.get('children', []))})"
    return "".join(map(one, nodes))


@pytest.mark.parametrize("text, wanted", [
    ("", ""),
    ("\ufeff# A *b* ~~c~~", "h1(A em(b) del(c))"),
    ("[a][R] ![b](c&amp;d) []()\n\n[r]: /u", "p(a url=/u(a) img url=c&d(b) a url=())"),
    ("a|b\n-|:-:\n1", "table(thead(tr(th(a)th align=center(b)))tbody(tr(td(1)td align=center())))"),
    ("```\n|-|--|\n```\n`a\n-|-:`", "pre(|-|--|\n)p(code(a -|-:))"),
    ("|-|--|", "p(|-|--|)"),
    ("3. a\n   - [x] b", "ol start=3(li(aul(li(☑ b))))"),
    ("```\n<b>&amp;\n```", "pre(<b>&amp;\n)"),
    ("&copy;&lt;&amp;&quot;&#39;&#x1F600;&#0;&nope; `&lt;`", "p(©<&\"'😀\ufffd&nope; code(&lt;))"),
    ("<!--\n\n# hidden\n\n--> shown", "p(shown)"),
    ("<div>\n    a &amp; <b>b</b><br>c\n</div>", "p(\na & bbr()c\n)"),
    ("a<script>b</script>c<style>d\n\ne", "p(ac)p(e)"),
    ("*<a href='u' id=i>a*</a> b</a>", "p(em(anchor name=i()a url=u(a)) b)"),
    ("- <a href=u>a\n  - b", "ul(li(a url=u(a)ul(li(b))))"),
])
def test_tree(admin, text, wanted):
    assert outline(admin.must("POST", "/markdown", {"text": text})["nodes"]) == wanted


@pytest.mark.parametrize("text", [
    "a\n\n" * 20001, ">" * 41 + "a", "a" * ((1 << 20) + 1), "[a]: " + "x" * 30000 + "\n\n" + "[a] " * 100,
    HOSTILE["empty lines in lists"],
], ids=["elements", "depth", "length", "references", "time"])
def test_limits(admin, text):
    r = admin.api("POST", "/markdown", {"text": text})
    assert r.status == 413, r
    assert admin.api("POST", "/markdown", {"text": ">" * 39 + "a"}).status == 200


def test_bad_requests(node, admin):
    assert admin.api("POST", "/markdown", {"text": 1}).status == 400
    assert Client(node).api("POST", "/markdown", {"text": "a"}).status == 401


def publish(admin, name, readme):
    body = json.dumps(document(name, "1.0.0", tgz(name, "1.0.0"), over={"readme": readme})).encode()
    assert admin.repo("PUT", f"/npm/{name}", body, {"Content-Type": "application/json"}).status == 201


def test_in_a_browser(node, admin, tmp_path):
    publish(admin, "demo", README)
    publish(admin, "deep", "> " * 10000 + "<b>deep</b>")
    use("readme", [node], tmp_path)


@pytest.mark.long
def test_hostile_readmes_take_less_than_a_second(node, admin, tmp_path):
    """Of the browser's processor time, with layout; the parser's own limit is test_limits' subject."""
    for number, text in enumerate(HOSTILE.values()):
        publish(admin, f"hostile-{number}", text)
    use("readme_cost", [node], tmp_path, shapes=list(HOSTILE))
