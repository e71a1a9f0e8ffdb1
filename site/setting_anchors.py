"""Lets the search lead to the row of a setting. The page of all settings is too long to rank for any one of them."""
import json
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

PAGE = "configuration.html"
# Only names of several words are listed, because one such as "Enabled" would match too many questions.
KEY = r"(?P<key>[\w.\[\]]+\.(?P<name>\w*[a-z][A-Z]\w*))"
FIRST_CELL = re.compile(rf"<td><code>{KEY}</code>")
ROW = re.compile(rf"^\| `{KEY}` \|", re.MULTILINE)


def on_page_content(html: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    if page.url != PAGE:
        return html
    return FIRST_CELL.sub(lambda cell: f'<td><code id="{anchor_of(cell["key"])}">{cell["key"]}</code>', html)


def on_post_build(config: MkDocsConfig) -> None:
    source = Path(config.docs_dir, "configuration.md")
    if not source.exists():
        return
    file = Path(config.site_dir, "search", "search_index.json")
    index = json.loads(file.read_text(encoding="utf-8"))
    for row in ROW.finditer(source.read_text(encoding="utf-8")):
        index["docs"].append({"location": f"{PAGE}#{anchor_of(row['key'])}", "title": row["name"], "text": row["key"]})
    file.write_text(json.dumps(index, separators=(",", ":")), encoding="utf-8")


def anchor_of(key: str) -> str:
    return key.replace("[]", "")
