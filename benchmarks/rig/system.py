"""Child processes, and a private network for them."""
import contextlib
import ctypes
import socket
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

CLIENT_NETWORK, REMOTE_NETWORK = "203.0.113", "198.51.100"
CLIENT_OPENSSL_CONF = str(Path(__file__).resolve().with_name("client_openssl.cnf"))
CLONE_NEWNS, CLONE_NEWNET = 0x00020000, 0x40000000


def run(*command: str | Path, **options: Any) -> str:
    result = subprocess.run(command, capture_output=True, text=True, **options)
    if result.returncode:
        raise SystemExit(f"{' '.join(map(str, command))} failed: {result.stdout}{result.stderr}")
    return str(result.stdout)


@contextlib.contextmanager
def running(*command: str | Path, **options: Any) -> Iterator["subprocess.Popen[bytes]"]:
    process = subprocess.Popen(command, **options)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()


def isolate() -> None:
    """Gives this process its own network and mounts, so that the standard ports are free and nothing can leave.

    Call it before the first thread starts. Any address of CLIENT_NETWORK and REMOTE_NETWORK is then local.
    """
    if ctypes.CDLL(None).unshare(CLONE_NEWNS | CLONE_NEWNET):
        raise SystemExit("A private network could not be created. Run the benchmark as root.")
    run("mount", "--make-rprivate", "/")
    run("ip", "link", "set", "lo", "up")
    for network in (CLIENT_NETWORK, REMOTE_NETWORK):
        run("ip", "route", "add", "local", f"{network}.0/24", "dev", "lo")


def wait_for_port(port: int, host: str = "127.0.0.1", seconds: int = 30) -> None:
    for _ in range(seconds * 10):
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((host, port)):
            return
        time.sleep(0.1)
    raise SystemExit(f"Nothing listens on port {port}.")
