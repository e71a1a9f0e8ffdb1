#!/usr/bin/env python3
"""start.py [OTHER] [--runs N]   seconds from the start of a lone node until it serves, on a store that is there.

With OTHER, a built tree of another version, both are started in turns. They may use all cores.
"""
import argparse, os, statistics, subprocess, tempfile, time

TREE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")


def start(tree, directory):
    """Seconds until it is ready, and MiB of process memory then."""
    ready, began = directory + ".ready", time.time()
    node = subprocess.Popen(
        [os.path.join(tree, "src/Frontend/bin/Release/net10.0/mailcluster"), "serve", "--data", directory,
         "--config", os.path.join(tree, "benchmarks/bench.json"), "--ready-file", ready], stdout=subprocess.DEVNULL)
    try:
        while not os.path.exists(ready):
            if node.poll() is not None or time.time() > began + 60:
                raise SystemExit(f"the node of {tree} did not start")
            time.sleep(0.005)
        took = time.time() - began
        with open(f"/proc/{node.pid}/smaps_rollup") as memory:
            return took, next(int(line.split()[1]) for line in memory if line.startswith("Pss:")) / 1024
    finally:
        node.terminate()
        node.wait(60)


def main():
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    options.add_argument("other", nargs="?")
    options.add_argument("--runs", type=int, default=9)
    given = options.parse_args()
    trees = {"this": TREE, **({"other": given.other} if given.other else {})}
    with tempfile.TemporaryDirectory(dir="/var/tmp") as state:
        runs = [{name: start(tree, os.path.join(state, name)) for name, tree in trees.items()}
                for _ in range(given.runs + 1)][1:]  # the first makes the store
    for name in trees:
        seconds, memory = zip(*(run[name] for run in runs))
        print(f"{name}: {statistics.median(seconds):.2f} s ({min(seconds):.2f} to {max(seconds):.2f}), "
              f"{statistics.median(memory):.0f} MiB")


main()
