"""Private servers on loopback for the storage benchmarks."""
import contextlib
import dataclasses
import importlib
import json
import os
import secrets
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import seeded
from rig.delay import delayed

# These scripts have no type annotations.
imap: Any = importlib.import_module("imap")
search: Any = importlib.import_module("search")

CACHE_BYTES = 32 << 20


def cpu_seconds(pids: list[int]) -> float:
    """Includes the descendants of these processes."""
    return float(imap.bench.Meter({"pids": pids}).cpu())


class Postgres:
    def __init__(self, settings: dict[str, str], pids: list[int]) -> None:
        self.settings, self.pids = settings, pids
        part = dict(each.split("=") for each in settings["Store__ConnectionString"].split(";"))
        self.url = f"postgresql://{part['Username']}:{part['Password']}@{part['Host']}:{part['Port']}/postgres"

    def run(self, script: str) -> str:
        return subprocess.run(["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", self.url], input=script, text=True,
                              stdout=subprocess.PIPE, check=True).stdout

    def number(self, query: str) -> int:
        return int(self.run(query))

    def wal(self) -> int:
        return self.number("SELECT pg_current_wal_insert_lsn() - '0/0'")

    def disk(self) -> int:
        return self.number("SELECT pg_database_size(current_database())")

    def cpu(self) -> float:
        return cpu_seconds(self.pids)


@contextlib.contextmanager
def postgres() -> Iterator[Postgres]:
    with search.postgres(None) as (settings, pids, _, _):
        yield Postgres(settings, pids)


class Bucket(NamedTuple):
    settings: dict[str, str]
    directory: Path
    pid: int
    command: list[str]

    def size(self) -> int:
        """Returns the bytes of all objects, as the S3 server counts them."""
        answer = subprocess.run([*self.command, "json-api", "GetBucketInfo", '{"globalAlias": "mail"}'],
                                capture_output=True, check=True)
        return int(json.loads(answer.stdout)["bytes"])


@dataclasses.dataclass
class MailServer:
    """A running mail server with the users user0001@example.test to user0003@example.test."""

    smtp_port: int
    imap_port: int
    pids: list[int]
    database: Postgres | None = None
    bucket: Bucket | None = None
    mail_directory: Path | None = None

    def cpu(self) -> float:
        """Includes the database, but not the S3 server."""
        return cpu_seconds(self.pids) + (self.database.cpu() if self.database else 0)

    def s3_cpu(self) -> float:
        return cpu_seconds([self.bucket.pid]) if self.bucket else 0

    def memory_kib(self) -> int:
        return int(imap.bench.Meter({"pids": self.pids}).pss()[0])

    def database_bytes(self) -> int:
        return self.database.disk() if self.database else 0

    def wal_bytes(self) -> int:
        return self.database.wal() if self.database else 0

    def file_bytes(self) -> int:
        """Returns the disk space of the mail that is outside of the database."""
        files = self.mail_directory.rglob("*") if self.mail_directory else ()
        return sum(512 * file.stat().st_blocks for file in files if file.is_file())

    def settle(self) -> None:
        """Waits for background work to end, for at most ten seconds."""
        for _ in range(20):
            before = self.cpu()
            time.sleep(0.5)
            if self.cpu() - before < 0.03:
                return


@contextlib.contextmanager
def garage(program: str, delay: float = 0) -> Iterator[Bucket]:
    """Starts a one-node S3 server that syncs each object to disk before it replies. The delay is in seconds."""
    def run(*arguments: str) -> str:
        return subprocess.run([*command, *arguments], capture_output=True, text=True, check=True).stdout

    with tempfile.TemporaryDirectory() as state, contextlib.ExitStack() as proxy:
        port, key, secret = search.free_port(), "GK" + secrets.token_hex(12), secrets.token_hex(32)
        Path(state, "garage.toml").write_text(f"""
            metadata_dir = "{state}/meta"
            data_dir = "{state}/data"
            db_engine = "sqlite"
            metadata_fsync = true
            data_fsync = true
            compression_level = "none"
            replication_factor = 1
            rpc_bind_addr = "127.0.0.1:{search.free_port()}"
            rpc_secret = "{secrets.token_hex(32)}"
            [s3_api]
            s3_region = "garage"
            api_bind_addr = "127.0.0.1:{port}"
            """)
        Path(state, "credentials").write_text(
            f"[default]\naws_access_key_id = {key}\naws_secret_access_key = {secret}\n")
        command = [program, "--config", f"{state}/garage.toml"]
        process = subprocess.Popen([*command, "server"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        try:
            while subprocess.run([*command, "status"], capture_output=True).returncode:
                if process.poll() is not None:
                    raise SystemExit("Garage did not start.")
                time.sleep(0.2)
            run("layout", "assign", "--zone", "local", "--capacity", "100G", run("node", "id", "--quiet")[:16])
            run("layout", "apply", "--version", "1")
            run("key", "import", "--yes", key, secret)
            run("bucket", "create", "mail")
            run("bucket", "allow", "--read", "--write", "--key", key, "mail")
            if delay:
                port = proxy.enter_context(delayed(port, delay))
            # The cache is so small that nearly every fetched object comes from the S3 server.
            settings = {"Endpoint": f"http://127.0.0.1:{port}", "Bucket": "mail", "Region": "garage",
                        "CredentialsFile": f"{state}/credentials", "CacheSize": str(CACHE_BYTES)}
            yield Bucket({f"Store__Objects__{name}": value for name, value in settings.items()}, Path(state, "data"),
                         process.pid, command)
        finally:
            process.kill()
            process.wait()


@contextlib.contextmanager
def mailcluster(bucket: Bucket | None) -> Iterator[MailServer]:
    """Starts a cluster of one node on a PostgreSQL server of its own."""
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with tempfile.TemporaryDirectory() as state, postgres() as database:
        Path(state, "master.key").write_text(secrets.token_hex(32))
        settings = {**database.settings, **(bucket.settings if bucket else {}),
                    "Store__MasterKeyFile": f"{state}/master.key", "Cluster__LeaseDuration": "00:00:20",
                    "Imap__MaxConnectionsPerUser": "1000"}
        with seeded.start(state, settings, []) as node:
            yield MailServer(node.port("gateway"), node.port("imap"), node.pids, database, bucket,
                             bucket.directory if bucket else None)


@contextlib.contextmanager
def postfix_and_dovecot() -> Iterator[MailServer]:
    """Starts Postfix, which delivers by LMTP to Dovecot with the mdbox format and zstd."""
    scripts = Path(__file__).resolve().parent / "peers"
    ports = {name: search.free_port() for name in ("SMTP", "POP3", "POP3S", "IMAP", "IMAPS", "LMTP")}
    with tempfile.TemporaryDirectory() as state:
        environment = {**os.environ, **{f"{name}_PORT": str(port) for name, port in ports.items()},
                       "PEERS_DIR": state, "FORMAT": "mdbox", "COMPRESSION": "zstd", "CORE": "", "USERS": "3",
                       "CGROUP": "mailbench-storage"}
        try:
            subprocess.run([scripts / "up.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)
            pids = [int(Path(state, "stack", file).read_text())
                    for file in ("run/dovecot/master.pid", "postfix/queue/pid/master.pid")]
            yield MailServer(ports["SMTP"], ports["IMAP"], pids, mail_directory=Path(state, "stack/mail"))
        finally:
            subprocess.run([scripts / "down.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)
