"""Builds each C block, a whole program, by the page's own line for a compiler, and runs it."""
import re

from pages import Block, Checks, Wrong
from world import World, write

# Patterns for what the program must print. A holder may get any free slot.
CHECKS = Checks(
    {
        "oauth:refresh": "refreshing with the fencing token [1-9]",
        '"gpus"': "using GPU [1-4]$",
    }
)


def is_command(block: Block) -> bool:
    return block.language == "sh" and block.text.startswith("cc app.c ")


def run(world: World, block: Block, command: Block) -> None:
    write(world.folder / "app.c", block.text)
    script = f"{command.text.strip()} -std=c99 -Wall -Wextra -Werror && ./app"
    libraries = f"{world.installed}/lib:{world.installed}/lib64"
    end = world.run(["sh", "-c", script], {"LD_LIBRARY_PATH": libraries})
    if end.returncode or not re.search(CHECKS.of(block), end.stdout):
        raise Wrong(end.stdout)
