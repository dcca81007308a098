"""The Python package, apart from the rules that all workers share."""

import asyncio
import itertools
import multiprocessing
import signal
import subprocess
import sys
import threading
from datetime import datetime, timedelta, timezone

import pytest
from harness import TANDEM, TIMEOUT, find_primary, kill, wait_until
from proxy import Proxy
from tandem_client import AsyncTandem, JobFailed, OutcomeUnknown, Rejected, ResultTimeout, Retry, Tandem, Unavailable
from workers import PYTHON, start_worker


def test_messages_keep_their_content_across_pages(client):
    contents = ['{"text": "größe"}', {"a": [1, None]}, 2**70, False, ""]
    first = client.send("alice", "pages", contents[0], attributes={"kind": "a=b"}, expires=timedelta(hours=1))
    batch = client.send_batch({"sender": "alice", "recipient": "pages", "content": each} for each in contents[1:])
    assert [message["content"] for message in [first, *batch]] == contents
    assert list(client.messages(recipient="pages", limit=2, since=3600)) == [first, *batch]
    assert list(client.messages(recipient_prefix="page", attributes={"kind": "a=b"})) == [first]


def test_a_send_whose_response_is_lost_is_stored_once(plain, client):
    with Proxy(plain.url, losses=2) as proxy:
        stored = Tandem(proxy.url).send("alice", "lossy", "one")
    with Proxy(plain.url, losses=1000) as proxy, pytest.raises(OutcomeUnknown) as unknown:
        Tandem(proxy.url, timeout=0.5).send("alice", "lossy", "two")
    assert unknown.value.outcome == "unknown"
    repeated = client.send("alice", "lossy", "two", key=unknown.value.key)
    assert list(client.messages(recipient="lossy")) == [stored, repeated]


@pytest.mark.parametrize("count", [1, 2])
def test_enqueue_declines_the_echo(plain, client, count):
    with Proxy(plain.url) as proxy:
        queue = Tandem(proxy.url).queue(f"quiet-{count}")
        assert all(job.due for job in queue.enqueue_many(["later"] * count, delay="1h"))
        proxy.losses = 1
        jobs = queue.enqueue_many(["large"] * count)
        assert b"large" not in proxy.last_response
    assert [job.id for job in jobs] == [message["id"] for message in client.messages(recipient=queue.name)]


@pytest.mark.parametrize("status", [200, 403, 404, 502])
def test_enqueue_works_through_a_proxy_that_passes_only_messages(plain, queue, status):
    with Proxy(plain.url) as proxy:
        proxy.status_elsewhere = status
        Tandem(proxy.url, timeout="1h").queue(queue.name).enqueue(1)
    assert queue.status()["unread"] == 1


@pytest.mark.parametrize("status", [404, 502])
def test_enqueue_finds_the_recipient_after_a_proxy_restarts(plain, client, status):
    queue = client.queue(f"renamed-{status}")
    queue.create(recipient=f"original-{status}", remove_handled="1d")
    with Proxy(plain.url) as proxy:
        proxy.pages = [status] * 3
        Tandem(proxy.url).queue(queue.name).enqueue(1)
    assert queue.status()["unread"] == 1


def test_sends_and_a_subscription_continue_through_a_failover(sandbox):
    nodes = sandbox.cluster(3, "--not-primary=redirect", tuning=["--segment-size=16MiB"])
    primary = find_primary(nodes)
    backups = [node for node in nodes if node is not primary]
    sent = [Tandem(backups[0].url).send("alice", "bob", "redirected")]
    client = Tandem([node.address for node in [primary, *backups]], timeout=TIMEOUT)
    subscription = Tandem([node.url for node in [primary, *backups]]).subscribe(recipient="bob")
    assert next(subscription) == sent[0]
    kill(primary.process)
    sent += [client.send("alice", "bob", number) for number in range(3)]
    assert list(itertools.islice(subscription, 3)) == sent[1:]


def test_a_subscription_reports_a_gap(sandbox):
    # Among the live messages of the shared node, compaction need not remove a few surplus ones.
    client = Tandem(sandbox.cluster(1)[0].url)
    first, *_, last = client.send_batch([{"sender": "alice", "recipient": "gap", "content": "x"}] * 4)
    client.request("PUT", "/retention/rules/gap", {"recipient": "gap", "maxMessages": 1})
    wait_until("the removal", lambda: list(client.messages(recipient="gap")) == [last])
    gaps: list[int] = []
    assert next(client.subscribe(recipient="gap", after=first["id"], on_gap=gaps.append)) == last
    assert gaps == [last["id"] - 1]


