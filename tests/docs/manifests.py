"""Runs the recipes in docs/examples: Kubernetes manifests, a CI workflow and shell scripts.

There is no Kubernetes or CI service here. The command of each container or step runs as a local
process, with the variables and volumes that the YAML gives it. Dummies replace the user's programs.
"""
import os
import re
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import yaml

from pages import Block, Wrong
from world import HOSTS, LOCKS, PATIENCE_S, World, ask, write

# Apart from Python and JavaScript, all blocks of this page are excerpts of the recipes.
PAGE = "docs/advanced/integrations.md"
EXAMPLES = "docs/examples/"
PASSWORD = "PASSWORD"
PROGRAMS = ("migrate", "report", "cleanup", "worker", "train", "deploy.sh")
# Logs its start, and runs until the test creates the file `finish`.
DUMMY = """#!/bin/sh
echo "$HOLDFAST_NAME $HOLDFAST_FENCE ${CUDA_VISIBLE_DEVICES:--}" >>starts
trap 'exit 0' TERM
until [ -e finish ]; do /bin/sleep 0.05; done
"""
# The test does the restart, because the servers are its child processes.
SSH = """#!/bin/sh
touch "restart-$1"
while [ -e "restart-$1" ]; do /bin/sleep 0.05; done
"""
RESTARTED_HOSTS, RESTARTED_PORT = ("a", "b", "c"), 6500
GITHUB = {
    "GITHUB_SERVER_URL": "https://github.example",
    "GITHUB_REPOSITORY": "shop/shop",
    "GITHUB_RUN_ID": "42",
}

Process = subprocess.Popen[bytes]


@dataclass(frozen=True)
class Command:
    argv: list[str]
    env: dict[str, str]


@dataclass(frozen=True)
class Start:
    """A line of DUMMY's log."""

    lock: str
    fence: int
    device: str


