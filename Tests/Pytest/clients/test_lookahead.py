"""The Python worker leases ahead while jobs are short."""

import asyncio
import json
import threading
import time

import pytest
from harness import TIMEOUT, wait_until
from proxy import Proxy
from tandem_client import Retry, Tandem
from tandem_client._leases import Consumer
from workers import PYTHON


@pytest.fixture(autouse=True)
def any_job_is_short(monkeypatch):
    """A busy machine must not decide whether the worker leases ahead."""
    monkeypatch.setattr("tandem_client._lookahead.Lookahead.record", lambda self, _: setattr(self, "_average", 0.001))


def largest_lease(proxy):
    acks = [json.loads(body) for path, body in proxy.requests if path.endswith("/ack")]
    return max(ack.get("next", {}).get("max", 0) for ack in acks)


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
    assert largest_lease(proxy) == (1 if settings else 16)
    assert sorted(handled) == list(range(20))


@pytest.mark.parametrize("server, attempts, largest", [("plain", 3, 16), ("plain", 1, 1), ("gateway", 3, 1)])
def test_tasks_are_leased_ahead_only_if_that_cannot_use_up_their_attempts(request, server, attempts, largest):
    with Proxy(request.getfixturevalue(server).url) as proxy:
        queue = Tandem(proxy.url).queue(f"ahead-attempts-{attempts}")
        queue.create()
        queue.task(lambda: None, name="rare", attempts=attempts)
        task = queue.task(lambda: None, name="short")
        for _ in range(4):
            task.enqueue()
        queue.work(queue.tasks, until_empty=True)
    assert largest_lease(proxy) == largest


def test_retries_that_arrive_before_the_responses_to_their_nacks_wait_for_a_slot(client, monkeypatch):
    report = Consumer.report

    async def report_over_slow_link(consumer, run):
        await report(consumer, run)
        await asyncio.sleep(0.5 if run.outcome.action == "nack" else 0)

    monkeypatch.setattr(Consumer, "report", report_over_slow_link)
    queue = client.queue("ahead-retries")
    queue.create()
    queue.enqueue_many(range(60))
    running, counts = set(), []

    def handle(job):
        if job.attempt == 1 and job.content in range(4, 10):
            raise Retry(after=0)
        running.add(job.id)
        time.sleep(0.02 if job.attempt > 1 else 0)
        counts.append(len(running))
        running.remove(job.id)

    queue.work(handle, until_empty=True)
    assert counts == [1] * 60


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
queue.task(lambda: os._exit(9), name="crash")
queue.work(queue.tasks, until_empty=True)
"""
    queue = client.queue("ahead-crash")
    queue.create(attempts=3, lease=2, backoff=[])
    names = ["plain"] * 3 + ["crash"] + ["plain"] * 10
    jobs = queue.enqueue_many([{"task": name} for name in names])
    statuses = [sandbox.start(PYTHON, "-c", program, env={"TANDEM_URL": plain.url}).wait(TIMEOUT) for _ in range(4)]
    assert statuses == [9, 9, 9, 0]
    assert [each["message"]["id"] for each in plain.pages("/consumers/ahead-crash/open", "open")] == [jobs[3].id]
