"""Builds each C block, a whole program, by the page's own line for a compiler, and runs it."""
from pages import Block, Checks, Wrong
from world import World, write

# What the program must print.
CHECKS = Checks({"oauth:refresh": "refreshing with the fencing token 1", '"gpus"': "using GPU 1"})


def is_command(block: Block) -> bool:
    return block.language == "sh" and block.text.startswith("cc app.c ")


def run(world: World, block: Block, command: Block) -> None:
    write(world.folder / "app.c", block.text)
    script = f"{command.text.strip()} -std=c99 -Wall -Wextra -Werror && ./app"
    libraries = f"{world.installed}/lib:{world.installed}/lib64"
    end = world.run(["sh", "-c", script], {"LD_LIBRARY_PATH": libraries})
    if end.returncode or CHECKS.of(block) not in end.stdout:
        raise Wrong(end.stdout)
