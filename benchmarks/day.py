#!/usr/bin/python3
"""Plays an ordinary day against MailCluster as "init" sets it up, and against Postfix and Dovecot doing the same work.

  benchmarks/day.py [--rate 40] [--warm-up 180] [--seconds 60] [--runs 1] [--only peer|node|cluster]...
                    [--program PATH] [--write docs/performance.md]

Run it as root, with the program built and these Debian packages installed: postfix opendkim opendmarc dovecot-imapd
dovecot-pop3d dovecot-lmtpd dovecot-sieve postgresql dnsmasq-base python3-dkim python3-aiosmtpd iproute2.

One run takes about 15 minutes. With several, the hosts take turns and each figure is the median. The exit code is 1 if
a client failed after the warm-up, or if an acknowledged message is missing.
"""
import argparse
import contextlib
import functools
import importlib
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import day_hosts
import servers
from day_clients import SHARES, Clients
from day_outside import Outside, enter_private_network

# These scripts have no type annotations. The first puts benchmarks/load on the path.
imap: Any = importlib.import_module("imap")
tables: Any = importlib.import_module("tables")

HOSTS = {"peer": "Postfix + Dovecot", "node": "One node", "cluster": "Three nodes"}
NODES = {"peer": 1, "node": 1, "cluster": 3}
CLIENT_CORE = 1
DISTINCT_MESSAGES = 400
COMPARED_UNITS = ("CPU ms", "ms", "MiB")
FAILED, WRONG = ("Failed clients", "count"), ("Acknowledged messages that are missing or wrong", "count")

Figures = dict[tuple[str, str], float]


def measure(name: str, outside: Outside, options: argparse.Namespace) -> Figures:
    host = day_hosts.peer(outside) if name == "peer" else day_hosts.mailcluster(outside, options.program, NODES[name])
    with outside.remote_host(), host as pids:
        clients, memory = Clients(outside, NODES[name]), [0]
        cpu = functools.partial(servers.cpu_seconds, pids)

        def read_memory() -> None:
            memory.append(imap.bench.Meter({"pids": pids}).pss()[0])

        def play(seconds: float, each_second: Callable[[], None]) -> tuple[float, dict[str, list[float]]]:
            """Returns the CPU milliseconds until the queue is empty, and the latencies of the clients served."""
            before = cpu()
            latencies = clients.play(options.rate, seconds, each_second)
            for _ in range(120):
                if outside.relayed_count() >= len(clients.submitted):
                    break
                time.sleep(0.5)
            return 1000 * (cpu() - before), latencies

        clients.fill_mailboxes()
        cold, early = play(options.warm_up, read_memory)
        early_failures = len(clients.failures)
        clients.resumed.clear()
        warm, latencies = play(options.seconds, lambda: None)  # reading the memory would delay the clients
        read_memory()
        figures: Figures = {
            ("CPU time per client", "CPU ms"): warm / sum(map(len, latencies.values())),
            ("The same during the warm-up", "CPU ms"): cold / sum(map(len, early.values())),
            ("Use of the core", "%"): warm / options.seconds / 10, ("Peak memory", "MiB"): max(memory) / 1024}
        for kind in SHARES:
            figures[f"{kind}, median", "ms"] = statistics.median(latencies[kind])
            figures[f"{kind}, p99", "ms"] = statistics.quantiles(latencies[kind], n=100, method="inclusive")[98]
        figures["Resumed TLS sessions of IMAP and POP3", "%"] = 100 * statistics.mean(clients.resumed)
        figures["Messages acknowledged", "count"] = len(clients.delivered) + len(clients.submitted)
        figures[WRONG], figures[FAILED] = clients.wrong_messages(), len(clients.failures) - early_failures
        figures["Failed clients during the warm-up", "count"] = early_failures
        for failure in clients.failures[:5]:
            print(f"{HOSTS[name]}: {failure}", file=sys.stderr)
        return figures


def table(runs: dict[str, list[Figures]]) -> list[str]:
    lines = ["| Measurement | Unit | " + " | ".join(HOSTS[name] for name in runs) + " |",
             "|---|---|" + "---|" * len(runs)]
    for row in next(iter(runs.values()))[0]:
        samples = {name: [each[row] for each in figures] for name, figures in runs.items()}
        values = {name: sum(each) if row[1] == "count" else statistics.median(each) for name, each in samples.items()}
        cells = [(f"{value:,.0f}" if value >= 100 or row[1] == "count" else f"{value:.3g}")
                 + (f" ({values['peer'] / value:.1f}×)"
                    if name != "peer" and "peer" in runs and row[1] in COMPARED_UNITS else "")
                 for name, value in values.items()]
        lines.append(f"| {row[0]} | {row[1]} | {' | '.join(cells)} |")
    return lines


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rate", type=float, default=40, help="clients per second")
    parser.add_argument("--warm-up", type=float, default=180, help="seconds")
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--runs", type=int, default=1)
    parser.add_argument("--only", choices=HOSTS, action="append")
    parser.add_argument("--program", default=imap.PROGRAM)
    parser.add_argument("--write", metavar="DOCUMENT")
    options = parser.parse_args()
    enter_private_network()
    os.sched_setaffinity(0, {CLIENT_CORE})
    runs: dict[str, list[Figures]] = {name: [] for name in HOSTS if name in (options.only or HOSTS)}
    with tempfile.TemporaryDirectory() as state:
        outside = Outside(Path(state), DISTINCT_MESSAGES)
        with contextlib.closing(outside.resolver):
            outside.publish({})
            for run in range(options.runs):
                for name, figures in runs.items():
                    print(f"Run {run + 1} of {options.runs}: {HOSTS[name]}", file=sys.stderr, flush=True)
                    figures.append(measure(name, outside, options))
                    print(*table({name: figures[-1:]}), sep="\n", file=sys.stderr)
    tables.write(options.write, "day.py", [
        *table(runs), "", tables.caption(),
        f"{options.rate:g} clients per second for {options.seconds:g} s, after a warm-up of {options.warm_up:g} s. "
        f"Runs: {options.runs}."])
    return int(any(each[FAILED] or each[WRONG] for figures in runs.values() for each in figures))


if __name__ == "__main__":
    sys.exit(main())
