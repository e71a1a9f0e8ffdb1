#!/usr/bin/env python3
"""Compares the CPU time of a delivery with a Sieve script of 20 header rules to that of a delivery without one.

  benchmarks/sieve.py [--messages 500] [--rounds 9] [--only SQLite|PostgreSQL|Dovecot]

Run it as root, with the program built and with PostgreSQL, dovecot-lmtpd and dovecot-sieve installed. It takes about
three minutes. --check fails if a script costs MailCluster more than 1.3 times a plain delivery.

One client sends messages of 4 KiB with 16 header fields, one at a time, to three users in turns. The first has no
script. For the second, no rule matches. For the third, the last rule files the message into a folder. The CPU time
includes PostgreSQL. Dovecot receives by LMTP into mdbox, so its figures do not include an MTA.
"""
import argparse
import contextlib
import imaplib
import importlib
import os
import smtplib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import seeded
from rig.report import add_check, budget_code

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
search: Any = importlib.import_module("search")

RATIO_MAX = 1.3
PLAIN, UNMATCHED, FILED = 1, 2, 3
NOBODY = 65534
WARM_UP_ROUNDS = 4
FIELDS = ("subject", "from", "list-id", "to")
MESSAGE = ("".join(f"Received: from relay{hop}.example.org by mx.example.org; Fri, 2 Jan 2026 18:29:07 +0000\r\n"
                   for hop in range(4))
           + "".join(f"X-Field-{number}: {'value ' * 10}\r\n" for number in range(4))
           + "From: Alice Example <alice@example.org>\r\nTo: Team <team@lists.example.org>\r\n"
           "Subject: Minutes of the weekly meeting\r\nDate: Fri, 2 Jan 2026 18:29:00 +0000\r\n"
           "Message-ID: <1@example.org>\r\nList-Id: <team.lists.example.org>\r\nMIME-Version: 1.0\r\n"
           "Content-Type: text/plain; charset=utf-8\r\n\r\n" + ("text " * 15 + "\r\n") * 40)


class Server(NamedTuple):
    connect: Callable[[], smtplib.SMTP]
    pids: list[int]
    filed: Callable[[], int]


def script(user: int) -> str:
    keys = [f"word{number}" for number in range(19)] + ["team@" if user == FILED else "other@"]
    return 'require ["fileinto", "mailbox"];\n' + "".join(
        f'if header :contains "{FIELDS[number % 4]}" "{key}" {{ fileinto :create "Lists"; stop; }}\n'
        for number, key in enumerate(keys))


@contextlib.contextmanager
def mailcluster(is_postgres: bool) -> Iterator[Server]:
    with contextlib.ExitStack() as stack:
        state = stack.enter_context(tempfile.TemporaryDirectory())
        settings, pids = stack.enter_context(search.postgres(None))[:2] if is_postgres else ({}, [])
        if is_postgres:
            settings = {**settings, "Cluster__LeaseDuration": "00:00:20"}
        node = stack.enter_context(seeded.start(state, settings, pids))
        for user in (UNMATCHED, FILED):
            Path(state, "rules.sieve").write_text(script(user))
            node.admin("sieve", "put", seeded.address(user), f"{state}/rules.sieve", "--activate")

        def filed() -> int:
            with imaplib.IMAP4("127.0.0.1", node.port("imap")) as client:
                client.login(seeded.address(FILED), f"pass{FILED:04}")
                return int(client.select("Lists")[1][0] or 0)

        yield Server(node.smtp, node.pids, filed)


