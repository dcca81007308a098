"""Jobs that are handled and freed, between audit messages, dead letters and an unread queue that must all survive."""

import contextlib
import hashlib
import http.client
import itertools
import json
import threading
import time
import uuid
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from harness import TIMEOUT, Node, wait_until

JOB_BYTES = 32_000
AUDIT_BYTES = 1000
JOBS_PER_BATCH = 32
BATCH_BYTES = JOBS_PER_BATCH * JOB_BYTES
# Producers wait while this many jobs are unhandled.
BACKLOG_MAX = 512
DEAD_EVERY = 1000
KEY_STUB_BYTES = 52
JOBS, AUDIT, UNREAD = "queue.jobs", "audit", "queue.unread"

Json = dict[str, Any]
Survivor = tuple[int, str, bytes]


def content(number: int, size: int) -> str:
    return f"{number:010}" * (size // 10)


def identify(message: Json) -> Survivor:
    return message["id"], message["timestamp"], hashlib.sha256(message["content"].encode()).digest()


class DiskFull(Exception):
    """A request got 507."""


class Client:
    """One connection, which follows the primary. It retries whatever a failover can cause."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.connection: http.client.HTTPConnection | None = None

    def close(self) -> None:
        if self.connection:
            self.connection.close()
        self.connection = None

    def connect(self) -> http.client.HTTPConnection:
        for node in self.nodes:
            with contextlib.suppress(OSError):
                if node.status()["state"] == "leader":
                    return http.client.HTTPConnection(node.address, timeout=TIMEOUT)
        raise ConnectionError("no primary")

    def post(self, path: str, body: str, expected: tuple[int, ...], key: str = "") -> tuple[int, Any]:
        headers = {"Content-Type": "application/json"} | ({"Idempotency-Key": key} if key else {})
        deadline = time.monotonic() + TIMEOUT
        while True:
            try:
                self.connection = self.connection or self.connect()
                self.connection.request("POST", path, body.encode(), headers)
                response = self.connection.getresponse()
                status, text = response.status, response.read()
            except (OSError, http.client.HTTPException) as error:
                status, text = 0, repr(error).encode()
            if status in expected:
                return status, json.loads(text or "null")
            if status == 507:
                raise DiskFull(f"{path}: {text!r}")
            assert status in (0, 503, 504) and time.monotonic() < deadline, f"{path}: {status} {text[:1000]!r}"
            self.close()
            time.sleep(0.05)

    def send(self, recipient: str, contents: list[str]) -> list[Json]:
        # The contents need no escaping, and json.dumps would take as long as the node.
        drafts = ",".join(f'{{"sender":"test","recipient":"{recipient}","content":"{text}"}}' for text in contents)
        stored: list[Json] = self.post("/messages", f"[{drafts}]", (201,), key=str(uuid.uuid4()))[1]
        assert [message["content"] for message in stored] == contents
        return stored


class Workload(contextlib.ExitStack):
    def __init__(self, nodes: list[Node]) -> None:
        super().__init__()
        self.nodes = nodes
        self.lock = threading.Lock()
        self.is_stopping = False
        self.batches = itertools.count()
        self.numbers = itertools.count()
        self.survivors: dict[str, list[Survivor]] = {JOBS: [], AUDIT: [], UNREAD: []}
        # The ID of each job's number, according to the producers and to the workers.
        self.sent: dict[int, int] = {}
        self.handled: dict[int, int] = {}
        self.survivor_bytes = 0
        self.client_bytes = 0
        self.keys = 0
        self.tasks: list[Future[None]] = []
        self.pool = self.enter_context(ThreadPoolExecutor(8))
        self.callback(setattr, self, "is_stopping", True)
        self.create_queues()

    def create_queues(self) -> None:
        self.nodes[0].call("PUT", "/retention/rules/queues", {"recipientPrefix": "queue.", "untilHandled": True})
        self.nodes[0].call("PUT", "/retention/rules/audit", {"recipient": AUDIT})
        for name in (JOBS, UNREAD):
            settings = {"recipient": name, "keep": True, "lease": "10s", "attempts": 0, "backoff": []}
            self.nodes[0].call("PUT", f"/consumers/{name}", settings)

    @property
    def backlog(self) -> int:
        return max(0, len(self.sent) - len(self.handled))

    @property
    def live_bytes(self) -> int:
        """Counts only contents, so the bound that follows from it is stricter than the promise."""
        return self.survivor_bytes + self.backlog * JOB_BYTES

    def repeat(self, step: Callable[[Client], object], threads: int = 1) -> None:
        """Calls `step` in the background until it returns False or the workload ends."""

        def run() -> None:
            with contextlib.closing(Client(self.nodes)) as client:
                while not self.is_stopping and step(client) is not False:
                    pass

        self.tasks += [self.pool.submit(run) for _ in range(threads)]

    def wait_for_handled(self, count: int) -> None:
        """Only a stall times out. A failure of a background thread is raised here."""

        def has_passed(previous: int) -> bool:
            for task in self.tasks:
                if task.done():
                    task.result()
            return len(self.handled) > previous

        while (handled := len(self.handled)) < count:
            wait_until(f"more than {handled} handled jobs", lambda: has_passed(handled))

    def finish(self) -> None:
        wait_until("the last acks", lambda: self.jobs_consumer()["leased"] + self.jobs_consumer()["backlog"] == 0)
        self.is_stopping = True
        for task in self.tasks:
            task.result(TIMEOUT)

    def jobs_consumer(self) -> Json:
        consumer: Json = self.nodes[0].get(f"/consumers/{JOBS}").json()
        return consumer

    def send_survivors(self, client: Client, recipient: str, count: int) -> None:
        stored = client.send(recipient, [content(next(self.numbers), AUDIT_BYTES) for _ in range(count)])
        with self.lock:
            self.survivors[recipient] += map(identify, stored)
            self.survivor_bytes += count * AUDIT_BYTES
            self.client_bytes += count * AUDIT_BYTES
            self.keys += 1

    def send_audit_trail(self, client: Client, size: int) -> None:
        for _ in range(size // (100 * AUDIT_BYTES)):
            self.send_survivors(client, AUDIT, 100)

    def send_jobs(self, client: Client, batch: int) -> None:
        numbers = range(batch * JOBS_PER_BATCH, (batch + 1) * JOBS_PER_BATCH)
        stored = client.send(JOBS, [content(number, JOB_BYTES) for number in numbers])
        with self.lock:
            for number, message in zip(numbers, stored, strict=True):
                self.sent[number] = message["id"]
                if number % DEAD_EVERY == 0:
                    self.survivors[JOBS].append(identify(message))
                    self.survivor_bytes += JOB_BYTES
            self.client_bytes += BATCH_BYTES
            self.keys += 1

    def produce(self, batches: int, audit_per_batch: int = 0, bytes_per_second: float = float("inf")) -> None:
        began = time.monotonic()

        def step(client: Client) -> bool:
            if (batch := next(self.batches)) >= batches:
                return False
            time.sleep(max(0, began + batch * BATCH_BYTES / bytes_per_second - time.monotonic()))
            wait_until("the workers", lambda: self.backlog < BACKLOG_MAX or self.is_stopping)
            self.send_jobs(client, batch)
            self.send_survivors(client, UNREAD, 1)
            if audit_per_batch:
                self.send_survivors(client, AUDIT, audit_per_batch)
            return True

        self.repeat(step, threads=2)

    def work(self) -> None:
        self.repeat(self.handle_jobs, threads=2)

    def handle_jobs(self, client: Client) -> None:
        deliveries = client.post(f"/consumers/{JOBS}/lease?wait=1s", '{"max":64}', (200,))[1]["deliveries"]
        leases: dict[str, list[str]] = {"ack": [], "nack": []}
        ids: dict[int, int] = {}
        for delivery in deliveries:
            message = delivery["message"]
            number = int(message["content"][:10])
            is_intact = message["content"] == content(number, JOB_BYTES)
            assert is_intact, f"job {number} has changed"
            ids[number] = message["id"]
            leases["ack" if number % DEAD_EVERY else "nack"].append(delivery["lease"])
        for action, fields in [("ack", {}), ("nack", {"dead": True})]:
            if leases[action]:
                # After a 409 the jobs are delivered again. `finish` waits for that.
                client.post(f"/consumers/{JOBS}/{action}", json.dumps({"leases": leases[action]} | fields), (204, 409))
        with self.lock:
            for number, stored_id in ids.items():
                assert self.handled.setdefault(number, stored_id) == stored_id, f"job {number} was stored twice"

    def verify(self) -> None:
        """Every job was handled, and every node has every survivor, unchanged and in order."""
        assert self.handled == self.sent
        dead = [identify(item["message"]) for item in self.nodes[0].pages(f"/consumers/{JOBS}/open?state=dead", "open")]
        assert dead == sorted(self.survivors[JOBS])
        unread = self.nodes[0].get(f"/consumers/{UNREAD}").json()
        assert (unread["unread"], unread["gap"]) == (len(self.survivors[UNREAD]), False)
        for node, (recipient, expected) in itertools.product(self.nodes, self.survivors.items()):
            assert list(self.stored_survivors(node, recipient)) == sorted(expected), f"{recipient} on {node.url}"

    def stored_survivors(self, node: Node, recipient: str) -> Iterator[Survivor]:
        for message in local_messages(node, recipient):
            # Handled jobs are listed until the cleaner reaches them.
            if recipient != JOBS or int(message["content"][:10]) % DEAD_EVERY == 0:
                yield identify(message)


def local_messages(node: Node, recipient: str) -> Iterator[Json]:
    """Reads the node's own copy, once a linearizable read shows that it is current."""
    wait_until("a current node", lambda: node.request("GET", f"/messages?recipient={recipient}&limit=1").ok)
    yield from node.pages(f"/messages?recipient={recipient}&limit=1000&consistency=stale", "messages")
