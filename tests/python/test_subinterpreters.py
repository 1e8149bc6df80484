"""The package in a subinterpreter. These tests need `python3.14` on the PATH."""
import shutil
import subprocess
import textwrap

import pytest
from support import PATIENCE

PYTHON = shutil.which("python3.14")
pytestmark = pytest.mark.skipif(PYTHON is None, reason="python3.14 is not on the PATH")

# A thread that outlives its interpreter uses freed memory when it wakes up.
HOST = """
import os, sys, time
from concurrent import interpreters

interpreter = interpreters.create()
interpreter.exec(sys.argv[1])
if sys.argv[2] == "close":
    interpreter.close()
    while len(os.listdir("/proc/self/task")) > 2:  # The library keeps one for the whole process.
        time.sleep(0.02)
"""


def run_in_subinterpreter(code, ending="close"):
    """Returns what the process has written to stderr."""
    source = "import holdfast, logging, queue, threading, time\n" + textwrap.dedent(code)
    host = subprocess.run(
        [PYTHON, "-c", HOST, source, ending], stderr=subprocess.PIPE, text=True, timeout=PATIENCE
    )
    assert host.returncode == 0, host.stderr
    return host.stderr


@pytest.mark.parametrize("kind", ["fake", "real"])
def test_the_log_the_listener_and_the_password_function_work(server, kind):
    node = server()
    node.redis.config_set("requirepass", "right")
    url = "fake://" if kind == "fake" else node.patient_url
    run_in_subinterpreter(
        f"""
        lines, events = queue.Queue(), queue.Queue()
        logging.getLogger("holdfast").addFilter(lambda record: lines.put(record.getMessage()))
        locks = holdfast.Client({url!r}, password=lambda _: "right", listener=events.put)
        lock = locks.lock("a", ttl=1, auto_extend=False, wait=20).acquire()
        assert [events.get(timeout=20).type for _ in range(2)] == ["acquired", "lost"]
        while "lost the lock" not in lines.get(timeout=20):
            pass
        """
    )


ENDINGS = {
    "open": "pass",
    "closed": "locks.close()",
    "dropped": "lock.release(); del lock, locks",
    "in a listener": "threading.Thread(target=lock.release).start()",
    "fake": "fake = holdfast.Client('fake://').lock('a', max_hold=600).acquire()",
}


@pytest.mark.parametrize("ending", ENDINGS)
def test_the_end_of_the_interpreter_releases_its_locks_and_ends_its_threads(name, taken, ending):
    errors = run_in_subinterpreter(
        f"""
        locks = holdfast.Client(listener=lambda _: time.sleep(0.1))
        lock = locks.lock({name!r}, ttl=30, wait=60).acquire()
        {ENDINGS[ending]}
        """
    )
    assert "Exception" not in errors and not taken(name)


def test_the_process_may_exit_before_the_interpreter_is_closed(name, taken):
    code = f"lock = holdfast.Client().lock({name!r}, ttl=30, wait=60).acquire()"
    errors = run_in_subinterpreter(code, ending="exit")
    assert "Exception" not in errors and not taken(name)
