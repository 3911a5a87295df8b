# SPDX-License-Identifier: Apache-2.0
"""scripts/lint runs each of its six tools on the right files. The tests plant findings in a small tree that
has the real scripts and configuration, and no .git."""

import os
import shutil
import subprocess
from pathlib import Path

import pytest

from tools import script

ROOT = Path(__file__).resolve().parents[2]
COPIED = [".python-version",
          "scripts", "tests/support/npm", "src/formats/formats.def", ".clang-format", ".clang-tidy",
          ".config", "compile_flags.txt"]
SPDX = "SPDX-License-Identifier: Apache-2.0"
C = f"/* {SPDX} */\n/* An example. */\n"
PYTHON = f"# {SPDX}\n"
NULL_READ = C + "int first(void)\n{\n    int *none = 0;\n    return *none;\n}\n"
KINDS = C + '#define CLEAR(t) sql_do(t, "DELETE FROM job WHERE id = ?", "i", 1)\n'
UNTYPED = PYTHON + "def same(value):\n    return value\n"

# The file, its text, and the line and rule of the finding.
PLANTED = [
    ("src/base/planted.c", NULL_READ, 6, "clang-tidy clang-analyzer-core.NullDereference"),
    ("src/base/planted.h", C + "#define TWICE(x) x * 2\n", 3, "clang-tidy bugprone-macro-parentheses"),
    ("storage/meta/planted.h", KINDS, 3, "banned"),
    ("tests/unit/base/test_planted.c", NULL_READ, 6, "clang-tidy clang-analyzer-core.NullDereference"),
    ("tests/planted.py", PYTHON + "import os\n", 2, "ruff F401"),
    ("tests/twice.py", PYTHON + "def test_a(): pass\ndef test_a(): pass\n", 3, "ruff F811"),
    ("new/python-script", "#!/usr/bin/env python3\nimport os\n", 2, "ruff F401"),
    ("new/planted.py", UNTYPED, 2, "mypy no-untyped-def"),
    ("new/typed-script", "#!/usr/bin/python3\nCOUNT: int = 'one'\n", 2, "mypy assignment"),
    ("tests/planted.sh", f"#!/bin/sh\n# {SPDX}\nrm $1\n", 3, "shellcheck SC2086"),
    ("new/shell-script", "#!/usr/bin/env bash\ncd /tmp\n", 2, "shellcheck SC2164"),
    ("tests/planted.mjs", "missing();\n", 1, "eslint no-undef"),
    ("new/node-script", "#!/usr/bin/env node\nmissing();\n", 2, "eslint no-undef"),
    ("console/node.js", "process.exit();\n", 1, "eslint no-undef"),
    ("console/planted.js", "/** @type {number} */\nexport const count = 'one';\n", 2, "tsc TS2322"),
    ("console/untyped.js", "export const same = (value) => value;\n", 1, "tsc TS7006"),
]
# Each of these would have a finding if it were new.
EXEMPT = {
    "src/base/old.c": NULL_READ,
    "src/base/old.h": C + "#define TWICE(x) x * 2\n",
    "scripts/old.py": UNTYPED + "import os\nCOUNT: int = 'one'\n",
    "scripts/old-script": f"#!/bin/sh\n# {SPDX}\nrm $1\n",
    "storage/meta/old.h": KINDS,
    "console/old.js": "export const same = (value) => missing(value);\n",
}
# New files that use exempt ones, and files that need no types.
CLEAN = {
    "src/base/user.c": C + '#include "old.h"\n',
    "new/user.py": PYTHON + "import old\n\nold.same(1)\n",
    "console/user.js": "import {same} from './old.js';\n\nsame(document.title);\n",
    "tests/untyped.py": UNTYPED,
    "chaos/untyped.py": UNTYPED,
    "tests/fuzz/corpus/fuzz_words/input.py": "not Python",
}


def write(tree, files):
    for name, text in files.items():
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (tree / name).write_text(text)


def make_tree(tree):
    for name in COPIED:
        (tree / name).parent.mkdir(parents=True, exist_ok=True)
        (shutil.copytree if (ROOT / name).is_dir() else shutil.copy)(ROOT / name, tree / name)
    write(tree, EXEMPT | {".config/lint-exempt": "moved.c -> " + "\n".join(EXEMPT)})
    # The tools are the installed ones, but the cache of clean results starts empty.
    (tree / "build/tools/npm").mkdir(parents=True)
    (tree / "build/tools/npm/linters").symlink_to(script("npm-install", "linters"))
    (tree / "build/tools/python-linters").symlink_to(Path(script("python-clients", "linters")).parent)
    return tree


def lint(tree, *words, **env):
    return subprocess.run([tree / "scripts/lint", *words], cwd=tree, capture_output=True, text=True,
                          env=os.environ | {"PANTERA_TOOLS": str(tree / "build/tools")} | env, check=False)


@pytest.fixture
def tree(tmp_path):
    return make_tree(tmp_path)


@pytest.fixture(scope="module")
def report(tmp_path_factory):
    """One run over all examples, because the tools are slow to start."""
    tree = make_tree(tmp_path_factory.mktemp("lint"))
    files = CLEAN | {name: text for name, text, _, _ in PLANTED}
    write(tree, files)
    return lint(tree, *files, *EXEMPT)


