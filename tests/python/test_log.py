"""The log delays neither the report of a loss nor a release, and its rate is limited."""
import re

import pytest
from support import until

FULL_STDERR = """
        reader, writer = os.pipe()
        os.set_blocking(writer, False)
        try:
            while True:
                os.write(writer, b"\\n" * 4096)
        except BlockingIOError:
            os.set_blocking(writer, True)
        os.dup2(writer, 2)
"""
HANGING_HANDLER = """
        import logging
        handler = logging.Handler()
        handler.emit = lambda record: time.sleep(3600)
        logging.getLogger().addHandler(handler)
"""
OBSTACLES = {"full stderr": FULL_STDERR, "hanging handler": HANGING_HANDLER}


@pytest.mark.parametrize("kind", ["real", "fake"])
@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_losses_are_reported_and_the_exit_releases(spawn, name, taken, obstacle, kind):
    code = f"""
        from holdfast.testing import FakeServers
        client = locks if {kind == "real"} else FakeServers().client()
        held = locks.lock(name, ttl=30, wait=60).acquire()

        def expiring(suffix):
            return client.lock(name + suffix, ttl=1, auto_extend=False, wait=60)

        async def lose_in_task():
            lock = await expiring(":task").acquire_async()
            await lock.wait_lost_async()

        expiring(":thread").acquire().wait_lost()
        asyncio.run(lose_in_task())
        print("both lost")
    """
    child = spawn(OBSTACLES[obstacle] + code)
    child.expect("both lost")
    until(lambda: not taken(name))
    if obstacle == "full stderr":
        child.finish()


def test_the_lines_follow_when_stderr_has_room_again(spawn):
    code = """
        for suffix in ":1", ":2":
            locks.lock(name + suffix, ttl=1, auto_extend=False, wait=60).acquire().wait_lost()
        losses = (line for line in open(reader) if "lost the lock" in line)
        assert ":1" in next(losses) and ":2" in next(losses)
    """
    spawn(FULL_STDERR + code).finish()


def test_a_full_stream_keeps_no_line_from_other_handlers(spawn, tmp_path):
    paths = [tmp_path / "before", tmp_path / "after"]
    code = f"""
        import logging
        before, after = map(logging.FileHandler, {list(map(str, paths))})
        logging.basicConfig(handlers=[before, logging.StreamHandler(), after])
        for suffix in ":1", ":2":
            locks.lock(name + suffix, ttl=1, auto_extend=False, wait=60).acquire().wait_lost()
    """
    spawn(FULL_STDERR + code).finish()
    for path in paths:
        assert path.read_text().count("lost the lock") == 2


def test_a_record_has_the_time_of_its_event(spawn):
    spawn(
        """
        import logging, queue, threading
        from holdfast.testing import FakeServers
        records, may_go_on = queue.Queue(), threading.Event()
        handler = logging.Handler()
        handler.emit = lambda record: (may_go_on.wait(), records.put(record))
        logging.getLogger().addHandler(handler)
        FakeServers().client(listener=lambda _: 1 / 0).lock("a").acquire().release()
        before_the_handler = time.time()
        may_go_on.set()
        assert max(records.get().created, records.get().created) <= before_the_handler
    """
    ).finish()


def test_a_flood_is_counted_and_hides_no_loss(spawn):
    child = spawn(
        """
        from holdfast.testing import FakeServers
        servers = FakeServers()
        client = servers.client(listener=lambda _: 1 / 0)
        for _ in range(500):
            client.lock("flood").acquire().release()
        lock = client.lock("last").acquire()
        servers.lose("last")
    """
    )
    child.finish()
    log = "\n".join(child.lines)
    written = log.count("the listener failed")
    dropped = sum(map(int, re.findall(r"so (\d+) of the lines", log)))
    assert written < 500 and written + dropped == 1002
    assert "lost the lock last" in log
