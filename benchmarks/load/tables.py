"""Writes a table of results into docs/performance.md, with a caption that says when and where it was measured."""
import os
import re
import subprocess
import time
from collections.abc import Iterable
from pathlib import Path


def caption(day: str | None = None) -> str:
    """Describes this machine and checkout, so a report must be written where its figures were measured."""
    cpu = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.M)
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2 ** 30
    git = subprocess.run(
        ["git", "rev-parse", "--short=8", "HEAD"], cwd=Path(__file__).parent, capture_output=True, text=True)
    commit = f" at commit {git.stdout.strip()}" if git.returncode == 0 else ""
    return (f"Measured on {day or time.strftime('%Y-%m-%d', time.gmtime())}{commit}. Hardware: {os.cpu_count()} cores "
            f"({cpu[1] if cpu else os.uname().machine}), {memory:.0f} GiB of memory.")


def tls_lines(negotiated: Iterable[tuple[str, str]]) -> list[str]:
    """Takes pairs of a server's name and the TLS parameters that it negotiated. A difference is made visible."""
    pairs = sorted(set(negotiated))
    if len({name for name, _ in pairs}) > 1 and len({parameters for _, parameters in pairs}) == 1:
        return [f"Both sides negotiated {pairs[0][1]}."]
    return [f"{name} negotiated {parameters}." for name, parameters in pairs]


def write(document: str | None, script: str, lines: list[str]) -> None:
    """Prints the lines, and replaces the text between the script's markers if there is a document."""
    table = "\n".join(lines)
    print(table, flush=True)
    if document:
        begin, end = (f"<!-- {word}: written by benchmarks/{script} -->" for word in ("begin", "end"))
        if begin not in Path(document).read_text():
            raise SystemExit(f"{document} has no place for this table. Add the lines {begin} and {end}.")
        head, rest = Path(document).read_text().split(begin, 1)
        Path(document).write_text(f"{head}{begin}\n\n{table}\n\n{end}{rest.split(end, 1)[1]}")
