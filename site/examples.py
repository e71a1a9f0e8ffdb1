"""Shows an example that a page links to at the end of that page, because the site contains no source files."""
import re
from pathlib import Path

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

EXAMPLE_LINK = re.compile(r"\]\(\.\./(?P<file>examples/[\w/-]+\.(?P<language>ts))\)")


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    link = EXAMPLE_LINK.search(markdown)
    if link is None:
        return markdown
    source = Path(config.docs_dir).parent.joinpath(link["file"]).read_text(encoding="utf-8")
    listing = f"## The example\n\nThis is `{link['file']}`.\n\n```{link['language']}\n{source}```\n"
    return f"{markdown.replace(link[0], '](#the-example)')}\n\n{listing}"
