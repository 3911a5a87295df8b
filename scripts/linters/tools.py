# SPDX-License-Identifier: Apache-2.0
"""Decides which tool checks which file, runs the tools in parallel and turns their output into findings.

The rules are in .config, except for .clang-tidy, which editors look for at the root. Missing tools are
installed on first use.
"""

import concurrent.futures
import functools
import json
import os
import re
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

from . import cache
from .tree import ROOT, Finding, language

Run = subprocess.CompletedProcess[str]
Job = Callable[[], list[Finding]]

JOBS_PER_REPORT = 50
CLANG_TIDY = "clang-tidy-22"
# Only "deep" checks the spelling of identifiers and literals, which is slow because of the system's headers.
# "usual" gives the static analyzer 15,000 steps for the paths of each function, and "deep" its own 225,000.
NO_SPELLING = "-bugprone-reserved-identifier,-misc-misleading-identifier,-cert-dcl16-c"
DEPTHS = {"fast": [f"--checks={NO_SPELLING},-clang-analyzer-*"],
          "usual": [f"--checks={NO_SPELLING}", "--extra-arg=-Xclang", "--extra-arg=-analyzer-config",
                    "--extra-arg=-Xclang", "--extra-arg=max-nodes=15000"],
          "deep": []}
ESLINT_CONFIG, TSC_CONFIG = ".config/eslint.config.cjs", ".config/tsconfig.json"
NPM_PACKAGES = "tests/support/npm/linters.json"
UNTYPED_FOLDERS = ("tests/", "chaos/")
# clang-tidy, mypy and shellcheck can all print "PATH:LINE:COLUMN: LEVEL: TEXT [RULE]".
GCC_FORMAT = re.compile(r"^(?P<path>[^:\n]+):(?P<line>\d+):(?:\d+:)? (?:error|warning|note): "
                        r"(?P<text>.*?) +\[(?P<rule>[\w.-]+)[^\] ]*\]$", re.M)
TSC_FORMAT = re.compile(r"^(?P<path>.+?)\((?P<line>\d+),\d+\): error (?P<rule>TS\d+): (?P<text>.*)$", re.M)


class ToolError(Exception):
    """A tool could not be installed, or it failed without a finding."""


def run(*command: str, env: dict[str, str] | None = None) -> Run:
    return subprocess.run(command, cwd=ROOT, env=os.environ | (env or {}), stdin=subprocess.DEVNULL,
                          capture_output=True, text=True, errors="replace", check=False)


def failure(result: Run) -> ToolError:
    """Standard output comes last, so that clang-tidy's long list of headers does not displace its finding."""
    output = (result.stderr + result.stdout).strip()[-2000:]
    return ToolError(f"{Path(result.args[0]).name} ended with status {result.returncode}: {output}")


@functools.cache
def output_of(*command: str) -> str:
    result = run(*command)
    if result.returncode:
        raise failure(result)
    return result.stdout.strip()


def install_debian_packages() -> list[Finding]:
    if not all(shutil.which(program) for program in (CLANG_TIDY, "shellcheck", "npm")):
        output_of("scripts/deps", "lint")
    return []


def python_program(name: str) -> str:
    return f"{output_of('scripts/python-clients', 'linters')}/{name}"


def node_modules() -> str:
    return f"{output_of('scripts/npm-install', 'linters')}/node_modules"


def relative(path: str) -> str:
    return os.path.relpath(ROOT / path, ROOT)


def parse(tool: str, pattern: re.Pattern[str], result: Run) -> list[Finding]:
    findings = [Finding(relative(match["path"]), int(match["line"]), f"{tool} {match['rule']}", match["text"])
                for match in pattern.finditer(result.stdout)]
    if result.returncode and not findings:
        raise failure(result)
    return findings


def clang_tidy(name: str, depth: str) -> list[Finding]:
    """Checks one source file, or one header on its own."""
    flags = (ROOT / "compile_flags.txt").read_text().splitlines()
    # -H prints the headers that the file includes, for the cache.
    arguments = ["--quiet", "--config-file=.clang-tidy", name, "--", "-xc", "-H", *flags]
    version = output_of(CLANG_TIDY, "--version").splitlines()[0]
    # A file that has passed at a greater depth needs no second look.
    depths = list(DEPTHS)
    keys = [cache.key([version, *DEPTHS[each], *arguments], [name, ".clang-tidy"])
            for each in depths[depths.index(depth):]]
    if any(map(cache.is_clean, keys)):
        return []
    result = run(CLANG_TIDY, *DEPTHS[depth], *arguments)
    findings = parse("clang-tidy", GCC_FORMAT, result)
    if not findings:
        headers = re.findall(r"^\.+ (.*)$", result.stderr, re.M)
        cache.remember_clean(keys[0], [name, *(header.removeprefix(f"{ROOT}/") for header in headers)])
    return findings


