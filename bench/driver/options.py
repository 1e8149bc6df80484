"""The options of scripts/bench, and what they mean for the measures."""
import argparse
import time

from driver.machine import Cores

# After this time the check begins nothing more that has no bound. Where nobody else is busy on the
# machine, the check is over long before.
CHECK_TIME_S = 260


class Options(argparse.Namespace):
    """The command line, as argparse fills it in."""
    program: str
    modules: str
    against: str
    check: bool
    no_worse: bool
    peers: bool
    quick: bool
    only: str
    report: str
    micro: list[str] | None


class Bench:
    """How the measures are to be taken."""

    def __init__(self, options: Options) -> None:
        self.program = options.program
        self.modules = options.modules
        self.against = options.against  # The folder with the programs of an earlier commit.
        self.peers = options.peers
        self.check = options.check or options.no_worse
        self.quick = options.quick
        self.cores = Cores()
        self.start = time.monotonic()
        self.slice_seconds = 0.1 if self.check or self.quick else 0.3
        self.contend_seconds = 2 if self.check or self.quick else 9

    def elapsed(self) -> float:
        return time.monotonic() - self.start

    def is_late(self) -> bool:
        return self.check and self.elapsed() > CHECK_TIME_S

    def rounds(self, usual: int) -> int:
        return max(3, usual // 4) if self.quick else usual
