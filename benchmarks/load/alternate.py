#!/usr/bin/env python3
"""alternate.py OTHER [--runs N]   this tree and another one of the same program, in turns, on one core each.

Prints CPU seconds per 1000 messages or sessions for both and their ratio (medians): what a change costs, on a machine whose absolute
figures come and go. Both trees have to be built (dotnet build MailCluster.sln -c Release).
"""
import argparse, os, statistics, time
from node import Node, build_driver, mload

HERE = os.path.dirname(os.path.abspath(__file__))
USERS = 200
# name: units of work, and how mload does them. POP3 comes first, while each mailbox has the 50 messages that it reads.
WORK = {
    "POP3 session, 50 messages read": (600, ("pop3", "-p", 14110, "-c", 8, "-n", 600, "--retr", "all")),
    "POP3 session, STAT": (3000, ("pop3", "-p", 14110, "-c", 8, "-n", 3000, "--retr", "none")),
    "SMTP 1 KiB": (50000, ("smtp", "-p", 14525, "-c", 20, "-n", 20, "-m", 2500, "-s", 1024)),
    "SMTP 16 KiB": (10000, ("smtp", "-p", 14525, "-c", 20, "-n", 20, "-m", 500, "-s", 16384)),
    "SMTP 1 KiB, one per session": (12000, ("smtp", "-p", 14525, "-c", 20, "-n", 12000, "-m", 1, "-s", 1024)),
}


def fill():
    mload("smtp", "-p", 14525, "-U", USERS, "-c", 20, "-n", 200, "-m", 50, "-s", 10240)
    time.sleep(1)


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("other")
    options.add_argument("--runs", type=int, default=5)
    given = options.parse_args()
    build_driver()
    trees = {"this": os.path.join(HERE, "../.."), "other": given.other}
    found = {name: {tree: [] for tree in trees} for name in WORK}
    for run in range(given.runs):
        for tree in list(trees)[:: 1 if run % 2 else -1]:
            with Node(trees[tree]) as node:
                fill()
                for name, (units, work) in WORK.items():
                    for _ in range(4 if work[0] == "pop3" else 2):  # all but the last pay for the compiler
                        time.sleep(0.5)
                        before = node.cpu()
                        mload(work[0], "-U", USERS, *work[1:])
                        cost = (node.cpu() - before) / units * 1000
                    found[name][tree].append(cost)
                    print(f"run {run + 1} {tree:5} {name:31} {cost:.4f}", flush=True)
    print("| work | other | this | ratio |\n|---|---|---|---|")
    for name, by_tree in found.items():
        this, other = (statistics.median(by_tree[tree]) for tree in ("this", "other"))
        print(f"| {name} | {other:.3f} | {this:.3f} | {this / other:.2f} |")


main()
