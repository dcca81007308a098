"""What the same work costs on a node with N and on one with 10 N of stored data."""

import contextlib
import json
import time
from collections.abc import Iterator, Sequence

import data
import loads
from metered import LONG_SECONDS_MAX, Cost, MeteredNode
from servers import Failure, wait_until_idle

# These rows share one pair of nodes, which is filled and compacted once.
SHARED_ROWS = (
    "page",
    "job",
    "scan",
    "memory",
    "pass",
    "restart",
    "reboot",
    "idle",
    "write",
    "quota",
    "usage",
    "policy",
)
# Each of these fills a pair of its own.
SEPARATE_ROWS = ("results", "recipients", "inboxes", "large", "poll", "delete", "queues")
ROWS = SHARED_ROWS + SEPARATE_ROWS

MESSAGES_PER_MEGABYTE = 5500
INBOXES = 1000
PAGES = 200
JOBS_MAX = 200_000
QUOTA = {"untilHandled": True, "maxMessages": 100_000_000, "whenFull": "refuse"}
SEND_TO_QUEUES = """
local n, content = 0, string.rep("x", 100)
request = function()
  n = n + 1
  return wrk.format("POST", "/messages?sender=a&recipient=queue" .. n * 7919 %% %d, {}, content)
end
"""

Nodes = Sequence[MeteredNode]


def line(name: str, values: Sequence[float]) -> str:
    return f"| {name} | {loads.growth_cells(values)} |"


def lines(name: str, costs: Sequence[Cost], timed: bool = False) -> Iterator[str]:
    if timed:
        yield line(f"{name}: elapsed, ms", [cost.seconds * 1000 for cost in costs])
    yield line(f"{name}: CPU, ms", [cost.cpu_seconds * 1000 for cost in costs])
    yield line(f"{name}: read, kB", [cost.read / 1000 for cost in costs])
    yield line(f"{name}: written, kB", [cost.written / 1000 for cost in costs])


@contextlib.contextmanager
def pair(small: int, large: int | None = None) -> Iterator[Nodes]:
    with MeteredNode(14150, small) as first, MeteredNode(14151, large or 10 * small) as second:
        yield first, second


def settle(nodes: Nodes) -> None:
    for node in nodes:
        wait_until_idle(node, LONG_SECONDS_MAX)


def call_each(nodes: Nodes, method: str, path: str, body: object = None) -> None:
    for node in nodes:
        node.call(method, path, body)


def send(node: MeteredNode, recipient: str, content: str = data.CONTENT) -> int:
    return int(node.call("POST", "/messages", [{"sender": "a", "recipient": recipient, "content": content}])[0]["id"])


def repeat(node: MeteredNode, method: str, paths: Sequence[str], body: object = None) -> Cost:
    """The average cost of a request."""
    with data.Client(node.url) as client:
        return node.cost(lambda: [client.request(method, path, body) for path in paths]) / len(paths)


def poll_empty(node: MeteredNode, count: int) -> Cost:
    """The average cost of a poll, with the retries that a long search needs."""

    def is_complete() -> bool:
        try:
            node.call("POST", "/consumers/empty/lease", {})
        except Failure as failure:
            if "/problems/overloaded" not in str(failure):
                raise
            return False
        return True

    return node.cost(lambda: [node.wait(is_complete) for _ in range(count)]) / count


