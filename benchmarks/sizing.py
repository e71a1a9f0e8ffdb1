#!/usr/bin/env python3
"""Computes the tables of docs/sizing.md from the results of "benchmarks/run storage" in docs/performance.md.

  benchmarks/sizing.py [--write docs/sizing.md] [--pack-after 30] [--searching 0.2] [--listed 0.3]

It measures nothing. The other assumptions are constants of this script, and docs/sizing.md explains them.
"""
import argparse
import math
import sys
from pathlib import Path
from typing import NamedTuple

from rig.report import table

import tables

RESULTS = Path(__file__).resolve().parents[1] / "docs/performance.md"
HOSTS = (1000, 100_000, 1_000_000)

MESSAGE_BYTES = 74_000
MESSAGES_PER_MAILBOX = 27_000
MESSAGES_PER_DAY = 50
LARGE_SHARE = 0.09
PEAK_FACTOR = 4
MAILBOXES_PER_NODE = 10_000
DATABASE_BYTES_MAX = 25e12

NODES_MIN = 3
CONNECTIONS_PER_NODE = 23
SPARE_CONNECTIONS = 10
SECONDS_PER_DAY = 86_400

# A mailbox is packed when its oldest unpacked message is older than PackAfter by this share.
COLLECTING_SHARE = 0.25
COLLECTING_DAYS_MAX = 30
MESSAGES_PER_PACK = 375  # those of a week; a full pack has about 1,000


class Costs(NamedTuple):
    """Each cost is that of one message, in bytes or in milliseconds of CPU time."""

    plain: float
    recent: float
    cold: float
    headers: float
    text_index: float
    large_objects: float
    cold_objects: float
    plain_wal: float
    wal: float
    packing_wal: float
    plain_cpu: float
    cpu: float
    packing_cpu: float


def read_costs(document: str) -> Costs:
    def result(name: str, column: int = 1) -> float:
        for line in document.splitlines():
            if line.startswith(f"| {name} |"):
                return float(line.split("|")[1 + column].replace(",", ""))
        raise SystemExit(f'{RESULTS} has no row "{name}". Run "benchmarks/run storage --write" first.')

    alone = 2
    with_objects = 3
    disk = "PostgreSQL disk per byte of mail"
    wal = "PostgreSQL WAL per byte of mail"
    cpu = "CPU per message, delivered and fetched, ms"
    objects_per_byte = result("All storage per byte of mail", with_objects) - result(disk, with_objects)
    return Costs(
        plain=MESSAGE_BYTES * result(disk, alone),
        recent=MESSAGE_BYTES * result(disk, with_objects),
        cold=1000 * result("Database per cold message, KB"),
        headers=1000 * result("Parsed headers per listed message, KB"),
        text_index=1000 * result("Disk per indexed message, KB", with_objects),
        large_objects=MESSAGE_BYTES * objects_per_byte,
        cold_objects=1000 * result("Bucket per cold message, KB"),
        plain_wal=MESSAGE_BYTES * result(wal, alone),
        wal=MESSAGE_BYTES * result(wal, with_objects),
        packing_wal=1000 * result("WAL to pack a message, KB"),
        plain_cpu=result(cpu, alone),
        cpu=result(cpu, with_objects),
        packing_cpu=result("CPU to pack a message, ms"))


def rounded(value: float) -> str:
    """Keeps two significant digits."""
    return f"{float(f'{value:.2g}'):,g}" if value < 1e5 else f"{float(f'{value:.2g}'):,.0f}"


