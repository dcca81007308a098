"""What a long history costs three nodes: pages, sends, a restart and a replacement, with N and 10 N messages."""

import collections
import concurrent.futures
import contextlib
import dataclasses
import operator
import pathlib
import random
import shutil
import statistics
import sys
import threading
import time
from collections.abc import Iterator

import data
import loads
from metered import LONG_SECONDS_MAX
from servers import Tandem, ask, wait_until_idle

RECIPIENTS = 100_000
CLIENTS = 64
# The timed sends go to other recipients, so they change none of these pages.
LATEST_PAGE = "/messages?recipient=reader%d&order=desc&limit=10"
# The page holds the first message and is searched from the end of the log, so it needs a nearly complete index.
OLDEST_PAGE = "/messages?recipient=first&order=desc&consistency=stale"
POLL_SECONDS = 0.02
# Each poll costs the node CPU time, so a long recovery is polled at intervals of this share of its duration so far.
POLL_PRECISION = 0.01
# A page that the index can't serve scans the log. Such requests take at most this share of the time.
PAGE_POLL_SHARE = 0.1
STEADY_CONNECTIONS = 4
STEADY_RATE = 200

# The figures of all rounds, for each line of the table.
Figures = dict[str, list[float]]


@dataclasses.dataclass(frozen=True)
class Recovery:
    """The seconds from a node's start until it has the log and until it serves a page, and its peak memory."""

    log_seconds: float
    page_seconds: float
    memory_bytes: int


class Cluster(Tandem):
    def __init__(self, binary: pathlib.Path) -> None:
        super().__init__(voters=3)
        self.binary = binary

    @property
    def backup(self) -> str:
        return next(name for name in self.urls if name != self.primary)

    def settle(self) -> None:
        """Waits until all three nodes vote and are idle, which means that their indexes are complete."""

        def is_whole(url: str) -> bool:
            status = self.status(url)
            return status.get("health") == "ok" and all(member["kind"] == "voter" for member in status["members"])

        self.wait(lambda: all(is_whole(url) for url in self.urls.values()), LONG_SECONDS_MAX, pause=0.2)
        wait_until_idle(self, LONG_SECONDS_MAX)
        self.primary = self.wait(self.find_primary)
        self.url = self.urls[self.primary]

    def fill(self, total: int) -> None:
        """Adds messages between random users, until there are `total`."""
        senders = [f'{{"sender":"user{number}",' for number in range(RECIPIENTS)]
        recipients = [f'"recipient":"reader{number}","content":"{data.CONTENT}"}}' for number in range(RECIPIENTS)]

        def send_batch(client: data.Client, number: int) -> None:
            choose = random.Random(total + number).choices
            messages = map(operator.add, choose(senders, k=data.BATCH), choose(recipients, k=data.BATCH))
            client.request("POST", "/messages", f"[{','.join(messages)}]")

        missing = total - self.status(self.url)["messages"]
        data.in_parallel(self.url, round(missing / data.BATCH), send_batch, threads=3)

    def warm(self, name: str) -> None:
        """Reads a node's files into the page cache. Some virtual machines evict idle pages despite free memory."""
        for path in (self.folder / name).rglob("*"):
            # The node may replace a derived file meanwhile.
            with contextlib.suppress(FileNotFoundError, IsADirectoryError), path.open("rb") as file:
                while file.read(1 << 20):
                    pass

    def kill_backup(self) -> None:
        self.processes[self.backup].kill()
        self.processes[self.backup].wait()

    def restart_backup(self) -> Recovery:
        self.kill_backup()
        return self.recover(self.members)

    def erase_backup(self) -> None:
        self.kill_backup()
        shutil.rmtree(self.folder / self.backup)

    def rejoin(self) -> Recovery:
        return self.recover([f"--join={self.url}", "--rejoin"])

    def recover(self, members: list[str]) -> Recovery:
        """Starts the backup with these membership flags, and polls it until it serves the oldest page."""
        url = self.urls[self.backup]
        last_index = self.status(self.url)["lastIndex"]
        log_seconds: float | None = None
        memory_bytes = 0
        next_page = 0.0

        def is_serving() -> bool:
            nonlocal log_seconds, memory_bytes, next_page
            time.sleep(POLL_PRECISION * (time.monotonic() - start))
            memory_bytes = max(memory_bytes, anonymous_memory(self.processes[self.backup].pid))
            if log_seconds is None:
                if self.status(url).get("lastIndex", 0) < last_index:
                    return False
                log_seconds = time.monotonic() - start
            if time.monotonic() < next_page or not self.is_node_ready(self.backup):
                return False
            asked = time.monotonic()
            page = ask(url + OLDEST_PAGE, seconds=30) or {}
            next_page = asked + (time.monotonic() - asked) / PAGE_POLL_SHARE
            return bool(page.get("messages"))

        founders, self.members = self.members, members
        start = time.monotonic()
        self.launch(self.backup)
        self.members = founders
        self.wait(is_serving, LONG_SECONDS_MAX, pause=POLL_SECONDS)
        assert log_seconds is not None
        return Recovery(log_seconds, time.monotonic() - start, memory_bytes)


