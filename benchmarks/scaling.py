#!/usr/bin/python3
"""Measures the rate that 3, 6 and 12 nodes sustain when each has the same small CPU quota.

The clients are those of scenarios/day.json. Run it as root on an idle machine, with postgresql and dnsmasq-base
installed. It takes about seven minutes. With --write, it also writes the chart scaling.svg beside the document.

The result is wrong if an acknowledged message is missing or a node loses its lease. The budgets are 1.7 times the rate
for twice the first size, at most 1.5 times the statements and messages per client, and no failed client.

New nodes are warmed up without a quota. Eight clients per node are in progress at a time, with messages of up to
64 KiB. Each size gets 100 new users per node, so most logins hash a password. Statements include background work;
messages between nodes exclude Akka's heartbeats and gossip. The nodes are the limit if they use 85% of their quotas.
"""
import argparse
import contextlib
import os
import sys
import time
from pathlib import Path
from typing import NamedTuple

from rig import report
from rig.generator import Json, generator, shipped, total
from rig.meters import Meter, machine_idle_seconds
from rig.quota import cpu_quota
from rig.testbed import Testbed, lost_leases, testbed
from scaling_chart import chart

ONE_CORE = ("env", "DOTNET_PROCESSOR_COUNT=1")  # what .NET would detect if the quota applied from the start
USERS_PER_NODE, CLIENTS_PER_NODE, WARM_UP_CLIENTS = 100, 8, 24
OFFERED_RATE_PER_CORE = 300  # far above a node's capacity, so that a finished client is soon replaced
MESSAGE_BYTES_MAX = 64 * 1024  # a few larger messages would decide a short measurement
LEAD_IN_SECONDS = 6
DOUBLED_RATE_MIN, COST_RATIO_MAX = 1.7, 1.5
QUOTA_USED_MIN, MACHINE_BUSY_MAX = 0.85, 0.9


class Figures(NamedTuple):
    rate: float
    statements: float
    messages: float
    failed: int
    node_ms: float
    compiler_ms: float
    quota_used: float
    busiest_quota_used: float
    machine_busy: float

    @property
    def limit(self) -> str:
        if self.quota_used >= QUOTA_USED_MIN:
            return "the nodes"
        return "the machine" if self.machine_busy > MACHINE_BUSY_MAX else "latency or uneven load"


def closed_loop(users: Json, clients: int, cores: float, seconds: int) -> Json:
    scenario = shipped("day", OFFERED_RATE_PER_CORE * cores)
    scenario["sizes"]["histogram"] = [row for row in scenario["sizes"]["histogram"] if row[0] <= MESSAGE_BYTES_MAX]
    return scenario | {"users": users, "concurrency": clients, "duration": f"{seconds}s", "failover": False}


def messages_sent(bed: Testbed) -> float:
    return sum(node.metric("mailcluster_links_frames_sent_total") for node in bed.nodes)


def clocks(bed: Testbed) -> list[float]:
    return [time.monotonic(), machine_idle_seconds(), *(Meter([node.pid]).cpu_seconds() for node in bed.nodes)]


def measure(bed: Testbed, users: Json, options: argparse.Namespace, result: report.Report) -> Figures:
    size, duration, meter = len(bed.nodes), LEAD_IN_SECONDS + options.seconds, Meter(bed.cluster.pids)
    messages = messages_sent(bed)
    with generator(bed.nodes, closed_loop(users, CLIENTS_PER_NODE * size, options.quota * size, duration)) as load:
        bed.database.reset_statements()
        with contextlib.ExitStack() as quotas:
            for node in bed.nodes:
                quotas.enter_context(cpu_quota(node.pid, options.quota))
            load.advance_to(LEAD_IN_SECONDS)
            first, before, compiled = len(load.seconds), clocks(bed), meter.compiler_ms()
            compiled_later = compiled.copy()
            while load.advance() and load.seconds[-1]["at"] < duration:
                if len(load.seconds) % 3 == 0:
                    compiled_later |= meter.compiler_ms()
            window = load.seconds[first:]
            elapsed, idle, *cpu = (now - then for now, then in zip(clocks(bed), before))
            compiled_later |= meter.compiler_ms()
        end = [load.finish()]
        served = total(window, "done")
        if not served:
            raise SystemExit("No client was served.")
        figures = Figures(
            rate=served / (window[-1]["at"] - load.seconds[first - 1]["at"]),
            statements=bed.database.statements() / total(end, "done"),
            messages=(messages_sent(bed) - messages) / total(end, "done"), failed=total(end, "failed"),
            node_ms=1000 * sum(cpu) / served, compiler_ms=(compiled_later - compiled).total() / served,
            quota_used=sum(cpu) / size / elapsed / options.quota, busiest_quota_used=max(cpu) / elapsed / options.quota,
            machine_busy=1 - idle / elapsed / (os.cpu_count() or 1))
        report.progress(f"{size} nodes: {figures}")
        is_clean, findings = load.check(bed.nodes[0])
    result.require(is_clean, f"{size} nodes: missing or wrong messages: {findings}")
    result.require(not lost_leases(bed.nodes), f"{size} nodes: a lease was lost")
    return figures


