#!/usr/bin/env python3
"""Checks that a name in an unnamed namespace has no other meaning elsewhere in the library.

The compiler takes many sources as one (scripts/cmake/units.cmake). In the sources behind
it, a constant in an unnamed namespace would replace a header's constant of the same name. And of
two functions of one name, a source would call that of another source if the arguments fit better.
No warning would tell.
"""
import collections
import json
import pathlib
import re
import subprocess
import sys
from typing import Iterator, NamedTuple


class Declared(NamedTuple):
    namespace: str
    name: str
    place: str
    is_private: bool  # In an unnamed namespace.
    is_function: bool


def read_tags(root: pathlib.Path) -> list[dict[str, str]]:
    files = [
        str(file)
        for folder in ("include", "lib")
        for file in (root / folder).rglob("*")
        if file.suffix in (".h", ".cc")
    ]
    ctags = subprocess.run(
        [
            "ctags",
            "--languages=C++",
            "--langmap=C++:.h.cc",
            "--kinds-C++=+p-dlm",
            "--fields=+sKn",
            "--output-format=json",
            "-L",
            "-",
            "-f",
            "-",
        ],
        input="\n".join(files),
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    )
    return [json.loads(line) for line in ctags.stdout.splitlines()]


def declarations(tags: list[dict[str, str]]) -> Iterator[Declared]:
    """Yields what is declared in a namespace, enumerators without a scope of their own included."""
    around = {}  # The namespace of each enumeration whose enumerators are visible in it.
    for tag in tags:
        if tag["kind"] == "enum" and not re.search(r"enum (class|struct)", tag["pattern"]):
            scope = tag.get("scope", "")
            around[tag["path"], f"{scope}::{tag['name']}"] = (scope, tag.get("scopeKind"))
    for tag in tags:
        scope, kind = tag.get("scope", ""), tag.get("scopeKind")
        if kind == "enum":
            scope, kind = around.get((tag["path"], scope), ("", None))
        if kind == "namespace" and tag["kind"] != "namespace":
            namespace, *unnamed = scope.split("::__anon")
            yield Declared(
                namespace,
                tag["name"],
                f"{tag['path']}:{tag['line']}",
                bool(unnamed),
                tag["kind"] == "function",
            )


def hidden(declared: list[Declared]) -> Iterator[str]:
    public = collections.defaultdict(list)
    for it in declared:
        if not it.is_private and ".h:" in it.place:
            public[it.name].append(it)
    for it in declared:
        for other in public[it.name]:
            if it.is_private and f"{it.namespace}::".startswith(f"{other.namespace}::"):
                yield f"{it.place}: {it.name} hides that of {other.place}"


def overloads(declared: list[Declared]) -> Iterator[str]:
    """Yields functions of one name in the unnamed namespaces of two sources."""
    first: dict[tuple[str, str], str] = {}
    for it in declared:
        if it.is_private and it.is_function:
            other = first.setdefault((it.namespace, it.name), it.place)
            if other.split(":")[0] != it.place.split(":")[0]:
                yield f"{it.place}: there is another {it.name} at {other}"


def main() -> int:
    declared = list(declarations(read_tags(pathlib.Path(sys.argv[1]))))
    if not any(it.is_private for it in declared):
        print("no name found in an unnamed namespace: is ctags from universal-ctags?")
        return 1
    found = sorted({*hidden(declared), *overloads(declared)})
    print("\n".join(found))
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
