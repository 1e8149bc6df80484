"""Runs the code of README.md, the manual and docs/examples/python."""
import asyncio
import os
import re
import subprocess
import sys
import time
from collections import Counter
from types import SimpleNamespace

import celery
import holdfast
import pytest
from prometheus_client import generate_latest
from support import INTEGRATIONS, PATIENCE, ROOT, blocks_of, example, until

EXAMPLES = ROOT / "docs/examples/python"


FIRST_EXAMPLE = blocks_of("docs/python.md")[0]
BLOCKS = [code for page in ROOT.glob("docs/**/*.md") for code in blocks_of(page)]


class Store(dict):
    read = dict.__getitem__

    def write(self, key, value, fence=1):
        assert fence > 0
        self[key] = value


def check_skipping(page):
    assert page.store == {"index": "rebuilt"} and not page.lock.held


def check_import(page):
    def rows():
        yield "first", 1
        page.locks.close()
        yield "second", 2

    with pytest.raises(holdfast.LostError):
        page.import_rows(rows())
    assert page.store == {"first": 1}


def check_atomize(page):
    page.store["stock"] = 1
    page.restock(2)
    asyncio.run(page.ship(7, express=True))
    assert page.store == {"stock": 3, "order:7": "express"}


def check_job(page):
    page.nightly_report()
    assert page.store.pop("report") == "done"
    page.nightly_report()
    assert not page.store


def check_semaphore(page):
    page.encode("intro.mp4")
    [(key, video)] = page.store.items()
    assert re.fullmatch("encoder:[1-5]", key) and video == "intro.mp4"


def check_throttle(page):
    page.alert_at_most_hourly("disk")
    assert page.store.pop("alert") == "disk"
    page.alert_at_most_hourly("disk")
    assert not page.store


def check_fake(page):
    page.test_a_busy_order()


CHECKS = {
    "reindex": check_skipping,
    "def import_rows": check_import,
    "FakeServers": check_fake,
    "def restock": check_atomize,
    "def nightly_report": check_job,
    "def encode": check_semaphore,
    "def alert_at_most_hourly": check_throttle,
}


def test_each_block_is_known():
    # test_django.py and test_restarts.py run the blocks for Django and redis-py.
    elsewhere = blocks_of(INTEGRATIONS, section="Django")
    elsewhere += blocks_of(INTEGRATIONS, section="Moving from redis-py")
    blocks = [code for code in BLOCKS if code not in (FIRST_EXAMPLE, *elsewhere)]
    marks = [[mark for mark in CHECKS if mark in code] for code in blocks]
    assert sorted(marks) == sorted([mark] for mark in CHECKS)


@pytest.mark.parametrize("mark", CHECKS)
def test_block(locks, mark):
    page = SimpleNamespace(holdfast=holdfast, locks=locks, store=Store())
    exec(next(code for code in BLOCKS if mark in code), vars(page))
    CHECKS[mark](page)


def test_leader(locks):
    store = Store()

    async def work(fence):
        store.write("leader", "began", fence)
        locks.close()
        await asyncio.sleep(PATIENCE)
        store["leader"] = "went on"

    asyncio.run(asyncio.wait_for(example("leader.py").campaign(locks, work), 2 * PATIENCE))
    assert store == {"leader": "began"}


def test_metrics():
    with example("metrics.py").locks as locks:
        locks.lock("metrics:1", wait=PATIENCE).acquire().release()
        assert b'hold_seconds_count{client="billing",lock_label="metrics"} 1' in generate_latest()
        assert b'lock_event_seconds_count{event="released"} 1' in generate_latest()
    after_close = generate_latest()
    assert b"python_info" in after_close and b"holdfast" not in after_close


def test_the_first_examples_run_as_they_are():
    [of_readme] = blocks_of(ROOT / "README.md")
    for code in (of_readme, FIRST_EXAMPLE):
        output = subprocess.check_output([sys.executable, "-c", code], text=True, timeout=PATIENCE)
        assert re.fullmatch(r"locked, fencing token [1-9]\d*\n", output)


def readme_of(package, repository=""):
    return subprocess.check_output(
        [ROOT / "scripts/package/readme.sh", package],
        encoding="utf-8",
        env={**os.environ, "REPOSITORY_URL": repository},
    )


