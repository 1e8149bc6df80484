"""Starts servers with little memory: one, three, a cluster or a Sentinel group."""
import shutil
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path
from typing import Any

from waiting import PATIENCE_S, Stuck, wait_for

HOST = "127.0.0.1"
MAX_MEMORY = 6 * 1024 * 1024
LAYOUTS = ["one", "three", "cluster", "sentinel"]
# The hash tags of the default seats, and the slots of the master that has each.
SEATS = {"{54h}": (0, 5460), "{fjl}": (5461, 10922), "{1x3}": (10923, 16383)}
NEVER_MS = 3600 * 1000  # A busy host must not cause a failover.


class Refused(Exception):
    """A server has replied with an error."""


class Connection:
    """A minimal Redis client, which returns an error reply as a Refused object."""

    def __init__(self, path: Path) -> None:
        with socket.socket(socket.AF_UNIX) as endpoint:
            endpoint.settimeout(PATIENCE_S)
            endpoint.connect(str(path))
            self._stream = endpoint.makefile("rwb")

    def close(self) -> None:
        self._stream.close()

    def send(self, *words: object) -> None:
        parts = [f"${len(str(word))}\r\n{word}\r\n" for word in words]
        self._stream.write(f"*{len(parts)}\r\n{''.join(parts)}".encode())
        self._stream.flush()

    def receive(self) -> Any:
        line = self._stream.readline().decode()
        if not line:
            raise ConnectionError("the server has closed the connection")
        kind, text = line[0], line[1:-2]
        if kind == "-":
            return Refused(text)
        if kind == "+":
            return text
        number = int(text)
        if kind == ":":
            return number
        if number < 0:
            return None
        if kind == "*":
            return [self.receive() for _ in range(number)]
        return self._stream.read(number + 2)[:-2].decode()

    def call(self, *words: object) -> Any:
        """Returns the reply to a command, and raises an error reply."""
        self.send(*words)
        reply = self.receive()
        if isinstance(reply, Refused):
            raise reply
        return reply


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind((HOST, 0))
        return int(probe.getsockname()[1])


class Server:
    """A server process. The test uses its Unix socket, and Holdfast its port."""

    def __init__(
        self,
        program: str,
        folder: Path,
        settings: list[str],
        cleanup: ExitStack,
        is_sentinel: bool = False,
    ) -> None:
        folder.mkdir()
        self.socket_path = folder / "socket"
        self.hash_tag = ""
        command = [program, str(folder / "redis.conf")]
        if is_sentinel:
            command.append("--sentinel")
        self._command = command
        self._folder = folder
        self._cleanup = cleanup

        # Another process may take a free port before the server does.
        for _ in range(5):
            self.port = free_port()
            self.bus_port = free_port()
            lines = [
                f"bind {HOST}",
                f"port {self.port}",
                f"cluster-port {self.bus_port}",
                f'unixsocket "{self.socket_path}"',
                "logfile log",
                *settings,
            ]
            (folder / "redis.conf").write_text("\n".join(lines) + "\n")
            if self._launch():
                return
        raise Stuck(f"{program} does not start")

    def kill(self) -> None:
        self._process.kill()
        self._process.wait()

    def restart(self, keeps_data: bool) -> None:
        """Starts the server again after kill(), on the same port."""
        if not keeps_data:
            shutil.rmtree(self._folder / "appendonlydir")
        wait_for("the server's port", self._launch)

    def _launch(self) -> bool:
        self._process = subprocess.Popen(self._command, cwd=self._folder, stdin=subprocess.DEVNULL)
        self._cleanup.callback(self._process.wait)
        self._cleanup.callback(self._process.kill)
        wait_for("a server", lambda: self._has_exited() or self._connect(), interval_s=0.05)
        if self._has_exited():
            return False
        self._cleanup.callback(self.connection.close)
        return True

    def _has_exited(self) -> bool:
        return self._process.poll() is not None

    def _connect(self) -> bool:
        try:
            self.connection = Connection(self.socket_path)
            self.connection.call("PING")
        except (OSError, Refused):  # A server refuses PING while it loads its data.
            return False
        return True


def urls(servers: list[Server]) -> str:
    return ",".join(f"redis://{HOST}:{server.port}" for server in servers)


class Deployment:
    """The servers of one trial. `masters` store the locks, and `environment` names them."""

    def __init__(
        self, program: str, layout: str, policy: str, folder: Path, cleanup: ExitStack
    ) -> None:
        self._program = program
        self._folder = folder
        self._cleanup = cleanup
        self._settings = [
            'save ""',
            f"maxmemory {MAX_MEMORY}",
            f"maxmemory-policy {policy}",
            "notify-keyspace-events Ee",
        ]
        if layout == "cluster":
            self._start_cluster()
        elif layout == "sentinel":
            self._start_sentinel_group()
        else:
            self.masters = self._start("master", 3 if layout == "three" else 1, self._settings)
            self.environment = {"HOLDFAST_NODES": urls(self.masters)}

    def _start(self, role: str, count: int, settings: list[str]) -> list[Server]:
        folders = [self._folder / f"{role}{number}" for number in range(count)]
        return [
            Server(self._program, folder, settings, self._cleanup, role == "sentinel")
            for folder in folders
        ]

    def _start_cluster(self) -> None:
        settings = [*self._settings, "cluster-enabled yes", "cluster-node-timeout 30000"]
        self.masters = self._start("master", len(SEATS), settings)
        for epoch, (master, hash_tag) in enumerate(zip(self.masters, SEATS), start=1):
            master.hash_tag = hash_tag
            master.connection.call("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            master.connection.call("CLUSTER", "ADDSLOTSRANGE", *SEATS[hash_tag])
        for number, master in enumerate(self.masters):
            for other in self.masters[:number]:
                master.connection.call("CLUSTER", "MEET", HOST, other.port, other.bus_port)

        def is_ready(master: Server) -> bool:
            return "cluster_state:ok" in master.connection.call("CLUSTER", "INFO")

        wait_for("the cluster", lambda: all(map(is_ready, self.masters)))
        self.environment = {"HOLDFAST_CLUSTER": urls(self.masters)}

    def _start_sentinel_group(self) -> None:
        settings = [
            *self._settings,
            "min-replicas-to-write 1",
            "repl-backlog-size 16kb",
            "repl-diskless-sync-delay 0",
        ]
        self.masters = self._start("master", 1, settings)
        master = self.masters[0]
        replicas = self._start("replica", 2, [*settings, f"replicaof {HOST} {master.port}"])

        def count_online_replicas() -> int:
            return int(master.connection.call("INFO", "replication").count("state=online"))

        wait_for("the replicas", lambda: count_online_replicas() == len(replicas))
        sentinels = self._start(
            "sentinel",
            3,
            [
                f"sentinel monitor locks {HOST} {master.port} 2",
                f"sentinel down-after-milliseconds locks {NEVER_MS}",
            ],
        )
        self.environment = {
            "HOLDFAST_SENTINEL": urls(sentinels),
            "HOLDFAST_SENTINEL_MASTER": "locks",
        }

    def lacks(self, key: str) -> bool:
        """Whether a majority lacks the key. EXISTS does not count as a use of it."""
        copies = sum(
            master.connection.call("EXISTS", master.hash_tag + key) for master in self.masters
        )
        return bool(2 * copies < len(self.masters))