def grow_and_warm(bed: Testbed, size: int, seconds: int) -> Json:
    """Returns new users for the measurement, so that each size starts with the same mailboxes and caches."""
    added = bed.grow(size, ONE_CORE)
    report.progress(f"{size} nodes own {bed.shards()} shards; the new nodes are warmed up")
    users = bed.add_users(f"measured{size}", USERS_PER_NODE * size)
    others = bed.add_users(f"warm{size}", USERS_PER_NODE * len(added))
    with generator(added, closed_loop(others, WARM_UP_CLIENTS, 1, seconds)) as load:
        load.finish()
    return users


def table(sizes: dict[int, Figures]) -> list[str]:
    first = sizes[min(sizes)]

    def compared(value: float, base: float) -> str:
        return f"{value:.1f} ({value / base:.2f}×)"

    columns = [{
        "Clients per second": compared(each.rate, first.rate),
        "SQL statements per client": compared(each.statements, first.statements),
        "Messages between nodes per client": compared(each.messages, first.messages),
        "CPU ms of the nodes per client": f"{each.node_ms:.1f}",
        "Of that, in .NET's optimizing compiler": f"{each.compiler_ms:.1f}",
        "Failed clients": str(each.failed),
        "Quota used: mean, and busiest node": f"{each.quota_used:.0%}, {each.busiest_quota_used:.0%}",
        "CPU use of the machine": f"{each.machine_busy:.0%}",
        "The rate was limited by": each.limit} for each in sizes.values()]
    return report.table(["Measurement", *(f"{size} nodes" for size in sizes)],
                        [[row, *(column[row] for column in columns)] for row in columns[0]])


def judge(sizes: dict[int, Figures], result: report.Report) -> None:
    first = sizes[min(sizes)]
    if doubled := sizes.get(2 * min(sizes)):
        result.budget(doubled.rate >= DOUBLED_RATE_MIN * first.rate, f"{DOUBLED_RATE_MIN} times the rate")
        result.budget(first.limit == doubled.limit == "the nodes", "the nodes were not the limit")
    for size, each in sizes.items():
        result.budget(each.statements <= COST_RATIO_MAX * first.statements, f"{size} nodes: statements per client")
        result.budget(each.messages <= COST_RATIO_MAX * first.messages, f"{size} nodes: messages per client")
        result.budget(not each.failed, f"{size} nodes: {each.failed} clients failed")


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--nodes", type=int, nargs="+", default=[3, 6, 12], choices=range(2, 21), metavar="SIZE")
    parser.add_argument("--quota", type=float, default=0.1, help="cores for each node")
    parser.add_argument("--delay", type=float, default=2, help="milliseconds to the database and back")
    parser.add_argument("--warm", type=int, default=45, help="seconds of load without quota for each size")
    parser.add_argument("--seconds", type=int, default=35, help="of each measurement")
    options = parser.parse_args()
    result, sizes = report.Report("scaling.py", options), dict[int, Figures]()
    with testbed(options.program, max(options.nodes), options.delay / 1000) as bed:
        try:
            for size in sorted(set(options.nodes)):
                sizes[size] = measure(bed, grow_and_warm(bed, size, options.warm), options, result)
        except (OSError, SystemExit, KeyboardInterrupt) as error:
            if not sizes:
                raise
            result.require(False, f"{size} nodes could not be measured: {error!r}")
    judge(sizes, result)
    setup = f"Each node has {options.quota:g} cores, and the database is {options.delay:g} ms away."
    if options.write:
        Path(options.write).with_name("scaling.svg").write_text(chart(
            {size: each.rate for size, each in sizes.items()},
            {size: f"limited by {each.limit}" for size, each in sizes.items() if each.limit != "the nodes"}, setup))
    return result.finish(table(sizes), f"{setup} Each size is measured once, for {options.seconds} s.")


if __name__ == "__main__":
    sys.exit(main())
