"""Fails if the API reference in the given directory has a gap, and prints each one.

The gaps are Doxygen's warnings, and what Doxygen 1.9.4 does not warn about: enumerators and empty
classes without a description, and references to pages of the manual that do not exist.
"""
import sys
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

from . import manual


def is_described(item: ElementTree.Element) -> bool:
    descriptions = item.findall("briefdescription") + item.findall("detaileddescription")
    return any("".join(description.itertext()).strip() for description in descriptions)


def public_items(xml: Path) -> Iterator[ElementTree.Element]:
    for file in sorted(xml.glob("*.xml")):
        for compound in ElementTree.parse(file).iterfind("compounddef"):
            if compound.get("prot") == "public":  # Only a class, struct or union has an access.
                yield compound
            if compound.get("prot") != "private":
                members = compound.iterfind("sectiondef/memberdef[@prot='public']")
                yield from (member for member in members if member.get("kind") != "friend")


def undescribed_items(xml: Path, warnings: str) -> Iterator[str]:
    for item in public_items(xml):
        location = item.findall("location")[0].attrib
        where = f"include/{location['file']}:{location['line']}:"
        name = item.findtext("name") or item.findtext("compoundname") or ""
        is_unnamed = name.startswith("@")  # An anonymous union or enum. Its members are checked.
        if not is_described(item) and not is_unnamed and where not in warnings:
            yield f"{where} {name} has no description"
        for enumerator in item.findall("enumvalue"):
            if not is_described(enumerator):
                yield f"{where} {name}::{enumerator.findtext('name')} has no description"


def missing_pages() -> Iterator[str]:
    for file in [Path("scripts/api_reference/start.md"), *sorted(Path("include").rglob("*.h"))]:
        for number, line in enumerate(file.read_text("utf-8").split("\n"), start=1):
            for page in manual.PAGE_REFERENCE.findall(line):
                if not Path(page).exists():
                    yield f"{file}:{number}: the page {page} does not exist"


def main() -> None:
    reference = Path(sys.argv[1])
    warnings = (reference / "warnings.txt").read_text("utf-8").replace(f"{Path.cwd()}/", "")
    items = undescribed_items(reference / "xml", warnings)
    gaps = dict.fromkeys([*warnings.splitlines(), *items, *missing_pages()])  # Without repeats.
    sys.exit("\n".join(gaps) or None)


if __name__ == "__main__":
    main()
