#!/usr/bin/python3
"""How long a large mailbox is closed for the last pass of a move and its verification.

  benchmarks/run move [--messages 50000] [--write docs/performance.md]

It needs root, the built program and openssl. The mailbox moves from a Maildir to one node, and from there to a second
node by IMAP and as from another cluster.

With a Maildir or IMAP, the operator closes the mailbox, so all of "move run --mirror --finish" counts. Between
clusters, the command closes it after one more pass. The CPU time is that of the command and both nodes.
"""
import json
import os
import random
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from rig import report
from rig.meters import Meter
from rig.nodes import HTTP_PORT, Cluster, Node, cluster
from rig.system import isolate

TENANT, PASSWORD = "firm.test", "password-of-the-benchmark"
USER, COPY = f"ann@{TENANT}", "ann@copy.test"
CHANGES, CLOSED_SECONDS_MAX = 100, 60
SETTINGS = {"Outbound__Resolvers__0": "127.0.0.1"}


class Maildir:
    """An inbox with LF line ends and no sizes in its file names."""

    def __init__(self, path: Path) -> None:
        self.path, self.count, self.random = path, 0, random.Random(1)
        for place in "cur", "new":
            (path / place).mkdir(parents=True)
        (path / "dovecot-uidlist").write_text("3 V1700000000 N1\n")

    def add(self, count: int) -> None:
        with (self.path / "dovecot-uidlist").open("a") as uids:
            for uid in range(self.count + 1, self.count + count + 1):
                header = f"Received: from relay.far.test by mx.old.test with ESMTPS id {uid}\n" * 20
                body = "The quick brown fox jumps over the lazy dog, again and again.\n" * self.random.randint(1, 120)
                (self.path / f"cur/{uid}.old:2,").write_text(f"{header}Subject: {uid}\n\n{body}")
                uids.write(f"{uid} :{uid}.old\n")
        self.count += count

    def work(self) -> None:
        for file in self.random.sample(sorted(self.path.glob("cur/*:2,")), CHANGES):
            file.rename(f"{file}S")
        self.add(CHANGES)


def url(node: Node) -> str:
    return f"http://127.0.0.1:{node.port(HTTP_PORT)}"


def command(node: Node, *arguments: str | Path) -> str:
    return node.cluster.command(*arguments, "--url", url(node), "--token-file", node.data / "admin.token")


def timed(node: Node, *arguments: str | Path) -> tuple[float, float, Any]:
    """Returns the seconds, the CPU seconds of the command and the nodes, and the mailbox's report."""
    meter = Meter([os.getpid()])
    start, cpu = time.monotonic(), meter.cpu_seconds()
    output = command(node, "move", "run", *arguments, "--cache", node.cluster.state / "cache", "--json")
    return time.monotonic() - start, meter.cpu_seconds() - cpu, json.loads(output)[0]


def move(result: report.Report, name: str, node: Node, user: str, work: Callable[[], None],
         *source: str | Path) -> list[str]:
    command(node, "move", "start", user)
    first, first_cpu, _ = timed(node, user, *source)
    work()
    if "--cluster" not in source:
        command(node, "move", "hold", user)
    last, last_cpu, mailbox = timed(node, user, *source, "--mirror", "--finish")
    closed, found = mailbox["closedSeconds"] or last, mailbox["verification"]
    result.require(found["messages"] == found["sourceMessages"] > result.options.messages, f"{name}: {found}")
    result.budget(closed < CLOSED_SECONDS_MAX, f"{name}: the mailbox was closed for {closed:.0f} s")
    row = [name, *map(report.number, (first, first_cpu, last, last_cpu, closed))]
    report.progress(" ".join(row))
    return row


def measure(result: report.Report, one: Cluster, other: Cluster) -> list[list[str]]:
    old, new = one.add_node(), Node(other, 1, ())
    other.nodes.append(new)
    new.start()
    for node, user in (old, USER), (new, COPY):
        command(node, "domain", "add", user.split("@")[1])
        command(node, "user", "add", user, "--password", PASSWORD)
    export, secret, maildir = one.state / "export", one.state / "secret", Maildir(one.state / "ann")
    secret.write_text(PASSWORD)
    command(old, "export", "tenant", TENANT, export, "--with-secrets", "--passphrase-file", secret)
    command(new, "import", "export", export, "--moving", "--trust", "--with-secrets", "--passphrase-file", secret)
    command(old, "relay", "set", TENANT, f"127.0.0.1:{new.port(25)}")
    maildir.add(result.options.messages)

    def work_on_node() -> None:
        maildir.work()
        command(old, "import", "maildir", maildir.path, "--mailbox", USER, "--uidl-from", "dovecot")

    return [move(result, "Maildir", old, USER, maildir.work, "--maildir", one.state / "%n"),
            move(result, "IMAP", new, COPY, work_on_node, "--imap", "127.0.0.1", "--insecure", "--login",
                 f"%n@{TENANT}", "--password-file", secret),
            move(result, "Cluster", new, USER, work_on_node, "--cluster", url(old), "--export", export,
                 "--cluster-token-file", old.data / "admin.token")]


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--messages", type=int, default=50_000)
    options = parser.parse_args()
    result = report.Report("move.py", options)
    isolate()
    with cluster(options.program, SETTINGS) as one, cluster(options.program, SETTINGS) as other:
        rows = measure(result, one, other)
    heading = ["Source", "First pass, s", "CPU s", "`--finish`, s", "CPU s", "Closed, s"]
    return result.finish(report.table(heading, rows), f"The mailbox had {options.messages:,} messages. "
                         f"The machine's load average was {os.getloadavg()[1]:.1f}.")


if __name__ == "__main__":
    sys.exit(main())
