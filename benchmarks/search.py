#!/usr/bin/env python3
"""MailCluster's signatures beside the text indexes of SQLite and PostgreSQL, on the same messages (decision 37).

  benchmarks/search.py [--messages 10000]

As root, with the program built and PostgreSQL installed. A message is 0.5 to 4 KiB of sentences in one of six
languages, drawn from the translations of the installed programs. MailCluster (on SQLite) is asked by IMAP and decodes
the messages itself; the databases get decoded texts in one transaction and are asked by SQL, which favours them.
"""
import argparse, contextlib, csv, gettext, glob, io, json, os, random, shutil, signal, sqlite3, subprocess, sys
import tempfile, time

import imap

LANGUAGES = {"en": 5, "de": 1, "fr": 1, "ru": 1, "ja": 1, "zh_CN": 1}  # and their shares of the messages
# Each is added to one message in 500.
RARE = ["The harpsichord is tuned.", "Ihre Heizkostenabrechnung liegt bei.", "Une crème brûlée, merci.",
        "明日は東京都庁で会議です。"]
SEARCHES = {"no message has it": "xylophonist", "rare word": "harpsichord", "frequent word": "password",
            "part of a word": "kostenabrech", "accents, other case": "BRÛLÉE", "accents left out": "brulee",
            "CJK, four characters": "東京都庁", "CJK, two": "都庁"}
WORDS_KIND = 12  # CachedText.Words
CPU_SECONDS_LEAST = 0.5  # of a measurement: the kernel counts in hundredths


def sentences(language):
    found = set()
    for path in glob.glob(f"/usr/share/locale/{'de' if language == 'en' else language}/LC_MESSAGES/*.mo"):
        with open(path, "rb") as file, contextlib.suppress(ValueError, IndexError):  # some have a faulty header
            catalog = gettext.GNUTranslations(file)._catalog
            found.update(" ".join((english if language == "en" else translated).split())
                         for english, translated in catalog.items() if 30 < len(english) < 300)
    if len(found) < 1000:
        raise SystemExit(f"/usr/share/locale has too few sentences in {language}")
    return sorted(filter(str.isprintable, found))


def make_texts(number):
    chance, pools = random.Random(1), [sentences(language) for language in LANGUAGES]
    for n in range(number):
        pool, octets = chance.choices(pools, LANGUAGES.values())[0], chance.randrange(512, 4096)
        lines = RARE[n % 500:n % 500 + 1]
        while octets > 0:
            lines.append(chance.choice(pool))
            octets -= len(lines[-1].encode())
        yield "\r\n".join(lines) + "\r\n"


def spent(cpu, work):
    before = cpu()
    work()
    return cpu() - before


def measure(name, cpu, index_seconds, octets, search):
    """A column of the table. `search(word, times)` gives the numbers of the messages found, from 1."""
    column = {"name": name, "index": index_seconds, "octets": octets}
    for word in SEARCHES.values():
        found, times = search(word, 1), 1
        while (seconds := spent(cpu, lambda: search(word, times))) < CPU_SECONDS_LEAST:
            times = int(times * min(10, 1.3 * CPU_SECONDS_LEAST / max(seconds, 0.01))) + 1
        column[word] = seconds / times * 1000, found
    print(f"{name} is measured", file=sys.stderr)
    return column


def fts5(texts, name, options, is_filter=False):
    """A filter keeps no positions, so the texts of its candidates are read, as with signatures."""
    with tempfile.NamedTemporaryFile() as file, contextlib.closing(sqlite3.connect(file.name)) as db:
        db.execute("CREATE TABLE mail (id INTEGER PRIMARY KEY, body)")
        db.executemany("INSERT INTO mail VALUES (?, ?)", enumerate(texts, 1))
        db.execute(f"CREATE VIRTUAL TABLE words USING fts5(body, content='', {options})")
        seconds = spent(time.process_time,
                        lambda: db.executescript("INSERT INTO words (rowid, body) SELECT id, body FROM mail"))

        def once(word):
            if not is_filter:
                return {n for n, in db.execute("SELECT rowid FROM words(?)", [f'"{word}"'])}
            runs = " ".join(f'"{word[at:at + 3]}"' for at in range(len(word) - 2))
            rows = (db.execute("SELECT * FROM mail WHERE id IN (SELECT rowid FROM words(?))", [runs]) if runs
                    else db.execute("SELECT * FROM mail"))
            return {n for n, body in rows if word.lower() in body.lower()}

        octets, = db.execute("SELECT sum(pgsize) FROM dbstat WHERE name LIKE 'words%'").fetchone()
        return measure(name, time.process_time, seconds, octets,
                       lambda word, times: [once(word) for _ in range(times)][0])


