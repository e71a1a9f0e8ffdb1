#!/usr/bin/python3
"""Shared folders beside Dovecot: LIST with 500 shared folders, and 50 members who idle on one mailbox.

  benchmarks/sharing.py [--runs 3] [--only HOST]

It needs root, the built program and the Debian packages of day.py.
The servers run one after the other on core 0, and the client on core 1.

The folders belong to 25 owners, and the members are spread evenly over the nodes. Each message has an interval of
0.6 s, because Dovecot notifies idling clients after half a second. Messages for the members' mailbox and for one that
nobody has open take turns, and the second row is the difference. The other rows include background work, which the
last row shows alone. In a cluster, each command in a shared folder makes one query for the rights.
"""
import argparse
import contextlib
import importlib
import itertools
import os
import random
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import servers
from day_hosts import PIN, SERVER_CORE
from day_outside import enter_private_network
from rig.nodes import DOMAIN, cluster
from rig.system import run, wait_for_port

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
tables: Any = importlib.import_module("tables")

USERS = 100
OWNERS, FOLDERS_EACH, MEMBERS = range(61, 86), 20, range(1, 51)
READER, WRITER, SHARED, UNWATCHED = 60, 59, 58, 57
LISTINGS, MESSAGES = 300, 30
LISTING_WARM_UP, IDLING_WARM_UP = 15, 30  # seconds; .NET optimizes code only after hundreds of calls
MESSAGE_INTERVAL = 0.6  # seconds; Dovecot tells idling clients at most twice a second
MESSAGE = b"From: a@elsewhere.test\r\nSubject: order\r\n\r\n" + b"Please send it soon.\r\n" * 100
LIST, MEMBERS_ADD, TOLD, FETCHED, ALONE, QUIET = (
    "LIST with 500 shared folders", "What 50 idling members add to a message",
    "0.6 s in which a message arrives and the members are told", "The same, and each fetches its envelope",
    "0.6 s with a message for a mailbox that nobody has open", "0.6 s without a message")
ACL_SETTINGS = """
mail_plugins = acl
mail_shared_explicit_inbox = yes
protocol imap {
  mail_plugins = acl imap_acl
}
namespace inbox {
  separator = /
}
namespace others {
  type = shared
  separator = /
  prefix = "Other Users/%%u/"
  location = sdbox:%%h/sdbox
  subscriptions = no
  list = children
}
plugin {
  acl = vfile
  acl_shared_dict = file:STACK/mail/shares
}
"""


def address(user: int) -> str:
    return f"user{user:04}@{DOMAIN}"


def password(user: int) -> str:
    return f"pass{user:04}"


class Host(NamedTuple):
    ports: list[int]
    pids: list[int]
    add_members: Callable[[], None]
    command: Callable[..., str] = run  # runs a mailcluster command


class Session:
    def __init__(self, port: int, user: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), 60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.input.readline()
        self.ask(f"LOGIN {address(user)} {password(user)}")

    def send(self, line: str, literal: bytes = b"") -> None:
        self.socket.sendall(line.encode() + literal + b"\r\n")

    def read_until(self, text: bytes) -> list[bytes]:
        lines = [self.input.readline()]
        while text not in lines[-1]:
            if not lines[-1] or lines[-1].startswith(b"t "):
                raise SystemExit(f"Expected {text!r}, but got {lines[-3:]}")
            lines.append(self.input.readline())
        return lines

    def ask(self, command: str, literal: bytes = b"") -> list[bytes]:
        self.send(f"t {command}", literal)
        return self.read_until(b"t OK")

    def idle(self) -> None:
        self.send("t IDLE")
        self.read_until(b"+ ")

    def close(self) -> None:
        self.input.close()
        self.socket.close()


