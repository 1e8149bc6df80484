"""The package's log, which goes to the logger `holdfast` on a thread of its own.

A handler can wait for a full pipe, a stopped terminal or its own mutex, and the threads that report
losses must not wait with it. Signal handlers and finalizers log too, so nothing here takes a mutex.
The limits are those of lib/net/stderr_log.cc, which fake servers cannot use.
"""
from __future__ import annotations

import _thread
import contextvars
import enum
import logging
import math
import os
import sys
import time
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress

from . import _greenlets
from ._errors import Error, LostError
from ._loaded import running_loop
from ._threads import (
    hidden_threads_must_end,
    others_need_this_thread,
    real_monotonic,
    running_user_code,
    start_hidden_thread,
)

log = logging.getLogger("holdfast")

_PERIOD_SECONDS = 10
_MOST_LINES_PER_PERIOD = 100
_MOST_WAITING_LINES = 20_000
_SUMMARY_DELAY_SECONDS = 1  # A flood gets one summary in this time.
_PATIENCE_OF_CALLS_SECONDS = 0.25
_PATIENCE_AT_EXIT_SECONDS = 2
_CALLER_POLL_SECONDS = 0.0005
_WRITER_POLL_SECONDS = 0.02


class Topic(enum.Enum):
    """Each topic has its own limits, so that a flood of one cannot hide the lines of another."""

    OTHER = ""
    FAILED_RELEASE = " about failed releases"
    LOSS_AT_RELEASE = " about locks that were lost before their release"
    LOSS = " about lost locks"

    @staticmethod
    def of_notice(notice: Error | None) -> Topic:
        return Topic.LOSS if isinstance(notice, LostError) else Topic.OTHER

    @staticmethod
    def of_release(failure: Error) -> Topic:
        return Topic.LOSS_AT_RELEASE if isinstance(failure, LostError) else Topic.FAILED_RELEASE


def _handlers() -> Iterator[logging.Handler | None]:
    if not log.hasHandlers():
        yield logging.lastResort
    logger: logging.Logger | None = log
    while logger:
        yield from logger.handlers
        logger = logger.parent if logger.propagate else None


def _is_full(handler: logging.Handler) -> bool:
    """Whether the handler would wait while it holds its mutex, and block all greenlets."""
    return _greenlets.is_full(getattr(handler, "stream", None))


def _log_warning(message: str, created: float) -> None:
    if not log.isEnabledFor(logging.WARNING):
        return
    record = log.makeRecord(log.name, logging.WARNING, __file__, 0, "%s", (message,), None, "warn")
    record.relativeCreated -= (record.created - created) * 1000
    record.created, record.msecs = created, created % 1 * 1000 // 1
    log.handle(record)


class _Backlog(logging.Filter):
    """Keeps the records for a handler whose stream is full, so that the other handlers go on."""

    def __init__(self) -> None:
        super().__init__()
        self.records: deque[tuple[logging.LogRecord, contextvars.Context]]
        self.records = deque(maxlen=_MOST_WAITING_LINES)
        self._writer = 0

    def filter(self, record: logging.LogRecord) -> bool:
        if record.name != log.name or _thread.get_ident() != self._writer:
            return True
        self.records.append((record, contextvars.copy_context()))
        return False

    @contextmanager
    def in_place_of(self, handler: logging.Handler) -> Iterator[None]:
        self._writer = _thread.get_ident()
        handler.filters = [self, *handler.filters]  # Other threads may be reading the old list.
        try:
            yield
        finally:
            handler.filters = [each for each in handler.filters if each is not self]


def _is_within(seconds: float, since: float) -> bool:
    """A test may have moved the clock forward, and then back."""
    return 0 <= real_monotonic() - since < seconds


