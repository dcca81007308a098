"""A team's year under load: renames, splits, prunes, reverts and rolling deploys. YEAR_CHANGES sets their number.

The workers create their queues when they start. The team acts only on what `tandem apply` prints.
"""

import collections
import itertools
import json
import os
import re
import signal
import subprocess
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path
from random import Random

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, wait_until

# Each queue with its recipients, which are single letters.
Layout = dict[str, str]
RECIPIENTS = "uvwxyz"
BACKLOG_MAX = 60
SWIFT_WORKER = Path(TANDEM).with_name("queue-worker")
PYTHON_WORKER = """
import os, sys
from tandem_client import Tandem
queue = Tandem().queue(sys.argv[1])
queue.create(recipients=os.environ["CREATE_FOR"].split(","), remove_handled="1d")
queue.work(lambda job: os.write(1, f"start {job.content['name']} 1\\n".encode()) and None, concurrency=4)
"""


@dataclass
class Worker:
    recipients: str
    process: subprocess.Popen[str]


class Team:
    def __init__(self, sandbox: Sandbox, nodes: list[Node], random: Random) -> None:
        self.sandbox = sandbox
        self.node = nodes[0]
        self.urls = ",".join(node.url for node in nodes)
        self.random = random
        self.history: list[Layout] = [{}]
        self.workers: dict[str, Worker] = {}
        self.languages = itertools.cycle(["python", "swift"])
        self.names = (f"q{number}" for number in itertools.count())
        self.advice: collections.Counter[str] = collections.Counter()
        self.logs: list[Path] = []
        self.sent: list[str] = []
        # Held while a batch is sent, so that a recipient gets no job after it has left `active`.
        self.sending = threading.Lock()
        self.active = ""

    @property
    def layout(self) -> Layout:
        return self.history[-1]

    def ran(self) -> list[str]:
        return [name for log in list(self.logs) for name in re.findall(r"(?m)^start (\S+) ", log.read_text())]

    def send_until(self, is_done: threading.Event) -> None:
        while not is_done.wait(0.05):
            # On a slow machine, an unbounded backlog would never drain.
            if len(self.sent) - len(self.ran()) > BACKLOG_MAX:
                continue
            with self.sending:
                names = [f"{to}{len(self.sent)}" for to in self.active]
                batch = [{"sender": "shop", "recipient": n[0], "content": {"name": n, "do": ["ok"]}} for n in names]
                if batch:
                    self.node.call("POST", "/messages", batch)
                    self.sent += names

    def send_to(self, recipients: str) -> None:
        with self.sending:
            self.active = recipients

    def await_jobs(self) -> None:
        """Waits until the jobs that were sent so far have run."""
        expected = set(self.sent)
        wait_until("the jobs", lambda: expected <= set(self.ran()))

    # Workers

    def start(self, name: str, recipients: str) -> None:
        """Starts a worker, and then stops the one that it replaces."""
        commands: dict[str, list[str | Path]] = {
            "python": [sys.executable, "-c", PYTHON_WORKER, name],
            "swift": [SWIFT_WORKER, "scenario", name, "4", "20"],
        }
        environment = {"TANDEM_URL": self.urls, "CREATE_FOR": ",".join(recipients)}
        log = self.sandbox.write(f"{len(self.logs)}.log", "")
        self.logs.append(log)
        with log.open("a") as output:
            process = self.sandbox.start(*commands[next(self.languages)], env=environment, stdout=output)
        least = 2 if name in self.workers else 1
        wait_until(f"a worker of {name}", lambda: log.read_text() or self.waiting(name) >= least)
        if name in self.workers:
            self.stop(name)
        self.workers[name] = Worker(recipients, process)

    def waiting(self, name: str) -> int:
        return int(self.node.request("GET", f"/consumers/{name}/activity").json().get("workers", {}).get("waiting", 0))

    def stop(self, name: str) -> None:
        process = self.workers.pop(name).process
        process.send_signal(signal.SIGTERM)
        assert process.wait(TIMEOUT) == 0

    def restart_orphans(self) -> None:
        """A worker exits when its queue is removed. Its supervisor starts it again, and it creates the queue."""
        queues = {each["name"] for each in self.node.pages("/consumers", "consumers")}
        for name in sorted(self.workers.keys() - queues):
            worker = self.workers.pop(name)
            worker.process.terminate()
            worker.process.wait(TIMEOUT)
            self.start(name, worker.recipients)

    # The file

    def run_apply(self, layout: Layout, removed: list[str], *options: str) -> tuple[int, str]:
        queues = {name: {"recipients": list(recipients), "removeHandled": "1d"} for name, recipients in layout.items()}
        file = self.sandbox.write(
            "tandem.json", json.dumps({"version": 2, "queues": queues, "removed": {"queues": removed}})
        )
        urls = [f"--url={url}" for url in self.urls.split(",")]
        return self.sandbox.attempt(TANDEM, "apply", "-f", file, *options, *urls)

    def apply(self, layout: Layout, removed: list[str], *options: str) -> str:
        """Reviews a dry run, applies the file, and deploys the workers that it needs."""
        status, review = self.run_apply(layout, removed, "--dry-run", *options)
        if "To roll back, add --prune" in review:
            self.advice["rollback"] += 1
            return self.apply(layout, removed, "--prune", *options)
        assert status == 0 and "add --skip-stored" not in review, review
        status, output = self.run_apply(layout, removed, *options)
        assert status == 0, output
        self.history.append(layout)
        self.restart_orphans()
        for name, recipients in layout.items():
            if name not in self.workers or self.workers[name].recipients != recipients:
                self.start(name, recipients)
        self.send_to("".join(layout.values()))
        return output

    def change(self, layout: Layout) -> None:
        """Stops sending to the recipients that the layout lacks, and removes its missing queues in one of two ways."""
        if set(self.active) - set("".join(layout.values())):
            self.send_to("".join(set(self.active) & set("".join(layout.values()))))
            self.await_jobs()
            for name, recipients in self.layout.items():
                if not set(recipients) & set(self.active):
                    self.await_empty(name)
        if self.random.random() < 0.5:
            self.apply(layout, [], "--prune")
        else:
            self.apply(layout, sorted(self.workers.keys() - layout.keys()))

    def await_empty(self, name: str) -> None:
        def is_empty() -> bool:
            queue = self.node.get(f"/consumers/{name}").json()
            return not queue["backlog"] + queue["leased"]

        wait_until(f"the jobs of {name}", is_empty)

    # What the team does

    def rename(self) -> None:
        old = self.random.choice(sorted(self.layout))
        self.change({next(self.names) if name == old else name: to for name, to in self.layout.items()})

    def split(self) -> None:
        """Merges two queues if there is nothing to split."""
        old = max(self.layout, key=lambda name: len(self.layout[name]))
        recipients = self.layout[old]
        if len(recipients) > 1 and len(self.layout) < 4:
            self.change(self.layout | {old: recipients[1:], next(self.names): recipients[0]})
        elif len(self.layout) > 1:
            layout = dict(self.layout)
            merged = layout.pop(self.random.choice(sorted(layout.keys() - {old})))
            self.change(layout | {old: "".join(sorted(recipients + merged))})

    def prune(self) -> None:
        """A deploy restarts every worker right after the first attempt, while the old ones still run."""
        output = self.apply(self.layout, [], "--prune")
        self.history.pop()
        self.deploy()
        for name in re.findall(r"Workers still poll the queue (\w+)", output):
            self.advice["stop"] += 1
            self.await_empty(name)
            self.stop(name)
        # A cluster that remembers removed queues gives no advice, and the deploy has created them again.
        for name in sorted(self.workers.keys() - self.layout.keys()):
            self.await_empty(name)
            self.stop(name)
        self.apply(self.layout, [], "--prune")
        self.history.pop()
        assert {each["name"] for each in self.node.pages("/consumers", "consumers")} == self.layout.keys()

    def revert(self) -> None:
        if self.history[-2]:
            self.change(self.history[-2])

    def revert_removal(self) -> None:
        if len(self.layout) > 1:
            old = self.random.choice(sorted(self.layout))
            self.change({name: to for name, to in self.layout.items() if name != old})
            self.prune()
            self.revert()

    def deploy(self) -> None:
        for name, worker in list(self.workers.items()):
            self.start(name, worker.recipients)


