#!/usr/bin/env python3
"""Measures what realistic mail costs in disk, WAL, CPU and memory, with and without an object store.

  benchmarks/storage.py [--only new|cold] [--messages 1100] [--runs 3] [--existing 27000] [--backlog 100000]
                        [--garage PATH] [--program PATH]

Run it as root, with the program built, and with PostgreSQL and Garage installed ("./test.sh --group objects" installs
both). New mail takes about three minutes, and cold mail about six. --check fails if a target is missed.

New mail
--------
Postfix with Dovecot (mdbox, zstd) and two one-node clusters receive the mix of mailmix.py in turns. Each message is
then fetched by IMAP and compared. The mailboxes already hold --existing small messages, which are inserted in bulk.
The node's cache is so small that most objects come from Garage. CPU time includes the database, but not Garage.

A stalled connection has stopped within an upload of 1 MiB or a download of 16 MiB. Its memory includes uncollected
garbage, and only shows that it does not hold its message. The buffers are 192 KiB for an upload and 320 for a FETCH.

Cold mail
---------
"""
import argparse
import concurrent.futures
import contextlib
import os
import signal
import socket
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from typing import NamedTuple

import cold_mail
import mailmix
import seeded
import servers
from rig.report import WRONG_RESULT, Report, add_check, table
from storage_clients import connect, count, deliver_and_fetch, log_in, wait_until

USERS = (1, 2, 3)
WARM_UP_MESSAGES = 400
STALLED_CONNECTIONS, STALLED_UPLOAD_BYTES, STALLED_DOWNLOAD_BYTES = 200, 1 << 20, 16 << 20

PEER, DATABASE, OBJECTS = "Postfix + Dovecot", "PostgreSQL", "PostgreSQL and objects"

DISK, WAL = "PostgreSQL disk per byte of mail", "PostgreSQL WAL per byte of mail"
TOTAL = "All storage per byte of mail"
INDEX_WAL, INDEX_DISK = "WAL per indexed message, KB", "Disk per indexed message, KB"
INDEX_CPU = "CPU per indexed message, with the first search, ms"
NEXT_WAL = "WAL to index one more message after a checkpoint, KB"
CPU, S3_CPU = "CPU per message, delivered and fetched, ms", "CPU of the S3 server per message, ms"
UPLOAD, DOWNLOAD = "Memory per stalled upload, KiB", "Memory per stalled download, KiB"

# The figure includes garbage that is not collected yet, and varies between 100 and 500 KiB. This limit is above that
# range, and below what a connection would take if it kept its message in memory.
CONNECTION_KIB_MAX = 768

Figures = dict[str, float]


class Target(NamedTuple):
    text: str
    limit: float


def run_mix(server: servers.MailServer, messages: list[bytes]) -> Figures:
    if server.database:
        server.database.run("CHECKPOINT")
    disk, wal, files = server.database_bytes(), server.wal_bytes(), server.file_bytes()
    cpu, s3_cpu = server.cpu(), server.s3_cpu()
    with concurrent.futures.ThreadPoolExecutor(len(USERS)) as pool:
        list(pool.map(lambda user: deliver_and_fetch(server, user, messages[user - 1::len(USERS)]), USERS))
    figures = {CPU: 1000 * (server.cpu() - cpu) / len(messages)}
    if s3_cpu:
        figures[S3_CPU] = 1000 * (server.s3_cpu() - s3_cpu) / len(messages)
    size, disk = sum(map(len, messages)), server.database_bytes() - disk
    if server.database:
        figures |= {DISK: disk / size, WAL: (server.wal_bytes() - wal) / size}
    return figures | {TOTAL: (disk + server.file_bytes() - files) / size}


def index_bytes(database: servers.Postgres) -> int:
    """Leaves out the free space of the pending rows, which all mailboxes reuse."""
    return database.number("VACUUM FULL indexed_text; " + servers.search.POSTGRES_INDEX_SIZE)


