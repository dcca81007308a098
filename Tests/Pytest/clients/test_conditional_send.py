"""`if_last` and `extend` in the Python package."""

import asyncio
import threading
from collections.abc import Callable
from subprocess import Popen
from typing import Any

import pytest
from harness import TIMEOUT, Node
from proxy import Connection, Proxy
from tandem_client import AsyncTandem, Job, LastDiffers, Queue, Rejected, Tandem
from worker_command import call

both_clients = pytest.mark.parametrize("kind", [Tandem, AsyncTandem])


def result(value: Any) -> Any:
    return asyncio.run(value) if asyncio.iscoroutine(value) else value


def contents(client: Tandem, recipient: str) -> list[Any]:
    return [message["content"] for message in client.messages(recipient=recipient)]


@both_clients
def test_a_send_or_batch_needs_the_last_id(plain: Node, client: Tandem, queue: Queue, kind: Any) -> None:
    sender = kind(plain.url)
    batch = [{"sender": "ann", "recipient": queue.name, "content": number} for number in (2, 3)]
    with pytest.raises(LastDiffers) as empty:
        result(sender.send("ann", queue.name, "early", if_last=1))
    assert empty.value.last_id == 0
    first = result(sender.send("ann", queue.name, 1, if_last=0))
    with pytest.raises(LastDiffers) as outdated:
        result(sender.send_batch(batch, if_last=0))
    assert (outdated.value.last_id, outdated.value.outcome) == (first["id"], "not-accepted")
    assert isinstance(outdated.value, Rejected)
    result(sender.send_batch(batch, if_last=first["id"]))
    assert contents(client, queue.name) == [1, 2, 3]


def test_a_condition_is_never_dropped(client: Tandem, queue: Queue) -> None:
    invalid: Any
    for invalid in (None, False, -1, 0.0, "0"):
        with pytest.raises(ValueError, match="if_last"):
            client.send("ann", queue.name, "text", if_last=invalid)
        with pytest.raises(ValueError, match="if_last"):
            client.send_batch([{"sender": "ann", "recipient": queue.name, "content": "text"}], if_last=invalid)
    with pytest.raises(Rejected):
        client.send_batch([], if_last=0)
    with pytest.raises(Rejected, match="ifLast"):
        client.send("ann", queue.name, "text", if_last=0, delay="1h")
    condition: Any = {"if_last": 0}
    with pytest.raises(TypeError, match="if_last"):
        queue.enqueue("text", **condition)
    assert contents(client, queue.name) == []


@both_clients
def test_the_outcome_is_known_after_a_lost_response(plain: Node, client: Tandem, queue: Queue, kind: Any) -> None:
    def send_before_retry(_: Connection) -> None:
        if len(proxy.requests) == 2:
            client.send("bob", queue.name, "between the attempts")

    with Proxy(plain.url, losses=1) as proxy:
        proxy.intercept = send_before_retry
        sender = kind(proxy.url)
        stored = result(sender.send("ann", queue.name, "stored", if_last=0))
        proxy.losses = 1
        with pytest.raises(LastDiffers) as refusal:
            result(sender.send("ann", queue.name, "refused", if_last=stored["id"]))
        assert len(proxy.requests) == 4
    first, last = client.messages(recipient=queue.name)
    assert (first, last["id"]) == (stored, refusal.value.last_id)


def test_extend_fails_once_the_lease_is_lost(queue: Queue) -> None:
    handle = queue.enqueue("job")
    stop = threading.Event()
    outcomes: list[str] = []

    def handler(job: Job) -> None:
        stop.set()
        queue.extend(job)
        outcomes.append("extended")
        handle.cancel()
        try:
            queue.extend(job)
        except Rejected as error:
            outcomes.append(error.type)

    queue.work(handler, stop=stop)
    assert outcomes == ["extended", "lease-lost"]
    with pytest.raises(TypeError, match="the job that the handler got"):
        queue.extend(Job({"message": {"id": handle.id, "content": "job"}, "attempt": 1}))


def test_extend_works_in_a_child_process(queue: Queue, start: Callable[[str, str], Popen[str]]) -> None:
    code = """
@queue.task
def confirm():
    queue.extend(current_job())
    return "extended"
"""
    job = call(queue, "confirm")
    start(code, "--processes 1")
    assert job.result(TIMEOUT) == "extended"
