#!/usr/bin/env python3
"""What SEARCH for words costs on each store, and what the index of texts costs (decision 40).

  benchmarks/search.py [--messages 10000] [--only SQLite|PostgreSQL]

As root, with the program built and PostgreSQL installed. A message is 0.5 to 4 KiB of sentences in one of six
languages, drawn from the translations of the installed programs. One node is asked by IMAP, and every answer is
compared with the texts. Processor time is that of the node and its database together.
"""
import argparse, contextlib, gettext, glob, json, os, random, shutil, signal, socket, sqlite3, statistics, subprocess
import sys, tempfile, time

import imap

LANGUAGES = {"en": 5, "de": 1, "fr": 1, "ru": 1, "ja": 1, "zh_CN": 1}  # and their shares of the messages
# Each is added to one message in 500.
RARE = ["The harpsichord is tuned.", "Ihre Heizkostenabrechnung liegt bei.", "Une crème brûlée, merci.",
        "明日は東京都庁で会議です。"]
SEARCHES = {"no message has it": "xylophonist", "rare word": "harpsichord", "frequent word": "password",
            "part of a word": "kostenabrech", "accents, other case": "BRÛLÉE", "accents left out": "brulee",
            "CJK, four characters": "東京都庁", "CJK, two": "都庁"}
INDEX_SECONDS_MOST = 600
SEARCHER, OTHER = 2, 3  # users; the first has the mail of imap.py
POSTGRES_INDEXED = ("SELECT (SELECT count(*) FROM indexed_text) "
                    "+ (SELECT coalesce(sum(length(slots)), 0) / 8 FROM text_segment)")
POSTGRES_INDEX_SIZE = ("SELECT sum(pg_total_relation_size(name::regclass)) "
                       "FROM unnest(ARRAY['indexed_text', 'text_segment', 'text_part']) AS name")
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


def cpu_ms(cpu, work):
    """Of one call, out of as many as the kernel's count needs."""
    times = 1
    while (seconds := spent(cpu, lambda: [work() for _ in range(times)])) < CPU_SECONDS_LEAST:
        times = int(times * min(10, 1.3 * CPU_SECONDS_LEAST / max(seconds, 0.01))) + 1
    return seconds / times * 1000


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return listener.getsockname()[1]


@contextlib.contextmanager
def sqlite(state):
    """A store: its settings, its processes, a way to ask it for a number, and the query for the index's size."""
    def ask(query):
        with contextlib.closing(sqlite3.connect(f"file:{state}/data/mailcluster.db?mode=ro", uri=True)) as db:
            return db.execute(query).fetchone()[0]

    yield {}, [], ask, "SELECT sum(pgsize) FROM dbstat WHERE name LIKE '%indexed_text%' OR name LIKE 'text_index%'"


@contextlib.contextmanager
def postgres(_):
    programs = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
    with tempfile.TemporaryDirectory() as state:
        def run(program, *arguments):
            return subprocess.run([f"{programs}/{program}", *arguments], user="postgres", cwd=state, check=True,
                                  encoding="utf-8", stdout=subprocess.PIPE).stdout

        def sql(query):
            return run("psql", "-XAtq", "-h", state, "-p", str(port), "-c", query)

        port, password = free_port(), os.urandom(16).hex()
        shutil.chown(state, "postgres")
        run("initdb", "-D", "data", "--locale=C.UTF-8", "--no-sync", "--auth-local=peer", "--auth-host=scram-sha-256")
        run("pg_ctl", "start", "-D", "data", "-l", "log", "-o", f"-k {state} -h 127.0.0.1 -p {port}")
        try:
            sql(f"ALTER USER postgres PASSWORD '{password}'")
            connection = f"Host=127.0.0.1;Port={port};Database=postgres;Username=postgres;Password={password}"
            yield ({"Store__Kind": "PostgreSql", "Store__ConnectionString": connection,
                    "Cluster__Endpoint": f"127.0.0.1:{free_port()}"},
                   [int(open(f"{state}/data/postmaster.pid").readline())], lambda query: int(sql(query)),
                   POSTGRES_INDEX_SIZE)
        finally:
            run("pg_ctl", "stop", "-D", "data", "-m", "immediate")


@contextlib.contextmanager
def node(state, settings, pids):
    """MailCluster on ports that the system chooses, so that it can run beside the other benchmarks."""
    bindings = "Smtp__Bindings__0", "Pop3__Bindings__0", "Pop3__Bindings__1", "Imap__Bindings__0", "Http"
    settings = {**settings, **{f"{binding}__Endpoint": "127.0.0.1:0" for binding in bindings},
                "Node__DataDirectory": f"{state}/data"}
    process = subprocess.Popen(
        [imap.PROGRAM, "serve", "--config", f"{imap.HERE}/bench.json", "--seed-users", str(OTHER), "--ready-file",
         f"{state}/ready"], env={**os.environ, **{f"MailCluster__{key}": value for key, value in settings.items()}},
        stdout=subprocess.DEVNULL)
    try:
        while not os.path.exists(f"{state}/ready"):
            if process.poll() is not None:
                raise SystemExit("MailCluster did not start")
            time.sleep(0.1)
        server = imap.Server(f"{imap.HERE}/load/targets/mailcluster.json")
        server.t["imap"] = int(json.load(open(f"{state}/ready"))["listeners"]["imap"][0].split(":")[1])
        server.m = imap.bench.Meter({"pids": [process.pid, *pids]})
        yield server
    finally:
        imap.stop(process)


