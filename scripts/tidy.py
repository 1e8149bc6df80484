#!/usr/bin/env python3
"""Runs clang-tidy for scripts/lint, on the sources and headers among FILE...

Most of clang-tidy's time goes into the headers of libraries. So the sources that the build compiles
as one unit are checked together, as one text. (A unit of #include lines would hide them from the
static analyzer, and from the checks that only read the main file.)
"""
import argparse
import concurrent.futures
import dataclasses
import functools
import hashlib
import json
import os
import re
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
INCLUDE_FOLDERS = [
    ROOT / name for name in ("include", "lib", "tests", "bench", "docs/examples/cpp")
]


@dataclasses.dataclass
class Unit:
    """Sources that are checked together, and the entry of compile_commands.json for them."""

    sources: list[Path]
    entry: dict[str, str]

    def text(self) -> str:
        return "".join(source.read_text() + "\n" for source in self.sources)

    def place(self, line: int) -> str:
        """Returns FILE:LINE for a line of the text."""
        for source in self.sources:
            length = source.read_text().count("\n") + 1
            if line <= length:
                break
            line -= length
        return f"{source}:{line}"


@functools.cache
def included_by(file: Path) -> list[Path]:
    """Returns the files that `file` includes by names in quotes."""
    found = []
    for name in re.findall(r'^#include "(.+)"', file.read_text(), re.MULTILINE):
        places = [folder / name for folder in (file.parent, *INCLUDE_FOLDERS)]
        found += [place.resolve() for place in places if place.is_file()][:1]
    return found


def with_headers(sources: list[Path]) -> set[Path]:
    found: set[Path] = set()
    while new := set(sources) - found:
        found |= new
        sources = [header for file in new for header in included_by(file)]
    return found


def read_units(build: Path) -> list[Unit]:
    """Returns the build's units, without generated sources. A source counts for its first unit."""
    units = []
    seen: set[Path] = set()
    for entry in json.loads((build / "compile_commands.json").read_text()):
        file = Path(entry["file"]).resolve()
        sources = included_by(file) if file.parent.name == "Unity" else [file]
        sources = [each for each in sources if each not in seen and build not in each.parents]
        seen.update(sources)
        units.append(Unit(sources, entry))
    return units


def choose(units: list[Unit], files: set[Path]) -> list[Unit]:
    """Cuts the units down to the sources among `files`, and a source for each header among them."""
    chosen = {source for unit in units for source in unit.sources if source in files}
    for header in sorted(files - chosen):
        if header in with_headers(list(chosen)):
            continue
        # Prefers a unit that is checked anyway, and then the header's own source.
        candidates = [
            (chosen.isdisjoint(unit.sources), source != header.with_suffix(".cc"), source)
            for unit in units
            for source in unit.sources
            if header in with_headers([source])
        ]
        if not candidates:
            sys.exit(
                f"scripts/lint: cannot check {header}: the build does not use it; add it to a "
                "target, include it, or delete it"
            )
        chosen.add(min(candidates)[2])
    return [
        Unit([source for source in unit.sources if source in chosen], unit.entry)
        for unit in units
        if not chosen.isdisjoint(unit.sources)
    ]


def analyzer_setting(setting: str) -> list[str]:
    return [f"--extra-arg={word}" for word in ("-Xclang", "-analyzer-config", "-Xclang", setting)]


def analyzer_options(unit: Unit) -> list[str]:
    # The analyzer of clang 22 destroys a temporary argument twice, and reports a double free.
    options = analyzer_setting("c++-temp-dtor-inlining=false")
    if "co_await" in unit.text():
        # The analyzer of clang 22 takes the promise of a coroutine for uninitialized.
        misled = ["CallAndMessage"]
        if "boost/beast" in unit.text():
            misled.append("NullDereference")  # There, Boost reads a pointer from the promise.
        options.append("--checks=" + ",".join(f"-clang-analyzer-core.{name}" for name in misled))
    if all(source.name.endswith("_test.cc") for source in unit.sources):
        # A deep analysis spends its whole budget inside GoogleTest's macros.
        options += analyzer_setting("mode=shallow")
    return options


def fingerprint(unit: Unit, options: list[str]) -> str:
    """Returns a hash of what decides the result."""
    files = with_headers(unit.sources)
    files |= {folder / ".clang-tidy" for file in files for folder in file.parents}
    digest = hashlib.sha256(subprocess.check_output(["clang-tidy", "--version"]))
    digest.update(repr((unit, options)).encode())
    for file in (Path(__file__), *sorted(files)):
        digest.update(file.read_bytes() if file.exists() else b"")
    return digest.hexdigest()


def check(unit: Unit, build: Path, with_analyzer: bool) -> bool:
    """Prints the findings. A unit that has passed with the same input is not checked again."""
    options = analyzer_options(unit) if with_analyzer else ["--checks=-clang-analyzer-*"]
    folder = build / "checked" / fingerprint(unit, options)
    if (folder / "passed").exists():
        return True
    folder.mkdir(parents=True, exist_ok=True)
    file = folder / "unit.cc"
    file.write_text(unit.text())
    command = unit.entry["command"].replace(unit.entry["file"], str(file))
    entry = {**unit.entry, "file": str(file), "command": command}
    (folder / "compile_commands.json").write_text(json.dumps([entry]))
    words = ["clang-tidy", "--quiet", "--warnings-as-errors=*", "-p", str(folder), str(file)]
    words += sorted({f"--extra-arg=-iquote{source.parent}" for source in unit.sources})
    words += options
    result = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    if result.returncode == 0:
        (folder / "passed").touch()
        return True
    findings = re.sub(
        re.escape(str(file)) + r":(\d+)", lambda at: unit.place(int(at[1])), result.stdout
    )
    print(f"clang-tidy exited with {result.returncode}:\n{findings}", end="", flush=True)
    return False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--analyzer", action="store_true", help="also run the static analyzer")
    parser.add_argument("build", type=Path, metavar="BUILD-FOLDER")
    parser.add_argument("files", type=Path, nargs="+", metavar="FILE")
    arguments = parser.parse_args()
    build = arguments.build.resolve()
    units = choose(read_units(build), {file.resolve() for file in arguments.files})
    units.sort(key=lambda unit: -len(unit.text()))  # The longest begin first.
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = list(pool.map(lambda unit: check(unit, build, arguments.analyzer), units))
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
