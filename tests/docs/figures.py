"""The README's performance table repeats figures of the performance page."""
import re
from pathlib import Path

from pages import Wrong


def figures_of(text: str, heading: str) -> dict[str, list[str]]:
    """Returns the numbers in the table below the heading, by the first cell of their row."""
    section = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = {}
    for line in re.findall(r"^\|(.*)\|$", section, re.MULTILINE):
        name, *cells = (cell.strip() for cell in line.split("|"))
        if numbers := [cell for cell in cells if re.fullmatch(r"[\d,]+", cell)]:
            rows[name] = numbers
    return rows


def check(root: Path) -> None:
    stated = figures_of((root / "README.md").read_text(), "Performance")
    measured = figures_of((root / "docs/advanced/performance.md").read_text(), "Other libraries")
    if not stated:
        raise Wrong("README.md has no performance table")
    for row, figures in stated.items():
        original = measured.get(row)
        if figures != original:
            raise Wrong(f"for '{row}', README.md has {figures}, but the manual has {original}")
