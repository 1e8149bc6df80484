"""An imitated managed service: a master and a replica behind one address, which is also a cache."""
import json
import os
import subprocess
import tempfile
import threading
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import redis
from neighbor import GUARD, Neighbor
from relay import Relay
from servers import HOST, MAX_MEMORY, Server
from waiting import PATIENCE_S, Stuck, wait_for

Call = subprocess.Popen[str]

SETTINGS = [
    'save ""',
    f"maxmemory {MAX_MEMORY}",
    "maxmemory-policy volatile-lru",
    "repl-backlog-size 1mb",  # Valkey's default would fill the memory.
    "repl-diskless-sync-delay 0",
    'rename-command CONFIG ""',
]
CACHE_STEP_S = 0.1
# By default, a call without a wait fails if a busy host delays its handshake by 1.5 s.
PATIENT_TIMEOUTS = "?commandTimeout=8000&connectTimeout=8000"


def follow(replica: Server, master: Server) -> None:
    replica.client.execute_command("REPLICAOF", HOST, master.port)
    await_sync(replica, master)


def await_sync(replica: Server, master: Server) -> None:
    def is_in_sync() -> bool:
        state = replica.client.info("replication")
        is_online = master.client.info("replication").get("slave0", {}).get("state") == "online"
        is_settled = state["master_failover_state"] == "no-failover"
        return bool(is_online and is_settled and state.get("master_link_status") == "up")

    wait_for("a replica", is_in_sync, interval_s=0.05)


class Service:
    """All clients trust its failovers. They run in `folder`."""

    def __init__(
        self, program: str, server: str, max_ttl_s: int, cleanup: ExitStack, is_patient: bool
    ) -> None:
        self.folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        self.master = Server(server, self.folder / "first", SETTINGS, cleanup)
        self.replica = Server(server, self.folder / "second", SETTINGS, cleanup)
        self.address = Relay(self.master.port, cleanup)
        self._url = self.address.url + (PATIENT_TIMEOUTS if is_patient else "")
        self._program = program
        self._max_ttl_s = max_ttl_s
        self._cleanup = cleanup
        follow(self.replica, self.master)
        self.need("init", "--new-installation")
        # A promoted server's quarantine counts from its start.
        wait_for("the replica to age", lambda: self._replica_uptime_s() > max_ttl_s + 1)

    def _replica_uptime_s(self) -> int:
        return int(self.replica.client.info("server")["uptime_in_seconds"])

    def start(self, *words: str, program: str = "", errors: int = subprocess.PIPE) -> Call:
        call = subprocess.Popen(
            [program or self._program, *words],
            cwd=self.folder,
            env={
                "PATH": os.environ["PATH"],
                "HOLDFAST_NODES": self._url,
                "HOLDFAST_MAX_TTL": f"{self._max_ttl_s}s",
                "HOLDFAST_TRUST_FAILOVER": "true",
            },
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            text=True,
        )
        self._cleanup.callback(call.communicate)
        self._cleanup.callback(call.kill)
        return call

    def need(self, *words: str, program: str = "") -> str:
        """Runs the program, which must succeed, and returns its output."""
        return output_of(self.start(*words, program=program))

    def hold(self, name: str, *options: str) -> Call:
        """Holds a lock until the file NAME.stop exists. The file NAME gets its fencing token."""
        script = f"echo $HOLDFAST_FENCE >{name}; until [ -e {name}.stop ]; do sleep 0.1; done"
        holder = self.start("run", *options, name, "--", "sh", "-c", script)
        wait_for(f"the lock {name}", lambda: self.lines_of(name), interval_s=0.05)
        return holder

    def stop_holding(self, name: str) -> None:
        (self.folder / f"{name}.stop").touch()

    def lines_of(self, name: str) -> list[str]:
        file = self.folder / name
        return file.read_text().splitlines() if file.exists() else []

    def history_of(self, job: str) -> dict[str, Any]:
        history: dict[str, Any] = json.loads(self.need("jobs", "history", "--json", job))
        return history

    def guard(self) -> dict[str, str]:
        fields = ["till", "replaced"]
        return dict(zip(fields, self.master.client.hmget(GUARD, fields)))

    def swap_roles(self) -> None:
        """Promotes the replica without losing a write. The address stays where it is."""
        await_sync(self.replica, self.master)
        self.master.client.execute_command("FAILOVER")
        wait_for("the promotion", lambda: self._is_master(self.replica), interval_s=0.01)
        self.master, self.replica = self.replica, self.master

    def promote_beside_master(self) -> None:
        """Promotes the replica while the master goes on. The address stays where it is."""
        await_sync(self.replica, self.master)
        # WAIT counts only the writes of its own connection.
        self.master.client.pipeline(transaction=False).incr("writes").wait(1, 0).execute()
        self.replica.client.execute_command("REPLICAOF", "NO", "ONE")
        self.master, self.replica = self.replica, self.master

    def switch_address(self, cuts_connections: bool) -> None:
        self.address.lead_to(self.master.port)
        if cuts_connections:
            self.address.cut(for_good=False)

    @staticmethod
    def _is_master(server: Server) -> bool:
        return bool(server.client.info("replication")["role"] == "master")

    def fill_cache(self) -> None:
        """Writes to the master from now on, so that it evicts idle keys within seconds."""
        caches = {each.port: Neighbor(each, "cache") for each in (self.master, self.replica)}
        is_over = threading.Event()

        def write() -> None:
            while not is_over.wait(CACHE_STEP_S):
                with suppress(redis.RedisError):  # The master has just become a replica.
                    caches[self.master.port].step()

        thread = threading.Thread(target=write)
        thread.start()
        self._cleanup.callback(thread.join)
        self._cleanup.callback(is_over.set)
        wait_for("an eviction", lambda: self.master.client.info("stats")["evicted_keys"] > 0)


def output_of(call: Call) -> str:
    """Waits for a call that must succeed."""
    output, errors = call.communicate(timeout=PATIENCE_S)
    if call.returncode != 0:
        raise Stuck(f"{call.args!r} exited with {call.returncode}: {errors}")
    return output