class _Queue:
    """The lines that wait for the handlers. Its thread exists only while there are any."""

    def __init__(self) -> None:
        #: A line stays here until it is logged. Filters may read its caller's context variables.
        self._lines: deque[tuple[str, float, Topic, contextvars.Context]] = deque()
        self._backlogs: dict[logging.Handler, _Backlog] = {}
        self._period_began_at = -math.inf
        self._admitted: Counter[Topic] = Counter()  # In this period.
        self._waiting: Counter[Topic] = Counter()
        self._dropped: Counter[Topic] = Counter()
        self._first_dropped_at = 0.0
        self._progress_at = 0.0  # When the turn of the first line began.
        self._has_writer = _thread.allocate_lock()
        self.is_in_handler = False

    def add(self, message: str, topic: Topic) -> None:
        if not _is_within(_PERIOD_SECONDS, since=self._period_began_at):
            self._period_began_at = real_monotonic()
            self._admitted.clear()
        is_too_fast = self._admitted[topic] >= _MOST_LINES_PER_PERIOD
        if is_too_fast or self._waiting[topic] >= _MOST_WAITING_LINES:
            if not self._dropped:
                self._first_dropped_at = real_monotonic()
            self._dropped[topic] += 1
        else:
            self._admitted[topic] += 1
            self._append(message, topic)
        self._start_writer()

    def add_summaries(self) -> None:
        for topic in Topic:
            if count := self._dropped.pop(topic, 0):
                lines = f"{count} of the lines of this log{topic.value}"
                self._append(f"there was too much to write, so {lines} were dropped", topic)
        self._start_writer()

    def await_handlers(self, patience: float) -> None:
        """A handler that hangs uses up the patience only once, and a full stream not at all."""
        start = self._progress_at
        while self._can_write() and _is_within(patience, since=start):
            _greenlets.sleep(_CALLER_POLL_SECONDS)

    def _can_write(self) -> bool:
        return bool(self._lines) or not all(map(_is_full, self._backlogs.copy()))

    def _has_work(self) -> bool:
        return bool(self._lines or self._dropped or self._backlogs)

    def _append(self, message: str, topic: Topic) -> None:
        if not self._lines:
            self._progress_at = real_monotonic()
        self._waiting[topic] += 1
        self._lines.append((message, time.time(), topic, contextvars.copy_context()))

    def _start_writer(self) -> None:
        if not self._has_work() or not self._has_writer.acquire(False):
            return
        has_thread = False
        try:
            has_thread = not sys.is_finalizing() and start_hidden_thread(self._run_writer)
            if not has_thread:
                self._write_while_room()
        finally:
            if not has_thread:
                self._has_writer.release()

    def _run_writer(self) -> None:
        try:
            self._write_while_room()
            while self._has_work() and not hidden_threads_must_end():
                _greenlets.sleep(_WRITER_POLL_SECONDS)
                is_early = _is_within(_SUMMARY_DELAY_SECONDS, since=self._first_dropped_at)
                if not self._lines and not is_early:
                    self.add_summaries()
                self._write_while_room()
        finally:
            self._has_writer.release()
        self._start_writer()  # A line may have come since the last look.

    def _write_while_room(self) -> None:
        while self._can_write():
            for handler, backlog in self._backlogs.copy().items():
                while backlog.records and not _is_full(handler):
                    record, context = backlog.records.popleft()
                    self._call_handlers(context, handler.handle, record)
                if not backlog.records:
                    del self._backlogs[handler]
            if self._lines:
                self._write_first_line()

    def _write_first_line(self) -> None:
        message, created, topic, context = self._lines[0]
        try:
            with ExitStack() as diversions:
                for handler in _handlers():
                    if not handler or handler.level > logging.WARNING:
                        continue
                    if _is_full(handler) or handler in self._backlogs:
                        backlog = self._backlogs.setdefault(handler, _Backlog())
                        diversions.enter_context(backlog.in_place_of(handler))
                self._call_handlers(context, _log_warning, message, created)
        finally:
            self._waiting[topic] -= 1
            self._lines.popleft()

    def _call_handlers(
        self, context: contextvars.Context, function: Callable[..., object], *arguments: object
    ) -> None:
        self.is_in_handler = True
        try:
            # A broken handler must not end this thread.
            with suppress(Exception, SystemExit), running_user_code():
                context.run(function, *arguments)
        finally:
            self.is_in_handler = False
            self._progress_at = real_monotonic()


# By process ID, because uWSGI forks without running hooks. A child leaves the parent's lines alone.
_queues: dict[int, _Queue] = {}


def _queue() -> _Queue:
    pid = os.getpid()
    return _queues.get(pid) or _queues.setdefault(pid, _Queue())


def warn_soon(message: str, topic: Topic = Topic.OTHER) -> None:
    """Logs a warning, and never waits."""
    _queue().add(message, topic)


def warn(message: str, topic: Topic = Topic.OTHER) -> None:
    """Logs a warning, which precedes the caller's own next line if the handlers keep up."""
    warn_soon(message, topic)
    await_log()


def await_log() -> None:
    """Gives the handlers a moment, unless this thread reports losses or runs an event loop."""
    if not others_need_this_thread() and running_loop() is None:
        _queue().await_handlers(_PATIENCE_OF_CALLS_SECONDS)


def await_log_for_close() -> None:
    """As `await_log`, but also on the hidden thread that closes a client for an event loop."""
    if not _greenlets.is_in_hub():
        _queue().await_handlers(_PATIENCE_OF_CALLS_SECONDS)


def finish_log() -> bool:
    """Logs the last lines at exit. Returns False if a handler hangs."""
    queue = _queue()
    queue.add_summaries()
    queue.await_handlers(_PATIENCE_AT_EXIT_SECONDS)
    return not queue.is_in_handler
