"""Signals, exits and forks."""
import shutil
import signal
import subprocess
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import holdfast
import pytest
from support import PATIENCE, until


@pytest.mark.parametrize("wait", ["request.acquire()", "asyncio.run(request.acquire_async())"])
def test_ctrl_c_ends_a_wait(spawn, locks, name, queued, wait):
    with locks.lock(name, wait=PATIENCE):
        child = spawn(
            f"""
            request = locks.lock(name, wait=600)
            try:
                {wait}
            except KeyboardInterrupt:
                print("interrupted", time.monotonic())
            sys.stdin.read()
        """
        )
        until(lambda: queued(name))
        sent = time.monotonic()
        child.process.send_signal(signal.SIGINT)
        delay = float(child.expect("interrupted")) - sent
    print(f"Ctrl-C ended {wait} after {delay * 1000:.1f} ms")
    assert delay < 2
    with locks.lock(name, wait=PATIENCE):  # The child is alive, and no longer waits.
        child.finish()


def test_a_signal_handler_may_release_a_lock(spawn, name, taken):
    spawn(
        """
        lock = locks.lock(name, wait=60).acquire()
        signal.signal(signal.SIGALRM, lambda *_: lock.release())
        signal.setitimer(signal.ITIMER_REAL, 0.05)
        assert not lock.wait_lost() and not lock.held
    """
    ).finish()
    assert not taken(name)


def test_a_signal_handler_may_lock_while_a_call_waits(spawn, locks, name, queued):
    with locks.lock(name, wait=PATIENCE):
        child = spawn(
            """
            def handle(*_):
                with locks.lock(name + "handler", wait=60):
                    os.write(1, b"handled\\n")

            signal.signal(signal.SIGUSR1, handle)
            locks.lock(name, wait=60).acquire()
        """
        )
        until(lambda: queued(name))
        child.process.send_signal(signal.SIGUSR1)
        child.expect("handled")
    child.finish()


@pytest.mark.parametrize("end, status", [("pass", 0), ("raise KeyError", 1)])
def test_an_exit_releases_locks(spawn, name, taken, end, status):
    spawn(
        f"""
        holdfast.Client().lock(name, ttl=30, wait=60).acquire()
        import gc; gc.collect()
        try:
            locks.lock(name, wait=0.3).acquire()
            os._exit(9)
        except holdfast.Error:
            {end}
    """
    ).finish(status)
    assert not taken(name)


def test_a_deploy_may_delete_the_package_of_a_running_process(spawn, name, taken, tmp_path):
    shutil.copytree(Path(holdfast.__file__).parent, tmp_path / "holdfast")
    spawn(
        """
        import shutil; shutil.rmtree(os.environ["PYTHONPATH"] + "/holdfast")
        locks.lock(name, ttl=30, wait=60).acquire()
    """,
        PYTHONPATH=str(tmp_path),
    ).finish()
    assert not taken(name)


LEADER = """
import atexit, os, signal, sys, threading, weakref

def report(step, write=os.write, read=os.read):
    write(1, b"step %b\\n" % step)
    read(0, 1)  # Meanwhile the test looks at the servers.

class Saver:
    def __del__(self, report=report):
        report(b"del")

def early():
    with locks.lock(sys.argv[1] + "other", wait=60):
        lock.extend(30)
    report(b"early")

saver = Saver()
weakref.finalize(saver, report, b"finalize")
atexit.register(early)
import holdfast
atexit.register(report, b"late")
locks = holdfast.Client()
lock = locks.lock(sys.argv[1], ttl=30, wait=60).acquire()

def watch(lock):
    if lock.wait_lost():
        os.write(1, b"step watcher\\n")

threading.Thread(target=watch, args=[lock], daemon=True).start()
threading.Thread(target=lambda: (threading.main_thread().join(), report(b"thread"))).start()
"""


@pytest.mark.parametrize("end, status", [("sys.exit(3)", 3), ("raise KeyboardInterrupt", -2)])
def test_an_exit_releases_locks_after_all_handlers(python, name, taken, end, status):
    child = python("-c", LEADER + end, name)
    for step in "thread", "late", "early", "finalize", "watcher", "del":
        assert child.expect("step") == step and taken(name)
        if step != "watcher":
            child.process.stdin.write(".")
            child.process.stdin.flush()
    child.finish(status)
    assert not taken(name)


