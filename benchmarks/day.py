#!/usr/bin/python3
"""Plays a day of 10,000 users against MailCluster as "init" sets it up, and against Postfix and Dovecot.

Run it as root, with the program built and these Debian packages installed: postfix opendkim opendmarc dovecot-imapd
dovecot-pop3d dovecot-lmtpd dovecot-sieve postgresql dnsmasq-base python3-dkim python3-aiosmtpd iproute2.

Each host has a network of its own. All are prepared at once: every user logs in, and those who will be measured make a
full visit. Each host then gets no client for a quarter of an hour. After that the hosts are measured in turns, with all
their processes on one core. MailCluster is then restarted node by node, and measured again. A run takes 40 minutes.

The exit code is 1 if a measured client failed, or if an acknowledged message is missing.

Each user has an IP address of its own and three small stored messages, and a tenth have a Sieve script. New messages
come from mailmix.py. The peer stores SHA512-CRYPT hashes, has its auth_cache, and signs only with RSA. An IMAP client
lists the folders, fetches all flags and the new messages, and idles for three seconds. All hosts have the same P-256
key, and clients offer only TLS 1.3 with X25519. IMAP and POP3 clients offer their previous TLS session. Latency counts
from the moment when a client was due. Memory is the highest of three readings.
"""
import argparse
import concurrent.futures
import itertools
import multiprocessing
import os
import statistics
import sys
import tempfile
import time
from pathlib import Path

import day_hosts
from day_clients import Clients
from day_outside import Outside, enter_private_network
from day_users import INBOUND, SHARES, Population, previous_visits, scram_hashes
from rig import report
from rig.meters import Meter

HOSTS = {"peer": "Postfix + Dovecot", "node": "One node", "cluster": "Three nodes"}
NODES = {"peer": 1, "node": 1, "cluster": 3}
CLIENT_CORE = 1
DISTINCT_MESSAGES = 400
IDLE_SAMPLE_SECONDS = 30
COMPARED_UNITS = ("CPU ms", "ms", "MiB")
CPU, COLD_CPU = ("CPU time per client", "CPU ms"), ("CPU time per client just after a restart", "CPU ms")
STATEMENTS, MEMORY = ("SQL statements per client", "number"), ("Memory", "MiB")
IDLE_CPU, WAKE_UPS = ("CPU time without clients", "ms/s"), ("Wake-ups without clients", "1/s")
FAILED, WRONG = ("Failed clients", "count"), ("Acknowledged messages that are missing or wrong", "count")
REPEATED = ("Failed attempts during the preparation, at full load", "count")
CLUSTER_BUDGETS = {STATEMENTS: 10, MEMORY: 750, IDLE_CPU: 40, WAKE_UPS: 567}
RATIOS_MIN, COLD_RATIO_MAX = {"node": 3, "cluster": 1.2}, 1.3
FORK = multiprocessing.get_context("fork")

Figures = dict[tuple[str, str], float]


