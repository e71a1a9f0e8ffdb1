"""Limits the CPU time of a running process, with version 1 or 2 of control groups."""
import contextlib
import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path("/sys/fs/cgroup")
PERIOD_MICROSECONDS = 100_000  # as in Docker and Kubernetes


@contextlib.contextmanager
def cpu_quota(pid: int, cores: float) -> Iterator[None]:
    memberships, quota = Path(f"/proc/{pid}/cgroup").read_text(), round(cores * PERIOD_MICROSECONDS)
    if version1 := re.search(r"[:,]cpu(?:,\w+)*:/(.*)", memberships):
        parent = previous = ROOT / "cpu" / version1[1]
        limits = {"cpu.cfs_period_us": str(PERIOD_MICROSECONDS), "cpu.cfs_quota_us": str(quota)}
    else:
        # In version 2, only the root may have both processes and limited groups.
        parent, previous = ROOT, ROOT / re.findall(r"^0::/(.*)", memberships, re.M)[0]
        (ROOT / "cgroup.subtree_control").write_text("+cpu")
        limits = {"cpu.max": f"{quota} {PERIOD_MICROSECONDS}"}
    group = parent / f"mailbench-{pid}"
    group.mkdir()
    try:
        for name, value in limits.items():
            (group / name).write_text(value)
        (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            (previous / "cgroup.procs").write_text(str(pid))
        with contextlib.suppress(OSError):  # a thread that is exiting keeps the group busy
            group.rmdir()
