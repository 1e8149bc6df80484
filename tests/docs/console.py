"""Runs `console` blocks in bash, and compares their output with the page.

A command starts with `$ `. It continues after a backslash, on lines that start with `> `, and to
the end of a here-document. All other lines are output; a line `...` stands for any number of lines.
The blocks of the tutorial share one shell. Every other block gets a new shell in `world.folder`.
"""
import os
import re
import select
import subprocess
import time
from pathlib import Path

from pages import Block, Wrong
from world import PATIENCE_S, World, write

TUTORIAL = "docs/tutorial.md"
END = b"end of the console block\n"
HERE_DOCUMENT = re.compile(r"(?<!<)<<-? *['\"]?(\w+)")
# What differs from run to run, in the order of replacement.
VARYING = (
    (r"\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[\d.]*\d)?Z?|\b\d\d:\d\d:\d\d(\.\d+)?", "TIME"),
    (r"\b(\d+ (h|min) )?\d+(\.\d+)? (ms|s|min)\b", "DURATION"),
    # A client that is still connecting to a server may be refused without learning the time.
    (r"^(holdfast: .*: held by .*), DURATION left$", r"\1"),
    (r"(?<=127\.0\.0\.1:)\d+", "PORT"),
    (r"\S*/holdfast-(nodes-\d+|tutorial)", "FOLDER"),
    (r"\b\d+(?= +(running|stopped)$)|(?<=process )\d+", "PID"),
    (r"(?<=by )[\w.-]+:\d+ [\w.-]+|(?<=  )[\w.-]+:\d+ [\w.-]+", "HOST:PID USER"),
    (r"\b\d{13,}\b", "FENCE"),
    (r"[\w-]*[0-9a-f]{16,}[\w-]*", "TOKEN"),
    (r"(?<=\S) +", " "),
)
# On a busy host, any command may print this notice with its indented lines after a second.
WAITING = re.compile(r"^holdfast: waiting for .*\n(    .*\n)*", re.MULTILINE)
ALICE_KEEPS_DEPLOY = (
    "export HOLDFAST_NODES=redis://redis.example\n"
    "holdfast acquire --keep-for 90m --owner 'web-1:4711 alice' deploy\n"
)
# The state that a page describes before a block, by the page and the block's first command.
SETUPS = {
    ("docs/shell.md", "holdfast list"): ALICE_KEEPS_DEPLOY,
    ("docs/shell.md", "holdfast break --yes deploy"): ALICE_KEEPS_DEPLOY,
}


def split(text: str) -> tuple[str, str]:
    """Returns the commands and the expected output."""
    commands: list[str] = []
    output = []
    delimiter, in_command = "", False
    for line in text.splitlines():
        if delimiter:
            commands.append(re.sub("^>( |$)", "", line))
            delimiter = "" if commands[-1] == delimiter else delimiter
        elif line.startswith("$ ") or in_command and (line[:2] == "> " or commands[-1][-1] == "\\"):
            commands.append(re.sub("^[$>] ", "", line))
            delimiter = found[1] if (found := HERE_DOCUMENT.search(line)) else ""
            in_command = True
        else:
            output.append(line)
            in_command = False
    if not commands:
        raise Wrong("the block has no line that starts with '$ '")
    return "".join(f"{line}\n" for line in commands), "".join(f"{line}\n" for line in output)


def normalized(text: str) -> str:
    for pattern, name in VARYING:
        text = re.sub(pattern, name, text, flags=re.MULTILINE)
    return "".join(f"{line.rstrip()}\n" for line in text.splitlines() if line.strip())


def matches(expected: str, actual: str) -> bool:
    expected = normalized(expected)
    actual = WAITING.sub(
        lambda notice: notice[0] if notice[0].partition("\n")[0] in expected else "",
        normalized(actual),
    )
    pattern = "".join(
        r"(.*\n)*" if line.strip() == "..." else re.escape(line)
        for line in expected.splitlines(keepends=True)
    )
    return re.fullmatch(pattern, actual) is not None


class Shell:
    """Keeps its variables, its folder and its background jobs from call to call."""

    def __init__(self, world: World, folder: Path, env: dict[str, str]) -> None:
        self._script = world.scratch / "console.sh"
        self._bash = subprocess.Popen(
            ["bash"],
            cwd=folder,
            env={**world.env, **env},
            bufsize=0,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )

    def run(self, commands: str) -> str:
        assert self._bash.stdin and self._bash.stdout
        if self._bash.poll() is not None:
            raise Wrong("an earlier block has ended the shell")
        write(self._script, commands)
        self._bash.stdin.write(f". '{self._script}' </dev/null; echo ".encode() + END)
        output, deadline = b"", time.monotonic() + PATIENCE_S
        while END not in output:
            ready = select.select([self._bash.stdout], [], [], max(0, deadline - time.monotonic()))
            if not ready[0] or not (more := os.read(self._bash.stdout.fileno(), 65536)):
                self.close()
                raise Wrong(f"the commands exit the shell, or do not end:\n{output.decode()}")
            output += more
        return output.replace(END, b"").decode()

    def close(self) -> None:
        self._bash.kill()
        self._bash.wait()


_shared: dict[str, Shell] = {}


def tutorial_shell(world: World) -> Shell:
    """Has the real `sleep`, and a home that World.renew and other pages' servers do not touch."""
    if TUTORIAL not in _shared:
        home = world.scratch / "tutorial"
        home.mkdir()
        _shared[TUTORIAL] = Shell(
            world,
            home,
            {
                "HOME": str(home),
                "XDG_RUNTIME_DIR": str(home),
                "PATH": "/usr/bin:/bin:/usr/local/bin",
            },
        )
    return _shared[TUTORIAL]


def run(world: World, block: Block) -> None:
    commands, expected = split(block.text)
    if block.page == TUTORIAL:
        actual = tutorial_shell(world).run(commands)
    else:
        shell = Shell(world, world.folder, {})
        if setup := SETUPS.get((block.page, commands.partition("\n")[0])):
            shell.run(setup)
        actual = shell.run(commands)
        shell.close()
    if not matches(expected, actual):
        raise Wrong(
            f"the page shows:\n{expected}\nbut the commands print:\n{actual}\n"
            "tests/docs/console.py lists what may differ, in VARYING"
        )
