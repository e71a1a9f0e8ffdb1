#!/usr/bin/env python3
"""Makes a data set with a built program, so that later versions can be shown to open it whole.

  make.py PROGRAM FOLDER       as root; PROGRAM is a built `mailcluster`
  make.py PROGRAM FOLDER OLD   the same with the previous release OLD, whose upgrade to PROGRAM is left unfinished
  make.py --read POP3 [IMAPS]  what a node has now, as expected.json has it; both are HOST:PORT

Writes FOLDER/sqlite.tar.gz (a data directory), FOLDER/postgres.sql.gz (a dump) and FOLDER/expected.json: what every
mailbox holds, as POP3 gives it, and one user's IMAP folders. One folder for each format that was ever released;
docs/upgrading.md lists them. From 0.6.0 on, it also writes FOLDER/sealed.tar.gz (a data directory with its master key
and its objects) and FOLDER/export.tar.gz (the exports of that store's tenants). From 0.9.0 on, FOLDER/packed.tar.gz
is like sealed.tar.gz, with the mail in packs.
"""
import gzip
import hashlib
import imaplib
import json
import os
import pathlib
import poplib
import shutil
import smtplib
import socket
import subprocess
import sys
import tarfile
import tempfile
import time

USERS = {
    "alice@example.test": "a plain password",
    "bob@example.test": "²³ µ´ fünf",  # letters that SASLprep changes
    "straße@bücher.example": "groß",
    "carol@xn--mnchen-3ya.example": "carol",
}


def command(program, node, *words, text=None):
    environment = dict(os.environ, MAILCLUSTER_ADMIN_URL=f"http://{node['http']}/")
    done = subprocess.run([program, *words, "--config", node["config"]], input=text, capture_output=True, text=True,
                          env=environment)
    if done.returncode and words[2].isascii():  # 0.3.0 adds other names and then answers with an error
        raise RuntimeError(f"{' '.join(words)}: {done.stdout}{done.stderr}")


def start(program, work, store):
    config = {"MailCluster": {
        "Node": {"Name": "mx1.example.test", "DataDirectory": f"{work}/data", "DrainTimeout": "00:00:05"},
        "Smtp": {"Bindings": [{"Name": "gateway", "Role": "Gateway", "Endpoint": "127.0.0.1:0", "TarpitInterval": "00:00:00"}]},
        "Pop3": {"Bindings": [{"Name": "pop3", "Endpoint": "127.0.0.1:0"}], "LoginType": "PlainTextLogin"},
        "Http": {"Endpoint": "127.0.0.1:0"},
        "BackPressure": {"MinFreeDisk": 0, "MaxTurnDelay": "00:00:00", "MaxCommitDelay": "00:00:00"}}}
    for section, settings in store.items():
        config["MailCluster"].setdefault(section, {}).update(settings)
    if not subprocess.check_output([program, "--version"], text=True).startswith("0.3."):
        config["MailCluster"]["Imap"] = {"Bindings": [{"Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit"}]}
    path = f"{work}/node.json"
    pathlib.Path(path).write_text(json.dumps(config))
    ready = pathlib.Path(f"{work}/ready")
    ready.unlink(missing_ok=True)
    process = subprocess.Popen([program, "serve", "--config", path, "--ready-file", str(ready)], stdout=sys.stderr)
    while not ready.exists():
        if process.poll() is not None:
            raise RuntimeError("The node did not start.")
        time.sleep(0.1)
    listeners = json.loads(ready.read_text())["listeners"]
    return {"process": process, "config": path, **{name: at[0] for name, at in listeners.items()}}


def stop(node):
    node["process"].terminate()
    if node["process"].wait(60):
        raise RuntimeError("The node did not end well.")


def address(text):
    host, port = text.rsplit(":", 1)
    return host, int(port)


