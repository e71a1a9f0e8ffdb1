"""The clients of the benchmark day.py, and their record of what the host has acknowledged."""
import collections
import concurrent.futures
import imaplib
import itertools
import poplib
import random
import re
import smtplib
import socket
import ssl
import time
from collections.abc import Callable
from typing import Any

from day_hosts import PORT_OFFSET, USERS, address, password
from day_outside import CLIENT_NETWORK, NUMBER, REMOTE_DOMAINS, Outside

INBOUND, SUBMISSION, PHONE, POLL = "Inbound message", "Submitted message", "IMAP sync", "POP3 poll"
SHARES = {INBOUND: 4, SUBMISSION: 1, PHONE: 3, POLL: 2}
PHONE_USERS, POP3_USERS = range(1, 71), range(71, USERS + 1)
STORED_MESSAGES, STORED_OCTETS_MAX = 100, 64 * 1024
IDLE_SECONDS = 3
TIMEOUT = 60


class Tls(ssl.SSLContext):
    """One client's TLS settings. The mail libraries cannot pass a session, so this offers the previous one."""

    session: ssl.SSLSession | None = None

    def wrap_socket(self, sock: socket.socket, *arguments: Any, **options: Any) -> ssl.SSLSocket:
        # Otherwise the second of two small writes waits 40 ms for a delayed acknowledgement.
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        options["session"] = self.session
        return super().wrap_socket(sock, *arguments, **options)