class Day:
    """The day of one host."""

    def __init__(self, name: str, host: day_hosts.Host, outside: Outside, options: argparse.Namespace) -> None:
        self.name, self.host, self.options, self.clients = name, host, options, Clients(outside)
        self.figures: Figures = {}
        self.memory: list[float] = []

    def say(self, text: str) -> None:
        report.progress(f"{HOSTS[self.name]}: {text}")

    def log_in(self, population: Population) -> None:
        options, nodes = self.options, NODES[self.name]
        visits = population.visits(round(options.rate * (options.lead_in + options.seconds + options.cold)), nodes)
        self.visits, self.previous = iter(visits), previous_visits(visits, nodes)
        self.say("every user logs in")
        # In the steady state a user has been at every node. Only the node of the measured visit makes a difference.
        self.clients.fill_mailboxes({user: user % nodes for user in population.users}
                                    | {visit.user: visit.node for visit in visits if visit.kind != INBOUND})

    def rehearse(self) -> None:
        self.say("the previous visits")
        self.clients.rehearse(self.previous)
        self.last_visit = time.monotonic()
        self.clients.wait_for_relays()
        self.clients.delivered.clear()
        self.clients.submitted.clear()
        self.clients.outside.forget_relayed()

    def rest(self) -> None:
        self.say(f"no clients for {self.options.rest:g} s; {self.clients.repeats} had to be repeated so far")
        meter, seconds = self.host.meter, min(IDLE_SAMPLE_SECONDS, self.options.rest)
        time.sleep(self.options.rest - seconds)
        meter.pin(day_hosts.SERVER_CORE)
        cpu, wake_ups = meter.cpu_seconds(), meter.wake_ups()
        time.sleep(seconds)
        self.idle = {IDLE_CPU: 1000 * (meter.cpu_seconds() - cpu) / seconds,
                     WAKE_UPS: (meter.wake_ups() - wake_ups).total() / seconds}

    def play(self, phase: str, seconds: float) -> Figures:
        self.say(phase)
        meter, database = self.host.meter, self.host.database
        if database:
            database.reset_statements()
        self.clients.resumed.clear()
        others = Meter(self.host.other_pids)
        before, others_before = meter.cpu_seconds(), others.cpu_seconds()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            visits = list(itertools.islice(self.visits, round(self.options.rate * seconds)))
            playing = pool.submit(self.clients.play, visits, seconds)
            # Reading the memory delays the clients, so it is read only once, while they still arrive.
            time.sleep(0.99 * seconds)
            self.memory.append(meter.memory_mib())
            latencies = playing.result()
        self.clients.wait_for_relays()
        served = sum(map(len, latencies.values()))
        figures = {CPU: 1000 * (meter.cpu_seconds() - before) / served}
        if database:
            figures["Of that, in PostgreSQL", "CPU ms"] = 1000 * (others.cpu_seconds() - others_before) / served
            figures[STATEMENTS] = database.statements() / served
            if self.options.profile:
                self.say(f"the statements of {served} clients\n{database.profile()}")
        self.say(", ".join(f"{row[0]} {value:.1f}" for row, value in (figures | {MEMORY: self.memory[-1]}).items()))
        for kind in SHARES:
            figures[f"{kind}, median", "ms"] = statistics.median(latencies[kind])
            figures[f"{kind}, p99", "ms"] = statistics.quantiles(latencies[kind], n=100, method="inclusive")[98]
        figures["Resumed TLS sessions of IMAP and POP3", "%"] = 100 * statistics.mean(self.clients.resumed)
        return figures

    def measure(self) -> None:
        rest = time.monotonic() - self.last_visit
        self.play("the lead-in", self.options.lead_in)
        self.warm = self.play("the measurement", self.options.seconds) | {("Rest before the measurement", "s"): rest}
        self.figures = {row: value for row, value in self.warm.items() if row[1] == CPU[1]}

    def measure_cold(self) -> None:
        if self.host.nodes and self.options.cold:
            for node in self.host.nodes:
                node.stop()
                node.start()
            self.figures[COLD_CPU] = self.play("after a restart", self.options.cold)[CPU]

    def verify(self) -> None:
        self.figures |= {MEMORY: max(self.memory)} | self.idle | self.warm | {REPEATED: self.clients.repeats}
        self.figures["Messages acknowledged", "count"] = len(self.clients.delivered) + len(self.clients.submitted)
        wrong = self.clients.wrong_messages()
        self.figures[WRONG], self.figures[FAILED] = len(wrong), len(self.clients.failures)
        for failure in wrong[:20] + self.clients.failures[:5]:
            self.say(failure)


