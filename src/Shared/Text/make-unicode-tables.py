#!/usr/bin/env python3
"""Writes UnicodeTables.cs anew, from UnicodeData.txt and CompositionExclusions.txt in the folder that is given.

Debian's package unicode-data has them in /usr/share/unicode. UnicodeTables.cs says how the tables are written.
"""
import pathlib
import re
import sys

folder, target = pathlib.Path(sys.argv[1]), pathlib.Path(__file__).with_name("UnicodeTables.cs")


def lines(name):
    return (folder / name).read_text(encoding="utf-8").splitlines()


exclusions = lines("CompositionExclusions.txt")
version = re.search(r"-([0-9.]+)\.txt", exclusions[0]).group(1)
excluded = {int(line.split("#")[0], 16) for line in exclusions if line.split("#")[0].strip()}
classes, mappings = {}, {}
for fields in (line.split(";") for line in lines("UnicodeData.txt")):
    code = int(fields[0], 16)
    if fields[3] != "0":
        classes[code] = int(fields[3])
    if fields[5]:
        mappings[code] = (fields[5].startswith("<"), [int(text, 16) for text in re.sub("<.*> ", "", fields[5]).split()])


def composes(code):
    """Unicode Standard, D114: a canonical pair whose first is a starter, and that is not excluded."""
    is_compatible, mapping = mappings[code]
    return not is_compatible and len(mapping) == 2 and code not in excluded | set(classes) and mapping[0] not in classes


def sign(code):
    return "=" if composes(code) else "~" if mappings[code][0] else ":"


def ranges(codes, follows):
    """Neighbours that go on as the first of them began: [first, count]."""
    found = []
    for code in sorted(codes):
        if found and code == sum(found[-1]) and code & 0xFF and follows(found[-1][0], code):
            found[-1][1] += 1
        else:
            found.append([code, 1])
    return found


def goes_on(first, code):
    start, mapping = mappings[first][1], mappings[code][1]
    return sign(first) == sign(code) and mapping == start[:-1] + [start[-1] + code - first]


def written(code, count):
    return f"{code:X}" + (f"+{count - 1:X}" if count > 1 else "")


pages = {}
for first, count in ranges(mappings, goes_on):
    entry = written(first & 0xFF, count) + sign(first) + ".".join(f"{part:X}" for part in mappings[first][1])
    pages.setdefault(first >> 8, []).append(entry)
by_class = {}
for first, count in ranges(classes, lambda first, code: classes[first] == classes[code]):
    by_class.setdefault(classes[first], []).append(written(first, count))

text = target.read_text(encoding="utf-8") if target.exists() else ""
for name, rows in (("Decompositions", pages), ("CombiningClasses", by_class)):
    table = "".join(f"        {key:X} {' '.join(entries)}\n" for key, entries in sorted(rows.items()))
    text, count = re.subn(rf'({name} => """\n).*?( *"""u8;)', lambda found: found[1] + table + found[2], text, flags=re.S)
    assert count == 1, f"{target} has no {name}"
target.write_text(re.sub(r"Database [0-9.]+[0-9]", f"Database {version}", text), encoding="utf-8")
