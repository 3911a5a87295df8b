# SPDX-License-Identifier: Apache-2.0
"""Chooses `if` conditions, and copies the sources with a switch in each of them."""
import collections
import hashlib
import pathlib
import re
import shutil
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2]
NOT_CODE = re.compile(r'''/\*.*?\*/|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|^#(?:\\\n|[^\n])*''', re.S | re.M)

# `key` stays the same when other lines change. The condition is text[begin:end], with its parentheses.
Mutant = collections.namedtuple("Mutant", "key path line begin end condition")


def files(*folders):
    command = ["git", "ls-files", "--cached", "--others", "--exclude-standard", *folders]
    return subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout.splitlines()


def conditions(path):
    text, seen = (ROOT / path).read_text(), collections.Counter()
    code = NOT_CODE.sub(lambda m: " " * len(m[0]), text)
    for match in re.finditer(r"\bif \(", code):
        begin, end, depth = match.end() - 1, match.end(), 1
        while depth:
            depth += {"(": 1, ")": -1}.get(code[end], 0)
            end += 1
        condition = " ".join(text[begin:end].split())
        seen[condition] += 1
        yield Mutant(f"{path} {condition} {seen[condition]}", path, text.count("\n", 0, begin) + 1, begin,
                     end, condition)


def choose(areas, seed, count):
    """Each condition has the same chance. A change of the sources keeps most of the choice."""
    found = [m for path in files(*areas) if path.endswith(".c") for m in conditions(path)]
    return sorted(sorted(found, key=lambda m: hashlib.sha256(f"{seed} {m.key}".encode()).digest())[:count])


def with_switches(text, numbered):
    for number, m in sorted(numbered, key=lambda pair: -pair[1].begin):
        text = f"{text[:m.begin]}(mutant_is_on({number}) != !!{text[m.begin:m.end]}){text[m.end:]}"
    return "int mutant_is_on(int); " + text


def copy_sources(mutants, folder):
    """Leaves files alone that are the same, so that a second build is short."""
    for path in files():
        data, mine = (ROOT / path).read_bytes(), [pair for pair in enumerate(mutants) if pair[1].path == path]
        data = with_switches(data.decode(), mine).encode() if mine else data
        target = folder / ("src/base/switch.c" if path == "tests/mutation/switch.c" else path)
        if not target.exists() or target.read_bytes() != data:
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(data)
            shutil.copymode(ROOT / path, target)