@pytest.mark.parametrize("package", ["node", "python"])
def test_links_of_a_package_lead_to_the_manual_of_its_version(package):
    text = readme_of(package, "https://git.example/owner/name")
    tree = f"https://git.example/owner/name/blob/v{holdfast.__version__}/"
    paths = [link.removeprefix(tree) for link in re.findall(r"\]\(([^#)]+)", text)]
    assert "docs/install.md" in paths
    assert [path for path in paths if not (ROOT / path).exists()] == []
    assert "(docs/" not in text


@pytest.mark.parametrize("package", ["node", "python"])
def test_links_of_a_package_stay_inside_its_readme(package):
    text = readme_of(package)
    anchors = {
        "#" + heading.lower().replace(" ", "-")
        for heading in re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    }
    links = set(re.findall(r"\]\((?!https:)([^)]*)\)", text))
    assert "#options" in links and links <= anchors


@pytest.mark.parametrize("package", ["node", "python"])
def test_the_readme_of_a_package_begins_with_its_platforms(package):
    beginning = readme_of(package).partition("\n## ")[0]
    installing = (ROOT / "docs/install.md").read_text("utf-8")
    libraries = re.findall(r"(?:glibc|musl) [\d.]+\+", installing)
    assert libraries
    for platform in ("Linux", "x86-64", "arm64", "macOS", "Windows", *libraries):
        assert platform in beginning


def check_schedulers(children, lock_server):
    def times(state):
        text = "\n".join(line for child in children for line in child.lines)
        assert all(child.process.poll() is None for child in children), text
        return Counter(re.findall(rf"report (\d+): {state}", text))

    def shared_runs(after):
        return [due for due in times("running") & times("skipped") if int(due) > after]

    until(lambda: len(shared_runs(after=0)) >= 3)
    assert set(times("running").values()) == {1}
    lock_server.restart()
    restarted_at = time.time()
    until(lambda: shared_runs(after=restarted_at))
    assert {count for due, count in times("running").items() if int(due) > restarted_at} == {1}


def test_apscheduler(python, lock_server):
    children = [python(EXAMPLES / "apscheduler_job.py", REPORT_PERIOD="1") for _ in range(3)]
    check_schedulers(children, lock_server)


def test_celery(python, server, lock_server, tmp_path):
    environment = {"CELERY_BROKER_URL": server().url, "REPORT_PERIOD": "1"}
    check_schedulers(
        [
            python(
                "-m",
                "celery",
                "--app",
                "celery_job",
                "worker",
                "--beat",
                "--concurrency=2",
                f"--hostname={host}",
                f"--schedule={tmp_path / host}",
                "--without-mingle",
                cwd=EXAMPLES,
                **environment,
            )
            for host in "ab"
        ],
        lock_server,
    )


FAILING_REPORTS = """
import celery_job
app = celery_job.app

def write_report(due):
    if due % 10 == 1:
        raise ConnectionError

celery_job.write_report = write_report
"""


def test_a_celery_retry_reports_only_a_real_success(python, server, tmp_path):
    (tmp_path / "failing.py").write_text(FAILING_REPORTS)
    node, broker = server().url, server().url
    worker = python(
        *"-m celery --app failing worker --concurrency=2 --without-mingle --loglevel=info".split(),
        cwd=tmp_path,
        PYTHONPATH=f"{os.environ['PYTHONPATH']}:{EXAMPLES}",
        HOLDFAST_NODES=node,
        CELERY_BROKER_URL=broker,
        CELERY_RESULT_BACKEND=broker,
        REPORT_PERIOD="1",
    )
    app = celery.Celery(broker=broker, backend=broker, set_as_current=False)

    def send(due):
        return app.send_task("report", [due]).id

    def state(task):
        until(lambda: app.backend.get_state(task) in ("SUCCESS", "FAILURE"))
        return app.backend.get_state(task)

    start = int(time.time()) // 10 * 10 - 60
    assert [state(send(start)) for _ in range(2)] == ["SUCCESS", "SUCCESS"]
    assert [state(send(start + 1)) for _ in range(2)] == ["FAILURE", "FAILURE"]
    with holdfast.Client(node) as locks:
        with locks.run_once("report", at=start + 2, wait=PATIENCE):
            assert state(send(start + 2)) == "FAILURE"  # The run outlasts all retries.
        assert state(send(start + 2)) == "SUCCESS"
    assert sum("Retry in" in line for line in worker.lines) == 10
