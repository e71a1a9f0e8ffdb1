"""Prints the line coverage of each project, and writes the lines that were never reached to a file.

    uncovered.py COBERTURA_FILE LIST_FILE
"""
import collections
import itertools
import os
import sys
from xml.etree import ElementTree


def read(report: str) -> dict[str, dict[int, bool]]:
    """Returns whether each line of each file was reached. Several generated classes can share a line."""
    files: dict[str, dict[int, bool]] = collections.defaultdict(dict)
    for element in ElementTree.parse(report).iter("class"):
        lines = files[os.path.relpath(element.attrib["filename"])]
        for line in element.iter("line"):
            number = int(line.attrib["number"])
            lines[number] = lines.get(number, False) or line.attrib["hits"] != "0"
    return {name: lines for name, lines in sorted(files.items()) if name.startswith("src/")}


def missed(lines: dict[int, bool]) -> str:
    runs = [list(run) for reached, run in itertools.groupby(sorted(lines), lines.get) if not reached]
    return " ".join(f"{run[0]}-{run[-1]}" if len(run) > 1 else str(run[0]) for run in runs)


def main(report: str, listing: str) -> None:
    files = read(report)
    if not files:
        sys.exit("No coverage was recorded. dotnet-coverage needs Linux on x64, and libxml2.")
    with open(listing, "w", encoding="utf-8") as output:
        output.writelines(f"{name}: {missed(lines)}\n" for name, lines in files.items() if not all(lines.values()))
    print(f"== lines reached; {listing} has the others")
    for project, names in itertools.groupby(files, lambda name: name.split("/")[1]):
        reached = [hit for name in names for hit in files[name].values()]
        print(f"{sum(reached) / len(reached):7.1%} of {len(reached):6} in src/{project}")


if __name__ == "__main__":
    main(*sys.argv[1:])
