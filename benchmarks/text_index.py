#!/usr/bin/env python3
"""Compares prototypes of a full-text index for a cluster, on the same terms of the same mail (decision 58).

  benchmarks/text_index.py [--messages 1024]

Run it as root, with PostgreSQL installed. It does not use the program; benchmarks/storage.py measures the real index.
CPU time is that of PostgreSQL and of the calls to SQLite. It does not include parsing the messages.
"""
import argparse
import contextlib
import email
import itertools
import sqlite3
import time
import zlib
from collections.abc import Iterable
from pathlib import Path
from typing import NamedTuple

import mailmix
import servers

Terms = list[int]

MIGRATIONS = Path(__file__).resolve().parent.parent / "src/Storage/Migrations/Postgres"
MESSAGES_PER_WRITE = 10
PARTS, TERMS_PER_PART = 128, 480


class Cost(NamedTuple):
    """The first three figures are per message. The last two are for one more message, after a checkpoint."""

    wal: float
    disk: float
    cpu_ms: float
    next_wal: int
    next_upload: int = 0


def terms_of(raw: bytes) -> Terms:
    """Approximates TextTerms.Of with a 24-bit hash of each trigram of the header and the text parts."""
    texts = [part.get_payload(decode=True) for part in email.message_from_bytes(raw).walk()
             if part.get_content_maintype() == "text"]
    text = b"\n".join([raw.partition(b"\r\n\r\n")[0], *(each for each in texts if isinstance(each, bytes))]).upper()
    return [zlib.crc32(trigram) >> 8 for trigram in {text[at:at + 3] for at in range(len(text) - 2)}]


def inserts(table: str, values: list[bytes], first: int = 0) -> str:
    rows = [f"(1, {key}, '\\x{value.hex()}')" for key, value in enumerate(values, first)]
    return "".join(f"INSERT INTO {table} VALUES {', '.join(rows[at:at + MESSAGES_PER_WRITE])};\n"
                   for at in range(0, len(rows), MESSAGES_PER_WRITE))


def fts5_file(documents: Iterable[str]) -> tuple[bytes, float]:
    """Returns the compressed file, and the CPU seconds that it took."""
    rows, began = list(enumerate(documents)), time.process_time()
    with contextlib.closing(sqlite3.connect(":memory:")) as database:
        database.executescript("PRAGMA page_size = 512; CREATE VIRTUAL TABLE t USING "
                               "fts5(terms, content = '', columnsize = 0, detail = none, tokenize = ascii)")
        database.executemany("INSERT INTO t (rowid, terms) VALUES (?, ?)", rows)
        database.execute("INSERT INTO t (t) VALUES ('optimize')")
        database.commit()
        return zlib.compress(database.serialize()), time.process_time() - began


def in_postgres(database: servers.Postgres, count: int, fill: str, one_more: str, seconds: float = 0) -> Cost:
    wal, disk, cpu = database.wal(), database.disk(), database.cpu()
    database.run(fill + "VACUUM;")
    wal, disk, cpu = database.wal() - wal, database.disk() - disk, database.cpu() - cpu
    database.run("CHECKPOINT")
    before = database.wal()
    database.run(one_more)
    return Cost(wal / count, disk / count, 1000 * (cpu + seconds) / count, database.wal() - before)


def gin(database: servers.Postgres, messages: list[Terms]) -> Cost:
    database.run("CREATE TABLE message_cache (kind int); CREATE TABLE body (id bigint PRIMARY KEY); "
                 f"INSERT INTO body SELECT generate_series(0, {len(messages)}); "
                 + (MIGRATIONS / "0018_text_index.sql").read_text())
    rows = [b"".join(term.to_bytes(3) for term in terms) for terms in messages]
    return in_postgres(
        database, len(rows), inserts("indexed_text", rows),
        inserts("indexed_text", rows[:1], len(rows)) + "SELECT gin_clean_pending_list('text_index');")


def file_per_mailbox(messages: list[Terms]) -> Cost:
    file, seconds = fts5_file(" ".join(f"{term:x}" for term in terms) for terms in messages)
    return Cost(0, len(file) / len(messages), 1000 * seconds / len(messages), 0, len(file))


def segments(database: servers.Postgres, messages: list[Terms]) -> Cost:
    database.run("".join(f"CREATE TABLE {table} (mailbox bigint, id bigint, data bytea, PRIMARY KEY (mailbox, id)); "
                         f"ALTER TABLE {table} ALTER data SET STORAGE {storage}; "
                         for table, storage in (("pending", "PLAIN"), ("part", "EXTERNAL"))))
    folded = [sorted({term % (PARTS * TERMS_PER_PART) for term in terms}) for terms in messages]
    pending = [b"".join(b"\xff" * ((b - a) // 255) + bytes([(b - a) % 255]) for a, b in zip([0, *terms], terms))[:7680]
               for terms in folded]
    documents = [[""] * len(messages) for _ in range(PARTS)]
    for slot, terms in enumerate(folded):
        for part, some in itertools.groupby(terms, lambda term: term // TERMS_PER_PART):
            documents[part][slot] = " ".join(f"{term % TERMS_PER_PART:x}" for term in some)
    files = [fts5_file(each) for each in documents]
    fill = inserts("pending", pending) + inserts("part", [file for file, _ in files]) + "DELETE FROM pending;"
    return in_postgres(database, len(messages), fill, inserts("pending", pending[:1]), sum(cpu for _, cpu in files))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=1024, help="messages in the mailbox")
    messages = [terms_of(raw) for raw in mailmix.Generator(1).generate(parser.parse_args().messages)]
    with servers.postgres() as database:
        costs = {"GIN": gin(database, messages), "an FTS5 file per mailbox, as an object": file_per_mailbox(messages),
                 "FTS5 segments in PostgreSQL": segments(database, messages)}
    print(f"{len(messages):,} messages with {sum(map(len, messages)) // len(messages):,} terms on average\n")
    print("| design | WAL, KB | disk, KB | CPU, ms | one more message: WAL, KB | upload, KB |\n" + "|---" * 6 + "|")
    for name, cost in costs.items():
        print(f"| {name} | {cost.wal / 1000:.1f} | {cost.disk / 1000:.1f} | {cost.cpu_ms:.2f} "
              f"| {cost.next_wal / 1000:,.1f} | {cost.next_upload / 1000:,.0f} |")


if __name__ == "__main__":
    main()
