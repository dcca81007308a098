"""A work queue while gateways, NATS servers and workers are killed."""

import collections
import contextlib
import http.client
import itertools
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import EXAMPLES, TIMEOUT, kill, wait_until
from jetstream import Nats, Queue

JOBS = 50_000
SENDERS = 32
ROUNDS = 6
# The example worker, with a handler that records its jobs. Every hundredth job always fails.
WORKER = """
import os, sys, worker

def handle(delivery):
    job = int(delivery["message"]["content"])
    if job % 100 == 0:
        raise ValueError(job)
    os.write(record, b"%d\\n" % job)

record = os.open("handled", os.O_WRONLY | os.O_APPEND)
worker.LEASE_SECONDS = 5
worker.work("jobs", 20, handle)
"""


def send(gateways, jobs, is_running):
    """Sends each job until a gateway confirms it."""
    connections = itertools.cycle([http.client.HTTPConnection(each.address, timeout=TIMEOUT) for each in gateways])
    connection = next(connections)
    for job in jobs:
        headers = {"Idempotency-Key": str(job), "Prefer": "return=minimal"}
        while is_running():
            with contextlib.suppress(OSError, http.client.HTTPException):
                connection.request("POST", "/messages?sender=alice&recipient=jobs", str(job), headers)
                response = connection.getresponse()
                text = response.read()
                assert response.status in (201, 503, 504), text
                if response.status == 201:
                    break
            connection.close()
            connection = next(connections)
    for _ in gateways:
        next(connections).close()


@pytest.mark.timeout(900)
def test_no_job_is_lost(sandbox, report):
    servers = Nats(sandbox)
    gateways = [servers.ready_gateway(*servers.flags(partitions=1)) for _ in range(2)]
    queue = Queue(gateways, "jobs")
    # A kill costs the leased jobs an attempt, so this many keep healthy jobs from dying.
    queue.create(lease="5s", attempts=8, backoff=["10ms"], deadTo=queue.dead_to)
    record = sandbox.write("handled", "")
    environment = {"TANDEM_URL": ",".join(each.url for each in gateways), "PYTHONPATH": str(EXAMPLES)}

    def start_worker():
        return sandbox.start(sys.executable, "-B", "-c", WORKER, env=environment)

    def handled():
        return record.read_text().split()

    def reach(count):
        while (current := len(handled())) < count:
            wait_until("progress", lambda current=current: len(handled()) > min(current + 500, count - 1))

    def leader(operation):
        return wait_until("a leader", lambda: servers.reply(operation, None).get("cluster", {}).get("leader"))

    workers = [start_worker() for _ in range(4)]
    with ThreadPoolExecutor(SENDERS) as pool, contextlib.ExitStack() as running:
        stopped: list[bool] = []
        running.callback(stopped.append, True)
        senders = [
            pool.submit(send, gateways, range(first, JOBS, SENDERS), lambda: not stopped) for first in range(SENDERS)
        ]
        targets = ["$JS.API.CONSUMER.INFO.TANDEM_0.tandem-jobs", "$JS.API.STREAM.INFO.TANDEM_0"]
        for turn in range(ROUNDS):
            reach((turn + 1) * JOBS // (ROUNDS + 2))
            server, gateway = leader(targets[turn % 2]), gateways[turn % 2]
            for process in (servers.processes[server], gateway.process, workers[turn % 4]):
                kill(process)
            workers[turn % 4] = start_worker()
            reach(len(handled()) + 500)
            servers.launch(server)
            gateway.restart()
            gateway.wait_for_leaders()
        for sender in senders:
            sender.result(10 * TIMEOUT)
    reach(JOBS - JOBS // 50)
    wait_until("an empty queue", queue.is_empty)
    assert all(worker.poll() is None for worker in workers)

    runs = collections.Counter(map(int, handled()))
    copies = queue.dead_letters()
    dead = {int(copy["content"]) for copy in copies}
    stored = servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["state"]["messages"] - len(copies)
    assert set(range(JOBS)) - set(runs) - dead == set()
    assert dead >= set(range(0, JOBS, 100))
    report(
        f"{JOBS} jobs through {ROUNDS} kills each of a NATS leader, a gateway and a worker: {len(runs)} handled, "
        f"{runs.total() - len(runs)} repeated runs, {len(dead)} dead letters, {stored - JOBS} jobs stored twice, "
        f"{len(copies) - len({copy['dead']['id'] for copy in copies})} repeated copies"
    )
