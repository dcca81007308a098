"""Measures read throughput on three nodes that hold 100,000 messages for 10,000 recipients."""

import json
import urllib.request

import loads
from peers import Peers
from servers import Failure, Tandem, ask

MESSAGES, RECIPIENTS, BATCH = 100_000, 10_000, 1000
SCRIPT = 'request = function() return wrk.format("GET", string.format("%s", math.random(%d, %d))) end'


def fill(url):
    """Returns the first and last id."""
    ids = []
    for start in range(0, MESSAGES, BATCH):
        batch = [
            {"sender": f"user{n % 100}", "recipient": f"user{n % RECIPIENTS}", "content": "x" * 100}
            for n in range(start, start + BATCH)
        ]
        headers = {"Content-Type": "application/json", "Prefer": "return=minimal"}
        stored = ask(urllib.request.Request(url + "/messages", json.dumps(batch).encode(), headers), seconds=30)
        if not stored:
            raise Failure("could not store the messages to read")
        ids += [message["id"] for message in stored]
    return ids[0], ids[-1]


def read_throughput(seconds, rounds):
    """Yields a table."""
    yield "| linearizable read, 64 clients | requests/s | messages/s | p50, p99 (ms) |"
    yield "|---|---|---|---|"
    with Tandem() as cluster:
        first, last = fill(cluster.url)
        backup = next(url for url in cluster.urls.values() if url != cluster.url)
        by_id = ("/messages/%d", first, last)
        latest = ("/messages?recipient=user%d&order=desc&limit=10", 0, RECIPIENTS - 1)
        for row, url, request, messages in [
            ("one message by id", cluster.url, by_id, 1),
            ("one message by id, from a backup", backup, by_id, 1),
            ("a recipient's latest 10", cluster.url, latest, 10),
            ("a page of 100", cluster.url, ("/messages?after=%d&limit=100", first, last - 100), 100),
        ]:
            speed = Peers.middle([loads.http(url, SCRIPT % request, 64, seconds) for _ in range(rounds)])
            yield f"| {row} | {speed.rate:,.0f} | {speed.rate * messages:,.0f} | {speed.median:.2f}, {speed.p99:.1f} |"
