"""What was measured: medians with their spread, ratios, and the bounds that are kept or missed."""
import math
import statistics
import sys
from collections.abc import Callable, Mapping, Sequence
from typing import NamedTuple, TypedDict, TypeVar

Measured = TypeVar("Measured")
Case = Mapping[str, str | int]
# Each contestant has one value for each slice.
Values = Mapping[str, Sequence[float]]
# Each name has its points (x, y).
Series = Mapping[str, Sequence[tuple[float, float]]]


def percentile(values: Sequence[float], share: float) -> float:
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(share * len(ordered)))]


def carries(samples: int, share: float) -> bool:
    """Tells whether at least ten samples lie beyond a quantile, as `holdfast bench` requires."""
    return round(samples * (1 - share), 6) >= 10


def spread(values: Sequence[float]) -> float:
    """Returns how far apart the middle half of the values is, as a share of the median."""
    middle = statistics.median(values)
    if len(values) < 2 or middle == 0:
        return 0.0
    return (percentile(values, 0.75) - percentile(values, 0.25)) / middle


def jain(shares: Sequence[int]) -> float:
    """Returns 1 where all have the same, and 1/n where one has all."""
    squares = sum(share * share for share in shares)
    return sum(shares) ** 2 / (len(shares) * squares) if squares else 0.0


def alternate(
    slices: Mapping[str, Callable[[], Measured]], rounds: int
) -> dict[str, list[Measured]]:
    """Lets contestants take turns, so that whatever else the machine does hits all alike. `slices`
    maps each name to a function; the result has all that the function returned."""
    measured: dict[str, list[Measured]] = {name: [] for name in slices}
    names = list(slices)
    for turn in range(rounds):
        for name in names[turn % len(names) :] + names[: turn % len(names)]:
            measured[name].append(slices[name]())
    return measured


def ratios_of(values: Sequence[float], base: Sequence[float]) -> list[float]:
    """Compares slices that followed one another, and so had the same load of others beside them."""
    return [value / other for value, other in zip(values, base) if other]


def ratio_of(values: Sequence[float], base: Sequence[float]) -> float | None:
    ratios = ratios_of(values, base)
    return statistics.median(ratios) if ratios else None


class Added(NamedTuple):
    """The medians by contestant, and their ratios to the base where that is not zero."""

    medians: dict[str, float]
    ratios: dict[str, float]


class Row(TypedDict):
    """One figure of one contestant."""

    section: str
    case: Case
    metric: str
    unit: str
    contestant: str
    median: float
    spread: float
    slices: int
    ratio: float | None


class Bound(TypedDict):
    """What a figure has to be. Without a figure there were too few samples."""

    text: str
    figure: float | None
    bound: str
    kept: bool
    unit: str


def number(value: float) -> str:
    if value == 0:
        return "0"
    if abs(value) >= 100:
        return f"{value:,.0f}".replace(",", " ")
    return f"{value:.3g}" if abs(value) < 10 else f"{value:.1f}"


def rounded(value: float) -> str:
    """Writes large counts in full, and not with an exponent."""
    return f"{value:.0f}" if abs(value) >= 10_000 else f"{round(value, 3):g}"


def named(metric: str, unit: str) -> str:
    return f"{metric}, {unit}" if unit else metric


def limit_text(at_least: float, at_most: float) -> str:
    if at_most < math.inf:
        return f"at most {at_most:.10g}"
    return f"at least {at_least:g}" if at_least > -math.inf else ""


def goal_text(figure: float, at_least: float, at_most: float) -> str:
    goal = limit_text(at_least, at_most)
    return f"; goal {goal}: {'met' if at_least <= figure <= at_most else 'MISSED'}" if goal else ""


