# SPDX-License-Identifier: Apache-2.0
"""The ways of writing XML that NuGet and Maven accept."""

from dataclasses import dataclass

LOST = "\ufffd"


@dataclass
class Dialect:
    codec: str
    declared: str
    text: str = "Søren"
    shown: str = ""  # the text as a page shows it, if that differs
    before: str = ""  # the declaration
    prolog: str = ""
    first: str = ""  # in the root

    def document(self, root, element, rest):
        """`root` is a path of elements. The text is in `element`, before all that matters."""
        tags = root.split("/")
        return (
            f'{self.before}<?xml version="1.0" encoding="{self.declared}"?>\n{self.prolog}'
            + "".join(f"<{tag}>" for tag in tags)
            + f"{self.first}<{element}>{self.text}</{element}>{rest}"
            + "".join(f"</{tag}>" for tag in reversed(tags))
        ).encode(self.codec)


ENCODINGS = {
    "ISO-8859-1": Dialect("latin-1", "ISO-8859-1"),
    "windows-1252": Dialect("cp1252", "windows-1252", "Søren’s €"),
    "ISO-8859-15": Dialect("iso8859-15", "ISO-8859-15", "œuvre €"),
    "KOI8-R": Dialect("koi8-r", "KOI8-R", "a да b", f"a {LOST * 2} b"),
    # The second byte of the first character is "]".
    "GBK": Dialect("gbk", "GBK", "<![CDATA[乚]>文]]>", f"{LOST * 2}]>{LOST * 2}"),
    "Shift_JIS": Dialect("shift_jis", "Shift_JIS", "表ｱb", f"{LOST * 3}b"),
    "UTF-16": Dialect("utf-16", "UTF-16", "文 𝄞"),
    "UTF-16BE": Dialect("utf-16-be", "UTF-16BE", "文 𝄞"),
}
POM_DIALECTS = ENCODINGS | {
    "entity": Dialect("utf-8", "UTF-8", "S&oslash;ren &lt;&#65;<![CDATA[&oslash;]]>", "Søren <A&oslash;"),
    "stray byte": Dialect("latin-1", "UTF-8", shown=f"S{LOST}ren"),
    "entity in a code page": Dialect("cp1252", "Cp1252", "ø &rarr;", "ø →"),
    "UTF8": Dialect("utf-8", "UTF8"),
    "blank line": Dialect("utf-8", "UTF-8", before="\n"),
    "document type": Dialect("utf-8", "UTF-8", prolog='<!DOCTYPE project [<!ENTITY x "]>"><!-- it\'s -->]>'),
    "control character": Dialect("utf-8", "UTF-8", "a\x1b]]>", "a ]]>"),
    "deep": Dialect("utf-8", "UTF-8", first="<build>" + "<x>" * 50 + "</x>" * 50 + "</build>"),
}
