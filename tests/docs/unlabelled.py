"""The blocks without a language: what their text looks like says what they are."""
import contextlib
import itertools
import re
import shlex
import subprocess
from collections.abc import Callable

import console
import shell
from pages import Block, Wrong
from world import World

NODES = ("a", "b", "c")


def run_acl(world: World, block: Block) -> None:
    """The user that the line makes can lock."""
    for host in NODES:
        answer = world.run(["redis-cli", "-h", host], text=block.text).stdout.strip()
        if answer != "OK":
            raise Wrong(f"redis-server answers: {answer}")
    user, password = re.findall(r"SETUSER (\S+) .*>(\S+)", block.text)[0]
    nodes = ",".join(f"redis://{user}:{password}@{host}" for host in NODES)
    shell.run_text(world, block, "holdfast run -n report -- true", {"HOLDFAST_NODES": nodes})


def compare_command(world: World, block: Block) -> None:
    """The block has the words that a client sends, with <names> for those that change."""
    shown = re.findall(r"<[^>]*>|\S+", block.text)
    script = re.findall(r"<sha1 of (\w+\.lua)>", block.text)[0]
    shown[1] = (
        (world.build / "lua" / script).read_text().split()[-1]
    )  # The file ends with its hash.
    lock = next(word.removeprefix("lock:") for word in shown if word.startswith("lock:"))
    nodes = ",".join(f"redis://{host}" for host in NODES)
    sent: list[list[str]] = []
    # A client may get its quorum before it has connected to the last node, so all are monitored.
    with contextlib.ExitStack() as stack:
        outputs = []
        for host in NODES:
            monitor = stack.enter_context(
                subprocess.Popen(
                    ["redis-cli", "-h", host, "MONITOR"], stdout=subprocess.PIPE, text=True
                )
            )
            stack.callback(monitor.terminate)
            assert monitor.stdout
            monitor.stdout.readline()  # From now on it shows all commands.
            outputs.append(monitor.stdout)
        ends = "".join(f"; redis-cli -h {host} ECHO end" for host in NODES)
        shell.run_text(world, block, f"holdfast run -n --nodes {nodes} {lock} -- true{ends}")
        for output in outputs:
            lines = itertools.takewhile(lambda line: not line.endswith('"ECHO" "end"\n'), output)
            sent += [shlex.split(line.partition("] ")[2]) for line in lines if shown[1] in line]
    if not any(
        len(words) == len(shown)
        and all(word == given or given.startswith("<") for word, given in zip(words, shown))
        for words in sent
    ):
        raise Wrong(f"the program does not send this, but {sent}")


def run_crontab(world: World, block: Block) -> None:
    """As cron does: variables, and behind the time a command for sh, in which % ends the line."""
    world.grow_old()
    env = dict(re.findall(r"^(\w+)=(.*)$", block.text, re.MULTILINE))
    if "TEXTFILE_DIR" in env:  # The test has no node exporter.
        env["TEXTFILE_DIR"] = str(world.folder)
    commands = re.findall(r"^(?:[-0-9*/,]+ ){5}(.*)$", block.text, re.MULTILINE)
    for command in commands:
        if "%" in command:
            raise Wrong("cron takes % for the end of the line")
        end = world.run(["sh", "-c", command], env)
        if end.returncode:
            raise Wrong(f"'{command}' exits with {end.returncode}:\n{end.stdout}")
    shell.run_text(world, block, "", env)


def find_mutant(world: World, block: Block) -> None:
    mutants = (world.root / "tests/sim/mutants").glob("*/*.mutant")
    if block.text not in [mutant.read_text() for mutant in mutants]:
        raise Wrong("tests/sim/mutants has no such mutant")


def find_classes(world: World, block: Block) -> None:
    headers = "".join(file.read_text() for file in (world.root / "lib").rglob("*.h"))
    for name in re.findall(r"(?:^|[─▶] )([A-Z]\w+)", block.text, re.MULTILINE):
        if f"class {name} " not in headers:
            raise Wrong(f"lib has no class {name}")


