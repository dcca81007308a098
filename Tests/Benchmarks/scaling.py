"""Throughput with more clients, larger batches and messages, more nodes and more stored messages."""

import time
import urllib.request
from collections.abc import Iterator

import loads
from servers import Tandem, ask, memory_and_time

FILL_BATCH = 1000
FILL_CLIENTS = 4


class Scaling:
    def __init__(self, seconds: int, rounds: int, stored_max: int) -> None:
        self.rounds = rounds
        self.seconds = seconds
        self.stored_max = stored_max
        self.curves = {
            "clients": self.clients,
            "batch": self.batches,
            "size": self.sizes,
            "nodes": self.nodes,
            "stored": self.stored,
            "idle": self.idle,
        }

    def tables(self, wanted: list[str]) -> Iterator[str]:
        """Yields the tables line by line."""
        for name, curve in self.curves.items():
            if not wanted or name in wanted:
                yield from curve()
                yield ""

    def measure(self, cluster: Tandem, clients: int, size: int = 100, batch: int = 1) -> loads.Speed:
        return loads.middle(loads.tandem(cluster.url, clients, self.seconds, size, batch) for _ in range(self.rounds))

    def clients(self) -> Iterator[str]:
        yield "| clients, three nodes | messages/s | p50, ms | p99, ms |"
        yield "|---|---|---|---|"
        with Tandem() as cluster:
            for clients in (1, 4, 16, 64, 256, 1000):
                yield self.line(clients, self.measure(cluster, clients))

    def batches(self) -> Iterator[str]:
        yield "| batch size, 4 clients, three nodes | messages/s | p50, ms | p99, ms |"
        yield "|---|---|---|---|"
        with Tandem() as cluster:
            for batch in (1, 10, 100, 1000):
                yield self.line(batch, self.measure(cluster, 4, batch=batch))

    def sizes(self) -> Iterator[str]:
        yield "| message size, 16 clients, three nodes | messages/s | p50, ms | p99, ms | MB/s |"
        yield "|---|---|---|---|---|"
        for size in (100, 1000, 10_000, 100_000, 1_000_000):
            with Tandem() as cluster:
                speed = self.measure(cluster, 16, size=size)
                yield f"{self.line(f'{size:,}', speed)} {speed.rate * size / 1e6:,.1f} |"

    def nodes(self) -> Iterator[str]:
        yield "| nodes, 64 clients | messages/s | p50, ms | p99, ms |"
        yield "|---|---|---|---|"
        for voters in (1, 2, 3, 5):
            with Tandem(voters) as cluster:
                yield self.line(voters, self.measure(cluster, 64))

    def stored(self) -> Iterator[str]:
        """One node, as all nodes here share one disk."""
        yield "| messages stored, one node, 64 clients | messages/s | p50, ms | p99, ms | a page, ms | MB |"
        yield "|---|---|---|---|---|---|"
        with Tandem(1) as node:
            wanted = 1000
            while wanted <= self.stored_max:
                while (missing := wanted - ask(node.url + "/status")["messages"]) > 0:
                    # One second of whole batches at a time: what is beyond the wanted number is little.
                    clients = FILL_CLIENTS if missing > 100 * FILL_BATCH else 1
                    loads.tandem(node.url, clients, 1, batch=min(FILL_BATCH, max(1, missing // 100)))
                speed = self.measure(node, 64)
                memory, _ = memory_and_time(node.processes["a"])
                yield f"{self.line(f'{wanted:,}', speed)} {self.page_time(node.url):.1f} | {memory / 1e6:,.0f} |"
                wanted *= 10

    @staticmethod
    def page_time(url: str) -> float:
        """The median time for the latest 10 messages of a recipient, in milliseconds."""
        times = []
        for number in range(101):
            start = time.monotonic()
            query = f"/messages?recipient=user{number * 97}&order=desc&limit=10"
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url + query, timeout=30) as answer:
                answer.read()
            times.append(time.monotonic() - start)
        return sorted(times)[50] * 1000

    def idle(self) -> Iterator[str]:
        yield "| idle node of three | % of a core | MB |"
        yield "|---|---|---|"
        with Tandem() as cluster:
            # The heartbeats become fewer after 2 seconds with nothing to do.
            time.sleep(4)
            before = {name: memory_and_time(process)[1] for name, process in cluster.processes.items()}
            time.sleep(self.seconds * 2)
            for name, process in cluster.processes.items():
                memory, used = memory_and_time(process)
                role = "primary" if name == cluster.primary else "backup"
                yield f"| {role} | {(used - before[name]) / (self.seconds * 2) * 100:.1f} | {memory / 1e6:,.0f} |"

    @staticmethod
    def line(value: object, speed: loads.Speed) -> str:
        return f"| {value} | {speed.rate:,.0f} | {speed.median:.2f} | {speed.p99:.1f} |"
