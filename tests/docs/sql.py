"""Runs the SQL of the pages in SQLite."""
import re
import sqlite3
from collections.abc import Iterator

from pages import Block, Wrong
from world import World


def statements_of(text: str) -> Iterator[str]:
    statement = ""
    for part in re.split(r"(?<=;)", text):
        statement += part
        if sqlite3.complete_statement(statement):
            yield statement
            statement = ""
    if statement.strip():
        raise Wrong("SQLite takes the last statement for incomplete")


def check_read(table: sqlite3.Connection, statement: str) -> None:
    """The statement stores a token that is not stale, and only then returns the value."""

    def read(fence: int) -> list[tuple[str | None]]:
        return table.execute(statement, {"id": 1, "fence": fence}).fetchall()

    missing = read(6)
    table.execute("UPDATE report SET value = 'old'")
    if (seen := [missing, read(8), read(7)]) != [[(None,)], [("old",)], []]:
        raise Wrong(f"reads with the tokens 6, 8 and 7 returned {seen}, by:\n{statement}")


def run(world: World, block: Block) -> None:
    """Each statement lets rising and equal fences write. The page declares the column."""
    page = (world.root / block.page).read_text()
    columns = re.findall(r"`(fence bigint[^`]*)`", page)
    if len(columns) != 1:
        raise Wrong("the page has to declare the column once, as `fence bigint …`")
    for statement in statements_of(block.text):
        table = sqlite3.connect(":memory:")
        table.execute(f"CREATE TABLE report (id integer PRIMARY KEY, value text, {columns[0]})")
        if "RETURNING" in statement:
            check_read(table, statement)
            continue
        if not statement.lstrip().startswith("INSERT"):
            table.execute("INSERT INTO report (id, value) VALUES (1, 'first')")
        for value, fence, newest in (
            ("new", 7, ("new", 7)),
            ("equal", 7, ("equal", 7)),
            ("stale", 6, ("equal", 7)),
            ("newer", 8, ("newer", 8)),
        ):
            written = table.execute(statement, {"id": 1, "value": value, "fence": fence}).rowcount
            row = table.execute("SELECT value, fence FROM report").fetchall()
            if row != [newest] or written != (value == newest[0]):
                raise Wrong(
                    f"after {value} with the fence {fence} there is {row}, and {written} "
                    f"rows were said to be written, by:\n{statement}"
                )
