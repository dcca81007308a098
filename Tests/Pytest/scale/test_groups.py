"""Order within groups while workers and primaries are killed. Speed is reported, not asserted."""

import collections
import contextlib
import itertools
import multiprocessing
import os
import time

import pytest
import requests
from harness import TIMEOUT, find_primary

JOBS = int(os.environ.get("SCALE_COUNT", "1000000")) // 10
GROUPS, WORKERS, ROUNDS, BATCH = JOBS // 100, 16, 10, 1000


def work(nodes, batch, log):
    """Appends each job and the stamp of its lease to `log`. The client packages don't show leases."""
    output = os.open(log, os.O_WRONLY | os.O_APPEND)
    session = requests.Session()
    for node in itertools.cycle(nodes):
        url = f"{node.url}/consumers/jobs"
        # After any failure, try the next node. The jobs return when their leases expire.
        with contextlib.suppress(requests.RequestException):
            while True:
                response = session.post(f"{url}/lease?wait=3s", json={"max": batch}, timeout=TIMEOUT)
                response.raise_for_status()
                deliveries = response.json()["deliveries"]
                for delivery in deliveries:
                    message, stamp = delivery["message"], delivery["lease"].split("-")[1]
                    os.write(output, f"{message['group']} {message['content']} {stamp}\n".encode())
                if leases := [delivery["lease"] for delivery in deliveries]:
                    session.post(f"{url}/ack", json={"leases": leases}, timeout=TIMEOUT).raise_for_status()
        time.sleep(0.05)


def wait_for_progress(condition, progress):
    """Waits for as long as `progress` keeps changing."""
    last, deadline = None, 0.0
    while not condition():
        if (current := progress()) != last:
            last, deadline = current, time.monotonic() + 60
        assert time.monotonic() < deadline, f"the queue is stuck at {current}"
        time.sleep(0.1)


@pytest.mark.timeout(1800)
def test_groups_stay_in_order_through_kills_of_workers_and_primaries(sandbox, report):
    nodes = sandbox.cluster(3)
    settings = {"recipient": "jobs", "ordered": True, "lease": "3s", "attempts": 0, "backoff": []}
    nodes[0].call("PUT", "/consumers/jobs", settings)
    # Runs of five jobs of one group, so that most jobs must wait for their predecessor.
    sent: collections.Counter[str] = collections.Counter()
    jobs = []
    for number in range(JOBS):
        group = f"customer-{number // 5 % GROUPS}"
        jobs.append({"sender": "shop", "recipient": "jobs", "group": group, "content": str(sent[group])})
        sent[group] += 1
    for first in range(0, JOBS, BATCH):
        nodes[0].call("POST", "/messages", jobs[first : first + BATCH])

    log = sandbox.write("deliveries", "")

    def start(number):
        arguments = (nodes[number % 3 :] + nodes[: number % 3], 1 if number % 2 else 10, log)
        worker = multiprocessing.get_context("fork").Process(target=work, args=arguments)
        worker.start()
        sandbox.callback(worker.kill)
        return worker

    def delivered():
        return log.read_bytes().count(b"\n")

    def is_drained():
        status = nodes[0].get("/consumers/jobs").json()
        return not any(status[count] for count in ("unread", "leased", "waiting", "dead"))

    began = time.monotonic()
    workers = [start(number) for number in range(WORKERS)]
    for step in range(1, ROUNDS + 1):
        wait_for_progress(lambda step=step: delivered() >= step * JOBS // (ROUNDS + 1), delivered)
        for number in (2 * step % WORKERS, (2 * step + 1) % WORKERS):
            assert workers[number].is_alive()
            workers[number].kill()
            workers[number] = start(number)
        find_primary(nodes).restart()
    wait_for_progress(lambda: delivered() >= JOBS and is_drained(), delivered)
    seconds = time.monotonic() - began

    runs = collections.defaultdict(list)
    for line in log.read_text().splitlines():
        group, job, stamp = line.split()
        runs[group].append((int(stamp, 16), int(job)))
    for group, count in sent.items():
        # Every job ran, and only after its predecessor had run.
        assert list(dict.fromkeys(job for _, job in runs[group])) == list(range(count)), group
        # No job was leased again after its successor.
        by_lease = [job for _, job in sorted(runs[group])]
        assert by_lease == sorted(by_lease), group
    report(
        f"{JOBS:,} jobs in {GROUPS:,} groups, {WORKERS} workers; {ROUNDS} primaries and {2 * ROUNDS} workers killed: "
        f"{delivered():,} deliveries in {seconds:.0f} s, each group in order"
    )
