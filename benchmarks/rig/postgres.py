"""A PostgreSQL server in the private network, with default settings and pg_stat_statements."""
import contextlib
import secrets
import shutil
import tempfile
from collections.abc import Iterator
from pathlib import Path

from rig.system import run

PORT = 5432
OF_NODES = "FROM pg_stat_statements WHERE query NOT LIKE '%pg_stat_statements%'"


class Postgres:
    def __init__(self, state: Path) -> None:
        self.state, self.password = state, secrets.token_hex(16)
        self.programs = max(Path("/usr/lib/postgresql").glob("*/bin/initdb")).parent

    @property
    def pid(self) -> int:
        return int((self.state / "data/postmaster.pid").read_text().split()[0])

    def tool(self, program: str, *arguments: str | Path) -> str:
        return run(self.programs / program, *arguments, user="postgres", cwd=self.state)

    def query(self, sql: str) -> str:
        return self.tool("psql", "-XAtq", "-h", self.state, "-p", str(PORT), "-c", sql)

    def settings(self, port: int = PORT) -> dict[str, str]:
        """Returns the settings of a node that uses this server. Pass the port of a proxy, if there is one."""
        return {"Store__Kind": "PostgreSql", "Cluster__Endpoint": "127.0.0.1:7000", "Store__ConnectionString":
                f"Host=127.0.0.1;Port={port};Database=postgres;Username=postgres;Password={self.password}"}

    def reset_statements(self) -> None:
        self.query("SELECT pg_stat_statements_reset()")

    def statements(self) -> int:
        """Counts all statements since the reset, including BEGIN, COMMIT and those of background work."""
        return int(self.query(f"SELECT coalesce(sum(calls), 0) {OF_NODES}"))

    def profile(self) -> str:
        return "calls|ms|statement\n" + self.query(
            rf"SELECT calls, round(total_exec_time), left(regexp_replace(query, '\s+', ' ', 'g'), 200) {OF_NODES} "
            "ORDER BY calls DESC")


@contextlib.contextmanager
def postgres(**settings: str | int) -> Iterator[Postgres]:
    with tempfile.TemporaryDirectory() as state:
        shutil.chown(state, "postgres")
        server = Postgres(Path(state))
        server.tool("initdb", "-D", "data", "--locale=C.UTF-8", "--no-sync", "--auth-local=peer",
                    "--auth-host=scram-sha-256")
        options = " ".join(f"-c {name}={value}" for name, value in settings.items())
        server.tool("pg_ctl", "start", "-D", "data", "-l", "log", "-o",
                    f"-k {state} -h 127.0.0.1 -p {PORT} -c shared_preload_libraries=pg_stat_statements {options}")
        try:
            server.query(f"ALTER USER postgres PASSWORD '{server.password}'; CREATE EXTENSION pg_stat_statements")
            yield server
        finally:
            server.tool("pg_ctl", "stop", "-D", "data", "-m", "immediate")
