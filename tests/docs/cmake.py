"""Builds the CMake projects that the pages show."""
import re

from pages import Block, Wrong, blocks_of
from world import World, write

# The first line of a block that is a file of its page's project.
FILE_NAME = re.compile(r"(?://|#) (CMakeLists\.txt|\w+\.(?:cc|h|yaml))\n")
# What the commands of each project must print.
OUTPUTS = {"docs/cpp.md": "locked, fencing token "}


def is_file(block: Block) -> bool:
    return block.page in OUTPUTS and FILE_NAME.match(block.text) is not None


def is_command(block: Block) -> bool:
    return block.page in OUTPUTS and block.text.startswith("cmake -S . -B build ")


def blocks_on_page(world: World, block: Block) -> list[Block]:
    return list(blocks_of(block.page, (world.root / block.page).read_text()))


def expect_command(world: World, block: Block) -> None:
    """A file of a project is tested by the commands that build the project."""
    if not any(map(is_command, blocks_on_page(world, block))):
        raise Wrong("no block of the page builds this file with 'cmake -S . -B build'")


def run_project(world: World, command: Block) -> None:
    """Saves the files of the page, and runs the commands as they stand."""
    for block in blocks_on_page(world, command):
        if name := FILE_NAME.match(block.text):
            write(world.folder / name[1], block.text)
    # Skips the wait at the server's first use.
    world.run(["holdfast", "doctor", "--nodes", "redis://localhost", "--new-installation"])
    end = world.run(
        ["bash", "-ec", command.text],
        {"CMAKE_PREFIX_PATH": str(world.installed), "CMAKE_GENERATOR": "Ninja"},
    )
    if end.returncode or OUTPUTS[command.page] not in end.stdout:
        raise Wrong(end.stdout)
