"""The options, output and exit code that benchmarks have in common."""
import argparse
import sys
import time
from pathlib import Path

import tables
from rig.nodes import PROGRAM

WRONG_RESULT, MISSED_BUDGET = 1, 3


def parser(description: str | None) -> argparse.ArgumentParser:
    created = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    created.add_argument("--program", type=lambda path: str(Path(path).resolve()), default=PROGRAM,
                         help="measure this build")
    created.add_argument("--write", metavar="DOCUMENT", help="replace the benchmark's table in this document")
    add_check(created)
    return created


def add_check(options: argparse.ArgumentParser) -> None:
    options.add_argument("--check", action="store_true", help=f"exit with {MISSED_BUDGET} if a budget is missed")


def budget_code(options: argparse.Namespace, is_met: bool) -> int:
    """Returns the exit code of a script that prints its own tables."""
    return MISSED_BUDGET if options.check and not is_met else 0


def progress(text: str) -> None:
    print(time.strftime("%T"), text, file=sys.stderr, flush=True)


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 else f"{value:.3g}"


def table(heading: list[str], rows: list[list[str]]) -> list[str]:
    return [f"| {' | '.join(heading)} |", "|---" * len(heading) + "|", *(f"| {' | '.join(row)} |" for row in rows)]


class Report:
    def __init__(self, script: str, options: argparse.Namespace) -> None:
        self.script, self.options, self.caption = script, options, tables.caption()
        self.wrong: list[str] = []
        self.missed: list[str] = []

    def require(self, holds: bool, problem: str) -> None:
        if not holds:
            self.wrong.append(f"Wrong result: {problem}")

    def budget(self, holds: bool, problem: str) -> None:
        if not holds and self.options.check:
            self.missed.append(f"Missed budget: {problem}")

    def finish(self, lines: list[str], *remarks: str) -> int:
        """Prints the table, writes it to the document if there is one, and returns the exit code."""
        tables.write(self.options.write, self.script, [*lines, "", self.caption, *remarks])
        for problem in self.wrong + self.missed:
            print(problem, file=sys.stderr)
        return WRONG_RESULT if self.wrong else MISSED_BUDGET if self.missed else 0
