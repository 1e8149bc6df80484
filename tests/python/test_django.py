"""Runs the manual's Django view on PostgreSQL, beside the forms that it warns of."""
import glob
import os
import shutil
import signal
import subprocess
import tempfile

import pytest
from support import INTEGRATIONS, PATIENCE, blocks_of, until

[RECIPE] = blocks_of(INTEGRATIONS, section="Django")
THREADS = 4
DEPOSITS = 10

APPLICATION = f"""
import sys
from concurrent.futures import ThreadPoolExecutor

import django, holdfast
from django.conf import settings

database = dict(ENGINE="django.db.backends.postgresql", NAME="postgres", USER="test")
settings.configure(
    DATABASES=dict(default=dict(database, HOST=sys.argv[1], ATOMIC_REQUESTS=True)),
    ROOT_URLCONF=__name__,
    ALLOWED_HOSTS=["testserver"],
    SECRET_KEY="test",
)
django.setup()
from django.db import connection, models
from django.test import Client
from django.urls import path

locks = holdfast.Client()

class Account(models.Model):
    balance = models.IntegerField(default=0)

    class Meta:
        app_label = "bank"

{RECIPE}

def without_lock(request, account_id):
    account = Account.objects.get(pk=account_id)
    account.balance += int(request.POST["amount"])
    account.save()
    return JsonResponse(dict())

def lock_in_view(request, account_id):
    with locks.lock(f"account:{{account_id}}", wait=60):
        return without_lock(request, account_id)

views = dict(
    recipe=deposit,
    lock_in_view=lock_in_view,
    atomize=locks.atomize("accounts", wait=60)(without_lock),
)
urlpatterns = [path(f"{{name}}/<int:account_id>", view) for name, view in views.items()]

with connection.schema_editor() as editor:
    editor.create_model(Account)
# A commit takes 50 ms, as on a busy disk or with a distant replica.
connection.cursor().execute('''
    CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_sleep(0.05); RETURN NULL; END';
    CREATE CONSTRAINT TRIGGER slow_commit AFTER UPDATE ON bank_account
        DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION pause()''')

def make_deposits(url):
    for _ in range({DEPOSITS}):
        assert Client().post(url, dict(amount=1)).status_code == 200
    connection.close()

locks.ready()
"""

CONCURRENT_DEPOSITS = f"""
for name in views:
    account = Account.objects.create()
    with ThreadPoolExecutor({THREADS}) as pool:
        list(pool.map(make_deposits, [f"/{{name}}/{{account.pk}}"] * {THREADS}))
    account.refresh_from_db()
    print(name, account.balance)
"""

# The first deposit waits inside its transaction until its lock is lost.
INTERRUPTED_DEPOSIT = """
import threading

lost = threading.Event()
locks = holdfast.Client(listener=lambda event: event.type == "lost" and lost.set())
account = Account.objects.create()

def wait_for_loss(**_):
    print("saved")
    lost.wait()

models.signals.post_save.connect(wait_for_loss)
for _ in range(2):
    locks.ready()
    response = Client(raise_request_exception=False).post(f"/recipe/{account.pk}", dict(amount=1))
    account.refresh_from_db()
    print("result", response.status_code, account.balance)
"""


def postgres_program(name):
    """Debian keeps these programs outside PATH."""
    return shutil.which(name) or max(glob.glob(f"/usr/lib/postgresql/*/bin/{name}"))


@pytest.fixture
def postgres():
    """Starts a server, and returns the folder of its socket."""
    with tempfile.TemporaryDirectory() as folder:
        options = {"cwd": folder, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        if os.geteuid() == 0:  # PostgreSQL refuses to run as root.
            shutil.chown(folder, "nobody")
            options["user"] = "nobody"
        initdb = [postgres_program("initdb"), "--no-sync", "--no-locale", "--username=test", "data"]
        subprocess.run(initdb, check=True, timeout=PATIENCE, **options)
        server = subprocess.Popen(
            [postgres_program("postgres"), "-D", "data", "-F", "-h", "", "-k", folder], **options
        )
        try:
            is_ready = [postgres_program("pg_isready"), "--quiet", "--host", folder]
            until(lambda: subprocess.call(is_ready) == 0)
            yield folder
        finally:
            server.send_signal(signal.SIGQUIT)
            server.wait()


def test_only_a_lock_around_the_transaction_loses_no_update(python, postgres):
    child = python("-c", APPLICATION + CONCURRENT_DEPOSITS, postgres)
    balances = {view: int(child.expect(view)) for view in ("recipe", "lock_in_view", "atomize")}
    child.finish()
    print(f"balances after {THREADS * DEPOSITS} deposits: {balances}")
    assert balances["recipe"] == THREADS * DEPOSITS
    assert balances["lock_in_view"] < THREADS * DEPOSITS
    assert balances["atomize"] < THREADS * DEPOSITS


def test_a_restart_of_redis_fails_a_deposit_and_rolls_it_back(python, postgres, lock_server):
    child = python("-c", APPLICATION + INTERRUPTED_DEPOSIT, postgres)
    child.expect("saved")
    lock_server.restart()
    assert child.expect("result") == "500 0"
    assert child.expect("result") == "200 1"
    child.finish()