@contextlib.contextmanager
def mailcluster(program: str, nodes: int) -> Iterator[Host]:
    with contextlib.ExitStack() as stack:
        settings, pids = {"Imap__LoginType": "PlainTextLogin", "SingleSignOn__AllowedNetworks__0": "127.0.0.1/32"}, []
        if nodes > 1:
            os.sched_setaffinity(0, {SERVER_CORE})
            database = stack.enter_context(servers.postgres())
            os.sched_setaffinity(0, {SERVER_CORE + 1})
            settings |= {**database.settings, "Cluster__Endpoint": "127.0.0.1:7000"}
            pids += database.pids
        started = stack.enter_context(cluster(program, settings))
        configuration = ("--config", started.configuration)
        pids += [started.add_node(*([] if number else ["--seed-users", str(USERS)]), prefix=PIN).pid
                 for number in range(nodes)]

        def add_members() -> None:
            run(program, "group", "add", "team", *map(address, [*MEMBERS, WRITER]), *configuration)
            for owner in map(address, (SHARED, UNWATCHED)):
                run(program, "shared-mailbox", "convert", owner, "--yes", *configuration)
                run(program, "shared-mailbox", "add-member", owner, "$team", "--rights", "write", *configuration)

        yield Host([node.port(143) for node in started.nodes], pids, add_members,
                   lambda *words: run(program, *words, *configuration))


