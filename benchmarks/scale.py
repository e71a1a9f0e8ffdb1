#!/usr/bin/env python3
"""Measures how routine work and large IMAP commands scale with the size of a mailbox or tenant, on both stores.

  benchmarks/scale.py [--messages 27000] [--users 100000] [--command-messages 200000]
                      [--only SQLite|PostgreSQL] [--program PATH]
  benchmarks/scale.py --host [MAILBOXES] [--program PATH]

Run it as root, with the program built and PostgreSQL installed. It takes about five minutes.

The first table shows the CPU time, of the node and its database together, for a delivery to an idle mailbox, for RCPT
and for STATUS. The large case may cost at most twice as much as the small one. The second table shows each large
command with the longest time that a delivery to another user took meanwhile, which may be at most two seconds.
--check fails if a limit is exceeded. Messages are inserted with SQL, because delivering them would take too long.

With --host, it compares a host of a million mailboxes with one of 100 instead, on PostgreSQL. Routine work may cost at
most twice as much, and each statement that reads more than 10,000 rows is listed. That takes about ten minutes.

That host has 50,000 tenants, and large_host.sql fills its other tables. Each sample is the first use of its user on a
new node, so the times are far above those of a warm node.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import importlib
import os
import poplib
import sqlite3
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any

import large_host
from rig.report import add_check, budget_code
from seeded import MESSAGE, RATIO_MAX, WAIT_SECONDS_MAX, Node, Work, address, deliver, fill_statements, start

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
search: Any = importlib.import_module("search")

IDLE_MAILBOXES = 15  # of each size; a mailbox is idle only for its first delivery
WARM_UP_MAILBOXES = 300
RCPT_SECONDS = 11  # includes one refresh of the tenant's total, which is due every ten seconds
SAMPLES, COMMANDS_PER_SAMPLE = 50, 20
FOLDERS = 5000

# The seeded users. The first gets the large commands, the second stays empty, and the third has the large mailbox.
BUSY, EMPTY, LARGE = 1, 2, 3


def fill(store: str, state: str, ask: Callable[[str], int], options: argparse.Namespace) -> None:
    text = MESSAGE.encode().hex()
    head = f"x'{text}'" if store == "SQLite" else f"decode('{text}', 'hex')"
    script = (fill_statements(f"folded LIKE 'large%' OR folded = 'user{LARGE:04}'", options.messages, head)
              + fill_statements(f"folded = 'user{BUSY:04}'", options.command_messages, head))
    if store == "SQLite":
        with contextlib.closing(sqlite3.connect(f"{state}/data/mailcluster.db")) as database:
            database.executescript(f"PRAGMA cache_size = -200000; BEGIN; {script} COMMIT;")
    else:
        ask(script + "ANALYZE; CHECKPOINT; SELECT 0")


def idle_addresses(kind: str, count: int) -> list[str]:
    return [f"{kind}{number}@idle.test" for number in range(count)]


def delivery_costs(node: Node) -> tuple[float, float]:
    with node.smtp() as client:
        for recipient in idle_addresses("warm", WARM_UP_MAILBOXES):
            deliver(client, recipient)
        return node.compare(
            (functools.partial(deliver, client, empty), functools.partial(deliver, client, large))
            for empty, large in zip(idle_addresses("empty", IDLE_MAILBOXES), idle_addresses("large", IDLE_MAILBOXES)))


def rcpt_cost(node: Node, domain: str, seconds: float) -> float:
    """The mean over a period, which includes the node's background work. Each RCPT has a transaction of its own."""
    count = 0

    def send() -> None:
        nonlocal count
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            client.mail("sender@example.org")
            code, text = client.rcpt(f"member{count % 10}@{domain}")
            if code != 250:
                raise SystemExit(f"RCPT for {domain} failed: {code} {text!r}")
            client.rset()
            count += 1
            time.sleep(0.001)

    with node.smtp() as client:
        return node.cpu_ms(send) / count


def command_costs(node: Node, small: Any, large: Any, command: str) -> tuple[float, float]:
    def send(client: Any) -> None:
        for _ in range(COMMANDS_PER_SAMPLE):
            client.ask(command)

    costs = node.compare([(functools.partial(send, small), functools.partial(send, large))] * SAMPLES)
    return costs[0] / COMMANDS_PER_SAMPLE, costs[1] / COMMANDS_PER_SAMPLE


