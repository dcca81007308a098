"""The Python package on a gateway: its defaults, its results, and an account that fills up."""

import contextlib
import sys
import threading

import pytest
from harness import TANDEM, wait_until, write_task_example
from jetstream import Queue, documented_accounts
from tandem_client import Fail, Rejected, Tandem, Unavailable
from test_cleanup import handle, start


def fill(queue):
    """Enqueues numbered jobs until they are refused. Every other one wants a result."""
    handles: list = []
    for size in (10_000, 100):
        with contextlib.suppress(Unavailable):
            while True:
                handles.append(queue.enqueue([len(handles), "x" * size], result=len(handles) % 2 == 1))
    return handles


def test_workers_alone_drain_a_full_account(sandbox, report):
    _, gateway = start(sandbox, documented_accounts("max_file: 6MB"))
    queue = Tandem(gateway.url).queue("jobs")
    queue.create()
    handles = fill(queue)
    backlog = f'tandem_consumer_backlog_messages{{consumer="jobs"}} {len(handles)}\n'
    wait_until("the backlog metric", lambda: backlog in gateway.get("/metrics").text)
    assert "storage" not in str(gateway.status()["warnings"])
    handled = []

    def run(job):
        number = job.content[0]
        if number % 10 == 0:
            raise Fail("hopeless")
        # While this job waits for its retries, nothing can be removed, and later ones use up the reserve.
        if number == 1 and job.attempt < 3:
            raise ValueError("broken")
        handled.append(number)
        return [number, "y" * 1000]

    # The results and dead letters need twice the reserve, so the cleanup must free space meanwhile.
    queue.work(run, concurrency=4, until_empty=True, stop=threading.Event())
    numbers = range(len(handles))
    dead = [message["dead"]["id"] for message in gateway.messages("jobs.dead")]
    assert sorted(dead) == [job.id for job in handles[::10]]
    assert sorted(handled) == [number for number in numbers if number % 10]
    assert [job.result()[0] for job in handles[1::2]] == list(numbers[1::2])
    message = {"sender": "a", "recipient": "jobs", "content": "x" * 500_000}
    wait_until("space for senders", lambda: gateway.request("POST", "/messages", json=message).ok)
    report(f"{len(handles)} accepted: {len(handled)} handled once, {len(handles) // 2} results, {len(dead)} dead")


def test_a_full_account_shortens_only_a_cleanup_of_up_to_a_day(sandbox):
    _, gateway = start(sandbox, documented_accounts("max_file: 6MB"))
    usual, audit = Queue([gateway], "usual"), Queue([gateway], "audit")
    for queue, age in ((audit, "2d"), (usual, "1d")):
        queue.create(removeHandled=age)
        queue.send("handled", "unread")
        handle(queue, 1)
    fill(Tandem(gateway.url).queue("jobs"))
    wait_until("the early removal", lambda: gateway.contents("usual") == ["unread"])
    assert gateway.contents("audit") == ["handled", "unread"]
    assert "removed early" in str(gateway.status()["warnings"])


def test_later_jobs_leave_space_for_the_one_that_holds_back_the_cleanup(sandbox):
    _, gateway = start(sandbox, documented_accounts("max_file: 6MB"))
    queue = Queue([gateway], "jobs")
    queue.create(removeHandled="0s", lease="1h", deadTo=queue.dead_to)
    fill(Tandem(gateway.url).queue("jobs"))
    oldest, *others = (queue.lease(wait="20s")[0] for _ in range(30))

    def bury(job):
        return queue.request("POST", "/nack", {"leases": [job["lease"]], "dead": True}).status_code

    while (status := bury(later := others.pop(0))) == 204:
        pass
    assert status == 507 and "nearly full" in str(gateway.status()["problems"])
    assert bury(oldest) == 204
    wait_until("space for the next one", lambda: bury(later) == 204)


def test_an_expired_result_frees_its_space_without_a_gap(sandbox):
    servers, gateway = start(sandbox)
    wait_until("the short key window", lambda: gateway.status()["partitions"][0].get("keyWindowSeconds") == 1)
    client = Tandem(gateway.url)
    first, *_ = [client.send("jobs", f"jobs.results.{job}", {"value": "x" * 50_000}, expires=1) for job in (1, 2)]
    client.send("jobs", "jobs.results.3", "kept", expires="1h")
    wait_until("the removal", lambda: servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["state"]["bytes"] < 1000)
    assert gateway.get(f"/messages?recipient=jobs.results.3&after={first['id']}").json()["messages"]
    assert "deleted" not in str(gateway.status()["warnings"])


def test_the_task_example_runs_and_its_queue_has_dead_letters(sandbox):
    _, gateway = start(sandbox)
    write_task_example(sandbox)
    python = ["env", f"TANDEM_URL={gateway.url}", sys.executable]
    sandbox.start(*python, "-m", "tandem_client", "work", "tasks")
    assert sandbox.run(*python, "app.py") == "welcomed user 18"

    client = Tandem(gateway.url)
    sandbox.run(TANDEM, "queue", "create", "command", "--url", gateway.url)
    client.queue("endless").create(attempts=0)
    Queue([gateway], "existing").create()
    assert not client.queue("existing").create()
    queues = gateway.get("/consumers").json()["consumers"]
    settings = {each["name"]: (each["attempts"], each.get("deadTo")) for each in queues}
    defaults = {name: (10, f"{name}.dead") for name in ("emails", "command")}
    assert settings == defaults | {"endless": (0, None), "existing": (0, None)}

    def fail(_):
        raise Fail("hopeless")

    queue = client.queue("command")
    queue.enqueue("job")
    queue.work(fail, until_empty=True)
    assert [message["dead"]["reason"] for message in gateway.messages("command.dead")] == ["hopeless"]


def test_a_delayed_job_runs_although_its_result_cannot_be_found(sandbox):
    servers, gateway = start(sandbox)
    queue = Tandem(gateway.url).queue("jobs")
    queue.create()
    job = queue.enqueue("late", delay=1, result=True)
    with pytest.raises(Rejected, match="delayed job under a new ID"):
        job.result()
    assert handle(Queue([gateway], "jobs"), 1) == ["late"]
