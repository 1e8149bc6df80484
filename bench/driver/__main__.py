"""Runs the benchmarks; scripts/bench builds them, installs what they take, and starts this."""
import argparse
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Sequence
from types import FrameType
from typing import NoReturn

from driver import report
from driver.figures import Figures, progress
from driver.machine import describe, stolen_seconds
from driver.measures import (
    busy_lock,
    busy_poll,
    callers,
    contention,
    counts,
    data,
    earlier,
    earlier_speed,
    eviction,
    faults,
    free_locks,
    fsync,
    holding,
    micro,
    operations,
    others,
    package_counts,
    packages,
    pause,
    peers,
    permits,
    program,
    seats,
    server_cost,
    service,
    waiting,
)
from driver.options import Bench, Options

MEASURES: dict[str, Callable[[Bench, Figures], None]] = {
    "counts": counts.run,
    "package_counts": package_counts.run,
    "program": program.run,
    "callers": callers.run,
    "busy_poll": busy_poll.run,
    "free_locks": free_locks.run,
    "peers": peers.run,
    "packages": packages.run,
    "service": service.run,
    "server_cost": server_cost.run,
    "faults": faults.run,
    "holding": holding.run,
    "micro": micro.run,
    "data": data.run,
    "contention": contention.run,
    "busy_lock": busy_lock.run,
    "pause": pause.run,
    "waiting": waiting.run,
    "permits": permits.run,
    "earlier": earlier.run,
    "earlier_speed": earlier_speed.run,
    "eviction": eviction.run,
    "operations": operations.run,
    "seats": seats.run,
    "fsync": fsync.run,
    "others": others.run,
}
# These have no bounds.
NOT_CHECKED = ("callers", "busy_poll", "free_locks", "server_cost", "seats", "fsync")
NOTABLE_STEAL = 0.05


def parse(arguments: Sequence[str]) -> Options:
    parser = argparse.ArgumentParser(prog="scripts/bench")
    parser.add_argument("--program", required=True)
    parser.add_argument("--modules", default="")
    parser.add_argument("--python", default="")
    parser.add_argument("--against", default="")
    parser.add_argument("--against-modules", default="")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--peers", action="store_true")
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("--only", default="", help=",".join(MEASURES))
    parser.add_argument("--rows", default="")
    parser.add_argument("--report", default="")
    parser.add_argument("--micro", nargs=argparse.REMAINDER)
    options = parser.parse_args(arguments, Options())
    unknown = set(options.only.split(",")) - set(MEASURES) - {""}
    if unknown:
        parser.exit(
            64,
            f"scripts/bench: --only does not know {', '.join(sorted(unknown))}; it "
            f"knows {', '.join(MEASURES)}\n",
        )
    for name in options.only.split(","):
        if name.startswith("earlier") and not options.against:
            parser.exit(64, f"scripts/bench: --only {name} needs --against COMMIT\n")
    try:
        re.compile(options.rows)
    except re.error as error:
        parser.exit(64, f"scripts/bench: --rows takes a regular expression: {error}\n")
    return options


def chosen(options: Options) -> Sequence[str]:
    if options.only:
        return options.only.split(",")
    return [name for name in MEASURES if not options.check or name not in NOT_CHECKED]


def main() -> int:
    options = parse(sys.argv[1:])
    bench = Bench(options)
    if options.micro is not None:
        return micro.run_all(bench, options.micro)
    figures = Figures()
    machine = describe(bench.cores, bool(bench.modules), options.python, bench.peers)
    for name, value in machine.items():
        print(f"{name}: {value}", flush=True)
    for name in chosen(options):
        start, stolen = bench.elapsed(), stolen_seconds()
        MEASURES[name](bench, figures)
        steal = (stolen_seconds() - stolen) / (bench.elapsed() - start)
        if steal > NOTABLE_STEAL:
            figures.show(
                f"{name}: the hypervisor took {steal:.0%} of the CPU time (steal), so "
                "these figures are uncertain; run it again"
            )
        progress(f"{bench.elapsed():.0f} s")
    if options.rows and not (figures.rows or figures.bounds):
        raise RuntimeError(f"no row matches '{options.rows}'")
    figures.print_bounds()
    if options.report:
        if not figures.page:
            program.run(bench, figures)
        machine["duration"] = f"{bench.elapsed():.0f} s"
        report.write(options.report, machine, figures)
        progress(f"wrote {options.report}")
    return 1 if options.check and not all(bound["kept"] for bound in figures.bounds) else 0


def interrupted(number: int, _: FrameType | None) -> NoReturn:
    raise KeyboardInterrupt(signal.Signals(number).name)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, interrupted)
    signal.signal(signal.SIGHUP, interrupted)
    try:
        sys.exit(main())
    except (RuntimeError, subprocess.CalledProcessError) as error:
        sys.exit(f"scripts/bench: {error}")
    except KeyboardInterrupt as interrupt:
        progress(f"interrupted {interrupt}")
        sys.exit(130)
