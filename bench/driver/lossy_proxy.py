"""A proxy that loses some of the messages that a server publishes, and keeps the connections."""
import contextlib
import random
import select
import socket
import socketserver
import threading

MESSAGE = b"*3\r\n$7\r\nmessage\r\n"


class LossyProxy(socketserver.ThreadingTCPServer):
    """Serves on a free loopback port until the end of a `with`."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, port: int, share: float) -> None:
        super().__init__(("127.0.0.1", 0), Relay)
        self.port, self.share, self.lost = port, share, 0
        self.url = f"redis://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()


class Relay(socketserver.BaseRequestHandler):
    """One connection. Messages are short, so a read on loopback has whole ones."""

    server: LossyProxy

    def handle(self) -> None:
        with socket.create_connection(("127.0.0.1", self.server.port)) as node, contextlib.suppress(
            ConnectionError
        ):
            other = {node: self.request, self.request: node}
            for end in other:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                for end in select.select(list(other), [], [])[0]:
                    data = end.recv(65_536)
                    if not data:
                        return
                    if data.startswith(MESSAGE) and random.random() < self.server.share:
                        self.server.lost += 1
                    else:
                        other[end].sendall(data)
