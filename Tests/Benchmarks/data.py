"""Prepares a Tandem cluster for a measurement: messages, jobs and consumers."""

import concurrent.futures
import contextlib
import http.client
import json
import random
from collections.abc import Callable
from typing import Any

from servers import Failure

BATCH = 1000
CONTENT = "x" * 100
READERS, READER_MESSAGES = 10_000, 100_000
LATEST_PAGE = "/messages?recipient=user%d&order=desc&limit=10"


class Client(contextlib.AbstractContextManager["Client"]):
    """One connection to a node."""

    def __init__(self, url: str) -> None:
        self.connection = http.client.HTTPConnection(url.removeprefix("http://"), timeout=120)

    def __exit__(self, *_: object) -> None:
        self.connection.close()

    def call(self, method: str, path: str, body: object = None) -> Any:
        return json.loads(self.request(method, path, body) or "null")

    def request(self, method: str, path: str, body: object = None) -> bytes:
        """The request must succeed. A `str` body is JSON text."""
        status, reply = self.attempt(method, path, body)
        if status >= 300:
            raise Failure(f"{method} {path} failed: {reply!r}")
        return reply

    def attempt(self, method: str, path: str, body: object = None) -> tuple[int, bytes]:
        """Returns the status and the body of the response."""
        text = body if body is None or isinstance(body, str) else json.dumps(body)
        headers = {"Content-Type": "application/json", "Prefer": "return=minimal"}
        self.connection.request(method, path, text and text.encode(), headers)
        response = self.connection.getresponse()
        return response.status, response.read()


def order(lines: int) -> str:
    """An order as JSON text, with about 95 bytes for each line. Unlike filler, it has structure and accents."""
    items = [
        {"sku": f"A-{line}", "name": "Stuhl, grün", "count": line % 7, "price": line * 1.25, "tags": ["sale", "new"]}
        for line in range(lines)
    ]
    return json.dumps({"id": 17, "customer": "Zoë Müller", "lines": items}, ensure_ascii=False)


def in_parallel(url: str, count: int, work: Callable[[Client, int], object], threads: int = 16) -> None:
    """Calls `work` for each number below `count`. Each thread has its own connection."""

    def run(first: int) -> None:
        with Client(url) as client:
            for number in range(first, count, threads):
                work(client, number)

    with concurrent.futures.ThreadPoolExecutor(threads) as pool:
        list(pool.map(run, range(threads)))


def store(url: str, count: int, fields: Callable[[int], str], content: str = CONTENT) -> tuple[int, int]:
    """Stores messages, and returns the first and last ID. `fields` gives a message's members, except its content."""
    ends = []
    with Client(url) as client:
        for first in range(0, count, BATCH):
            numbers = range(first, min(first + BATCH, count))
            batch = ",".join(f'{{{fields(number)},"content":"{content}"}}' for number in numbers)
            stored = client.call("POST", "/messages", f"[{batch}]")
            ends += [stored[0]["id"], stored[-1]["id"]]
    return ends[0], ends[-1]


def grow_log(url: str) -> None:
    """Stores 13 MB, after which a node preallocates its first segment of the full 64 MiB.

    That would dominate a short measurement. The writes are small, because large ones make a node skip the work.
    """
    with Client(url) as client:
        for _ in range(330):
            client.call("POST", "/messages", {"sender": "a", "recipient": "warm-up", "content": "x" * 40_000})


def store_pages(url: str, total: int = READER_MESSAGES) -> tuple[int, int]:
    """Stores ten messages for each reader, spread evenly among `total` messages, and waits until they are listed."""
    spacing = total // READER_MESSAGES

    def fields(number: int) -> str:
        own, offset = divmod(number, spacing)
        recipient = f"other{number % 100}" if offset else f"user{own * 7919 % READERS}"
        return f'"sender":"user{number % 100}","recipient":"{recipient}"'

    ids = store(url, spacing * READER_MESSAGES, fields)
    with Client(url) as client:
        if len(client.call("GET", LATEST_PAGE % 0)["messages"]) != READER_MESSAGES // READERS:
            raise Failure("a reader's page is incomplete")
    return ids


def store_jobs(url: str, count: int, groups: int = 0, *, is_random: bool = False) -> None:
    """Stores jobs for the consumer `jobs`. The groups take turns, unless they are drawn at random."""
    names = '"sender":"a","recipient":"jobs"'
    generator = random.Random(1)

    def group(number: int) -> int:
        return generator.randrange(groups) if is_random else number % groups

    store(url, count, lambda number: f'{names},"group":"group{group(number)}"' if groups else names)


def create_queue(url: str, **settings: object) -> None:
    with Client(url) as client:
        client.call("PUT", "/consumers/jobs", {"recipient": "jobs", "maxLeased": 100_000} | settings)


def create_filtered_consumers(url: str, count: int) -> None:
    """Creates consumers of all kinds of filters, for the recipients that `loads.tandem` sends to."""

    def create(client: Client, number: int) -> None:
        filters = [
            {"recipientPrefix": f"user{number}"},
            {"recipients": [f"user{number}", f"user{number + 1}"]},
            {"recipientPrefix": "user", "match": {"kind": [f"kind{number}"]}},
        ]
        client.call("PUT", f"/consumers/filtered{number}", filters[number % len(filters)])

    in_parallel(url, count, create)
