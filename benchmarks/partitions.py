#!/usr/bin/env python3
"""Measures what PostgreSQL's table "message" would gain and lose if it were partitioned by mailbox.

  benchmarks/partitions.py [--messages 2000000] [--partitions 16]

Run it as root, with PostgreSQL installed. It takes about two minutes. Both tables have the columns and indexes that the
migrations create. The figures are the server's CPU time, with the generic plans that the commit path uses.
"""
import argparse
import statistics
from pathlib import Path

import servers

MAILBOXES, ROUNDS, CALLS = 2000, 3, 5000
INSERT = ("INSERT INTO {table} (mailbox, number, body, modseq, internal_date, uid, octets, wire_octets, folder) "
          "SELECT i % {mailboxes} + 1, i + {after}, i + {after}, 1, 0, i + {after}, 1000, 1000, 1")
WORK = {
    "insert a message": INSERT,
    "find a message": "PERFORM body FROM {table} WHERE mailbox = i % {mailboxes} + 1 AND number = i",
    "find the copies of a body": "PERFORM mailbox FROM {table} WHERE body = i",
    "remove a message": "UPDATE {table} SET mailbox = -mailbox, removed = 1 "
                        "WHERE mailbox = i % {mailboxes} + 1 AND number = i",
}
TABLES = "plain", "partitioned"


def cpu_ms(database: servers.Postgres, script: str) -> float:
    before = database.cpu()
    database.run(script)
    return 1000 * (database.cpu() - before)


def create(database: servers.Postgres, messages: int, partitions: int) -> None:
    migrations = sorted(Path(__file__).resolve().parents[1].glob("src/Storage/Migrations/Postgres/*.sql"))
    database.run("ALTER SYSTEM SET autovacuum = off; SELECT pg_reload_conf(); BEGIN;"
                 + "".join(file.read_text() for file in migrations) + "COMMIT;"
                 "CREATE TABLE plain (LIKE message INCLUDING ALL);"
                 "CREATE TABLE partitioned (LIKE message INCLUDING ALL) PARTITION BY HASH (mailbox);"
                 + "".join(f"CREATE TABLE part_{n} PARTITION OF partitioned "
                           f"FOR VALUES WITH (MODULUS {partitions}, REMAINDER {n});" for n in range(partitions)))
    for table in TABLES:
        database.run(INSERT.format(table=table, mailboxes=MAILBOXES, after=0)
                     + f" FROM generate_series(1, {messages}) i; VACUUM ANALYZE {table}; CHECKPOINT")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--messages", type=int, default=2_000_000)
    parser.add_argument("--partitions", type=int, default=16)
    options = parser.parse_args()
    with servers.postgres() as database:
        create(database, options.messages, options.partitions)
        print(f"| CPU time | one table | {options.partitions} partitions |\n|---|---|---|")
        for name, statement in WORK.items():
            costs: dict[str, list[float]] = {table: [] for table in TABLES}
            for first in range(1, ROUNDS * CALLS, CALLS):
                for table in TABLES:
                    step = statement.format(table=table, mailboxes=MAILBOXES, after=options.messages)
                    costs[table].append(1000 / CALLS * cpu_ms(
                        database, "SET plan_cache_mode = force_generic_plan; "
                        f"DO $$ BEGIN FOR i IN {first} .. {first + CALLS - 1} LOOP {step}; END LOOP; END $$"))
            print(f"| {name} |", *(f"{statistics.median(costs[table]):.0f} µs |" for table in TABLES))
        for table in TABLES:
            database.run(f"DELETE FROM {table} WHERE number % 101 = 0")
        print("| VACUUM after 1 % is deleted |",
              *(f"{cpu_ms(database, f'VACUUM (PARALLEL 0) {table}'):.0f} ms |" for table in TABLES))


if __name__ == "__main__":
    main()
