"""A program loads only the modules that it needs."""
import os
import subprocess
import sys
import textwrap

from support import PATIENCE

_START = """
import sys
import holdfast

def loaded():
    return {"asyncio", "concurrent.futures", "holdfast._fake"} & set(sys.modules)

assert not loaded(), loaded()
"""


def run(code, **variables):
    end = subprocess.run(
        [sys.executable, "-c", _START + textwrap.dedent(code)],
        env={**os.environ, **variables},
        capture_output=True,
        text=True,
        timeout=PATIENCE,
    )
    assert end.returncode == 0, end.stderr


def test_blocking_calls_load_neither_asyncio_nor_the_fake(name):
    run(
        f"""
        with holdfast.Client() as locks:
            with locks.lock("{name}", wait={PATIENCE}):
                pass
            assert locks.atomize("{name}")(lambda: [1])() == [1]
        assert not loaded(), loaded()
        """
    )


def test_asyncio_may_be_imported_after_the_package():
    run(
        """
        locks = holdfast.Client()
        assert loaded() == {"holdfast._fake"}, loaded()
        import asyncio
        import concurrent.futures

        async def main():
            async with locks.lock("a") as lock:
                assert lock.fence > 0

        asyncio.run(main())
        try:
            locks.atomize("a")(concurrent.futures.Future)()
        except TypeError as error:
            assert "call its result()" in str(error)
        else:
            raise AssertionError("an unfinished future was accepted")
        """,
        HOLDFAST_NODES="fake://",
    )