def test_a_job_that_a_signal_handler_ends_with_exit_status_0_has_failed(spawn, locks, name):
    spawn(
        """
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
        with locks.run_once(name, per=3600, wait=60):
            signal.raise_signal(signal.SIGTERM)
        """
    ).finish(0)
    with pytest.raises(holdfast.AlreadyRunError) as refused:
        locks.run_once(name, per=3600, wait=60).acquire()
    assert refused.value.outcome == "SystemExit"


def test_exit_handlers_that_python_code_runs_release_locks(spawn, name, taken):
    spawn(
        """
        import atexit
        locks.lock(name, ttl=30, wait=60).acquire()
        atexit._run_exitfuncs()
        os._exit(0)
    """
    ).finish()
    assert not taken(name)


def test_an_exit_leaves_the_locks_of_running_daemon_threads(spawn, name, taken):
    child = spawn(
        """
        def work():
            with locks.lock(name + "running", ttl=30, wait=60):
                entered.set()
                time.sleep(600)

        entered = threading.Event()
        threading.Thread(target=work, daemon=True).start()
        request = locks.lock(name + "ended", ttl=30, wait=60)
        (ended := threading.Thread(target=request.acquire, daemon=True)).start()
        locks.lock(name + "main", ttl=30, wait=60).acquire()
        entered.wait(), ended.join()
    """
    )
    child.finish()
    assert [kind for kind in ("running", "ended", "main") if taken(name + kind)] == ["running"]
    assert not any("Traceback" in line for line in child.lines)


def test_a_forked_child_neither_holds_nor_releases_the_locks_of_its_parent(spawn):
    spawn(
        """
        def raises(error, function, *arguments):
            try:
                function(*arguments)
            except error as raised:
                return type(raised) is error and str(raised)

        with locks.lock(name, wait=60) as lock:
            if os.fork() == 0:
                assert not lock.held and lock.wait_lost() and asyncio.run(lock.wait_lost_async())
                for call in [lock.check], [lock.release], [lock.extend, 5]:
                    assert "parent" in raises(holdfast.LostError, *call)
                locks.lock(name + "child", wait=60).acquire()
                assert raises(holdfast.HeldError, locks.lock(name, wait=0.5).acquire)
                sys.exit()  # Through the end of the block, and the exit hook.
            assert os.wait()[1] == 0
            lock.extend(20)
            locks.lock(name + "child", wait=5).acquire()
        locks.close()
        if os.fork() == 0:
            sys.exit(not raises(holdfast.CancelledError, locks.lock(name).acquire))
        assert os.wait()[1] == 0
    """
    ).finish()


def test_forks_while_other_threads_lock(spawn):
    spawn(
        """
        from concurrent.futures import ThreadPoolExecutor

        def work(number):
            while not stop.wait(0.001):
                with locks.lock(f"{name}:{number % 2}", wait=60):
                    pass

        stop = threading.Event()
        with ThreadPoolExecutor(4) as pool:
            workers = pool.map(work, range(4))
            try:
                for number in range(30):
                    if os.fork() == 0:
                        try:
                            with locks.lock(f"{name}:{number % 2}", wait=60):
                                pass
                            os._exit(0)
                        finally:
                            os._exit(1)
                    assert os.wait()[1] == 0
            finally:
                stop.set()
            list(workers)
    """
    ).finish()


APPLICATION = """
import os, pathlib, time, holdfast
locks, counter = holdfast.Client(), pathlib.Path("counter")
with locks.lock(os.environ["NAME"], wait=60):
    counter.write_text("0")
kept = locks.lock(os.environ["NAME"] + "master", wait=60).acquire()

def application(environment, respond):
    with locks.lock(os.environ["NAME"], wait=60) as lock:
        count = int(counter.read_text()) + 1
        time.sleep(0.001)
        counter.write_text(str(count))
    respond("200 OK", [])
    return [f"{count} {lock.fence} {os.getpid()} {int(kept.held)}".encode()]
"""