@pytest.mark.parametrize(("name", "line", "rule"), [(name, line, rule) for name, _, line, rule in PLANTED])
def test_a_planted_finding_fails_the_lint_and_is_named(report, name, line, rule):
    assert report.returncode == 1
    assert f"{name}:{line}: {rule}: " in report.stdout, report.stdout + report.stderr


def test_exempt_and_clean_files_have_no_findings(report):
    reported = {line.split(":")[0] for line in report.stdout.splitlines()[:-1]}
    assert reported == {name for name, _, _, _ in PLANTED}, report.stdout


def test_only_the_named_files_are_checked(tree):
    write(tree, {"tests/good.py": PYTHON, "tests/more/bad.py": PYTHON + "import os\n"})
    assert lint(tree, "tests/good.py").returncode == 0
    assert "tests/more/bad.py:2: ruff F401" in lint(tree, "tests/more").stdout
    unknown = lint(tree, "tests/typo.py")
    assert unknown.returncode == 2
    assert "tests/typo.py is not a file" in unknown.stderr


def test_a_clean_fast_run_does_not_hide_the_analyzers_finding(tree):
    write(tree, {"src/base/new.c": NULL_READ})
    assert lint(tree, "--fast", "src/base/new.c").returncode == 0
    assert "NullDereference" in lint(tree, "src/base/new.c").stdout


def test_a_clean_result_hides_no_later_fault_of_layout_or_includes(tree):
    header, included = "include/pantera/base/new.h", "include/pantera/base/sizes.h"
    write(tree, {header: C + '#include "pantera/base/sizes.h"\nextern size_t count;\n',
                 included: C + "#include <stddef.h>\n", ".config/lint-exempt": header})
    assert lint(tree, header).returncode == 0
    write(tree, {included: C})
    assert f"{header}:1: alone: " in lint(tree, header).stdout
    write(tree, {header: C + "extern  int count;\n"})
    assert f"{header}:3: format: " in lint(tree, header).stdout


def test_the_deep_run_finds_a_reserved_identifier(tree):
    write(tree, {"src/base/new.c": C + "int __count;\n"})
    assert "bugprone-reserved-identifier" in lint(tree, "--deep", "src/base/new.c").stdout


def test_a_clean_result_is_reused_until_a_header_or_the_configuration_changes(tree):
    header = C + "enum { PARTS = %d };\n"
    write(tree, {"src/base/old.h": header % 2,
                 "src/base/new.c": C + '#include "old.h"\nint part(int all)\n{\n    return all / PARTS;\n}\n',
                 "build/bin/clang-tidy-22":
                     f'#!/bin/sh\necho "$*" >>build/calls\nexec {shutil.which("clang-tidy-22")} "$@"\n'})
    (tree / "build/bin/clang-tidy-22").chmod(0o755)

    def status_and_runs(*words):
        path = f"{tree}/build/bin:{os.environ['PATH']}"
        status = lint(tree, *words, "src/base/new.c", PATH=path).returncode
        return status, (tree / "build/calls").read_text().count("new.c")

    assert status_and_runs() == (0, 1)
    assert status_and_runs() == (0, 1)
    write(tree, {"src/base/old.h": header % 0})
    assert status_and_runs() == (1, 2)
    assert status_and_runs() == (1, 3)
    write(tree, {"src/base/old.h": header % 2})
    assert status_and_runs() == (0, 3)
    write(tree, {".clang-tidy": "Checks: 'clang-analyzer-*'\n"})
    assert status_and_runs() == (0, 4)
    assert status_and_runs("--deep") == (0, 5)
    write(tree, {"src/base/old.h": header % 3})
    assert status_and_runs("--deep") == (0, 6)
    assert status_and_runs() == (0, 6)
    assert status_and_runs("--fast") == (0, 6)


@pytest.mark.parametrize(("configuration", "name", "text"), [
    (".config/ruff.toml", "tests/new.py", PYTHON),
    (".clang-tidy", "src/base/new.c", C),
    (".config/eslint.config.cjs", "tests/new.mjs", ""),
])
def test_a_tool_that_cannot_run_fails_the_lint(tree, configuration, name, text):
    write(tree, {configuration: "[ broken", name: text})
    result = lint(tree, name)
    assert result.returncode == 1
    assert "scripts/lint:1: tool: " in result.stdout


def test_the_list_is_checked_without_git(tree):
    (tree / "scripts/old.py").unlink()
    result = lint(tree, ".config/lint-exempt")
    assert result.returncode == 1
    assert ".config/lint-exempt:3: exempt: scripts/old.py is gone" in result.stdout
    assert "is checked in part" in result.stdout


def test_only_the_writer_prints_metrics(tree):
    source = C + 'const char *const head = "# TYPE pantera_things gauge\\n";\n'
    write(tree, {"src/base/old.c": source})
    assert "banned: a metric's text: add a row to metrics.def" in lint(tree, "src/base/old.c").stdout


def test_the_projects_own_findings_say_once_what_to_do(tree):
    write(tree, {"src/base/old.c": C + "int  copy(char*to,char*from){\nstrcpy( to,from );return 0;}\n"})
    lines = lint(tree, "src/base/old.c").stdout.splitlines()
    assert lines[:-1] == ["src/base/old.c:3: format: run scripts/format src/base/old.c",
                          "src/base/old.c:4: banned: strcpy(): use snprintf, arena_printf or strbuf_printf"]
