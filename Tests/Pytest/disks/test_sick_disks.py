"""A disk that pauses, or is slow part of the time, delays no job and is reported by every node."""

import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime

import pytest
from harness import TANDEM, find_primary, kill, wait_for_http, wait_until
from slow_disks import HANG, SlowDiskNode

IS_LONG = "TANDEM_LONG_TESTS" in os.environ
# The long tests use the default timeouts, which need a quiet machine.
TUNING = ("--segment-size=16MiB",) if IS_LONG else ("--segment-size=16MiB", "--election-timeout=400ms")
TOPOLOGIES = {"1": "a", "2": "ab", "2+w": "abw", "3": "abc", "5": "abcde"}


def topologies(usual, *others):
    return pytest.mark.parametrize("topology", [usual, *others] if IS_LONG else [usual])


def start(sandbox, topology):
    """Returns the nodes, with the primary first and a witness last."""
    addresses = {name: f"127.0.0.1:{sandbox.port()}" for name in TOPOLOGIES[topology]}
    members = [f"--{'witness' if name == 'w' else 'voter'}={name}=http://{at}" for name, at in addresses.items()]
    flags = [*members, "--min-copies=1", *TUNING]
    nodes = [SlowDiskNode(sandbox, TANDEM, at, "--id", name, *flags) for name, at in addresses.items()]
    for node in nodes:
        wait_for_http(f"{node.url}/readyz")
    wait_until("a healthy cluster", lambda: all(node.status()["health"] == "ok" for node in nodes))
    primary = find_primary(nodes)
    return sorted(nodes, key=lambda node: node is not primary)


def send(node, key):
    """Retries until the message is stored."""
    options = {"data": key, "headers": {"Idempotency-Key": key}}
    wait_until("a 201", lambda: node.request("POST", "/messages?sender=a&recipient=bob", **options).status_code == 201)


def lease(node, wait):
    response = node.request("POST", f"/consumers/jobs/lease?wait={wait}", json={})
    return response.json()["deliveries"] if response.ok else []


def await_job(node):
    """Returns the job, and when it arrived."""
    return wait_until("a job", lambda: lease(node, "20s"))[0], time.time()


def await_workers(primary, count):
    wait_until("waiting workers", lambda: primary.get("/consumers/jobs/activity").json()["workers"]["waiting"] == count)


@topologies("2+w", "3", "5")
@pytest.mark.parametrize("worker_node", [0, 1] if IS_LONG else [0])
@pytest.mark.parametrize("is_early", [True, False])
def test_a_lease_that_a_hung_primary_could_not_send_holds_no_job(sandbox, topology, worker_node, is_early):
    primary, backup, *_ = nodes = start(sandbox, topology)
    # The lease outlasts the test, so only a release can free the job.
    primary.call("PUT", "/consumers/jobs", {"recipient": "bob", "lease": "1h", "attempts": 1})
    with ThreadPoolExecutor() as pool:
        if is_early:
            worker = pool.submit(await_job, nodes[worker_node])
            await_workers(primary, 1)
            primary.delay(HANG)
            send(backup, "job")
        else:
            send(backup, "job")
            primary.delay(HANG)
            worker = pool.submit(await_job, nodes[worker_node])
        stored = time.time()
    job, arrived = worker.result()
    print(f"the job arrived {arrived - stored:.2f} s after its 201")
    assert job["attempt"] == 1
    backup.call("POST", "/consumers/jobs/ack", {"leases": [job["lease"]]})


@topologies("2", "1", "2+w", "3")
def test_a_lease_starts_after_a_pause_of_the_disks(sandbox, topology):
    primary, *others = nodes = start(sandbox, topology)
    seconds, pause = (5, 7) if IS_LONG else (2, 3)
    primary.call("PUT", "/consumers/jobs", {"recipient": "bob", "lease": f"{seconds}s", "attempts": 1})
    paused = others if topology == "2" else nodes
    with ThreadPoolExecutor() as pool:
        first = pool.submit(await_job, primary)
        await_workers(primary, 1)
        second = pool.submit(lease, primary, "50s")
        await_workers(primary, 2)
        for node in paused:
            node.delay(HANG)
        pool.submit(send, primary, "job")
        time.sleep(pause)
        resumed = time.time()
        for node in paused:
            node.delay(0)
        job, arrived = first.result()
        until = datetime.fromisoformat(job["until"].replace("Z", "+00:00")).timestamp()
        print(f"the lease had {until - arrived:.2f} s left")
        assert until >= resumed + seconds - 0.1
        assert job["attempt"] == 1
        primary.call("POST", "/consumers/jobs/ack", {"leases": [job["lease"]]})
        send(primary, "next")
    assert [delivery["message"]["content"] for delivery in second.result()] == ["next"]