def measure_index(server: servers.MailServer, existing: int, next_messages: list[bytes]) -> Figures:
    def index(database: servers.Postgres, last: int) -> None:
        if client.search(None, f"1:{last}", "TEXT", "xylophonist") != ("OK", [b""]):
            raise SystemExit("A search returned a wrong result.")
        # Packing a segment is part of the cost, so wait for it too.
        is_done = f"SELECT (({servers.search.POSTGRES_INDEXED}) = {last} AND count(*) < 1024)::int FROM indexed_text"
        wait_until("the index", lambda: database.number(is_done) == 1, 0.5)

    if not (database := server.database):
        return {}
    with log_in(server, USERS[0]) as client:
        total = count(client)
        client.select()
        index(database, existing)
        disk = index_bytes(database)
        database.run("VACUUM; CHECKPOINT")
        wal, cpu = database.wal(), server.cpu()
        index(database, total)
        database.run("VACUUM indexed_text")
        figures = {INDEX_CPU: 1000 * (server.cpu() - cpu), INDEX_WAL: (database.wal() - wal) / 1000,
                   INDEX_DISK: (index_bytes(database) - disk) / 1000}
        figures = {name: value / (total - existing) for name, value in figures.items()}

        next_wal = []
        for last, message in enumerate(next_messages, total + 1):
            with connect(server) as sender:
                sender.sendmail("sender@example.org", seeded.address(USERS[0]), message)
            client.select()
            time.sleep(2)  # The node writes the trace of the delivery a little later.
            database.run("CHECKPOINT")
            wal = database.wal()
            index(database, last)
            next_wal.append((database.wal() - wal) / 1000)
    return figures | {NEXT_WAL: statistics.median(next_wal)}


