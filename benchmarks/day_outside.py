"""The Internet of the benchmark day.py: a private network, its DNS, the senders' signed mail and a remote mail host."""
import base64
import contextlib
import importlib
import multiprocessing
import os
import re
import ssl
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import mailmix
from day_users import USER_NETWORK
from rig.nodes import HOST, new_certificate
from rig.system import CLIENT_NETWORK, CLIENT_OPENSSL_CONF, REMOTE_NETWORK, isolate, run, running, wait_for_port

# These Debian packages have no type annotations.
dkim: Any = importlib.import_module("dkim")
controller: Any = importlib.import_module("aiosmtpd.controller")

REMOTE_HOST, REMOTE_PORT = f"{REMOTE_NETWORK}.25", 2526  # port 25 belongs to the host that is measured
REMOTE_DOMAINS = [f"remote{number}.test" for number in range(20)]
NUMBER = re.compile(rb"^X-Number: (\d+)", re.M)


class Message(NamedTuple):
    sender: str
    content: bytes


def enter_private_network() -> None:
    """Restarts the script with the clients' TLS settings, and then isolates it."""
    if os.environ.get("OPENSSL_CONF") != CLIENT_OPENSSL_CONF:
        os.execve(sys.executable, [sys.executable, *sys.argv], {**os.environ, "OPENSSL_CONF": CLIENT_OPENSSL_CONF})
    ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)  # makes OpenSSL read the file, which the servers must not inherit
    del os.environ["OPENSSL_CONF"]
    isolate()


def new_dkim_key(file: Path) -> str:
    """Returns the text of the key's DNS record."""
    run("openssl", "genrsa", "-traditional", "-out", file, "2048")
    return "v=DKIM1; k=rsa; p=" + "".join(run("openssl", "rsa", "-in", file, "-pubout").splitlines()[1:-1])


def new_ed25519_key(file: Path) -> str:
    """Returns the text of the key's DNS record, which has the bare key (RFC 8463 §4.2)."""
    run("openssl", "genpkey", "-algorithm", "ed25519", "-out", file)
    public = base64.b64decode(run("openssl", "pkey", "-in", file, "-pubout").splitlines()[1])
    return "v=DKIM1; k=ed25519; p=" + base64.b64encode(public[-32:]).decode()


class Outside:
    def __init__(self, state: Path, messages: int, hosted_domains: list[str]) -> None:
        self.state = state
        self.certificate, self.key = new_certificate(state)
        self.dkim_keys = {"rsa": state / "rsa.key", "ed": state / "ed.key"}
        records = {"rsa": new_dkim_key(self.dkim_keys["rsa"]), "ed": new_ed25519_key(self.dkim_keys["ed"])}
        self.texts = {f"{selector}._domainkey.{domain}": record
                      for domain in hosted_domains for selector, record in records.items()}
        record, key = new_dkim_key(state / "senders.key"), (state / "senders.key").read_bytes()
        self.unsigned = [re.sub(rb"DKIM-Signature:.*\r\n(\t.*\r\n)*", b"", each, count=1)
                         for each in mailmix.Generator(1).generate(messages)]
        self.signed = []
        for content in self.unsigned:
            # The resolver library of OpenDKIM would answer for .test itself (RFC 6761 §6.2).
            content = re.sub(rb"^(From: .*)\.test>", rb"\1.example>", content, count=1, flags=re.M)
            sender = re.findall(r"^From: .*<(.+)>", content.decode(), re.M)[0]
            domain = sender.split("@")[1]
            self.texts |= {domain: f"v=spf1 ip4:{CLIENT_NETWORK}.0/24 -all", f"main._domainkey.{domain}": record,
                           f"_dmarc.{domain}": "v=DMARC1; p=reject"}
            signature = dkim.sign(content, b"main", domain.encode(), key, canonicalize=(b"relaxed", b"relaxed"))
            self.signed.append(Message(sender, signature + content))
        lines = ["no-resolv", "no-hosts", "local=/#/", "local-ttl=300", "listen-address=127.0.0.1", "bind-interfaces",
                 f"host-record=mx.remote.test,{REMOTE_HOST}", *(f"mx-host={each},{HOST}" for each in hosted_domains),
                 *(f"mx-host={domain},mx.remote.test" for domain in REMOTE_DOMAINS),
                 *(f'txt-record={name},"{text[:250]}"' + (f',"{text[250:]}"' if text[250:] else "")
                   for name, text in self.texts.items())]
        (state / "dnsmasq.conf").write_text("\n".join(lines) + "\n")
        (state / "resolv.conf").write_text("nameserver 127.0.0.1\n")

    @contextlib.contextmanager
    def network(self) -> Iterator[None]:
        """Gives this process a network of its own, with a resolver and the remote mail host."""
        isolate()
        run("ip", "route", "add", "local", f"{USER_NETWORK}.0.0/16", "dev", "lo")
        run("mount", "--bind", self.state / "resolv.conf", "/etc/resolv.conf")
        with running("dnsmasq", "--keep-in-foreground", "--pid-file=", f"--conf-file={self.state}/dnsmasq.conf"):
            wait_for_port(53)
            with self.remote_host():
                yield

    @contextlib.contextmanager
    def remote_host(self) -> Iterator[None]:
        """Receives the relayed mail in a process of its own, so that it does not delay the clients."""
        received = self.received = self.state / f"received{os.getpid()}"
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

    def forget_relayed(self) -> None:
        for file in self.received.iterdir():
            file.unlink()

    def relayed_count(self) -> int:
        return len(os.listdir(self.received))

    def relayed_numbers(self) -> list[int]:
        """Returns the numbers of the relayed messages that have a valid RSA signature of the sender's domain."""
        def is_signed(content: bytes) -> bool:
            message, domain = dkim.DKIM(content), re.findall(rb"^From: .*@(\S+)", content, re.M)[0]
            fields = [value for name, value in message.headers if name.lower() == b"dkim-signature"]
            return any(b"a=rsa-sha256" in value and b"d=" + domain in value
                       and message.verify(index, lambda name, **_: self.texts[name.decode().rstrip(".")].encode())
                       for index, value in enumerate(fields))

        contents = (file.read_bytes() for file in self.received.iterdir())
        return [int(NUMBER.findall(content)[0]) for content in contents if is_signed(content)]
