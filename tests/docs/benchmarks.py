"""The examples of `holdfast bench`, whose figures differ from run to run.

Their commands run with a short duration, and must print the tables that the page shows.
tests/cli/screens_test.cc and tests/cli/bench_test.cc compare the sentences.
"""
import re

import console
from pages import Block, Wrong
from world import World

PAGE = "docs/advanced/performance.md"


def headings_of(output: str) -> set[str]:
    lines = [" ".join(line.split()) for line in output.splitlines()]
    return {line for line in lines if line.endswith(":") or line.startswith("WORKLOAD ")}


def run(world: World, block: Block) -> None:
    commands, shown = console.split(block.text)
    commands = re.sub(r" --duration \S+", "", commands)
    commands = commands.replace("holdfast bench", "holdfast bench --duration 1s")
    end = world.run(["bash", "-ec", commands])
    if end.returncode or not headings_of(shown) <= headings_of(end.stdout):
        raise Wrong(f"the page shows:\n{shown}\nbut the commands print:\n{end.stdout}")
