#!/usr/bin/env python3
"""Checks that the fakes of Node and Python know the same settings as the C++ library.

A configuration that has only such keys takes its servers from the environment, which may name
fake://. The fakes must decide that without the library, so each has its own list.
"""
import re
import sys
from pathlib import Path

LISTS = ("lib/bindings/node/fake/url.ts", "lib/bindings/python/holdfast/_fake/url.py")
SERVER_KEYS = {"nodes", "cluster", "clusters", "sentinel", "cache"}
ONLY_IN_FILES = {"passwordCommand"}


def keys_in_table(page: Path, heading: str) -> set[str]:
    """Returns the first column of the table whose first heading is `heading`."""
    table = page.read_text().partition(f"\n| {heading} |")[2].partition("\n\n")[0]
    return set(re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE))


def keys_of_library(root: Path) -> set[str]:
    """The table of settings is generated from the library's, and another test keeps it current."""
    page = root / "docs/reference/configuration.md"
    settings = keys_in_table(page, "key")
    sections = keys_in_table(page, "section")
    return (settings | sections) - SERVER_KEYS - ONLY_IN_FILES


def keys_of_fake(source: Path) -> set[str]:
    listed = re.findall(r"SETTING_KEYS = [^]}]*", source.read_text())[0]
    return set(re.findall(r"['\"](\w+)['\"]", listed))


def main() -> int:
    root = Path(sys.argv[1])
    expected = keys_of_library(root)
    problems = []
    for source in LISTS:
        listed = keys_of_fake(root / source)
        problems += [f"{source} lacks the setting {key}" for key in sorted(expected - listed)]
        problems += [f"{source} has the unknown setting {key}" for key in sorted(listed - expected)]
    print("\n".join(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
