"""Garage is 20 ms away, and Store.Objects.PackAfter is four seconds. CPU time includes the database, but not Garage.

- Size: 3,000 messages of the mix are delivered, listed and searched. The growth of all tables is taken after VACUUM
  FULL, before and after the mail has been packed and its parsed headers and text index have expired.
- Reading: 10,000 messages of the mix that have at most 64 KiB are read from packs, and in turns from a cluster that
  keeps them sealed in its database. The code is warm, but no pack is cached. A listing fetches ENVELOPE and
  BODYSTRUCTURE, which are not cached either. Every downloaded message is compared.
- Deletion: nine tenths of that mail are then expunged at random, and the jobs rewrite and delete the packs.
- Backlog: --backlog such messages are inserted unsealed into 100 mailboxes, and one node packs them while another
  tenant receives mail. Each further figure for the pace has a new backlog of 30 % of that size.
"""
import argparse
import os
from typing import NamedTuple

import cold_backlog
import cold_deletion
import cold_reading
import cold_size
import mailmix
import seeded
from cold_cluster import PACKING, cold_cluster
from rig.report import Report, number, progress, table

MIX_MESSAGES = 3000
SMALL_BYTES_MAX = 63 * 1024  # leaves room for one more header field below 64 KiB
BACKLOG_MIN = 20_000
FURTHER_SHARE = 0.3

# The default backlog has about 700 MB, so a node that kept its mail in memory would exceed this.
MEMORY_GROWTH_MIB_MAX = 128
IDLE_ROWS_MAX = 2000
PACE_GROWTH_MIN = 1.5


class Row(NamedTuple):
    name: str
    value: float
    limit: float | None = None


def size_rows(sizes: cold_size.Sizes) -> list[Row]:
    return [Row("Database per recent message, KB", sizes.recent),
            Row("Parsed headers per listed message, KB", sizes.headers),
            Row("Database per cold message, KB", sizes.cold, 1),
            Row("Bucket per cold message, KB", sizes.bucket),
            Row("WAL to pack a message, KB", sizes.packing_wal),
            Row("CPU to pack a message, ms", sizes.packing_cpu_ms, 1)]


def reading_rows(reading: cold_reading.Reading) -> list[Row]:
    many = f"{cold_reading.MESSAGES:,}"
    return [Row("Requests to open one small message", reading.open_requests, 1),
            Row(f"Requests to list {many} small messages", reading.list_requests, 100),
            Row(f"Requests to download them, {cold_reading.MESSAGES_PER_FETCH:,} with each FETCH",
                reading.download_requests, 100),
            Row("Time of that download, s", reading.cold_seconds),
            Row("Time of that download, against sealed mail in the database",
                reading.cold_seconds / reading.database_seconds, 2),
            Row("Requests to download them one by one", reading.single_requests, 100),
            Row("Time of the download one by one, against sealed mail in the database", reading.single_ratio, 2)]


def backlog_rows(backlog: cold_backlog.Backlog, messages: int) -> list[Row]:
    return [Row(f"Memory of a node before it packs {messages:,} messages, MiB", backlog.memory_before_mib),
            Row("Its greatest growth while it packs them, MiB",
                backlog.first.peak_mib - backlog.memory_before_mib, MEMORY_GROWTH_MIB_MAX),
            Row("Rows that the idle node then reads for each run of the jobs", backlog.idle_rows, IDLE_ROWS_MAX),
            Row("CPU to seal and pack a small unsealed message, ms", backlog.unlimited[0].cpu_ms, 1),
            Row("Median delivery to another tenant, without packing, ms", backlog.quiet.median_ms),
            Row("Median delivery to another tenant, while packing, ms", backlog.beside_packing.median_ms),
            Row("Slowest delivery to another tenant, without packing, ms", backlog.quiet.longest_ms),
            Row("Slowest delivery to another tenant, while packing, ms", backlog.beside_packing.longest_ms,
                1000 * seeded.WAIT_SECONDS_MAX)]


def report(rows: list[Row], backlog: cold_backlog.Backlog, output: Report) -> int:
    cells = []
    for row in rows:
        cells.append([row.name, number(row.value), "" if row.limit is None else number(row.limit)])
        if row.limit is not None:
            output.budget(row.value <= row.limit, f"{row.name}: at most {number(row.limit)}")
    output.budget(backlog.limited[-1].pace >= PACE_GROWTH_MIN * backlog.limited[0].pace,
                  f"Three nodes pack at least {PACE_GROWTH_MIN} times as fast as one")
    series = {"With the default `PackRate`": backlog.limited, "Without a limit": backlog.unlimited}
    paces = [[name, *(number(run.pace) for run in runs)] for name, runs in series.items()]
    lines = [*table(["Measurement", "Result", "At most"], cells), "",
             *table(["Small messages packed per second", "1 node", "2 nodes", "3 nodes"], paces)]
    return output.finish(lines, f"The load average was {os.getloadavg()[1]:.1f}.")


def measure(options: argparse.Namespace) -> int:
    """Prints the tables and returns the exit code."""
    output = Report("cold_mail.py", options)
    mix = mailmix.Generator(1).generate(MIX_MESSAGES)
    small = [message for message in mix if len(message) <= SMALL_BYTES_MAX]

    with cold_cluster(options.garage, cold_deletion.SETTINGS) as cold:
        with cold_cluster(options.garage, {}) as unpacked:
            progress("Storing and packing small messages.")
            reader = cold_reading.ColdReader(cold, unpacked, small)
            reader.fill()
            progress("Reading them.")
            reading = reader.measure()
        kept = cold_deletion.delete_nine_tenths(cold, reader.mail)

        # The jobs that delete bodies and objects need up to two minutes, which this measurement fills.
        progress("Measuring the size of the mix.")
        with cold_cluster(options.garage, {}) as cluster:
            sizes = cold_size.measure(cluster, mix)
        progress("Waiting for the deletion.")
        bucket_ratio = cold_deletion.bucket_ratio(cold, kept)

    progress("Packing the backlog.")
    with cold_cluster(options.garage, PACKING) as cluster:
        backlog = cold_backlog.measure(cluster, small, options.backlog, round(FURTHER_SHARE * options.backlog))

    rows = [*size_rows(sizes), *reading_rows(reading),
            Row("Bucket against live data, after nine tenths are deleted", bucket_ratio, 2),
            *backlog_rows(backlog, options.backlog)]
    return report(rows, backlog, output)
