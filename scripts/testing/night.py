# SPDX-License-Identifier: Apache-2.0
"""What differs in the long tier from night to night. A week of nights covers everything."""
import dataclasses
import datetime
from collections.abc import Sequence
from typing import TypeVar

WEEKDAYS = ("Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun")
SEEDS_PER_DATE = 10_000

Item = TypeVar("Item")


def keyword(weekday: int) -> str:
    """tests/support/tiers.py gives this keyword to the pytest cases that run on that weekday only."""
    return f"only_on:{WEEKDAYS[weekday]}"


@dataclasses.dataclass(frozen=True)
class Night:
    date: datetime.date = dataclasses.field(default_factory=datetime.date.today)
    is_whole_week: bool = True

    @property
    def options(self) -> str:
        """The options of scripts/test that choose this night."""
        return f"--night {self.date}" + (" --week" if self.is_whole_week else "")

    @property
    def first_seed(self) -> int:
        """The date stays readable in it: 202701040000."""
        return int(f"{self.date:%Y%m%d}") * SEEDS_PER_DATE

    def share(self, items: Sequence[Item]) -> Sequence[Item]:
        return items if self.is_whole_week else items[self.date.weekday()::len(WEEKDAYS)]

    def narrow(self, keywords: str) -> str:
        """Adds to an expression for pytest's -k, so that it leaves out the cases of other nights."""
        if self.is_whole_week:
            return keywords
        tonight = f"(not only_on: or {keyword(self.date.weekday())})"
        return f"({keywords}) and {tonight}" if keywords else tonight
