#!/usr/bin/python3
"""The cost of passing IMAP sessions on to a Dovecot, compared with Dovecot's own proxy.

It needs root, the built program, openssl, PostgreSQL, dnsmasq and dovecot-imapd.

Both proxies take TLS from the client, and verify the old server's certificate. Dovecot's proxy runs in its
high-performance mode, with one login process for all connections. Only the proxies' CPU time counts.
"""
import contextlib
import socket
import ssl
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

from rig import report
from rig.meters import Meter
from rig.nodes import HOST
from rig.system import running, wait_for_port
from rig.testbed import PASSWORD, USERS_PER_TENANT, testbed

OLD_PORT, PROXY_PORT = 20_993, 21_993
USERS, LOGINS, FETCHES, IDLE_SESSIONS = 200, 400, 200, 2000
WARM_UP_ROUNDS, SETTLE_SECONDS = 10, 20
IDLE_KIB_MAX = 150
MESSAGE = b"Subject: a megabyte\r\n\r\n" + (b"x" * 62 + b"\r\n") * 16_384

DOVECOT = """
base_dir = {state}/run
state_dir = {state}/run
log_path = {state}/log
protocols = imap
listen = 127.0.0.1
ssl_cert = <{certificate}
ssl_key = <{key}
ssl_client_ca_file = {certificate}
ssl_ca = <{certificate}
ssl_require_crl = no
login_trusted_networks = 127.0.0.1
mail_location = maildir:{state}/mail/%u
mail_max_userip_connections = 0
first_valid_uid = 1
default_process_limit = 5000
default_client_limit = 10000
passdb {{
  driver = static
  args = {passdb}
}}
userdb {{
  driver = static
  args = uid=65534 gid=65534 home={state}/mail/%u
}}
service imap {{
  process_limit = 5000
}}
service imap-login {{
  service_count = 0
  process_min_avail = 1
  process_limit = 1
  vsz_limit = 2G
  inet_listener imap {{
    port = 0
  }}
  inet_listener imaps {{
    port = {port}
  }}
}}
"""


class Proxy(NamedTuple):
    name: str
    port: int
    meter: Meter


@contextlib.contextmanager
def dovecot(port: int, passdb: str, certificate: Path) -> Iterator[int]:
    """Returns the id of the master process."""
    with tempfile.TemporaryDirectory() as folder:
        state = Path(folder)
        state.chmod(0o755)
        (state / "mail").mkdir()
        (state / "mail").chmod(0o777)
        configuration = state / "dovecot.conf"
        configuration.write_text(DOVECOT.format(
            state=state, port=port, passdb=passdb, certificate=certificate, key=certificate.with_name("key.pem")))
        with running("/usr/sbin/dovecot", "-F", "-c", configuration) as process:
            wait_for_port(port)
            yield process.pid


class Client:
    def __init__(self, port: int, context: ssl.SSLContext, user: int) -> None:
        plain = socket.create_connection(("127.0.0.1", port), 60)
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = context.wrap_socket(plain, server_hostname=HOST)
        self.replies = self.socket.makefile("rb")
        self.replies.readline()
        tenant, number = divmod(user % USERS, USERS_PER_TENANT)
        self.ask(f"LOGIN user{1 + number}@door-{1 + tenant}.test {PASSWORD}".encode())

    def ask(self, command: bytes) -> int:
        """Returns the size of the literals in the reply."""
        self.socket.sendall(b"a " + command + b"\r\n")
        size = 0
        while (line := self.replies.readline()) and not line.startswith(b"a "):
            if line.endswith(b"}\r\n"):
                size += len(self.replies.read(int(line[line.rindex(b"{") + 1:-3])))
        if not line.startswith(b"a OK"):
            raise SystemExit(f"{command[:20]!r} failed: {line!r}")
        return size

    def close(self) -> None:
        self.ask(b"LOGOUT")
        self.replies.close()
        self.socket.close()


def log_in(proxy: Proxy, context: ssl.SSLContext) -> float:
    for user in range(LOGINS):
        Client(proxy.port, context, user).close()
    return LOGINS


