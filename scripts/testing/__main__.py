# SPDX-License-Identifier: Apache-2.0
"""Turns the words of the command line into a plan of parts, and runs the plan."""
import argparse
import concurrent.futures
import dataclasses
import datetime
import os
import sys
import textwrap
import threading
import time
from typing import NoReturn

from . import interrupt, machine, names, parts, report
from .night import Night
from .parts import Tier
from .plans import Planner, Step, UsageError
from .report import Part, Result
from .shards import NEWEST, SHARDS

TIERS = ("full", "long", "all")
COMMANDS = """\
scripts/test                     the quick tier: unit tests, every format, and a cluster of three nodes
scripts/test NAME...             the tests of an area, format or file, without the long ones
scripts/test full                all tests except the long ones; this is what CI runs
scripts/test long                tonight's share of the long tests
scripts/test long --shard SHARD  one shard of that; repeat the option to run several
scripts/test long NAME...        the long tests of an area, format or file, with the cases of all nights
scripts/test all [NAME...]       the full tier and all long tests

--night DATE   runs the share and the simulation's seeds of another night, such as 2027-01-04
--week         runs the shares of all seven nights, as before a release
--resume       leaves out what has already passed with the same sources
--list-shards  prints the names of the shards that make up the long tier
"""
BEYOND_FULL = ("  scripts/test long: harsh conditions, older releases, packages, ThreadSanitizer and fuzzing",
               "  tests/k8s: the Helm chart on Kubernetes", "")
BEYOND_QUICK = ("  scripts/test full: real clients, buckets, upgrades, the console, single sign-on, hosting,",
                "    most scenarios of each area, sanitizers, the simulation and the linters", *BEYOND_FULL)


@dataclasses.dataclass
class Plan:
    steps: list[Step]
    not_run: tuple[str, ...] = ()
    night: Night | None = None  # if it has long tests


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        raise UsageError(message)


def usage() -> str:
    fixed = list(Planner(Tier("full")).fixed_steps())
    lists = {"parts": fixed + [folder for folder in names.folders() if folder not in fixed],
             "areas": list(names.areas()),
             "formats": sorted(names.formats()),
             "or": ["a test file, or a word of its name, such as backup"],
             "shards": [*SHARDS, NEWEST]}
    return "\n".join([
        COMMANDS,
        *(textwrap.fill(" ".join(words), 100, initial_indent=f"{kind:9}", subsequent_indent=" " * 9)
          for kind, words in lists.items())])


def perform(step: Step) -> Part:
    started = time.monotonic()
    try:
        parts.install_packages(*step.packages)
        results = step.action()
    except (parts.BuildError, OSError) as error:
        results = [Result(step.name, "failed", str(error))]
    part = Part(step.name, results, time.monotonic() - started)
    print(f"{part.name}: {report.verdict(part)}, {report.clock(part.seconds)}", file=sys.stderr, flush=True)
    return part


def lowest_priority() -> None:
    """Linux gives each thread a priority of its own, which the thread's children inherit."""
    os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), 19)


def perform_all(plan: list[Step]) -> list[Part]:
    done, started = [], []
    with concurrent.futures.ThreadPoolExecutor(1, initializer=lowest_priority) as background:
        for step in plan:
            if step.background:
                started.append(background.submit(perform, step))
                continue
            done.append(perform(step))
            if step.name == "build" and done[-1].results:
                break  # every later part would only report the same error
    return done + [future.result() for future in started]


def long_plan(steps: list[Step], night: Night) -> Plan:
    others = () if night.is_whole_week else ("  the other nights' cases, which --week adds", "")
    return Plan(steps, others, night)


def whole_plan(tier: Tier, resume: bool) -> Plan:
    for shortcoming in machine.shortcomings(tier.has_long):
        print(f"scripts/test: warning: {shortcoming}", file=sys.stderr)
    steps = [] if tier.name == "long" else Planner(Tier("full"), resume).full()
    if not tier.has_long:
        return Plan(steps, BEYOND_FULL)
    return long_plan(steps + Planner(Tier("long", tier.night), resume).long(), tier.night)


def date_of(text: str) -> datetime.date:
    try:
        return datetime.date.fromisoformat(text)
    except ValueError:
        raise UsageError(f"--night takes a date such as 2027-01-04, not '{text}'") from None


def plan_of(words: list[str]) -> Plan:
    parser = Parser(add_help=False, allow_abbrev=False)
    parser.add_argument("words", nargs="*")
    parser.add_argument("--shard", action="append")
    parser.add_argument("--resume", action="store_true")
    parser.add_argument("--night", default=datetime.date.today().isoformat())
    parser.add_argument("--week", action="store_true")
    options = parser.parse_intermixed_args(words)
    tiers = {word for word in options.words if word in TIERS}
    chosen = [word for word in options.words if word not in TIERS]
    if len(tiers) + ("quick" in chosen) > 1:
        raise UsageError("choose one of quick, full, long and all")
    if wrong := machine.wrong_numbers():
        raise UsageError("; ".join(wrong))

    night = Night(date_of(options.night), is_whole_week=options.week or options.words != ["long"])
    planner = Planner(Tier(tiers.pop() if tiers else "full", night), options.resume)
    if options.shard:
        if options.words != ["long"]:
            raise UsageError("only the whole long tier has shards; run scripts/test long --shard SHARD")
        return long_plan([step for name in options.shard for step in planner.shard(name)], night)
    if options.words in ([], ["quick"]):
        return Plan(planner.quick(), BEYOND_QUICK)
    if chosen:
        return Plan([step for name in chosen for step in planner.named(name)])
    return whole_plan(planner.tier, options.resume)


def main(words: list[str]) -> int:
    if "--help" in words or "-h" in words:
        print(usage())
        return 0
    if "--list-shards" in words:
        print(*SHARDS, sep="\n")
        return 0
    try:
        plan = plan_of(words)
    except UsageError as error:
        print(f"scripts/test: {error}.\n\n{usage()}", file=sys.stderr)
        return 2
    print(f"scripts/test: the logs are in {parts.LOGS}", file=sys.stderr)
    if plan.night:
        print(f"scripts/test: to repeat or resume this run on another day, add {plan.night.options}",
              file=sys.stderr)
    started = time.monotonic()
    interrupt.listen()
    try:
        done = perform_all(plan.steps)
    except interrupt.InterruptError:
        print("scripts/test: interrupted; add --resume to continue", file=sys.stderr)
        return 128 + interrupt.received[0]
    print(*report.summary(done, time.monotonic() - started, plan.not_run), sep="\n")
    return 0 if report.succeeded(done) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
