"""Prints a public header, or the start page, in the form that Doxygen should see.

Each declaration stays on its line, so that Doxygen's warnings have the line numbers of the header.
"""
import re
import sys
from pathlib import Path

from . import manual

HEADERS = Path("include/holdfast")

# The members of Client and BlockingClient that are listed after the everyday ones.
ADMINISTRATION = re.compile(
    r" (Resize|Inspect|ListLocks|PrepareBreak|Break|Nodes|Probe|Reconfigure|CheckRestart"
    r"|[A-Z][a-z]+Jobs?)\("
)

MILLISECONDS_PER_UNIT = {"h": 3_600_000, "min": 60_000, "s": 1_000, "ms": 1}


def hide_warning_overloads(text: str) -> str:
    """Doxygen would merge these overloads with the functions about whose misuse they warn."""
    overload = re.compile(r"^// Warns at compile time.*?^}", re.M | re.S)
    return overload.sub(lambda match: "\n" * match[0].count("\n"), text)


def default_of(struct: str, member: str) -> str:
    """Returns the initializer of a data member, such as `{10'000}` or ` = 3`."""
    for header in sorted(HEADERS.rglob("*.h")):
        body = re.search(rf"^struct {struct} {{.*?^}};", header.read_text("utf-8"), re.M | re.S)
        field = body and re.search(rf"^  \w.* {member}({{.*}}| = .*?);", body[0], re.M)
        if field:
            return resolve_defaults(field[1])
    raise LookupError(f"cannot find the default of {struct}::{member}")


def resolve_defaults(text: str) -> str:
    """Replaces an initializer such as ` = AcquireOptions{}.ttl` with that member's initializer."""
    return re.sub(r" = (\w+){}\.(\w+)(?=;|$)", lambda match: default_of(match[1], match[2]), text)


def show_defaults(text: str) -> str:
    """Shows each default as a value, and milliseconds with a unit: `ttl = 10s`."""

    def with_unit(match: re.Match[str]) -> str:
        count = int(match[2])
        for unit, size in MILLISECONDS_PER_UNIT.items():
            if count >= size and count % size == 0:
                return f"{match[1]} = {count // size}{unit};"
        return f"{match[1]} = {count}ms;"

    # Doxygen takes a digit separator for the start of a character literal.
    text = re.sub(r"(?<=\d)'(?=\d{3})", "", resolve_defaults(text))
    return re.sub(r"(std::chrono::milliseconds \w+){(\d+)};", with_unit, text)


def convert_comment(comment: str) -> str:
    """Translates the text after a `//` to Doxygen's Markdown."""
    # Texts such as \xNN and @daily are not commands.
    comment = re.sub(
        r"\\x|@(hourly|daily|midnight|weekly|monthly|yearly|annually|reboot)", r"\\\g<0>", comment
    )
    # Markdown's code needs a deeper indentation.
    return re.sub(r"^   ", "     ", comment)


def convert_comments(text: str) -> str:
    """A comment on its own line describes what follows, and one after a member describes that."""
    lines = []
    trailing_column = None
    for line in text.split("\n"):
        match = re.fullmatch(r"( *| +[^ /].*?  )//(?! NOLINT)(.*)", line)
        if not match:
            trailing_column = None
            lines.append(line)
            continue
        before, comment = match.groups()
        if before.strip() or len(before) == trailing_column:
            trailing_column = len(before)
            lines.append(f"{before}///<{convert_comment(comment)}")
        else:
            lines.append(f"{before}///{convert_comment(comment)}")
    return "\n".join(lines)


def mark_labels(text: str) -> str:
    """A label such as "Errors:" starts a paragraph, except in the first line of a comment."""
    label = re.compile(r"(?<=\n)( *///) ([A-Z][A-Za-z]*( [a-z]+)?:)(?= |$)", re.M)
    return re.sub(r"(?: *///.*\n)+", lambda block: label.sub(r"\1 <p><b>\2</b>", block[0]), text)


def group_of(class_name: str, declaration: str) -> str | None:
    """Returns the heading for a member that should come after the everyday ones."""
    copy_or_move = rf"\b{class_name}\((const )?{class_name}&"
    if re.search(rf"{copy_or_move}|~{class_name}\(| operator=\(", declaration):
        return "Copying, moving and destruction"
    if class_name in ("Client", "BlockingClient") and ADMINISTRATION.search(declaration):
        return "Administration"
    return None


def group_members(text: str) -> str:
    """Puts members into Doxygen's groups, which layout.xml lists after the other functions."""
    # A comment, and a declaration up to its semicolon or the end of its body.
    member = re.compile(
        r"\n(?:  ///.*\n)+(  [^ /][^;{]*(?:{}(?!\n)[^;{]*)*)(?:;|{.*}$|{\n(?:.*\n)*?  };?$)", re.M
    )

    def group_class(match: re.Match[str]) -> str:
        def wrap(found: re.Match[str]) -> str:
            group = group_of(match[1], found[1])
            return f"/** @name {group} */ /** @{{ */{found[0]} /** @}} */" if group else found[0]

        return member.sub(wrap, match[0])

    return re.sub(r"^class (\w+) {.*?^};", group_class, text, flags=re.M | re.S)


def link_to_manual(text: str) -> str:
    """Turns `docs/PAGE.md` and `docs/PAGE.md, Heading` into links. A heading may span lines."""
    space = r"(?: |\n *///<? +)"
    for name in set(manual.PAGE_REFERENCE.findall(text)):
        page = Path(name)
        if not page.exists():
            continue  # gaps.py reports it.
        headings = sorted(manual.headings_of(page), key=len, reverse=True)
        choices = "|".join(f"({space.join(map(re.escape, h.split(' ')))})" for h in headings)

        def link(match: re.Match[str]) -> str:
            heading = headings[match.lastindex - 1] if match.lastindex else ""
            return f'<a href="{manual.url_of(page, heading)}" target="_top">{match[0]}</a>'

        text = re.sub(rf"{re.escape(name)}(?:,{space}(?:{choices})(?!\w))?", link, text)
    return text


def unlink_redis(text: str) -> str:
    """Keeps Doxygen from linking the word "Redis" to the class, unless it is written as code."""
    word = re.compile(r'`[^`]*`|"[^"]*"|(?<![\w:<])(Redis)(?![\w:&>])')

    def escape(comment: re.Match[str]) -> str:
        return word.sub(lambda match: "%Redis" if match[1] else match[0], comment[0])

    return re.sub(r"///.*", escape, text)


def convert_header(text: str) -> str:
    text = show_defaults(hide_warning_overloads(text))
    text = group_members(mark_labels(convert_comments(text)))
    # Doxygen lists only the functions of files and namespaces that have a description.
    text = re.sub(r"^namespace holdfast {", r"/** The C++ library. */ \g<0>", text, flags=re.M)
    return "/// @file\n" + text.replace("\n\n", "\n", 1)  # This line replaces the first empty one.


def main() -> None:
    file = Path(sys.argv[1])
    text = file.read_text("utf-8")
    if file.suffix == ".h":
        text = convert_header(text)
    sys.stdout.buffer.write(unlink_redis(link_to_manual(text)).encode())


if __name__ == "__main__":
    main()
