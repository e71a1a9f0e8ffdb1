#!/usr/bin/python3
"""Runs an hour of mixed load on three nodes, with a rolling restart at its beginning, and looks for growth.

Run it as root, with postgresql and dnsmasq-base installed. It needs about a quarter of a core. Each sample is printed
and saved at once, and --replay makes the report from the saved samples.

The result is wrong if an acknowledged message is missing, IMAP responses contradict each other, a drain fails or a
lease is lost. The budgets are no failed client after the restart, and no growth in the second half of the run.

The clients are those of scenarios/day.json, and others that delete, search, move and idle. Figures are sums over the
nodes. The small tables are those that must not grow with the mail. --check compares the last ten minutes with minutes
30 to 40, and allows 5%, or 10% for threads and bytes. A leak of a few kilobytes per client would not show.
"""
import argparse
import concurrent.futures
import json
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path

from rig import report
from rig.generator import Json, generator, shipped, total
from rig.meters import Meter
from rig.testbed import Testbed, lost_leases, testbed

NODES, SAMPLES, PARTS, BASELINE_PART = 3, 120, 6, 3
# The size of these tables must not depend on how much mail has passed.
SMALL_TABLES = {"node", "shard", "cluster_version", "job", "counter", "id_block", "commit_token", "write_receipt",
                "node_answer", "spool", "staged", "unfinished_copy", "changed_domain", "usage_total", "merged_usage"}
TABLE_SIZES = """
    SELECT json_object_agg(relname, ARRAY[pg_total_relation_size(relid) / 1024, (xpath('//count/text()',
        query_to_xml('SELECT count(*) FROM ' || relid::regclass, false, true, '')))[1]::text::bigint])
    FROM pg_stat_user_tables"""
MEMORY, HEAP, HANDLES, THREADS = "Resident memory, MiB", "Managed heap, MiB", "Open files and sockets", "Threads"
ROWS, KIB = "Small tables, rows", "Small tables, KiB"
GROWTH_MAX = {MEMORY: 1.05, HANDLES: 1.05, THREADS: 1.1, ROWS: 1.05, KIB: 1.1}


