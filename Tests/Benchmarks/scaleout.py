"""What more NATS servers give. They share this machine, so it measures their CPU time instead of throughput."""

import contextlib
import http.client
import json
import os
import pathlib
import statistics
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from servers import Failure, Nats, Tandem, ask

PARTITIONS = 24
QUEUES = 48
# Per second, for all gateways together. It is the same for each size, because NATS batches more under a higher load.
RATE = 96
STORE_BYTES = 12 << 20


class Client(http.client.HTTPConnection):
    def call(self, method: str, path: str, body: object = None) -> Any:
        """The response's JSON; None for 507."""
        self.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        response = self.getresponse()
        text = response.read()
        if response.status == 507:
            return None
        if response.status >= 300:
            raise Failure(f"{method} {path}: {text!r}")
        return json.loads(text or "{}")

    def enqueue(self, queue: str, size: int = 100) -> Any:
        return self.call("POST", "/messages", {"sender": "shop", "recipient": queue, "content": "x" * size})

    def read(self, queue: str) -> None:
        self.call("GET", f"/messages?recipient={queue}&limit=1")

    def work(self, queue: str, count: int = 1) -> int:
        jobs = self.call("POST", f"/consumers/{queue}/lease?wait=20s", {"max": count})["deliveries"]
        if not jobs:
            raise Failure(f"{queue} did not deliver a job that it had accepted")
        self.call("POST", f"/consumers/{queue}/ack", {"leases": [job["lease"] for job in jobs]})
        return len(jobs)


class Deployment(Nats):
    """NATS servers of one size, with a gateway for every three."""

    store_bytes = STORE_BYTES

    def __init__(self, size: int) -> None:
        super().__init__()
        self.numbers = tuple(range(1, size + 1))
        self.ports = [14400 + number for number in self.numbers[::3]]
        self.queues: list[str] = []

    def start(self) -> None:
        super().start()
        options = [f"--partitions={PARTITIONS}", f"--server-size={STORE_BYTES}", "--hold=20s", "--log-level=warning"]
        for port in self.ports:
            addresses = [f"--listen=127.0.0.1:{port}", f"--nats=127.0.0.1:{port + 20}"]
            self.run(f"gateway-{port}", f"{Tandem.binary}-gateway", *addresses, *options)
            self.wait(lambda port=port: (ask(f"http://127.0.0.1:{port}/status") or {}).get("problems") == [])
        self.create_queues()

    def client(self, number: int = 0) -> contextlib.closing[Client]:
        return contextlib.closing(Client("127.0.0.1", self.ports[number % len(self.ports)], timeout=60))

    def create_queues(self) -> None:
        """Each partition gets as many as the others, as it would with very many recipients."""
        partitions: list[int] = []
        with self.client() as client:
            while len(self.queues) < QUEUES:
                name = f"queue-{len(partitions)}"
                partitions.append(client.enqueue(name)["id"] % 256)
                if partitions.count(partitions[-1]) <= QUEUES // PARTITIONS:
                    # A worker waits longer than the lease, so it also gets a job whose delivery was lost.
                    client.call("PUT", f"/consumers/{name}", {"recipient": name, "after": "latest", "lease": "15s"})
                    self.queues.append(name)

    def cpu_seconds(self) -> list[float]:
        files = [pathlib.Path(f"/proc/{self.processes[f'n{number}'].pid}/stat") for number in self.numbers]
        return [sum(map(int, file.read_text().split()[13:15])) / os.sysconf("SC_CLK_TCK") for file in files]

    def cost(self, operation: Callable[[Client, str], object], seconds: int) -> float:
        """The microseconds that the busiest server spends for each operation."""
        count = RATE * seconds
        before = self.cpu_seconds()
        start = time.monotonic()

        def repeat(number: int) -> None:
            with self.client(number) as client:
                for turn in range(number, count, QUEUES):
                    time.sleep(max(0, start + turn / RATE - time.monotonic()))
                    operation(client, self.queues[number])

        with ThreadPoolExecutor(QUEUES) as pool:
            list(pool.map(repeat, range(QUEUES)))
        return max(new - old for old, new in zip(before, self.cpu_seconds(), strict=True)) / count * 1e6

    def capacity(self) -> float:
        """Fills all partitions, and drains them. Returns the MiB of content that they have accepted."""
        size = 20_000
        accepted = dict.fromkeys(self.queues, 0)
        with self.client() as client:
            for queue in self.queues:
                while client.enqueue(queue, size):
                    accepted[queue] += 1
            for queue, left in accepted.items():
                while left:
                    left -= client.work(queue, left)
            if not all(partition["available"] for partition in client.call("GET", "/status")["partitions"]):
                raise Failure("filling the servers took a partition down")
        return sum(accepted.values()) * size / 2**20


def table(seconds: int, rounds: int) -> Iterator[str]:
    yield f"The busiest server's CPU time at {RATE} operations/s, and the capacity with {STORE_BYTES >> 20} MiB each."
    yield ""
    yield "| NATS servers | send (µs) | lease and ack (µs) | read (µs) | capacity (MiB) |"
    yield "|---|---|---|---|---|"
    samples: dict[int, list[list[float]]] = {3: [], 6: [], 9: []}
    for size in [*samples] * rounds:
        with Deployment(size) as servers:
            costs = [servers.cost(operation, seconds) for operation in (Client.enqueue, Client.work, Client.read)]
            samples[size].append([*costs, servers.capacity()])
    medians = {size: list(map(statistics.median, zip(*rows, strict=True))) for size, rows in samples.items()}
    for size, row in medians.items():
        cells = [f"{value:.0f} ({value / base:.2f})" for value, base in zip(row, medians[3], strict=True)]
        yield f"| {size} | {' | '.join(cells)} |"