def fill(program, node, work):
    command(program, node, "domain", "add", "example.test", "--tenant", "acme")
    command(program, node, "domain", "add", "bücher.example", "--tenant", "books")
    command(program, node, "domain", "add", "xn--mnchen-3ya.example")
    for user, password in USERS.items():
        command(program, node, "user", "add", user, "--password-stdin", text=password + "\n")
    command(program, node, "alias", "add", "team@example.test", "alice@example.test", "bob@example.test")
    command(program, node, "quota", "set", "alice@example.test", "--storage", "50M", "--warning", "90", "--retention", "none")
    maildir = pathlib.Path(work, "maildir", "cur")
    maildir.mkdir(parents=True)
    maildir.parent.joinpath("new").mkdir()
    maildir.joinpath("1700000000.M1P1.old:2,S").write_text("Subject: moved in\n\nfrom another server\n")
    maildir.parent.joinpath("dovecot-uidlist").write_text("3 V1700000000 N8 G0123456789abcdef0123456789abcdef\n7 :1700000000.M1P1.old\n")
    command(program, node, "import", "maildir", str(maildir.parent), "--mailbox", "bob@example.test",
            "--uidl-from", "dovecot")
    with smtplib.SMTP(*address(node["gateway"])) as smtp:
        smtp.ehlo("client.example.test")
        send = lambda to, text, *options: smtp.sendmail("sender@elsewhere.test", to, text, options)
        send(["team@example.test"], b"Subject: to both\r\n\r\none body, two mailboxes\r\n")
        send(["alice@example.test"], b"Subject: to be removed\r\n\r\nnot for long\r\n")
        send(["alice@example.test"], "Subject: acht Bit\r\n\r\nGrüße\r\n".encode(), "BODY=8BITMIME")
        send(["alice@example.test"], b"Subject: long\r\n\r\n" + b"".join(b"line %d of many\r\n" % i for i in range(20_000)))
        send(["carol@xn--mnchen-3ya.example"], b"Subject: dots\r\n\r\n.\r\n..\r\nend\r\n")
        send(["straße@bücher.example"], "Subject: schöne Grüße\r\n\r\nvon weit her\r\n".encode(), "SMTPUTF8", "BODY=8BITMIME")
    pop3 = login(node, "alice@example.test")
    pop3.dele(2)
    pop3.quit()
    if "imaps" in node:
        fill_folders(node)


def imap_login(node):
    imap = imaplib.IMAP4_SSL(*address(node["imaps"]))
    imap.login("alice@example.test", USERS["alice@example.test"])
    return imap


def ok(answer):
    if answer[0] != "OK":
        raise RuntimeError(answer)
    return [line.decode() for line in answer[1] if line]


def fill_folders(node):
    with imap_login(node) as imap:
        ok(imap.create("Work/2026"))
        for number, flags in enumerate([r"(\Seen $Label1)", r"(\Flagged todo)", r"(\Deleted)", "(todo)", r"(\Seen)"]):
            ok(imap.append("Work/2026", flags, None, b"Subject: note %d\r\n\r\nfindable\r\n" % number))
        ok(imap.select("Work/2026"))
        ok(imap.uid("COPY", "1:2", "Archive"))
        ok(imap.uid("MOVE", "4", "Trash"))
        ok(imap.expunge())
        ok(imap.uid("STORE", "5", "+FLAGS", r"(\Deleted \Answered)"))


def folders(node):
    """Reading also fills the cache of envelopes and the full-text index, so the stored data has both."""
    found = {}
    with imap_login(node) as imap:
        for line in ok(imap.list()):
            name = line.split(' "/" ')[1]
            status = ok(imap.status(name, "(MESSAGES UNSEEN DELETED RECENT SIZE UIDNEXT UIDVALIDITY HIGHESTMODSEQ)"))
            ok(imap.select(name, readonly=True))
            ok(imap.uid("FETCH", "1:*", "ENVELOPE"))
            found[name.strip('"')] = status + ok(imap.uid("SEARCH", "BODY", "findable")) + ok(
                imap.uid("FETCH", "1:*", "(FLAGS INTERNALDATE RFC822.SIZE MODSEQ)"))
    return found


def login(node, user):
    pop3 = poplib.POP3(*address(node["pop3"]))
    pop3.utf8()
    pop3.encoding = "UTF-8"
    pop3.user(user)
    pop3.pass_(USERS[user])
    return pop3


def contents(node):
    """As UIDL and RETR give them: unique-id, and SHA-256 of the lines with LF at their ends."""
    found = {}
    for user in USERS:
        pop3 = login(node, user)
        ids = [line.decode().split(" ")[1] for line in pop3.uidl()[1]]
        texts = [b"\n".join(pop3.retr(i + 1)[1]) for i in range(len(ids))]
        found[user] = {
            "password": USERS[user],
            "messages": [{"uidl": one, "sha256": hashlib.sha256(text).hexdigest()} for one, text in zip(ids, texts)]}
        pop3.quit()
    if "imaps" in node:
        found["folders"] = folders(node)
    return found


def play(program, work, store, then=lambda node: None, old=None):
    node = start(old or program, work, store)
    try:
        fill(old or program, node, work)
        if old:
            stop(node)
            node = start(program, work, store)
        found = contents(node)
        then(node)
        stop(node)
        return found
    finally:
        node["process"].kill()


def sqlite(program, folder, old):
    with tempfile.TemporaryDirectory() as work:
        found = play(program, work, {}, old=old)
        with tarfile.open(folder / "sqlite.tar.gz", "w:gz") as archive:
            for name in ("mailcluster.db", "mailcluster.db-wal", "store.position"):
                if os.path.exists(f"{work}/data/{name}"):
                    archive.add(f"{work}/data/{name}", name)
        return found