def routine_costs(node: Node, options: argparse.Namespace) -> Iterator[tuple[str, float, float]]:
    """Yields the name of each measurement, the small case's cost and the large case's cost."""
    yield f"delivery to an idle mailbox of {options.messages:,} messages", *delivery_costs(node)

    rcpt_cost(node, "small.test", 3)
    yield (f"RCPT for a tenant of {options.users:,} users",
           rcpt_cost(node, "small.test", RCPT_SECONDS), rcpt_cost(node, "big.test", RCPT_SECONDS))

    empty, large = node.imap(EMPTY), node.imap(LARGE)
    items = "(MESSAGES UNSEEN RECENT SIZE UIDNEXT)"
    status, list_status = f"STATUS INBOX {items}", f'LIST "" * RETURN (STATUS {items})'
    for name, command in ("STATUS", status), ("LIST-STATUS", list_status):
        yield f"{name} with {options.messages:,} messages", *command_costs(node, empty, large, command)
    for number in range(FOLDERS // 20):
        large.ask(f"CREATE top{number}" + "/below" * 19)
    yield (f"STATUS with {options.messages:,} messages and {FOLDERS:,} folders",
           *command_costs(node, empty, large, status))


def timed_beside_deliveries(node: Node, work: Work) -> tuple[float, float]:
    """Returns the duration of the work, and of the slowest delivery to another user during it."""
    def keep_delivering() -> float:
        longest = 0.0
        with node.smtp() as client:
            while not is_done.wait(0.02):
                began = time.monotonic()
                deliver(client, address(EMPTY))
                longest = max(longest, time.monotonic() - began)
        return longest

    is_done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        deliveries, began = pool.submit(keep_delivering), time.monotonic()
        try:
            work()
        finally:
            is_done.set()
        return time.monotonic() - began, deliveries.result()


def mark_all_by_pop3(node: Node, messages: int) -> poplib.POP3:
    client = poplib.POP3("127.0.0.1", node.port("pop3"), timeout=600)
    client.user(address(BUSY))
    client.pass_(f"pass{BUSY:04}")
    for first in range(1, messages + 1, 500):
        numbers = range(first, min(first + 500, messages + 1))
        client.sock.sendall(b"".join(b"DELE %d\r\n" % number for number in numbers))
        for _ in numbers:
            if not (line := client.file.readline()).startswith(b"+OK"):
                raise SystemExit(f"DELE failed: {line!r}")
    return client


def large_commands(node: Node, messages: int) -> Iterator[tuple[str, Work]]:
    """Yields each command to be measured. The code in between prepares the next one and checks the previous one."""
    def command(text: str) -> Work:
        return functools.partial(client.ask, text)

    def expect(folder: str, item: str, count: int) -> None:
        answer = bytes(client.ask(f"STATUS {folder} ({item})"))
        if f"({item} {count})".encode() not in answer:
            raise SystemExit(f"Expected {item} {count} in {folder}, got {answer[-200:]!r}")

    client = node.imap(BUSY)
    for folder in "First", "Second", "Third":
        client.ask(f"CREATE {folder}")
    yield "SELECT", command("SELECT INBOX")
    yield "COPY", command("COPY 1:* First")
    expect("First", "MESSAGES", messages)
    client.ask("COPY 1:* Third")
    client.ask("SELECT First")
    yield "MOVE", command("MOVE 1:* Second")
    expect("First", "MESSAGES", 0)
    client.ask("SELECT Second")
    yield "STORE", command(r"STORE 1:* +FLAGS (\Deleted)")
    expect("Second", "DELETED", messages)
    yield "EXPUNGE", command("EXPUNGE")
    expect("Second", "MESSAGES", 0)
    client.ask("SELECT Third")
    client.ask("COPY 1:* First")
    client.ask("UNSELECT")
    yield "DELETE", command("DELETE Third")
    yield "POP3 QUIT", mark_all_by_pop3(node, messages).quit
    expect("INBOX", "MESSAGES", 0)
    expect("First", "MESSAGES", messages)
    client.leave()
    yield "user remove --for-good", functools.partial(node.admin, "user", "remove", address(BUSY), "--for-good")


def measure(store: str, options: argparse.Namespace) -> bool:
    """Prints both tables for one store, and returns whether all limits are kept."""
    open_store = search.sqlite if store == "SQLite" else search.postgres
    is_good = True
    with tempfile.TemporaryDirectory() as state, open_store(state) as (settings, pids, ask, _):
        with start(state, settings, pids) as node:
            node.add_users("idle", idle_addresses("warm", WARM_UP_MAILBOXES)
                           + idle_addresses("empty", IDLE_MAILBOXES) + idle_addresses("large", IDLE_MAILBOXES))
            node.add_users("small", [f"member{number}@small.test" for number in range(10)])
            node.add_users("big", [f"member{number}@big.test" for number in range(options.users)])
        fill(store, state, ask, options)
        with start(state, settings, pids) as node:
            print(f"\n| {store}: CPU time | small, ms | large, ms | ratio |\n|---|---|---|---|")
            for name, small, large in routine_costs(node, options):
                print(f"| {name} | {small:.3f} | {large:.3f} | {large / small:.2f} |", flush=True)
                is_good &= large <= RATIO_MAX * small
            print(f"\n| {store}: {options.command_messages:,} messages | duration, s | slowest other delivery, s |"
                  "\n|---|---|---|")
            for name, work in large_commands(node, options.command_messages):
                seconds, wait = timed_beside_deliveries(node, work)
                print(f"| {name} | {seconds:.1f} | {wait:.2f} |", flush=True)
                is_good &= wait <= WAIT_SECONDS_MAX
    return is_good


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=27_000, help="messages in a large idle mailbox")
    parser.add_argument("--users", type=int, default=100_000, help="users of the large tenant, at least 10")
    parser.add_argument("--command-messages", type=int, default=200_000, help="messages of each large command")
    parser.add_argument("--host", type=int, nargs="?", const=1_000_000, metavar="MAILBOXES",
                        help="measure a host of this many mailboxes, a multiple of 100")
    parser.add_argument("--only", choices=["SQLite", "PostgreSQL"], help="measure only this store")
    parser.add_argument("--program", default=imap.PROGRAM, help="measure another build of mailcluster")
    add_check(parser)
    options = parser.parse_args()
    imap.PROGRAM = os.path.abspath(options.program)
    if options.host is not None:
        if options.host <= 0 or options.host % 100:
            parser.error("--host needs a positive multiple of 100")
        return budget_code(options, large_host.measure(options.host))
    results = [measure(store, options) for store in ([options.only] if options.only else ["SQLite", "PostgreSQL"])]
    return budget_code(options, all(results))


if __name__ == "__main__":
    sys.exit(main())
