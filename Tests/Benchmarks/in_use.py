"""What a node costs once it is in use: with gigabytes of history, during writes and compaction, and after a restore."""

import concurrent.futures
import contextlib
import dataclasses
import random
import shutil
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Sequence

import data
import loads
from metered import LONG_SECONDS_MAX, MeteredNode
from servers import Failure, wait_until_idle

ROWS = ("large", "busy", "compacting", "restored")
PORT = 14100
CLIENTS = 8
# The limit in `data.LATEST_PAGE`.
PAGE_MESSAGES = 10
CONVERSATIONS = "/conversations?participant=user%d&limit=10"
LONG_CONTENT = "x" * 2000
# About this many messages with `LONG_CONTENT` make a gigabyte of log.
MESSAGES_PER_GIGABYTE = 470_000
WRITE_BATCH, WRITE_SECONDS = 100, 0.05
JOB_CONTENT = "x" * 10_000
JOB_BATCH, JOB_BATCHES = 100, 600
# Compaction continues after the last job, so the pages do too.
COMPACTION_SECONDS = 20
PAGE_SECONDS = 0.1


@contextlib.contextmanager
def repeating(step: Callable[[data.Client], object], url: str, interval: float) -> Iterator[None]:
    """Calls `step` on another thread, at most once in each interval, while the block runs."""
    is_done = threading.Event()

    def run() -> None:
        due = time.monotonic()
        with data.Client(url) as client:
            while not is_done.wait(max(0, due - time.monotonic())):
                due = time.monotonic() + interval
                step(client)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        thread = pool.submit(run)
        try:
            yield
        finally:
            is_done.set()
        thread.result()


def store_history(node: MeteredNode, count: int, users: int, content: str = data.CONTENT) -> None:
    """Adds messages between random users, and waits until they are indexed."""
    choose = random.Random(count).randrange
    data.store(node.url, count, lambda _: f'"sender":"user{choose(users)}","recipient":"user{choose(users)}"', content)
    wait_until_idle(node, LONG_SECONDS_MAX)


def page_length(client: data.Client, user: int) -> int:
    return len(client.call("GET", data.LATEST_PAGE % user)["messages"])


def indexing_seconds(node: MeteredNode) -> float:
    """Starts the node, and returns its CPU time until it serves pages and is idle."""
    node.resume()
    wait_until_idle(node, LONG_SECONDS_MAX)
    seconds = node.counters().cpu_seconds
    if not node.call("GET", data.LATEST_PAGE % 0)["messages"]:
        raise Failure("the node has lost its history")
    return seconds


def comparison(name: str, usual: Sequence[float], in_use: Sequence[float], style: str = ",.0f") -> str:
    ratio = statistics.median(in_use) / statistics.median(usual)
    return f"| {name} | {loads.spread(usual, style)} | {loads.spread(in_use, style)} | {ratio:.1f} |"


