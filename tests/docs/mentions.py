"""Holds the commands in the running text against --help."""
import os
import re
from collections.abc import Callable
from pathlib import Path

import shell
from pages import Block, Wrong
from world import World


def look(world: World, span: Block) -> None:
    """--help of the command has its options and words."""
    words = span.text.removeprefix("sudo ").split()
    own = words[1 : words.index("--") if "--" in words else None]
    named = [word for word in own if re.fullmatch("-*[a-z][-a-z]*", word) and word != "--help"]
    program = [words[0], *named[:1]] if words[0] == "holdfast" else [str(world.root / words[0])]
    end = world.run([*program, "--help"])
    text = end.stdout
    if named[:1] == ["jobs"] and len(named) > 1 and not named[1].startswith("-"):
        text += world.run([*program, named[1], "--help"]).stdout
    if "holdfast help servers" in text:
        text += world.run(["holdfast", "help", "servers"]).stdout
    unknown = [word for word in named if word not in text]
    if end.returncode or unknown:
        raise Wrong(f"--help does not know {unknown or 'this command'}:\n{end.stdout}")


def runner_of(span: Block, root: Path) -> Callable[[World, Block], None] | None:
    """None: it is no command of ours."""
    program = span.text.removeprefix("sudo ").split()[0]
    if program == "eval":
        return shell.run
    script = root / program
    is_script = program.startswith("scripts/") and script.is_file() and os.access(script, os.X_OK)
    return look if program == "holdfast" or is_script else None
