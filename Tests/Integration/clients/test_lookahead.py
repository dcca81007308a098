"""The Python worker leases ahead while jobs are short."""

import json
import threading

import pytest
from harness import TIMEOUT, wait_until
from proxy import Proxy
from tandem_client import Tandem
from workers import PYTHON


@pytest.fixture(autouse=True)
def any_job_is_short(monkeypatch):
    """A busy machine must not decide whether the worker leases ahead."""
    monkeypatch.setattr("tandem_client._lookahead.Lookahead.record", lambda self, _: setattr(self, "_average", 0.001))


@pytest.mark.parametrize(
    "settings",
    [{}, {"ordered": True}, {"timeout": "1m"}, {"rate": "1000/s"}, {"attempts": 2}, {"max_leased": 4}],
    ids=str,
)
def test_only_a_queue_without_limits_is_leased_ahead(plain, client, request, settings):
    queue = client.queue(request.node.name)
    queue.create(**settings)
    queue.enqueue_many(range(20))
    handled = []
    with Proxy(plain.url) as proxy:
        Tandem(proxy.url).queue(queue.name).work(lambda job: handled.append(job.content), until_empty=True)
    sizes = [json.loads(body).get("next", {}).get("max", 0) for path, body in proxy.requests if path.endswith("/ack")]
    assert max(sizes) == (1 if settings else 16)
    assert sorted(handled) == list(range(20))


def test_a_long_job_holds_up_neither_the_later_jobs_nor_the_earlier_acks(client):
    queue = client.queue("ahead-long")
    queue.create(lease="1h")
    queue.enqueue_many(range(12))
    runs = []

    def handle(job):
        runs.append((job.content, job.attempt))
        if job.content == 5:
            wait_until("the release", lambda: queue.status()["leased"] == 1)

    queue.work(handle, until_empty=True)
    assert sorted(runs) == [(number, 1) for number in range(12)]


def test_a_stopping_worker_releases_the_jobs_that_it_holds(client):
    queue = client.queue("ahead-stop")
    queue.create(lease="1h")
    queue.enqueue_many(range(12))
    stop, handled = threading.Event(), []

    def handle(job):
        handled.append(job.id)
        if len(handled) == 5:
            stop.set()

    queue.work(handle, stop=stop)
    left = client.request("POST", "/consumers/ahead-stop/lease", {"max": 12})["deliveries"]
    assert [each["attempt"] for each in left] == [1] * 7


def test_a_crash_makes_no_dead_letter_of_a_held_job(sandbox, plain, client):
    program = """
import os, tandem_client
tandem_client._lookahead.Lookahead.record = lambda self, _: setattr(self, "_average", 0.001)
queue = tandem_client.Tandem().queue("ahead-crash")
queue.task(lambda: None, name="plain")
queue.task(lambda: None, name="once", attempts=1)
queue.task(lambda: os._exit(9), name="crash")
queue.work(queue.tasks, until_empty=True)
"""
    queue = client.queue("ahead-crash")
    queue.create(attempts=3, lease=2, backoff=[])
    names = ["plain"] * 3 + ["crash"] + ["plain", "once"] * 5
    jobs = queue.enqueue_many([{"task": name} for name in names])
    statuses = [sandbox.start(PYTHON, "-c", program, env={"TANDEM_URL": plain.url}).wait(TIMEOUT) for _ in range(4)]
    assert statuses == [9, 9, 9, 0]
    assert [each["message"]["id"] for each in plain.pages("/consumers/ahead-crash/open", "open")] == [jobs[3].id]
