#!/usr/bin/python3
"""Measures the least CPU time that some of the compared work can take, with a minimal server in C (load/floor.c).

  benchmarks/floors.py [--rate 40] [--seconds 30]

Run it as root, with gcc, libssl-dev and the packages of day.py. It takes about a minute. The clients make the round
trips of the real protocols, but send no text that the server would have to parse.

The server does the TLS handshakes, one fdatasync for each commit and the cryptography of DKIM, for one client at a
time. It keeps no index, asks no resolver and relays nothing.
"""
import argparse
import contextlib
import importlib
import itertools
import os
import random
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import mailmix
from day import CLIENT_CORE, DISTINCT_MESSAGES
from day_clients import new_tls
from day_hosts import PIN
from day_outside import enter_private_network
from day_users import INBOUND, PHONE, POLL, SHARES, SUBMISSION
from rig.nodes import new_certificate
from rig.system import run, running

tables: Any = importlib.import_module("tables")

START_TLS, COMMIT, VERIFY, SIGN = 1, 2, 4, 8  # as in floor.c
LINE = 40  # bytes of a command or a short reply
LISTING = 3000  # bytes of the flags or unique ids of a mailbox


class Connection(contextlib.AbstractContextManager["Connection"]):
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=60)

    def __exit__(self, *error: object) -> None:
        self.socket.close()

    def ask(self, actions: int = 0, upload: int = 0, download: int = LINE, times: int = 1) -> None:
        for _ in range(times):
            self.socket.sendall(struct.pack("III", actions, upload, download) + bytes(upload))
            left = download
            while left:
                if not (received := self.socket.recv(left)):
                    raise SystemExit("The server closed the connection.")
                left -= len(received)

    def start_tls(self, tls: ssl.SSLContext) -> ssl.SSLSocket:
        self.ask(START_TLS)
        self.socket = secure = tls.wrap_socket(self.socket)
        return secure


class Clients:
    def __init__(self, port: int) -> None:
        self.port, self.random = port, random.Random(1)
        self.sizes = itertools.cycle([len(each) for each in mailmix.Generator(1).generate(DISTINCT_MESSAGES)])
        self.unread: list[int] = []
        self.fresh_tls, self.resuming_tls = new_tls(), new_tls()
        self.kinds = itertools.cycle(self.random.sample(list(SHARES), counts=list(SHARES.values()), k=10))

    def of_the_day(self) -> None:
        kind = next(self.kinds)
        with Connection(self.port) as connection:
            if kind in (INBOUND, SUBMISSION):
                self.send(connection, kind)
            else:
                self.read(connection, kind)

    def send(self, connection: Connection, kind: str) -> None:
        connection.ask()  # EHLO
        connection.start_tls(self.fresh_tls)
        connection.ask(times=4 if kind == INBOUND else 5)  # EHLO, AUTH, MAIL, RCPT, DATA
        size = next(self.sizes)
        connection.ask(COMMIT | (VERIFY if kind == INBOUND else SIGN), upload=size)
        connection.ask()  # QUIT
        if kind == INBOUND:
            self.unread.append(size)

    def read(self, connection: Connection, kind: str) -> None:
        secure = connection.start_tls(self.resuming_tls)
        connection.ask(times=2 if kind == POLL else 4)  # USER and PASS; CAPABILITY, LOGIN, LIST and SELECT
        if self.resuming_tls.session and not secure.session_reused:
            raise SystemExit("The TLS session was not resumed.")
        self.resuming_tls.session = secure.session
        connection.ask(download=LISTING)
        if self.unread:
            connection.ask(download=self.unread.pop())
            if kind == PHONE:
                connection.ask()  # the envelope and the structure
                connection.ask(COMMIT, upload=LINE)  # the flag \Seen
        connection.ask(times=1 if kind == POLL else 3)  # QUIT; IDLE, DONE and LOGOUT

    def large_delivery(self) -> None:
        with Connection(self.port) as connection:
            connection.ask(COMMIT, upload=1024 * 1024)

    def login_with_tls(self) -> None:
        with Connection(self.port) as connection:
            connection.start_tls(self.fresh_tls)
            connection.ask(times=4)  # USER, PASS, STAT, QUIT


@contextlib.contextmanager
def server() -> Iterator[tuple[int, int]]:
    """Yields the process id and the port."""
    with tempfile.TemporaryDirectory() as folder:
        state = Path(folder)
        run("gcc", "-O2", "-Wall", "-Wextra", "-o", state / "floor", Path(__file__).parent / "load/floor.c",
            "-lssl", "-lcrypto")
        with running(*PIN, state / "floor", *new_certificate(state), state / "data", stdout=subprocess.PIPE) as process:
            assert process.stdout
            yield process.pid, int(process.stdout.readline())


def cost(pid: int, client: Callable[[], None], count: int, pause: float = 0) -> float:
    """Returns the server's CPU milliseconds per client. The clients start `pause` seconds apart."""
    def nanoseconds() -> int:
        return int(Path(f"/proc/{pid}/schedstat").read_text().split()[0])

    before, start = nanoseconds(), time.monotonic()
    for number in range(count):
        time.sleep(max(0.0, start + number * pause - time.monotonic()))
        client()
    return (nanoseconds() - before) / 1e6 / count


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rate", type=float, default=40, help="clients per second of the ordinary day")
    parser.add_argument("--seconds", type=float, default=30)
    parser.add_argument("--write", metavar="DOCUMENT")
    options = parser.parse_args()
    enter_private_network()
    os.sched_setaffinity(0, {CLIENT_CORE})
    with server() as (pid, port):
        clients, count = Clients(port), round(options.rate * options.seconds)
        rows = {
            f"A client of the ordinary day, {options.rate:g} per second":
                cost(pid, clients.of_the_day, count, 1 / options.rate),
            "The same, without pauses": cost(pid, clients.of_the_day, count),
            "Deliver a 1 MiB message": cost(pid, clients.large_delivery, 300),
            "POP3 login, STAT and QUIT with TLS": cost(pid, clients.login_with_tls, 3000)}
    tables.write(options.write, "floors.py", [
        "| Work | CPU ms |", "|---|---|", *(f"| {name} | {value:.3g} |" for name, value in rows.items()),
        "", tables.caption()])
    return 0


if __name__ == "__main__":
    sys.exit(main())
