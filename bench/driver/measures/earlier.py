"""A contended lock in this version, and in the earlier commit that `--against` names."""
from driver.figures import Case, Figures, progress
from driver.measures.contention import HOLD_US, NODES, contend, summary
from driver.measures.waiting import CONTENDERS
from driver.options import Bench
from driver.servers import Servers
from driver.workers import Workers


def run(bench: Bench, figures: Figures) -> None:
    if not bench.against:
        return
    progress("beside the earlier commit")
    programs = {"before": bench.earlier().program, "now": bench.program}
    measured: dict[str, list[float]] = {name: [] for name in programs}
    for _ in range(bench.rounds(12)):
        for name, program in programs.items():
            with Servers(bench.cores, NODES) as servers, Workers(bench) as workers:
                command = [program, "worker", "contender", ",".join(servers.urls), "fenced"]
                contenders = [workers.start(name, command).ready() for _ in range(CONTENDERS)]
                found = summary(contend(contenders, 1, HOLD_US), None, 1)
                measured[name].append(found["acquisitions", "/s"])
    case: Case = {"nodes": NODES, "contenders": CONTENDERS}
    figures.add("earlier", case, "acquisitions", "/s", measured, "before")
    figures.ratio(
        f"{CONTENDERS} contenders: time for a contended lock, now / before",
        measured["before"],
        measured["now"],
        at_most=1.05,
    )
