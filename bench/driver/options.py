"""The options of scripts/bench, and what they mean for the measures."""
import argparse
import copy
import os
import re
import time

from driver.machine import Cores

SYSTEM_PYTHON = "/usr/bin/python3"


class Options(argparse.Namespace):
    """The command line, as argparse fills it in."""

    program: str
    modules: str
    python: str
    against: str
    against_modules: str
    check: bool
    peers: bool
    quick: bool
    only: str
    rows: str
    report: str
    micro: list[str] | None


class Bench:
    """How the measures are to be taken."""

    def __init__(self, options: Options) -> None:
        self.options = options
        self.program = options.program
        programs = os.path.dirname(options.program)
        self.holdfast = os.path.join(programs, "holdfast")
        self.c_worker = os.path.join(programs, "holdfast_bench_c")
        self.data_worker = os.path.join(programs, "holdfast_bench_data")
        self.hiredis_worker = os.path.join(programs, "holdfast_bench_hiredis")
        # This folder has the npm peers, and Holdfast's packages in `package` and `python`.
        self.modules = options.modules
        self.has_redis_py = bool(options.python)  # It is that of peers/environment.txt.
        self.python = options.python or SYSTEM_PYTHON
        self.against = options.against  # The folder with the programs of an earlier commit.
        self.peers = options.peers
        self.check = options.check
        self.quick = options.quick
        self.short = options.check or options.quick
        self.cores = Cores()
        self.start = time.monotonic()
        self.slice_seconds = 0.1 if self.short else 0.3

    def earlier(self) -> "Bench":
        """Returns the same, with the programs and packages of the earlier commit."""
        options = copy.copy(self.options)
        options.program = os.path.join(self.against, "holdfast_bench")
        options.modules = options.against_modules
        return Bench(options)

    def selects(self, row: str) -> bool:
        return re.search(self.options.rows, row) is not None

    def elapsed(self) -> float:
        return time.monotonic() - self.start

    def rounds(self, usual: int) -> int:
        return max(3, usual // 4) if self.quick else usual
