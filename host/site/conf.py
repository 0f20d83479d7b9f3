"""Sphinx configuration for the manual. The pages are plain Markdown, so the navigation is derived from README.md."""

import re
from typing import Any

project = "ipvland"
root_doc = "README"
extensions = ["myst_parser"]
myst_heading_anchors = 6
highlight_language = "text"
smartquotes = False  # would turn the '--' of an option into a dash

html_theme = "sphinx_rtd_theme"  # Debian 12's Furo has a broken script and stylesheet
html_title = "ipvland manual"
html_static_path = ["site.css"]
html_css_files = ["site.css"]
html_show_copyright = False
html_show_sourcelink = False
html_use_index = False


def group_pages(index: str) -> dict[str, list[str]]:
    """Groups the pages by the section that first links to them. Links in running text form a group without a title."""
    groups: dict[str, list[str]] = {"": []}
    section = ""
    for line in index.splitlines():
        if line.startswith("##"):
            section = line.lstrip("# ")
        title = section if re.match(r"\||- |\d+\. ", line) else ""
        for page in re.findall(r"\]\(([\w-]+)\.md[#)]", line):
            if not any(page in pages for pages in groups.values()):
                groups.setdefault(title, []).append(page)
    return groups


def add_navigation(_app: Any, page: str, source: list[str]) -> None:
    if page == root_doc:
        for title, pages in group_pages(source[0]).items():
            caption = [f":caption: {title}"] if title else []
            source[0] += "\n".join(["", "```{toctree}", ":hidden:", *caption, "", *pages, "```", ""])


def setup(app: Any) -> None:
    from pygments.lexers.special import TextLexer  # type: ignore

    for language in ("hcl", "hocon"):  # unknown to Pygments
        app.add_lexer(language, TextLexer)
    app.connect("source-read", add_navigation)
