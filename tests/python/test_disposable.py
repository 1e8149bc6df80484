"""One client on a server that the tests flush or restart. tests/server has the other cases."""
import holdfast
import pytest

DAY = 86_400
LOSSES = {
    "FLUSHALL": lambda node: node.redis.flushall(),
    "FLUSHDB": lambda node: node.redis.flushdb(),
    "restart": lambda node: node.restart(),
}


@pytest.mark.parametrize("loss", LOSSES)
def test_each_test_gets_its_lock_and_runs_its_job(server, caplog, monkeypatch, loss):
    node = server(ready=False)
    monkeypatch.setenv("HOLDFAST_NODES", f"{node.patient_url}&disposable=true&dial_timeout=10s")
    last_fence = 0
    with holdfast.Client() as locks:
        for _ in range(200):
            LOSSES[loss](node)
            with locks.lock("order", wait=0) as lock:
                assert lock.fence > last_fence
                last_fence = lock.fence
            with locks.run_once("report", per=DAY):
                pass
    if loss != "restart":  # An outage is logged.
        assert caplog.messages == []