def test_forked_gunicorn_workers_lock_under_load(python, tmp_path, name, taken):
    (tmp_path / "web.py").write_text(APPLICATION)
    master = python(
        "-m",
        "gunicorn",
        "--preload",
        "--workers=4",
        "--max-requests=40",
        "--timeout=120",
        "--bind=127.0.0.1:0",
        "web",
        cwd=tmp_path,
        NAME=name,
    )
    url = until(lambda: [line.split()[-2] for line in master.lines if "Listening at" in line])[0]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(_):
        with opener.open(url, timeout=PATIENCE) as response:
            return tuple(map(int, response.read().split()))

    with ThreadPoolExecutor(8) as pool:
        counts, fences, pids, held = zip(*sorted(pool.map(get, range(300))))
    print(f"gunicorn: {counts[-1]} of 300 increments by {len(set(pids))} workers")
    assert list(counts) == list(range(1, 301)) and list(fences) == sorted(set(fences))
    assert len(set(pids)) > 4 and not any(held) and taken(name + "master")
    master.process.terminate()
    master.finish()
    assert not taken(name + "master")


def test_a_client_is_sent_to_a_process_pool(spawn):
    spawn(
        """
        import multiprocessing
        with locks.lock(name, wait=60), multiprocessing.get_context("spawn").Pool(1) as pool:
            assert pool.apply(locks.inspect, [name]).held
    """
    ).finish()


@pytest.mark.parametrize("manager", ["request", "lock"])
def test_an_exception_at_any_call_leaves_no_lock(spawn, manager):
    """A profiler raises where a signal handler can: when a function begins, and after a call."""
    spawn(
        """
        request, kept = locks.lock(name, wait=20), []

        def interrupt(frame, event, _):
            global left
            left -= 1
            if left == 0:
                raise KeyboardInterrupt

        left = step = 0
        while left <= 0:
            left = step = step + 1
            manager = request if os.environ["MANAGER"] == "request" else request.acquire()
            has_begun = False
            try:
                sys.setprofile(interrupt)
                with manager:
                    has_begun = True
                sys.setprofile(None)
            except KeyboardInterrupt as error:
                kept.append(error)
                if manager is not request and not has_begun:
                    manager.release()  # Before its block, the lock may still be the caller's.
        assert len(kept) > 30
    """,
        MANAGER=manager,
    ).finish()


@pytest.mark.parametrize("ending", ["pass", "locks.close()", "del locks"])
def test_exit_waits_for_background_releases(spawn, server, ending):
    node = server()
    child = spawn(
        f"""
        locks = holdfast.Client(dict(nodes=["{node.url}"], commandTimeout="1h"))
        options, held = dict(ttl=30, shared=True, release_in_background=True), threading.Event()
        def hold():  # Keeps the client open at exit.
            locks.lock("other").acquire()
            held.set()
            time.sleep(600)
        threading.Thread(target=hold, daemon=True).start()
        held.wait()
        async def main():
            async with locks.lock("a", **options):
                with locks.lock("b", **options):
                    locks.atomize("c", **options)(os.kill)({node.process.pid}, signal.SIGSTOP)
        asyncio.run(main())
        resume = threading.Timer(0.2, os.kill, ({node.process.pid}, signal.SIGCONT))
        resume.daemon = True
        resume.start()
        {ending}"""
    )
    child.finish()
    node.process.send_signal(signal.SIGCONT)
    assert not node.redis.exists("lock:a", "lock:b", "lock:c")


def test_a_dropped_client_awaits_an_unanswered_request_only_at_exit(spawn, server):
    node = server()
    child = spawn(
        """
        import gc
        locks = holdfast.Client({"nodes": [os.environ["NODE"]], "commandTimeout": "20s"})
        locks.ready()
        os.kill(int(os.environ["SERVER"]), signal.SIGSTOP)
        try:
            locks.lock(name, ttl=30, wait=0.2).acquire()
        except holdfast.Error:
            pass
        start = time.monotonic()
        del locks
        gc.collect()
        print("dropped in", time.monotonic() - start)
    """,
        NODE=node.url,
        SERVER=str(node.process.pid),
    )
    assert float(child.expect("dropped in")) < 5
    with pytest.raises(subprocess.TimeoutExpired):
        child.process.wait(0.5)
    node.process.send_signal(signal.SIGCONT)
    child.finish()


def test_a_signal_that_another_thread_receives_soon_ends_a_new_wait(spawn, locks, name):
    with locks.lock(name, wait=PATIENCE):
        spawn(
            """
            def seconds_until_interrupted():
                start = time.monotonic()
                try:
                    threading.Timer(0.03, signal.raise_signal, [signal.SIGINT]).start()
                    locks.lock(name, wait=600).acquire()
                except KeyboardInterrupt:
                    return time.monotonic() - start

            locks.ready()
            assert any(seconds_until_interrupted() < 0.2 for _ in range(30))  # Hosts are busy.
        """
        ).finish()