@contextlib.contextmanager
def dovecot() -> Iterator[Server]:
    with tempfile.TemporaryDirectory() as state:
        port, configuration = search.free_port(), Path(state, "dovecot.conf")
        configuration.write_text(f"""
            base_dir = {state}/run
            state_dir = {state}/run
            log_path = {state}/log
            protocols = lmtp
            listen = 127.0.0.1
            ssl = no
            mail_location = mdbox:~/mail
            first_valid_uid = 1
            postmaster_address = postmaster@example.test
            passdb {{
              driver = static
            }}
            userdb {{
              driver = static
              args = uid={NOBODY} gid={NOBODY} home={state}/users/%u allow_all_users=yes
            }}
            protocol lmtp {{
              mail_plugins = sieve
            }}
            service lmtp {{
              inet_listener lmtp {{
                port = {port}
              }}
            }}
            """)
        for user in (UNMATCHED, FILED):
            home = Path(state, "users", seeded.address(user))
            home.mkdir(parents=True)
            (home / ".dovecot.sieve").write_text(script(user))
            os.utime(home / ".dovecot.sieve", (1, 1))  # older than its compiled form, which is then reused
        os.chmod(state, 0o755)
        subprocess.run(["chown", "-R", f"{NOBODY}:{NOBODY}", f"{state}/users"], check=True)
        process = subprocess.Popen(["dovecot", "-F", "-c", configuration])

        def connect() -> smtplib.SMTP:
            for _ in range(100):
                with contextlib.suppress(ConnectionRefusedError):
                    return smtplib.LMTP("127.0.0.1", port, "client.example.org")
                time.sleep(0.1)
            raise SystemExit("Dovecot did not start.")

        def filed() -> int:
            status = ["mailbox", "status", "-u", seeded.address(FILED), "messages", "Lists"]
            return int(subprocess.check_output(["doveadm", "-c", configuration, *status]).split(b"=")[1])

        try:
            yield Server(connect, [process.pid], filed)
        finally:
            process.terminate()
            process.wait()


def cpu_seconds(pids: list[int]) -> dict[int, float]:
    """Uses the CPU clocks of the processes (clock_getcpuclockid(3))."""
    seconds = {}
    for pid in imap.bench.Meter({"pids": pids}).pids():
        with contextlib.suppress(OSError):  # the process has exited
            seconds[pid] = time.clock_gettime(~pid << 3 | 2)
    return seconds


def microseconds(server: Server, user: int, messages: int) -> float:
    with server.connect() as client:
        client.sendmail("alice@example.org", seeded.address(user), MESSAGE)
        before = cpu_seconds(server.pids)
        for _ in range(messages):
            client.sendmail("alice@example.org", seeded.address(user), MESSAGE)
        return 1e6 * sum(now - before.get(pid, 0) for pid, now in cpu_seconds(server.pids).items()) / messages


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=500, help="for each user in each round")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--only", choices=("SQLite", "PostgreSQL", "Dovecot"))
    add_check(parser)
    arguments = parser.parse_args()
    print("| server | no script | no rule matches | the last rule files |\n|---|---|---|---|")
    is_met = True
    for name in [arguments.only] if arguments.only else ["SQLite", "PostgreSQL", "Dovecot"]:
        # Dovecot takes far longer for a message, and has no compiler to warm up.
        messages, warm_up = (arguments.messages // 10, 1) if name == "Dovecot" else (arguments.messages, WARM_UP_ROUNDS)
        with dovecot() if name == "Dovecot" else mailcluster(name == "PostgreSQL") as server:
            rounds = [[microseconds(server, user, messages) for user in (PLAIN, UNMATCHED, FILED)]
                      for _ in range(warm_up + arguments.rounds)]
            if server.filed() != len(rounds) * (messages + 1):
                raise SystemExit(f"{name} did not file every message.")
        rounds = rounds[warm_up:]
        costs = [statistics.median(each[column] for each in rounds) for column in range(3)]
        ratios = [statistics.median(each[column] / each[0] for each in rounds) for column in (1, 2)]
        print(f"| {name} | {costs[0]:,.0f} µs | {costs[1]:,.0f} µs ({ratios[0]:.2f} ×) "
              f"| {costs[2]:,.0f} µs ({ratios[1]:.2f} ×) |", flush=True)
        is_met &= name == "Dovecot" or max(ratios) <= RATIO_MAX
    return budget_code(arguments, is_met)


if __name__ == "__main__":
    sys.exit(main())