def scenario(bed: Testbed, options: argparse.Namespace) -> Json:
    mixed, arrivals = shipped("day", 0.85 * options.rate), {"rate": 0.05 * options.rate}
    mixed["clients"] += [
        {"kind": "inbound", "name": "lists", "arrivals": arrivals, "recipientsMax": 5},
        {"kind": "pop3", "arrivals": arrivals, "retrieveMax": 30, "abandon": 0.1},
        {"kind": "imap", "arrivals": arrivals, "retrieveMax": 5, "commands": 5, "move": 0.3},
        {"kind": "push", "count": options.users // 2, "idle": f"{round(10 * options.minutes)}s"}]
    return mixed | {"users": bed.add_users("soak", options.users), "duration": f"{round(60 * options.minutes)}s"}


def restart_each(bed: Testbed) -> list[str]:
    """Returns the problems."""
    problems = []
    for node in bed.nodes:
        report.progress(f"node {node.number} is drained")
        try:
            if lost_leases([node]):
                problems.append(f"node {node.number} lost its lease before its restart")
            node.stop()
            if node.process.returncode:
                problems.append(f"node {node.number} exited with code {node.process.returncode}")
            report.progress(f"node {node.number} is started")
            node.start()
            bed.wait_for_balance()
        except (OSError, SystemExit) as error:
            return [*problems, f"node {node.number} could not be restarted: {error}"]
    return problems


def sample(bed: Testbed) -> Json:
    meter, tables = Meter(bed.cluster.pids), json.loads(bed.database.query(TABLE_SIZES))
    small = [size for name, size in tables.items() if name in SMALL_TABLES]
    return {"tables": {name: size for name, size in tables.items() if size[1] or name in SMALL_TABLES}, "figures": {
        MEMORY: round(meter.resident_mib()),
        HEAP: round(sum(node.metric("dotnet_gc_heap_size_bytes") for node in bed.nodes
                        if node.pid in meter.roots) / 2 ** 20),
        HANDLES: meter.handles(), THREADS: len(list(meter.threads())),
        ROWS: sum(rows for _, rows in small), KIB: sum(kib for kib, _ in small)}}


def play(bed: Testbed, options: argparse.Namespace, save: Callable[[Json], None]) -> None:
    bed.grow(NODES)
    duration = 60 * options.minutes
    interval = max(5, duration / SAMPLES)
    with generator(bed.nodes, scenario(bed, options)) as load, concurrent.futures.ThreadPoolExecutor(1) as pool:
        load.advance_to(interval)
        restart, failed_in_restart = pool.submit(restart_each, bed), 0
        while load.advance() and (at := load.seconds[-1]["at"]) < duration:
            report.progress(f"{at:.0f} s: {total(load.seconds, 'done')} clients served, "
                            f"{total(load.seconds, 'failed')} failed")
            if not restart.done():
                concurrent.futures.wait([restart], interval)
                load.advance()
                failed_in_restart = total(load.seconds, "failed")
                continue
            try:
                taken = sample(bed)
                save(taken | {"part": int(PARTS * at / duration), "at": at})
                report.progress(str(taken["figures"]))
            except (OSError, SystemExit) as error:
                report.progress(f"A sample is left out: {error}")
            time.sleep(min(interval, duration - at))
        end = load.finish()
        save({"end": end, "problems": restart.result(), "failedInRestart": failed_in_restart})
        save({"ledger": load.check(next(node for node in bed.nodes if node.process.poll() is None))})
        save({"lostLeases": lost_leases(bed.nodes)})


def summarize(records: list[Json], result: report.Report) -> int:
    run = {key: value for record in records for key, value in record.items()}
    samples = [record for record in records if "part" in record]
    medians = {part: {row: statistics.median(each["figures"][row] for each in samples if each["part"] == part)
                      for row in samples[0]["figures"]} for part in sorted({each["part"] for each in samples})}
    if BASELINE_PART in medians and PARTS - 1 in medians:
        for row, growth in GROWTH_MAX.items():
            before, after = medians[BASELINE_PART][row], medians[PARTS - 1][row]
            result.budget(after <= growth * before, f"{row}: grew from {before:g} to {after:g}")
    else:
        result.require(False, "the second half of the run lacks samples")
    result.caption, minutes = run["caption"], run["minutes"] / PARTS
    lines = report.table(
        ["Median of the minutes", *(f"{part * minutes:.3g} to {(part + 1) * minutes:.3g}" for part in medians)],
        [[row, *(f"{each[row]:,.0f}" for each in medians.values())] for row in run.get("figures", ())])
    if "lostLeases" not in run:
        result.require(False, "the run did not finish")
        return result.finish(lines)
    (is_clean, findings), failed = run["ledger"], total([run["end"]], "failed")
    for problem in run["problems"] + run["end"]["contradictions"]:
        result.require(False, problem)
    result.require(is_clean, f"missing or wrong messages: {findings}")
    result.require(not run["lostLeases"], "a lease was lost")
    result.budget(failed == run["failedInRestart"], "clients failed after the restart")
    return result.finish(
        lines, f"{run['users']:,} users, {run['rate']:g} clients per second. Served: {total([run['end']], 'done'):,}. "
        f"Failed: {failed:,}, of which {run['failedInRestart']:,} by the end of the restart.",
        f"Acknowledged messages that are missing or wrong: {findings}. Lost leases: {run['lostLeases']}.")


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--minutes", type=float, default=60)
    parser.add_argument("--rate", type=float, default=4, help="clients per second")
    parser.add_argument("--users", type=int, default=200, help="half of them have a session in IDLE")
    parser.add_argument("--samples", type=Path, default=Path(__file__).resolve().parents[1] / "artifacts/soak.jsonl",
                        help="the file for the samples, which include the KiB and rows of every table")
    parser.add_argument("--replay", action="store_true", help="report the saved samples instead of running")
    options = parser.parse_args()
    result = report.Report("soak.py", options)
    if not options.replay:
        options.samples.parent.mkdir(parents=True, exist_ok=True)
        with options.samples.open("w") as file, testbed(options.program, NODES) as bed:
            def save(record: Json) -> None:
                print(json.dumps(record), file=file, flush=True)

            save({"caption": result.caption, "minutes": options.minutes, "rate": options.rate, "users": options.users})
            try:
                play(bed, options, save)
            finally:
                for node in bed.nodes:
                    options.samples.with_suffix(f".node{node.number}.log").write_bytes(node.log.read_bytes())
    return summarize([json.loads(line) for line in options.samples.read_text().splitlines()], result)


if __name__ == "__main__":
    sys.exit(main())
