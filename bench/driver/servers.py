"""redis-servers that belong to the benchmark. They listen on free loopback ports, and write nothing
to disk unless they are asked to."""
import contextlib
import dataclasses
import os
import shutil
import signal
import socket
import subprocess
import tempfile
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import Self

from driver.machine import Cores, pinned

START_TIMEOUT_S = 10

# The nodes of a cluster listen on a second port, which is higher by this number.
BUS_OFFSET = 10_000

# Clients send these commands to ask for locks. Servers count others, too: those that scripts call,
# and INFO.
SCRIPTS = ("evalsha", "eval")


def free_port() -> int:
    """Returns a port that leaves room for the second one of a cluster's node."""
    while True:
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", 0))
            port: int = probe.getsockname()[1]
        if port + BUS_OFFSET < 65_536:
            return port


def ask(port: int, *words: str) -> str:
    """Sends one command to a server, and returns its reply, which is a line or a bulk string; empty
    for nil."""
    request = f"*{len(words)}\r\n" + "".join(f"${len(w)}\r\n{w}\r\n" for w in words)
    with socket.create_connection(("127.0.0.1", port), timeout=START_TIMEOUT_S) as connection:
        connection.sendall(request.encode())
        with connection.makefile("rb") as reply:
            line = reply.readline().decode().strip()
            if not line.startswith("$"):
                return line
            return reply.read(max(int(line[1:]), 0)).decode()


def await_port(port: int, process: subprocess.Popen[bytes], what: str) -> None:
    deadline = time.monotonic() + START_TIMEOUT_S
    while time.monotonic() < deadline:
        if process.poll() is not None:
            raise RuntimeError(f"{what} ended at once, with exit status {process.returncode}")
        try:
            socket.create_connection(("127.0.0.1", port), timeout=1).close()
            return
        except OSError:
            time.sleep(0.01)
    raise RuntimeError(f"{what} does not listen on port {port}")


class Servers:
    """redis-servers, which have started when the constructor returns. `under` is a command that
    runs each of them, in a folder of its own. The servers and their folders are removed by close(),
    or at the end of a `with`."""

    def __init__(
        self,
        cores: Cores,
        count: int,
        appendfsync: str = "",
        cluster: bool = False,
        under: Sequence[str] = (),
    ) -> None:
        self.folder = tempfile.mkdtemp(prefix="holdfast-bench.")
        self.ports: list[int] = []
        self.processes: list[subprocess.Popen[bytes]] = []
        try:
            for _ in range(count):
                self._start(cores, appendfsync, cluster, under)
            if cluster:
                self._join()
        except BaseException:
            self.close()
            raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        for process in self.processes:
            process.kill()
        for process in self.processes:
            process.wait()
        shutil.rmtree(self.folder, ignore_errors=True)

    @property
    def urls(self) -> list[str]:
        return [f"redis://127.0.0.1:{port}" for port in self.ports]

    def _start(self, cores: Cores, appendfsync: str, cluster: bool, under: Sequence[str]) -> None:
        port = free_port()
        folder = os.path.join(self.folder, str(port))
        os.mkdir(folder)
        command = [
            *under,
            "redis-server",
            "--port",
            str(port),
            "--bind",
            "127.0.0.1",
            "--save",
            "",
            "--dir",
            folder,
            "--logfile",
            os.path.join(folder, "log"),
            "--appendonly",
            "yes" if appendfsync else "no",
        ]
        if appendfsync:
            command += ["--appendfsync", appendfsync]
        if cluster:
            command += ["--cluster-enabled", "yes"]
        process = subprocess.Popen(pinned(cores.servers, command), cwd=folder)
        self.ports.append(port)
        self.processes.append(process)
        await_port(port, process, "redis-server")

    def _join(self) -> None:
        addresses = [f"127.0.0.1:{port}" for port in self.ports]
        command = ["redis-cli", "--cluster", "create", *addresses, "--cluster-yes"]
        made = subprocess.run(command, capture_output=True, text=True, check=False)
        if made.returncode != 0:
            raise RuntimeError(f"redis-cli could not make a cluster: {made.stdout}{made.stderr}")
        deadline = time.monotonic() + START_TIMEOUT_S
        while any("cluster_state:ok" not in ask(port, "CLUSTER", "INFO") for port in self.ports):
            if time.monotonic() > deadline:
                raise RuntimeError("the cluster is not ready")
            time.sleep(0.05)

    def stop(self, index: int) -> None:
        """Makes a server silent: its connections stay, but it answers nothing."""
        self.processes[index].send_signal(signal.SIGSTOP)


@contextlib.contextmanager
def server_with(policy: str, cores: Cores, under: Sequence[str] = ()) -> Iterator[Servers]:
    """Starts one server with this `maxmemory-policy`."""
    with Servers(cores, 1, under=under) as servers:
        ask(servers.ports[0], "CONFIG", "SET", "maxmemory-policy", policy)
        yield servers


@contextlib.contextmanager
def master_with_replica(cores: Cores) -> Iterator[str]:
    """Yields the master's URL once its replica is online."""
    with Servers(cores, 2) as servers:
        master, replica = servers.ports
        ask(master, "CONFIG", "SET", "repl-diskless-sync-delay", "0")
        ask(replica, "REPLICAOF", "127.0.0.1", str(master))
        deadline = time.monotonic() + START_TIMEOUT_S
        while "state=online" not in ask(master, "INFO", "replication"):
            if time.monotonic() > deadline:
                raise RuntimeError("the replica is not online")
            time.sleep(0.05)
        yield servers.urls[0]


@dataclasses.dataclass
class Counters:
    """What servers have done, by their own count."""

    commands: int = 0
    script_us: int = 0
    cpu_s: float = 0
    bytes_in: int = 0
    bytes_out: int = 0
    executed: int = 0  # All commands, also those that scripts call.
    reads: int = 0  # Commands that arrive together take one read, up to 16 kB.
    connections: int = 0

    @classmethod
    def of(cls, servers: Servers, sent: Iterable[str] = SCRIPTS) -> Self:
        """Adds up what all of `servers` have done so far. Of the commands, only `sent` count."""
        total = cls()
        for port in servers.ports:
            info = dict(
                line.split(":", 1) for line in ask(port, "INFO", "all").split("\r\n") if ":" in line
            )
            total.cpu_s += float(info["used_cpu_user"]) + float(info["used_cpu_sys"])
            total.bytes_in += int(info["total_net_input_bytes"])
            total.bytes_out += int(info["total_net_output_bytes"])
            total.executed += int(info["total_commands_processed"])
            total.reads += int(info["total_reads_processed"])
            total.connections += int(info["total_connections_received"])
            for command in sent:
                text = info.get(f"cmdstat_{command}", "calls=0,usec=0")
                fields = dict(field.split("=") for field in text.split(","))
                total.commands += int(fields["calls"])
                total.script_us += int(fields["usec"]) if command in SCRIPTS else 0
        return total

    def since(self, before: "Counters") -> "Counters":
        return Counters(
            self.commands - before.commands,
            self.script_us - before.script_us,
            self.cpu_s - before.cpu_s,
            self.bytes_in - before.bytes_in,
            self.bytes_out - before.bytes_out,
            self.executed - before.executed,
            self.reads - before.reads,
            self.connections - before.connections,
        )
