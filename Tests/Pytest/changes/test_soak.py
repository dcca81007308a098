"""Splits, merges, moves and renames queues under 200 jobs a second. SOAK_CHANGES sets the number of changes."""

import collections
import contextlib
import itertools
import json
import os
import subprocess
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from random import Random
from typing import Any

import requests
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_until

# Each queue with its recipients, which are single letters.
Layout = dict[str, str]
NAMES = ["q0", "q1", "q2", "q3"]
RECIPIENTS = "wxyz"


class Traffic:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = itertools.cycle(nodes)
        self.sent: list[int] = []
        self.ran: list[tuple[int, str]] = []
        self.is_sent = threading.Event()
        self.is_done = threading.Event()

    def request(self, method: str, path: str, **options: Any) -> requests.Response:
        def attempt() -> list[requests.Response]:
            with contextlib.suppress(requests.RequestException):
                response = next(self.nodes).request(method, path, **options)
                return [response] if response.status_code < 500 else []
            return []

        return wait_until(path, attempt)[0]

    def send(self) -> None:
        groups: list[dict[str, str]] = [{}, {}, {}, {"group": "g"}, {"group": "h"}]
        batch = [{"sender": "a", "recipient": to, "content": ""} | group for to in RECIPIENTS for group in groups]
        began = time.monotonic()
        while not self.is_sent.wait(began + len(self.sent) / 200 - time.monotonic()):
            response = self.request("POST", "/messages", json=batch, headers={"Idempotency-Key": str(len(self.sent))})
            self.sent += [each["id"] for each in response.json()]

    def await_jobs(self, count: int) -> None:
        least = len(self.sent) + count
        wait_until("more jobs", lambda: len(self.sent) >= least)

    def work(self, name: str) -> None:
        path = f"/consumers/{name}"
        # The pause leaves every queue a backlog.
        while not self.is_done.wait(0.3):
            deliveries = self.request("POST", f"{path}/lease", json={"max": 200}).json().get("deliveries")
            if deliveries:
                self.ran += [(each["message"]["id"], name) for each in deliveries]
                self.request("POST", f"{path}/ack", json={"leases": [each["lease"] for each in deliveries]})


def changed(layout: Layout, kind: str, random: Random) -> Layout:
    source = max(layout, key=lambda name: len(layout[name]))
    unused = [name for name in NAMES if name not in layout]
    others = [name for name in layout if name != source]
    target = random.choice((unused or others) if kind in ("split", "rename") else (others or unused))
    count = 1 if kind in ("split", "move") else len(RECIPIENTS)
    result = layout | {source: layout[source][count:], target: layout.get(target, "") + layout[source][:count]}
    return {name: "".join(sorted(recipients)) for name, recipients in result.items() if recipients}


def test_each_job_runs_once(sandbox: Sandbox, report: Callable[[str], None]) -> None:
    nodes = sandbox.cluster(3)
    traffic, random, files = Traffic(nodes), Random(1), itertools.count()
    statuses: collections.Counter[int] = collections.Counter()

    def start(layout: Layout) -> subprocess.Popen[str]:
        settings = {"lease": "10s", "removeHandled": "1d"}
        queues = {name: settings | {"recipients": list(recipients)} for name, recipients in layout.items()}
        file = sandbox.write(f"{next(files)}.json", json.dumps({"version": 2, "queues": queues}))
        urls = [f"--url={node.url}" for node in nodes]
        return sandbox.start(TANDEM, "apply", "-f", file, "--prune", *urls, stderr=subprocess.PIPE)

    def succeeds(process: subprocess.Popen[str]) -> bool:
        errors = process.communicate(timeout=TIMEOUT)[1]
        assert process.returncode != 1 or "has changed since" in errors, errors
        statuses[process.returncode] += 1
        return process.returncode == 0

    def settle(layout: Layout) -> None:
        wait_until("the change", lambda: succeeds(start(layout)))
        queues = traffic.request("GET", "/consumers").json()["consumers"]
        assert sorted(to for each in queues if "draining" not in each for to in each["recipients"]) == list(RECIPIENTS)
        assert not any(each["gap"] or any(each["totals"].values()) for each in queues), queues

    layouts = [{"q0": RECIPIENTS}]
    settle(layouts[0])
    kinds = itertools.cycle(["split", "move", "rename", "rollback", "split", "merge"])
    with ThreadPoolExecutor(5) as pool, contextlib.ExitStack() as stack:
        stack.callback(traffic.is_done.set)
        stack.callback(traffic.is_sent.set)
        sender, workers = pool.submit(traffic.send), pool.map(traffic.work, NAMES)
        for number, kind in zip(range(int(os.environ.get("SOAK_CHANGES", "6"))), kinds, strict=False):
            traffic.await_jobs(60)
            layouts.append(layouts[-2] if kind == "rollback" else changed(layouts[-1], kind, random))
            rivals = [start(layouts[-1]), start(changed(layouts[-2], "rename", random))]
            # The fault hits the commands at a random step.
            time.sleep(random.uniform(0, 0.2))
            if number % 2:
                kill(random.choice(rivals))
            if number % 7 == 2:
                find_primary(nodes).restart()
            for process in rivals:
                succeeds(process)
            settle(layouts[-1])
        traffic.is_sent.set()
        sender.result()
        wait_until("every job", lambda: len(traffic.ran) >= len(traffic.sent))
        wait_until(
            "the acks", lambda: not any(q["backlog"] + q["leased"] for q in nodes[0].pages("/consumers", "consumers"))
        )
    list(workers)
    assert sorted(id for id, _ in traffic.ran) == traffic.sent
    settle(layouts[-1])
    assert {each["name"] for each in nodes[0].pages("/consumers", "consumers")} == layouts[-1].keys()
    newest = max(traffic.ran)
    for id, owner in [*random.sample(traffic.ran, 30), newest]:
        for name in layouts[-1]:
            job = traffic.request("GET", f"/consumers/{name}/messages/{id}")
            if job.status_code == 404:
                continue
            outcome = job.json()["outcome"]
            # A queue that continues a pruned one knows that the earlier jobs are done, but not how they ended.
            is_forgotten = outcome == "unknown" and (id, owner) != newest
            assert is_forgotten or (name, outcome) == (owner, "acked"), job.text
    report(f"{len(layouts) - 1} changes beside {len(traffic.sent)} jobs; exit statuses: {dict(statuses)}")