@contextlib.contextmanager
def dovecot() -> Iterator[Host]:
    scripts = Path(__file__).resolve().parent / "peers"
    with tempfile.TemporaryDirectory() as state:
        files = Path(state, "stack")
        environment = {**os.environ, "IMAP_PORT": "143", "PEERS_DIR": state, "CORE": str(SERVER_CORE),
                       "USERS": str(USERS), "CGROUP": "mailbench-sharing"}

        def add_members() -> None:
            for user in SHARED, UNWATCHED:
                with contextlib.closing(Session(143, user)) as owner:
                    for member in [*MEMBERS, WRITER]:
                        owner.ask(f"SETACL INBOX {address(member)} lrswipkxte")

        try:
            subprocess.run([scripts / "up.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)
            with (files / "etc/dovecot.conf").open("a") as file:
                file.write(ACL_SETTINGS.replace("STACK", str(files)))
            run("doveadm", "-c", files / "etc/dovecot.conf", "reload")
            time.sleep(2)  # until the processes with the old settings have left
            wait_for_port(143)
            yield Host([143], [int((files / "run/dovecot/master.pid").read_text())], add_members)
        finally:
            subprocess.run([scripts / "down.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)


def cpu_seconds(host: Host) -> float:
    """Reads nanoseconds, because the ticks of 50 processes that do little would be rounded down."""
    total = 0.0
    for pid in imap.bench.Meter({"pids": host.pids}).pids():
        with contextlib.suppress(OSError):
            total += time.clock_gettime(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) returns
    return total


def compiler_seconds(host: Host) -> dict[Path, float]:
    """Returns the CPU time of each thread on which .NET optimizes code. Such a thread exits after four idle seconds."""
    seconds = {}
    for pid in host.pids:
        for thread in Path(f"/proc/{pid}/task").iterdir():
            with contextlib.suppress(OSError):
                if (thread / "comm").read_text().startswith(".NET Tiered"):
                    seconds[thread] = int((thread / "schedstat").read_text().split()[0]) / 1e9
    return seconds


def milliseconds(host: Host, work: Callable[[], None]) -> float:
    """Leaves out the optimizing compiler, which works in bursts for many minutes after a start, and then stops."""
    before, compiled = cpu_seconds(host), compiler_seconds(host)
    work()
    total = cpu_seconds(host) - before
    return 1000 * (total - sum(now - compiled.get(thread, 0) for thread, now in compiler_seconds(host).items()))


def warm_up(seconds: float, work: Callable[[], None]) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        work()


def measure_listing(host: Host, runs: int) -> float:
    for user in OWNERS:
        with contextlib.closing(Session(host.ports[0], user)) as owner:
            for number in range(FOLDERS_EACH):
                owner.ask(f"CREATE project{number}")
                owner.ask(f"SETACL project{number} {address(READER)} lrs")
    with contextlib.closing(Session(host.ports[-1], READER)) as reader:
        def listing() -> None:
            found = sum(b"/project" in line for line in reader.ask('LIST "" *'))
            if found != len(OWNERS) * FOLDERS_EACH:
                raise SystemExit(f"LIST showed {found} shared folders.")

        def listings() -> None:
            for _ in range(LISTINGS):
                listing()

        warm_up(LISTING_WARM_UP, listing)
        return statistics.median(milliseconds(host, listings) / LISTINGS for _ in range(runs))


def inbox_of(owner: int) -> str:
    return f'"Other Users/{address(owner)}/INBOX"'


def measure_idling(host: Host, runs: int) -> dict[str, float]:
    """Messages with and without members take turns, so that a change in the background work affects both alike."""
    host.add_members()
    writers = [Session(port, WRITER) for port in host.ports]
    members = [Session(host.ports[user % len(host.ports)], user) for user in MEMBERS]
    for member in members:
        member.ask(f"SELECT {inbox_of(SHARED)}")
        member.idle()

    def play(work: str, writer: Session) -> None:
        if work != QUIET:
            writer.ask(f"APPEND {inbox_of(UNWATCHED if work == ALONE else SHARED)} {{{len(MESSAGE)}+}}\r\n", MESSAGE)
        for member in members if work in (TOLD, FETCHED) else ():
            number = member.read_until(b" EXISTS")[-1].split()[1].decode()
            if work == FETCHED:
                member.send("DONE")
                member.read_until(b"t OK")
                member.ask(f"FETCH {number} (UID FLAGS ENVELOPE)")
                member.idle()

    def interval(work: str, writer: Session) -> float:
        def play_and_wait() -> None:
            end = time.monotonic() + MESSAGE_INTERVAL
            play(work, writer)
            time.sleep(max(0, end - time.monotonic()))

        return milliseconds(host, play_and_wait)

    def turn(writer: Session) -> dict[str, float]:
        told = interval(TOLD, writer)
        # Dovecot is still at work after it has told the members. A fixed pause could stay in step with a cluster's
        # timers, so that one kind of interval would always get more heartbeats.
        time.sleep(MESSAGE_INTERVAL + random.random())
        return {TOLD: told, ALONE: interval(ALONE, writer), QUIET: interval(QUIET, writer)}

    writer = itertools.cycle(writers)
    warm_up(IDLING_WARM_UP, lambda: play(FETCHED, next(writer)))
    fetched = [interval(FETCHED, next(writer)) for _ in range(MESSAGES)]
    warm_up(IDLING_WARM_UP, lambda: play(TOLD, next(writer)))
    turns = [turn(next(writer)) for _ in range(MESSAGES * runs)]
    for session in members + writers:
        session.close()
    return {MEMBERS_ADD: statistics.median(costs[TOLD] - costs[ALONE] for costs in turns),
            FETCHED: statistics.median(fetched),
            **{work: statistics.median(costs[work] for costs in turns) for work in turns[0]}}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    hosts: dict[str, Callable[[], contextlib.AbstractContextManager[Host]]] = {
        "dovecot": dovecot, "one-node": lambda: mailcluster(options.program, 1),
        "three-nodes": lambda: mailcluster(options.program, 3)}
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--only", choices=hosts, action="append")
    parser.add_argument("--program", default=imap.PROGRAM)
    parser.add_argument("--write", metavar="DOCUMENT")
    options = parser.parse_args()
    enter_private_network()
    os.sched_setaffinity(0, {SERVER_CORE + 1})
    costs = {}
    for name in options.only or hosts:
        with hosts[name]() as host:
            costs[name] = {LIST: measure_listing(host, options.runs), **measure_idling(host, options.runs)}
        print(name, costs[name], flush=True)
    if len(costs) == len(hosts):
        report(costs, options.runs, options.write)


def report(costs: dict[str, dict[str, float]], runs: int, document: str | None) -> None:
    lines = ["| CPU ms | Dovecot | One node | Ratio | Three nodes and PostgreSQL | Ratio |", "|---" * 6 + "|"]
    for work in LIST, MEMBERS_ADD, TOLD, FETCHED, ALONE, QUIET:
        peer, *ours = (each[work] for each in costs.values())
        cells = [f"{cost:.3g} | {'' if work == QUIET or cost <= 0 else f'{peer / cost:.1f}×'}" for cost in ours]
        lines.append(f"| {work} | {peer:.3g} | {' | '.join(cells)} |")
    tables.write(document, "sharing.py", [
        *lines, "", tables.caption(),
        f"The figures are medians: of {runs} runs for LIST, {MESSAGES} intervals with fetches, and "
        f"{MESSAGES * runs} of each other kind.", "They leave out .NET's optimizing compiler."])


if __name__ == "__main__":
    main()
