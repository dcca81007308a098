"""`collapse` through failovers, and the rates with many workers."""

import collections
import contextlib
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import find_primary, wait_until
from tandem_client import Tandem, TandemError

UPDATES = int(os.environ.get("SCALE_COUNT", "1000000")) // 10
KEYS, BATCH, FAILOVERS, WORKERS = UPDATES // 100, 200, 4, 16
RATE, RATE_PER_GROUP, SECONDS = 50, 5, 60


@contextlib.contextmanager
def workers(nodes, queues, handle):
    """Runs 16 workers for each queue. A job is passed to `handle` before its ack."""
    is_done = threading.Event()

    def work(queue):
        client = Tandem([node.url for node in nodes])
        while not is_done.is_set():
            try:
                for delivery in client.request("POST", f"/consumers/{queue}/lease?wait=2s", {})["deliveries"]:
                    handle(delivery["message"])
                    client.request("POST", f"/consumers/{queue}/ack", {"leases": [delivery["lease"]]})
            except TandemError as error:
                # A lease may be lost, or a failover may hide the outcome. The job is then delivered again.
                assert error.status in (None, 409, 503, 504), error

    with ThreadPoolExecutor(WORKERS * len(queues)) as pool:
        running = [pool.submit(work, queue) for queue in queues * WORKERS]
        try:
            yield
        finally:
            is_done.set()
        for worker in running:
            worker.result()


def drafts(queue, groups):
    return [{"sender": "shop", "recipient": queue, "group": group, "content": ""} for group in groups]


def cpu_seconds(node):
    fields = Path(f"/proc/{node.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def test_last_update_of_each_key_is_handled_through_failovers(sandbox, report):
    nodes = sandbox.cluster(3)
    settings = {"collapse": True, "ordered": True, "lease": "3s", "attempts": 0, "backoff": [], "removeHandled": "0s"}
    nodes[0].call("PUT", "/consumers/jobs", {"recipient": "jobs"} | settings)
    client = Tandem([node.url for node in nodes])
    last_sent, last_handled, handled = {}, {}, set()

    def handle(message):
        handled.add(message["id"])
        last_handled[message["group"]] = message["id"]
        time.sleep(0.02)

    def status():
        return client.request("GET", "/consumers/jobs")

    with workers(nodes, ["jobs"], handle):
        for first in range(0, UPDATES, BATCH):
            keys = [f"key-{number * 7919 % KEYS}" for number in range(first, first + BATCH)]
            for message in client.request("POST", "/messages", drafts("jobs", keys), key=f"batch-{first}"):
                last_sent[message["group"]] = message["id"]
            if first and first % (UPDATES // (FAILOVERS + 1)) == 0:
                find_primary(nodes).restart()
        wait_until("an empty queue", lambda: not any(map(status().get, ("unread", "leased", "waiting"))))
    totals = status()["totals"]
    assert len(last_sent) == KEYS and last_handled == last_sent
    # A job that has run is replaced too, if its lease ends before its ack arrives.
    assert totals["collapsed"] == sum(totals.values())
    assert 0 <= totals["collapsed"] - (UPDATES - len(handled)) <= KEYS * FAILOVERS
    wait_until("no unhandled message", lambda: not client.request("GET", "/retention/usage")["unhandledMessages"])
    report(f"{UPDATES:,} updates to {KEYS:,} keys: {len(handled):,} handled, {totals['collapsed']:,} collapsed")


def test_workers_keep_to_the_rates(sandbox, report):
    """`both` has enough groups to reach its `rate`. In `few`, only `ratePerGroup` limits."""
    nodes = sandbox.cluster(3)
    for queue, groups in ("both", 20), ("few", 4):
        rates = {"rate": f"{RATE}/s", "ratePerGroup": f"{RATE_PER_GROUP}/s"}
        nodes[0].call("PUT", f"/consumers/{queue}", {"recipient": queue} | rates)
        for group in range(groups):
            nodes[0].call("POST", "/messages", drafts(queue, [f"group-{group}"] * 500))
    jobs = []
    with workers(nodes, ["both", "few"], lambda job: jobs.append((time.monotonic(), job["recipient"], job["group"]))):
        wait_until("a job", lambda: jobs)
        time.sleep(SECONDS)
    measured = [job[1:] for job in jobs if job[0] < jobs[0][0] + SECONDS]
    by_group = collections.Counter(measured)
    total = sum(queue == "both" for queue, _ in measured) / SECONDS
    few = [count / SECONDS for (queue, _), count in by_group.items() if queue == "few"]
    assert total <= 1.1 * RATE and max(by_group.values()) / SECONDS <= 1.1 * RATE_PER_GROUP
    report(f"Jobs per second: {total:.1f} with {RATE}/s; {min(few):.2f} to {max(few):.2f} with {RATE_PER_GROUP}/s")


def test_group_at_its_rate_delays_no_other(sandbox, report):
    nodes = sandbox.cluster(1)
    nodes[0].call("PUT", "/consumers/jobs", {"recipient": "jobs", "ratePerGroup": "5/h"})
    nodes[0].call("POST", "/messages", drafts("jobs", ["busy"] * 1000))
    groups = []
    with workers(nodes, ["jobs"], lambda job: groups.append(job["group"])):
        wait_until("the first jobs", lambda: len(groups) == 5)
        before = cpu_seconds(nodes[0])
        time.sleep(10)
        spent = cpu_seconds(nodes[0]) - before
        nodes[0].call("POST", "/messages", drafts("jobs", ["other"]))
        wait_until("the other group's job", lambda: "other" in groups)
    assert groups == ["busy"] * 5 + ["other"]
    report(f"{WORKERS} waiting workers cost {spent / 10:.1%} of a core")
