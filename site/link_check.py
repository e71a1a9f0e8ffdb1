"""Checks the built site for what MkDocs does not check: anchors, and anything that is loaded from elsewhere."""
import logging
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import unquote, urlsplit

from mkdocs.config.defaults import MkDocsConfig

log = logging.getLogger("mkdocs.link_check")


class PageLinks(HTMLParser):
    """Collects the anchors of a page, the targets of its links, and the addresses that a browser loads with it."""

    def __init__(self, file: Path) -> None:
        super().__init__()
        self.anchors: set[str] = set()
        self.links: set[str] = set()
        self.loads: set[str] = set()
        self.feed(file.read_text(encoding="utf-8"))

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        if ("rel", "canonical") in attrs:
            return  # "mkdocs serve" adds this link, which a browser does not load.
        for name, value in attrs:
            if value is None:
                continue
            if name == "id":
                self.anchors.add(value)
            elif name == "href" and tag == "a":
                self.links.add(value)
            elif name in ("href", "src"):
                self.loads.add(value)


def on_post_build(config: MkDocsConfig) -> None:
    site = Path(config.site_dir).resolve()
    # The links of 404.html begin at the server's root, because it is shown for any path.
    pages = {file: PageLinks(file) for file in site.rglob("*.html") if file.name != "404.html"}
    for file, page in pages.items():
        name = file.relative_to(site)
        for address in sorted(page.loads):
            if is_external(address):
                log.warning("%s loads %s from another site.", name, address)
        for address in sorted(page.links):
            if "#" in address and not is_external(address) and not finds_anchor(pages, file, address):
                log.warning("%s links to the missing anchor %s.", name, address)


def is_external(address: str) -> bool:
    return urlsplit(address).netloc != ""


def finds_anchor(pages: dict[Path, PageLinks], file: Path, address: str) -> bool:
    link = urlsplit(address)
    target = (file.parent / unquote(link.path)).resolve() if link.path else file
    if not link.fragment:
        return True
    return target in pages and unquote(link.fragment) in pages[target].anchors
