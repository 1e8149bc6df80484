"""The loads of the workers in bench/data, and the servers that they need."""
import contextlib
from typing import NamedTuple, TypedDict

from driver.machine import Cores
from driver.measures.packages import LOOPBACK
from driver.servers import Servers, ask, server_with

CLUSTER = "cluster"  # A place, like LOOPBACK and DISTANT.
# As in bench/data/load.h.
KEY_COUNT = 100
FIELD_COUNT = 20


class DataLoad(NamedTuple):
    """`call` is the name of Holdfast's function, and `size` that of a value in bytes."""

    call: str
    callers: int = 1
    size: int = 100
    place: str = LOOPBACK
    is_async: bool = False

    def __str__(self) -> str:
        callers = f"{'async' if self.is_async else 'blocking'} x{self.callers}"
        if self.call == "Acquire":
            return f"{self.call}, {callers}, {self.place}"
        size = f"{self.size} B" if self.size < 1000 else f"{self.size // 1000} kB"
        return f"{self.call}, {callers}, {size}, {self.place}"

    def arguments(self, port: int) -> list[str]:
        words = [self.call, str(self.callers), str(self.size), str(port)]
        if self.is_async:
            words.append("async")
        if self.place == CLUSTER:
            words.append("cluster")
        return words


class Turn(TypedDict):
    """A worker's answer; see bench/data/worker.cc."""

    calls: int
    seconds: float
    cpu: float
    kept_bytes: int


def servers_at(place: str, cores: Cores) -> contextlib.AbstractContextManager[Servers]:
    """For a distant server, the caller has to add a proxy."""
    if place == CLUSTER:
        return Servers(cores, 3, cluster=True)
    return server_with("volatile-lru", cores)


def store_values(servers: Servers, size: int) -> None:
    """Stores what the loads read. In a cluster, all servers but a key's owner refuse it."""
    value = "v" * size
    for port in servers.ports:
        for number in range(KEY_COUNT):
            ask(port, "SET", f"read:{number}", value)
        for number in range(FIELD_COUNT):
            ask(port, "HSET", "read:hash", f"field:{number}", value)