def ruff(names: list[str]) -> list[Finding]:
    result = run(python_program("ruff"), "check", "--config=.config/ruff.toml", "--no-cache",
                 "--output-format=json", "--", *names)
    if result.returncode > 1:
        raise failure(result)
    return [Finding(relative(item["filename"]), item["location"]["row"], f"ruff {item['code']}",
                    item["message"]) for item in json.loads(result.stdout)]


def mypy(names: list[str], untyped: list[str]) -> list[Finding]:
    """`untyped` are the files that need no types. Typed code may call their functions all the same."""
    modules = sorted({Path(name).stem for name in untyped if name.endswith(".py")})
    allowed = [f"--untyped-calls-exclude={module}" for module in modules if module.isidentifier()]
    with_libraries = f"--python-executable={output_of('scripts/python-clients', 'tests')}/python"
    result = run(python_program("mypy"), "--config-file=.config/mypy.ini", with_libraries, *allowed, "--",
                 *names)
    return parse("mypy", GCC_FORMAT, result)


def shellcheck(names: list[str]) -> list[Finding]:
    """Also reads the files that a script sources, and looks for them beside the script."""
    result = run("shellcheck", "--format=gcc", "--external-sources", "--source-path=SCRIPTDIR", "--", *names)
    return parse("shellcheck", GCC_FORMAT, result)


def eslint(names: list[str]) -> list[Finding]:
    keys = {name: cache.key(["eslint"], [name, ESLINT_CONFIG, NPM_PACKAGES]) for name in names}
    changed = [name for name in names if not cache.is_clean(keys[name])]
    if not changed:
        return []
    modules = node_modules()
    result = run(f"{modules}/.bin/eslint", f"--config={ESLINT_CONFIG}", "--format=json", "--", *changed,
                 env={"NODE_PATH": modules})
    if result.returncode > 1 or not result.stdout:
        raise failure(result)
    findings = []
    for report in json.loads(result.stdout):
        name = relative(report["filePath"])
        findings += [Finding(name, item.get("line", 1), f"eslint {item['ruleId'] or 'error'}",
                             item["message"]) for item in report["messages"]]
        if not report["messages"]:
            cache.remember_clean(keys[name], [name])
    return findings


def tsc(names: list[str], console: list[str]) -> list[Finding]:
    """tsc reads the whole console, because modules get their types from each other. Only `names` count."""
    key = cache.key(["tsc", *names], [*console, TSC_CONFIG, NPM_PACKAGES])
    if cache.is_clean(key):
        return []
    result = run(f"{node_modules()}/.bin/tsc", "--project", TSC_CONFIG, "--pretty", "false")
    if re.search(r"^error TS", result.stdout, re.M):
        raise failure(result)
    # After a syntax error (TS1000 to TS1999) tsc checks no types at all, so that error counts in any file.
    findings = [finding for finding in parse("tsc", TSC_FORMAT, result)
                if finding.path in names or finding.path not in console
                or re.fullmatch(r"tsc TS1\d{3}", finding.rule)]
    if not findings:
        cache.remember_clean(key, console)
    return findings


def jobs_for(names: list[str], tree: list[str], exempt: set[str], depth: str) -> list[Job]:
    def needs_types(name: str) -> bool:
        return name not in exempt and not name.startswith(UNTYPED_FOLDERS)

    languages = {name: language(name) for name in names if name not in exempt}
    c, python, shell, javascript = ([name for name in languages if languages[name] == wanted]
                                    for wanted in ("c", "python", "shell", "javascript"))
    untyped = [name for name in tree if not needs_types(name)]
    console = [name for name in tree if name.startswith("console/")]
    batches: list[tuple[Callable[[list[str]], list[Finding]], list[str]]] = [
        (functools.partial(mypy, untyped=untyped), [name for name in python if needs_types(name)]),
        (functools.partial(tsc, console=console), [name for name in javascript if name in console]),
        (eslint, javascript),
        (ruff, python),
        (shellcheck, shell),
    ]
    jobs: list[Job] = [functools.partial(tool, files) for tool, files in batches if files]
    return jobs + [functools.partial(clang_tidy, name, depth) for name in c]


def findings_of(job: Job) -> list[Finding]:
    try:
        return job()
    except (ToolError, OSError) as error:
        return [Finding("scripts/lint", 1, "tool", str(error))]


def check(names: list[str], tree: list[str], exempt: set[str], depth: str) -> list[Finding]:
    """Checks those of `names` that are not exempt. `tree` holds the names of all files."""
    jobs = jobs_for(names, tree, exempt, depth)
    # Debian's packages come first, because the other tools are installed with them.
    if jobs and (failed := findings_of(install_debian_packages)):
        return failed
    findings: set[Finding] = set()
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        for done, found in enumerate(pool.map(findings_of, jobs), 1):
            findings.update(found)
            if done % JOBS_PER_REPORT == 0:
                print(f"[{done}/{len(jobs)}] checked", flush=True)
    return sorted(findings)
