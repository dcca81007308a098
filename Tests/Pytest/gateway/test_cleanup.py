"""removeHandled on gateways."""

import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import wait_until
from jetstream import Nats, Queue

SECOND = 10**9
MEGABYTES = int(os.environ.get("CLEANUP_MEGABYTES", 2000))


def account(limits):
    users = "users: [{user: app, password: app}]"
    return f"accounts {{ APP {{ jetstream {{ {limits} }}, {users} }} }}\nno_auth_user: app"


def start(sandbox, settings=""):
    servers = Nats(sandbox, settings=settings)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    # Handled jobs stay at least as long as their keys.
    servers.configure(duplicate_window=SECOND)
    return servers, gateway


def handle(queue, count):
    jobs = wait_until("jobs", lambda: queue.lease(wait="1s", max=count))
    queue.post("ack", leases=[job["lease"] for job in jobs])
    return [job["message"]["content"] for job in jobs]


def test_only_jobs_that_every_consumer_has_handled_are_removed(sandbox):
    servers, gateway = start(sandbox)
    queue, audit, young = (Queue([gateway], name) for name in ("jobs", "audit", "young"))
    queue.create(removeHandled="0s", lease="1h")
    audit.create(recipient="jobs")
    young.create(removeHandled="1h")
    [first, *_] = queue.send(*"abcdef")
    young.send("handled")
    gateway.send("no queue")
    assert handle(young, 1) == ["handled"] and handle(queue, 3) == list("abc")
    [running] = queue.lease()
    assert handle(queue, 1) == ["e"] and handle(audit, 2) == list("ab")
    wait_until("the first removal", lambda: gateway.contents("jobs") == list("cdef"))
    assert handle(audit, 4) == list("cdef")
    wait_until("the second removal", lambda: gateway.contents("jobs") == list("def"))
    queue.post("release", leases=[running["lease"]])
    assert sorted(handle(queue, 1) + handle(queue, 1)) == list("df")
    wait_until("the last removal", lambda: gateway.contents("jobs") == [])
    queue.send("g")
    assert handle(queue, 1) == ["g"] and gateway.contents("young") == ["handled"]
    # The start of the stream has moved, but no reader has missed anything.
    assert gateway.get(f"/messages?recipient=bob&after={first}").json()["messages"]
    assert not queue.show()["gap"] and "deleted" not in str(gateway.status()["warnings"])
    servers.request("$JS.API.STREAM.PURGE.TANDEM_0", None)
    assert gateway.request("GET", f"/messages?recipient=bob&after={first}").status_code == 410


def test_a_cleanup_that_nats_cannot_do_is_refused(sandbox):
    servers, gateway = start(sandbox)
    queue = Queue([gateway], "jobs")
    queue.send("skipped")

    def refusal(**settings):
        problem = queue.request("PUT", "", {"recipient": "jobs"} | settings).json()
        assert problem["type"] == "/problems/not-on-this-engine" and problem["field"] in settings, problem
        return problem["detail"]

    assert "skipped messages" in refusal(removeHandled="1d", after="latest")
    servers.configure(max_msgs=100)
    assert "max_msgs" in refusal(removeHandled="1d") and "max_msgs" in refusal(keep=True)


def test_full_account_allows_a_release_and_its_first_cleanup(sandbox):
    _, gateway = start(sandbox, account("max_file: 3MB"))
    queue = Queue([gateway], "jobs")
    queue.create(removeHandled="0s", lease="1h")
    stored = 0
    for size in (100_000, 5000, 200, 1):
        message = {"sender": "alice", "recipient": "jobs", "content": "x" * size}
        while (status := gateway.request("POST", "/messages", json=message).status_code) == 201:
            stored += 1
        assert status == 507
    queue.post("release", leases=[job["lease"] for job in queue.lease()])
    while stored:
        stored -= len(handle(queue, stored))
    wait_until("the removal", lambda: gateway.contents("jobs") == [])


def test_account_without_space_for_the_stream_of_attempts_works_with_a_warning(sandbox):
    servers, _ = start(sandbox, account("max_streams: 2"))
    servers.request("$JS.API.STREAM.DELETE.TANDEM_ATTEMPTS", None)
    servers.request("$JS.API.STREAM.CREATE.OTHER", {"name": "OTHER"})
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    assert "TANDEM_ATTEMPTS" in str(gateway.status()["warnings"])
    queue = Queue([gateway], "jobs")
    queue.create(attempts=2, lease="1s", deadTo=queue.dead_to)
    queue.send("job")
    queue.post("release", leases=[job["lease"] for job in queue.lease()])
    wait_until("the dead letter", lambda: queue.lease(wait="1s") == [] and queue.dead_letters())


@pytest.mark.timeout(1500)
def test_handled_jobs_free_the_disk_around_an_idle_queue(sandbox, report):
    servers, gateway = start(sandbox)
    busy, idle = Queue([gateway], "busy"), Queue([gateway], "idle")
    for queue in (busy, idle):
        queue.create(removeHandled="0s", lease="10m")

    def work(number):
        idle.send(f"idle {number}")
        busy.send_many(["x" * 100_000] * 10)
        count = 10
        while count:
            count -= len(handle(busy, count))

    def on_disk():
        usage = subprocess.run(["du", "-sm", *servers.addresses], cwd=sandbox.directory, capture_output=True, text=True)
        return max(int(line.split()[0]) for line in usage.stdout.splitlines())

    with ThreadPoolExecutor(2) as pool:
        list(pool.map(work, range(MEGABYTES)))
    wait_until("the removal", lambda: gateway.status()["partitions"][0].get("messages") == MEGABYTES + 1)
    # NATS compacts partly empty files every two minutes.
    wait_until("the compaction", lambda: on_disk() < 100, timeout=400)
    size, stream = on_disk(), gateway.status()["partitions"][0]["bytes"]
    kept: list[str] = []
    while len(kept) < MEGABYTES:
        kept += handle(idle, 1000)
    assert sorted(kept) == sorted(f"idle {number}" for number in range(MEGABYTES))
    report(f"after {MEGABYTES} MB: stream {stream} bytes, fullest server {size} MiB, {len(kept)} idle jobs kept")
