"""The Python and JavaScript workers in deploy/examples."""

import signal
from subprocess import PIPE

import pytest
from harness import TIMEOUT, find_primary, kill, wait_until

WORKERS = {"python": ["python", "worker.py"], "javascript": ["node", "worker.mjs"]}
LEASE = "9s"
LONGER_THAN_A_LEASE = "13"

pytestmark = pytest.mark.parametrize("language", WORKERS)


def start(sandbox, language, nodes, *arguments):
    environment = {"TANDEM_URL": ",".join(node.url for node in nodes)}
    *interpreter, example = WORKERS[language]
    return sandbox.start(*interpreter, sandbox.example(example), *arguments, env=environment, stdout=PIPE, stderr=PIPE)


def create(node, *jobs):
    node.call("PUT", "/consumers/jobs", {"recipient": "bob", "attempts": 1, "lease": LEASE})
    node.send(*jobs)


def wait_for(node, **counts):
    wait_until(counts, lambda: counts.items() <= node.get("/consumers/jobs").json().items())


def stop(worker):
    """Returns the lines that the worker printed, and its errors."""
    worker.send_signal(signal.SIGTERM)
    output, errors = worker.communicate(timeout=TIMEOUT)
    assert worker.returncode == 0, errors
    return output.splitlines(), errors


def test_long_job_keeps_its_lease_through_a_failover(sandbox, language):
    nodes = sandbox.cluster(3)
    primary = find_primary(nodes)
    backups = [node for node in nodes if node is not primary]
    create(primary, LONGER_THAN_A_LEASE)
    worker = start(sandbox, language, [primary, *backups], "jobs")
    wait_for(primary, leased=1)
    primary.send(*["0"] * 20)
    kill(primary.process)
    find_primary(backups)
    # This worker would get the long job if its lease ran out.
    rival = start(sandbox, language, backups, "jobs")
    wait_for(backups[0], unread=0, leased=0, waiting=0, dead=0)
    expected = [f"handled {message['id']}, attempt 1" for message in backups[0].messages("bob")]
    own, others = stop(worker)[0], stop(rival)[0]
    assert own[0] == expected[0]
    assert sorted(own + others) == sorted(expected)


def test_failed_job_is_reported_and_the_rest_of_its_batch_is_acknowledged(sandbox, node, language):
    create(node, "0", "soon", *["0"] * 10)
    worker = start(sandbox, language, [node], "jobs", "5")
    wait_for(node, unread=0, leased=0, dead=1)
    assert len(stop(worker)[0]) == 11
    assert "soon" in node.get("/consumers/jobs/open").json()["open"][0]["reason"]


def test_worker_continues_after_it_loses_its_lease(sandbox, node, language):
    create(node, "2", "0")
    # With one slot, the busy worker has no lease request open that could get the first job again.
    worker = start(sandbox, language, [node], "jobs")
    wait_for(node, leased=1)
    # The worker is paused, so that the test can take over its job.
    worker.send_signal(signal.SIGSTOP)
    node.call("POST", "/consumers/jobs/seek", {"after": 0})
    [taken] = node.call("POST", "/consumers/jobs/lease", {"for": "1h"}).json()["deliveries"]
    assert taken["message"]["content"] == "2"
    worker.send_signal(signal.SIGCONT)
    wait_for(node, unread=0, leased=1)
    assert "lease is lost" in stop(worker)[1]


def test_stopping_worker_finishes_its_job_and_takes_no_other(sandbox, node, language):
    def end_of_lease():
        return node.get("/consumers/jobs/open").json()["open"][0]["until"]

    create(node, LONGER_THAN_A_LEASE, "0")
    worker = start(sandbox, language, [node], "jobs")
    wait_for(node, leased=1)
    # A stopping worker releases a job that it has not started yet.
    first_end = end_of_lease()
    wait_until("an extension", lambda: end_of_lease() != first_end)
    assert len(stop(worker)[0]) == 1
    wait_for(node, unread=1, leased=0)


def test_missing_consumer_is_explained(sandbox, node, language):
    worker = start(sandbox, language, [node], "missing")
    assert "The consumer does not exist" in worker.communicate(timeout=TIMEOUT)[1]
    assert worker.returncode == 1
