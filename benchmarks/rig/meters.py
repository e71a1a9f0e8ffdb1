"""Reads the CPU time, memory and wake-ups of processes from /proc."""
import collections
import contextlib
import os
import re
from collections.abc import Iterable, Iterator
from pathlib import Path

TICKS = os.sysconf("SC_CLK_TCK")


def read(file: Path) -> str:
    """Returns an empty text if the process has exited."""
    try:
        return file.read_text()
    except (FileNotFoundError, ProcessLookupError):
        return ""


def stat_fields(task: Path) -> list[str]:
    """Returns the fields of proc_pid_stat(5), from the third on."""
    return read(task / "stat").rpartition(")")[2].split()


def entries(folder: Path) -> list[Path]:
    try:
        return list(folder.iterdir())
    except (FileNotFoundError, ProcessLookupError):
        return []


def machine_idle_seconds() -> float:
    """Adds up all cores, and includes the time in which they waited for a disk."""
    return sum(map(int, read(Path("/proc/stat")).split()[4:6])) / TICKS


class Meter:
    """Measures some processes together with all their descendants."""

    def __init__(self, pids: Iterable[int]) -> None:
        self.roots = list(pids)

    def processes(self) -> list[Path]:
        children = collections.defaultdict(list)
        for process in entries(Path("/proc")):
            if process.name.isdigit() and (fields := stat_fields(process)):
                children[int(fields[1])].append(int(process.name))
        found = list(self.roots)
        for pid in found:
            found += children[pid]
        return [Path("/proc", str(pid)) for pid in found]

    def threads(self) -> Iterator[Path]:
        return (thread for process in self.processes() for thread in entries(process / "task"))

    def cpu_seconds(self) -> float:
        """Includes the descendants that have exited."""
        return sum(int(ticks) for process in self.processes() for ticks in stat_fields(process)[11:15]) / TICKS

    def memory_mib(self) -> float:
        """Returns the proportional set size."""
        return sum(int(size) for process in self.processes()
                   for size in re.findall(r"^Pss: +(\d+)", read(process / "smaps_rollup"), re.M)) / 1024

    def resident_mib(self) -> float:
        """Unlike the proportional size, this is cheap to read and does not depend on other processes."""
        return sum(int(size) for process in self.processes()
                   for size in re.findall(r"^VmRSS:\s+(\d+)", read(process / "status"), re.M)) / 1024

    def compiler_ms(self) -> collections.Counter[Path]:
        """Returns the CPU time of each thread of .NET's optimizing compiler. It exits after four idle seconds."""
        return collections.Counter({thread: sum(map(int, stat_fields(thread)[11:13])) * 1000 // TICKS
                                    for thread in self.threads() if read(thread / "comm").startswith(".NET Tiered")})

    def handles(self) -> int:
        return sum(len(entries(process / "fd")) for process in self.processes())

    def wake_ups(self) -> collections.Counter[Path]:
        """Counts the context switches of each thread. Subtract an earlier reading, and take the total."""
        return collections.Counter({
            thread: sum(map(int, re.findall(r"ctxt_switches:\s+(\d+)", read(thread / "status"))))
            for thread in self.threads()})

    def pin(self, *cores: int) -> None:
        for thread in self.threads():
            with contextlib.suppress(ProcessLookupError):
                os.sched_setaffinity(int(thread.name), cores)