@dataclasses.dataclass(frozen=True)
class InUse:
    """Each workload has a node of its own, and yields lines of one table."""

    seconds: int
    rounds: int

    def table(self, rows: Sequence[str]) -> Iterator[str]:
        if unknown := set(rows) - set(ROWS):
            raise Failure(f"there is no row {', '.join(sorted(unknown))}; choose from {', '.join(ROWS)}")
        yield "| One node | First state | Second state | Ratio |"
        yield "|---|---|---|---|"
        for row in rows or ROWS:
            with MeteredNode(PORT, size=0) as node:
                yield from getattr(self, row)(node)

    def page_microseconds(self, node: MeteredNode, users: int) -> list[float]:
        """The CPU time of a recipient's latest 10 in each round, less what the node uses in that time without pages."""

        def measure() -> float:
            background = node.cost(lambda: time.sleep(self.seconds))
            before = node.counters()
            speed = loads.reads(node.url, data.LATEST_PAGE, 0, users - 1, CLIENTS, self.seconds)
            cost = node.counters() - before
            cores = cost.cpu_seconds / cost.seconds - background.cpu_seconds / background.seconds
            return cores / speed.rate * 1e6

        # This fills the caches.
        loads.reads(node.url, data.LATEST_PAGE, 0, users - 1, CLIENTS, self.seconds)
        return [measure() for _ in range(self.rounds)]

    def large(self, node: MeteredNode) -> Iterator[str]:
        users = 1_000_000
        store_history(node, MESSAGES_PER_GIGABYTE, users, LONG_CONTENT)
        small = self.page_microseconds(node, users)
        store_history(node, 4 * MESSAGES_PER_GIGABYTE, users, LONG_CONTENT)
        yield comparison("a page with 1 GB and with 5 GB: CPU, µs", small, self.page_microseconds(node, users))

    def busy(self, node: MeteredNode) -> Iterator[str]:
        users = 1000
        store_history(node, 100_000, users)
        idle = self.page_microseconds(node, users)
        batch = [{"sender": "a", "recipient": "other", "content": LONG_CONTENT}] * WRITE_BATCH
        with repeating(lambda client: client.request("POST", "/messages", batch), node.url, WRITE_SECONDS):
            busy = self.page_microseconds(node, users)
        yield comparison("a page without and with writes: CPU, µs", idle, busy)

    def compacting(self, node: MeteredNode) -> Iterator[str]:
        store_history(node, 500_000, users=20_000)
        data.create_queue(node.url, removeHandled="0s")
        with data.Client(node.url) as client:
            users = [user for user in range(200) if page_length(client, user) == PAGE_MESSAGES]
        choose = random.Random(1).choice
        lengths: list[int] = []
        list_statuses: list[int] = []
        log_bytes = [node.status(node.url)["storage"]["bytes"]]

        def sample(client: data.Client) -> None:
            lengths.append(page_length(client, choose(users)))
            status, _ = client.attempt("GET", CONVERSATIONS % choose(users))
            list_statuses.append(status)
            log_bytes.append(client.call("GET", "/status")["storage"]["bytes"])

        jobs = [{"sender": "a", "recipient": "jobs", "content": JOB_CONTENT}] * JOB_BATCH
        with repeating(sample, node.url, PAGE_SECONDS), data.Client(node.url) as worker:
            for _ in range(JOB_BATCHES):
                worker.request("POST", "/messages", jobs)
                leased = worker.call("POST", "/consumers/jobs/lease?wait=5s", {"max": JOB_BATCH})["deliveries"]
                worker.request("POST", "/consumers/jobs/ack", {"leases": [job["lease"] for job in leased]})
            time.sleep(COMPACTION_SECONDS)
        short = sum(length < PAGE_MESSAGES for length in lengths)
        yield f"| first pages during compaction, all and short ones | {loads.growth_cells([len(lengths), short])} |"
        counts = [len(list_statuses), sum(status != 200 for status in list_statuses)]
        yield f"| lists of conversations during compaction, all and failed ones | {loads.growth_cells(counts)} |"
        megabytes = [log_bytes[0] / 1e6, max(log_bytes) / 1e6]
        yield f"| the log before the jobs and at its peak: MB | {loads.growth_cells(megabytes)} |"

    def restored(self, node: MeteredNode) -> Iterator[str]:
        store_history(node, 1_000_000, users=100_000)
        directory, backup = node.folder / "a", node.folder / "tandem.backup"
        subprocess.run([node.binary, "backup", f"--url={node.url}", backup], check=True, capture_output=True)

        def rebuild() -> float:
            node.kill_all()
            for file in directory.glob("view*"):
                file.unlink()
            return indexing_seconds(node)

        def restore() -> float:
            node.kill_all()
            shutil.rmtree(directory)
            command = [str(node.binary), "restore", str(backup), "--id=a", f"--data={directory}"]
            subprocess.run(command, check=True, capture_output=True)
            return indexing_seconds(node)

        rebuilds = [rebuild() for _ in range(self.rounds)]
        restores = [restore() for _ in range(self.rounds)]
        yield comparison("a start without an index and after a restore: CPU, s", rebuilds, restores, ".1f")
