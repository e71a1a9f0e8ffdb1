"""The Internet of the benchmark day.py: a private network, its DNS, the senders' signed mail and a remote mail host."""
import contextlib
import importlib
import multiprocessing
import os
import re
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import mailmix

# These Debian packages have no type annotations.
dkim: Any = importlib.import_module("dkim")
controller: Any = importlib.import_module("aiosmtpd.controller")

DOMAIN, HOST = "example.test", "mx.example.test"
CLIENT_NETWORK, REMOTE_NETWORK = "203.0.113", "198.51.100"
REMOTE_HOST, REMOTE_PORT = f"{REMOTE_NETWORK}.25", 2526  # port 25 belongs to the host that is measured
REMOTE_DOMAINS = [f"remote{number}.test" for number in range(20)]
NUMBER = re.compile(rb"^X-Number: (\d+)", re.M)


class Message(NamedTuple):
    sender: str
    content: bytes


def run(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode:
        raise SystemExit(f"{' '.join(map(str, command))} failed: {result.stdout}{result.stderr}")
    return result.stdout


def enter_private_network() -> None:
    """Restarts the script in namespaces of its own, so that the standard ports are free and nothing can leave."""
    if not os.environ.get("DAY_IS_ISOLATED"):
        client_tls = str(Path(__file__).resolve().with_name("day_openssl.cnf"))
        os.execvpe("unshare", ["unshare", "--net", "--mount", sys.executable, *sys.argv],
                   {**os.environ, "DAY_IS_ISOLATED": "1", "OPENSSL_CONF": client_tls})
    ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # makes OpenSSL read the file, which the servers must not inherit
    del os.environ["OPENSSL_CONF"]
    run("ip", "link", "set", "lo", "up")
    for network in (CLIENT_NETWORK, REMOTE_NETWORK):
        run("ip", "route", "add", "local", f"{network}.0/24", "dev", "lo")


def wait_for_port(port: int, host: str = "127.0.0.1") -> None:
    for _ in range(300):
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection((host, port)):
            return
        time.sleep(0.1)
    raise SystemExit(f"Nothing listens on port {port}.")


@contextlib.contextmanager
def running(*command: str | Path, **options: Any) -> Iterator["subprocess.Popen[bytes]"]:
    process = subprocess.Popen(command, **options)
    try:
        yield process
    finally:
        process.terminate()
        process.wait()


def new_certificate(folder: Path) -> tuple[Path, Path]:
    """Returns the files of the certificate and of its key."""
    certificate, key = folder / "certificate.pem", folder / "key.pem"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90",
        "-subj", f"/CN={HOST}", "-addext", f"subjectAltName=DNS:{HOST}", "-keyout", key, "-out", certificate)
    return certificate, key


def new_dkim_key(file: Path) -> str:
    """Returns the text of the key's DNS record."""
    run("openssl", "genrsa", "-traditional", "-out", file, "2048")
    return "v=DKIM1; k=rsa; p=" + "".join(run("openssl", "rsa", "-in", file, "-pubout").splitlines()[1:-1])


class Outside:
    def __init__(self, state: Path, messages: int) -> None:
        self.state = state
        self.certificate, self.key = new_certificate(state)
        self.texts: dict[str, str] = {}
        self.resolver = contextlib.ExitStack()
        record, key = new_dkim_key(state / "senders.key"), (state / "senders.key").read_bytes()
        self.unsigned = [re.sub(rb"DKIM-Signature:.*\r\n(\t.*\r\n)*", b"", each, count=1)
                         for each in mailmix.Generator(1).generate(messages)]
        self.signed = []
        for content in self.unsigned:
            sender = re.findall(r"^From: .*<(.+)>", content.decode(), re.M)[0]
            domain = sender.split("@")[1]
            self.texts |= {domain: f"v=spf1 ip4:{CLIENT_NETWORK}.0/24 -all", f"main._domainkey.{domain}": record,
                           f"_dmarc.{domain}": "v=DMARC1; p=reject"}
            signature = dkim.sign(content, b"main", domain.encode(), key, canonicalize=(b"relaxed", b"relaxed"))
            self.signed.append(Message(sender, signature + content))
        (state / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        run("mount", "--bind", state / "resolv.conf", "/etc/resolv.conf")

    def publish(self, texts: dict[str, str]) -> None:
        """Adds TXT records, and starts or restarts the resolver."""
        self.texts |= texts
        lines = ["no-resolv", "no-hosts", "local=/#/", "local-ttl=300", "listen-address=127.0.0.1", "bind-interfaces",
                 f"host-record=mx.remote.test,{REMOTE_HOST}", f"mx-host={DOMAIN},{HOST}",
                 *(f"mx-host={domain},mx.remote.test" for domain in REMOTE_DOMAINS),
                 *(f'txt-record={name},"{text[:250]}"' + (f',"{text[250:]}"' if text[250:] else "")
                   for name, text in self.texts.items())]
        file = self.state / "dnsmasq.conf"
        file.write_text("\n".join(lines) + "\n")
        self.resolver.close()
        self.resolver.enter_context(running("dnsmasq", "--keep-in-foreground", "--pid-file=", f"--conf-file={file}"))
        wait_for_port(53)

    @contextlib.contextmanager
    def remote_host(self) -> Iterator[None]:
        """Receives the relayed mail in a process of its own, so that it does not delay the clients."""
        received = self.state / "received"
        run("rm", "-rf", received)
        received.mkdir()

        class Handler:
            async def handle_DATA(self, server: Any, session: Any, envelope: Any) -> str:
                (received / str(time.monotonic_ns())).write_bytes(envelope.content)
                return "250 OK"

        def serve() -> None:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(self.certificate, self.key)
            controller.Controller(Handler(), REMOTE_HOST, REMOTE_PORT, server_hostname="mx.remote.test",
                                  tls_context=tls, require_starttls=True).start()
            time.sleep(24 * 3600)

        process = multiprocessing.get_context("fork").Process(target=serve)
        process.start()
        try:
            wait_for_port(REMOTE_PORT, REMOTE_HOST)
            yield
        finally:
            process.terminate()
            process.join()

    def relayed_count(self) -> int:
        return len(os.listdir(self.state / "received"))

    def relayed_numbers(self) -> list[int]:
        """Returns the numbers of the relayed messages that have a valid RSA signature of the host's domain."""
        def is_signed(content: bytes) -> bool:
            message = dkim.DKIM(content)
            fields = [value for name, value in message.headers if name.lower() == b"dkim-signature"]
            return any(b"a=rsa-sha256" in value and f"d={DOMAIN}".encode() in value
                       and message.verify(index, lambda name, **_: self.texts[name.decode().rstrip(".")].encode())
                       for index, value in enumerate(fields))

        contents = (file.read_bytes() for file in (self.state / "received").iterdir())
        return [int(NUMBER.findall(content)[0]) for content in contents if is_signed(content)]
