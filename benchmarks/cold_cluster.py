"""A cluster with a distant object store, whose packing the benchmark of cold mail can hold back and watch."""
import contextlib
import os
import re
import secrets
import tempfile
import urllib.request
from collections.abc import Iterator
from pathlib import Path

import seeded
import servers
from rig.nodes import HTTP
from storage_clients import wait_until

DELAY_SECONDS = 0.02

# The jobs for cold mail run at a quarter of this age, so once a second.
PACKING = {"Store__Objects__PackAfter": "00:00:04"}

SHARDS = 1024
UNEVEN_SHARDS_MAX = 16
LAST_NUMBER = 2 ** 62


class ColdCluster:
    def __init__(self, state: Path, database: servers.Postgres, bucket: servers.Bucket) -> None:
        self.state = state
        self.database = database
        self.bucket = bucket
        self.nodes: list[seeded.Node] = []
        self.running = contextlib.ExitStack()

    @property
    def server(self) -> servers.MailServer:
        """Has the ports of the first node, and the processes of all nodes."""
        first = self.nodes[0]
        pids = [node.pids[0] for node in self.nodes]
        return servers.MailServer(first.port("gateway"), first.port("imap"), pids, self.database, self.bucket)

    def add_node(self, settings: dict[str, str]) -> None:
        """Returns when the node has its share of the shards."""
        name = f"node{len(self.nodes)}"
        folder = self.state / name
        folder.mkdir(exist_ok=True)
        own = {"Node__Name": name, "Node__JobDelay": "00:00:00", "Node__WarmUp": "00:00:00",
               "Cluster__Endpoint": f"127.0.0.1:{servers.search.free_port()}", "Cluster__LeaseDuration": "00:00:20",
               "Store__MasterKeyFile": str(self.state / "master.key")}
        started = seeded.start(str(folder), self.database.settings | self.bucket.settings | own | settings, [])
        self.nodes.append(self.running.enter_context(started))
        wait_until("an even share of the shards", self.is_balanced, 0.5)

    def stop_nodes(self) -> None:
        self.running.close()
        self.nodes.clear()

    def is_balanced(self) -> bool:
        counts = self.database.run("SELECT count(*) FROM shard WHERE owner IS NOT NULL GROUP BY owner")
        owned = [int(count) for count in counts.split()]
        is_complete = len(owned) == len(self.nodes) and sum(owned) == SHARDS
        return is_complete and max(owned) - min(owned) <= UNEVEN_SHARDS_MAX

    def metric(self, name: str, label: str = "") -> float:
        """Adds up the first node's series whose labels contain the given text."""
        node = self.nodes[0]
        token = Path(node.state, "data/admin.token").read_text().strip()
        request = urllib.request.Request(f"http://127.0.0.1:{node.port('http')}/metrics",
                                         headers={"Authorization": f"Bearer {token}"})
        with HTTP.open(request, timeout=60) as response:
            series = re.findall(rf"^{name}(\{{.*\}})? (\S+)$", response.read().decode(), re.M)
        return sum(float(value) for labels, value in series if label in labels)

    def hold(self, users: str) -> None:
        """Marks the mailboxes as packed to their end, so that the job skips them. The users are a LIKE pattern."""
        self.database.run(f"""
            INSERT INTO pack_position (mailbox, round, number)
            SELECT id, (SELECT pack_round FROM body_store), {LAST_NUMBER} FROM account WHERE folded LIKE '{users}'""")

    def release(self, users: str) -> None:
        """Lets the job find all mail of these users at once."""
        self.database.run(
            f"DELETE FROM pack_position WHERE mailbox IN (SELECT id FROM account WHERE folded LIKE '{users}')")

    def packed(self) -> int:
        return self.database.number("SELECT coalesce(sum(live_bodies), 0) FROM pack")

    def pack(self, users: str, messages: int) -> float:
        """Releases the users' messages, and returns the CPU time of nodes and database to pack one, in ms."""
        expected = self.packed() + messages
        self.server.settle()
        cpu = self.server.cpu()
        self.release(users)
        wait_until("the packs", lambda: self.packed() == expected, 0.5)
        return 1000 * (self.server.cpu() - cpu) / messages


@contextlib.contextmanager
def cold_cluster(garage: str, settings: dict[str, str]) -> Iterator[ColdCluster]:
    """Starts PostgreSQL, Garage and the first node."""
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with (tempfile.TemporaryDirectory() as state, servers.garage(garage, DELAY_SECONDS) as bucket,
          servers.postgres() as database):
        Path(state, "master.key").write_text(secrets.token_hex(32))
        cluster = ColdCluster(Path(state), database, bucket)
        with cluster.running:
            cluster.add_node(settings)
            yield cluster
