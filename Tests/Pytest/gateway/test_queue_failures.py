"""A work queue while gateways, NATS servers and workers are killed."""

import collections
import contextlib
import http.client
import itertools
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import TIMEOUT, kill, wait_until
from jetstream import Nats, Queue

JOBS = 50_000
SENDERS = 32
ROUNDS = 6
# It leases 1 to 100 jobs at a time, and records each run. Every hundredth job always fails.
WORKER = """
import itertools, os, random, sys, time, requests

record = os.open("runs", os.O_WRONLY | os.O_APPEND)
urls, session = itertools.cycle(sys.argv[1:]), requests.Session()
url = next(urls)

def post(action, **body):
    global url
    while True:
        try:
            response = session.post(f"{url}/consumers/jobs/{action}", json=body, timeout=30)
            assert response.status_code in (200, 204, 409, 503, 504), response.text
            if response.status_code < 500:
                return response
        except requests.RequestException:
            time.sleep(0.05)
        url = next(urls)

while True:
    jobs = post("lease?wait=1s", max=random.randint(1, 100)).json()["deliveries"]
    leases = {"ack": [], "nack": []}
    for job in jobs:
        number = int(job["message"]["content"])
        os.write(record, b"%d\\n" % number)
        leases["ack" if number % 100 else "nack"].append(job["lease"])
    for action in filter(leases.get, leases):
        post(action, leases=leases[action])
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


@pytest.mark.timeout(1500)
def test_no_job_is_lost_or_dead_without_having_run(sandbox, report):
    servers = Nats(sandbox, sync=True)
    gateways = [servers.ready_gateway(*servers.flags(partitions=1)) for _ in range(2)]
    # The cleanup runs through the kills too.
    servers.configure(duplicate_window=10**10)
    queue = Queue(gateways, "jobs")
    queue.create(lease="5s", attempts=1, deadTo=queue.dead_to, removeHandled="0s")
    record = sandbox.write("runs", "")

    def start_worker():
        return sandbox.start(sys.executable, "-c", WORKER, *(each.url for each in gateways))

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
    reach(JOBS)
    wait_until("an empty queue", queue.is_empty)
    assert all(worker.poll() is None for worker in workers)

    runs = collections.Counter(map(int, handled()))
    copies = queue.dead_letters()
    dead = {int(copy["content"]) for copy in copies}
    assert set(runs) == set(range(JOBS))
    assert dead >= set(range(0, JOBS, 100))
    report(
        f"{JOBS} jobs through {ROUNDS} kills each of a NATS leader, a gateway and a worker: {len(runs)} ran, "
        f"{runs.total() - len(runs)} repeated runs, {len(dead)} dead letters of which {JOBS // 100} always fail, "
        f"{len(copies) - len({copy['dead']['id'] for copy in copies})} repeated copies"
    )
