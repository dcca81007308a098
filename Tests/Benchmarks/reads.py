"""Measures read throughput with 100,000 messages for 10,000 recipients, alone and among many other messages."""

from collections.abc import Iterator

import data
import loads
from servers import Tandem, wait_until_idle

CLIENTS = 64
LATEST = (data.LATEST_PAGE, 0, data.READERS - 1)


def read_throughput(seconds: int, rounds: int) -> Iterator[str]:
    """Yields a table."""
    yield f"| linearizable read, {CLIENTS} clients | requests/s | messages/s | p50, p99 (ms) |"
    yield "|---|---|---|---|"
    with Tandem() as cluster:
        first, last = data.store_pages(cluster.url)
        wait_until_idle(cluster)
        backup = next(url for url in cluster.urls.values() if url != cluster.url)
        by_id = ("/messages/%d", first, last)
        for row, url, request, messages in [
            ("one message by id", cluster.url, by_id, 1),
            ("one message by id, from a backup", backup, by_id, 1),
            ("a recipient's latest 10", cluster.url, LATEST, 10),
            ("a page of 100", cluster.url, ("/messages?after=%d&limit=100", first, last - 100), 100),
        ]:
            speeds = [loads.reads(url, *request, CLIENTS, seconds) for _ in range(rounds)]
            speed = loads.middle(speeds)
            times = f"{speed.median:.2f}, {speed.p99:.1f}"
            yield f"| {row} | {loads.rates(speeds)} | {speed.rate * messages:,.0f} | {times} |"


def among_many(stored: int, seconds: int, rounds: int) -> Iterator[str]:
    """Yields a table. Two single nodes have the same pages, and are read in turn."""
    totals = (data.READER_MESSAGES, stored)
    with Tandem(1) as small, Tandem(1, port=14110) as large:
        for node, total in zip((small, large), totals, strict=True):
            data.store_pages(node.url, total)
            wait_until_idle(node)
        pairs = [[loads.reads(node.url, *LATEST, CLIENTS, seconds) for node in (small, large)] for _ in range(rounds)]
    yield "| a recipient's latest 10, one node that stores | requests/s | ratio | p50, p99 (ms) |"
    yield "|---|---|---|---|"
    for index, total in enumerate(totals):
        speed = loads.middle([pair[index] for pair in pairs])
        ratio = loads.spread(pair[index].rate / pair[0].rate for pair in pairs)
        yield f"| {total:,} | {speed.rate:,.0f} | {ratio} | {speed.median:.2f}, {speed.p99:.1f} |"
