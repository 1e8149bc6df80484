"""The README's speed ratios are quotients of the tables on the performance page."""
import re
from pathlib import Path

from pages import Wrong

LIBRARIES = ("Python", "asyncio", "Node", "C++")


def figures_of(text: str, heading: str) -> dict[str, list[float]]:
    """Returns the numbers in the table below the heading, by the first cell of their row."""
    section = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = {}
    for line in re.findall(r"^\|(.*)\|$", section, re.MULTILINE):
        name, *cells = (cell.strip() for cell in line.split("|"))
        figures = [cell for cell in cells if re.fullmatch(r"[\d,./ ]+", cell)]
        numbers = [number for cell in figures for number in cell.split(" / ")]
        if numbers:
            rows[name] = [float(number.replace(",", "")) for number in numbers]
    return rows


def rows_of(rates: dict[str, list[float]], library: str) -> list[list[float]]:
    """A library has a row for one call, and then one for many."""
    return [row for name, row in rates.items() if name.startswith(f"{library}, ")]


def quotients_of(page: str, library: str) -> list[float]:
    """Returns a row of the README."""
    on_one = rows_of(figures_of(page, "Other libraries"), library)
    on_three = rows_of(figures_of(page, "Three servers"), library)
    nearby = [holdfast / other for holdfast, other, _, _ in on_one]
    distant = [holdfast / other for _, _, holdfast, other in on_one]
    redundant = [holdfast / other for holdfast, other in on_three]
    return [round(quotient, 1) for quotient in nearby + distant + redundant]


def check(root: Path) -> None:
    stated = figures_of((root / "README.md").read_text(), "Performance")
    page = (root / "docs/advanced/performance.md").read_text()
    expected = {library: quotients_of(page, library) for library in LIBRARIES}
    if stated != expected:
        raise Wrong(f"README.md has the ratios {stated}, but the tables give {expected}")
