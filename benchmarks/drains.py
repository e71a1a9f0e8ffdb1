#!/usr/bin/env python3
"""Drains two of three nodes at once, again and again, and counts the commands that fail on the third (invariant I7).

  benchmarks/drains.py [--rounds 20] [--users 32] [--lease 5] [--program PATH] [--logs DIRECTORY]

Run it as root, with the program built and PostgreSQL installed. Each round starts two nodes, and then sends SIGTERM to
one of them and to the oldest, which runs Akka's coordinator. Meanwhile each user appends, copies and expunges over
IMAP, logs in over POP3 and receives mail over SMTP. The exit code is 1 if a command failed, a message is missing or
duplicated, or a drained node was declared dead.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import imaplib
import itertools
import json
import poplib
import random
import secrets
import signal
import smtplib
import socket
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

import seeded
import servers

HOST = "127.0.0.1"
PATIENCE_SECONDS = 120
PAUSE_SECONDS = 0.2, 0.6  # between two commands of a user
DECLARED_DEAD = "[3010]", "[3031]"
IS_BALANCED = ("SELECT (count(owner) = 3 AND count(*) = 3 AND max(n) - min(n) <= 16)::int "
               "FROM (SELECT owner, count(*) AS n FROM shard GROUP BY owner) shares")


def wait_for(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + PATIENCE_SECONDS
    while not condition():
        if time.monotonic() > end:
            raise SystemExit(f"Timed out waiting until {what}.")
        time.sleep(0.5)


def free_ports() -> Iterator[int]:
    """Yields ports below the range of outgoing connections, which could take a port before its node opens it."""
    for port in range(20_000, 32_768):
        try:
            socket.create_server((HOST, port)).close()
        except OSError:
            continue
        yield port


class Node:
    ports = free_ports()

    def __init__(self, number: int, state: Path, database: servers.Postgres, options: argparse.Namespace) -> None:
        def listener(name: str, **more: object) -> dict[str, object]:
            return {"Bindings": [dict(more, Name=name, Endpoint=f"{HOST}:0", Tls="None")]}

        name = f"node{number}"
        self.ready, self.log = state / f"{name}.ready", Path(options.logs or state, f"{name}.log")
        config = state / f"{name}.json"
        config.write_text(json.dumps({"MailCluster": {
            "Node": {"Name": f"{name}.example.test", "DataDirectory": str(state / name)},
            "Store": {"Kind": "PostgreSql", "ConnectionString": database.settings["Store__ConnectionString"],
                      "MasterKeyFile": str(state / "master.key")},
            # The limits are never reached, but every connection and message is counted by a source entity.
            "Smtp": listener("smtp", MessageRateLimit=10_000, MaxInboundConnectionPerSource=100,
                             TarpitInterval="00:00:00"),
            "Pop3": {**listener("pop3"), "LoginType": "PlainTextLogin"},
            "Imap": {**listener("imap"), "LoginType": "PlainTextLogin"},
            "Outbound": {"Resolvers": [f"{HOST}:{servers.search.free_port()}"]},
            "BackPressure": {"MaxTurnDelay": "00:00:00", "MaxCommitDelay": "00:00:00", "MinFreeDisk": 0},
            "Cluster": {"Endpoint": f"{HOST}:{next(self.ports)}",
                        "LeaseDuration": f"00:00:{options.lease:06.3f}"},
            "Http": {"Endpoint": f"{HOST}:0"},
            "Log": {"Format": "Text"}}}))
        seed = ["--seed-users", str(options.users)] if number == 1 else []
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [options.program, "serve", "--config", config, "--ready-file", self.ready, *seed],
                stdout=log, stderr=log)

    def is_ready(self) -> bool:
        if self.process.poll() is not None:
            raise SystemExit(f"A node has exited: {self.log.read_text()[-1000:]}")
        return self.ready.exists()

    def port(self, listener: str) -> int:
        return int(json.loads(self.ready.read_text())["listeners"][listener][0].rsplit(":", 1)[1])

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class User:
    """The clients of one user, who know how many messages INBOX must have."""

    def __init__(self, node: Node, number: int) -> None:
        self.node, self.login = node, (seeded.address(number), f"pass{number:04}")
        self.source = f"127.0.{1 + number // 250}.{1 + number % 250}"
        self.waits: list[float] = []
        self.imap = imaplib.IMAP4(HOST, node.port("imap"), PATIENCE_SECONDS)
        self.imap.login(*self.login)
        self.messages = self.count()
        self.append()

    def count(self) -> int:
        return int(self.imap.select()[1][-1] or 0)

    def expect(self, reply: Sequence[object], added: int) -> None:
        if reply[0] != "OK":
            raise imaplib.IMAP4.error(reply)
        self.messages += added

    def append(self) -> None:
        self.expect(self.imap.append("INBOX", "", "", seeded.MESSAGE.encode()), 1)

    def copy(self) -> None:
        self.expect(self.imap.copy("1", "INBOX"), 1)

    def expunge(self) -> None:
        self.expect(self.imap.store("1", "+FLAGS", "\\Deleted"), 0)
        self.expect(self.imap.expunge(), -1)

    def pop3(self) -> None:
        with contextlib.closing(poplib.POP3(HOST, self.node.port("pop3"), PATIENCE_SECONDS)) as session:
            session.user(self.login[0])
            session.pass_(self.login[1])
            session.quit()

    def smtp(self) -> None:
        with smtplib.SMTP(HOST, self.node.port("smtp"), "client.test", PATIENCE_SECONDS, (self.source, 0)) as session:
            session.sendmail("sender@example.org", self.login[0], seeded.MESSAGE)
        self.messages += 1

    def work(self, is_over: threading.Event) -> str | None:
        """Returns the first failure, after which the user stops."""
        commands = itertools.cycle([self.pop3, self.smtp, self.append, self.copy, self.expunge])
        for command in itertools.islice(commands, random.randrange(4), None):
            if is_over.wait(random.uniform(*PAUSE_SECONDS)):
                break
            began = time.monotonic()
            try:
                command()
            except (OSError, imaplib.IMAP4.error, poplib.error_proto) as failure:
                self.imap.sock.close()
                return f"{command.__name__}: {failure}"
            finally:
                self.waits.append(time.monotonic() - began)
        with self.imap:
            return None if self.count() == self.messages else "a message is missing or duplicated"


def drain(leaving: list[Node], staying: Node, user_count: int) -> tuple[list[float], list[str]]:
    """Returns the duration of each command, and the failures."""
    users, is_over = [User(staying, number) for number in range(1, user_count + 1)], threading.Event()
    with concurrent.futures.ThreadPoolExecutor(user_count) as pool:
        results = [pool.submit(user.work, is_over) for user in users]
        try:
            time.sleep(1)
            for node in leaving:
                node.process.terminate()
            codes = [node.process.wait(PATIENCE_SECONDS) for node in leaving]
            time.sleep(1)
        finally:
            is_over.set()
    failures = [failure for result in results if (failure := result.result())]
    failures += [f"a node exited with {code}" for code in codes if code]
    failures += [f"a node was declared dead {event}" for event in DECLARED_DEAD if event in staying.log.read_text()]
    return [wait for user in users for wait in user.waits], failures


def report(title: str, waits: list[float], failures: list[str]) -> None:
    print(f"{title}: {len(waits)} commands, p99 {sorted(waits)[len(waits) * 99 // 100]:.2f} s, "
          f"longest {max(waits):.2f} s, failed: {dict(collections.Counter(failures)) or 'none'}", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--users", type=int, default=32)
    parser.add_argument("--lease", type=float, default=5, help="Sets Cluster.LeaseDuration, in seconds.")
    parser.add_argument("--program", default=servers.imap.PROGRAM)
    parser.add_argument("--logs", help="Keeps the nodes' logs in this directory.")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(2))
    nodes: list[Node] = []
    all_waits: list[float] = []
    all_failures: list[str] = []
    with tempfile.TemporaryDirectory() as state, servers.postgres() as database, contextlib.ExitStack() as cleanup:
        def start(count: int) -> None:
            for _ in range(count):
                nodes.append(Node(len(nodes) + 1, Path(state), database, options))
                cleanup.callback(nodes[-1].kill)
            wait_for(lambda: all(node.is_ready() for node in nodes[-count:]), "the nodes are ready")

        Path(state, "master.key").touch(0o600)
        Path(state, "master.key").write_text(secrets.token_hex(32))
        start(1)
        for number in range(1, options.rounds + 1):
            start(2)
            wait_for(lambda: database.number(IS_BALANCED), "the shards are balanced")
            waits, failures = drain(nodes[-3:-1], nodes[-1], options.users)
            report(f"round {number}", waits, failures)
            all_waits += waits
            all_failures += failures
    report("all rounds", all_waits, all_failures)
    return 1 if all_failures else 0


if __name__ == "__main__":
    sys.exit(main())