def literal(text):
    return f" {{{len(text.encode())}+}}\r\n{text}"


def search(client, word):
    answer = bytes(client.ask("SEARCH CHARSET UTF-8 BODY" + literal(word)))
    return set(map(int, answer.split(b"\r\n")[0].split()[2:]))


def until_indexed(ask, size, number, meanwhile):
    end = time.monotonic() + INDEX_SECONDS_MOST
    while ask(POSTGRES_INDEXED if size == POSTGRES_INDEX_SIZE else "SELECT count(*) FROM indexed_text") < number:
        if time.monotonic() > end:
            raise SystemExit("Some messages are not indexed")
        meanwhile()


def append_ms(client):
    """How long each of a second's messages waits for its commit."""
    waits = []
    for _ in range(20):
        time.sleep(0.05)
        began = time.monotonic()
        client.ask("APPEND INBOX" + literal("Subject: x\r\n\r\nhello\r\n"))
        waits.append((time.monotonic() - began) * 1000)
    return waits


def measure_texts(server, ask, size, texts):
    cpu, client = server.m.cpu, imap.Client(server, SEARCHER)
    head = "Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n"
    for first in range(0, len(texts), 50):
        client.ask("APPEND INBOX" + "".join(literal(head + text) for text in texts[first:first + 50]))
    client.ask("SELECT INBOX")

    # NOT reads every message and has none indexed. The first rounds let the runtime compile.
    for _ in range(3):
        server.settle()
        reading = spent(cpu, lambda: client.ask("SEARCH NOT BODY xylophonist"))
    yield "reading every message, CPU-ms", reading * 1000

    before, began = cpu(), time.monotonic()
    search(client, "xylophonist")
    yield "the first search, ms until its answer", (time.monotonic() - began) * 1000
    until_indexed(ask, size, len(texts), lambda: time.sleep(1))
    yield "the same, s until all is indexed", time.monotonic() - began
    server.settle()
    yield "the same with the indexing, CPU-s", cpu() - before
    yield "size of the index, MiB", ask(size) / 2**20

    for _ in range(600):
        search(client, "harpsichord")
    server.settle()
    for title, word in SEARCHES.items():
        wanted = {n for n, text in enumerate(texts, 1) if word.lower() in text.lower()}
        if search(client, word) != wanted:
            raise SystemExit(f"{word}: the answer is wrong")
        yield f"{title}: {word} ({len(wanted)})", cpu_ms(cpu, lambda: search(client, word))
    client.leave()


def measure_letters(server, ask, size, number):
    """The mail and the searches of imap.py, and what another user notices while that mail is indexed."""
    imap.fill(server, 1, number, 3072)
    other, waits = imap.Client(server, OTHER), []
    idle = [wait for _ in range(5) for wait in append_ms(other)]
    imap.search(server, number)
    until_indexed(ask, size, 2 * number, lambda: waits.extend(append_ms(other)))
    other.leave()
    for title, some in ("on an idle node", idle), ("during the indexing", waits or idle):
        yield f"another user's APPEND {title}, median ms", statistics.median(some)
        yield f"the longest {title}, ms", max(some)
    for _ in range(300):
        imap.search(server, number)
    server.settle()
    yield "login, SELECT, two UID SEARCH TEXT of imap.py", cpu_ms(server.m.cpu, lambda: imap.search(server, number))


def measure(store, texts):
    with (tempfile.TemporaryDirectory() as state, store(state) as (settings, pids, ask, size),
          node(state, settings, pids) as server):
        return {**dict(measure_texts(server, ask, size, texts)),
                **dict(measure_letters(server, ask, size, len(texts)))}


def main():
    stores = {"SQLite": sqlite, "PostgreSQL": postgres}
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--messages", type=int, default=10000)
    p.add_argument("--only", choices=stores)
    o = p.parse_args()
    texts = list(make_texts(o.messages))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the servers are stopped
    columns = {name: measure(stores[name], texts) for name in ([o.only] if o.only else stores)}
    print(f"{len(texts):,} messages, {sum(len(text.encode()) for text in texts) / 2**20:.1f} MiB. Searches in CPU-ms; "
          "in parentheses the messages that have the string, whatever its case.\n")
    print(f"| | {' | '.join(columns)} |\n" + "|---" * (1 + len(columns)) + "|")
    for title in next(iter(columns.values())):
        print(f"| {title} | {' | '.join(imap.show(column[title]) for column in columns.values())} |")


if __name__ == "__main__":
    main()
