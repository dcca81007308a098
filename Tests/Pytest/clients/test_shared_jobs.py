"""Cancelling a job that several queues get."""

import uuid

import pytest
from callers import PROGRAMS, Result, call
from harness import Node, Sandbox
from tandem_client import Rejected, Tandem

CANCELLED = Result("ok", "true\n")
FINISHED = Result("ok", "false\n")


class Shop:
    """The queues `billing` and `sms` both get the messages to `orders`, which is not a queue."""

    def __init__(self, sandbox: Sandbox, node: Node) -> None:
        self.sandbox = sandbox
        self.node = node
        self.prefix = uuid.uuid4().hex[:8]
        self.billing, self.sms, self.orders = (f"{self.prefix}-{name}" for name in ("billing", "sms", "orders"))
        for queue in self.billing, self.sms:
            self.create(queue, recipient=self.orders)

    def create(self, queue: str, **settings: object) -> None:
        self.node.call("PUT", f"/consumers/{queue}", {"keep": True, **settings})

    def send(self, **fields: object) -> int:
        draft = {"sender": "shop", "recipient": self.orders, "content": "order", **fields}
        return int(self.node.call("POST", "/messages", draft).json()["scheduled" if "deliver" in fields else "id"])

    def finish(self, queue: str, job: int) -> None:
        self.node.call("POST", f"/consumers/{queue}/ack", {"through": job})

    def state(self, queue: str, job: int) -> dict[str, object]:
        return dict(self.node.get(f"/consumers/{queue}/messages/{job}").json())

    def cancel(self, library: str, queue: str, job: int | None = None, **environment: str) -> Result:
        """Without a job, this cancels one that the library has enqueued."""
        if job is not None:
            environment["JOB"] = str(job)
        result: Result = call(self.sandbox, library, "cancel", self.node.url, queue, **environment)
        return result


@pytest.fixture
def shop(sandbox: Sandbox, plain: Node) -> Shop:
    return Shop(sandbox, plain)


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_handle_from_enqueue_cancels_for_all_queues(shop: Shop, library: str) -> None:
    for name in shop.orders, shop.sms:
        assert shop.cancel(library, name) == CANCELLED
        assert shop.node.contents(shop.orders) == []


@pytest.mark.parametrize("library", PROGRAMS)
def test_the_recipient_cancels_while_any_queue_has_the_job(shop: Shop, library: str) -> None:
    finished, half_finished, delayed = shop.send(), shop.send(), shop.send(deliver="1h")
    shop.finish(shop.billing, half_finished)
    shop.finish(shop.sms, finished)
    assert shop.cancel(library, shop.orders, finished) == FINISHED
    shop.node.get(f"/messages/{finished}")
    for job in half_finished, delayed:
        assert shop.cancel(library, shop.orders, job) == CANCELLED
        assert shop.state(shop.sms, job)["outcome"] == "deleted"
    assert shop.cancel(library, shop.orders, delayed) == FINISHED


def test_a_cancellation_chooses_no_queue_for_the_result(shop: Shop, client: Tandem) -> None:
    job = client.queue(shop.orders).enqueue("order", result=True)
    assert job.cancel()
    with pytest.raises(Rejected, match="in each of"):
        job.result()
