"""A worker that goes on after its lease has run out."""

from collections.abc import Iterator
from typing import Any

import pytest
from harness import Sandbox, wait_until
from jetstream import Gateway, Nats, Queue

pytestmark = pytest.mark.ci
ATTEMPTS = "TANDEM_ATTEMPTS"
CHANGES: dict[str, dict[str, object]] = {"extend": {"for": "1ms"}, "nack": {"dead": True}, "release": {}}


@pytest.fixture(scope="module")
def servers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Nats]:
    with Sandbox(tmp_path_factory.mktemp("leases")) as sandbox:
        yield Nats(sandbox)


@pytest.fixture(scope="module")
def gateways(servers: Nats) -> list[Gateway]:
    return [servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s") for _ in range(2)]


def create(gateways: list[Gateway], name: str) -> Queue:
    queue = Queue(gateways, name)
    queue.create(lease="1h", deadTo=queue.dead_to)
    queue.send("job")
    return queue


def lease(queue: Queue, duration: str = "1h") -> Any:
    [delivery] = queue.lease(wait="20s", **{"for": duration})
    return delivery["lease"]


def assert_refused(queue: Queue, leases: list[str], lost: list[str]) -> None:
    for action, fields in CHANGES.items():
        response = queue.request("POST", f"/{action}", {"leases": leases} | fields)
        assert response.status_code == 409 and response.json()["leases"] == lost, (action, response.text)


def test_a_lost_lease_changes_neither_the_new_lease_nor_the_handled_job(gateways: list[Gateway]) -> None:
    queue = create(gateways, "lost")
    first, second, current = lease(queue, "100ms"), lease(queue, "100ms"), lease(queue)
    queue.send("other")
    other = lease(queue)
    assert_refused(queue, [first, other, second], lost=[first, second])
    assert queue.lease(wait="300ms") == []
    queue.post("extend", leases=[current, other])
    queue.post("ack", leases=[current])
    assert_refused(queue, [first], lost=[first])
    assert queue.dead_letters() == []


def test_the_ack_of_a_lost_lease_ends_the_job(gateways: list[Gateway]) -> None:
    queue = create(gateways, "acknowledged")
    lost, _ = lease(queue, "100ms"), lease(queue)
    queue.post("ack", leases=[lost])
    wait_until("an empty queue", queue.is_empty)


def test_a_job_that_succeeds_at_once_has_no_record(servers: Nats, gateways: list[Gateway]) -> None:
    def records() -> Any:
        return servers.request(f"$JS.API.STREAM.INFO.{ATTEMPTS}", None)["state"]["last_seq"]

    queue, before = create(gateways, "quick"), records()
    leases = [lease(queue)]
    for action in ("extend", "ack"):
        queue.post(action, leases=leases)
    assert records() == before


def test_leases_work_while_their_records_cannot_be_read(sandbox: Sandbox) -> None:
    servers = Nats(sandbox)
    queue = create([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "jobs")
    servers.request(f"$JS.API.STREAM.DELETE.{ATTEMPTS}", None)
    _, current = lease(queue, "100ms"), lease(queue)
    queue.post("extend", leases=[current])
    queue.post("nack", leases=[current], dead=True)
    assert [each["content"] for each in queue.dead_letters()] == ["job"]
