"""The code blocks of the pages, and the commands in their running text."""
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

FENCE = re.compile(r"( *)(```+|~~~+) *(\S*)")
CODE_SPAN = re.compile(r"(?<!`)`([^`]+)`(?!`)")
# The blocks with these texts cannot run here.
NOT_RUN = (
    "sudo systemctl enable",  # Needs systemd.
    "micromamba create",  # Needs the network. scripts/check conda tests this environment.
    "SigV4QueryAuth(",  # Needs an AWS account.
)


@dataclass(frozen=True)
class Block:
    page: str
    line: int  # Of the first line of its text.
    language: str  # Empty: the page names none.
    text: str

    @property
    def where(self) -> str:
        return f"{self.page}:{self.line}"

    @property
    def cannot_run(self) -> bool:
        return any(text in self.text for text in NOT_RUN)


class Wrong(Exception):
    """A block does not do what the page says. The text is for whoever changed the page."""


def pages(root: Path) -> list[Path]:
    return [root / "README.md", *sorted((root / "docs").rglob("*.md")), root / "bench/README.md"]


def blocks_of(page: str, text: str) -> Iterator[Block]:
    lines = iter(enumerate(text.splitlines(), 1))
    for number, line in lines:
        if not (begin := FENCE.match(line)):
            continue
        indent, fence, language = begin.groups()
        body = []
        for _, line in lines:
            if line.strip() == fence:
                break
            body.append(line.removeprefix(indent) + "\n")
        else:
            raise Wrong(f"{page}:{number}: this code block has no end")
        yield Block(page, number + 1, language, "".join(body))


def prose_of(page: str, text: str) -> str:
    """The text with empty lines in place of its code."""
    lines = text.splitlines()
    for block in blocks_of(page, text):
        count = block.text.count("\n")
        lines[block.line - 1 : block.line - 1 + count] = [""] * count
    return "\n".join(lines)


def spans_of(page: str, text: str) -> Iterator[Block]:
    """What stands between backticks in the running text."""
    prose = prose_of(page, text)
    for span in CODE_SPAN.finditer(prose):
        line = prose.count("\n", 0, span.start()) + 1
        yield Block(page, line, "span", " ".join(span[1].replace("\\|", "|").split()))


def read(root: Path) -> tuple[list[Block], list[Block]]:
    """All blocks, and all spans."""
    texts = [(str(page.relative_to(root)), page.read_text()) for page in pages(root)]
    return (
        [block for page in texts for block in blocks_of(*page)],
        [span for page in texts for span in spans_of(*page)],
    )


class Checks:
    """What must hold at the end of a block, by a text that the block has."""

    def __init__(self, checks: dict[str, str]) -> None:
        self._checks = checks
        self._unused = set(checks)

    def of(self, block: Block) -> str:
        found = [text for text in self._checks if text in block.text]
        self._unused.difference_update(found)
        return "\n".join(self._checks[text] for text in found)

    def expect_used(self) -> None:
        if self._unused:
            raise Wrong(
                "tests/docs has checks for blocks with these texts, and no page has such "
                f"blocks any more. Change the checks with the pages: {self._unused}"
            )
