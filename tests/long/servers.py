"""Real servers for the long tests, and the programs that they need."""
import argparse
import os
import shutil
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path

import redis
from waiting import PATIENCE_S, Stuck, wait_for

HOST = "127.0.0.1"
MAX_MEMORY = 6 * 1024 * 1024  # Of a server that is meant to evict.


def find_program(name: str) -> str:
    path = shutil.which(name)
    if not path:
        raise argparse.ArgumentTypeError(f"there is no program {name}")
    return os.path.abspath(path)


def default_server() -> str:
    """Returns the program in HOLDFAST_TEST_SERVER, or else the installed server."""
    installed = shutil.which("redis-server") or "valkey-server"
    return find_program(os.environ.get("HOLDFAST_TEST_SERVER") or installed)


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind((HOST, 0))
        return int(probe.getsockname()[1])


class Server:
    """A server process. The test uses `client`, on a Unix socket, and Holdfast the port."""

    def __init__(
        self,
        program: str,
        folder: Path,
        settings: list[str],
        cleanup: ExitStack,
        is_sentinel: bool = False,
    ) -> None:
        folder.mkdir()
        socket_path = folder / "socket"
        self.hash_tag = ""
        self.client = redis.Redis(
            unix_socket_path=str(socket_path), socket_timeout=PATIENCE_S, decode_responses=True
        )
        cleanup.callback(self.client.connection_pool.disconnect)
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
                f'unixsocket "{socket_path}"',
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
        self.client.connection_pool.disconnect()

    def restart(self, keeps_data: bool) -> None:
        """Starts the server again after kill(), on the same port."""
        if not keeps_data:
            shutil.rmtree(self._folder / "appendonlydir")
        wait_for("the server's port", self._launch)

    def _launch(self) -> bool:
        self._process = subprocess.Popen(self._command, cwd=self._folder, stdin=subprocess.DEVNULL)
        self._cleanup.callback(self._process.wait)
        self._cleanup.callback(self._process.kill)
        wait_for("a server", lambda: self._has_exited() or self._answers(), interval_s=0.05)
        if self._has_exited():
            return False
        return True

    def _has_exited(self) -> bool:
        return self._process.poll() is not None

    def _answers(self) -> bool:
        try:
            self.client.ping()
        except redis.ConnectionError:  # Also while the server loads its data.
            return False
        return True


def urls(servers: list[Server]) -> str:
    return ",".join(f"redis://{HOST}:{server.port}" for server in servers)
