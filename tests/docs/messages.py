"""Checks that the product still has the messages that docs/troubleshooting.md quotes.

A quote is code in a heading, in the first column of a table, or alone in a list item. The headings
of the last section describe symptoms, and are not quotes. `…` stands for a part that varies. Each
of the other parts must occur in a string literal in lib/.
"""
import re
from collections.abc import Iterator
from pathlib import Path

from pages import Wrong, prose_of

PAGE = "docs/troubleshooting.md"
SYMPTOMS = "\n## Problems without an error message\n"
PLACE_OF_QUOTES = re.compile(r"### .*|\| [^|]*|- `[^`]*`$")

DOUBLE, SINGLE, TEMPLATE = (rf"{mark}(?:\\.|[^{mark}\\\n])*{mark}" for mark in "\"'`")
C_COMMENT = r"//.*|/\*[\s\S]*?\*/"
# By file type: the patterns of a string literal, and of text in which quotation marks mean nothing.
CPP = (DOUBLE, rf"{C_COMMENT}|'\\?.'")
SYNTAX = {
    ".cc": CPP,
    ".h": CPP,
    ".ts": (f"{DOUBLE}|{SINGLE}|{TEMPLATE}", C_COMMENT),
    ".py": (f"{DOUBLE}|{SINGLE}", r'#.*|"""[\s\S]*?"""'),
}


def strings_of(source: Path) -> Iterator[str]:
    """Joins literals that are adjacent, or have only a plus sign between them."""
    literal, ignored = SYNTAX[source.suffix]
    for found in re.finditer(rf"{ignored}|((?:(?:{literal})[\s+]*f?)+)", source.read_text()):
        if found[1]:
            joined = "".join(part[1:-1] for part in re.findall(literal, found[1]))
            yield re.sub(r"""\\(["'`])""", r"\1", joined)


def quotes_of(text: str) -> Iterator[tuple[int, str]]:
    """Yields each quote with its line number."""
    for number, line in enumerate(prose_of(PAGE, text).partition(SYMPTOMS)[0].splitlines(), 1):
        if place := PLACE_OF_QUOTES.match(line):
            yield from ((number, quote) for quote in re.findall("`([^`]+)`", place[0]))


def check(root: Path) -> None:
    quotes = list(quotes_of((root / PAGE).read_text()))
    if not quotes:
        raise Wrong(f"{PAGE} quotes no messages in a form that tests/docs/messages.py recognizes")
    strings = "\n".join(
        string
        for source in (root / "lib").rglob("*")
        if source.suffix in SYNTAX
        for string in strings_of(source)
    )
    faults = [
        f"{PAGE}:{number}: no string in lib/ contains '{part}'. Update the quote: {quote}"
        for number, quote in quotes
        for part in map(str.strip, quote.split("…"))
        if part not in strings
    ]
    if faults:
        raise Wrong("\n".join(faults))
