"""The shares of the policy's maxBytes: who has one, and what the operator learns when one is full."""

import json
from typing import Any

import pytest
import requests
from harness import CLOSE, Node, wait_until

# The shares are half of this, so a single recipient can have 20 jobs.
MAX_BYTES = 4_100_000
BODY = "x" * 100_000


def sqs(node: Node, action: str, **fields: Any) -> requests.Response:
    headers = CLOSE | {"X-Amz-Target": f"AmazonSQS.{action}", "Content-Type": "application/x-amz-json-1.0"}
    response: requests.Response = node.request("POST", "/", headers=headers, data=json.dumps(fields))
    return response


def send(node: Node, recipient: str, count: int = 1, content: str = BODY) -> requests.Response:
    batch = [{"sender": "shop", "recipient": recipient, "content": content}] * count
    response: requests.Response = node.request("POST", "/messages", json=batch)
    return response


def finish(node: Node, queue: str, count: int, action: str = "ack", **fields: Any) -> None:
    deliveries = node.call("POST", f"/consumers/{queue}/lease", {"max": count}).json()["deliveries"]
    assert len(deliveries) == count
    node.call("POST", f"/consumers/{queue}/{action}", {"leases": [each["lease"] for each in deliveries]} | fields)


@pytest.mark.parametrize("when_full", ["refuse", "drop"])
def test_a_new_sqs_queue_refuses_senders_beyond_a_share_of_its_own(node: Node, when_full: str) -> None:
    url = sqs(node, "CreateQueue", QueueName="orders").json()["QueueUrl"]
    assert node.get("/consumers/orders").json()["removeHandled"] == "0s"
    node.call("PUT", "/consumers/neighbour", {"recipient": "neighbour", "keep": True})
    node.call("PUT", "/consumers/native", {"recipient": "native", "keep": True, "removeHandled": "0s"})
    # The neighbour would exceed its share if it had to divide that with the SQS queue.
    assert send(node, "neighbour", 15).ok and send(node, "native", 30).ok
    for _ in range(30):
        assert sqs(node, "SendMessage", QueueUrl=url, MessageBody=BODY).ok
    node.call("PUT", "/retention", {"maxBytes": MAX_BYTES, "whenFull": when_full})

    def is_refused() -> bool:
        response = sqs(node, "SendMessage", QueueUrl=url, MessageBody="small")
        assert response.ok or "OverLimit" in response.text, response.text
        return not response.ok

    wait_until("the refusal", is_refused, timeout=20)
    assert send(node, "neighbour", content="small").ok and send(node, "native", content="small").ok
    finish(node, "orders", 30)
    wait_until("space for the senders", lambda: not is_refused())
    finish(node, "neighbour", 16)


@pytest.mark.parametrize(
    ("dead", "tapped", "cause"),
    [
        (30, 30, "The queue jobs holds 2 MiB, mostly of dead letters: redrive or discard them."),
        (1, 2, "The queue tap holds 2 MiB of unhandled jobs: run its workers, or purge or remove it."),
    ],
    ids=["dead letters", "a forgotten tap"],
)
def test_the_status_names_the_queue_that_holds_a_share(node: Node, dead: int, tapped: int, cause: str) -> None:
    for name in "jobs", "tap":
        node.call("PUT", f"/consumers/{name}", {"recipient": "jobs", "keep": True})
    assert send(node, "jobs", 30).ok
    finish(node, "jobs", dead, "nack", dead=True)
    finish(node, "tap", tapped)
    if dead < 30:
        finish(node, "jobs", 30 - dead)
    node.call("PUT", "/retention", {"maxBytes": MAX_BYTES})

    wait_until("the refusal", lambda: send(node, "jobs", content="small").status_code == 507)
    detail = send(node, "jobs").json()["detail"]
    assert "/status" in detail and "workers" not in detail
    # The status shows the queues as they were up to 50 ms ago, which can be before the acks above.
    [notice] = wait_until("the cause", lambda: [n for n in node.status()["notices"] if cause in n["detail"]])
    assert notice["name"] == "recipient-full" and "Add workers" not in notice["detail"]
