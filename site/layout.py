"""Decides which pages the site has, and takes their order from the manual's index."""
import logging
import os
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

log = logging.getLogger("mkdocs.layout")

INDEX = "README.md"
ROOT_PAGES = ("CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md")
# The pages of each folder appear under the page that lists them.
FOLDERS = {"commands.md": "commands", "routes.md": "routes", "decisions/README.md": "decisions"}
ENTRY = re.compile(r"- \[(?P<title>.+?)\]\((?:\.\./)?(?P<page>[^)]+)\)")
ROOT_LINK = re.compile(rf"\]\(\.\./(?P<page>(?:\.\./)?(?:{'|'.join(ROOT_PAGES)}))")

Entry = dict[str, object]


def on_files(files: Files, config: MkDocsConfig) -> Files:
    root = os.path.dirname(config.docs_dir)
    for name in ROOT_PAGES:
        files.append(File(name, root, config.site_dir, config.use_directory_urls))
    config.nav = read_navigation(Path(config.docs_dir))
    report_unlisted_pages(files, Path(config.docs_dir))
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    """In the site, the root's pages are in the same folder as the others."""
    if page.file.src_uri in ROOT_PAGES:
        return markdown.replace("](docs/", "](")
    return ROOT_LINK.sub(r"](\g<page>", markdown)


def read_navigation(docs: Path) -> list[Entry]:
    navigation: list[Entry] = [{"Contents": INDEX}]
    section: list[Entry] = []
    for line in (docs / INDEX).read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            section = []
            navigation.append({line.removeprefix("## "): section})
        elif entry := ENTRY.match(line):
            section.append(make_entry(docs, entry["title"], entry["page"]))
    return navigation


def make_entry(docs: Path, title: str, page: str) -> Entry:
    if page not in FOLDERS:
        return {title: page}
    names = sorted(file.relative_to(docs).as_posix() for file in (docs / FOLDERS[page]).glob("*.md"))
    others = [name for name in names if name != page]
    return {title: [{"Overview": page}, *others]}


def report_unlisted_pages(files: Files, docs: Path) -> None:
    listed = {entry["page"] for entry in ENTRY.finditer((docs / INDEX).read_text(encoding="utf-8"))}
    for file in files.documentation_pages():
        is_in_folder = os.path.dirname(file.src_uri) in FOLDERS.values()
        if file.src_uri != INDEX and file.src_uri not in listed and not is_in_folder:
            log.warning("docs/%s does not list %s.", INDEX, file.src_uri)
