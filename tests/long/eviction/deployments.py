"""Starts servers with little memory: one, three, a cluster or a Sentinel group."""
from contextlib import ExitStack
from pathlib import Path

from servers import HOST, MAX_MEMORY, Server, urls
from waiting import wait_for

LAYOUTS = ["one", "three", "cluster", "sentinel"]
# The hash tags of the default seats, and the slots of the master that has each.
SEATS = {"{54h}": (0, 5460), "{fjl}": (5461, 10922), "{1x3}": (10923, 16383)}
NEVER_MS = 3600 * 1000  # A busy host must not cause a failover.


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
            master.client.execute_command("CLUSTER", "SET-CONFIG-EPOCH", epoch)
            master.client.execute_command("CLUSTER", "ADDSLOTSRANGE", *SEATS[hash_tag])
        for number, master in enumerate(self.masters):
            for other in self.masters[:number]:
                master.client.execute_command("CLUSTER", "MEET", HOST, other.port, other.bus_port)

        def is_ready(master: Server) -> bool:
            return "cluster_state:ok" in master.client.execute_command("CLUSTER", "INFO")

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
            entries = master.client.info("replication").values()
            return sum(isinstance(each, dict) and each["state"] == "online" for each in entries)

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
        copies = sum(master.client.exists(master.hash_tag + key) for master in self.masters)
        return bool(2 * copies < len(self.masters))