def play_days(names: list[str], outside: Outside, population: Population,
              options: argparse.Namespace) -> dict[str, Figures]:
    """Gives each host a process, so that they can rest at the same time."""
    together, results = FORK.Barrier(len(names)), FORK.SimpleQueue()

    def play_day(name: str) -> None:
        setup = (day_hosts.peer(outside, population) if name == "peer"
                 else day_hosts.mailcluster(outside, population, options.program, NODES[name]))
        try:
            with outside.network(), setup as host:
                day = Day(name, host, outside, options)
                host.meter.pin(day_hosts.SERVER_CORE, CLIENT_CORE)
                day.log_in(population)
                for step in (day.rehearse, day.rest):
                    together.wait()
                    step()
                Meter([os.getpid()]).pin(CLIENT_CORE)
                for step, turn in itertools.product((day.measure, day.measure_cold), reversed(names)):
                    host.meter.pin(day_hosts.SERVER_CORE if turn == name else CLIENT_CORE)
                    if turn == name:
                        step()
                    together.wait()
                host.meter.pin(day_hosts.SERVER_CORE, CLIENT_CORE)
                day.verify()
                results.put((name, day.figures))
        except BaseException:
            together.abort()
            raise

    processes = [FORK.Process(target=play_day, args=(name,)) for name in names]
    for process in processes:
        process.start()
    for process in processes:
        process.join()
    if any(process.exitcode for process in processes):
        raise SystemExit("A host could not be measured.")
    figures = dict(results.get() for _ in names)
    return {name: figures[name] for name in names}


def table(hosts: dict[str, Figures]) -> list[str]:
    def cell(name: str, row: tuple[str, str]) -> str:
        if (value := hosts[name].get(row)) is None:
            return ""
        is_compared = name != "peer" and row in hosts.get("peer", ()) and row[1] in COMPARED_UNITS
        return report.number(value) + (f" ({hosts['peer'][row] / value:.1f}×)" if is_compared else "")

    return report.table(["Measurement", "Unit", *(HOSTS[name] for name in hosts)],
                        [[*row, *(cell(name, row) for name in hosts)] for row in list(hosts.values())[-1]])


def judge(hosts: dict[str, Figures], result: report.Report) -> None:
    for name, figures in hosts.items():
        for row in (FAILED, WRONG):
            result.require(not figures[row], f"{HOSTS[name]}: {row[0]}: {figures[row]}")
        result.budget(figures.get(COLD_CPU, 0) <= COLD_RATIO_MAX * figures[CPU],
                      f"{HOSTS[name]}: at most {COLD_RATIO_MAX} times the CPU time after a restart")
        if name in RATIOS_MIN and "peer" in hosts:
            result.budget(hosts["peer"][CPU] >= RATIOS_MIN[name] * figures[CPU],
                          f"{HOSTS[name]}: a CPU ratio of at least {RATIOS_MIN[name]}")
        if name == "cluster":
            for row, limit in CLUSTER_BUDGETS.items():
                result.budget(figures[row] <= limit, f"{HOSTS[name]}: {row[0]}: at most {limit}")


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--users", type=int, default=10_000, help="there is a tenant for every 20")
    parser.add_argument("--rate", type=float, default=25, help="clients per second")
    parser.add_argument("--rest", type=float, default=900, help="seconds between two visits of a user")
    parser.add_argument("--lead-in", type=float, default=20, help="seconds of clients before the measurement")
    parser.add_argument("--seconds", type=float, default=60, help="of the measurement")
    parser.add_argument("--cold", type=float, default=120, help="seconds of clients after the restart; 0 for none")
    parser.add_argument("--only", choices=HOSTS, action="append", help="measure this host; can be repeated")
    parser.add_argument("--profile", action="store_true", help="print the SQL statements of the cluster")
    options = parser.parse_args()
    enter_private_network()
    result, population = report.Report("day.py", options), Population(options.users)
    population.hashes(scram_hashes)  # once, for two hosts
    with tempfile.TemporaryDirectory() as state:
        outside = Outside(Path(state), DISTINCT_MESSAGES, population.domains)
        hosts = play_days([name for name in HOSTS if name in (options.only or HOSTS)], outside, population, options)
    judge(hosts, result)
    return result.finish(
        table(hosts), f"{options.users:,} users in {len(population.domains)} tenants. {options.rate:g} clients per "
        f"second for {options.seconds:g} s, and for {options.cold:g} s after the restart.")


if __name__ == "__main__":
    sys.exit(main())
