"""The results as files: JSON, Markdown, and the page of `holdfast bench`."""
import json
import os
from collections.abc import Iterable, Mapping

from driver.figures import Figures, Row, named, number

TITLES = {
    "program": "The program",
    "callers": "Asynchronous callers, threads and one hot name, against the plain client",
    "busy poll": "With and without busy polling",
    "earlier": "Beside an earlier commit",
    "free locks": "Free locks, beside the bare client",
    "server": "What a script costs a server",
    "peers": "Beside the lock libraries of Node",
    "packages": "Python beside redis-py, and C beside C++",
    "background": "Releases in the background",
    "service": "Clients that have waited, with new names",
    "eviction": "Servers that evict keys",
    "operations": "What permits, readers and several names cost a server",
    "others": "Beside redis-py on one server",
    "faults": "One of five nodes stopped, or slow",
    "contention": "One lock, many processes",
    "busy lock": "One lock, many callers in two processes",
    "pause": "The pause for polling clients",
    "waiting": "One lock, many processes, while something fails",
    "permits": "Four permits, many processes",
    "holding": "Many locks held by automatic extension",
    "core": "The core alone",
    "seats": "Seats of a cluster, beside independent nodes",
    "data": "The cache, the Redis client and locks, beside hiredis",
    "fsync": "With and without persistence",
}


# The keys are a metric, its unit and the case.
Groups = dict[tuple[str, str, str], list[Row]]


def grouped(rows: Iterable[Row]) -> dict[str, Groups]:
    """Groups the rows by section, and leaves them in their order."""
    sections: dict[str, Groups] = {}
    for row in rows:
        case = ", ".join(f"{key} {value}" for key, value in row["case"].items())
        section = sections.setdefault(row["section"], {})
        section.setdefault((row["metric"], row["unit"], case), []).append(row)
    return sections


def cell(row: Row) -> str:
    text = number(row["median"])
    if row["slices"] > 1:
        text += f" ±{row['spread']:.0%}"
    if row["ratio"] is not None and row["ratio"] != 1:
        text += f" ({row['ratio']:.2f})"
    return f"{row['contestant']} {text}"


def markdown(machine: Mapping[str, str], figures: Figures) -> str:
    lines = ["# Benchmark", ""]
    lines += [f"- {name}: {value}" for name, value in machine.items()]
    lines += [
        "",
        "Medians; ± is the distance between the quartiles; in brackets the ratio to the "
        "first of the row.",
        "",
    ]
    if figures.lines():
        lines += ["## Bounds and goals", "", "```", *figures.lines(), "```", ""]
    for section, groups in grouped(figures.rows).items():
        lines += [f"## {TITLES.get(section, section)}", "", "| case | figure | |", "|---|---|---|"]
        for (metric, unit, case), rows in groups.items():
            lines.append(f"| {case} | {named(metric, unit)} | {'; '.join(map(cell, rows))} |")
        lines.append("")
    return "\n".join(lines)


def write(folder: str, machine: Mapping[str, str], figures: Figures) -> None:
    os.makedirs(folder, exist_ok=True)
    results = {
        "machine": machine,
        "rows": figures.rows,
        "bounds": figures.bounds,
        "shown": figures.shown,
        "distributions": figures.distributions,
    }
    files = {
        "bench.json": json.dumps(results, indent=1, ensure_ascii=False) + "\n",
        "bench.md": markdown(machine, figures),
        "bench.html": figures.page,
    }
    for name, text in files.items():
        with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
            file.write(text)