def test_create_makes_a_safe_queue_and_changes_no_existing_one(client):
    queue = client.queue("created")
    assert queue.create(lease=1.5, max_leased=7, backoff=[1, "1m"])
    assert not queue.create(max_leased=9)
    expected = {"removeHandled": "1d", "keep": True, "maxLeased": 7, "backoff": ["1s", "1m"]}
    assert expected.items() <= queue.status().items()


def test_result_explains_each_way_to_have_none(queue):
    def handle(job):
        return {"set": {1}, "nan": float("nan")}.get(job.content) or sys.exit(3)

    jobs = queue.enqueue_many(["set", "nan", "exit"], result=True)
    with pytest.raises(ResultTimeout, match="Check that a worker runs"):
        jobs[0].result(timeout=0.05)
    queue.work(handle, concurrency=3, until_empty=True)
    for job, reason in zip(jobs, ["not JSON", "not JSON", "SystemExit"], strict=True):
        with pytest.raises(JobFailed, match=reason) as failure:
            queue.job(job.id).result()
        assert failure.value.attempt == 1

    unasked = queue.enqueue("unasked")
    brief = queue.enqueue("brief", result=0.05)
    queue.work(lambda job: 1, until_empty=True)
    with pytest.raises(ValueError, match="result=True"):
        unasked.result()

    def has_expired():
        try:
            brief.result()
        except JobFailed as error:
            return "expired" in str(error)

    wait_until("the result's expiry", has_expired)


def test_a_job_with_an_invalid_result_does_not_run_again(client):
    queue = client.queue("invalid-results")
    queue.create(backoff=[])
    jobs = queue.enqueue_many(["set", "large"], result=True)
    queue.work(lambda job: {1} if job.content == "set" else "x" * 2**20, until_empty=True)
    for job in jobs:
        with pytest.raises(JobFailed, match="result") as failure:
            job.result()
        assert failure.value.attempt == 1


def test_a_retry_with_a_rejected_delay_is_an_ordinary_failure(queue):
    stop = threading.Event()

    def postpone(job):
        stop.set()
        raise Retry("next decade", after="4000d")

    job = queue.enqueue(1, result=True)
    queue.work(postpone, stop=stop)
    with pytest.raises(JobFailed, match="next decade"):
        job.result(timeout=0)


@pytest.mark.parametrize("is_async", [False, True])
def test_a_negative_delay_retries_at_once(client, is_async):
    def postpone(job):
        raise Retry("overdue", after=-1.5 if job.attempt == 1 else timedelta(seconds=-1))

    async def postpone_async(job):
        postpone(job)

    assert Retry(after=-1).after == 0
    queue = client.queue(f"overdue-{is_async}")
    queue.create(attempts=3, backoff=["1h"])
    job = queue.enqueue(1, result=True)
    queue.work(postpone_async if is_async else postpone, until_empty=True)
    with pytest.raises(JobFailed) as failure:
        job.result()
    assert (failure.value.reason, failure.value.attempt) == ("overdue", 3)


def test_a_delay_can_be_a_time(queue):
    due = (datetime.now(timezone(timedelta(hours=2))) + timedelta(hours=1)).replace(microsecond=0)
    job = queue.enqueue(1, delay=due, expires=due + timedelta(hours=1), result=True)
    assert datetime.fromisoformat(job.due) == due
    with pytest.raises(ResultTimeout, match="due at"):
        job.result(timeout=0)


def test_a_long_poll_may_outlast_the_timeout(plain):
    assert Tandem(plain.url, timeout=0.5).request("GET", "/messages?recipient=silent&wait=0.6s")["messages"] == []


def test_a_signal_stops_every_worker_of_the_process(plain, queue):
    async def terminate(job):
        signal.raise_signal(signal.SIGTERM)

    async def main():
        async with AsyncTandem(plain.url) as client:
            workers = [client.queue(queue.name).work(terminate) for _ in range(2)]
            await asyncio.wait_for(asyncio.gather(*workers), TIMEOUT)

    queue.enqueue(1)
    before = signal.getsignal(signal.SIGTERM)
    asyncio.run(main())
    assert signal.getsignal(signal.SIGTERM) == before


