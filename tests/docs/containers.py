"""Tests the Dockerfiles and the Compose file, without a container engine.

As a program, fills the given folder for tests/package/release: each Dockerfile becomes a shell
script, beside the application that it copies. That is the first example of the language's page.
"""
import json
import shlex
import subprocess
import sys
from pathlib import Path
from urllib.parse import urlsplit

import yaml

from pages import Block, Wrong, read
from world import HOSTS, World, write

CONTEXT = "/files"  # Where the scripts find the folder.
NODE = "/opt/node"  # Where tests/package/release puts Node.js.
APPLICATIONS = {"app.py": "docs/python.md", "app.mjs": "docs/node.md"}
COMPOSE_HOST, COMPOSE_PORT = "a", 6600


def command_of(step: str) -> str:
    instruction, _, argument = step.partition(" ")
    match instruction:
        case "FROM" if argument == "debian:12-slim":
            return "cd /"
        case "FROM" if argument == "node:26-slim":
            return f"cd /; PATH=$PATH:{NODE}/bin"
        case "RUN":
            return f"sh -c {shlex.quote(argument)} >/log 2>&1 || {{ cat /log; exit 1; }}"
        case "WORKDIR":
            return f"mkdir -p {argument}; cd {argument}"
        case "COPY":
            return f"cp -R {CONTEXT}/{argument}"
        case "CMD":
            return f"exec {shlex.join(json.loads(argument))}"
    raise Wrong(f"tests/docs/containers.py cannot run '{step}'")


def script_of(dockerfile: Block) -> str:
    return "set -e\n" + "".join(f"{command_of(step)}\n" for step in dockerfile.text.splitlines())


def check_dockerfile(_: World, block: Block) -> None:
    """The steps need the files of a release. Here they only have to be known."""
    script_of(block)


def run_compose(world: World, block: Block) -> None:
    """The application's URL names the server, which needs no wait, also after a restart."""
    services = yaml.safe_load(block.text)["services"]
    url = urlsplit(services["app"]["environment"]["HOLDFAST_NODES"])
    server = services[url.netloc]["command"]
    address = ["--bind", HOSTS[COMPOSE_HOST], "--port", str(COMPOSE_PORT), "--logfile", "log"]
    nodes = {"HOLDFAST_NODES": url._replace(netloc=f"{COMPOSE_HOST}:{COMPOSE_PORT}").geturl()}
    for _ in range(2):
        with subprocess.Popen([*server, *address], cwd=world.folder) as redis:
            # The wait is for the server's start, and is shorter than a quarantine.
            end = world.run(["holdfast", "run", "-w", "25s", "order:42", "--", "true"], nodes)
            redis.terminate()
        if end.returncode:
            raise Wrong(end.stdout)


def main(folder: Path) -> None:
    blocks, _ = read(Path(__file__).resolve().parents[2])
    for name, page in APPLICATIONS.items():
        write(folder / name, next(block.text for block in blocks if block.page == page))
    for block in blocks:
        if block.language == "dockerfile":
            write(folder / f"dockerfile-at-line-{block.line}.sh", script_of(block))


if __name__ == "__main__":
    main(Path(sys.argv[1]))
