"""The mail hosts of the benchmark day.py."""
import contextlib
import dataclasses
import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

from day_outside import REMOTE_PORT, Outside
from day_users import SCRIPT, Population, address, crypt_hashes, domain, scram_hashes
from rig.meters import Meter
from rig.nodes import HOST, Node, cluster
from rig.postgres import Postgres, postgres
from rig.system import REMOTE_NETWORK, run, running, wait_for_port

SERVER_CORE = 0
PIN = ("taskset", "-c", str(SERVER_CORE))


@dataclasses.dataclass
class Host:
    other_pids: list[int]
    nodes: list[Node] = dataclasses.field(default_factory=list)
    database: Postgres | None = None

    @property
    def meter(self) -> Meter:
        return Meter(self.other_pids + [node.pid for node in self.nodes])


@contextlib.contextmanager
def mailcluster(outside: Outside, population: Population, program: str, nodes: int,
                has_postgres: bool) -> Iterator[Host]:
    """Runs the configuration that "init" writes."""
    with contextlib.ExitStack() as stack:
        # Two hosts that mapped the same files would each be charged for only a part of them.
        copy = Path(stack.enter_context(tempfile.TemporaryDirectory()), "program")
        program = str(shutil.copytree(Path(program).parent, copy) / Path(program).name)
        settings = {"Outbound__Port": str(REMOTE_PORT), "Outbound__AllowedNetworks__0": f"{REMOTE_NETWORK}.0/24"}
        database = stack.enter_context(postgres()) if has_postgres else None
        started = stack.enter_context(cluster(program, settings | (database.settings() if database else {})))
        first = started.add_node(prefix=PIN)  # .NET sizes its thread pool by the cores that it has at its start
        first.api("POST", "/imports", {"aliases": [], "users": [
            {"address": address(user), "password": hashed, "tenant": domain(user)}
            for user, hashed in enumerate(population.hashes(scram_hashes))]})
        for name in population.domains:
            for selector, key in outside.dkim_keys.items():
                first.api("PUT", f"/domains/{name}/keys/{selector}", {"privateKey": key.read_text()})
        for user in population.filtered:
            first.api("PUT", f"/users/{address(user)}/sieve/rules", {"content": SCRIPT, "activate": True})
        first.stop()  # the import is not part of the day, and neither is its memory
        first.start()
        for _ in range(1, nodes):
            started.add_node(prefix=PIN)
        yield Host([database.pid] if database else [], started.nodes, database)


def configure_postfix(stack: Path, population: Population) -> None:
    for table, keys in (("vmailbox", list(map(address, population.users))), ("domains", population.domains)):
        (stack / "etc" / table).write_text("".join(f"{key} x\n" for key in keys))
        run("postmap", "-c", stack / "etc/postfix", f"hash:{stack}/etc/{table}")
    postconf = ("postconf", "-c", stack / "etc/postfix")
    run(*postconf, f"smtpd_milters=unix:{stack}/run/opendkim,unix:{stack}/run/opendmarc",
        f"virtual_mailbox_domains=hash:{stack}/etc/domains",
        "smtp_tls_security_level=may", f"smtp_tcp_port={REMOTE_PORT}", "smtp_tls_connection_reuse=yes",
        "smtp_tls_session_cache_database=btree:${data_directory}/smtp_scache",
        "smtpd_sasl_type=dovecot", f"smtpd_sasl_path={stack}/run/auth.sock")
    run(*postconf, "-M", "tlsproxy/unix=tlsproxy unix - - n - 0 tlsproxy",
        "127.0.0.1:587/inet=127.0.0.1:587 inet n - n - - smtpd -o smtpd_tls_security_level=encrypt "
        f"-o smtpd_sasl_auth_enable=yes -o smtpd_milters=unix:{stack}/run/opendkim -o smtpd_recipient_restrictions= "
        "-o smtpd_relay_restrictions=permit_sasl_authenticated,reject")


def configure_dovecot(stack: Path, population: Population) -> None:
    (stack / "etc/users").write_text(
        "".join(f"{address(user)}:{hashed}\n" for user, hashed in enumerate(population.hashes(crypt_hashes))))
    with (stack / "etc/dovecot.conf").open("a") as file:
        file.write("protocol lmtp {\n  mail_plugins = sieve\n}\n"
                   f"service auth {{\n  unix_listener {stack}/run/auth.sock {{\n    mode = 0666\n  }}\n}}\n")
    for user in population.filtered:
        script = stack / f"mail/{domain(user)}/user{user}/.dovecot.sieve"
        script.parent.mkdir(parents=True)
        script.write_text(SCRIPT)
        os.utime(script, (1, 1))  # older than its compiled form, which is then reused
    run("chown", "-R", "--reference", stack / "mail", stack / "mail")


@contextlib.contextmanager
def peer(outside: Outside, population: Population) -> Iterator[Host]:
    """Adds OpenDKIM, OpenDMARC, submission and Pigeonhole to the Postfix and Dovecot of the other benchmarks."""
    scripts = Path(__file__).resolve().parent / "peers"
    ports = {"SMTP": 25, "POP3": 110, "POP3S": 995, "IMAP": 143, "IMAPS": 993}
    with contextlib.ExitStack() as stack:
        state = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        files = state / "stack"
        environment = {**os.environ, **{f"{name}_PORT": str(port) for name, port in ports.items()},
                       "PEERS_DIR": str(state), "CORE": str(SERVER_CORE), "USERS": "1", "CGROUP": "mailbench-day"}
        stack.callback(run, "env", f"PEERS_DIR={state}", scripts / "down.sh")
        subprocess.run([scripts / "up.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)
        (state / "domains").write_text("\n".join(population.domains) + "\n")
        # OpenDKIM 2.11 gets no ResolverConfiguration, because its threads then crash in the parser of that file.
        milters = {
            "opendkim": f"Mode sv\nDomain file:{state}/domains\nSelector rsa\nKeyFile {outside.dkim_keys['rsa']}\n"
                        "RequireSafeKeys no\nCanonicalization relaxed/relaxed\nNameservers 127.0.0.1\n",
            "opendmarc": "SPFSelfValidate yes\nSPFIgnoreResults yes\nRejectFailures yes\n"}
        for name, text in milters.items():
            (state / f"{name}.conf").write_text(f"Socket local:{files}/run/{name}\nUMask 0\nAuthservID {HOST}\n{text}")
        pids = [stack.enter_context(running(*PIN, name, "-f", option, state / f"{name}.conf")).pid
                for name, option in (("opendkim", "-x"), ("opendmarc", "-c"))]
        (files / "etc/cert.pem").write_bytes(outside.certificate.read_bytes())
        (files / "etc/key.pem").write_bytes(outside.key.read_bytes())
        configure_postfix(files, population)
        configure_dovecot(files, population)
        run("doveadm", "-c", files / "etc/dovecot.conf", "reload")
        run("postfix", "-c", files / "etc/postfix", "reload")
        wait_for_port(587)
        yield Host(pids + [int((files / file).read_text())
                           for file in ("run/dovecot/master.pid", "postfix/queue/pid/master.pid")])
