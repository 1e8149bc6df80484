"""Checks that the pages and headings that code, messages and examples name exist.

A reference is the path of a page, optionally followed by `#anchor`, or by a comma and a heading.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from links import anchors_of
from pages import Wrong, prose_of

FOLDERS = (".ci", ".github", "bench", "docs", "include", "lib", "scripts", "tests")
# What separates the lines of a comment, or the parts of a string literal.
LINE_BREAK = re.compile(r'"\s*\n\s*"|(?P<comment>\s*\n\s*(?://|--|#|\*)? *)')
REFERENCE = re.compile(
    r"(?<![\w-])(?P<page>docs/[a-z][-./a-z0-9]*\.md)"
    # A lookahead, because another reference may follow within the heading's 80 characters.
    r'(?:#(?P<anchor>[-\w]+)|, "?(?=(?P<heading>[A-Z][a-z][^\n]{0,80})))?'
)


def sources(root: Path) -> Iterator[Path]:
    for folder in FOLDERS:
        for file in sorted((root / folder).rglob("*")):
            if file.is_file() and file.suffix not in (".md", ".pyc"):
                yield file


def fault_of(root: Path, reference: re.Match[str]) -> str | None:
    page = root / reference["page"]
    if not page.exists():
        return f"there is no page {reference['page']}"
    prose = prose_of(reference["page"], page.read_text())
    if reference["anchor"] and reference["anchor"] not in anchors_of(prose):
        return f"{reference['page']} has no anchor #{reference['anchor']}"
    # The sentence goes on after the heading, so only its start can be compared.
    headings = tuple(re.findall(r"^#+ (.*)$", prose.replace("`", ""), re.MULTILINE))
    if reference["heading"] and not reference["heading"].startswith(headings):
        return f"{reference['page']} has no heading that begins '{reference['heading']}'"
    return None


def faults(root: Path) -> Iterator[str]:
    for file in sources(root):
        text = file.read_text(errors="replace")
        if "docs/" not in text:
            continue
        joined = LINE_BREAK.sub(lambda found: " " if found["comment"] else "", text)
        for reference in REFERENCE.finditer(joined):
            if fault := fault_of(root, reference):
                yield f"{file.relative_to(root)}: {fault}"


def check(root: Path) -> None:
    if found := list(faults(root)):
        raise Wrong("\n".join(found))


if __name__ == "__main__":
    sys.exit("\n".join(faults(Path(sys.argv[1]).resolve())) or None)
