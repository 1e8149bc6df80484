"""Links between the pages, and that the index or the contributors' page leads to each.

As a program, checks the installed manual in the given directory.
"""
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from pages import CODE_SPAN, Wrong, pages, prose_of

DEFINITION = re.compile(r"^\[([^]\n]+)\]: +\S+$", re.MULTILINE)
# [label], or the second half of [text][label].
LABEL = re.compile(r"(?<!\\)\[([^][]+)\](?![(\[])")


def anchors_of(text: str) -> set[str]:
    """The anchors that GitHub gives to the headings."""
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}


def undefined_labels(text: str) -> list[str]:
    """Markdown shows these links as plain text. A definition must have a line to itself."""
    defined = {label.lower() for label in DEFINITION.findall(text)}
    used = {label.lower() for label in LABEL.findall(CODE_SPAN.sub("code", text))}
    return sorted(used - defined)


def faults(root: Path) -> Iterator[str]:
    texts = {page: prose_of(str(page), page.read_text()) for page in pages(root)}
    for page, text in texts.items():
        for link in re.finditer(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", text):
            target = (page.parent / link[1]).resolve() if link[1] else page
            if not target.exists() or link[2] and link[2] not in anchors_of(texts.get(target, "")):
                line = text.count("\n", 0, link.start()) + 1
                yield f"{page.relative_to(root)}:{line}: the link {link[0][1:]} has no target"
        for label in undefined_labels(text):
            yield f"{page.relative_to(root)}: the link [{label}] has no definition on its own line"
    docs = root / "docs"
    lists = texts[docs / "README.md"] + texts[docs / "contributing.md"]
    for page in sorted(set(docs.rglob("*.md")) - {docs / "README.md"}):
        if f"({page.relative_to(docs)})" not in lists:
            yield f"docs/README.md has no link to {page.relative_to(root)}"


def check(root: Path) -> None:
    if found := list(faults(root)):
        raise Wrong("\n".join(found))


if __name__ == "__main__":
    sys.exit("\n".join(faults(Path(sys.argv[1]).resolve())) or None)
