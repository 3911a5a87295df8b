# SPDX-License-Identifier: Apache-2.0
"""Readmes: the tree that POST /markdown makes, its limits, and the page that a real browser makes of it."""
import io
import json
import zipfile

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
    "nested HTML tables": fill("<table><td>"),
    "many HTML rows": "<table>" + ("<tr><td>" + "word " * 8) * 6000,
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

<table>
  <tr><th>System</th><th>Supported</th></tr>
  <tr><td onclick="alert(1)">Linux</td><td>yes</td></tr>
</table>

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
    ("<h1><a href=u>a</h1>b<h2>c", "p(h1(a url=u(a))bh2(c))"),
    ("<table><thead><tr><th>A</th><th>B</th></tr></thead><tr><td><a href=u>one<td><h2>two</table>c",
     "p(table(tbody(tr(th(A)th(B))tr(td(a url=u(one))td(h2(two)))))c)"),
    ("<table><td><table><td>a</table>b<td>c", "p(table(tbody(tr(td(table(tbody(tr(td(a))))b)td(c)))))"),
    ("<table><td>a\n\n<td>b<td>c</table></table>", "p(table(tbody(tr(td(a)))))p(br()bbr()c)"),
    ("a <img alt='b' src=u>", "p(a img url=u(b))"),
    ("- <a href=u>a\n  - b", "ul(li(a url=u(a)ul(li(b))))"),
])
def test_tree(admin, text, wanted):
    assert outline(admin.must("POST", "/markdown", {"text": text})["nodes"]) == wanted


@pytest.mark.parametrize("text, wanted", [
    ("", ""),
    ("===\n A\n===\n\nB\n---\nc\n\nD\n---\n\n----\n", "h1(A)h2(B)p(c)h2(D)hr()"),
    ("*a* **b** ``<c>`` :py:func:`d` 2 * 3 \\*e __init__ a_b",
     "p(em(a) strong(b) code(<c>) code(d) 2 * 3 *e __init__ a_b)"),
    ("`a\nb <u>`_, `C d`_, e_, f__ g_ https://x.example/y.\n\n.. _c D: v\n.. _e: `c d`_\n__ w",
     "p(a url=u(a\nb), a url=v(C d), a url=v(e), a url=w(f) g_ "
     "a url=https://x.example/y(https://x.example/y).)"),
    ("`A b`_\n\nA b\n===", "p(a url=#a-b(A b))h1(A b)"),
    ("|a| |b| |c|\n\n.. |a| image:: u\n   :target: v\n.. |b| replace:: *x* |b|",
     "p(a url=v(img url=u(a)) em(x) |b| |c|)"),
    (".. image:: u\n   :alt: a\n\n.. image:: v", "p(img url=u(a)\nimg url=v()\n)"),
    ("a::\n\n  b\n    *c*\n\n.. code-block:: py\n   :linenos:\n\n   d\n\n>>> e\nf",
     "p(a:)pre(b\n  *c*\n)pre(d\n)pre(>>> e\nf\n)"),
    ("* a\n  b\n\n  1. c\n  #. d\n* e\n\nf\n\n  g",
     "ul(li(p(a\nb)ol(li(p(c))li(p(d))))li(p(e)))p(f)blockquote(p(g))"),
    (":a: b\n\nc\n  d\n\n| e\n| f", "dl(dt(a)dd(p(b)))dl(dt(c)dd(p(d)))p(ebr()f)"),
    (".. warning:: a\n   b\n\n.. a comment\n\n.. raw:: html\n\n   <b>\n\n.. include:: /etc/hosts",
     "blockquote(p([!WARNING])p(a\nb))"),
    ("== ==\nä  b\n== ==\n1  2\n== ==", "table(thead(tr(th(p(ä))th(p(b))))tbody(tr(td(p(1))td(p(2)))))"),
    ("+--+--+\n|ä |b |\n+--+--+", "table(thead()tbody(tr(td(p(ä))td(p(b)))))"),
    ("+--+--+\n|a    |\n+--+--+", "pre(+--+--+\n|a    |\n+--+--+\n)"),
])
def test_restructured_text(admin, text, wanted):
    assert outline(admin.must("POST", "/markdown", {"text": text, "type": "rst"})["nodes"]) == wanted


def test_restructured_text_has_the_same_limits(admin):
    references = ".. _a: " + "x" * 30000 + "\n\n" + "a_ " * 100
    for text in "a\n\n" * 20001, "- " * 50 + "a", references:
        assert admin.api("POST", "/markdown", {"text": text, "type": "rst"}).status == 413


@pytest.mark.parametrize("field, text, wanted", [
    ("", "Lib\n===", "rst"), ("", "# Lib", None), ("Description-Content-Type: text/x-rst\n", "# Lib", "rst"),
    ("Description-Content-Type: text/markdown\n", "Lib\n===", None)])
def test_a_python_package_tells_the_type_of_its_readme(admin, field, text, wanted):
    repo = f"python-{len(field)}-{len(text)}"
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "pypi", "storage": "default"}})
    metadata = f"Metadata-Version: 2.1\nName: lib\nVersion: 1.0\n{field}\n{text}"
    wheel = io.BytesIO()
    with zipfile.ZipFile(wheel, "w") as archive:
        archive.writestr("lib-1.0.dist-info/METADATA", metadata)
        archive.writestr("lib-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\nTag: py3-none-any\n")
    path = f"/api/v1/repositories/{repo}/artifact?path=lib-1.0-py3-none-any.whl"
    assert admin.request(admin.node.api_port, "PUT", path, wheel.getvalue()).status == 201
    version = admin.must("GET", f"/repositories/{repo}/packages/lib?version=1.0")["versions"][0]
    assert (version["readme"], version.get("readme_type")) == (text, wanted)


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
def test_hostile_readmes_cost_about_as_much_as_prose(node, admin, tmp_path):
    """In the browser's processor time, with layout; the parser's own limit is test_limits' subject."""
    publish(admin, "prose", fill("A paragraph with *emphasis*, `code` and " + "some words " * 20 + "\n\n"))
    for number, text in enumerate(HOSTILE.values()):
        publish(admin, f"hostile-{number}", text)
    use("readme_cost", [node], tmp_path, shapes=list(HOSTILE))
