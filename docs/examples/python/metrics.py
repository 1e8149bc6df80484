"""Adds Holdfast's metrics to those of prometheus_client, and records each lock with a listener.

Each forked worker has its own metrics, so `LockCollector` reports only those of the process that it
runs in. If you use prometheus_client's multiprocess mode to combine the metrics of all workers,
omit `LockCollector` and keep only the listener.
"""
# mypy: allow-untyped-calls, allow-subclassing-any, disable-error-code="import"
from collections.abc import Iterator
from contextlib import suppress

import holdfast
from prometheus_client import REGISTRY, Histogram, Metric
from prometheus_client.parser import text_string_to_metric_families
from prometheus_client.registry import Collector

DURATIONS = Histogram("lock_event_seconds", "The wait for a lock, or its hold", ["event"])

locks = holdfast.Client(
    # Groups the metrics by the first part of the lock's name: order:42 gets the label "order".
    metric_label=lambda name: name.split(":")[0],
    # Is called whenever a lock is acquired, released or lost. It runs on the thread that reports
    # losses, so it must not print or do anything else that can block.
    listener=lambda event: DURATIONS.labels(event.type).observe(event.duration),
)


class LockCollector(Collector):
    def collect(self) -> Iterator[Metric]:
        with suppress(holdfast.CancelledError):  # The client is closed.
            yield from text_string_to_metric_families(locks.metrics(client="billing"))


REGISTRY.register(LockCollector())
