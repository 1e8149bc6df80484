"""Runs Holdfast on Apache Kvrocks, whose INFO has no run_id.

The server is refused until `hidden-fail-over` is acknowledged. Then four processes increment a
counter that only their lock protects, through an empty restart and a flush. No update may be lost,
and the fencing tokens must rise. Read locks and permits must keep exclusive locks out, and `list`
must show them.
"""
import argparse
import os
import shutil
import subprocess
import tempfile
from contextlib import ExitStack
from itertools import pairwise
from pathlib import Path

import exit_codes
import redis
import waiting
from servers import HOST, find_program, free_port
from waiting import PATIENCE_S, expect, wait_for

WORKERS = 4
TURNS = 100  # Before and after each loss of data.

# A holder is not stopped at a loss, so only the quarantine keeps the next one away from it.
WORKER = """until [ -e stop ]; do
  "$0" run -q --on-lost ignore counter -- sh -ec '
    count=$(tail -n 1 ledger | cut -d " " -f 1)
    sleep 0.02
    echo "$((count + 1)) $HOLDFAST_FENCE" >>ledger' || exit
done"""


class Kvrocks:
    def __init__(self, program: str, folder: Path, cleanup: ExitStack) -> None:
        self.port = free_port()
        self.client = redis.Redis(HOST, self.port, socket_timeout=PATIENCE_S)
        self._data = folder / "data"
        settings = [f"bind {HOST}", f"port {self.port}", f"dir {self._data}", "workers 2"]
        (folder / "kvrocks.conf").write_text("\n".join(settings) + "\n")
        self._command = [program, "-c", str(folder / "kvrocks.conf")]
        self._start()
        cleanup.callback(self._kill)

    def restart_empty(self) -> None:
        self._kill()
        shutil.rmtree(self._data)
        self._start()

    def _start(self) -> None:
        self._process = subprocess.Popen(self._command, stdout=subprocess.DEVNULL)
        wait_for("Kvrocks", self._answers, interval_s=0.05)

    def _kill(self) -> None:
        self._process.kill()
        self._process.wait()

    def _answers(self) -> bool:
        expect(self._process.poll() is None, "Kvrocks does not start")
        try:
            return bool(self.client.ping())
        except redis.ConnectionError:
            return False


class Trial:
    def __init__(self, program: str, server: Kvrocks, folder: Path) -> None:
        self._program = program
        self._server = server
        self._folder = folder
        self._env = {
            "PATH": os.environ["PATH"],
            "HOLDFAST_NODES": f"redis://{HOST}:{server.port}",
            "HOLDFAST_MAX_TTL": "3s",
        }

    def check_acknowledgement(self) -> None:
        refusal = self._run("run", "a", "--", "true")
        is_refused = (
            refusal.returncode == exit_codes.MISCONFIGURED and "hidden-fail-over" in refusal.stderr
        )
        expect(is_refused, f"the server was not refused: {refusal}")
        self._env["HOLDFAST_ACKNOWLEDGED_WARNINGS"] = "hidden-fail-over"
        for command in ("init", "doctor"):
            end = self._run(command)
            expect(end.returncode == 0, f"{command} failed: {end}")

    def check_other_locks(self) -> None:
        for kind in (["--shared"], ["--max-holders", "2"]):
            name = kind[0].strip("-")
            hold = ["run", "-n", *kind, name, "--"]
            end = self._run(*hold, self._program, *hold, self._program, "list")
            expect(end.returncode == 0 and " 2 " in end.stdout, f"{kind} lacks two holders: {end}")
            for writer in (["-n"], ["-w", "200ms"], ["-n", "another"]):
                end = self._run(*hold, self._program, "run", *writer, name, "--", "true")
                expect(end.returncode == exit_codes.HELD, f"{writer} ran beside {kind}: {end}")

    def count_through_losses(self, cleanup: ExitStack) -> None:
        (self._folder / "ledger").write_text("0 0\n")
        workers = [self._start_worker(cleanup) for _ in range(WORKERS)]
        for lose_data in (self._server.restart_empty, self._server.client.flushall):
            self._await_turns()
            lose_data()
        self._await_turns()
        (self._folder / "stop").touch()
        expect(all(worker.wait(PATIENCE_S) == 0 for worker in workers), "a worker has failed")
        for before, after in pairwise(self._ledger()):
            expect(after[0] == before[0] + 1, f"an update was lost: {before}, {after}")
            expect(after[1] > before[1], f"the fencing token did not rise: {before}, {after}")
        print(f"{len(self._ledger()) - 1} updates, all exact and with rising tokens")

    def _run(self, *words: str) -> subprocess.CompletedProcess[str]:
        command = [self._program, *words]
        return subprocess.run(
            command, env=self._env, capture_output=True, text=True, timeout=PATIENCE_S, check=False
        )

    def _start_worker(self, cleanup: ExitStack) -> subprocess.Popen[bytes]:
        command = ["sh", "-c", WORKER, self._program]
        worker = subprocess.Popen(command, cwd=self._folder, env=self._env)
        cleanup.callback(worker.wait)
        cleanup.callback(worker.kill)
        return worker

    def _ledger(self) -> list[list[int]]:
        """Returns the count and the fencing token of each turn."""
        lines = (self._folder / "ledger").read_text().splitlines()
        return [[int(word) for word in line.split()] for line in lines]

    def _await_turns(self) -> None:
        goal = len(self._ledger()) + TURNS
        wait_for("the workers", lambda: len(self._ledger()) >= goal, interval_s=0.01)


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument("server", type=find_program, help="the kvrocks program")
    arguments = parser.parse_args()
    with waiting.whole_test() as cleanup:
        folder = Path(cleanup.enter_context(tempfile.TemporaryDirectory()))
        trial = Trial(arguments.program, Kvrocks(arguments.server, folder, cleanup), folder)
        trial.check_acknowledgement()
        trial.check_other_locks()
        trial.count_through_losses(cleanup)


if __name__ == "__main__":
    main()