def measure_memory(server: servers.MailServer, generator: mailmix.Generator) -> Figures:
    """Opens connections that stop in the middle of a large message."""
    def message(size: int) -> bytes:
        return generator.with_attachment(size * 3 // 4).replace("\n", "\r\n").encode()

    def upload() -> Callable[[], None]:
        sender = connect(server)
        sender.ehlo()
        sender.mail("sender@example.org")
        sender.rcpt(seeded.address(USERS[1]))
        if sender.docmd("DATA")[0] != 354:
            raise SystemExit("DATA was refused.")
        sender.send(unfinished)
        return sender.close

    def download() -> Callable[[], None]:
        reader = log_in(server, USERS[1])
        reader.socket().setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        reader.select()
        reader.send(b"a FETCH * BODY.PEEK[]\r\n")
        if b"BODY[] {" not in reader.readline():
            raise SystemExit("FETCH was refused.")
        return reader.shutdown

    def per_connection(stall: Callable[[], Callable[[], None]]) -> float:
        memory = []
        with contextlib.ExitStack() as connections:
            # The first batch includes memory that the node allocates only once.
            for batch in STALLED_CONNECTIONS // 2, STALLED_CONNECTIONS:
                for _ in range(batch):
                    connections.callback(stall())
                server.settle()
                memory.append(server.memory_kib())
        return (memory[1] - memory[0]) / STALLED_CONNECTIONS

    unfinished = message(STALLED_UPLOAD_BYTES)
    with connect(server) as sender:
        sender.sendmail("sender@example.org", seeded.address(USERS[1]), message(STALLED_DOWNLOAD_BYTES))
    return {UPLOAD: per_connection(upload), DOWNLOAD: per_connection(download)}


def fill_by_imap(server: servers.MailServer, existing: int) -> None:
    """A copy in mdbox shares its message's file, so doubling a folder is cheap."""
    for user in USERS:
        with log_in(server, user) as client:
            client.append("INBOX", "", "", seeded.MESSAGE.encode())
            while (present := count(client)) < existing:
                client.select()
                client.copy(f"1:{min(present, existing - present)}", "INBOX")


@contextlib.contextmanager
def start_all(options: argparse.Namespace) -> Iterator[dict[str, servers.MailServer]]:
    with (servers.postfix_and_dovecot() as peer, servers.mailcluster(None) as plain,
          servers.garage(options.garage) as bucket, servers.mailcluster(bucket) as with_objects):
        fill_by_imap(peer, options.existing)
        head = f"decode('{seeded.MESSAGE.encode().hex()}', 'hex')"
        for database in filter(None, (plain.database, with_objects.database)):
            database.run(seeded.fill_statements("folded LIKE 'user%'", options.existing, head) + "VACUUM ANALYZE;")
        yield {PEER: peer, DATABASE: plain, OBJECTS: with_objects}


def report(results: dict[str, Figures], output: Report) -> int:
    """Prints the table and returns the exit code. The targets apply to the cluster with an object store."""
    targets = {
        DISK: Target("0.12", 0.12), WAL: Target("0.12", 0.12),
        TOTAL: Target("Dovecot + 10 %", 1.1 * results[PEER][TOTAL]),
        INDEX_WAL: Target("20", 20), NEXT_WAL: Target("20", 20),
        CPU: Target("1.3 times PostgreSQL alone", 1.3 * results[DATABASE][CPU]),
        **{name: Target(f"bounded, at most {CONNECTION_KIB_MAX}", CONNECTION_KIB_MAX) for name in (UPLOAD, DOWNLOAD)}}
    for name, target in targets.items():
        output.budget(results[OBJECTS][name] <= target.limit, f"{name}: {target.text}")
    rows = [[name, *(f"{figures[name]:.3g}" if name in figures else "" for figures in results.values())]
            for name in (DISK, WAL, TOTAL, CPU, S3_CPU, INDEX_WAL, NEXT_WAL, INDEX_DISK, INDEX_CPU, UPLOAD, DOWNLOAD)]
    return output.finish(table(["Measurement", *results], rows), f"The load average was {os.getloadavg()[1]:.1f}.")


def measure_new_mail(options: argparse.Namespace) -> int:
    generator = mailmix.Generator(1)
    messages = generator.generate(options.messages)
    sizes = [len(message) for message in messages]
    print(f"{len(sizes):,} messages per run, mean {statistics.mean(sizes):,.0f} bytes, "
          f"median {statistics.median(sizes):,.0f}; mailboxes of {options.existing:,} messages\n", flush=True)
    with start_all(options) as running:
        for server in running.values():
            run_mix(server, messages[:WARM_UP_MESSAGES])
        runs = defaultdict(list)
        for _ in range(options.runs):
            for name, server in running.items():
                server.settle()
                runs[name].append(run_mix(server, messages))
        results = {name: {row: statistics.median(run[row] for run in some) for row in some[0]}
                   for name, some in runs.items()}
        for name in DATABASE, OBJECTS:
            results[name] |= measure_index(running[name], options.existing, messages[:3])
            results[name] |= measure_memory(running[name], generator)
    return report(results, Report("storage.py", options))


def main() -> int:
    parser = argparse.ArgumentParser(description=f"{__doc__}{cold_mail.__doc__}",
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--only", choices=["new", "cold"], help="measure only new mail, or only cold mail")
    parser.add_argument("--messages", type=int, default=1100, help="messages in each run")
    parser.add_argument("--runs", type=int, default=3, help="runs of each server; the table shows the median")
    parser.add_argument("--existing", type=int, default=27_000, help="messages in each mailbox at the start")
    parser.add_argument("--backlog", type=int, default=100_000, help="old messages that wait to be packed")
    parser.add_argument("--garage", default=os.path.expanduser("~/.cache/mailcluster/objects/bin/garage"))
    parser.add_argument("--program", default=servers.imap.PROGRAM, help="measure another build of mailcluster")
    parser.add_argument("--write", metavar="DOCUMENT", help="replace the benchmark's tables in this document")
    add_check(parser)
    options = parser.parse_args()
    if options.messages < 30 or options.runs < 1 or options.existing < 10:
        parser.error("at least 30 messages, one run and 10 existing messages are needed")
    if options.backlog < cold_mail.BACKLOG_MIN:
        parser.error(f"a backlog of at least {cold_mail.BACKLOG_MIN:,} messages is needed")
    servers.imap.PROGRAM = os.path.abspath(options.program)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped

    parts = {"new": measure_new_mail, "cold": cold_mail.measure}
    codes = [measure(options) for name, measure in parts.items() if options.only in (None, name)]
    return WRONG_RESULT if WRONG_RESULT in codes else max(codes)


if __name__ == "__main__":
    sys.exit(main())
