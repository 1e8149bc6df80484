#!/usr/bin/python3 -B
"""Runs the code blocks of README.md, docs and bench/README.md. Also checks their links, the
messages that they quote, and the commands in their text against --help.

What must hold at the end of a block is in CHECKS, beside what runs its language. The exit status is
77 where the machine does not permit the namespaces.
"""
import argparse
import os
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path

import yaml

import benchmarks
import builds
import c
import cmake
import console
import containers
import cpp
import figures
import links
import manifests
import mentions
import messages
import packagers
import references
import shell
import sql
import unlabelled
from pages import Block, Wrong, read
from world import World, mount, write

ROOT = Path(__file__).resolve().parent.parent.parent
# With --kill-child nothing outlives this program, however it ends.
UNSHARE = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
# A user namespace forbids an overlay on a folder with mounts, like Docker's /etc. Root needs none.
WITH_OWN_NETWORK = ([*UNSHARE, "--user", "--map-root-user", "--net"], [*UNSHARE, "--net"])
# The first process collects those that others leave behind.
FIRST_PROCESS = ["sh", "-c", '"$@" & wait $!', "sh"]

Runner = Callable[[World, Block], None]


def start_inside(choices: Sequence[list[str]]) -> None:
    """Starts this program again, in the first of these sets of namespaces that the host permits."""
    overlay = ["mount", "-t", "overlay", "overlay", "-o", "lowerdir=/usr:/etc", "/mnt"]
    program = [*FIRST_PROCESS, sys.executable, "-B", *sys.argv, "--inside"]
    errors = ""
    for unshare in choices:
        probe = subprocess.run([*unshare, *overlay], capture_output=True, text=True, check=False)
        if probe.returncode == 0:
            os.execvp(unshare[0], [*unshare, *program])
        errors += probe.stderr
    print(f"skipped, since namespaces are not permitted here: {errors}")
    sys.exit(77)


def is_run_elsewhere(block: Block) -> bool:
    """tests/node and tests/python run these blocks, with the installed packages."""
    return block.language in ("js", "ts", "python")


def is_build(block: Block) -> bool:
    return block.language == "sh" and any(
        command in block.text for command in ("scripts/build", "cmake --install build", "git+")
    )


def check_jobs(world: World, block: Block) -> None:
    """The file of `holdfast schedule`."""
    write(world.folder / "jobs.yaml", block.text)
    end = world.run(["holdfast", "schedule", "--check", "jobs.yaml"])
    is_yaml = "jobs:" in block.text.splitlines()
    jobs = yaml.safe_load(block.text)["jobs"] if is_yaml else ["nightly-report"]
    if end.returncode or not all(job in end.stdout for job in jobs):
        raise Wrong(end.stdout)


def check_config(world: World, block: Block) -> None:
    """The program gets a lock with this file."""
    write(world.folder / "config.yaml", block.text)
    shell.run_text(world, block, "holdfast run --config config.yaml -w 1m example -- true")


def check_syntax(_: World, block: Block) -> None:
    """For a block that cannot run here."""
    if block.language == "python":
        try:
            compile(block.text, block.where, "exec")
        except SyntaxError as error:
            raise Wrong(str(error)) from error


def refuse(_: World, block: Block) -> None:
    raise Wrong(
        f"no test runs the language '{block.language}': add it to tests/docs/run.py, or "
        "list the block in NOT_RUN of tests/docs/pages.py"
    )


def runner_of(block: Block, program: cpp.Program) -> Runner:
    if block is program.command:
        return program.await_compiler
    if manifests.is_manifest(block):
        return manifests.run
    if cmake.is_file(block):
        return cmake.expect_command
    if cmake.is_command(block):
        return cmake.run_project
    if block.cannot_run:
        return check_syntax
    if block.page == benchmarks.PAGE and block.language == "console":
        return benchmarks.run
    if block.text.startswith(("# /etc/holdfast-jobs.yaml", "# /etc/holdfast.crontab")):
        return check_jobs
    if shell.is_only(block, ("scripts/demo", "scripts/test")):
        return shell.expect_among_checks
    if shell.is_only(block, packagers.TOOLS):
        return packagers.run
    return {
        "sh": shell.run,
        "cpp": program.run,
        "yaml": program.run_config,
        "sql": sql.run,
        "console": console.run,
        "dockerfile": containers.check_dockerfile,
        "compose": containers.run_compose,
        "excerpt": manifests.find_excerpt,
        "jobs": check_jobs,
        "config": check_config,
        "": unlabelled.run,
    }.get(block.language, refuse)