@pytest.mark.timeout(60 * 60)
@pytest.mark.parametrize("erases", [pytest.param(True, marks=pytest.mark.slow), False])
def test_each_job_runs_once(sandbox: Sandbox, erases: bool, report: Callable[[str], None]) -> None:
    random = Random(int(os.environ.get("YEAR_SEED", "1")))
    nodes = sandbox.cluster(3)
    if erases:
        # Such a cluster may forget a removed queue, so the command gives advice.
        nodes[0].call("PUT", "/retention", {"eraseWithin": "1d"})
    team = Team(sandbox, nodes, random)
    steps = [team.split, team.rename, team.revert, team.revert_removal]
    kinds = [*steps, team.rename, team.split, team.prune, team.deploy]
    steps += random.choices(kinds, k=int(os.environ.get("YEAR_CHANGES", len(steps))) - len(steps))
    team.apply({next(team.names): RECIPIENTS}, [])
    is_done = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        sender = pool.submit(team.send_until, is_done)
        try:
            for step in steps:
                step()
                least = len(team.sent) + 30
                wait_until("more jobs", lambda least=least: len(team.sent) >= least or sender.done())
        finally:
            is_done.set()
        sender.result()
    team.await_jobs()
    for name in list(team.workers):
        team.await_empty(name)
        team.stop(name)
    assert sorted(team.ran()) == sorted(team.sent)
    assert bool(team.advice["stop"]) == erases
    report(f"{len(steps)} changes beside {len(team.sent)} jobs; advice that was followed: {dict(team.advice)}")