class Trial(ExitStack):
    """The processes of one recipe. They end with the `with` block, and share one output file."""

    def __init__(self, world: World) -> None:
        super().__init__()
        self.world = world
        self._output = world.folder / "output"
        self._output.touch()
        self._running: list[Process] = []
        for name in PROGRAMS:
            write(world.folder / name, DUMMY)

    def start(self, command: Command) -> Process:
        with self._output.open("a") as output:
            process = subprocess.Popen(
                command.argv,
                cwd=self.world.folder,
                env={**self.world.env, **command.env},
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self.callback(kill_group, process)
        self._running.append(process)
        return process

    def interrupt(self, process: Process) -> None:
        self._running.remove(process)
        process.terminate()
        self.expect("an interrupted command fails", process.wait(PATIENCE_S) != 0)

    def output(self) -> str:
        return self._output.read_text()

    def starts(self) -> list[Start]:
        log = self.world.folder / "starts"
        lines = re.findall(r"(\S+) (\d+) (\S+)\n", log.read_text() if log.exists() else "")
        return [Start(lock, int(fence), device) for lock, fence, device in lines]

    def finish_dummies(self) -> None:
        (self.world.folder / "finish").touch()

    def expect(self, what: str, holds: bool) -> None:
        if not holds:
            raise Wrong(f"expected that {what}. Started: {self.starts()}. Output:\n{self.output()}")

    def until(self, what: str, condition: Callable[[], bool]) -> None:
        """Fails early if a process has failed."""
        deadline = time.monotonic() + PATIENCE_S
        while not condition():
            failed = any(process.poll() for process in self._running)
            self.expect(what, not failed and time.monotonic() < deadline)
            time.sleep(0.05)

    def await_success(self, *processes: Process) -> None:
        self.until(
            "the commands exit with 0", lambda: all(process.poll() == 0 for process in processes)
        )

    def await_starts(self, count: int) -> None:
        self.until(f"{count} programs start", lambda: len(self.starts()) >= count)

    def fill_lock(self, command: Command, holders: int) -> list[Process]:
        """Starts the command once for each holder, and once more. The last process has to wait."""
        processes = [self.start(command) for _ in range(holders)]
        self.await_starts(holders)
        processes.append(self.start(command))
        inspect = ["holdfast", "inspect", self.starts()[0].lock]
        self.until(
            "one more command waits",
            lambda: len(self.starts()) > holders
            or "1 in the queue" in self.world.run(inspect, command.env).stdout,
        )
        self.expect(f"only {holders} programs run", len(self.starts()) == holders)
        return processes

    def require_password(self) -> None:
        """Without the Secret, a command cannot fall back on /etc/holdfast.yaml."""
        for server in LOCKS:
            ask(server, f"CONFIG SET requirepass {PASSWORD}")
            self.callback(ask, server, f"AUTH {PASSWORD}\r\nCONFIG SET requirepass ''")


def kill_group(process: Process) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait()


def take_turns(trial: Trial, command: Command, holders: int = 1) -> None:
    processes = trial.fill_lock(command, holders)
    trial.finish_dummies()
    trial.await_success(*processes)
    trial.expect("the waiting program runs, too", len(trial.starts()) == holders + 1)


def recover_once(trial: Trial, command: Command) -> None:
    first = trial.start(command)
    trial.await_starts(1)
    others = trial.start(command), trial.start(command)
    trial.interrupt(first)
    trial.await_starts(2)
    trial.finish_dummies()
    trial.await_success(*others)
    trial.await_success(trial.start(command))
    trial.expect("one pod recovers the job", len(trial.starts()) == 2)


def take_over(trial: Trial, command: Command) -> None:
    leader, standby = trial.fill_lock(command, 1)
    leader.terminate()
    trial.await_success(leader)
    trial.await_starts(2)
    first, second = trial.starts()
    trial.expect("the fencing token increases", second.fence > first.fence)
    standby.terminate()
    trial.await_success(standby)


def probe(trial: Trial, container: Any) -> None:
    ports = {port["name"]: port["containerPort"] for port in container["ports"]}

    def succeeds(kind: str) -> bool:
        request = container[kind]["httpGet"]
        with closing(HTTPConnection("127.0.0.1", ports[request["port"]], PATIENCE_S)) as connection:
            connection.request("GET", request["path"])
            return connection.getresponse().status == 200

    trial.expect("the livenessProbe succeeds", succeeds("livenessProbe"))
    trial.until("the readinessProbe succeeds", lambda: succeeds("readinessProbe"))


def schedule(trial: Trial, command: Command, container: Any) -> None:
    file = command.argv[-1]
    jobs = yaml.safe_load(Path(file).read_text())["jobs"]
    trial.finish_dummies()
    # The jobs run first: a running scheduler could hold the lock of a job that happens to be due.
    for job in jobs:
        trial.await_success(
            trial.start(Command(["holdfast", "jobs", "run", "--file", file, job], command.env))
        )
    trial.expect("each job runs", [start.lock for start in trial.starts()] == list(jobs))
    scheduler = trial.start(command)
    trial.until(
        "the scheduler registers each job",
        lambda: all(f"{job}: registered the schedule" in trial.output() for job in jobs),
    )
    probe(trial, container)
    scheduler.terminate()
    trial.await_success(scheduler)


def objects_of(world: World, kind: str) -> dict[str, Any]:
    """The Kubernetes objects of this kind in all recipes, by name."""
    return {
        document["metadata"]["name"]: document
        for block in recipes(world.root)
        if block.language == "yaml"
        for document in yaml.safe_load_all(block.text)
        if document.get("kind") == kind
    }


def commands_of(world: World, pod: Any) -> Iterator[Command]:
    """Each volume becomes a folder, whose path replaces the mount path in the command."""
    volumes = {volume["name"]: volume for volume in pod.get("volumes", [])}
    for container in pod.get("initContainers", []) + pod["containers"]:
        argv, env = container.get("command"), {}
        for source in container.get("envFrom", []):
            env.update(objects_of(world, "Secret")[source["secretRef"]["name"]]["stringData"])
        for mount in container.get("volumeMounts", []):
            folder = world.folder / mount["name"]
            config_map = volumes[mount["name"]]["configMap"]["name"]
            for name, text in objects_of(world, "ConfigMap")[config_map]["data"].items():
                write(folder / name, text)
            argv = [word.replace(f"{mount['mountPath']}/", f"{folder}/") for word in argv]
        if argv:
            yield Command(argv, env)


def run_pod(trial: Trial, pod: Any, is_cron_job: bool = False) -> None:
    commands = list(commands_of(trial.world, pod))
    while len(commands) > 1:  # Init containers come first.
        trial.await_success(trial.start(commands.pop(0)))
    trial.expect("a container has a command", len(commands) == 1)
    argv = commands[0].argv
    if argv[1] == "schedule":
        schedule(trial, commands[0], pod["containers"][0])
    elif argv[1] == "elect":
        take_over(trial, commands[0])
    elif is_cron_job:
        recover_once(trial, commands[0])
    else:
        take_turns(trial, commands[0])


def run_workflow(trial: Trial, workflow: Any) -> None:
    secrets = {
        f"${{{{ secrets.{name} }}}}": value
        for name, value in objects_of(trial.world, "Secret")["holdfast"]["stringData"].items()
    }
    steps = [step for job in workflow["jobs"].values() for step in job["steps"] if "run" in step]
    trial.expect("one step has commands", len(steps) == 1)
    env = {name: secrets.get(value, value) for name, value in steps[0]["env"].items()}
    take_turns(trial, Command(["bash", "-euc", steps[0]["run"]], {**GITHUB, **env}))


def run_document(trial: Trial, document: Any) -> None:
    match document.get("kind"):
        case "Secret":
            trial.await_success(
                trial.start(
                    Command(["holdfast", "run", "secret", "--", "true"], document["stringData"])
                )
            )
        case "ConfigMap":
            pass  # The pod that mounts it runs it.
        case "Deployment":
            run_pod(trial, document["spec"]["template"]["spec"])
        case "CronJob":
            job = document["spec"]["jobTemplate"]
            run_pod(trial, job["spec"]["template"]["spec"], is_cron_job=True)
        case None:
            run_workflow(trial, document)
        case kind:
            raise Wrong(f"tests/docs/manifests.py cannot run a {kind}")


def share_gpus(trial: Trial) -> None:
    take_turns(trial, Command(["./with-gpu", "./train", "--epochs", "10"], {}), holders=4)
    trial.expect(
        "each job has its own GPU",
        sorted(start.device for start in trial.starts()[:4]) == ["0", "1", "2", "3"],
    )


def restart_servers(trial: Trial) -> None:
    """Has its own servers. They are durable and trusted, so that no restart costs a quarantine."""
    folder = trial.world.folder

    def start_server(host: str) -> Process:
        (folder / host).mkdir(exist_ok=True)
        return trial.start(
            Command(
                [
                    os.environ.get("HOLDFAST_TEST_SERVER") or "redis-server",
                    "--bind",
                    HOSTS[host],
                    "--port",
                    str(RESTARTED_PORT),
                    "--dir",
                    host,
                    "--logfile",
                    "log",
                    "--save",
                    "",
                    "--appendonly",
                    "yes",
                    "--appendfsync",
                    "always",
                ],
                {},
            )
        )

    def stop_server(host: str) -> None:
        servers[host].terminate()
        trial.await_success(servers[host])

    write(folder / "bin/ssh", SSH)
    write(folder / "trusting.yaml", "trustPersistence: true\n")
    env = {
        "HOLDFAST_CONFIG": str(folder / "trusting.yaml"),
        "PATH": f"{folder}/bin:{trial.world.env['PATH']}",
        "HOLDFAST_NODES": ",".join(f"redis://{host}:{RESTARTED_PORT}" for host in RESTARTED_HOSTS),
    }
    servers = {host: start_server(host) for host in RESTARTED_HOSTS}
    trial.until(
        "the servers vote",
        lambda: not trial.world.run(["holdfast", "doctor", "--new-installation"], env).returncode,
    )
    holder = trial.start(Command(["holdfast", "run", "--ttl", "30s", "x", "--", "./worker"], env))
    trial.await_starts(1)

    stop_server("c")
    script = trial.start(Command(["./rolling-restart", *RESTARTED_HOSTS], env))
    trial.until(
        "the script waits while a server is down",
        lambda: "restart: not yet" in trial.output() or "Restarting" in trial.output(),
    )
    trial.expect("nothing restarts while a server is down", "Restarting" not in trial.output())
    servers["c"] = start_server("c")

    for host in RESTARTED_HOSTS:
        request = folder / f"restart-{host}"
        trial.until(f"the script restarts {host}", request.exists)
        stop_server(host)
        servers[host] = start_server(host)
        request.unlink()
    trial.await_success(script)
    trial.finish_dummies()
    trial.await_success(holder)


SCRIPTS = {"with-gpu": share_gpus, "rolling-restart": restart_servers}


def examples(root: Path, language: str, *patterns: str) -> list[Block]:
    """Each matching file of docs/examples as one block."""
    return [
        Block(str(file.relative_to(root)), 1, language, file.read_text())
        for pattern in patterns
        for file in sorted((root / EXAMPLES).glob(pattern))
    ]


def recipes(root: Path) -> list[Block]:
    return examples(root, "yaml", "kubernetes/*.yaml", "deploy-workflow.yaml") + examples(
        root, "script", *SCRIPTS
    )


def mark_excerpt(block: Block) -> Block:
    return replace(block, language="excerpt") if block.page == PAGE else block


def find_excerpt(world: World, block: Block) -> None:
    """The page quotes the files, which are run as a whole."""
    if not any(block.text in recipe.text for recipe in recipes(world.root)):
        raise Wrong(f"no recipe in {EXAMPLES} has this line")


def is_manifest(block: Block) -> bool:
    return block.page.startswith(EXAMPLES) and block.language in ("yaml", "script")


def run(world: World, block: Block) -> None:
    world.grow_old()
    with Trial(world) as trial:
        if block.language == "yaml":
            trial.require_password()
            for document in yaml.safe_load_all(block.text):
                run_document(trial, document)
            return
        name = Path(block.page).name
        write(world.folder / name, block.text)
        SCRIPTS[name](trial)
