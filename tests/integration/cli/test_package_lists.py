# SPDX-License-Identifier: Apache-2.0
"""`affected --from` and `block add --from` read lists as people save them."""

import json

import pytest

from command_line import Cli
from npm_kit import document, tgz

WANTED = {"@a/pad": "1.0.1 || 1.0.2", "name": "2.0.0"}
LISTS = [
    "@a/pad@1.0.1\n@a/pad@1.0.2\nname@2.0.0",
    "# stolen\r\n@a/pad:1.0.1\r\n\r\npkg:npm/%40a/pad@1.0.2 # too\r\nnpm:name==2.0.0\r\n",
    "- `@a/pad` (v1.0.1, v1.0.2)\n2. **name**\u00a0- 2.0.0\n",
    "• @a/pad@1.0.1, @1.0.2\n• name: version 2.0.0\n",
    "name,2.0.0\n@a/pad,1.0.1,1.0.2\n",
    "\ufeffPackage,Version\n@a/pad,= 1.0.1 || = 1.0.2\nname,= 2.0.0\n",
    'Wave;;\nFixed version;Package name;Affected version(s)\n3.0.0;@a/pad;"1.0.1\n1.0.2"\n;name;2.0.0\n;;\n',
    'package_name,package_type,versions,id\n@a/pad,NPM,"[1.0.1], [1.0.2]",X-1\nname,npm,[2.0.0],X-2\n',
    "Ecosystem\tNamespace\tName\tVersion\nnpm\t@a\tpad\t1.0.1 and 1.0.2\nnpm\t\tname\t2.0.0\n",
    "| # | Package | Versions |\n|---|:--|---|\n| 1 | @a/pad | 1.0.1 \\|\\| 1.0.2 |\n| 2 | name | 2.0.0 |\n",
    "No,Name,Package,Version\n#1,worm,@a/pad,1.0.1 and 1.0.2.\n#2,worm,na\u00adme,2.0.0\n",
]


