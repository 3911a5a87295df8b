# SPDX-License-Identifier: Apache-2.0
"""`block add --from` never blocks a version that the list calls fixed."""

import json

import pytest

from command_line import FAILED, Cli


@pytest.fixture(name="block")
def _block(bench, tmp_path):
    """Returns the exit code, the packages that would be blocked, and the errors."""
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()

    def block(text):
        (tmp_path / "list").write_text(text)
        options = "--format", "npm", "--reason", "worm", "--dry-run", "--json"
        process = cli.start("block", "add", "--from", "list", *options)
        out, err = process.communicate(timeout=60)
        return process.returncode, [made["package"] for made in json.loads(out or "[]")], err

    return block


def test_a_row_that_includes_its_fixed_version_is_not_blocked(block):
    contradictions = ["npm,a,2.x,2.1.3", "npm,b,all,>= 2.1.3", 'npm,c,<3.0.1,"2.1.3, 3.0.1"',
                      "npm,pkg:npm/%40s/d,<=2.1.3,`v2.1.3`", "pypi,e,>=1.0,2.1.3", "maven,g:f,2.+,2.1.3"]
    consistent = ["npm,g,<2.1.3,2.1.3", "npm,h,<=2.1.2,> 2.1.2", "npm,i,*,None", "npm,j,>=2.0.0,< 2.0.0",
                  "npm,k,2.x,"]
    titles = "Ecosystem,Package,Affected,Patched"
    code, blocked, err = block("\n".join([titles, *contradictions, *consistent]))
    assert (code, blocked) == (FAILED, list("ghijk")), err
    assert err.count("would also block the fixed version") == len(contradictions), err
    assert block("Package,Affected,Patched\nlib,,2.1.3")[:2] == (FAILED, [])


@pytest.mark.parametrize("text", [
    "| Package | Affected |\n|--|--|\n| lib | 2.1.2 |\n\n| Package | Patched |\n|--|--|\n| lib | 2.1.3 |",
    "Package,Version\nlib,2.1.2\nPackage,Update to\nlib,2.1.3",
    "Package,Affected before\nlib,2.1.3",
])
def test_a_table_with_unknown_titles_blocks_nothing(block, text):
    code, blocked, err = block(text)
    assert (code, blocked) == (FAILED, []) and "ambiguous" in err, err


def test_a_package_can_be_called_like_a_title(block):
    assert block("Package,Version\nmodule,*\nname,1.0.0")[:2] == (0, ["module", "name"])
