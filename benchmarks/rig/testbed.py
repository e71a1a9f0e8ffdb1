"""A cluster for "mailcluster load": nodes, PostgreSQL, a resolver and users, in a private network."""
import concurrent.futures
import contextlib
import resource
import signal
import time
from collections.abc import Iterator, Sequence
from typing import Any

from rig.delay import delayed
from rig.nodes import Cluster, Node, cluster
from rig.passwords import scram_hash
from rig.postgres import PORT, Postgres, postgres
from rig.system import isolate, run, running, wait_for_port

SOURCE_NETWORK, FIRST_SOURCE = "198.18.0.0/16", "198.18.0.1"
PASSWORD = "password-of-the-benchmark"
USERS_PER_TENANT = 20
CONNECTIONS_PER_NODE = 30
SHARDS, SHARDS_PER_GROUP = 1024, 8
BALANCE_SECONDS_MAX = 90


class Testbed:
    def __init__(self, started: Cluster, database: Postgres) -> None:
        self.cluster, self.database, self.nodes = started, database, started.nodes

    def grow(self, size: int, prefix: Sequence[str] = ()) -> list[Node]:
        """Returns the new nodes, when they have their share of the shards."""
        before = len(self.nodes)
        if not before:
            self.cluster.add_node(prefix=prefix)  # alone, because it creates the schema
        joining = [Node(self.cluster, number, prefix) for number in range(len(self.nodes), size)]
        self.nodes += joining
        with concurrent.futures.ThreadPoolExecutor(3) as pool:
            list(pool.map(Node.start, joining))
        self.wait_for_balance()
        return self.nodes[before:]

    def shards(self) -> list[int]:
        counts = self.database.query("SELECT count(*) FROM shard WHERE owner IS NOT NULL GROUP BY owner")
        return sorted(map(int, counts.split()))

    def wait_for_balance(self) -> None:
        """Gives up after a while, because an uneven cluster can still be measured."""
        deadline, even = time.monotonic() + BALANCE_SECONDS_MAX, SHARDS / len(self.nodes)
        while time.monotonic() < deadline:
            owned = self.shards()
            if len(owned) == len(self.nodes) and sum(owned) == SHARDS and owned[-1] < even + SHARDS_PER_GROUP:
                return
            time.sleep(1)

    def add_users(self, name: str, count: int) -> dict[str, Any]:
        """Returns the "users" of a scenario. Each name has tenants of its own."""
        tenants, hashed = max(1, count // USERS_PER_TENANT), scram_hash(PASSWORD, bytes(range(16)))
        domains = [f"{name}-{1 + user % tenants}.test" for user in range(count)]
        self.nodes[0].api("POST", "/imports", {"aliases": [], "users": [
            {"address": f"user{1 + user // tenants}@{domain}", "password": hashed, "tenant": domain}
            for user, domain in enumerate(domains)]})
        return {"count": count, "tenants": tenants, "name": "user{0}", "domain": name + "-{0}.test", "make": False,
                "password": PASSWORD}


def lost_leases(nodes: Sequence[Node]) -> int:
    """Counts the nodes that have exited, have lost their lease or shards, or have renewed their lease too late."""
    signs = (("lease_renewals_total", '"lost"'), ("shards_moves_total", '"lost"'),
             ("lease_left_seconds_bucket", 'le="0"'))
    return sum(node.process.poll() is not None or not node.metric("mailcluster_cluster_lease_renewals_total")
               or any(node.metric(f"mailcluster_cluster_{name}", label) for name, label in signs) for node in nodes)


@contextlib.contextmanager
def testbed(program: str, nodes_max: int, database_delay: float = 0) -> Iterator[Testbed]:
    """Starts no node yet. The delay is in seconds."""
    isolate()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    run("ip", "route", "add", "local", SOURCE_NETWORK, "dev", "lo")
    with contextlib.ExitStack() as stack:
        stack.enter_context(running(
            "/usr/sbin/dnsmasq", "--keep-in-foreground", "--pid-file=", "--conf-file=/dev/null", "--no-resolv",
            "--no-hosts", "--local=/#/", "--local-ttl=300", "--listen-address=127.0.0.1", "--bind-interfaces",
            f"--txt-record=load.invalid,v=spf1 ip4:{SOURCE_NETWORK} -all",
            "--txt-record=_dmarc.load.invalid,v=DMARC1; p=reject"))
        wait_for_port(53)
        database = stack.enter_context(postgres(max_connections=max(100, nodes_max * CONNECTIONS_PER_NODE)))
        port = stack.enter_context(delayed(PORT, database_delay)) if database_delay else PORT
        settings = database.settings(port) | {"Outbound__Resolvers__0": "127.0.0.1"}
        yield Testbed(stack.enter_context(cluster(program, settings)), database)