def test_a_frozen_backup_relays_no_expired_lease(sandbox):
    primary, backup, _ = start(sandbox, "3")
    primary.call("PUT", "/consumers/jobs", {"recipient": "bob", "lease": "2s", "attempts": 1})
    with ThreadPoolExecutor() as pool:
        first = pool.submit(backup.request, "POST", "/consumers/jobs/lease?wait=40s", json={})
        await_workers(primary, 1)
        backup.process.send_signal(signal.SIGSTOP)
        try:
            send(primary, "job")
            job, _ = await_job(primary)
        finally:
            backup.process.send_signal(signal.SIGCONT)
        assert job["attempt"] == 1
        primary.call("POST", "/consumers/jobs/ack", {"leases": [job["lease"]]})
        # If the primary noticed the silence before it granted the lease, the backup has asked again.
        send(primary, "next")
        response = first.result()
    if response.ok:
        assert [delivery["message"]["content"] for delivery in response.json()["deliveries"]] == ["next"]
    else:
        assert response.status_code == 504


def write_until(description, node, condition):
    def has_happened():
        send(node, str(time.monotonic()))
        return condition()

    began = time.monotonic()
    wait_until(description, has_happened)
    print(f"{description} after {time.monotonic() - began:.1f} s")


def warns_about(slow, nodes):
    def is_warning(status):
        names = (f"{slow.name} reports disk-slow", f"the disk of {slow.name} is slow")
        return status["health"] == "warning" and any(name in status["summary"] for name in names)

    return all(is_warning(node.status()) for node in nodes)


@pytest.mark.skipif(not IS_LONG, reason="waits for the probe of an idle disk")
@pytest.mark.parametrize(("topology", "place"), [("2+w", 2), ("2+w", 0), ("3", 1)])
def test_an_idle_cluster_reports_a_hung_disk_within_a_minute(sandbox, topology, place):
    nodes = start(sandbox, topology)
    # A node seals its log a second after its last write, which would reveal the disk too.
    time.sleep(3)
    nodes[place].delay(HANG)
    began = time.monotonic()
    wait_until("a warning", lambda: all(node.status()["health"] == "warning" for node in nodes), timeout=60)
    print(f"a warning after {time.monotonic() - began:.0f} s")
    assert "disk-stalled" in nodes[place].problems()
    assert sandbox.attempt(TANDEM, "status", "--check", "--url", nodes[0].url)[0] == 75
    nodes[place].delay(0)
    wait_until("health", lambda: all(node.status()["health"] == "ok" for node in nodes))


def test_every_node_warns_about_a_witness_whose_disk_hangs(sandbox):
    primary, _, witness = nodes = start(sandbox, "2+w")
    witness.delay(HANG)
    send(primary, "one write")
    wait_until("a warning", lambda: warns_about(witness, nodes[:2]))


@topologies("3", "1", "2", "2+w", "5")
def test_a_primary_whose_syncs_are_mostly_slow_is_reported_and_gives_way(sandbox, topology):
    primary, *_ = nodes = start(sandbox, topology)
    primary.delay_most_syncs(500)
    write_until("a warning", primary, lambda: warns_about(primary, nodes))
    # In a pair, every write needs both disks.
    if topology in ("3", "5"):
        write_until("another primary", primary, lambda: find_primary(nodes) is not primary)
        write_until("a warning about the backup", primary, lambda: warns_about(primary, nodes))


@pytest.mark.skipif(not IS_LONG, reason="needs the default timeouts; the simulator covers it")
@topologies("2+w", "3", "5")
def test_a_slow_voter_is_reported_and_can_still_elect_a_primary(sandbox, topology):
    primary, backup, *_, slow = nodes = start(sandbox, topology)
    # Longer than a request for a vote waits.
    slow.delay(1600)
    write_until("a warning", primary, lambda: warns_about(slow, nodes))
    for node in [primary, *nodes[3:-1]]:
        kill(node.process)
    began = time.monotonic()
    elected = find_primary([backup, *nodes[2:3], slow])
    print(f"a primary after {time.monotonic() - began:.1f} s, in term {elected.status()['term']}")
    send(backup, "after")


@pytest.mark.skipif(not IS_LONG, reason="takes five minutes")
@pytest.mark.timeout(400)
@topologies("3", "2+w", "5")
def test_disks_that_are_equally_erratic_cause_no_election(sandbox, topology):
    primary, *_ = nodes = start(sandbox, topology)
    term = primary.status()["term"]
    for node in nodes:
        node.delay_most_syncs(500)
    pauses = random.Random(1)
    end = time.monotonic() + 300
    while time.monotonic() < end:
        send(primary, str(time.monotonic()))
        # After a second without writes, a node seals its log, and the next write waits for that sync too.
        time.sleep(pauses.choice([0, 0, 0, 0, 0.2, 1.1]))
    assert [node.status()["term"] for node in nodes] == [term] * len(nodes)
