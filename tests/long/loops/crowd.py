"""Shows that a busy lock does not delay the other requests of the Beast example.

It times 20 requests for free orders, each with 20 ms of work: on the idle service, while 200 other
requests take turns at one order, and while they wait for an order that another process holds. The
medians may be at most twice that of the idle service.
"""
import argparse
import os
import socket
import statistics
import subprocess
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

import waiting
from servers import HOST, Server, default_server, find_program, free_port, urls
from waiting import PATIENCE_S, expect, wait_for

CROWD = 200
SAMPLES = 20
MOST_SLOWDOWN = 2


class Service:
    def __init__(self, program: Path, server: Server, cleanup: ExitStack) -> None:
        self._port = free_port()
        process = subprocess.Popen(
            [program, HOST, str(self._port)],
            env={"PATH": os.environ["PATH"], "HOLDFAST_NODES": urls([server]) + "?disposable=true"},
            stdout=subprocess.PIPE,
        )
        cleanup.enter_context(process)
        cleanup.callback(process.kill)
        expect(process.stdout and process.stdout.readline(), "the service does not start")

    def request(self, order: str) -> socket.socket:
        browser = socket.create_connection((HOST, self._port), timeout=PATIENCE_S)
        browser.sendall(f"GET /ship/{order} HTTP/1.0\r\n\r\n".encode())
        return browser

    def time_free_orders(self, label: str) -> float:
        """Returns the median, in seconds."""
        times = []
        for sample in range(SAMPLES):
            start = time.monotonic()
            with self.request(f"{label}-{sample}") as browser:
                reply = browser.recv(4096)
            times.append(time.monotonic() - start)
            expect(b" 200 " in reply, f"a free order was refused: {reply!r}")
        return statistics.median(times)


def time_beside_crowd(service: Service, server: Server, order: str) -> float:
    with ExitStack() as crowd:
        for _ in range(CROWD):
            crowd.enter_context(service.request(order))
        queue = f"holdfast:wait:*order:{order}*"
        wait_for("the crowd's queue", lambda: server.client.keys(queue), interval_s=0.01)
        median = service.time_free_orders(f"beside-{order}")
        expect(server.client.keys(queue), "the crowd was served before the measurement ended")
    return median


def measure(service: Service, server: Server) -> None:
    idle = service.time_free_orders("idle")
    print(f"idle: {idle * 1000:.1f} ms")
    server.client.set("lock:order:held", "another process", ex=PATIENCE_S)
    rows = {"turns": f"while {CROWD} take turns", "held": f"while {CROWD} wait for another process"}
    for order, title in rows.items():
        median = time_beside_crowd(service, server, order)
        print(f"{title}: {median * 1000:.1f} ms, {median / idle:.2f} times as long")
        expect(median <= MOST_SLOWDOWN * idle, f"free orders are slow {title}")


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", type=find_program, help="the built beast_service")
    arguments = parser.parse_args()
    with waiting.whole_test() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        server = Server(default_server(), folder / "server", ['save ""'], cleanup)
        measure(Service(arguments.program, server, cleanup), server)


if __name__ == "__main__":
    main()