def download(proxy: Proxy, context: ssl.SSLContext) -> float:
    """Returns the MiB."""
    client = Client(proxy.port, context, user=0)
    client.ask(b"EXAMINE INBOX")
    size = sum(client.ask(b"FETCH 1 BODY.PEEK[]") for _ in range(FETCHES))
    client.close()
    if size != FETCHES * len(MESSAGE):
        raise SystemExit(f"{proxy.name} has passed on {size} bytes.")
    return size / 2**20


Work = Callable[[Proxy, ssl.SSLContext], float]


def milliseconds(work: Work, proxy: Proxy, context: ssl.SSLContext) -> float:
    before = proxy.meter.cpu_seconds()
    units = work(proxy, context)
    return (proxy.meter.cpu_seconds() - before) * 1000 / units


def idle_kib(proxy: Proxy, context: ssl.SSLContext) -> float:
    time.sleep(SETTLE_SECONDS)
    before = proxy.meter.memory_mib()
    clients = [Client(proxy.port, context, user) for user in range(IDLE_SESSIONS)]
    time.sleep(SETTLE_SECONDS)
    grown = proxy.meter.memory_mib() - before
    for client in clients:
        client.close()
    return grown * 1024 / IDLE_SESSIONS


def compare(proxies: list[Proxy], context: ssl.SSLContext, runs: int) -> list[list[float]]:
    """Returns a row for logins, one for downloads and one for memory, with a figure for each proxy."""
    works: list[Work] = [log_in, download]
    for _ in range(WARM_UP_ROUNDS):
        for work in works:
            work(proxies[0], context)
    rows = []
    for work in works:
        turns = [[milliseconds(work, proxy, context) for proxy in proxies] for _ in range(runs)]
        rows.append([statistics.median(costs) for costs in zip(*turns)])
        report.progress(f"{work.__name__}: {rows[-1]}")
    return [*rows, [idle_kib(proxy, context) for proxy in proxies]]


def main() -> int:
    parser = report.parser(__doc__)
    parser.add_argument("--runs", type=int, default=5)
    options = parser.parse_args()
    result = report.Report("door.py", options)
    with testbed(options.program, nodes_max=1) as bed:
        certificate = bed.cluster.certificate
        bed.cluster.settings |= {
            "Outbound__AuthorityFile": str(certificate), "Imap__MaxConnectionFromSingleIP": str(2 * IDLE_SESSIONS)}
        node = bed.grow(1)[0]
        domains = [f"door-{1 + number}.test" for number in range(bed.add_users("door", USERS)["tenants"])]
        context = ssl.create_default_context(cafile=certificate)
        passing = f"nopassword=y proxy=y ssl=yes host={HOST} hostip=127.0.0.1 port={OLD_PORT}"
        with dovecot(OLD_PORT, f"password={PASSWORD}", certificate), dovecot(PROXY_PORT, passing, certificate) as pid:
            first = Client(OLD_PORT, context, user=0)
            first.ask(b"APPEND INBOX {%d+}\r\n%s" % (len(MESSAGE), MESSAGE))
            first.close()
            bed.cluster.command("move", "start", *domains)
            bed.cluster.command("door", "set", *domains, "--imap", f"127.0.0.1:{OLD_PORT}", "--tls-name", HOST)
            proxies = [Proxy("MailCluster", node.port(993), Meter([node.pid, bed.database.pid])),
                       Proxy("Dovecot", PROXY_PORT, Meter([pid]))]
            logins, downloads, memory = compare(proxies, context, options.runs)
        passed = node.metric("mailcluster_door_logins_total", "accepted")
        result.require(passed >= options.runs * LOGINS, "the node has not passed the logins on")
    result.budget(logins[0] <= logins[1], "a login costs more than in Dovecot's proxy")
    result.budget(downloads[0] <= downloads[1], "a download costs more than in Dovecot's proxy")
    result.budget(memory[0] <= IDLE_KIB_MAX, f"an idle session holds more than {IDLE_KIB_MAX} KiB")
    names = "CPU ms for a connection with a login", "CPU ms for a downloaded MiB", "KiB for an idle session"
    rows = [[name, *map(report.number, row)] for name, row in zip(names, (logins, downloads, memory))]
    return result.finish(
        report.table(["", "A node and PostgreSQL", "Dovecot's proxy"], rows),
        f"Each CPU time is the median of {options.runs} runs in turns.")


if __name__ == "__main__":
    sys.exit(main())
