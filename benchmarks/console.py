#!/usr/bin/env python3
"""Measures the CPU time of each page of the web console, node and database together, on both stores.

  benchmarks/console.py [--users 100000] [--domains 10000] [--only SQLite|PostgreSQL] [--program PATH]

Run it as root, with the program built and PostgreSQL installed. It takes about three minutes.

A tenth of the domains have a tenant each, and one large tenant has the rest. The script logs in as the host's
administrator, as the large tenant's administrator and as a user. It follows the links of their pages, and adds searches
that find nothing, which are the slowest. --check fails if a page's median is above 100 ms.
"""
import argparse
import contextlib
import functools
import html
import http.client
import importlib
import json
import os
import re
import socket
import statistics
import sys
import tempfile
import threading
import urllib.parse
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import seeded
from rig.report import add_check, budget_code

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
search: Any = importlib.import_module("search")

PAGE_MS_MAX = 100.0
SAMPLES = 5
MESSAGES = 1000
ROWS_PER_IMPORT = 4000  # a larger commit can time out on a busy machine
PASSWORD = "a password for the benchmark"
SEARCHES = [f"/console/{page}?q={text}" for page in ("users", "aliases", "domains", "tenants", "trace")
            for text in ("nothing", "member9@none.test")]


class Client:
    """Keeps one HTTP connection and its cookies."""

    def __init__(self, port: int, token: str | None = None) -> None:
        self.connection = http.client.HTTPConnection("127.0.0.1", port, timeout=300)
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}
        self.cookies: dict[str, str] = {}

    def send(self, path: str, body: str | None = None, kind: str = "application/json") -> tuple[int, str]:
        cookies = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        self.connection.request("GET" if body is None else "POST", path, body,
                                {**self.headers, "Content-Type": kind, "Cookie": cookies})
        response = self.connection.getresponse()
        text = response.read().decode()
        for cookie in response.headers.get_all("Set-Cookie", []):
            name, value = cookie.split(";")[0].split("=", 1)
            self.cookies[name] = value
        if response.status >= 500 or (body is not None and response.status >= 400):
            raise SystemExit(f"{path} failed with {response.status}: {text[:500]}")
        return response.status, text

    def post(self, route: str, **body: object) -> Any:
        return json.loads(self.send(f"/admin/v1/{route}", json.dumps(body))[1])

    def log_in(self, name: str, password: str) -> None:
        token = re.findall('name="token" value="([^"]+)"', self.send("/console/login")[1])[0]
        self.send("/console/login?do=login", urllib.parse.urlencode(
            {"name": name, "password": password, "token": token}), "application/x-www-form-urlencoded")


@contextlib.contextmanager
def empty_dns() -> Iterator[str]:
    """Runs a resolver on loopback that answers every query with NXDOMAIN, and yields its address."""
    def serve() -> None:
        with contextlib.suppress(OSError):  # the socket was closed
            while True:
                query, client = server.recvfrom(4096)
                server.sendto(query[:2] + b"\x81\x83" + query[4:], client)

    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as server:
        server.bind(("127.0.0.1", 0))
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{server.getsockname()[1]}"


def fill(node: seeded.Node, users: int, domains: int) -> None:
    api = Client(node.port("http"), Path(node.state, "data/admin.token").read_text().strip())
    names = [f"customer{number}.test" for number in range(domains)]
    addresses = [f"member{number}@{name}" for name in names for number in range(users // domains)]

    def add(tenant: str, own: list[str]) -> None:
        rows = [{"address": f"member{number}@{name}"} for name in own for number in range(users // domains)]
        aliases = [{"address": f"info@{name}", "targets": [f"member0@{name}"]} for name in own]
        if faults := api.post("imports", users=rows, aliases=aliases, tenant=tenant)["faults"]:
            raise SystemExit(f"The import failed: {faults[0]}")

    for name in names[:domains // 10]:
        add(name, [name])
    step = ROWS_PER_IMPORT // (users // domains + 1)
    for first in range(domains // 10, domains, step):
        add("large", names[first:first + step])
    api.post("administrators", name="host", password=PASSWORD)
    api.post("administrators", name="tenant", password=PASSWORD, tenant="large")
    with node.smtp() as smtp:
        for address in addresses[::max(1, users // MESSAGES)]:
            smtp.sendmail("sender@example.org", address, seeded.MESSAGE)


def find_pages(client: Client, first: list[str]) -> list[str]:
    """Follows links. Returns one URL for each page and set of parameters."""
    def kind(url: str) -> str:
        return re.sub("=[^&]*", "", url)

    waiting, seen, pages = list(first), {kind(url) for url in first}, []
    while waiting:
        url = waiting.pop(0)
        status, text = client.send(url)
        pages += [url] if status == 200 else []
        for match in re.finditer('<a [^>]*href="(/console/[^"#]+)"', text):
            link = html.unescape(match.group(1))
            if kind(link) not in seen:
                seen.add(kind(link))
                waiting.append(link)
    return pages


def measure(store: str, options: argparse.Namespace) -> bool:
    """Prints the table for one store, slowest page first, and returns whether all pages keep the limit."""
    open_store = search.sqlite if store == "SQLite" else search.postgres
    costs = []
    with tempfile.TemporaryDirectory() as state, open_store(state) as (settings, pids, _, _), empty_dns() as resolver:
        settings = {**settings, "Web__Bindings__0__Endpoint": "127.0.0.1:0", "Web__Bindings__0__Tls": "None",
                    "Outbound__Resolvers__0": resolver, "Cluster__LeaseDuration": "00:00:30"}
        with seeded.start(state, settings, pids) as node:
            fill(node, options.users, options.domains)
            for name, password, first in (("host", PASSWORD, SEARCHES), ("tenant", PASSWORD, SEARCHES),
                                          (seeded.address(1), "pass0001", ["/console/user"])):
                client = Client(node.port("web"))
                client.log_in(name, password)
                pages = find_pages(client, first)
                if not pages:
                    raise SystemExit(f"{name} could not open any page")
                for url in pages:
                    node.pids = node.server.m.pids()
                    samples = [node.cpu_ms(functools.partial(client.send, url)) for _ in range(SAMPLES)]
                    costs.append((statistics.median(samples), name, url))
    print(f"\n| {store}: page | as | CPU time, ms |\n|---|---|---|")
    for cost, name, url in sorted(costs, reverse=True):
        print(f"| {url} | {name} | {cost:.1f} |", flush=True)
    return max(costs)[0] <= PAGE_MS_MAX


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--users", type=int, default=100_000, help="the number of users")
    parser.add_argument("--domains", type=int, default=10_000, help="the number of domains, at least 10")
    parser.add_argument("--only", choices=["SQLite", "PostgreSQL"], help="measure only this store")
    parser.add_argument("--program", default=imap.PROGRAM, help="measure another build of mailcluster")
    add_check(parser)
    options = parser.parse_args()
    imap.PROGRAM = os.path.abspath(options.program)
    results = [measure(store, options) for store in ([options.only] if options.only else ["SQLite", "PostgreSQL"])]
    return budget_code(options, all(results))


if __name__ == "__main__":
    sys.exit(main())