def scaled(value: float, units: list[str]) -> str:
    """The units are those of 1,000, 1,000,000 and so on."""
    power = min(max(int(math.log10(value)) // 3, 1), len(units))
    return f"{rounded(value / 1000 ** power)} {units[power - 1]}"


def size(value: float) -> str:
    return scaled(value, ["KB", "MB", "GB", "TB", "PB"])


def costs_table(costs: Costs) -> list[str]:
    cpu = (costs.plain_cpu, costs.cpu, costs.cpu + costs.packing_cpu)
    return table(["Measured, per message", "PostgreSQL alone", "With an object store", "Once it is cold"], [
        ["Database", size(costs.plain), size(costs.recent), size(costs.cold)],
        ["Parsed headers, if listed", *[size(costs.headers)] * 3],
        ["Full-text index, if searched", *[size(costs.text_index)] * 3],
        ["Objects", "", size(costs.large_objects), size(costs.cold_objects)],
        ["WAL", size(costs.plain_wal), size(costs.wal), size(costs.wal + costs.packing_wal)],
        ["CPU of node and database to deliver, fetch and pack", *(f"{rounded(each)} ms" for each in cpu)]])


class Mailbox:
    """The bytes and objects of an average mailbox."""

    def __init__(self, costs: Costs, options: argparse.Namespace) -> None:
        collecting_days = min(COLLECTING_SHARE * options.pack_after, COLLECTING_DAYS_MAX)
        recent = min(MESSAGES_PER_MAILBOX, MESSAGES_PER_DAY * (options.pack_after + collecting_days))
        cold = MESSAGES_PER_MAILBOX - recent
        self.parts = {
            f"{recent:,.0f} recent messages, with their parsed headers": recent * (costs.recent + costs.headers),
            f"{cold:,.0f} cold messages": cold * costs.cold,
            f"Parsed headers of {100 * options.listed:g} % of the cold messages": options.listed * cold * costs.headers,
            f"Full-text index, in {100 * options.searching:g} % of the mailboxes":
                options.searching * MESSAGES_PER_MAILBOX * costs.text_index}
        self.database = sum(self.parts.values())

        all_cached = MESSAGES_PER_MAILBOX * (costs.headers + costs.text_index)
        self.database_all_cached = recent * costs.recent + cold * costs.cold + all_cached
        self.database_unpacked = MESSAGES_PER_MAILBOX * costs.recent + all_cached
        self.database_alone = MESSAGES_PER_MAILBOX * costs.plain + all_cached

        self.bucket = recent * costs.large_objects + cold * costs.cold_objects
        self.objects = LARGE_SHARE * MESSAGES_PER_MAILBOX + cold / MESSAGES_PER_PACK


def host_totals(mailboxes: int, mailbox: Mailbox, costs: Costs) -> dict[str, str]:
    daily = mailboxes * MESSAGES_PER_DAY
    peak = PEAK_FACTOR * daily / SECONDS_PER_DAY
    clusters = math.ceil(mailboxes * mailbox.database / DATABASE_BYTES_MAX)
    nodes = max(NODES_MIN, math.ceil(mailboxes / clusters / MAILBOXES_PER_NODE) + 1)
    return {
        "Mail": size(mailboxes * MESSAGES_PER_MAILBOX * MESSAGE_BYTES),
        "Database with cold mail": size(mailboxes * mailbox.database),
        "Object storage, before replication": size(mailboxes * mailbox.bucket),
        "Objects": scaled(mailboxes * mailbox.objects, ["thousand", "million", "billion"]),
        "WAL per day, for new mail and packing": size(daily * (costs.wal + costs.packing_wal)),
        "Messages per second at the peak": rounded(peak),
        "PUT requests per second at the peak": rounded(peak * mailbox.objects / MESSAGES_PER_MAILBOX),
        "Cores for delivering, fetching and packing at the peak":
            rounded(peak * (costs.cpu + costs.packing_cpu) / 1000),
        "Clusters": str(clusters),
        "Nodes per cluster, including a spare": str(nodes),
        "PostgreSQL's `max_connections` per cluster": f"{nodes * CONNECTIONS_PER_NODE + SPARE_CONNECTIONS:,}"}


def totals_tables(mailbox: Mailbox, costs: Costs) -> list[str]:
    parts = [[name, size(value)] for name, value in (mailbox.parts | {"Total": mailbox.database}).items() if value]
    setups = {"No object store; all mail is listed and searched": mailbox.database_alone,
              "An object store without cold mail; all mail is listed and searched": mailbox.database_unpacked,
              "Cold mail; all of it stays listed and searched": mailbox.database_all_cached,
              "Cold mail, as assumed below": mailbox.database}
    capacities = [[name, size(value), rounded(DATABASE_BYTES_MAX / value)] for name, value in setups.items()]
    hosts = [host_totals(mailboxes, mailbox, costs) for mailboxes in HOSTS]
    totals = [[name, *(host[name] for host in hosts)] for name in hosts[0]]
    return [*table(["Computed, for an average mailbox", "Database"], parts), "",
            *table(["Computed", "Database per mailbox", f"Mailboxes in {size(DATABASE_BYTES_MAX)}"], capacities), "",
            *table(["Computed", *(f"{mailboxes:,} mailboxes" for mailboxes in HOSTS)], totals)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--pack-after", type=int, default=30, metavar="DAYS", help="Store.Objects.PackAfter")
    parser.add_argument("--searching", type=float, default=0.2, metavar="SHARE",
                        help="share of the mailboxes that are searched within that time")
    parser.add_argument("--listed", type=float, default=0.3, metavar="SHARE",
                        help="share of the cold mail that keeps its parsed headers")
    parser.add_argument("--write", metavar="DOCUMENT", help="replace the tables in this document")
    options = parser.parse_args()
    if options.pack_after < 1 or not 0 <= options.searching <= 1 or not 0 <= options.listed <= 1:
        parser.error("--pack-after needs at least one day, and a share must be between 0 and 1")

    costs = read_costs(RESULTS.read_text())
    tables.write(options.write, "sizing.py (costs)", costs_table(costs))
    print()
    tables.write(options.write, "sizing.py (totals)", totals_tables(Mailbox(costs, options), costs))
    return 0


if __name__ == "__main__":
    sys.exit(main())