class Figures:
    """Keeps all that was measured, in order, and prints it as it comes."""

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.bounds: list[Bound] = []
        self.shown: list[str] = []
        self.distributions: list[tuple[str, Series]] = []
        self.page = ""  # That of `holdfast bench`.

    def add(
        self, section: str, case: Case, metric: str, unit: str, measured: Values, base: str = ""
    ) -> Added:
        """Adds the median of each contestant's slices. With a `base`, it also compares each slice
        to that contestant's, and adds the median of these ratios."""
        added = Added({}, {})
        if not measured:
            return added
        parts = []
        for name, values in measured.items():
            median = added.medians[name] = statistics.median(values)
            ratio = ratio_of(values, measured[base]) if base in measured else None
            if ratio is not None:
                added.ratios[name] = ratio
            self.rows.append(
                {
                    "section": section,
                    "case": case,
                    "metric": metric,
                    "unit": unit,
                    "contestant": name,
                    "median": median,
                    "spread": spread(values),
                    "slices": len(values),
                    "ratio": ratio,
                }
            )
            parts.append(
                f"{name} {number(median)}"
                + (f" ±{spread(values):.0%}" if len(values) > 1 else "")
                + (f" ({ratio:.2f})" if ratio is not None and name != base else "")
            )
        words = ", ".join(f"{key} {value}" for key, value in case.items())
        print(f"{section} | {words} | {named(metric, unit)}: " + "; ".join(parts), flush=True)
        return added

    def add_distribution(self, case: str, measured: Values) -> None:
        """Keeps the quantiles of each contestant's latencies, in µs: the latency that one in two
        exceeds, one in four, and so on, as far as the samples carry."""
        one_in = (1.02, 1.1, 1.5, 2, 4, 10, 20, 50, 100, 200, 500, 1000)
        self.distributions.append(
            (
                case,
                {
                    name: [
                        (many, percentile(values, 1 - 1 / many))
                        for many in one_in
                        if carries(len(values), 1 - 1 / many)
                    ]
                    for name, values in measured.items()
                },
            )
        )

    def bound(
        self,
        text: str,
        figure: float | None,
        *,
        at_most: float = math.inf,
        at_least: float = -math.inf,
        unit: str = "",
    ) -> None:
        """Adds a bound, which is `at_most` or `at_least`. A figure of None misses it."""
        limit = limit_text(at_least, at_most)
        self.bounds.append(
            {
                "text": text,
                "figure": figure,
                "bound": limit + unit,
                "unit": unit,
                "kept": figure is not None and at_least <= figure <= at_most,
            }
        )

    def goal(self, text: str, figure: float, *, at_most: float) -> None:
        """Shows a figure that depends on the host, beside its goal. A missed goal fails nothing."""
        self.show(f"{text}: {round(figure, 3):g}{goal_text(figure, -math.inf, at_most)}")

    def ratio(
        self,
        text: str,
        values: Sequence[float],
        base: Sequence[float],
        *,
        at_most: float = math.inf,
        at_least: float = -math.inf,
    ) -> None:
        """Shows the median and range of the turns' ratios, beside their goal if they have one.
        A missed goal fails nothing, because times depend on the host."""
        ratios = ratios_of(values, base)
        if not ratios:
            self.show(f"{text}: too few samples")
            return
        median = statistics.median(ratios)
        text += f": {median:.2f} ({min(ratios):.2f} to {max(ratios):.2f})"
        self.show(text + goal_text(median, at_least, at_most))

    def not_measured(self, what: str, command: str) -> None:
        """Adds a missed bound, so that a check does not pass without its figures."""
        self.bound(f"{what} (not measured; run {command})", None)

    def show(self, text: str) -> None:
        """Prints a figure that has no bound below those that have one."""
        self.shown.append(text)

    def lines(self) -> list[str]:
        """Returns the bounds, and then what has none."""
        return [*map(bound_line, self.bounds), *(f"--    {text}" for text in self.shown)]

    def print_bounds(self) -> None:
        print("\nBounds and goals:")
        for line in self.lines():
            print("  " + line)
        missed = sum(not bound["kept"] for bound in self.bounds)
        print(f"{len(self.bounds) - missed} kept, {missed} missed", flush=True)


def bound_line(bound: Bound) -> str:
    word = "ok   " if bound["kept"] else "FAIL "
    value = bound["figure"]
    figure = "too few samples" if value is None else f"{rounded(value)}{bound['unit']}"
    if not bound["bound"]:
        return f"{word} {bound['text']}"
    return f"{word} {bound['text']}: {figure} ({bound['bound']})"


def progress(text: str) -> None:
    print(f"... {text}", file=sys.stderr, flush=True)
