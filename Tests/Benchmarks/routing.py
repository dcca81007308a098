"""Measures groups, priorities and filters on three nodes."""

import statistics
import time
from collections.abc import Iterator

import data
import loads
from servers import Failure, Tandem, memory_and_time, wait_until_idle

BACKLOGS = (10_000, 100_000, 500_000, 1_000_000)
CONSUMERS = 10_000
OTHER_GROUP, URGENT = {"group": "other"}, {"group": "group0", "priority": 9}


def overtake(client: data.Client, consumer: str, fields: dict) -> float:
    """The milliseconds from sending a job until a worker that takes one job at a time has its lease."""
    start = time.monotonic()
    job = client.call("POST", "/messages", {"sender": "a", "recipient": "jobs", "content": "new"} | fields)
    while time.monotonic() < start + 60:
        [delivery] = client.call("POST", f"/consumers/{consumer}/lease?wait=20s", {"max": 1})["deliveries"]
        elapsed = time.monotonic() - start
        client.call("POST", f"/consumers/{consumer}/ack", {"leases": [delivery["lease"]]})
        if delivery["message"]["id"] == job["id"]:
            return elapsed * 1000
    raise Failure(f"a job with {fields} did not overtake the backlog within a minute")


def backlog(rounds: int) -> Iterator[str]:
    """No worker runs while the backlog grows, so the first job of each row also pays for catching up."""
    yield "| backlog of one group | other group: first, p50, max (ms) | priority 9: p50, max (ms) | primary (MB) |"
    yield "|---|---|---|---|"
    with Tandem() as cluster:
        data.create_queue(cluster.url)
        for before, size in zip((0, *BACKLOGS), BACKLOGS, strict=False):
            data.store_jobs(cluster.url, size - before, groups=1)
            wait_until_idle(cluster)
            with data.Client(cluster.url) as client:
                first, *others = [overtake(client, "jobs", OTHER_GROUP) for _ in range(1 + 10 * rounds)]
                urgent = [overtake(client, "jobs", URGENT) for _ in range(10 * rounds)]
            spans = [f"{statistics.median(times):.1f}, {max(times):.1f}" for times in (others, urgent)]
            memory, _ = memory_and_time(cluster.processes[cluster.primary])
            yield f"| {size:,} | {first:.1f}, {spans[0]} | {spans[1]} | {memory / 1e6:,.0f} |"


def first_lease(rounds: int) -> Iterator[str]:
    """Each round has a new consumer, which knows none of the groups."""
    jobs, groups = 4_000_000, 10_000
    yield f"| {jobs:,} jobs in {groups:,} groups | first lease: p50, max (ms) |"
    yield "|---|---|"
    with Tandem() as cluster:
        data.store_jobs(cluster.url, jobs, groups)
        for kind in ("unordered", "ordered"):
            times = []
            for _ in range(rounds):
                wait_until_idle(cluster)
                data.create_queue(cluster.url, ordered=kind == "ordered")
                with data.Client(cluster.url) as client:
                    start = time.monotonic()
                    if not client.call("POST", "/consumers/jobs/lease", {"max": 100})["deliveries"]:
                        raise Failure("the first lease was empty")
                    times.append((time.monotonic() - start) * 1000)
                    client.call("DELETE", "/consumers/jobs")
            yield f"| {kind} | {statistics.median(times):.0f}, {max(times):.0f} |"


def drain(programs: loads.Programs, seconds: int, rounds: int) -> Iterator[str]:
    """Each measurement has a new consumer, which takes the first part of the same backlog."""
    yield f"| groups, {loads.WORKERS} workers; jobs/s | 1 at a time | ordered | batches of 100 | ordered |"
    yield "|---|---|---|---|---|"
    stored = max(300_000, 50_000 * seconds)
    for groups in (0, 1, 1000, 100_000):
        with Tandem() as cluster, data.Client(cluster.url) as client:
            data.store_jobs(cluster.url, stored, groups)
            wait_until_idle(cluster)
            rates: dict[tuple[int, bool], list[float]] = {
                (1, False): [],
                (1, True): [],
                (100, False): [],
                (100, True): [],
            }
            for batch, is_ordered in [*rates] * rounds:
                is_serial = is_ordered and groups <= 1
                jobs = seconds * (400 if is_serial else 4000 if batch == 1 else 40_000)
                data.create_queue(cluster.url, ordered=is_ordered)
                rates[batch, is_ordered].append(programs.drain("tandem", cluster.url, batch, jobs).rate)
                client.call("DELETE", "/consumers/jobs")
        cells = " | ".join(loads.spread(own, ",.0f") for own in rates.values())
        yield f"| {f'{groups:,}' if groups else 'none'} | {cells} |"


def filters(seconds: int, rounds: int) -> Iterator[str]:
    """Two clusters get the same messages in turn."""
    with Tandem() as plain, Tandem(port=14110) as filtered:
        data.create_filtered_consumers(filtered.url, CONSUMERS)

        def send(cluster: Tandem) -> loads.Speed:
            speed = loads.tandem(cluster.url, 64, seconds)
            wait_until_idle(cluster)
            return speed

        pairs = [(send(plain), send(filtered)) for _ in range(rounds)]
    yield "| filtered consumers, 64 senders | messages/s | ratio |"
    yield "|---|---|---|"
    for index, count in enumerate((0, CONSUMERS)):
        ratio = loads.spread(pair[index].rate / pair[0].rate for pair in pairs)
        yield f"| {count:,} | {loads.middle([pair[index] for pair in pairs]).rate:,.0f} | {ratio} |"


def tables(programs: loads.Programs, wanted: list[str], seconds: int, rounds: int) -> Iterator[str]:
    known = {
        "backlog": backlog(rounds),
        "first-lease": first_lease(rounds),
        "drain": drain(programs, seconds, rounds),
        "filters": filters(seconds, rounds),
    }
    for name in wanted or known:
        if name not in known:
            raise Failure(f"there is no table {name!r}; choose from {', '.join(known)}")
        yield from known[name]
        yield ""