def test_a_process_that_a_handler_forks_obeys_sigterm(queue):
    def fork(job):
        child = multiprocessing.get_context("fork").Process(target=signal.raise_signal, args=[signal.SIGTERM])
        child.start()
        child.join(TIMEOUT)
        return child.exitcode

    job = queue.enqueue(1, result=True)
    queue.work(fork, until_empty=True)
    assert job.result() == -signal.SIGTERM


def test_an_asyncio_client_outlives_its_event_loop(plain, queue):
    client = AsyncTandem(plain.url)

    async def enqueue_and_close():
        async with client:
            await client.queue(queue.name).enqueue(2)

    asyncio.run(client.queue(queue.name).enqueue(1))
    asyncio.run(enqueue_and_close())
    assert queue.status()["unread"] == 2


def test_a_stuck_thread_does_not_keep_its_job_or_the_worker(queue):
    stop, end = threading.Event(), threading.Event()

    def ignore_cancellation(job):
        stop.set()
        end.wait(TIMEOUT)

    queue.enqueue("stuck")
    queue.work(ignore_cancellation, grace=0, stop=stop)
    assert {"leased": 0, "waiting": 0, "dead": 1}.items() <= queue.status().items()
    end.set()


def test_asyncio_worker_stops_when_it_is_cancelled(plain, queue):
    async def double(job):
        return job.content * 2

    async def main():
        async with AsyncTandem(plain.url) as client:
            jobs = client.queue(queue.name)
            worker = asyncio.create_task(jobs.work(double, concurrency=4))
            handles = await jobs.enqueue_many(range(20), result=True)
            assert await asyncio.gather(*(job.result() for job in handles)) == list(range(0, 40, 2))
            worker.cancel()
            await asyncio.wait([worker])
            assert worker.cancelled() and asyncio.all_tasks() == {asyncio.current_task()}

    asyncio.run(main())


def test_a_confined_token_gets_results_over_tls(secure, monkeypatch, tmp_path):
    (tmp_path / "token").write_text(f"\ufeff{secure['token']}\r\n")
    monkeypatch.setenv("TANDEM_URL", secure["url"].removeprefix("https://"))
    monkeypatch.setenv("TANDEM_CA", secure["ca"])
    monkeypatch.setenv("TANDEM_TOKEN_FILE", str(tmp_path / "token"))
    queue = Tandem().queue("shop/python")
    queue.create()
    job = queue.enqueue(20, result=True)
    queue.work(lambda job: job.content + 1, until_empty=True)
    assert job.result() == 21
    with pytest.raises(Rejected) as rejection:
        Tandem().queue("other").enqueue(1)
    assert (rejection.value.status, rejection.value.type) == (403, "scope-missing")


def test_a_gateway_runs_a_job_and_returns_its_result(gateway):
    queue = Tandem(gateway.url).queue("python-jobs")
    assert queue.create()
    job = queue.enqueue({"n": 20}, result=True)
    with pytest.raises(ResultTimeout):
        job.result(timeout=0.05)
    queue.work(lambda job: job.content["n"] + 1, until_empty=True)
    assert job.result() == 21


def test_a_gateway_gets_the_true_reasons_from_processes(sandbox, gateway):
    queue = Tandem(gateway.url).queue("processes")
    queue.create(attempts=1)
    reasons = {"raise": "RuntimeError: broken a", "crash": "its process was killed by SIGSEGV"}
    for action in reasons:
        queue.enqueue({"name": "a", "do": [action]})
    start_worker(sandbox, "processes", {"TANDEM_URL": gateway.url}, queue.name)
    wait_until("the dead letters", lambda: len(list(gateway.messages("processes.dead"))) == len(reasons))
    assert {message["dead"]["reason"] for message in gateway.messages("processes.dead")} == set(reasons.values())


