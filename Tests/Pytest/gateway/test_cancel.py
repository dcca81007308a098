"""Finding and cancelling a job that keeps a partition full."""

import re

import pytest
from harness import TANDEM, wait_until
from jetstream import Nats, Queue
from test_cleanup import SECOND, handle
from test_space import deploy, fill, send


def blocking_jobs(gateway):
    return [problem for problem in gateway.status()["problems"] if problem.startswith("Job ")]


def test_a_waiting_job_that_fills_its_partition_is_named_and_cancelled(sandbox):
    servers, gateway = deploy(sandbox, 3, 1)
    servers.configure(duplicate_window=SECOND)
    queue, audit = Queue([gateway], "jobs"), Queue([gateway], "audit")
    queue.create(removeHandled="0s", attempts=5, backoff=["1h"], deadTo=queue.dead_to)
    audit.create(recipient="jobs")
    [stuck] = queue.send("stuck")
    queue.post("nack", leases=[queue.lease(wait="10s")[0]["lease"]])
    count = fill(gateway, "jobs")
    assert handle(audit, 1) == ["stuck"]
    while count:
        count -= len(handle(queue, count))
    assert queue.show()["unread"] == 0 and send(gateway, "jobs") == 507

    [problem] = wait_until("the job's name", lambda: blocking_jobs(gateway))
    assert f'Job {stuck} of the queue "jobs"' in problem and "tandem queue cancel" in problem
    assert sandbox.run(TANDEM, "queue", "cancel", "jobs", str(stuck), "--url", gateway.address) == "1"
    [dead] = queue.dead_letters()
    assert (dead["content"], dead["dead"]["id"], dead["dead"]["reason"]) == ("stuck", stuck, "cancelled")

    # A forgotten queue of the same recipient now keeps the rest.
    unread = re.compile(r'Job \d+ of the queue "audit".* unread')
    wait_until("the other queue's name", lambda: unread.search(str(blocking_jobs(gateway))))
    assert audit.request("DELETE", "").ok
    wait_until("space", lambda: send(gateway, "jobs") == 201)
    assert blocking_jobs(gateway) == []


@pytest.mark.ci
def test_cancelling_makes_only_open_jobs_dead_letters(sandbox):
    servers = Nats(sandbox)
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "jobs")
    queue.create(lease="1h", deadTo=queue.dead_to)
    done, running, handled, waiting, last, unread = queue.send(*"abcdef")
    leases = [queue.lease(wait="10s")[0]["lease"] for _ in range(5)]
    queue.post("ack", leases=[leases[0], leases[2]])
    queue.post("nack", leases=[leases[3]], delay="1h")
    assert queue.post("cancel", ids=[0, done, unread, running + 1, 2**60]) == {"count": 0}
    refusal = queue.request("POST", "/cancel", {"ids": [waiting]})
    assert refusal.status_code == 422 and f"job {running}" in refusal.text
    assert queue.post("cancel", ids=[waiting, handled, running, running, done], reason="bad input") == {"count": 2}
    assert queue.post("cancel", ids=[running, handled, waiting]) == {"count": 0}
    # The worker of a cancelled job may still report its failure.
    queue.post("nack", leases=[leases[1]], dead=True)
    dead = [(each["dead"]["id"], each["dead"]["reason"]) for each in queue.dead_letters()]
    assert dead == [(running, "cancelled: bad input"), (waiting, "cancelled: bad input")]
    assert queue.post("cancel", ids=[last]) == {"count": 1}
    assert handle(queue, 10) == ["f"] and queue.is_empty()
    assert Queue([next(queue.gateways)], "missing").request("POST", "/cancel", {"ids": [1]}).status_code == 404


def test_a_job_can_be_cancelled_after_retries_and_a_change_of_leader(sandbox):
    servers = Nats(sandbox)
    queue = Queue([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "jobs")
    queue.create(lease="1h", deadTo=queue.dead_to)
    first, second, _ = queue.send(*"abc")
    for delay in ("0s", "0s", "1h"):
        queue.post("nack", leases=[queue.lease(wait="10s")[0]["lease"]], delay=delay)
    while (job := queue.lease(wait="10s")[0])["message"]["content"] != "c":
        queue.post("nack", leases=[job["lease"]], delay="1h")
    queue.post("ack", leases=[job["lease"]])
    servers.retry("$JS.API.CONSUMER.LEADER.STEPDOWN.TANDEM_0.tandem-jobs", None)
    wait_until("the new leader", lambda: queue.request("GET", "").json().get("leased") == 2)
    assert queue.post("cancel", ids=[first, second]) == {"count": 2}
    assert [each["content"] for each in queue.dead_letters()] == ["a", "b"] and queue.is_empty()


def test_the_command_names_the_job_at_which_it_stopped(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    queue = Queue([gateway], "jobs")
    queue.create(lease="1h", deadTo=queue.dead_to)
    first, between, last = queue.send(*"abc")
    for _ in range(3):
        assert queue.lease(wait="10s")
    status, errors = sandbox.attempt(TANDEM, "queue", "cancel", "jobs", str(first), str(last), "--url", gateway.address)
    assert status == 1 and f"job {between}" in errors, errors
    assert [each["content"] for each in queue.dead_letters()] == ["a"]