def store_inboxes(node: MeteredNode, count: int) -> None:
    """Sends the same batch again and again, so that the client does almost no work."""
    batch = [{"sender": "a", "recipient": f"user{number}", "content": data.CONTENT} for number in range(INBOXES)]
    body = json.dumps(batch, separators=(",", ":"))
    data.in_parallel(node.url, count // INBOXES, lambda client, _: client.request("POST", "/messages", body), threads=3)


def create_queues(node: MeteredNode, count: int, with_lease: bool = False) -> None:
    def create(client: data.Client, number: int) -> None:
        client.call("PUT", f"/consumers/queue{number}", {"recipient": f"queue{number}", "keep": True})
        if with_lease:
            client.call("POST", "/messages", [{"sender": "a", "recipient": f"queue{number}", "content": "x"}])
            client.call("POST", f"/consumers/queue{number}/lease?wait=10s", {"for": "1h"})

    data.in_parallel(node.url, count, create)


def run_jobs_with_results(node: MeteredNode, batches: int = 100) -> Cost:
    """The cost of a job that is sent, leased and acknowledged in batches of 10, and whose result is read."""

    def work() -> None:
        for _ in range(batches):
            client.call("POST", "/messages", [{"sender": "a", "recipient": "jobs", "content": data.CONTENT}] * 10)
            jobs = client.call("POST", "/consumers/jobs/lease?wait=20s", {"max": 10})["deliveries"]
            names = [f"jobs.results.{job['message']['id']}" for job in jobs]
            results = [{"sender": "jobs", "recipient": name, "content": "sent", "expires": "1d"} for name in names]
            client.call("POST", "/consumers/jobs/ack", {"leases": [job["lease"] for job in jobs], "send": results})
            for name in names:
                if len(client.call("GET", f"/messages?recipient={name}")["messages"]) != 1:
                    raise Failure(f"{name} does not have exactly one result")

    with data.Client(node.url) as client:
        return node.cost(work) / (10 * batches)


def add_queue(node: MeteredNode) -> Cost:
    """The cost of a new queue, until the usage lists its first job."""

    def is_listed() -> bool:
        return any(row["recipient"] == "new" for row in node.call("GET", "/retention/usage?limit=5")["recipients"])

    def create() -> None:
        node.call("PUT", "/consumers/new", {"recipient": "new", "keep": True})
        send(node, "new", "x" * 1000)
        node.wait(is_listed, pause=0.2)
        settle([node])

    return node.cost(create)


def megabytes_until_refusal(node: MeteredNode) -> int:
    """Fills the queue of `add_queue` under a policy that gives it 40 MiB."""
    node.call("PUT", "/retention", {"maxBytes": 80 << 20, "whenFull": "refuse"})
    for megabytes in range(300):
        try:
            send(node, "new", "x" * 1_000_000)
        except Failure as failure:
            if "/problems/recipient-full" not in str(failure):
                raise
            return megabytes
    raise Failure("the policy's limit has refused no sender")


class Growth:
    def __init__(self, rows: Sequence[str], megabytes: int, queues: int, seconds: int) -> None:
        if unknown := set(rows) - set(ROWS):
            raise Failure(f"unknown rows: {', '.join(sorted(unknown))}")
        self.rows = rows or ROWS
        self.megabytes = megabytes
        self.messages = megabytes * MESSAGES_PER_MEGABYTE
        self.jobs = min(self.messages // 4, JOBS_MAX)
        self.queue_count = queues
        self.seconds = seconds

    def table(self) -> Iterator[str]:
        """Yields each line as soon as it is measured."""
        yield f"| N is {self.megabytes:,} MB, or {self.messages:,} messages | N | 10 N | Ratio |"
        yield "|---|---|---|---|"
        if set(self.rows) & set(SHARED_ROWS):
            with pair(self.messages) as nodes:
                yield from self.shared(nodes)
        for name in SEPARATE_ROWS:
            if name in self.rows:
                yield from getattr(self, name)()

    def minute(self, nodes: Nodes, recipient: str | None = None) -> list[Cost]:
        """The cost of a minute, with one write a second if there is a recipient. The nodes are measured together."""
        settle(nodes)
        before = [node.counters() for node in nodes]
        for _ in range(self.seconds):
            if recipient:
                for node in nodes:
                    send(node, recipient)
            time.sleep(1)
        return [(node.counters() - start) / (self.seconds / 60) for node, start in zip(nodes, before, strict=True)]

    # The shared nodes.

    def shared(self, nodes: Nodes) -> Iterator[str]:
        yield line("fill: elapsed, s", [self.fill(node) for node in nodes])
        reads = {"page": self.page, "job": self.job, "scan": self.scan}
        original: dict[str, list[Cost]] = {}
        for name in [name for name in reads if name in self.rows]:
            original[name] = [reads[name](node) for node in nodes]
            yield from lines(f"{name}, original", original[name])
        if "memory" in self.rows:
            yield from self.memory(nodes, "original")

        passes = [self.compact(node) / (node.size / MESSAGES_PER_MEGABYTE) for node in nodes]
        yield from lines("pass, for each MB", passes, timed=True)
        for name, before in original.items():
            carried = [reads[name](node) for node in nodes]
            yield from lines(f"{name}, carried", carried)
            ratios = [new.cpu_seconds / old.cpu_seconds for new, old in zip(carried, before, strict=True)]
            yield line(f"{name}: CPU of carried / original", ratios)
        if "memory" in self.rows:
            yield from self.memory(nodes, "carried")
        yield from self.compacted(nodes)

    def compacted(self, nodes: Nodes) -> Iterator[str]:
        if "restart" in self.rows:
            yield from lines("restart", [node.restart() for node in nodes], timed=True)
        if "reboot" in self.rows:
            settle(nodes)
            yield from lines("reboot", [node.reboot() for node in nodes], timed=True)
        if "idle" in self.rows:
            yield from lines("idle minute", self.minute(nodes))
        if "write" in self.rows:
            yield from lines("write each second, a minute", self.minute(nodes, "plain"))
        if "quota" in self.rows:
            call_each(nodes, "PUT", "/retention/rules/quota", {"recipient": "limited"} | QUOTA)
            yield from lines("quota, a minute of writes", self.minute(nodes, "limited"))
            call_each(nodes, "DELETE", "/retention/rules/quota")
        if "usage" in self.rows:
            yield from lines("usage, until it counts a write", [self.usage(node) for node in nodes])
        if "policy" in self.rows:
            call_each(nodes, "PUT", "/retention/rules/all", {"recipientPrefix": "user"})
            call_each(nodes, "PUT", "/retention/rules/jobs", {"recipient": "jobs"})
            call_each(nodes, "PUT", "/retention", {"maxAge": "1s"})
            yield from lines("policy and a rule, a minute of writes", self.minute(nodes, "plain"))

    def fill(self, node: MeteredNode) -> float:
        """Returns the seconds that it took. Both nodes get the same jobs, in the middle of their logs."""
        start = time.monotonic()
        half = (node.size - self.jobs) // 2
        store_inboxes(node, half)
        data.store_jobs(node.url, self.jobs, groups=self.jobs // 4)
        store_inboxes(node, half)
        node.last_id = send(node, "last")
        settle([node])
        return time.monotonic() - start

    @staticmethod
    def compact(node: MeteredNode) -> Cost:
        """The erasure of one message carries all others."""

        def erase() -> None:
            node.call("DELETE", f"/messages/{node.last_id}")
            node.call("PUT", "/retention", {"eraseWithin": "1m"})
            node.wait(lambda: node.call("GET", "/status")["storage"]["oldestIndex"] > node.last_id, LONG_SECONDS_MAX)

        cost = node.cost(erase)
        node.call("PUT", "/retention", {"eraseWithin": None})
        settle([node])
        return cost

    @staticmethod
    def positions(node: MeteredNode) -> list[int]:
        """IDs in the first quarter of the log, so that a full page follows each."""
        return [node.last_id // 4 * number // PAGES for number in range(PAGES)]

    def page(self, node: MeteredNode) -> Cost:
        """A page of one inbox. A small log has fewer than 100 messages for it."""
        limit = max(1, min(100, self.messages // INBOXES // 2))
        starts = enumerate(self.positions(node))
        return repeat(node, "GET", [f"/messages?recipient=user{user}&after={id}&limit={limit}" for user, id in starts])

    def scan(self, node: MeteredNode) -> Cost:
        """A page of consecutive messages, which is longer than a block of carried ones."""
        return repeat(node, "GET", [f"/messages?after={id}&limit=1000" for id in self.positions(node)])

    def job(self, node: MeteredNode) -> Cost:
        """A lease and an ack of a grouped job, in batches of 10."""
        batches = max(1, self.jobs // 200)

        def work() -> None:
            for _ in range(batches):
                deliveries = client.call("POST", "/consumers/jobs/lease?wait=20s", {"max": 10})["deliveries"]
                if len(deliveries) != 10:
                    raise Failure(f"a lease returned {len(deliveries)} of 10 jobs")
                client.call("POST", "/consumers/jobs/ack", {"leases": [job["lease"] for job in deliveries]})

        data.create_queue(node.url)
        with data.Client(node.url) as client:
            cost = node.cost(work)
        node.call("DELETE", "/consumers/jobs")
        return cost / (10 * batches)

    @staticmethod
    def memory(nodes: Nodes, state: str) -> Iterator[str]:
        yield line(f"memory, {state}: MB", [node.memory() / 1e6 for node in nodes])
        yield line(f"restart, {state}: elapsed, ms", [node.restart().seconds * 1000 for node in nodes])
        settle(nodes)
        yield line(f"memory after a restart, {state}: MB", [node.memory() / 1e6 for node in nodes])

    @staticmethod
    def usage(node: MeteredNode) -> Cost:
        def count() -> None:
            send(node, "plain")
            stored = node.call("GET", "/status")["messages"]
            node.wait(lambda: node.call("GET", "/retention/usage")["messages"] >= stored, pause=0.5)

        return node.cost(count)

    # The rows with nodes of their own.

    def results(self) -> Iterator[str]:
        with pair(self.megabytes * 10_000) as nodes:
            for node in nodes:
                data.create_queue(node.url, keep=True, removeHandled="0s")
                data.store(
                    node.url, node.size, lambda id: f'"sender":"a","recipient":"jobs.results.{id}","expires":"1d"'
                )
            settle(nodes)
            name = f"results (N is {nodes[0].size:,})"
            rounds = [[run_jobs_with_results(node) for node in nodes] for _ in range(5)]
            medians = [sorted(costs, key=lambda cost: cost.cpu_seconds)[2] for costs in zip(*rounds, strict=True)]
            yield from lines(f"{name}, a job", medians)
            yield line(f"{name}: memory, MB", [node.memory() / 1e6 for node in nodes])
            settle(nodes)
            yield from lines(f"{name}, a new queue", [add_queue(node) for node in nodes])
            yield line(f"{name}: MB until it refuses senders", [megabytes_until_refusal(node) for node in nodes])

    def recipients(self) -> Iterator[str]:
        for limit, value in (("maxAge", "1d"), ("maxMessages", 1000)):
            with pair(self.megabytes * 5000) as nodes:
                call_each(nodes, "PUT", "/retention/rules/inboxes", {"recipientPrefix": "user", limit: value})
                for node in nodes:
                    data.store(node.url, node.size, lambda number: f'"sender":"a","recipient":"user{number}"')
                settle(nodes)
                name = f"inboxes with {limit} (N is {nodes[0].size:,}): memory, MB"
                yield line(name, [node.memory() / 1e6 for node in nodes])

    def inboxes(self) -> Iterator[str]:
        with pair(self.messages // 10) as nodes:
            for node in nodes:
                data.store(node.url, node.size, lambda number: f'"sender":"a","recipient":"user{number}"')
            call_each(nodes, "PUT", "/retention/rules/inboxes", {"recipientPrefix": "user", "maxMessages": 1000})
            name = f"inboxes with maxMessages (N is {nodes[0].size:,}), a minute of writes"
            yield from lines(name, self.minute(nodes, "user0"))

    def large(self) -> Iterator[str]:
        with pair(self.megabytes) as nodes:
            for node in nodes:
                for _ in range(node.size):
                    send(node, "user0", "x" * 1_000_000)
            yield from lines("large messages, an idle minute", self.minute(nodes))

    def poll(self) -> Iterator[str]:
        with pair(self.messages // 2) as nodes:
            call_each(nodes, "PUT", "/consumers/empty", {"sender": "b"})
            for node in nodes:
                data.store(node.url, node.size, lambda number: f'"sender":"a","recipient":"user0","group":"{number}"')
            settle(nodes)
            name = f"among the groups of others (N is {nodes[0].size:,})"
            yield from lines(f"first poll {name}", [poll_empty(node, 1) for node in nodes])
            yield from lines(f"later poll {name}", [poll_empty(node, 20) for node in nodes])

    def delete(self) -> Iterator[str]:
        with pair(max(1, self.queue_count // 10)) as nodes:
            costs = []
            for node in nodes:
                create_queues(node, node.size, with_lease=True)
                first, last = data.store(node.url, PAGES, lambda _: '"sender":"a","recipient":"plain"')
                settle([node])
                costs.append(repeat(node, "DELETE", [f"/messages/{id}" for id in range(first, last + 1)]))
            yield from lines(f"delete among consumers with leases (N is {nodes[0].size:,})", costs)

    def queues(self) -> Iterator[str]:
        with pair(1, self.queue_count) as nodes:
            call_each(nodes, "PUT", "/retention/rules/quota", {"recipientPrefix": "queue"} | QUOTA)
            rates, turns = [], []
            for node in nodes:
                create_queues(node, node.size)
                settle(nodes)
                rates.append(loads.http(node.url, SEND_TO_QUEUES % node.size, 16, self.seconds).rate)
                turns.append(node.metric("tandem_longest_turn_seconds") * 1000)
            name = f"queues under quotas, 1 and {self.queue_count:,}"
            yield line(f"{name}: messages/s", rates)
            yield line(f"{name}: longest turn, ms", turns)
