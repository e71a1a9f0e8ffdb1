"""The mail hosts of the benchmark day.py. All processes of a host share one core."""
import contextlib
import os
import re
import shutil
import subprocess
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import servers
from day_outside import DOMAIN, HOST, REMOTE_NETWORK, REMOTE_PORT, Outside, new_dkim_key, run, running, wait_for_port

SERVER_CORE = 0
USERS = 100
FILTERED_USERS = range(10, USERS + 1, 10)
SCRIPT = 'require ["fileinto", "mailbox"];\n' + "".join(
    f'if header :contains "{field}" "list-{number}@" {{ fileinto :create "Lists"; stop; }}\n'
    for number, field in enumerate(("from", "list-id", "to", "subject", "cc")))
PIN = ("taskset", "-c", str(SERVER_CORE))
PORT_OFFSET = 10_000  # between the nodes of a cluster


def address(user: int) -> str:
    return f"user{user:04}@{DOMAIN}"


def password(user: int) -> str:
    return f"pass{user:04}"


@contextlib.contextmanager
def node(program: str, state: Path, number: int, settings: dict[str, str]) -> Iterator[int]:
    ready, log = state / f"ready{number}", state / f"log{number}"
    command = [program, "serve", "--config", f"{state}/mailcluster.json", "--ready-file", str(ready),
               *(["--port-offset", str(number * PORT_OFFSET), "--data", f"{state}/data{number}"] if number
                 else ["--seed-users", str(USERS)])]
    if number:
        settings = {**settings, "Node__Name": f"mx{number}.{DOMAIN}"}
    environment = {**os.environ, **{f"MailCluster__{key}": value for key, value in settings.items()}}
    with log.open("w") as output, running(*PIN, *command, env=environment, stdout=output, stderr=output) as process:
        while not ready.exists():
            if process.poll() is not None:
                raise SystemExit(f"MailCluster did not start: {log.read_text()}")
            time.sleep(0.1)
        yield process.pid


@contextlib.contextmanager
def mailcluster(outside: Outside, program: str, nodes: int) -> Iterator[list[int]]:
    """Runs the configuration that "init" writes. More than one node share a PostgreSQL server."""
    with contextlib.ExitStack() as stack:
        state = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        configuration = ("--config", f"{state}/mailcluster.json")
        run(program, "init", "--host", HOST, "--domain", DOMAIN, "--certificate", outside.certificate,
            "--key", outside.key, *configuration)
        settings = {"Outbound__Port": str(REMOTE_PORT), "Outbound__AllowedNetworks__0": f"{REMOTE_NETWORK}.0/24"}
        pids = []
        if nodes > 1:
            clients = os.sched_getaffinity(0)
            os.sched_setaffinity(0, {SERVER_CORE})
            database = stack.enter_context(servers.postgres())
            os.sched_setaffinity(0, clients)
            settings |= {**database.settings, "Cluster__Endpoint": "127.0.0.1:7000"}
            pids += database.pids
            shutil.rmtree(state / "data")  # the SQLite store of "init"
        pids += [stack.enter_context(node(program, state, number, settings)) for number in range(nodes)]

        # A key signs once the node has found its record, which "domain dns" looks for.
        check = [program, "domain", "dns", DOMAIN, "--zone", *configuration]
        zone = subprocess.run(check, capture_output=True, text=True)
        if not (keys := re.findall(r"(\S+\._domainkey\S+)\. .*?TXT (.*)", zone.stdout)):
            raise SystemExit(f"The zone has no DKIM key: {zone.stdout}{zone.stderr}")
        outside.publish({name: "".join(re.findall('"(.*?)"', text)) for name, text in keys})
        subprocess.run(check, capture_output=True)
        (state / "rules.sieve").write_text(SCRIPT)
        for user in FILTERED_USERS:
            run(program, "sieve", "put", address(user), state / "rules.sieve", "--activate", *configuration)
        yield pids


