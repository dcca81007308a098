"""The recipe for one writer of docs/use/patterns.md, and a counter, through kills of the primary."""

import itertools
import os
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from harness import TIMEOUT, Node, Sandbox, find_primary, kill, recipe, wait_until
from tandem_client import Job, LastDiffers, Rejected, Tandem

IS_LONG = os.environ.get("TANDEM_LONG_TESTS") == "1"
COUNTER_CLIENTS = 16
COUNTER_KILLS = 30 if IS_LONG else 2
TAKEOVERS = 60 if IS_LONG else 3
SUCCESSOR_STEPS = 10
# When the primary is killed, in turn. Without a kill, the marker races with a predecessor that never pauses.
KILL_POINTS = ["never", "before the marker", "between the steps"]


def count(client: Tandem, stop: threading.Event, confirmed: list[int]) -> None:
    """Increments the counter until it is stopped. Each message names the one that it follows."""
    start: dict[str, Any] = {"id": 0, "content": {"value": 0}}
    while not stop.is_set():
        last = next(client.messages(recipient="counter", order="desc", limit=1), start)
        content = {"value": last["content"]["value"] + 1, "follows": last["id"]}
        try:
            confirmed.append(client.send("client", "counter", content, if_last=last["id"])["id"])
        except LastDiffers as refusal:
            assert refusal.last_id > last["id"]


def test_a_counter_has_an_unbroken_chain_through_kills_of_the_primary(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    clients = [Tandem([node.url for node in nodes], timeout=TIMEOUT) for _ in range(COUNTER_CLIENTS)]
    stop = threading.Event()
    confirmed: list[int] = []

    def wait_for_progress() -> None:
        goal = len(confirmed) + 10
        wait_until("more increments", lambda: len(confirmed) >= goal or any(each.done() for each in counting))

    with ThreadPoolExecutor(COUNTER_CLIENTS) as pool:
        counting = [pool.submit(count, client, stop, confirmed) for client in clients]
        try:
            for _ in range(COUNTER_KILLS):
                wait_for_progress()
                find_primary(nodes).restart()
            wait_for_progress()
        finally:
            stop.set()
    for each in counting:
        each.result()
    stored = list(clients[0].messages(recipient="counter"))
    ids = [message["id"] for message in stored]
    chain = [{"value": value, "follows": previous} for value, previous in enumerate([0, *ids[:-1]], start=1)]
    assert [message["content"] for message in stored] == chain
    # A send that was stored but reported as refused would be missing on the right.
    assert ids == sorted(confirmed)


def load_session_recipe(nodes: list[Node], remaining_steps: Any) -> dict[str, Any]:
    client = f"Tandem({[node.url for node in nodes]}, timeout={TIMEOUT})"
    page = {"remaining_steps": remaining_steps}
    exec(recipe("One writer for a log", {"Tandem()": client}, name="patterns"), page)
    return page


def lease_without_a_worker(client: Tandem, session: int) -> dict[str, Any]:
    """The delivery of a new job. No worker watches its lease, so its handler is never cancelled."""
    client.queue("sessions").enqueue(session)
    [delivery] = client.request("POST", "/consumers/sessions/lease", {"for": f"{TIMEOUT}s"})["deliveries"]
    return {**delivery, "seconds": TIMEOUT}


def take_over(nodes: list[Node], kill_point: str) -> None:
    """Runs the queue's job in a worker. Each step records the length of the history that the worker has read."""

    def reach(point: str) -> None:
        if point == kill_point:
            kill(primary.process)

    def remaining_steps(history: list[Any]) -> Iterator[str]:
        for step in range(SUCCESSOR_STEPS):
            if step == SUCCESSOR_STEPS // 2:
                reach("between the steps")
            yield f"successor {len(history) + step}"

    def handler(job: Job) -> None:
        reach("before the marker")
        page["run_session"](job)

    primary = find_primary(nodes)
    page = load_session_recipe(nodes, remaining_steps)
    page["sessions"].work(handler, until_empty=True, stop=threading.Event())
    if kill_point != "never":
        primary.restart()


def check_takeover(nodes: list[Node], session: int, kill_point: str) -> None:
    stop = threading.Event()
    steps = (f"predecessor {step}" for step in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()))
    page = load_session_recipe(nodes, lambda _: steps)
    client: Tandem = page["tandem"]
    delivery = lease_without_a_worker(client, session)
    with ThreadPoolExecutor(1) as pool:
        predecessor = pool.submit(page["run_session"], Job(delivery))
        try:
            wait_until("a step", lambda: next(client.messages(recipient=f"log.{session}", sender="worker"), None))
            client.request("POST", "/consumers/sessions/release", {"leases": [delivery["lease"]]})
            take_over(nodes, kill_point)
            assert isinstance(predecessor.exception(TIMEOUT), LastDiffers)
        finally:
            stop.set()
    log = [message["content"] for message in client.messages(recipient=f"log.{session}")]
    before = log.index("new writer", 1) - 1
    assert log == [
        "new writer",
        *(f"predecessor {step}" for step in range(before)),
        "new writer",
        *(f"successor {before + step}" for step in range(SUCCESSOR_STEPS)),
    ]


def test_a_successor_finishes_although_its_predecessor_writes_at_full_speed(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    # The predecessor's release costs no attempt, so the successor must succeed at once.
    Tandem([node.url for node in nodes]).queue("sessions").create(attempts=1, lease=TIMEOUT)
    for session, kill_point in zip(range(TAKEOVERS), itertools.cycle(KILL_POINTS)):
        check_takeover(nodes, session, kill_point)


def test_a_worker_that_starts_after_losing_its_lease_writes_only_a_marker(node: Node) -> None:
    page = load_session_recipe([node], lambda _: ["stale"])
    page["sessions"].create()
    delivery = lease_without_a_worker(page["tandem"], 7)
    node.call("POST", "/consumers/sessions/release", {"leases": [delivery["lease"]]})
    with pytest.raises(Rejected) as refusal:
        page["run_session"](Job(delivery))
    assert (refusal.value.type, node.contents("log.7")) == ("lease-lost", ["new writer"])
