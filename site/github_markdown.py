"""Adapts the pages, which are written in GitHub's Markdown, to the places where Python-Markdown differs."""
import re
from collections.abc import Iterator

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import Files
from mkdocs.structure.pages import Page

LIST_MARKER = re.compile(r"(?:[-*]|\d+\.) ")
CODE_SPAN = re.compile(r"`[^`]+`")
LEVEL = "    "


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    lines = indent_lists(markdown.splitlines())
    return "\n".join(unescape_table_code(line) for line in lines)


def indent_lists(lines: list[str]) -> Iterator[str]:
    """GitHub aligns the content of a list item with its text. Python-Markdown needs four spaces for each level."""
    columns: list[int] = []  # where the text of each open item begins
    is_in_code = False
    is_in_paragraph = False
    follows_item = False
    for line in lines:
        text = line.lstrip(" ")
        if not text:
            is_in_paragraph = False
            follows_item = False
            yield line
            continue
        indentation = len(line) - len(text)
        while columns and indentation < columns[-1] and not is_in_code:
            columns.pop()
            is_in_paragraph = False
        marker = None if is_in_code else find_marker(text, is_in_paragraph)
        # After a paragraph or a block of code, Python-Markdown recognizes an item only after an empty line.
        if marker and not follows_item:
            yield ""
        item_column = columns[-1] if columns else 0
        yield LEVEL * len(columns) + line[item_column:]
        is_in_paragraph = True
        if marker:
            columns.append(indentation + marker.end())
            follows_item = True
        elif text.startswith("```"):
            is_in_code = not is_in_code
            follows_item = False


def find_marker(text: str, is_in_paragraph: bool) -> re.Match[str] | None:
    """A wrapped line can begin with "3404. ". Only the number 1 starts a list inside a paragraph (CommonMark 5.2)."""
    marker = LIST_MARKER.match(text)
    if marker and is_in_paragraph and marker[0] not in ("- ", "* ", "1. "):
        return None
    return marker


def unescape_table_code(line: str) -> str:
    """In a table, GitHub needs a backslash before a bar even in a code span. Python-Markdown would show it."""
    if not line.lstrip().startswith("|"):
        return line
    return CODE_SPAN.sub(lambda span: span[0].replace("\\|", "|"), line)
