"""Another application, which fills a server's memory, and a listener for what that evicts."""
from contextlib import ExitStack

import redis
from servers import MAX_MEMORY, Server

GUARD = "holdfast:guard"
# The TTL in seconds that each load gives its keys, or 0 for none.
LOADS = {"cache": 3600, "no-ttl": 0}

# Few large values fill the memory with little work. At this rate, they are replaced every 3 s.
VALUE_BYTES = 60_000
VALUES_PER_STEP = 5
# If the server can evict no more, it stays full for some steps. Then the application deletes
# values, because a full server would refuse a second holder even without protection.
STEPS_WHILE_FULL = 6
VALUES_TO_DELETE = 20

# The reads make the LFU policies prefer Holdfast's keys. They also use the guard, as the locks of
# other clients would, so that `allkeys-*` does not only test the quarantine.
WRITE_VALUE = """
local key, guard = KEYS[1], KEYS[2]
local size, ttl_s = ARGV[1], ARGV[2]
redis.call('SETRANGE', key, size, 'x')
if ttl_s ~= '0' then
  redis.call('EXPIRE', key, ttl_s)
end
local reads = {}
for i = 1, 200 do
  reads[2 * i - 1], reads[2 * i] = key, guard
end
redis.call('TOUCH', unpack(reads))
"""


class Neighbor:
    def __init__(self, server: Server, load: str) -> None:
        self._client = server.client
        self._hash_tag = server.hash_tag
        self._ttl_s = LOADS[load]
        self._script = self._client.script_load(WRITE_VALUE)
        self._keys: list[str] = []
        self._write_count = 0
        self._refused_steps = 0
        self.was_refused = False

    def _write(self) -> bool:
        """Writes a value, and returns whether the server had room for it."""
        self._write_count += 1
        key = f"{self._hash_tag}value:{self._write_count}"
        guard = self._hash_tag + GUARD
        try:
            self._client.evalsha(self._script, 2, key, guard, VALUE_BYTES, self._ttl_s)
        except redis.ResponseError as refusal:
            # A replica may lag on a busy host.
            if "NOREPLICAS" in str(refusal):
                return False
            if "maxmemory" not in str(refusal):
                raise
            self.was_refused = True
            return False
        self._keys.append(key)
        return True

    def _used_memory(self) -> int:
        return int(self._client.info("memory")["used_memory"])

    def fill(self) -> None:
        """Takes nearly all free memory, so that the next steps cause evictions."""
        reserve = VALUES_PER_STEP * VALUE_BYTES
        while self._used_memory() < MAX_MEMORY - reserve:
            if not self._write():
                return

    def step(self) -> None:
        if all(self._write() for _ in range(VALUES_PER_STEP)):
            return
        self._refused_steps += 1
        if self._refused_steps % STEPS_WHILE_FULL == 0:
            self._delete(VALUES_TO_DELETE)

    def leave(self) -> None:
        self._delete(len(self._keys))

    def _delete(self, count: int) -> None:
        keys = self._keys[:count]
        try:
            if keys:
                self._client.delete(*keys)
        except redis.ResponseError as refusal:
            if "NOREPLICAS" not in str(refusal):
                raise
            return
        del self._keys[:count]


class EvictionListener:
    """Learns from the server's own notifications which keys it has evicted."""

    def __init__(self, server: Server, cleanup: ExitStack) -> None:
        self._hash_tag = server.hash_tag
        self._messages = cleanup.enter_context(server.client.pubsub())
        self._messages.subscribe("__keyevent@0__:evicted")
        self.take()  # Waits until the subscription has begun.

    def take(self) -> list[str]:
        """Returns the keys that were evicted since the last call, without their hash tag."""
        keys: list[str] = []
        self._messages.ping()  # Its reply follows all earlier notifications.
        for message in self._messages.listen():
            if message["type"] == "pong":
                break
            if message["type"] == "message":
                keys.append(message["data"].removeprefix(self._hash_tag))
        return keys
