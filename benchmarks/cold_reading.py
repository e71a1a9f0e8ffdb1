"""Measures the requests and the time to read small cold messages, against a cluster that packs nothing."""
import concurrent.futures
import contextlib
import itertools
import random
import re
import socket
import statistics
import time
from collections.abc import Iterator
from typing import NamedTuple

import mailmix
import seeded
import servers
from cold_cluster import ColdCluster

MESSAGES = 10_000
MESSAGES_PER_FETCH = 1000
APPENDS_AT_ONCE = 50
TURNS = 5
OPENED_MESSAGES = 7

# Reading the second user's mail pushes the first user's packs out of the node's caches.
READER, EVICTOR = 1, 2
EVICTING_MESSAGES = 1200
EVICTING_ATTACHMENT_BYTES = 40_000

LITERAL = re.compile(rb"\{(\d+)\}\r\n$")


class Reading(NamedTuple):
    open_requests: float
    list_requests: float
    download_requests: float
    single_requests: float
    cold_seconds: float
    database_seconds: float
    single_ratio: float


class Session:
    """An IMAP session with INBOX selected. imaplib is so slow that it would hide the difference between servers."""

    def __init__(self, server: servers.MailServer, user: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", server.imap_port), 300)
        self.replies = self.socket.makefile("rb", 1 << 20)
        self.ask(f"LOGIN {seeded.address(user)} pass{user:04}")
        self.ask("SELECT INBOX")

    def close(self) -> None:
        self.replies.close()
        self.socket.close()

    def ask(self, command: str) -> tuple[list[bytes], list[bytes]]:
        self.socket.sendall(f"z {command}\r\n".encode())
        return self.read_reply()

    def read_reply(self) -> tuple[list[bytes], list[bytes]]:
        """Returns the untagged lines and the literals."""
        lines: list[bytes] = []
        literals: list[bytes] = []
        while not (line := self.replies.readline()).startswith(b"z OK"):
            if not line or line.startswith(b"z "):
                raise SystemExit(f"An IMAP command failed: {line!r}")
            lines.append(line)
            if literal := LITERAL.search(line):
                literals.append(self.replies.read(int(literal[1])))
        return lines, literals

    def append(self, messages: list[bytes]) -> None:
        for first in range(0, len(messages), APPENDS_AT_ONCE):
            some = messages[first:first + APPENDS_AT_ONCE]
            self.socket.sendall(b"".join(b"z APPEND INBOX {%d+}\r\n%b\r\n" % (len(each), each) for each in some))
            for _ in some:
                self.read_reply()

    def download(self, expected: list[bytes], per_fetch: int = MESSAGES_PER_FETCH) -> float:
        """Compares the whole folder with the expected messages, and returns the seconds of the download."""
        received = []
        began = time.monotonic()
        for first in range(0, len(expected), per_fetch):
            _, literals = self.ask(f"FETCH {first + 1}:{min(first + per_fetch, len(expected))} BODY.PEEK[]")
            received += literals
        seconds = time.monotonic() - began
        if received != expected:
            raise SystemExit("A download returned other messages than were stored.")
        return seconds


def session(server: servers.MailServer, user: int) -> contextlib.closing[Session]:
    return contextlib.closing(Session(server, user))


def numbered(samples: list[bytes], count: int) -> list[bytes]:
    """Repeats the samples, because generating mail is slow. Each body is compressed alone, so repeats save nothing."""
    repeated = itertools.islice(itertools.cycle(samples), count)
    return [b"X-Number: %d\r\n%b" % (number, sample) for number, sample in enumerate(repeated)]


class ColdReader:
    def __init__(self, cold: ColdCluster, unpacked: ColdCluster, small: list[bytes]) -> None:
        self.cold = cold
        self.unpacked = unpacked
        attachment = mailmix.Generator(2).with_attachment(EVICTING_ATTACHMENT_BYTES).replace("\n", "\r\n").encode()
        self.mail = {READER: numbered(small, MESSAGES), EVICTOR: numbered([attachment], EVICTING_MESSAGES)}

    def fill(self) -> None:
        def append_all(cluster: ColdCluster) -> None:
            for user, messages in self.mail.items():
                with session(cluster.server, user) as client:
                    client.append(messages)

        self.cold.hold("user%")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(append_all, (self.cold, self.unpacked)))
        self.cold.pack("user%", MESSAGES + EVICTING_MESSAGES)
        for cluster in self.cold, self.unpacked:
            cluster.database.run("VACUUM ANALYZE")

    def evict(self) -> None:
        with session(self.cold.server, EVICTOR) as client:
            client.download(self.mail[EVICTOR])

    def count_requests(self) -> float:
        return self.cold.metric("mailcluster_objects_requests_total")

    def received_bytes(self) -> float:
        return self.cold.metric("mailcluster_objects_transferred_bytes_total", '"received"')

    @contextlib.contextmanager
    def uncached(self, requests: list[float]) -> Iterator[Session]:
        """Yields a session that must read all messages from the object store, and appends its requests to the list."""
        packed_bytes = self.cold.database.number(f"""
            SELECT sum(octets) FROM pack
            WHERE packed_for = (SELECT id FROM account WHERE folded = 'user{READER:04}')""")
        self.evict()
        requests_before = self.count_requests()
        bytes_before = self.received_bytes()
        with session(self.cold.server, READER) as client:
            yield client
        requests.append(self.count_requests() - requests_before)
        if self.received_bytes() - bytes_before < 0.99 * packed_bytes:
            raise SystemExit("The node had cached some of the mail that was to come from the object store.")

    def measure_opening(self) -> float:
        """Returns the second highest count, because one can include the node's check of the bucket."""
        self.evict()
        counts = []
        for index in random.Random(1).sample(range(MESSAGES), OPENED_MESSAGES):
            before = self.count_requests()
            with session(self.cold.server, READER) as client:
                _, literals = client.ask(f"FETCH {index + 1} (ENVELOPE BODYSTRUCTURE BODY.PEEK[])")
            counts.append(self.count_requests() - before)
            if literals[-1] != self.mail[READER][index]:
                raise SystemExit("FETCH returned another message than was stored.")
        return sorted(counts)[-2]

    def measure_listing(self) -> float:
        command = "FETCH 1:* (ENVELOPE BODYSTRUCTURE)"
        with session(self.unpacked.server, READER) as client:
            expected = client.ask(command)
        self.cold.database.run("DELETE FROM message_cache")
        requests: list[float] = []
        with self.uncached(requests) as client:
            if client.ask(command) != expected:
                raise SystemExit("The listing of cold mail differs from that of mail in the database.")
        return requests[0]

    def download_in_turns(self, turns: int, per_fetch: int) -> tuple[float, float, float]:
        """Returns the highest count of requests, and the median seconds from packs and from the database."""
        requests: list[float] = []
        cold_seconds = []
        database_seconds = []
        for _ in range(turns):
            with self.uncached(requests) as client:
                cold_seconds.append(client.download(self.mail[READER], per_fetch))
            with session(self.unpacked.server, READER) as client:
                database_seconds.append(client.download(self.mail[READER], per_fetch))
        return max(requests), statistics.median(cold_seconds), statistics.median(database_seconds)

    def measure(self) -> Reading:
        open_requests = self.measure_opening()
        list_requests = self.measure_listing()
        single_requests, single_cold, single_database = self.download_in_turns(1, 1)
        self.download_in_turns(1, MESSAGES_PER_FETCH)  # warms up the code
        requests, cold_seconds, database_seconds = self.download_in_turns(TURNS, MESSAGES_PER_FETCH)
        return Reading(open_requests, list_requests, requests, single_requests, cold_seconds, database_seconds,
                       single_cold / single_database)