def test_errors_name_their_cause(sandbox, plain, secure):
    unused = f"127.0.0.1:{sandbox.port()}"
    for arguments, error, text in [
        ({"url": unused, "timeout": 0.2}, Unavailable, f"Can't connect to http://{unused}"),
        (secure | {"token": "wrong"}, Rejected, "token"),
        (secure | {"ca": None}, Rejected, "TANDEM_CA"),
        (secure | {"url": secure["url"].replace("https", "http"), "ca": None}, Rejected, "https"),
    ]:
        with pytest.raises(error, match=text) as failure:
            Tandem(**arguments).queue("shop/errors").enqueue(1)
        assert failure.value.outcome == "not-accepted"
    with pytest.raises(Rejected) as rejection:
        Tandem(plain.url).send("alice", "bob", "x", priority=10)
    assert rejection.value.problem["field"] == "priority"


def test_bad_arguments_are_explained(queue, client):
    for call, text in [
        (lambda: Tandem("localhost"), "HOST:PORT"),
        (lambda: Tandem("http://localhost:1/path"), "HOST:PORT"),
        (lambda: Tandem("localhost:port"), "HOST:PORT"),
        (lambda: Tandem([]), "at least one"),
        (lambda: Tandem("http://node.invalid:1", token="t"), "unencrypted"),
        (lambda: Tandem(ca=__file__), "no certificate"),
        (lambda: client.queue(""), "name"),
        (lambda: queue.enqueue(None), "None"),
        (lambda: queue.enqueue(b"bytes"), "not JSON serializable"),
        (lambda: queue.enqueue(1, delay=-1), "not a duration"),
        (lambda: queue.enqueue(1, result="soon"), "not a duration"),
        (lambda: queue.enqueue(1, result="0s"), "more than 0 seconds"),
        (lambda: queue.enqueue(1, result="4000d"), "3650 days"),
        (lambda: queue.enqueue(1, delay=datetime.fromisoformat("2030-01-01")), "no time zone"),
        (lambda: queue.enqueue(1, key="ü"), "ASCII"),
        (lambda: queue.enqueue(1, key=7), "ASCII"),
        (lambda: queue.enqueue_many(b"bytes"), "list"),
        (lambda: next(client.messages(recipient=[])), "empty list"),
        (lambda: next(client.subscribe(keep_alive=0)), "keep_alive"),
        (lambda: queue.work(lambda job: (yield), until_empty=True), "yield"),
        (lambda: queue.work(print, stop=True), "Event"),
        (lambda: queue.enqueue(1, gruop="a"), "gruop"),
        (lambda: queue.enqueue_many("text"), "list"),
        (lambda: queue.work(print, concurrency=0), "concurrency"),
        (lambda: queue.work(print, processes=0), "processes"),
        (lambda: queue.work(print, processes=2, concurrency=2), "either"),
        (lambda: queue.work(print, max_jobs=2), "needs processes"),
        (lambda: queue.work(print, timeout=0), "timeout"),
        (lambda: queue.work(lambda job: 1, processes=1), "can't be sent to a child process"),
        (lambda: queue.work(None), "handler"),
    ]:
        with pytest.raises((ValueError, TypeError), match=text):
            call()
    assert queue.status()["unread"] == 0


def test_a_client_survives_a_fork(sandbox, plain, client):
    program = """
import os, sys, tandem_client
client = tandem_client.Tandem()
client.send("a", "forked", "before")
if os.fork() == 0:
    client.send("a", "forked", "child")
    sys.exit()
os.wait()
client.send("a", "forked", "parent")
"""
    process = sandbox.start(PYTHON, "-c", program, env={"TANDEM_URL": plain.url}, stderr=subprocess.PIPE)
    assert (process.communicate(timeout=TIMEOUT)[1], process.returncode) == ("", 0)
    assert [message["content"] for message in client.messages(recipient="forked")] == ["before", "child", "parent"]


def test_the_fixture_starts_an_empty_node_and_hides_the_real_cluster(request, monkeypatch, plain):
    monkeypatch.setenv("TANDEM_BINARY", TANDEM)
    monkeypatch.setenv("TANDEM_URL", plain.url)
    monkeypatch.setenv("TANDEM_TOKEN", "of another cluster")
    imported = [Tandem(), Tandem(plain.url)]
    imported_async = AsyncTandem()
    fixture = request.getfixturevalue("tandem")
    sent = [client.send("alice", "bob", "hello") for client in [Tandem(), *imported]]
    sent.append(asyncio.run(imported_async.send("alice", "bob", "hello")))
    assert list(fixture.messages()) == sent