def new_tls() -> Tls:
    tls = Tls(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode, tls.minimum_version = False, ssl.CERT_NONE, ssl.TLSVersion.TLSv1_3
    return tls


def checked(reply: Any) -> list[Any]:
    if reply[0] != "OK":
        raise imaplib.IMAP4.error(str(reply))
    return list(reply[1])


class Phone(imaplib.IMAP4_SSL):
    def idle_for(self, seconds: float) -> None:
        self.send(b"idle IDLE\r\n")
        time.sleep(seconds)
        self.send(b"DONE\r\n")
        while not (line := self.readline()).startswith(b"idle OK"):
            if not line or line.startswith(b"idle "):
                raise imaplib.IMAP4.error(f"IDLE ended with {line!r}")


class Clients:
    def __init__(self, outside: Outside, nodes: int) -> None:
        self.outside, self.nodes = outside, nodes
        self.random, self.numbers = random.Random(1), itertools.count(1)
        self.turns = {kind: itertools.count() for kind in SHARES}
        self.smtp_tls = new_tls()
        self.tls = {user: new_tls() for user in range(1, USERS + 1)}
        self.last_uid = dict.fromkeys(PHONE_USERS, STORED_MESSAGES)
        self.downloaded: dict[int, set[bytes]] = {}
        self.delivered: list[tuple[int, int]] = []
        self.submitted: list[int] = []
        self.resumed: list[bool] = []
        self.failures: list[str] = []

    def port(self, standard: int, number: int) -> int:
        """Spreads the connections evenly over the nodes, as a load balancer would."""
        return standard + number % self.nodes * PORT_OFFSET

    def imap(self, user: int, number: int) -> Phone:
        client = Phone("127.0.0.1", self.port(993, number), ssl_context=self.tls[user], timeout=TIMEOUT)
        client.login(address(user), password(user))
        return client

    def keep_session(self, user: int, connection: Any) -> None:
        self.resumed.append(connection.session_reused)
        self.tls[user].session = connection.session

    def fill_mailboxes(self) -> None:
        small = [each for each in self.outside.unsigned if len(each) < STORED_OCTETS_MAX]

        def fill(user: int) -> None:
            with self.imap(user, user) as client:
                for content in random.Random(user).choices(small, k=STORED_MESSAGES):
                    checked(client.append("INBOX", r"(\Seen)", "", content))

        with concurrent.futures.ThreadPoolExecutor(8) as pool:
            list(pool.map(fill, range(1, USERS + 1)))

    def smtp(self, port: int, number: int) -> smtplib.SMTP:
        client = smtplib.SMTP("127.0.0.1", self.port(port, number), "client.sender.test", TIMEOUT,
                              (f"{CLIENT_NETWORK}.{1 + number % 250}", 0))
        client.starttls(context=self.smtp_tls)
        return client

    def inbound(self, number: int, turn: int, done: Callable[[], None]) -> None:
        message, user = self.outside.signed[turn % len(self.outside.signed)], random.Random(number).randint(1, USERS)
        with self.smtp(25, number) as client:
            client.sendmail(message.sender, address(user), b"X-Number: %d\r\n" % number + message.content)
            done()
            self.delivered.append((user, number))

    def submission(self, number: int, turn: int, done: Callable[[], None]) -> None:
        user, recipient = 1 + turn % USERS, f"someone@{REMOTE_DOMAINS[turn % len(REMOTE_DOMAINS)]}"
        original = self.outside.unsigned[turn % len(self.outside.unsigned)]
        header = f"X-Number: {number}\r\nFrom: {address(user)}\r\nTo: {recipient}\r\n"
        with self.smtp(587, number) as client:
            client.login(address(user), password(user))
            client.sendmail(address(user), recipient, header.encode() + original[original.index(b"Subject: "):])
            done()
            self.submitted.append(number)

    def phone(self, number: int, turn: int, done: Callable[[], None]) -> None:
        """Compares the flags, downloads the new messages, marks them as read, and then waits in IDLE."""
        user = PHONE_USERS[turn % len(PHONE_USERS)]
        with self.imap(user, number) as client:
            self.keep_session(user, client.sock)
            checked(client.list())
            checked(client.select())
            listing = checked(client.uid("FETCH", "1:*", "(FLAGS)"))
            uids = [int(uid) for line in listing for uid in re.findall(rb"UID (\d+)", line)]
            if new := ",".join(str(uid) for uid in uids if uid > self.last_uid[user]):
                self.last_uid[user] = max(uids)
                checked(client.uid("FETCH", new, "(RFC822.SIZE ENVELOPE BODYSTRUCTURE)"))
                checked(client.uid("FETCH", new, "(BODY.PEEK[])"))
                checked(client.uid("STORE", new, "+FLAGS.SILENT", r"(\Seen)"))
            done()
            client.idle_for(IDLE_SECONDS)

    def poll(self, number: int, turn: int, done: Callable[[], None]) -> None:
        """Downloads the new messages, and leaves them on the server."""
        user = POP3_USERS[turn % len(POP3_USERS)]
        client = poplib.POP3_SSL("127.0.0.1", self.port(995, number), timeout=TIMEOUT, context=self.tls[user])
        try:
            client.user(address(user))
            client.pass_(password(user))
            self.keep_session(user, client.sock)
            listing = [line.split() for line in client.uidl()[1]]
            known = self.downloaded.setdefault(user, {unique for _, unique in listing[:STORED_MESSAGES]})
            for position, unique in listing:
                if unique not in known:
                    client.retr(int(position))
                    known.add(unique)
            client.quit()
            done()
        finally:
            client.close()

    def play(self, rate: float, seconds: float, each_second: Callable[[], None]) -> dict[str, list[float]]:
        """Starts clients at random times, whether or not the host keeps up. Returns their latencies in milliseconds."""
        latencies: dict[str, list[float]] = {kind: [] for kind in SHARES}
        work = {INBOUND: self.inbound, SUBMISSION: self.submission, PHONE: self.phone, POLL: self.poll}

        def serve(kind: str, number: int, turn: int, due: float) -> None:
            try:
                work[kind](number, turn, lambda: latencies[kind].append(1000 * (time.monotonic() - due)))
            except (OSError, imaplib.IMAP4.error, poplib.error_proto) as error:
                self.failures.append(f"{kind}: {error!r}")

        count = round(rate * seconds)
        kinds = list(itertools.islice(itertools.cycle(collections.Counter(SHARES).elements()), count))
        self.random.shuffle(kinds)
        offsets = sorted(self.random.uniform(0, seconds) for _ in kinds)
        with concurrent.futures.ThreadPoolExecutor(400) as pool:
            start, second, futures = time.monotonic(), -1, []
            for kind, offset in zip(kinds, offsets):
                time.sleep(max(0.0, start + offset - time.monotonic()))
                futures.append(pool.submit(serve, kind, next(self.numbers), next(self.turns[kind]), start + offset))
                if int(offset) > second:
                    second = int(offset)
                    futures.append(pool.submit(each_second))
            for future in futures:
                future.result()
        return latencies

    def wrong_messages(self) -> int:
        """Counts the acknowledged messages that are missing, doubled, unchecked (inbound) or unsigned (relayed)."""
        found: collections.Counter[tuple[int, int]] = collections.Counter()
        for user in range(1, USERS + 1):
            with self.imap(user, user) as client:
                checked(client.select(readonly=True))
                parts = checked(client.uid(
                    "FETCH", f"{STORED_MESSAGES}:*", "(BODY.PEEK[HEADER.FIELDS (X-Number Authentication-Results)])"))
            headers = [part[1] for part in parts if isinstance(part, tuple)]
            found.update((user, int(number)) for header in headers for number in NUMBER.findall(header)
                         if all(check + b"=pass" in header for check in (b"spf", b"dkim", b"dmarc")))
        relayed = collections.Counter(self.outside.relayed_numbers())
        return sum(found[each] != 1 for each in self.delivered) + sum(relayed[each] != 1 for each in self.submitted)
