#!/usr/bin/python3
"""The CPU time of an IMAP login with a cached password, and with a JWT whose key is cached.

  benchmarks/logins.py [--runs 5]

It needs root, the built program, openssl and PostgreSQL. The servers run on core 0, and the client on core 1.

The client connects without TLS. The JWT has 1,500 characters and an RSA-2048 signature, which each login checks.
"""
import argparse
import base64
import http.server
import json
import os
import socket
import statistics
import subprocess
import tempfile
import threading
import time
from pathlib import Path

import servers
import sharing
from day_hosts import SERVER_CORE
from day_outside import enter_private_network
from rig.system import run
from sharing import address, password

PROVIDER_PORT, USERS, LOGINS, WARM_UP_SECONDS = 8000, range(1, 51), 500, 30
ISSUER = f"http://127.0.0.1:{PROVIDER_PORT}"


def encode(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def serve_provider(key: Path) -> None:
    modulus = bytes.fromhex(run("openssl", "rsa", "-in", key, "-noout", "-modulus").split("=")[1])
    document = json.dumps({
        "issuer": ISSUER, "jwks_uri": ISSUER, "authorization_endpoint": ISSUER, "token_endpoint": ISSUER,
        "keys": [{"kty": "RSA", "kid": "1", "n": encode(modulus), "e": "AQAB"}]}).encode()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            self.send_response_only(200)
            self.end_headers()
            self.wfile.write(document)

    server = http.server.HTTPServer(("127.0.0.1", PROVIDER_PORT), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()


def token_of(user: int, key: Path) -> str:
    """The padding gives the token the size of a usual one, about 1,500 characters."""
    claims = {"iss": ISSUER, "aud": "mail", "sub": str(user), "email": address(user), "email_verified": True,
              "scope": "mail", "exp": int(time.time()) + 3600, "padding": "x" * 650}
    signed = ".".join(encode(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "1"}, claims))
    signature = subprocess.check_output(["openssl", "dgst", "-sha256", "-sign", key], input=signed.encode())
    return f"{signed}.{encode(signature)}"


def cost_of(host: sharing.Host, mechanism: str, responses: list[str]) -> float:
    """Returns the servers' CPU milliseconds for a connection with a login and a logout."""
    before = servers.cpu_seconds(host.pids)
    for number in range(LOGINS):
        response = base64.b64encode(responses[number % len(responses)].encode()).decode()
        port = host.ports[number % len(host.ports)]
        with socket.create_connection(("127.0.0.1", port), 60) as client, client.makefile("rb") as replies:
            replies.readline()
            client.sendall(f"a AUTHENTICATE {mechanism} {response}\r\n".encode())
            if not (reply := replies.readline()).startswith(b"a OK"):
                raise SystemExit(f"The login failed: {reply!r}")
            client.sendall(b"b LOGOUT\r\n")
            replies.read()
    return (servers.cpu_seconds(host.pids) - before) * 1000 / LOGINS


def measure(host: sharing.Host, key: Path, runs: int) -> list[float]:
    tenant = host.command("tenant", "list").split("\t")[0]
    host.command("sso", "set", "--tenant", tenant, "--issuer", ISSUER, "--client-id", "console", "--audience", "mail")
    kinds = {"PLAIN": [f"\0{address(user)}\0{password(user)}" for user in USERS],
             "XOAUTH2": [f"user={address(user)}\1auth=Bearer {token_of(user, key)}\1\1" for user in USERS]}
    warm = time.monotonic() + WARM_UP_SECONDS * len(host.ports)
    while time.monotonic() < warm:
        for kind in kinds.items():
            cost_of(host, *kind)
    turns = [[cost_of(host, *kind) for kind in kinds.items()] for _ in range(runs)]
    return [statistics.median(costs) for costs in zip(*turns)]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--program", default=sharing.imap.PROGRAM)
    parser.add_argument("--write", metavar="DOCUMENT")
    options = parser.parse_args()
    enter_private_network()
    os.sched_setaffinity(0, {SERVER_CORE + 1})
    lines = ["| CPU ms | Cached password | JWT | Difference |", "|---" * 4 + "|"]
    with tempfile.TemporaryDirectory() as folder:
        key = Path(folder, "key.pem")
        run("openssl", "genrsa", "-out", key, "2048")
        serve_provider(key)
        for name, nodes in ("One node", 1), ("Three nodes and PostgreSQL", 3):
            with sharing.mailcluster(options.program, nodes) as host:
                plain, token = measure(host, key, options.runs)
            lines.append(f"| {name} | {plain:.2f} | {token:.2f} | {token - plain:.2f} |")
    sharing.tables.write(options.write, "logins.py", [
        *lines, "", sharing.tables.caption(), f"Each figure is the median of {options.runs} runs in turns."])


if __name__ == "__main__":
    main()