def postgres(texts):
    programs = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
    with tempfile.TemporaryDirectory() as state:
        def run(program, *arguments, given=None):
            return subprocess.run([f"{programs}/{program}", *arguments], input=given, user="postgres", cwd=state,
                                  check=True, encoding="utf-8", stdout=subprocess.PIPE).stdout

        def sql(script):
            return run("psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", state, given=script)

        shutil.chown(state, "postgres")
        run("initdb", "-D", "data", "--locale=C.UTF-8", "--no-sync", "-A", "peer")
        run("pg_ctl", "start", "-D", "data", "-l", "log", "-o", f"-k {state} -c listen_addresses= -c autovacuum=off")
        try:
            cpu = imap.bench.Meter({"pids": [int(open(f"{state}/data/postmaster.pid").readline())]}).cpu
            rows = io.StringIO()
            csv.writer(rows, lineterminator="\n").writerows(enumerate(texts, 1))
            sql("CREATE EXTENSION pg_trgm; CREATE TABLE mail (id int, body text);\n"
                f"COPY mail FROM STDIN CSV;\n{rows.getvalue()}\\.\nVACUUM ANALYZE mail;")
            vector = "to_tsvector('simple', body)"
            for name, key, condition in (("tsvector", vector, vector + " @@ plainto_tsquery('simple', '{}')"),
                                         ("pg_trgm", "body gin_trgm_ops", "body ILIKE '%{}%'")):
                def search(word, times):
                    query = f"SELECT id FROM mail WHERE {condition.format(word)};\n"
                    return set(map(int, sql("SET enable_seqscan = off; SET jit = off;" + query * times).split()))

                seconds = spent(cpu, lambda: sql(f"CREATE INDEX words ON mail USING gin ({key})"))
                yield measure(name, cpu, seconds, int(sql("SELECT pg_relation_size('words')")), search)
                sql("DROP INDEX words")
        finally:
            run("pg_ctl", "stop", "-D", "data", "-m", "immediate")


@contextlib.contextmanager
def node(state):
    """MailCluster on ports that the system chooses, so that it can run beside the other benchmarks."""
    bindings = "Smtp__Bindings__0", "Pop3__Bindings__0", "Pop3__Bindings__1", "Imap__Bindings__0", "Http"
    settings = {f"MailCluster__{binding}__Endpoint": "127.0.0.1:0" for binding in bindings}
    process = subprocess.Popen(
        [imap.PROGRAM, "serve", "--config", f"{imap.HERE}/bench.json", "--seed-users", "1", "--ready-file",
         f"{state}/ready"], env={**os.environ, **settings, "MailCluster__Node__DataDirectory": f"{state}/data"},
        stdout=subprocess.DEVNULL)
    try:
        while not os.path.exists(f"{state}/ready"):
            if process.poll() is not None:
                raise SystemExit("MailCluster did not start")
            time.sleep(0.1)
        server = imap.Server(f"{imap.HERE}/load/targets/mailcluster.json")
        server.t["imap"] = int(json.load(open(f"{state}/ready"))["listeners"]["imap"][0].split(":")[1])
        server.m = imap.bench.Meter({"pids": [process.pid]})
        yield server
    finally:
        imap.stop(process)


def signatures(texts):
    with tempfile.TemporaryDirectory() as state, node(state) as server:
        client = imap.Client(server, 1)
        head = "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"
        for first in range(0, len(texts), 50):
            client.ask("APPEND INBOX" + "".join(literal(head + text) for text in texts[first:first + 50]))
        client.ask("SELECT INBOX")

        def search(word, times):
            for _ in range(times):
                answer = bytes(client.ask("SEARCH CHARSET UTF-8 BODY" + literal(word)))
            return set(map(int, answer.split(b"\r\n")[0].split()[2:]))

        def stored(query):
            with contextlib.closing(sqlite3.connect(f"file:{state}/data/mailcluster.db?mode=ro", uri=True)) as db:
                return db.execute(query).fetchone()[0]

        def index():
            """Searches make the signatures; those that come too fast to be written are made by the next."""
            for _ in range(20):
                search("xylophonist", 1)
                server.settle()
                if stored(f"SELECT count(*) FROM message_cache WHERE kind = {WORDS_KIND}") == len(texts):
                    return
            raise SystemExit("Some messages get no signature")

        # NOT reads every message and makes no signature. The first rounds let the runtime compile.
        for _ in range(5):
            reading = spent(server.m.cpu, lambda: client.ask("SEARCH NOT BODY xylophonist"))
            server.settle()
        print(f"MailCluster reads all messages in {reading * 1000:.0f} CPU-ms.")
        size = "SELECT sum(pgsize) FROM dbstat WHERE name LIKE '%message_cache%'"
        before, seconds = stored(size), spent(server.m.cpu, index)
        for _ in range(3):
            search("harpsichord", 30)
            server.settle()
        column = measure("signatures", server.m.cpu, seconds, stored(size) - before, search)
        client.leave()
        return column


def literal(text):
    return f" {{{len(text.encode())}+}}\r\n{text}"


def print_table(texts, columns):
    def row(title, cells):
        print(f"| {title} | {' | '.join(cells)} |")

    def cell(ms, found, wanted):
        faults = (len(wanted - found), "missed"), (len(found - wanted), "more")
        return imap.show(ms) + "".join(f", **{count} {what}**" for count, what in faults if count)

    print(f"{len(texts):,} messages, {sum(len(text.encode()) for text in texts) / 2**20:.1f} MiB. Searches in CPU-ms; "
          "in parentheses the messages that have the string, whatever its case.\n")
    row("", (column["name"] for column in columns))
    print("|---" * (1 + len(columns)) + "|")
    row("to index, CPU-s", (imap.show(column["index"]) for column in columns))
    row("size, MiB", (imap.show(column["octets"] / 2**20) for column in columns))
    for title, word in SEARCHES.items():
        wanted = {n for n, text in enumerate(texts, 1) if word.lower() in text.lower()}
        row(f"{title}: {word} ({len(wanted)})", (cell(*column[word], wanted) for column in columns))


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--messages", type=int, default=10000)
    texts = list(make_texts(p.parse_args().messages))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    print_table(texts, [
        signatures(texts), fts5(texts, "FTS5 unicode61", "tokenize=unicode61"),
        fts5(texts, "FTS5 trigram", "tokenize=trigram"),
        fts5(texts, "FTS5 trigram as a filter", "tokenize=trigram, detail=none", is_filter=True), *postgres(texts)])


if __name__ == "__main__":
    main()