def anonymous_memory(pid: int) -> int:
    """The process's `RssAnon` in bytes, or 0 if it has ended."""
    lines = pathlib.Path(f"/proc/{pid}/status").read_text().splitlines()
    return sum(int(line.split()[1]) * 1024 for line in lines if line.startswith("RssAnon:"))


def send_steadily(url: str, due: float, is_done: threading.Event) -> list[float]:
    """Returns the latencies of one connection. Each counts from when its send was due, so a stall counts in full."""
    latencies: list[float] = []
    with data.Client(url) as client:
        while not is_done.wait(max(0, due - time.monotonic())):
            client.request("POST", "/messages", {"sender": "a", "recipient": "steady", "content": data.CONTENT})
            latencies.append(time.monotonic() - due)
            due += STEADY_CONNECTIONS / STEADY_RATE
    return latencies


def replace_under_load(cluster: Cluster) -> tuple[Recovery, float]:
    """Also returns the 99th percentile of the latency of sends, in seconds."""
    cluster.erase_backup()
    is_done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(STEADY_CONNECTIONS) as pool:
        starts = [time.monotonic() + number / STEADY_RATE for number in range(STEADY_CONNECTIONS)]
        senders = [pool.submit(send_steadily, cluster.url, start, is_done) for start in starts]
        try:
            recovery = cluster.rejoin()
        finally:
            is_done.set()
    latencies = sorted(latency for sender in senders for latency in sender.result())
    return recovery, latencies[len(latencies) * 99 // 100]


def measure(cluster: Cluster, rounds: int, seconds: int) -> Figures:
    """The timed sends come last, because they lengthen the log by an amount that depends on the program."""
    figures: Figures = collections.defaultdict(list)
    for _ in range(rounds):
        cluster.settle()
        cluster.warm(cluster.primary)
        pages = loads.reads(cluster.url, LATEST_PAGE, 0, RECIPIENTS - 1, CLIENTS, seconds)
        figures["a recipient's latest 10, pages/s"].append(pages.rate)
    for _ in range(rounds):
        cluster.settle()
        gigabytes = cluster.status(cluster.url)["storage"]["bytes"] / 1e9
        cluster.warm(cluster.primary)
        replacement, p99 = replace_under_load(cluster)
        figures["log with its preallocated space, GB"].append(gigabytes)
        figures["replacement, until it has the log: s"].append(replacement.log_seconds)
        figures["replacement, until it has the log: s/GB"].append(replacement.log_seconds / gigabytes)
        figures["replacement, until it serves a page: s"].append(replacement.page_seconds)
        figures["replacement, until it serves a page: s/GB"].append(replacement.page_seconds / gigabytes)
        figures["replacement: peak RssAnon, MB"].append(replacement.memory_bytes / 1e6)
        figures[f"replacement: p99 of {STEADY_RATE} sends/s, ms"].append(p99 * 1000)
    for _ in range(rounds):
        cluster.settle()
        cluster.warm(cluster.backup)
        figures["single sends, messages/s"].append(loads.tandem(cluster.url, CLIENTS, seconds).rate)
        figures["restart after kill -9, until it serves a page: s"].append(cluster.restart_backup().page_seconds)
    return figures


def medians(binary: pathlib.Path, messages: int, rounds: int, seconds: int) -> dict[str, list[float]]:
    """For each line, the medians with N and with 10 N messages. One cluster grows from the first size to the second."""
    lines: dict[str, list[float]] = collections.defaultdict(list)
    with Cluster(binary) as cluster:
        data.store(cluster.url, 1, lambda _: '"sender":"a","recipient":"first"')
        for total in (messages, 10 * messages):
            cluster.fill(total)
            for name, figures in measure(cluster, rounds, seconds).items():
                # The table comes only at the end of a long run, and it omits the spread.
                print(f"{binary}, {total:,} messages, {name}: {loads.spread(figures)}", file=sys.stderr)
                lines[name].append(statistics.median(figures))
    return lines


def table(messages: int, rounds: int, seconds: int, baseline: pathlib.Path | None) -> Iterator[str]:
    columns = ["N", "10 N", "Ratio"]
    own = medians(Tandem.binary, messages, rounds, seconds)
    other = medians(baseline, messages, rounds, seconds) if baseline else None
    if other:
        columns += ["Baseline, N", "Baseline, 10 N", "Baseline, ratio", "10 N / baseline"]
    yield f"| Three nodes, N is {messages:,} messages | {' | '.join(columns)} |"
    yield "|---" * (len(columns) + 1) + "|"
    for name, values in own.items():
        cells = [loads.growth_cells(values)]
        if other:
            cells += [loads.growth_cells(other[name]), f"{values[1] / other[name][1]:.2f}"]
        yield f"| {name} | {' | '.join(cells)} |"
