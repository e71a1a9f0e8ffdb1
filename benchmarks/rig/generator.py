"""Runs "mailcluster load" against the nodes of a testbed, and reads its output."""
import contextlib
import json
import os
import re
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from rig.nodes import HTTP_PORT, Node
from rig.report import progress
from rig.system import CLIENT_OPENSSL_CONF
from rig.testbed import FIRST_SOURCE

# There is no "admin", because reading /metrics each second would be a load of its own.
PORTS = {"smtp": 25, "submission": 587, "pop3s": 995, "imaps": 993}

Json = dict[str, Any]


def shipped(name: str, rate: float | None = None) -> Json:
    """Reads a file of scenarios/. A rate, in clients per second, is divided among its groups in their proportions."""
    text = (Path(__file__).resolve().parents[2] / f"scenarios/{name}.json").read_text()
    scenario: Json = json.loads(re.sub(r"^ *//.*", "", text, flags=re.M))
    if rate:
        total = sum(group["arrivals"]["rate"] for group in scenario["clients"])
        for group in scenario["clients"]:
            group["arrivals"]["rate"] *= rate / total
    return scenario


def total(lines: Sequence[Json], field: str, client: str | None = None) -> int:
    """Adds up a field over lines of the output, for one group of clients or for all."""
    return sum(row[field] for line in lines for row in line["clients"] if client in (None, row["client"]))


class Generator:
    def __init__(self, nodes: Sequence[Node], scenario: Json) -> None:
        folder = Path(tempfile.mkdtemp(dir=nodes[0].cluster.state))
        self.environment = os.environ | {"OPENSSL_CONF": CLIENT_OPENSSL_CONF}
        self.command = [nodes[0].cluster.program, "load", "--json"]
        self.ledger, self.output, self.position = folder / "ledger", folder / "output", 0
        (folder / "scenario").write_text(json.dumps(scenario | {"check": False, "targets": [
            {name: f"127.0.0.1:{node.port(port)}" for name, port in PORTS.items()}
            | {"health": f"http://127.0.0.1:{node.port(HTTP_PORT)}/health/ready"} for node in nodes]}))
        with self.output.open("w") as output:
            self.process = subprocess.Popen(
                [*self.command, folder / "scenario", "--ledger", self.ledger, "--source-first", FIRST_SOURCE],
                stdout=output, env=self.environment)
        self.seconds: list[Json] = []
        self.end: Json = {}

    def advance(self) -> bool:
        """Waits for further lines of output, and reads them all. Returns False when the run has ended."""
        while True:
            is_running = self.process.poll() is None
            with self.output.open("rb") as output:
                output.seek(self.position)
                lines = output.read().split(b"\n")[:-1]
            self.position += sum(len(line) + 1 for line in lines)
            known = len(self.seconds)
            for entry in map(json.loads, lines):
                if entry["kind"] == "second":
                    self.seconds.append(entry)
                elif entry["kind"] == "end":
                    self.end = entry
                else:
                    progress(entry["text"])
            if not is_running and (not self.end or "fault" in self.end):
                raise SystemExit(
                    f"The load generator exited with code {self.process.returncode}. {self.end.get('fault', '')}")
            if len(self.seconds) > known or not is_running:
                return is_running
            time.sleep(0.1)

    def advance_to(self, second: float) -> None:
        while self.advance() and self.seconds[-1]["at"] < second:
            pass

    def finish(self) -> Json:
        """Waits for the end of the run, prints its errors, and returns its last line."""
        while self.advance():
            pass
        progress(f"{total([self.end], 'done')} clients were served, and {total([self.end], 'failed')} failed")
        for reason in self.end["reasons"]:
            progress("{client}: {count} times {reason} at {stage}".format(**reason))
        for text in self.end["contradictions"] + self.end["bottlenecks"]:
            progress(text)
        return self.end

    def check(self, node: Node) -> tuple[bool, str]:
        """Compares the mailboxes with the ledger. Returns whether they match, and a summary."""
        result = subprocess.run(
            [*self.command, "--check", self.ledger, "--pop3s", f"127.0.0.1:{node.port(PORTS['pop3s'])}"],
            capture_output=True, text=True, env=self.environment)
        progress((result.stdout + result.stderr).strip())
        if not result.stdout:
            return False, "the check failed"
        verdict = json.loads(result.stdout)
        return (verdict["green"] and verdict["acknowledged"] > 0,
                "{findings:,} of {acknowledged:,}".format(**verdict))


@contextlib.contextmanager
def generator(nodes: Sequence[Node], scenario: Json) -> Iterator[Generator]:
    started = Generator(nodes, scenario)
    try:
        yield started
    finally:
        started.process.kill()
        started.process.wait()
