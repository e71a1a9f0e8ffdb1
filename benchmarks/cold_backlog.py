"""Measures the packing of a large backlog: its pace, its memory, its effect on others, and the idle job after it."""
import concurrent.futures
import statistics
import threading
import time
from collections.abc import Callable
from typing import NamedTuple

import seeded
from cold_cluster import PACKING, ColdCluster
from rig.meters import Meter
from rig.report import progress
from storage_clients import connect, wait_until

MAILBOXES = 100
NODES_MAX = 3
SAMPLES = 1000
UNLIMITED = {"Store__Objects__PackRate": str(1 << 40)}

# The pace is taken between these shares of the backlog, because the nodes start and finish at different times.
PACE_FROM, PACE_TO = 0.1, 0.7

OTHER_TENANTS_USER = 1
QUIET_SECONDS = 5
IDLE_SECONDS = 5
STATISTICS_SECONDS = 11  # an idle connection of PostgreSQL reports its counters after ten seconds

ROWS_READ = """
    SELECT (SELECT sum(seq_tup_read) FROM pg_stat_user_tables) + (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes)"""


class Run(NamedTuple):
    pace: float
    cpu_ms: float
    peak_mib: float


class Latency(NamedTuple):
    median_ms: float
    longest_ms: float


class Backlog(NamedTuple):
    first: Run
    memory_before_mib: float
    quiet: Latency
    beside_packing: Latency
    idle_rows: float
    limited: list[Run]
    unlimited: list[Run]


def store_samples(cluster: ColdCluster, small: list[bytes]) -> None:
    rows = "".join(f"{index}\t\\\\x{message.hex()}\n" for index, message in enumerate(small[:SAMPLES]))
    cluster.database.run(f"""
        CREATE TABLE sample (id integer PRIMARY KEY, head bytea);
        ALTER TABLE sample ALTER COLUMN head SET STORAGE EXTERNAL;
        COPY sample FROM STDIN;\n{rows}\\.\n""")


def fill(cluster: ColdCluster, tenant: str, messages: int) -> None:
    """Adds a tenant whose plain messages are held back. Their rows alternate, as if the mail had come in turn."""
    cluster.nodes[0].add_users(tenant, [f"{tenant}-{number}@{tenant}.test" for number in range(MAILBOXES)])
    cluster.hold(f"{tenant}-%")
    first_body = cluster.database.number(f"SELECT greatest(max(id) + 1, {seeded.FIRST_BODY}) FROM body")
    cluster.database.run(f"""
        CREATE TEMPORARY TABLE chosen AS
            SELECT id AS mailbox, row_number() OVER () - 1 AS place FROM account WHERE folded LIKE '{tenant}-%';
        CREATE TEMPORARY TABLE mail AS
            SELECT mailbox, 1 + i / {MAILBOXES} AS number, {first_body} + i AS body, s.id AS sample,
                length(s.head) AS octets
            FROM generate_series(0, {messages - 1}) AS i
            JOIN chosen ON place = i % {MAILBOXES} JOIN sample s ON s.id = (i + i / {MAILBOXES}) % {SAMPLES};
        INSERT INTO body (id, octets, chunks, head)
            SELECT body, octets, 0, (SELECT head FROM sample WHERE id = mail.sample) FROM mail ORDER BY body;
        INSERT INTO message (mailbox, number, folder, uid, modseq, body, octets, wire_octets, internal_date)
            SELECT mailbox, number, 1, number, 2, body, octets, octets, 0 FROM mail ORDER BY body;
        UPDATE folder SET uid_next = last + 1, highest_modseq = 2, last_number = last, octets = total, oldest = 0
            FROM (SELECT mailbox, max(number) AS last, sum(octets) AS total FROM mail GROUP BY mailbox) AS filled
            WHERE folder.id = 1 AND folder.mailbox = filled.mailbox;
        ANALYZE body, message, folder;
        CHECKPOINT;""")


def pack(cluster: ColdCluster, tenant: str, messages: int) -> Run:
    def is_done() -> bool:
        packed = cluster.packed() - packed_before
        readings.append((time.monotonic(), packed))
        memory.append(meter.resident_mib())
        return packed == messages

    readings: list[tuple[float, int]] = []
    memory: list[float] = []
    meter = Meter(cluster.server.pids)
    packed_before = cluster.packed()
    cpu = cluster.server.cpu()
    cluster.release(f"{tenant}-%")
    wait_until("the packs", is_done, 0.25)
    cpu_ms = 1000 * (cluster.server.cpu() - cpu) / messages
    steady = [(at, packed) for at, packed in readings if PACE_FROM <= packed / messages <= PACE_TO]
    times, counts = zip(*(steady if len(steady) > 2 else readings))
    return Run(statistics.linear_regression(times, counts).slope, cpu_ms, max(memory))


def latency_during(cluster: ColdCluster, work: Callable[[], object]) -> Latency:
    """Delivers to a user of another tenant, with a pause of 20 ms after each message."""
    def keep_delivering() -> list[float]:
        durations = []
        with connect(cluster.server) as client:
            while not is_done.wait(0.02):
                began = time.monotonic()
                seeded.deliver(client, seeded.address(OTHER_TENANTS_USER))
                durations.append(1000 * (time.monotonic() - began))
        return durations

    is_done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        deliveries = pool.submit(keep_delivering)
        try:
            work()
        finally:
            is_done.set()
        return Latency(statistics.median(deliveries.result()), max(deliveries.result()))


def idle_rows(cluster: ColdCluster) -> float:
    """Returns the rows that the whole node reads in a second, in which each job for cold mail runs once."""
    time.sleep(STATISTICS_SECONDS)
    before = cluster.database.number(ROWS_READ)
    began = time.time()
    time.sleep(IDLE_SECONDS)
    rows = cluster.database.number(ROWS_READ) - before
    if cluster.metric("mailcluster_job_last_success_seconds", '"mail-packing"') < began:
        raise SystemExit("The job mail-packing did not run while its rows were counted.")
    return rows / IDLE_SECONDS


def pace_by_nodes(cluster: ColdCluster, name: str, settings: dict[str, str], messages: int) -> list[Run]:
    """Adds one node after the other, and gives each size of the cluster a backlog of its own."""
    runs = []
    while len(cluster.nodes) < NODES_MAX:
        cluster.add_node(settings)
        tenant = f"{name}{len(cluster.nodes)}"
        fill(cluster, tenant, messages)
        runs.append(pack(cluster, tenant, messages))
        progress(f"Nodes: {len(cluster.nodes)}, {name}: {runs[-1].pace:,.0f} messages a second.")
    return runs


def measure(cluster: ColdCluster, small: list[bytes], messages: int, further_messages: int) -> Backlog:
    """The cluster must have one node, which packs at the default rate."""
    cluster.hold("user%")
    store_samples(cluster, small)
    fill(cluster, "first", messages)
    latency_during(cluster, lambda: time.sleep(2))  # warms up the code
    quiet = latency_during(cluster, lambda: time.sleep(QUIET_SECONDS))
    memory_before = Meter(cluster.server.pids).resident_mib()
    limited: list[Run] = []
    beside_packing = latency_during(cluster, lambda: limited.append(pack(cluster, "first", messages)))
    rows = idle_rows(cluster)

    limited += pace_by_nodes(cluster, "limited", PACKING, further_messages)
    cluster.stop_nodes()
    unlimited = pace_by_nodes(cluster, "unlimited", PACKING | UNLIMITED, further_messages)
    return Backlog(limited[0], memory_before, quiet, beside_packing, rows, limited, unlimited)