@pytest.fixture(name="run")
def run_fixture(bench, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()

    def run(text, *words, encoding="utf-8"):
        (tmp_path / "list.csv").write_bytes(text.encode(encoding))
        process = cli.start(*words, "--from", "list.csv")
        out, err = process.communicate(timeout=60)
        return process.returncode, out, err

    return run


def test_each_shape_gives_the_same_packages(run):
    for text in LISTS:
        for encoding in "utf-8", "utf-16":
            code, out, err = run(text, "affected", "--format", "npm", "--json", encoding=encoding)
            assert code == 0, (text, err)
            assert {p["package"]: p["versions"] for p in json.loads(out)["packages"]} == WANTED, text


def test_a_list_in_a_code_page_is_rejected(run):
    code, _, err = run("maven:g:a 1.0\u20132.0\n", "affected", encoding="cp1252")
    assert code == 2 and "Save it as UTF-8" in err, err


def test_ranges_keep_their_meaning(run):
    text = "maven:g:a [1.0,2.0]\nmaven:g:b:1.5\npypi:c>=1.0,<2.0\nnpm:d (all versions)\nnpm:3d.js\n"
    packages = json.loads(run(text, "affected", "--json")[1])["packages"]
    assert [p["versions"].split()[0] for p in packages] == [">=1.0", "1.5", ">=1.0", "*", "*"]
    assert run("pad@1.0.0\n", "affected")[0] == run("# nothing\n", "affected")[0] == 2


@pytest.mark.long
def test_no_line_is_narrowed_silently(run):
    for text in (
        "npm:a <1.2.3, <2.0.5",
        "npm:a <=1.2.0, 1.1.0",
        "npm:a 1.1.0, >=1.0.0",
        "maven:g:a 2.0-2.14.1",
        "maven:g:a 2.0-beta9-2.14.1",
        "maven:g:a 2.0+",
        "rpm:a <v1.2",
        "Package,Version,Affected versions\nnpm:a,2.0.0,1.0.0",
        "npm:a 1.0.0\nPackage,Version",
    ):
        code, _, err = run(text + "\nnpm:b@1.0.0", "affected", "--fail-on-hit")
        assert code == 1 and "line 1:" in err, text
    starts = {
        "conda:a=1.26": ">=1.26",
        "rpm:bb 5.6.0-1.fc40.x86_64, 6": "5.6.0-1.fc40 || 6",
        "deb:cc 1.2-3.1": "1.2-3.1",
        "deb:dd (<< 8)": "<8",
        "maven:g:h <v3-rev20": "<v3-rev20",
        "rpm:ff v1.0.0": "v1.0.0 || 1.0.0",
        "conda:g (v1.0, v2.0.dev1)": "v1.0 || v2.0.dev1 || 1.0 || 2.0.dev1",
        "npm:e <1.0.0 || >=2.0.0 <2.0.5": "<1.0.0 || >=2.0.0",
    }
    packages = json.loads(run("\n".join(starts), "affected", "--json")[1])["packages"]
    for package, start in zip(packages, starts.values(), strict=True):
        assert package["versions"].startswith(start)


def test_only_hits_are_printed_and_unread_lines_are_named(bench, run):
    repo = bench.repository("npm")
    bench.admin.put(f"/{repo}/hit", json.dumps(document("hit", "1.0.0", tgz("hit", "1.0.0"))).encode())
    misses = "".join(f"npm:miss-{n}@1.0.0\n" for n in range(500))
    assert run(misses, "affected", "--fail-on-hit")[0] == run("npm:hit@1.0.0", "affected")[0] == 0
    code, out, _ = run(misses + "npm:hit@1.0.0", "affected", "--fail-on-hit")
    assert (code, out.split()[0], "miss-400" in out) == (6, "Affected.", False)

    text = "Package,Version\nhit,1.0.0\nb,before 1.2\nc,1.2.3.4.5!\nd,01.02.2003\ne,\n"
    code, out, err = run(text, "affected", "--format", "npm")
    assert (code, [f"line {n}:" in err for n in range(2, 7)]) == (1, [False, True, True, True, False]), err
    for _ in range(2):
        code, _, err = run(text, "block", "add", "--format", "npm", "--reason", "stolen")
        assert (code, [f"line {n}:" in err for n in range(2, 7)]) == (1, [False, True, True, True, True]), err
    blocks = bench.admin.must("GET", "/blocks")["items"]
    assert [(block["package"], block["versions"]) for block in blocks] == [("hit", "1.0.0")]


AMBIGUOUS = [
    "Package,Introduced,Fixed\nlib,1.20.3,1.20.4",
    "Ecosystem,Package,Introduced,Fixed\nnpm,lib,1.20.3,1.20.4",
    "Package,Patched\nlib,1.20.4",
    "Package,Version,Affected\nlib,1.20.4,1.20.3",
    "Package,Version,Status\nlib,1.20.3,malicious\nlib,1.20.4,fixed",
    "Package Affected Patched\nlib 1.20.3 1.20.4",
    "Paket;Betroffen;Behoben\nlib;1.20.3;1.20.4",
    "lib 1.20.3\n\n## Patched versions\nlib 1.20.4",
    "**Affected:**\nlib@1.20.3\n**Not affected:**\nlib@1.20.4",
    "lib\n  - 1.20.3\n  - 1.20.4",
    "lib:\n  >=1.20.0 <1.20.4",
    "lib\n  versions: 1.20.3",
]


def test_an_ambiguous_list_blocks_nothing(bench, run):
    before = bench.admin.must("GET", "/blocks")["total"]
    for text in AMBIGUOUS:
        code, _, err = run(text, "block", "add", "--format", "npm", "--reason", "worm")
        assert code == 1 and "line " in err, text
        assert bench.admin.must("GET", "/blocks")["total"] == before, text


def test_a_dry_run_shows_only_the_affected_versions(bench, run):
    before = bench.admin.must("GET", "/blocks")["total"]
    for text in (
        "Package,Affected,Patched\nlib,1.20.3,1.20.4",
        "| Patched | Package | Vulnerable |\n|--|--|--|\n| 1.20.4 | lib | 1.20.3 |",
        "package,fixed_version,version\nlib,1.20.4,1.20.3",
        "Package,Affected versions,Status\nlib,1.20.3,fixed",
    ):
        code, out, err = run(text, "block", "add", "--format", "npm", "--reason", "worm", "--dry-run")
        assert code == 0, (text, err)
        assert out.startswith("Would block npm package lib, versions 1.20.3. It matches 0 stored versions.")
    assert bench.admin.must("GET", "/blocks")["total"] == before


def test_a_tag_without_digits_is_a_version(run):
    block = "block", "add", "--reason", "worm", "--dry-run", "--json"
    for prefix, options in ("docker:", ()), ("", ("--format", "docker")):
        text = "".join(f"{prefix}{line}\n" for line in ("team/app:latest", "team/app:1.2", "team/other"))
        code, out, err = run(text, *block, *options)
        assert [each["versions"] for each in json.loads(out)] == ["latest", "1.2"]
        assert code == 1 and "line 3: this line has no version" in err
