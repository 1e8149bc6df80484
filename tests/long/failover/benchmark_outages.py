"""`holdfast bench` must report a failover and a flush as outages of the right length.

The reference is the longest time in which a loop of `holdfast run` gets no lock. The lengths may
differ by 10 % or by 0.5 s, whichever is more.
"""
import argparse
import itertools
import json
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import waiting
from servers import default_server, find_program
from service import Call, Service, output_of
from waiting import PATIENCE_S, expect

MAX_TTL_S = 8
DURATION_S = 18
ADDRESS_DELAY_S = 3  # From the promotion until the address has switched.
PROBE_INTERVAL_S = 0.02
WORKLOADS = ["--hold=0s", "--hold=5ms --rate=100"]


def fail_over(service: Service) -> None:
    service.swap_roles()
    waiting.pause(ADDRESS_DELAY_S)
    service.switch_address(cuts_connections=True)


def flush(service: Service) -> None:
    service.master.client.flushall()


def longest_time_without_lock(service: Service, benchmark: Call) -> float:
    """Takes locks until the benchmark ends. Each has a new name, in case a release has failed."""
    grants = []
    for number in itertools.count():
        if benchmark.poll() is not None:
            break
        probe = service.start("run", "-n", f"probe-{number}", "--", "true")
        probe.communicate(timeout=PATIENCE_S)
        if probe.returncode == 0:
            grants.append(time.monotonic())
        waiting.pause(PROBE_INTERVAL_S)
    expect(len(grants) > 1, "the independent client got no locks")
    return max(later - earlier for earlier, later in itertools.pairwise(grants))


def try_outage(service: Service, cause: Callable[[Service], None], *workload: str) -> None:
    benchmark = service.start(
        "bench", "--json", "--progress", "--clients=1", f"--duration={DURATION_S}s", *workload
    )
    assert benchmark.stderr
    with ThreadPoolExecutor(1) as pool:
        reference = pool.submit(longest_time_without_lock, service, benchmark)
        for line in benchmark.stderr:
            if "locks after" in line:
                break
        cause(service)
        true_s = reference.result()

    run = json.loads(output_of(benchmark))["runs"][0]
    expect(run["outages"], f"no outage is reported: {run}")
    outage = max(run["outages"], key=lambda outage: float(outage["length_ms"]))
    reported_s = outage["length_ms"] / 1000
    print(
        f"{cause.__name__} {' '.join(workload)}: {reported_s:.2f} s, and {true_s:.2f} s for the"
        f" independent client; causes: {', '.join(outage['causes'])}",
        flush=True,
    )
    expect(not outage["unfinished"], f"the outage has outlasted the run: {run}")
    expect(abs(reported_s - true_s) <= max(0.1 * true_s, 0.5), "the lengths differ")
    expect("quarantine" in outage["causes"], f"the cause is missing: {run}")
    expect(run["acquire_ms"]["max"] >= 0.9 * outage["length_ms"], f"no wait shows it: {run}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=find_program, help="the holdfast program")
    parser.add_argument("--server", type=find_program, default=default_server())
    arguments = parser.parse_args()
    with waiting.whole_test():
        for cause in (fail_over, flush):
            for workload in WORKLOADS:
                with ExitStack() as cleanup:
                    service = Service(
                        arguments.program, arguments.server, MAX_TTL_S, cleanup, is_patient=False
                    )
                    try_outage(service, cause, *workload.split())


if __name__ == "__main__":
    main()
