#!/usr/bin/env python3
"""Measures the CPU time of CalDAV requests beside Cyrus, both on loopback and in turns.

  benchmarks/calendars.py [--events 1000] [--rounds 5] [--program PATH]

Run it as root with the package cyrus-caldav installed. It takes about two minutes. A calendar has 50 weekly series and
single events at a constant rate, so a month has the same events in a calendar of ten times the size, which only
MailCluster gets. Each server has one connection without TLS. --check fails if a target is missed.
"""
import argparse
import base64
import concurrent.futures
import contextlib
import datetime
import http.client
import itertools
import json
import re
import shutil
import smtplib
import socket
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from directory import PROGRAM, is_listening, running, wait_until
from rig.report import add_check, budget_code

SERIES = 50
GROWTH_MAX = 2.0
SYNC, MONTH, PUT = "sync with nothing new", "one month with data", "PUT"
SHARE_MAX = {SYNC: 0.25, MONTH: 0.1, PUT: 0.5}
SPACES = 'xmlns="DAV:" xmlns:C="urn:ietf:params:xml:ns:caldav"'
MONTH_QUERY = (
    f'<C:calendar-query {SPACES}><prop><getetag/><C:calendar-data/></prop><C:filter><C:comp-filter name="VCALENDAR">'
    '<C:comp-filter name="VEVENT"><C:time-range start="20260601T000000Z" end="20260701T000000Z"/></C:comp-filter>'
    '</C:comp-filter></C:filter></C:calendar-query>')
ZONE = """BEGIN:VTIMEZONE
TZID:Europe/Berlin
BEGIN:DAYLIGHT
TZOFFSETFROM:+0100
TZOFFSETTO:+0200
DTSTART:19700329T020000
RRULE:FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU
END:DAYLIGHT
BEGIN:STANDARD
TZOFFSETFROM:+0200
TZOFFSETTO:+0100
DTSTART:19701025T030000
RRULE:FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU
END:STANDARD
END:VTIMEZONE
"""


def event(number: int) -> str:
    """The first events are the series. The others alternate before and after the month, 20 hours apart."""
    step = (number - SERIES) // 2 * (1 if number % 2 else -1) - (number + 1) % 2
    start = (datetime.datetime(2025, 1, 6, 9) + datetime.timedelta(days=number) if number < SERIES
             else datetime.datetime(2026, 6, 15, 12) + datetime.timedelta(hours=20 * step))
    rule = "RRULE:FREQ=WEEKLY\n" if number < SERIES else ""
    return (f"BEGIN:VCALENDAR\nVERSION:2.0\nPRODID:-//MailCluster//Benchmark//EN\n{ZONE}BEGIN:VEVENT\n"
            f"UID:event-{number}\nDTSTAMP:20260101T000000Z\nDTSTART;TZID=Europe/Berlin:{start:%Y%m%dT%H%M%S}\n"
            f"DURATION:PT1H\n{rule}SUMMARY:Meeting {number}\nLOCATION:Room {number % 20}\n"
            "DESCRIPTION:Review the open points of last week and agree on the next steps.\n"
            "END:VEVENT\nEND:VCALENDAR\n").replace("\n", "\r\n")


def cpu_ms(pid: int) -> float:
    """The CPU time of a process and its running children."""
    children = [int(child) for child in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]
    return sum(time.clock_gettime((~process << 3) | 2) for process in [pid, *children]) * 1000


class Calendar:
    def __init__(self, pid: int, port: int, login: str, path: str) -> None:
        self.pid, self.port, self.login, self.path = pid, port, login, path
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=120)
        self.token = ""
        self.numbers = itertools.count(100_000)

    def send(self, method: str, name: str, body: str, status: int, headers: dict[str, str]) -> str:
        authorization = "Basic " + base64.b64encode(self.login.encode()).decode()
        self.connection.request(method, self.path + name, body.encode(), {
            "Authorization": authorization, "Content-Type": "application/xml", **headers})
        response = self.connection.getresponse()
        text = response.read().decode()
        if response.status != status:
            raise SystemExit(f"{method} {self.path}{name}: {response.status} {text}")
        return text

    def put(self, number: int) -> None:
        self.send("PUT", f"event-{number}.ics", event(number), 201,
                  {"Content-Type": "text/calendar; charset=utf-8", "If-None-Match": "*"})

    def fill(self, events: int, writers: int) -> None:
        def write(first: int) -> None:
            own = Calendar(self.pid, self.port, self.login, self.path)
            with contextlib.closing(own.connection):
                for number in range(first, events, writers):
                    own.put(number)

        with concurrent.futures.ThreadPoolExecutor(writers) as pool:
            list(pool.map(write, range(writers)))

    def sync(self) -> int:
        """Returns the number of changes."""
        text = self.send("REPORT", "", f"<sync-collection {SPACES}><sync-token>{self.token}</sync-token>"
                         "<sync-level>1</sync-level><prop><getetag/></prop></sync-collection>", 207, {"Depth": "0"})
        self.token = re.findall(r"sync-token>([^<]+)</", text)[0]
        return text.count(".ics<")

    def month(self) -> int:
        """Returns the number of events."""
        return self.send("REPORT", "", MONTH_QUERY, 207, {"Depth": "1"}).count("BEGIN:VEVENT")

    def cost(self, request: Callable[[], object], seconds: float, most: int) -> float:
        request()
        before, end, count = cpu_ms(self.pid), time.monotonic() + seconds, 0
        while count < most and (count < 3 or time.monotonic() < end):
            request()
            count += 1
        return (cpu_ms(self.pid) - before) / count

    def measure(self, kind: str, seconds: float) -> float:
        if kind == PUT:
            return self.cost(lambda: self.put(next(self.numbers)), seconds, 100)
        return self.cost(self.sync if kind == SYNC else self.month, seconds, 5000)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