def configure_postfix(stack: Path) -> None:
    postconf = ("postconf", "-c", stack / "etc/postfix")
    run(*postconf, f"smtpd_milters=unix:{stack}/run/opendkim,unix:{stack}/run/opendmarc",
        "smtp_tls_security_level=may", f"smtp_tcp_port={REMOTE_PORT}", "smtp_tls_connection_reuse=yes",
        "smtp_tls_session_cache_database=btree:${data_directory}/smtp_scache",
        "smtpd_sasl_type=dovecot", f"smtpd_sasl_path={stack}/run/auth.sock")
    run(*postconf, "-M", "tlsproxy/unix=tlsproxy unix - - n - 0 tlsproxy",
        "127.0.0.1:587/inet=127.0.0.1:587 inet n - n - - smtpd -o smtpd_tls_security_level=encrypt "
        f"-o smtpd_sasl_auth_enable=yes -o smtpd_milters=unix:{stack}/run/opendkim -o smtpd_recipient_restrictions= "
        "-o smtpd_relay_restrictions=permit_sasl_authenticated,reject")


def configure_dovecot(stack: Path) -> None:
    with (stack / "etc/dovecot.conf").open("a") as file:
        file.write("protocol lmtp {\n  mail_plugins = sieve\n}\n"
                   f"service auth {{\n  unix_listener {stack}/run/auth.sock {{\n    mode = 0666\n  }}\n}}\n")
    for user in FILTERED_USERS:
        script = stack / f"mail/{DOMAIN}/user{user:04}/.dovecot.sieve"
        script.parent.mkdir(parents=True)
        script.write_text(SCRIPT)
        os.utime(script, (1, 1))  # older than its compiled form, which is then reused
    run("chown", "-R", "--reference", stack / "mail", stack / "mail")


@contextlib.contextmanager
def peer(outside: Outside) -> Iterator[list[int]]:
    """Adds OpenDKIM, OpenDMARC, submission and Pigeonhole to the Postfix and Dovecot of the other benchmarks."""
    scripts = Path(__file__).resolve().parent / "peers"
    ports = {"SMTP": 25, "POP3": 110, "POP3S": 995, "IMAP": 143, "IMAPS": 993}
    with contextlib.ExitStack() as stack:
        state = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        files = state / "stack"
        environment = {**os.environ, **{f"{name}_PORT": str(port) for name, port in ports.items()},
                       "PEERS_DIR": str(state), "CORE": str(SERVER_CORE), "USERS": str(USERS),
                       "CGROUP": "mailbench-day"}
        stack.callback(run, "env", f"PEERS_DIR={state}", scripts / "down.sh")
        subprocess.run([scripts / "up.sh"], env=environment, stdout=subprocess.DEVNULL, check=True)
        outside.publish({f"main._domainkey.{DOMAIN}": new_dkim_key(state / "dkim.key")})
        # OpenDKIM's resolver library would answer for .test itself (RFC 6761 §6.2).
        (state / "unbound").write_text('server:\n  local-zone: "test." nodefault\n')
        milters = {
            "opendkim": f"Mode sv\nDomain {DOMAIN}\nSelector main\nKeyFile {state}/dkim.key\nRequireSafeKeys no\n"
                        "Canonicalization relaxed/relaxed\nNameservers 127.0.0.1\n"
                        f"ResolverConfiguration {state}/unbound\n"
                        "AutoRestart yes\n",  # OpenDKIM 2.11 can crash under this load
            "opendmarc": "SPFSelfValidate yes\nSPFIgnoreResults yes\nRejectFailures yes\n"}
        for name, text in milters.items():
            (state / f"{name}.conf").write_text(f"Socket local:{files}/run/{name}\nUMask 0\nAuthservID {HOST}\n{text}")
        pids = [stack.enter_context(running(*PIN, name, "-f", option, state / f"{name}.conf")).pid
                for name, option in (("opendkim", "-x"), ("opendmarc", "-c"))]
        (files / "etc/cert.pem").write_bytes(outside.certificate.read_bytes())
        (files / "etc/key.pem").write_bytes(outside.key.read_bytes())
        configure_postfix(files)
        configure_dovecot(files)
        run("doveadm", "-c", files / "etc/dovecot.conf", "reload")
        run("postfix", "-c", files / "etc/postfix", "reload")
        wait_for_port(587)
        yield pids + [int((files / file).read_text())
                      for file in ("run/dovecot/master.pid", "postfix/queue/pid/master.pid")]
