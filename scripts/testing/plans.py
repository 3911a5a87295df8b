# SPDX-License-Identifier: Apache-2.0
"""The steps of each tier, shard and name, in the order in which they run."""
import concurrent.futures
import dataclasses
import datetime
import os
import pathlib
from collections.abc import Callable

from . import names, needs, parts, shards
from .names import Selection
from .parts import Tier
from .record import Record, Subject
from .report import Result

Action = Callable[[], list[Result]]


class UsageError(Exception):
    pass


@dataclasses.dataclass
class Step:
    name: str
    action: Action
    packages: tuple[str, ...] = ()  # the groups of scripts/deps that it needs
    # The result of a background step does not depend on how busy the machine is. It runs with the lowest
    # priority, in the time that the tests with real processes leave idle.
    background: bool = False


def build_release() -> list[Result]:
    parts.build("release", "panterad")
    return []


def build_and_fetch() -> list[Result]:
    """The downloads use the time of the builds."""
    with concurrent.futures.ThreadPoolExecutor(1) as beside:
        tools = beside.submit(parts.fetch_tools)
        parts.build("release", "panterad", "simulate")
        parts.build("debug")
    return tools.result()


@dataclasses.dataclass
class Planner:
    tier: Tier
    resume: bool = False

    def recorded(self, name: str, action: Action, *packages: str) -> Step:
        """A step that a resumed run repeats as a whole, unless it has passed."""
        subjects: list[Subject] = [name, *names.ROOT.glob(f"{name}/test_*.py")]  # Only chaos has such files.

        def run() -> list[Result]:
            record = Record.of(self.tier.name, self.tier.night.options if self.tier.has_long else "")
            if self.resume and all(map(record.has, subjects)):
                return [Result(name, "passed earlier")]
            record.remove(*subjects)
            results = action()
            if all(result.is_good for result in results):
                record.add(*subjects)
            return results
        return Step(name, run, packages)

    def processes(self, name: str, selection: Selection, *packages: str) -> Step:
        return Step(name, lambda: parts.processes(name, selection, self.tier, self.resume), packages)

    def fixed_steps(self) -> dict[str, Step]:
        tier = self.tier
        steps = [Step("lint", lambda: parts.lint(tier), ("lint",)),  # It has its own cache.
                 self.recorded("unit", lambda: parts.unit(tier.units_among(names.unit_files())), "unit"),
                 self.recorded("simulation", lambda: parts.simulation(tier), "build"),
                 self.recorded("libraft", lambda: parts.second_libraft(tier), "unit", "libraft"),
                 self.recorded("chaos", lambda: parts.chaos(tier), *needs.of_folders(["chaos"])),
                 self.recorded("tsan", parts.tsan, "clang"),
                 self.recorded("fuzz", lambda: parts.fuzz(tier), "clang")]
        return {step.name: step for step in steps}

    def quick(self) -> list[Step]:
        selection = names.quick()
        return [Step("build", build_release, ("quick",)),
                self.processes("quick", selection),
                self.recorded("unit, optimized", lambda: parts.unit_without_sanitizers(selection.units))]

    def full(self) -> list[Step]:
        steps = self.fixed_steps()
        return [Step("build", build_and_fetch, ("test",)),
                dataclasses.replace(steps["lint"], background=True),
                dataclasses.replace(steps["simulation"], background=True),
                steps["chaos"],  # It mostly waits, so the background steps can use the idle cores.
                steps["unit"],
                self.processes("processes", Selection([], names.pytest_files()))]

    def long(self) -> list[Step]:
        """All shards on one machine. Their files share the workers, so that none waits for the last slow
        file of a shard."""
        steps = self.fixed_steps()
        files = names.pytest_files()
        return [Step("build", build_and_fetch, ("test",)),
                *(dataclasses.replace(steps[name], background=True)
                  for name in ("simulation", "libraft", "lint")),
                *(steps[name] for name in ("chaos", "unit", "tsan", "fuzz")),
                self.processes("long", Selection([], files), *needs.of_files(files))]

    def newest_clients(self) -> Step:
        selection = Selection([], names.matching(*shards.NEWEST_FILES).files)

        def run() -> list[Result]:
            os.environ["PANTERA_TEST_NEWEST"] = datetime.date.today().isoformat()  # names the tools' folders
            try:
                return parts.processes(shards.NEWEST, selection, Tier("all"), self.resume)
            finally:
                del os.environ["PANTERA_TEST_NEWEST"]
        return Step(shards.NEWEST, run, needs.of_files(selection.files))

    def shard(self, name: str) -> list[Step]:
        if name == shards.NEWEST:
            return [self.newest_clients()]
        if name not in shards.SHARDS:
            raise UsageError(f"there is no shard '{name}'")
        steps = [self.fixed_steps()[part] for part in shards.SHARDS[name].parts]
        selection = shards.selection(name)
        if selection.files:
            steps.append(self.processes(f"long-{name}", selection, *needs.of_files(selection.files)))
        return steps

    def named(self, name: str) -> list[Step]:
        if name == "quick":
            return self.quick()
        if step := self.fixed_steps().get(name):
            return [step]
        selection, steps = names.selection(name), []
        if not selection.units and not selection.files:
            raise UsageError(f"no test belongs to '{name}'")
        units = self.tier.units_among(selection.units)
        if not units and not selection.files:
            raise UsageError(f"this tier has no test of '{name}'; try scripts/test all {name}")
        packages = needs.of_folders([name]) if name in names.formats() else needs.of_files(selection.files)
        name = pathlib.Path(name).stem  # it also names the log, so it must not be a path
        if units:
            steps.append(Step(f"{name}, unit", lambda: parts.unit(units), ("unit",)))
        if selection.files:
            steps.append(self.processes(name, selection, *packages))
        return steps
