"""The SMTP and IMAP clients of the storage benchmarks."""
import imaplib
import smtplib
import time
from collections.abc import Callable

import seeded
import servers

MESSAGES_PER_FETCH = 100
WAIT_SECONDS_MAX = 300


def wait_until(what: str, condition: Callable[[], bool], interval: float = 0.2) -> None:
    deadline = time.monotonic() + WAIT_SECONDS_MAX
    while not condition():
        if time.monotonic() > deadline:
            raise SystemExit(f"Timed out waiting for {what}.")
        time.sleep(interval)


def log_in(server: servers.MailServer, user: int) -> imaplib.IMAP4:
    client = imaplib.IMAP4("127.0.0.1", server.imap_port, timeout=WAIT_SECONDS_MAX)
    client.login(seeded.address(user), f"pass{user:04}")
    return client


def connect(server: servers.MailServer) -> smtplib.SMTP:
    return smtplib.SMTP("127.0.0.1", server.smtp_port, "client.example.org", timeout=WAIT_SECONDS_MAX)


def count(client: imaplib.IMAP4) -> int:
    return int(client.status("INBOX", "(MESSAGES)")[1][0].split()[-1].rstrip(b")"))


def deliver_and_fetch(server: servers.MailServer, user: int, messages: list[bytes]) -> None:
    with log_in(server, user) as reader, connect(server) as sender:
        before = count(reader)
        for message in messages:
            sender.sendmail("sender@example.org", seeded.address(user), message)
        wait_until("the deliveries", lambda: count(reader) == before + len(messages))
        reader.select()
        fetched: list[bytes] = []
        for first in range(before, before + len(messages), MESSAGES_PER_FETCH):
            last = min(first + MESSAGES_PER_FETCH, before + len(messages))
            fetched += [item[1] for item in reader.fetch(f"{first + 1}:{last}", "(BODY.PEEK[])")[1]
                        if isinstance(item, tuple)]

    # The servers add header fields, and Postfix may reorder messages.
    sent, received = (sorted(each.partition(b"\r\n\r\n")[2] for each in some) for some in (messages, fetched))
    if sent != received:
        raise SystemExit(f"{seeded.address(user)} returned other messages than were delivered.")
