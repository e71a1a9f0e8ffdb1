"""A single node with the seeded users, and the test message and limits that several benchmarks share."""
import contextlib
import functools
import importlib
import json
import smtplib
import statistics
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
search: Any = importlib.import_module("search")

RATIO_MAX = 2.0
WAIT_SECONDS_MAX = 2.0
SETTLE_TRIES, IDLE_CPU_MS = 30, 10
USERS_PER_IMPORT = 20_000  # the most that "import users" accepts
FIRST_BODY = 10 ** 12  # above the ids that the node gives out
MESSAGE = "From: sender@example.org\r\nSubject: A message\r\n\r\nThis is the text of the message.\r\n"
# By default a mailbox keeps 1 GiB of removed mail, which is about 14,000 messages of the usual size.
SETTINGS = {"Quota__KeepRemovedOctets": str(14_000 * len(MESSAGE)), "BackPressure__MinFreeDisk": "0"}

Work = Callable[[], object]


def address(user: int) -> str:
    return f"user{user:04}@example.test"


class Node:
    """A running node and its clients."""

    def __init__(self, state: str, server: Any) -> None:
        self.state, self.server = state, server
        self.pids: list[int] = server.m.pids()
        self.listeners = json.loads(Path(state, "ready").read_text())["listeners"]

    def port(self, listener: str) -> int:
        return int(self.listeners[listener][0].rsplit(":", 1)[1])

    def admin(self, *arguments: str) -> None:
        run = subprocess.run(
            [imap.PROGRAM, *arguments, "--url", f"http://127.0.0.1:{self.port('http')}",
             "--token-file", f"{self.state}/data/admin.token"], capture_output=True, text=True)
        if run.returncode:
            raise SystemExit(f"mailcluster {' '.join(arguments)} failed: {run.stderr}")

    def add_users(self, tenant: str, addresses: list[str]) -> None:
        file = Path(self.state, "users.csv")
        for first in range(0, len(addresses), USERS_PER_IMPORT):
            file.write_text("address\n" + "".join(each + "\n" for each in addresses[first:first + USERS_PER_IMPORT]))
            self.admin("import", "users", str(file), "--tenant", tenant)
        self.admin("tenant", "set", tenant, "--total-storage", "1000G")

    def smtp(self) -> smtplib.SMTP:
        client = smtplib.SMTP("127.0.0.1", self.port("gateway"), "client.example.org", timeout=120)
        client.ehlo()
        return client

    def imap(self, user: int) -> Any:
        client = imap.Client(self.server, user)
        client.socket.settimeout(600)
        return client

    def compare(self, pairs: Iterable[tuple[Work, Work]]) -> tuple[float, float]:
        """Returns the median CPU time of each side. The sides alternate, so that background work hits both alike."""
        self.pids = self.server.m.pids()
        for _ in range(SETTLE_TRIES):
            # The runtime goes on compiling hot methods for some time after the warm-up.
            if self.cpu_ms(functools.partial(time.sleep, 0.3)) < IDLE_CPU_MS:
                break
        costs = [(self.cpu_ms(small), self.cpu_ms(large)) for small, large in pairs]
        return statistics.median(cost[0] for cost in costs), statistics.median(cost[1] for cost in costs)

    def cpu_ms(self, work: Work) -> float:
        """Uses the CPU clocks of the processes (clock_getcpuclockid(3)); /proc counts only hundredths of a second."""
        def read() -> dict[int, float]:
            seconds = {}
            for pid in self.pids:
                with contextlib.suppress(OSError):  # the process has exited
                    seconds[pid] = time.clock_gettime(~pid << 3 | 2)
            return seconds

        before = read()
        work()
        return 1000 * sum(seconds - before[pid] for pid, seconds in read().items())


@contextlib.contextmanager
def start(state: str, settings: dict[str, str], pids: list[int]) -> Iterator[Node]:
    Path(state, "ready").unlink(missing_ok=True)
    with search.node(state, {**settings, **SETTINGS}, pids) as server:
        yield Node(state, server)


def fill_statements(accounts: str, messages: int, head: str) -> str:
    """Fills the INBOX of the accounts that match the condition. Their rows alternate, as if mail had come in turn."""
    size, now = len(MESSAGE), int(time.time() * 1000)
    numbers = f"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {messages})"
    return f"""
        {numbers} INSERT INTO body (id, octets, chunks, head)
            SELECT {FIRST_BODY} + i, {size}, 0, {head} FROM n WHERE true ON CONFLICT DO NOTHING;
        {numbers}, chosen AS MATERIALIZED (SELECT id FROM account WHERE {accounts})
        INSERT INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date)
            SELECT id, i, 1, i, 2, {FIRST_BODY} + i, {size}, {size}, {now} FROM n, chosen ORDER BY i;
        UPDATE folder SET uid_next = {messages + 1}, highest_modseq = 2, last_number = {messages},
            octets = {messages * size}, oldest = {now}
            WHERE id = 1 AND mailbox IN (SELECT id FROM account WHERE {accounts});"""


def deliver(client: smtplib.SMTP, recipient: str) -> None:
    client.sendmail("sender@example.org", recipient, MESSAGE)
