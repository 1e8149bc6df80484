"""Servers, child processes and waiting."""
import gc
import json
import os
import queue
import re
import runpy
import signal
import socket
import subprocess
import sys
import textwrap
import threading
import time
from contextlib import suppress
from functools import partial
from pathlib import Path
from types import SimpleNamespace

import redis

ROOT = Path(__file__).resolve().parents[2]
INTEGRATIONS = "docs/advanced/integrations.md"
PATIENCE = 60  # Seconds. Only a test that fails waits this long.
# The command timeout of the fixtures. On a busy machine, a server can miss the default.
PATIENT_TIMEOUT = "10s"
# The `maxTtl` of tests that restart a server, which then grants no lock for this long.
SHORT_MAX_TTL = "3s"
HOUR = 3600
LONG = os.environ.get("HOLDFAST_TEST_LONG") == "1"
SEED = os.environ.get("HOLDFAST_TEST_SEED") or "1"


def until(condition, patience=PATIENCE):
    deadline = time.monotonic() + patience
    while not (result := condition()):
        assert time.monotonic() < deadline, "the condition did not come true in time"
        time.sleep(0.02)
    return result


def connect(servers, **options):
    locks = servers.client(**options)
    locks.ready()
    return locks


def is_kept(locks, name):
    """Whether a lock that was kept for an hour still is."""
    return (locks.inspect(name).remaining or 0) > HOUR / 2


def descriptors():
    gc.collect()  # Otherwise the garbage of earlier tests may go between two counts.
    return len(os.listdir("/proc/self/fd"))


def program(*arguments):
    """Returns what the program `holdfast` prints."""
    return subprocess.run(
        ["holdfast", *arguments], stdout=subprocess.PIPE, text=True, timeout=PATIENCE, check=True
    ).stdout


def blocks_of(page, language="python", section=None):
    """Returns the code blocks of a page, or only those of the section with this `##` heading."""
    text = (ROOT / page).read_text("utf-8")
    if section:
        _, found, rest = text.partition(f"\n## {section}\n")
        assert found, f"{page} has no section {section}"
        text = rest.partition("\n## ")[0]
    return re.findall(rf"^```{language}\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)


def example(file):
    """Runs a file of docs/examples/python, and returns what it has defined."""
    return SimpleNamespace(**runpy.run_path(str(ROOT / "docs/examples/python" / file)))


def free_port():
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


class Server:
    def __init__(self, folder, *arguments, tls=False, ready=True):
        for _ in range(5):  # Another process may take the port first.
            self._start_again = partial(self._start, folder, arguments, tls, str(free_port()))
            if self._start_again():
                break
        else:
            raise AssertionError((folder / "log").read_text())
        if ready:  # It grants locks without the wait of a new server.
            self.redis.hset("holdfast:guard", "new", self.redis.info("server")["run_id"])

    def _start(self, folder, arguments, tls, port):
        self.url = f"{'rediss' if tls else 'redis'}://127.0.0.1:{port}"
        self.patient_url = f"{self.url}?read_timeout={PATIENT_TIMEOUT}"
        self.process = subprocess.Popen(
            [
                os.environ.get("HOLDFAST_TEST_SERVER") or "redis-server",
                "--bind",
                "127.0.0.1",
                *(["--port", "0", "--tls-port", port] if tls else ["--port", port]),
                "--save",
                "",
                "--unixsocket",
                "socket",
                "--logfile",
                "log",
                *arguments,
            ],
            cwd=folder,
        )
        # The path of a socket must be short.
        self._folder = os.open(folder, os.O_RDONLY)
        self.redis = redis.Redis(unix_socket_path=f"/proc/self/fd/{self._folder}/socket")
        until(lambda: self.process.poll() is not None or self._answers())
        return self.process.poll() is None

    def _answers(self):
        with suppress(redis.ConnectionError):
            return self.redis.ping()

    def restart(self):
        """Comes back on the same port, with only the data that it has saved."""
        self.stop()
        until(self._start_again)  # Another process may use the port for a moment.

    def stop(self):
        self.process.kill()
        self.process.wait()


class Child:
    """A Python process in its own process group. Its stdout and stderr are read as lines."""

    def __init__(self, *arguments, cwd=None, **environment):
        self.process = subprocess.Popen(
            [sys.executable, "-u", *arguments],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            cwd=cwd,
            env={**os.environ, **environment},
            start_new_session=True,
        )
        self.lines, self._unread = [], queue.Queue()
        self._reader = threading.Thread(target=self._read, daemon=True)
        self._reader.start()

    def _read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))
            self._unread.put(self.lines[-1])
        self._unread.put(None)

    def expect(self, word):
        """Returns the rest of the next line that begins with `word`."""
        while (line := self._unread.get(timeout=PATIENCE)) is not None:
            if line.startswith(word):
                return line[len(word) :].strip()
        raise AssertionError("\n".join([f"no line begins with {word!r}:", *self.lines]))

    def finish(self, status=0, timeout=PATIENCE):
        self.process.stdin.close()
        self.process.wait(timeout)
        self._reader.join(PATIENCE)
        assert self.process.returncode == status, "\n".join(self.lines)

    def stop(self):
        if self.process.returncode is None or self._reader.is_alive():
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        self.process.stdin.close()
        self._reader.join(PATIENCE)
        self.process.stdout.close()


def script(code, name):
    """Returns the arguments that run `code` with a client `locks` and the test's `name`."""
    return "-c", (
        "import asyncio, os, signal, sys, threading, time, holdfast\n"
        "signal.signal(signal.SIGINT, signal.default_int_handler)\n"
        f"locks, name = holdfast.Client(), {json.dumps(name)}\n" + textwrap.dedent(code)
    )
