"""Links from the API reference to the manual.

If REPOSITORY_URL is set, they lead to that repository, under the tag in RELEASE_TAG. Otherwise they
lead to copies of the manual's pages inside the reference, so that they work wherever it is
unpacked. As a program, writes these copies into the given directory of the reference.
"""
import html
import os
import re
import sys
from pathlib import Path

REPOSITORY_URL = os.environ.get("REPOSITORY_URL", "")
PAGE_REFERENCE = re.compile(r"\bdocs/[\w/-]+\.md\b")

# A code block is matched too, so that the comments in it are not taken for headings.
CODE_OR_HEADING = re.compile(r"^```.*?^```|^#+ ([^\n]*)", re.MULTILINE | re.DOTALL)
LINK_TO_PAGE = re.compile(r"\[([^][]+)\]\((?:([\w./-]+)\.md)?(#[\w-]+)?\)")

TEMPLATE = """<!DOCTYPE html>
<html lang="en">
<meta charset="utf-8">
<title>Holdfast: {title}</title>
<pre style="white-space: pre-wrap; margin: 2em; line-height: 1.4">{text}</pre>
</html>
"""


def headings_of(page: Path) -> list[str]:
    return [heading for heading in CODE_OR_HEADING.findall(page.read_text("utf-8")) if heading]


def anchor_of(heading: str) -> str:
    """Returns the anchor that GitHub gives to a heading."""
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def url_of(page: Path, heading: str = "") -> str:
    """Returns the target of a link to `page`, which is relative to the repository's root."""
    fragment = f"#{anchor_of(heading)}" if heading else ""
    if REPOSITORY_URL:
        return f"{REPOSITORY_URL}/blob/{os.environ['RELEASE_TAG']}/{page}{fragment}"
    return f"manual/{page.with_suffix('.html')}{fragment}"


def to_html(page: Path) -> str:
    """Returns the page's Markdown as plain text in which headings and links to pages work."""

    def mark_heading(match: re.Match[str]) -> str:
        if not match[1]:
            return match[0]
        return f'<b id="{anchor_of(html.unescape(match[1]))}">{match[0]}</b>'

    def make_link(match: re.Match[str]) -> str:
        file = f"{match[2]}.html" if match[2] else ""
        return f'<a href="{file}{match[3] or ""}">{match[1]}</a>'

    text = html.escape(page.read_text("utf-8"), quote=False)
    text = LINK_TO_PAGE.sub(make_link, CODE_OR_HEADING.sub(mark_heading, text))
    return TEMPLATE.format(title=page, text=text)


def copy_pages(reference: Path) -> None:
    for page in [Path("README.md"), Path("bench/README.md"), *Path("docs").rglob("*.md")]:
        copy = reference / url_of(page)
        copy.parent.mkdir(parents=True, exist_ok=True)
        copy.write_text(to_html(page), "utf-8")


if __name__ == "__main__" and not REPOSITORY_URL:
    copy_pages(Path(sys.argv[1]))
