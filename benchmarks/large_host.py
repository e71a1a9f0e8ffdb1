"""Compares a host of a million mailboxes with one of a hundred, on PostgreSQL. Run it as "scale.py --host"."""
import contextlib
import functools
import imaplib
import json
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import console
import seeded
import servers

SMALL_USERS, USERS_PER_TENANT, DESTINATIONS = 100, 20, 1000
ROWS_MAX = 10_000
STARTS, START_SECONDS, IDLE_SECONDS, PAGE_SAMPLES = 3, 5, 60, 15
PASSWORD = "pass0001"
AUTHORITY = "https://127.0.0.1:1/directory"  # a closed port
PAGES = {"host": ["overview", "tenants", "domains", "users", "aliases", "queue", "quarantine", "trace", "usage",
                  "audit", "junk-control", "sending", "pools", "certificates", "cluster"],
         "tenant": ["tenant", "domains", "users", "aliases", "quarantine", "usage", "audit"]}

Cost = tuple[str, float, float]


def shard_of(domain: str) -> int:
    """The formula of QueueKey.ShardOf."""
    value = 0xCBF29CE484222325
    for byte in domain.encode():
        value = (value ^ byte) * 0x100000001B3 % 2 ** 64
    return value * 0x9E3779B97F4A7C15 % 2 ** 64 >> 54


class Host:
    """A database, and one node on it."""

    node: seeded.Node

    def __init__(self, users: int, state: str, database: servers.Postgres, resolver: str) -> None:
        self.users, self.state, self.database = users, state, database
        self.settings = {**database.settings, "Web__Bindings__0__Endpoint": "127.0.0.1:0",
                         "Web__Bindings__0__Tls": "None", "Outbound__Enabled": "true",
                         "Outbound__Resolvers__0": resolver, "Cluster__LeaseDuration": "00:00:30",
                         "Node__JobDelay": "00:00:00",
                         "Smtp__Greylisting__Enabled": "true", "Smtp__Greylisting__Delay": "00:00:01",
                         "Smtp__Greylisting__MaxEntries": str(2 * users), "Acme__DirectoryUrl": AUTHORITY}

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        with seeded.start(self.state, self.settings, self.database.pids) as self.node:
            yield

    def fill(self) -> None:
        with self.running():  # the first start creates the schema
            time.sleep(START_SECONDS)  # and records the ACME settings, which makes all existing certificates due
        rows = ", ".join(f"({n}, 'remote{n}.test', {shard_of(f'remote{n}.test')})" for n in range(DESTINATIONS))
        self.database.run(f"\\set users {self.users}\n\\set authority {AUTHORITY}\n"
                          f"CREATE TEMPORARY TABLE destination (n, name, shard) AS VALUES {rows};"
                          + Path(__file__).with_suffix(".sql").read_text())
        with self.running():
            api = console.Client(self.node.port("http"), Path(self.state, "data/admin.token").read_text().strip())
            api.post("administrators", name="host", password=console.PASSWORD)
            api.post("administrators", name="tenant", password=console.PASSWORD, tenant="customer0.test")

    def addresses(self, fifth: int) -> list[str]:
        """Returns the users of the first tenant in one fifth of the host."""
        tenant = self.users // USERS_PER_TENANT * fifth // 5
        return [f"member{n}@customer{tenant}.test" for n in range(USERS_PER_TENANT)]

    def start_ms(self) -> float:
        """Includes the work that the node does in the background after it is ready."""
        before = self.database.cpu()
        with self.running():
            time.sleep(START_SECONDS)
            return 1000 * (float(self.node.server.m.cpu()) - before)

    def work(self) -> Iterator[tuple[str, list[seeded.Work]]]:
        """Yields the samples of each measurement after its warm-up. No sample's user is in the node's caches."""
        def rcpt(address: str, expected: tuple[int, ...] = (250,)) -> None:
            smtp.mail("sender@example.org")
            if (reply := smtp.rcpt(address))[0] not in expected:
                raise SystemExit(f"RCPT for {address} failed: {reply!r}")
            smtp.rset()

        def log_in(address: str) -> None:
            with imaplib.IMAP4("127.0.0.1", self.node.port("imap"), timeout=60) as client:
                client.login(address, PASSWORD)
                client.select()

        def show(browser: console.Client, page: str) -> None:
            if (status := browser.send(f"/console/{page}")[0]) != 200:
                raise SystemExit(f"The page {page} gave {status}.")

        with self.node.smtp() as smtp:
            rcpt(self.addresses(0)[0], (250, 450))
            time.sleep(1.5)  # the greylist lets a client pass once it has retried
            steps: dict[str, Callable[[str], None]] = {
                "RCPT": rcpt, "delivery": functools.partial(seeded.deliver, smtp), "IMAP login": log_in}
            for fifth, (name, step) in enumerate(steps.items(), 2):
                for address in self.addresses(0) + self.addresses(1):
                    step(address)
                yield name, [functools.partial(step, address) for address in self.addresses(fifth)]
        for role, pages in PAGES.items():
            browser = console.Client(self.node.port("web"))
            browser.log_in(role, console.PASSWORD)
            for page in pages:
                show(browser, page)
                yield f"page {page}, as the {role}", [functools.partial(show, browser, page)] * PAGE_SAMPLES


