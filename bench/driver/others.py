"""Servers of other lock services: three of etcd, or of ZooKeeper, on free loopback ports."""
import abc
import glob
import os
import socket
import subprocess
import time
import urllib.request

from driver.machine import Cores, pinned
from driver.servers import Group, await_port, free_port

START_TIMEOUT_S = 30
NODES = 3


class Others(Group, abc.ABC):
    """The servers of one service, which have elected a leader when the constructor returns."""

    def __init__(self, cores: Cores) -> None:
        super().__init__()
        self.ports = [free_port() for _ in range(NODES)]
        self.peer_ports = [free_port() for _ in range(NODES)]
        try:
            for index in range(NODES):
                self._start(cores, index)
            for port, process in zip(self.ports, self.processes):
                await_port(port, process, type(self).__name__)
            self._await_leader()
        except BaseException:
            self.close()
            raise

    @abc.abstractmethod
    def command(self, index: int, folder: str) -> list[str]:
        """Returns the command that starts a server, which may keep its files in `folder`."""

    @abc.abstractmethod
    def is_serving(self, port: int) -> bool:
        """Tells whether the server on this port knows a leader."""

    def _start(self, cores: Cores, index: int) -> None:
        folder = os.path.join(self.folder, str(index))
        os.mkdir(folder)
        with open(os.path.join(folder, "log"), "w", encoding="utf-8") as log:
            command = pinned(cores.servers, self.command(index, folder))
            self.processes.append(subprocess.Popen(command, stdout=log, stderr=log))

    def _await_leader(self) -> None:
        deadline = time.monotonic() + START_TIMEOUT_S
        while not all(self.is_serving(port) for port in self.ports):
            if time.monotonic() > deadline:
                raise RuntimeError(f"{type(self).__name__} has no leader")
            time.sleep(0.1)


class Etcd(Others):
    def command(self, index: int, folder: str) -> list[str]:
        client = f"http://127.0.0.1:{self.ports[index]}"
        peer = f"http://127.0.0.1:{self.peer_ports[index]}"
        members = ",".join(
            f"n{i}=http://127.0.0.1:{port}" for i, port in enumerate(self.peer_ports)
        )
        return [
            "etcd",
            "--name",
            f"n{index}",
            "--data-dir",
            os.path.join(folder, "data"),
            "--listen-client-urls",
            client,
            "--advertise-client-urls",
            client,
            "--listen-peer-urls",
            peer,
            "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster",
            members,
            "--initial-cluster-state",
            "new",
        ]

    def is_serving(self, port: int) -> bool:
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{port}/health") as health:
                text: bytes = health.read()
                return b'"true"' in text
        except OSError:
            return False


class ZooKeeper(Others):
    def __init__(self, cores: Cores) -> None:
        self.election_ports = [free_port() for _ in range(NODES)]
        super().__init__(cores)

    def command(self, index: int, folder: str) -> list[str]:
        members = [
            f"server.{i}=127.0.0.1:{self.peer_ports[i]}:{self.election_ports[i]}"
            for i in range(NODES)
        ]
        settings = [
            f"dataDir={folder}",
            f"clientPort={self.ports[index]}",
            "clientPortAddress=127.0.0.1",
            "tickTime=2000",
            "initLimit=10",
            "syncLimit=5",
            "admin.enableServer=false",
            "maxClientCnxns=0",
            *members,
        ]
        config = os.path.join(folder, "zoo.cfg")
        for path, text in (
            (config, "\n".join(settings)),
            (os.path.join(folder, "myid"), str(index)),
        ):
            with open(path, "w", encoding="utf-8") as file:
                file.write(text + "\n")
        return [
            "java",
            "-Xmx256m",
            "-cp",
            ":".join(glob.glob("/usr/share/java/*.jar")),
            "org.apache.zookeeper.server.quorum.QuorumPeerMain",
            config,
        ]

    def is_serving(self, port: int) -> bool:
        with socket.create_connection(("127.0.0.1", port), timeout=START_TIMEOUT_S) as connection:
            connection.sendall(b"srvr")
            with connection.makefile("rb") as reply:
                return b"Mode:" in reply.read()
