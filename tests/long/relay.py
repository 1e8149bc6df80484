"""A TCP proxy in front of a server, which delays its traffic, cuts it off or leads it elsewhere."""
import queue
import socket
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack, suppress

from servers import HOST


def in_background(function: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Relay:
    """`on_request` is called before each write of a client is forwarded.

    It returns whether to forward the request, and may call cut(). `after_reply` is called after
    each write of the server was forwarded.
    """

    def __init__(
        self,
        target_port: int,
        cleanup: ExitStack,
        delay_s: float = 0,
        on_request: Callable[["Relay"], bool] = lambda _: True,
        after_reply: Callable[[], None] = lambda: None,
    ) -> None:
        self._target_port = target_port
        self._delay_s = delay_s
        self._on_request = on_request
        self._after_reply = after_reply
        self._clients: list[socket.socket] = []
        self._refuses = False
        self._listener = cleanup.enter_context(socket.create_server((HOST, 0)))
        cleanup.callback(self._listener.shutdown, socket.SHUT_RDWR)
        self.url = f"redis://{HOST}:{self._listener.getsockname()[1]}"
        in_background(self._accept)

    def cut(self, for_good: bool) -> None:
        """Ends all connections to clients. Forwarded requests still reach the server."""
        self._refuses = for_good
        for client in self._clients:
            with suppress(OSError):
                client.shutdown(socket.SHUT_RDWR)

    def lead_to(self, target_port: int) -> None:
        """Leads new connections to another server. Open ones stay, as after a change in DNS."""
        self._target_port = target_port

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                if self._refuses:
                    client.close()
                else:
                    in_background(self._serve, client)

    def _serve(self, client: socket.socket) -> None:
        target = (HOST, self._target_port)
        with suppress(ConnectionError), client, socket.create_connection(target) as server:
            self._clients.append(client)
            in_background(self._forward, client, server, lambda: self._on_request(self))
            self._forward(server, client, after_write=self._after_reply)

    def _forward(
        self,
        source: socket.socket,
        target: socket.socket,
        may_pass: Callable[[], bool] = lambda: True,
        after_write: Callable[[], None] = lambda: None,
    ) -> None:
        chunks: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()
        in_background(self._read, source, chunks)
        with suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                due_at, chunk = chunks.get()
                time.sleep(max(due_at - time.monotonic(), 0))
                if not chunk or not may_pass():
                    break
                try:
                    target.sendall(chunk)
                finally:
                    after_write()
        with suppress(OSError):
            target.shutdown(socket.SHUT_WR)

    def _read(self, source: socket.socket, chunks: queue.SimpleQueue[tuple[float, bytes]]) -> None:
        with suppress(OSError):
            while chunk := source.recv(1 << 16):
                chunks.put((time.monotonic() + self._delay_s, chunk))
        chunks.put((0, b""))