def costs(small: Host, large: Host) -> Iterator[Cost]:
    """The hosts take turns, so that a slow phase of the machine hits both alike."""
    def medians(name: str, pairs: list[tuple[float, float]]) -> Cost:
        return name, statistics.median(pair[0] for pair in pairs), statistics.median(pair[1] for pair in pairs)

    yield medians("start", [(small.start_ms(), large.start_ms()) for _ in range(STARTS)])
    with small.running(), large.running():
        for (name, few), (_, many) in zip(small.work(), large.work()):
            for host in small, large:
                host.node.pids = host.node.server.m.pids()
            yield medians(name, [(small.node.cpu_ms(one), large.node.cpu_ms(other)) for one, other in zip(few, many)])
        before = small.node.server.m.cpu(), large.node.server.m.cpu()
        time.sleep(IDLE_SECONDS)
        yield ("idle minute", 1000 * (small.node.server.m.cpu() - before[0]),
               1000 * (large.node.server.m.cpu() - before[1]))


def rows_read(plan: dict[str, Any]) -> int:
    """Counts the rows that the scans of tables returned or filtered out. EXPLAIN gives averages per loop."""
    is_scan = "Relation Name" in plan and plan["Node Type"] != "ModifyTable"
    rows = sum(plan.get(key, 0) for key in ("Actual Rows", "Rows Removed by Filter", "Rows Removed by Index Recheck"))
    return int(rows * plan.get("Actual Loops", 0) * is_scan) + sum(map(rows_read, plan.get("Plans", [])))


def rows_by_statement(host: Host) -> dict[str, list[int]]:
    """Repeats the work with auto_explain, which would distort the CPU times. Returns the rows of each execution."""
    log = Path(host.database.run("SHOW data_directory").strip()).with_name("log")
    offset = log.stat().st_size
    options = {"log_min_duration": "0", "log_analyze": "on", "log_timing": "off", "log_nested_statements": "on",
               "log_format": "json"}
    host.database.run("ALTER ROLE postgres SET session_preload_libraries = auto_explain;" + "".join(
        f"ALTER ROLE postgres SET auto_explain.{name} = {value};" for name, value in options.items()))
    try:
        with host.running():
            for _, samples in host.work():
                samples[0]()
            time.sleep(IDLE_SECONDS)
    finally:
        host.database.run("ALTER ROLE postgres RESET ALL")
    found: dict[str, list[int]] = {}
    for entry in log.read_bytes()[offset:].decode(errors="replace").split(" plan:\n")[1:]:
        explained = json.JSONDecoder().raw_decode(entry.lstrip())[0]
        found.setdefault(" ".join(explained["Query Text"].split()), []).append(rows_read(explained["Plan"]))
    if not found:
        raise SystemExit("PostgreSQL has logged no plan.")
    return found


def report(small: Host, large: Host) -> bool:
    """Prints both tables, and returns whether all limits are kept."""
    statements = rows_by_statement(large)
    above = sorted(((max(rows), len(rows), sql) for sql, rows in statements.items() if max(rows) > ROWS_MAX),
                   reverse=True)
    print(f"\n{len(above)} of {len(statements)} statements read more than {ROWS_MAX:,} rows.")
    for rows, calls, sql in above:
        print(f"{rows:>10,} rows, {calls} calls: {sql}")
    is_good = not above
    print(f"\n| CPU time | {small.users:,} mailboxes, ms | {large.users:,}, ms | ratio |\n|---|---|---|---|")
    for name, few, many in costs(small, large):
        print(f"| {name} | {few:.2f} | {many:.2f} | {many / few:.2f} |", flush=True)
        is_good &= many <= seeded.RATIO_MAX * few
    return is_good


def measure(users: int) -> bool:
    with contextlib.ExitStack() as stack:
        resolver = stack.enter_context(console.empty_dns())
        hosts = [Host(size, stack.enter_context(tempfile.TemporaryDirectory()),
                      stack.enter_context(servers.postgres()), resolver) for size in (SMALL_USERS, users)]
        for host in hosts:
            print(f"Inserting {host.users:,} mailboxes.", flush=True)
            host.fill()
        is_good = report(*hosts)
    return is_good
