"""The README's speed ratios are quotients of the tables on the performance page."""
import re
from pathlib import Path

from pages import Wrong


def figures_of(text: str, heading: str) -> dict[str, list[float]]:
    """Returns the numbers in the tables below the heading, by the first cell of their row."""
    section = text.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    rows = {}
    for line in re.findall(r"^\| (.*) \|$", section, re.MULTILINE):
        name, *cells = line.split(" | ")
        numbers = [cell for cell in cells if re.fullmatch(r"[\d,.]+", cell)]
        if numbers:
            rows[name] = [float(number.replace(",", "")) for number in numbers]
    return rows


def quotients_of(rates: dict[str, list[float]]) -> dict[str, list[float]]:
    """Returns the README's rows: for one call at a time, and for many."""

    def within_row(name: str) -> float:
        holdfast, other = rates[name]
        return holdfast / other

    def against_fastest(name: str, others: list[str]) -> list[float]:
        one_server = (0, 1)
        return [rates[name][i] / max(rates[other][i] for other in others) for i in one_server]

    npm_libraries = [name for name in rates if re.search(r" \d+\.\d+\.\d+", name)]
    return {
        "Python": [within_row("Python, 1 thread"), within_row("Python, 16 threads")],
        "asyncio": [within_row("asyncio, 1 task"), within_row("asyncio, 64 tasks")],
        "Node": against_fastest("**Holdfast** (Node)", npm_libraries),
        "C++": against_fastest("**Holdfast** (C++)", ["plain client (C++)"]),
    }


def check(root: Path) -> None:
    stated = figures_of((root / "README.md").read_text(), "Performance")
    rates = figures_of((root / "docs/performance.md").read_text(), "Other libraries")
    expected = {
        name: [round(quotient, 1) for quotient in quotients]
        for name, quotients in quotients_of(rates).items()
    }
    if stated != expected:
        raise Wrong(f"README.md has the ratios {stated}, but the tables give {expected}")