@contextlib.contextmanager
def cyrus(state: Path) -> Iterator[Calendar]:
    web, lmtp = free_port(), free_port()
    state.parent.chmod(0o755)
    for folder in (state, *(state / name for name in ("config", "config/db", "config/socket", "spool", "sieve"))):
        folder.mkdir()
        shutil.chown(folder, "cyrus")
    settings = state / "imapd.conf"
    settings.write_text(
        f"configdirectory: {state}/config\npartition-default: {state}/spool\nsievedir: {state}/sieve\n"
        "httpmodules: caldav carddav\nallowplaintext: yes\nsasl_pwcheck_method: alwaystrue\nautocreate_quota: 0\n"
        "autocreate_post: yes\nsendmail: /bin/true\nservername: localhost\n")
    programs = "/usr/lib/cyrus/bin"
    (state / "cyrus.conf").write_text(
        f'START {{\n recover cmd="{programs}/ctl_cyrusdb -r -C {settings}"\n}}\nSERVICES {{\n'
        f' http cmd="{programs}/httpd -C {settings}" listen="127.0.0.1:{web}" proto="tcp4"\n'
        f' lmtp cmd="{programs}/lmtpd -a -C {settings}" listen="127.0.0.1:{lmtp}" proto="tcp4"\n}}\n')
    command = [f"{programs}/master", "-C", str(settings), "-M", str(state / "cyrus.conf"), "-p", str(state / "pid"),
               "-D"]
    with running(command, state / "log") as pid:
        wait_until(lambda: is_listening(lmtp), "Cyrus")
        with smtplib.LMTP("127.0.0.1", lmtp, "localhost") as client:  # The first message creates the user.
            client.sendmail("sender@example.org", "ann", "Subject: first\r\n\r\ntext\r\n")
        calendar = Calendar(pid, web, "ann:any", "/dav/calendars/user/ann/Default/")
        with contextlib.closing(calendar.connection):
            yield calendar


@contextlib.contextmanager
def node(state: Path, program: str) -> Iterator[list[Calendar]]:
    loopback = "127.0.0.1:0"
    (state / "node.json").write_text(json.dumps({"MailCluster": {
        "Node": {"Name": "mx.example.test", "DataDirectory": str(state / "data")},
        "Smtp": {"Bindings": [{"Name": "gateway", "Endpoint": loopback}]},
        "Pop3": {"Bindings": [{"Name": "pop3", "Endpoint": loopback}]},
        "Web": {"Bindings": [{"Endpoint": loopback, "Tls": "None"}]}, "Dav": {"AllowPlainHttp": True},
        "Http": {"Endpoint": loopback}, "Outbound": {"Resolvers": ["127.0.0.1:9"]},
        "BackPressure": {"MinFreeDisk": 0}}}))
    command = [program, "serve", "--config", str(state / "node.json"), "--seed-users", "2",
               "--ready-file", str(state / "ready")]
    with running(command, state / "node.log") as pid:
        wait_until((state / "ready").exists, "the node")
        port = int(json.loads((state / "ready").read_text())["listeners"]["web"][0].rsplit(":", 1)[1])
        calendars = [Calendar(pid, port, f"user000{user}@example.test:pass000{user}",
                              f"/dav/calendars/user000{user}@example.test/office/") for user in (1, 2)]
        for calendar in calendars:
            calendar.send("MKCALENDAR", "", "", 201, {})
            calendar.connection.close()
        yield calendars


def measure(program: str, events: int, rounds: int) -> dict[str, list[float]]:
    """Returns the median cost at Cyrus, in our small calendar and in our large one."""
    with (tempfile.TemporaryDirectory() as folder, cyrus(Path(folder, "cyrus")) as peer,
          node(Path(folder), program) as (small, large)):
        calendars = [peer, small, large]
        for calendar, size, writers in zip(calendars, (events, events, 10 * events), (1, 4, 4)):
            calendar.fill(size, writers)
        for calendar in calendars:
            while calendar.sync():
                pass
        hits = {calendar.month() for calendar in calendars}
        if len(hits) != 1:
            raise SystemExit(f"The calendars have different numbers of events in the month: {hits}")
        print(f"The month has {hits.pop()} events.")
        costs = {}
        for kind in SHARE_MAX:
            small.measure(kind, 4)  # Lets the JIT compiler finish.
            turns = [[calendar.measure(kind, 0.7) for calendar in calendars] for _ in range(rounds)]
            costs[kind] = [statistics.median(column) for column in zip(*turns)]
        return costs


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=1000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--program", default=str(PROGRAM))
    add_check(parser)
    arguments = parser.parse_args()
    costs = measure(arguments.program, arguments.events, arguments.rounds)

    faults = []
    print(f"| CPU ms per request | Cyrus | MailCluster | share | target | with {10 * arguments.events:,} events |")
    print("|---|--:|--:|--:|--:|--:|")
    for kind, (peer, small, large) in costs.items():
        print(f"| {kind} | {peer:.2f} | {small:.2f} | {small / peer:.2f} | {SHARE_MAX[kind]:.2f} | {large:.2f} |")
        if small > SHARE_MAX[kind] * peer:
            faults.append(f"{kind}: costs {small / peer:.2f} of what it costs Cyrus")
        if kind != PUT and large > GROWTH_MAX * small:
            faults.append(f"{kind}: costs {large / small:.1f} times as much in the large calendar")
    print("\n".join(faults) or "All targets are met.")
    return budget_code(arguments, not faults)


if __name__ == "__main__":
    sys.exit(main())
