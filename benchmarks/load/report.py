#!/usr/bin/env python3
"""report.py RESULTS.jsonl DOCUMENT   writes the comparison between the markers of DOCUMENT.

A figure is the median of the runs that were not disturbed (see "noisy" in bench.py), or of all when all were.
"""
import json, statistics, sys
import tables

PEER, OURS = "postfix-dovecot", "mailcluster"
NAMES = {PEER: "Postfix + Dovecot", OURS: "MailCluster"}
CPU, RATE = "cpu_s_per_1000", "delivered_per_s"

# title, how to pick the runs, what to show, unit, bigger is better
ROWS = [
    ("Deliver a 1 KiB message, 20 SMTP clients", dict(case="smtp", size=1024), CPU, "CPU ms", False),
    ("Deliver a 1 KiB message, first 1,000 after a start", dict(case="smtp", size=1024, first=1), CPU, "CPU ms", False),
    ("Deliver a 16 KiB message, 20 SMTP clients", dict(case="smtp", size=16384), CPU, "CPU ms", False),
    ("Deliver a 1 MiB message, 10 SMTP clients", dict(case="smtp", size=1048576), CPU, "CPU ms", False),
    ("Connect, STARTTLS and deliver a 16 KiB message", dict(case="smtp-starttls"), CPU, "CPU ms", False),
    ("Retrieve 50 messages (512 KiB) by POP3, 8 clients", dict(case="pop3-retr-all"), CPU, "CPU ms", False),
    ("Retrieve 50 messages, first 600 sessions after a start", dict(case="pop3-retr-all", first=1), CPU, "CPU ms", False),
    ("POP3 login, STAT and QUIT", dict(case="pop3-login-stat"), CPU, "CPU ms", False),
    ("POP3 login, STAT and QUIT with TLS", dict(case="pop3s-login-stat"), CPU, "CPU ms", False),
    ("Throughput of 1 KiB messages", dict(case="smtp", size=1024), RATE, "messages/s", True),
    ("Throughput of 16 KiB messages", dict(case="smtp", size=16384), RATE, "messages/s", True),
    ("Throughput of POP3 sessions that retrieve 50 messages", dict(case="pop3-retr-all"), "sessions_per_s", "sessions/s", True),
    ("Idle SMTP connection", dict(case="idle", proto="smtp", depth="connect", tls=0), "pss_per_conn_kib", "KiB", False),
    ("Idle POP3 connection, before login", dict(case="idle", proto="pop3", depth="connect", tls=0), "pss_per_conn_kib", "KiB", False),
    ("Idle POP3 connection, logged in", dict(case="idle", proto="pop3", depth="auth", tls=0), "pss_per_conn_kib", "KiB", False),
    ("Idle POP3 connection with TLS, before login", dict(case="idle", proto="pop3", depth="connect", tls=1), "pss_per_conn_kib", "KiB", False),
]


def median(records, target, pick, key):
    found = [r for r in records if r["target"] == target and key in r and r.get("first") == pick.get("first") and all(r.get(k) == v for k, v in pick.items())]
    calm = [r for r in found if not r.get("noisy")] or found
    return (statistics.median(r[key] for r in calm), len(calm)) if calm else (None, 0)


def show(x):
    return "" if x is None else f"{x:,.0f}" if abs(x) >= 100 else f"{x:.3g}"


def times(x):
    return "" if x is None else f"{x:.1f}×"


def main():
    records = [json.loads(line) for name in sys.argv[1:-1] for line in open(name)]
    out = ["| Work | Unit | Postfix + Dovecot | MailCluster | Ratio |", "|---|---|---|---|---|"]
    for title, pick, key, unit, bigger in ROWS:
        peer, n = median(records, PEER, pick, key)
        ours, m = median(records, OURS, pick, key)
        if ours is None:
            continue
        ratio = None if not peer or ours <= 0 else ours / peer if bigger else peer / ours
        out.append(f"| {title} | {unit} | {show(peer)} | {show(ours)} | {times(ratio)} |")
    held = {}
    for r in records:
        if r["case"] == "idle" and r["target"] == OURS and r["asked"] >= 10000:
            tls = " with TLS" if r["tls"] else ""
            title = f"Idle {r['proto'].upper()} connections{tls} kept open, of {r['asked']:,}"
            held.setdefault(title, []).append(r["still_held"])
    out += [f"| {title} | connections |  | {min(counts):,} |  |" for title, counts in held.items()]
    out += ["", tables.caption(max(r["at"] for r in records)[:10]),
            *tables.tls_lines((NAMES[r["target"]], r["negotiated"]) for r in records if r.get("negotiated"))]
    for target, name in NAMES.items():
        if any(r.get("failed") or r.get("failed_procs") or r.get("missing") for r in records if r["target"] == target):
            out.append(f"**Some messages or sessions failed with {name}.**")
    tables.write(sys.argv[-1], "compare.sh", out)
    print(f"\nOther work on the machine disturbed {sum(r.get('noisy', 0) for r in records)} of {len(records)} runs.")


main()