def passes(block: Block, run: Callable[[], None]) -> bool:
    start = time.monotonic()
    try:
        run()
    except Wrong as wrong:
        first = block.text.partition("\n")[0]
        print(f"\nFAILED  {block.where}, which begins with '{first}':\n{wrong}\n", flush=True)
        return False
    print(f"ok  {block.where}  {time.monotonic() - start:.1f} s", flush=True)
    return True


def run_blocks(blocks: list[Block], spans: list[Block], world: World, only: list[str]) -> bool:
    def is_wanted(block: Block) -> bool:
        return not only or block.page in only

    # The shell blocks of all pages: one of them is the compiler's command.
    program = cpp.Program(
        world,
        [
            block
            for block in blocks
            if block.language == "sh"
            or is_wanted(block)
            and not block.cannot_run
            and not manifests.is_manifest(block)
        ],
    )
    world.await_cluster()
    world.await_group()
    # What is compiled comes last: the compiler works meanwhile.
    blocks.sort(key=lambda block: (block.language in cpp.LANGUAGES, block is program.command))
    cc = next(filter(c.is_command, blocks))
    run_c: Runner = partial(c.run, command=cc)
    tests = [
        (block, run_c if block.language == "c" else runner_of(block, program))
        for block in blocks
        if not is_build(block)
        and block is not cc
        and (is_wanted(block) or block is program.command)
    ]
    tests += [
        (span, look)
        for span in filter(is_wanted, spans)
        if (look := mentions.runner_of(span, ROOT))
    ]

    def run(block: Block, runner: Runner) -> None:
        world.renew()
        runner(world, block)

    passed = []
    for block, runner in tests:
        passed.append(passes(block, lambda: run(block, runner)))
        if block is program.command and not passed[-1]:
            return False
    if not only:
        shell.CHECKS.expect_used()
        cpp.CHECKS.expect_used()
        c.CHECKS.expect_used()
        links.check(ROOT)
        references.check(ROOT)
        messages.check(ROOT)
        figures.check(ROOT)
    return all(passed)


def run_builds(blocks: list[Block], scratch: Path, only: list[str]) -> bool:
    passed = [
        passes(block, lambda: builds.run(ROOT, scratch / str(i), block))
        for i, block in enumerate(blocks)
        if is_build(block) and (not only or block.page in only)
    ]
    if not only:
        builds.CHECKS.expect_used()
    return all(passed)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the folder of a finished build")
    parser.add_argument(
        "--builds",
        action="store_true",
        help="as root: only the blocks that build Holdfast, which takes minutes",
    )
    parser.add_argument(
        "--only",
        nargs="+",
        default=[],
        metavar="PAGE",
        help="only the blocks of these pages, such as docs/cron.md",
    )
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.inside:
        start_inside([UNSHARE] if options.builds else WITH_OWN_NETWORK)
    scratch = options.build.resolve() / "docs"
    scratch.mkdir(exist_ok=True)
    # What the blocks write ends with the namespaces.
    mount("-t", "tmpfs", "tmpfs", scratch)
    try:
        blocks, spans = read(ROOT)
        blocks = [manifests.mark_excerpt(block) for block in blocks if not is_run_elsewhere(block)]
        blocks += manifests.recipes(ROOT)
        blocks += manifests.examples(ROOT, "config", "config/*.yaml")
        blocks += manifests.examples(ROOT, "python", "config/*.py")
        blocks += manifests.examples(ROOT, "c", "*.c")
        blocks += manifests.examples(ROOT, "compose", "compose.yaml")
        blocks += manifests.examples(ROOT, "jobs", "holdfast-jobs.yaml", "holdfast.crontab")
        if options.builds:
            passed = run_builds(blocks, scratch, options.only)
        else:
            world = World(ROOT, options.build.resolve(), scratch)
            passed = run_blocks(blocks, spans, world, options.only)
    except Wrong as wrong:
        sys.exit(str(wrong))
    sys.exit(not passed)


if __name__ == "__main__":
    main()