def find_folders(world: World, block: Block) -> None:
    """The diagram names every folder of C++ sources in lib."""
    folders = {file.parent.name for file in (world.root / "lib").rglob("*.cc")}
    if missing := folders - set(re.findall(r"\w+", block.text)):
        raise Wrong(f"the diagram lacks these folders: {missing}")


def compare_log(world: World, block: Block) -> None:
    """A job that exits with 3 logs these lines, apart from the times and the command."""
    world.grow_old()
    (world.folder / "log.yaml").write_text("jobs: {nightly-report: {every: 1h, command: exit 3}}")
    nodes = ",".join(f"redis://{host}" for host in NODES)
    end = world.run(
        ["holdfast", "jobs", "run", "--file", "log.yaml", "nightly-report"],
        {"HOLDFAST_NODES": nodes},
    )
    times = re.compile(r"\S+Z|(took|command:) [^)]+")
    shown, logged = (set(times.sub("", text).splitlines()) for text in (block.text, end.stdout))
    if not shown <= logged:
        raise Wrong(f"the program logs: {end.stdout}")


def compare_after_run(world: World, block: Block, command: str, *options: str) -> None:
    """`holdfast jobs` prints this after nightly-report has run `command`."""
    (world.folder / "jobs.yaml").write_text(
        f"jobs:\n  nightly-report: {{every: 1d, command: {command}}}\n"
        "  cleanup: {every: 15m, command: exit 0}\n"
    )
    world.run(["holdfast", "jobs", "run", "--file", "jobs.yaml", "nightly-report"])
    end = world.run(["holdfast", "jobs", *options])
    if not console.matches(block.text, end.stdout):
        raise Wrong(f"the program prints:\n{end.stdout}")


def compare_job_table(world: World, block: Block) -> None:
    """With a scheduler, `holdfast jobs` prints a table with this heading.

    The rows are an excerpt of a file that tests/cli/jobs/job_table_test.cc compares.
    """
    table = (world.root / "tests/cli/jobs/job_table.txt").read_text()
    if missing := set(block.text.splitlines()) - set(table.splitlines()):
        raise Wrong(f"tests/cli/jobs/job_table.txt lacks these lines: {missing}")
    (world.folder / "jobs.yaml").write_text("jobs: {cleanup: {every: 15m, command: exit 0}}")
    end = world.run(
        [
            "sh",
            "-c",
            "holdfast schedule jobs.yaml & "
            "until holdfast jobs | grep -q '^cleanup'; do sleep 0.1; done; "
            "holdfast jobs; kill $!; wait",
        ]
    )
    shown, printed = (
        [line.split() for line in text.splitlines() if line.isupper()]
        for text in (block.text, end.stdout)
    )
    if shown != printed:
        raise Wrong(f"the program prints:\n{end.stdout}")


def compare_job_problem(world: World, block: Block) -> None:
    compare_after_run(world, block, "exit 3", "--check")


def find_job_metrics(world: World, block: Block) -> None:
    """tests/cli/jobs/listen_test.cc gives this expression to Prometheus."""
    page = (world.root / "docs/reference/monitoring.md").read_text()
    reference = page.partition("\n## Job metrics\n")[2].partition("\n## ")[0]
    for name in re.findall(r"holdfast_\w+", block.text):
        if f"`{name}`" not in reference:
            raise Wrong(f"there is no metric {name}")


KINDS: dict[str, Callable[[World, Block], None]] = {
    r"ACL SETUSER ": run_acl,
    r"EVALSHA ": compare_command,
    r"(Engine|NativeClient|SchedulerIo) ": find_classes,
    r"lib\n": find_folders,
    r"holdfast: nightly-report: ": compare_log,
    r"JOB +STATE ": compare_job_table,
    r"nightly-report: failed: ": compare_job_problem,
    r"time\(\) - ": find_job_metrics,
    r"# .*\n--- lib/": find_mutant,
    r"((\w+=|# ).*\n)*([-0-9*/,]+ ){5}": run_crontab,
}


def run(world: World, block: Block) -> None:
    for pattern, runner in KINDS.items():
        if re.match(pattern, block.text):
            runner(world, block)
            return
    raise Wrong(
        "no test knows what this is: give the block its language (as ```sh), or its text "
        "a line in KINDS of tests/docs/unlabelled.py"
    )
