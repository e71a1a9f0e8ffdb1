"""Adjusts the index of the search, so that the page about a subject ranks above those that merely name it."""
import json
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig

# These pages describe the past, or repeat the titles of other pages.
LEFT_OUT = ("index.html", "CHANGELOG.html", "decisions/")
# These pages are found as a whole. Their many short headings would outweigh those of all other pages.
REFERENCES = ("commands/", "routes/")
# How many times a page's title, and its description in the manual's index, are counted.
SUBJECT_WEIGHT = 10
DESCRIPTION = re.compile(r"^- \[.+?\]\((?:\.\./)?(?P<page>[^)]+)\.md\): (?P<text>.+)", re.MULTILINE)
DOT_IN_NAME = re.compile(r"\.(?=[A-Za-z])")

Entry = dict[str, str]


def on_post_build(config: MkDocsConfig) -> None:
    file = Path(config.site_dir, "search", "search_index.json")
    index = json.loads(file.read_text(encoding="utf-8"))
    descriptions = read_descriptions(Path(config.docs_dir, "README.md"))
    pages: dict[str, list[Entry]] = {}
    for entry in index["docs"]:
        pages.setdefault(entry["location"].partition("#")[0], []).append(entry)
    index["docs"] = []
    for name, (page, *sections) in pages.items():
        if not name.startswith(LEFT_OUT):
            index["docs"].append(weigh(page, descriptions.get(name)))
            index["docs"].extend(sections[:1] if name.startswith(REFERENCES) else sections)
    file.write_text(json.dumps(index, separators=(",", ":")), encoding="utf-8")


def read_descriptions(manual_index: Path) -> dict[str, str]:
    entries = DESCRIPTION.finditer(manual_index.read_text(encoding="utf-8"))
    return {f"{entry['page']}.html": entry["text"] for entry in entries}


def weigh(page: Entry, description: str | None) -> Entry:
    """
    Material 8 counts a title a thousand times as much as text, so one word in any heading would decide the order.
    The whole page therefore goes into its title field. Material displays the page's first section instead of it.
    """
    if page["location"].startswith("routes/"):
        # These pages repeat the words of every subject, so their text keeps its low weight.
        return {**page, "title": "API routes"}
    subject = f"{page['title']} {description} " * SUBJECT_WEIGHT if description else ""
    words = DOT_IN_NAME.sub(" ", subject + page["text"])
    return {"location": page["location"], "title": words, "text": ""}