def sealed(program, folder):
    def export(node):
        for tenant in ("acme", "books", "xn--mnchen-3ya.example"):
            command(program, node, "export", "tenant", tenant, f"{work}/export/{tenant}", "--with-passwords")

    with tempfile.TemporaryDirectory() as work:
        os.makedirs(f"{work}/objects")
        subprocess.run([program, "master-key", "create", f"{work}/master.key"], check=True, stdout=sys.stderr)
        store = {"MasterKeyFile": f"{work}/master.key", "Objects": {"Directory": f"{work}/objects"}}
        found = play(program, work, {"Store": store}, export)
        with tarfile.open(folder / "sealed.tar.gz", "w:gz") as archive:
            for name in ("data/mailcluster.db", "data/mailcluster.db-wal", "data/store.position", "master.key", "objects"):
                if os.path.exists(f"{work}/{name}"):
                    archive.add(f"{work}/{name}", name)
        with tarfile.open(folder / "export.tar.gz", "w:gz") as archive:
            archive.add(f"{work}/export", "export")
        return found


def packed(program: str, folder: pathlib.Path) -> dict:
    def wait_for_packs(node: dict) -> None:
        unpacked = """SELECT count(*) FROM message m LEFT JOIN body_tail t ON t.body = m.body
            WHERE m.removed IS NULL AND coalesce(t.source, m.body) NOT IN (SELECT body FROM packed_body)"""
        for _ in range(60):
            if subprocess.check_output(["sqlite3", f"{work}/data/mailcluster.db", unpacked], text=True) == "0\n":
                return
            time.sleep(1)
        raise RuntimeError("The mail was not packed.")

    with tempfile.TemporaryDirectory() as work:
        os.makedirs(f"{work}/objects")
        subprocess.run([program, "master-key", "create", f"{work}/master.key"], check=True, stdout=sys.stderr)
        objects = {"Directory": f"{work}/objects", "PackAfter": "00:00:01"}
        settings = {"Store": {"MasterKeyFile": f"{work}/master.key", "Objects": objects}, "Node": {"JobDelay": "0s"}}
        found = play(program, work, settings, wait_for_packs)
        with tarfile.open(folder / "packed.tar.gz", "w:gz") as archive:
            for name in ("data/mailcluster.db", "data/mailcluster.db-wal", "data/store.position", "master.key", "objects"):
                if os.path.exists(f"{work}/{name}"):
                    archive.add(f"{work}/{name}", name)
        return found


def free_port():
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        return free.getsockname()[1]


def postgres(program, folder, old):
    programs = sorted(pathlib.Path("/usr/lib/postgresql").glob("*/bin"))[-1]
    with tempfile.TemporaryDirectory() as work:
        os.chmod(work, 0o755)
        server = pathlib.Path(work, "pg")
        server.mkdir()
        shutil.chown(server, "postgres")
        port, link = free_port(), free_port()
        as_server = lambda name, *words: subprocess.run(
            ["runuser", "-u", "postgres", "--", str(programs / name), *words], check=True, cwd=server, stdout=sys.stderr)
        as_server("initdb", "-D", f"{server}/data", "-A", "trust", "-E", "UTF8", "--locale", "C")
        as_server("pg_ctl", "-w", "-D", f"{server}/data", "-l", f"{server}/log", "-o", f"-p {port} -k {server} -h 127.0.0.1", "start")
        try:
            to = ["-h", "127.0.0.1", "-p", str(port), "-U", "postgres"]
            as_server("psql", *to, "-c", "CREATE ROLE mailcluster LOGIN", "-c", "CREATE DATABASE mail OWNER mailcluster")
            found = play(program, work, {
                "Store": {"Kind": "PostgreSql", "ConnectionString": f"Host=127.0.0.1;Port={port};Database=mail;Username=mailcluster"},
                "Cluster": {"Endpoint": f"127.0.0.1:{link}"}}, old=old)
            dump = subprocess.run([str(programs / "pg_dump"), *to, "--no-owner", "mail"], check=True, capture_output=True).stdout
            with gzip.GzipFile(folder / "postgres.sql.gz", "wb", mtime=0) as out:
                out.write(dump)
            return found
        finally:
            as_server("pg_ctl", "-w", "-D", f"{server}/data", "-m", "fast", "stop")


def main():
    if sys.argv[1] == "--read":
        print(json.dumps(contents(dict(zip(["pop3", "imaps"], sys.argv[2:])))))
        return
    program, folder = os.path.abspath(sys.argv[1]), pathlib.Path(sys.argv[2])
    folder.mkdir(parents=True, exist_ok=True)
    old = os.path.abspath(sys.argv[3]) if len(sys.argv) > 3 else None
    expected = {"sqlite": sqlite(program, folder, old), "postgres": postgres(program, folder, old)}
    if not old and "master-key" in subprocess.check_output([program, "--help"], text=True):
        expected["sealed"] = sealed(program, folder)
        if "PackAfter" in subprocess.check_output([program, "docs", "configuration"], text=True):
            expected["packed"] = packed(program, folder)
    (folder / "expected.json").write_text(json.dumps(expected, ensure_ascii=False, indent=1) + "\n")


main()
