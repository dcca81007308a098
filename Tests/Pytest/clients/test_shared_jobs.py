"""Cancelling a job that several queues get."""

import json
import uuid

import pytest
from callers import PROGRAMS, Result, call
from harness import Node, Sandbox
from secured import Secret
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


@pytest.fixture(scope="module")
def plain(servers: Sandbox) -> Node:
    """Replaces the shared node, where compaction can remove a cancelled job's recipient and outcome at any time."""
    node: Node = servers.cluster(1, "--data=shared-jobs-plain")[0]
    node.prevent_compaction()
    return node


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


def test_a_job_is_shared_until_the_other_queues_have_handled_it(shop: Shop) -> None:
    shop.create(f"{shop.prefix}-reader", recipient=shop.orders, keep=False)
    shop.create(f"{shop.prefix}-refunds", recipient=shop.orders, match={"kind": ["refund"]})
    job, delayed = shop.send(), shop.send(deliver="1h")
    shop.create(f"{shop.prefix}-late", recipient=shop.orders, after="latest")
    shared = {"shared": True, "recipient": shop.orders}.items()
    assert shared <= shop.state(shop.sms, job).items()
    assert shared <= shop.state(shop.sms, delayed).items()
    lease = shop.node.call("POST", f"/consumers/{shop.billing}/lease", {}).json()["deliveries"][0]["lease"]
    assert shared <= shop.state(shop.sms, job).items()
    shop.node.call("POST", f"/consumers/{shop.billing}/ack", {"leases": [lease]})
    assert not shop.state(shop.sms, job).keys() & {"shared", "recipient"}
    assert shared <= shop.state(shop.billing, job).items()


@pytest.mark.parametrize("library", PROGRAMS)
def test_one_queue_cannot_cancel_the_job_of_another(shop: Shop, library: str) -> None:
    job, delayed = shop.send(), shop.send(deliver="1h")
    for number in job, delayed:
        refusal = shop.cancel(library, shop.sms, number)
        assert refusal.kind.lower() == "rejected"
        assert f"({json.dumps(shop.orders)})" in refusal.text and "tandem queue cancel" in refusal.text
        assert shop.state(shop.billing, number)["state"] == "unread"
    shop.finish(shop.billing, job)
    assert shop.cancel(library, shop.billing, job) == FINISHED
    assert shop.cancel(library, shop.sms, job) == CANCELLED


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_queue_that_is_named_after_its_recipient_cancels_for_all(shop: Shop, library: str) -> None:
    shop.create(shop.orders, recipient=shop.orders)
    finished, job, delayed = shop.send(), shop.send(), shop.send(deliver="1h")
    shop.finish(shop.orders, finished)
    results = [shop.cancel(library, shop.orders, number) for number in (finished, job, delayed)]
    assert results == [FINISHED, CANCELLED, CANCELLED]
    assert shop.node.get(f"/consumers/{shop.sms}").json()["unread"] == 1


def test_a_remembered_queue_does_not_hide_the_others(shop: Shop, client: Tandem) -> None:
    shop.node.call("PATCH", f"/consumers/{shop.sms}", {"match": {"kind": ["urgent"]}})
    orders = client.queue(shop.orders)
    assert orders.job(shop.send()).cancel()
    job = shop.send(attributes={"kind": "urgent"})
    shop.finish(shop.billing, job)
    assert orders.job(job).cancel()
    assert shop.state(shop.sms, job)["outcome"] == "deleted"


@pytest.fixture(scope="module")
def secured(servers: Sandbox, secret: Secret) -> Node:
    node: Node = servers.cluster(1, "--data=shared-jobs", "--secret", secret.path)[0]
    node.use_tls(secret.ca, secret.admin)
    node.prevent_compaction()
    return node


@pytest.mark.parametrize("library", PROGRAMS)
def test_the_remedy_works_with_a_token_that_cannot_list_queues(
    sandbox: Sandbox, secured: Node, secret: Secret, library: str
) -> None:
    shop = Shop(sandbox, secured)
    token = secret.token("new", "shop", "--scope", f"read:{shop.orders}", "post:shop", f"--to={shop.orders}")
    environment = {"TANDEM_TOKEN": token, "TANDEM_CA": secret.ca}
    job, delayed, foreign = shop.send(), shop.send(deliver="1h"), shop.send(sender="bank")
    assert "another queue would lose it" in shop.cancel(library, shop.sms, job, **environment).text
    for number in job, delayed:
        assert shop.cancel(library, shop.orders, number, **environment) == CANCELLED
        assert shop.state(shop.billing, number)["outcome"] == "deleted"
    assert "sender" in shop.cancel(library, shop.orders, foreign, **environment).text
    assert shop.state(shop.billing, foreign)["state"] == "unread"


@pytest.mark.parametrize("library", PROGRAMS)
def test_a_token_that_cannot_list_queues_gets_false_only_for_a_finished_job(
    sandbox: Sandbox, secured: Node, secret: Secret, library: str
) -> None:
    shop = Shop(sandbox, secured)
    token = secret.token("new", "shop", "--scope", f"read:{shop.orders}", "post:shop", f"--to={shop.orders}")

    def cancel(job: int) -> Result:
        return shop.cancel(library, shop.orders, job, TANDEM_TOKEN=token, TANDEM_CA=secret.ca)

    finished = shop.send()
    for queue in shop.billing, shop.sms:
        shop.finish(queue, finished)
    assert cancel(finished) == FINISHED
    secured.get(f"/messages/{finished}")
    for job in shop.send(), shop.send(deliver="1h"):
        assert [cancel(job), cancel(job)] == [CANCELLED, FINISHED]

    reader = f"{shop.prefix}-reader"
    shop.create(reader, recipient=shop.orders, keep=False, after="latest", deadTo=f"{shop.prefix}-dead")
    job = shop.send()
    for queue in shop.billing, shop.sms:
        shop.finish(queue, job)
    assert cancel(job).kind.lower() == "rejected"
    lease = secured.call("POST", f"/consumers/{reader}/lease", {}).json()["deliveries"][0]["lease"]
    secured.call("POST", f"/consumers/{reader}/nack", {"leases": [lease], "dead": True})
    assert cancel(job).kind.lower() == "rejected"


def test_a_job_of_a_removed_queue_is_not_finished(shop: Shop) -> None:
    def shared(job: int) -> object:
        return shop.node.request("GET", f"/consumers/{shop.orders}/messages/{job}").json().get("shared")

    audit = f"{shop.prefix}-audit"
    settings = {"recipient": shop.orders, "removeHandled": "1h", "deadTo": f"{shop.prefix}-dead"}
    shop.create(audit, **settings)
    moved, unread = shop.send(), shop.send()
    for queue in shop.billing, shop.sms:
        shop.finish(queue, unread)
    lease = shop.node.call("POST", f"/consumers/{audit}/lease", {"max": 1}).json()["deliveries"][0]["lease"]
    shop.node.call("POST", f"/consumers/{audit}/nack", {"leases": [lease], "dead": True})
    shop.node.call("DELETE", f"/consumers/{audit}")
    assert [shared(moved), shared(unread)] == [None, None]
    shop.create(audit, **settings)
    assert shared(moved) is not False and shared(unread)


def test_a_missing_job_is_shared_only_for_the_readers_of_its_recipient(
    sandbox: Sandbox, secured: Node, secret: Secret
) -> None:
    shop = Shop(sandbox, secured)
    finished, job, delayed = shop.send(), shop.send(), shop.send(deliver="1h")
    for queue in shop.billing, shop.sms:
        shop.finish(queue, finished)

    def shared(scope: str, name: str) -> list[object]:
        auth = ("", secret.token("new", "reader", "--scope", scope))
        paths = (f"/consumers/{name}/messages/{number}" for number in (finished, job, delayed, delayed + 1000))
        responses = [secured.request("GET", path, auth=auth) for path in paths]
        assert {response.status_code for response in responses} == {404}
        return [response.json().get("shared") for response in responses]

    assert shared(f"read:{shop.orders}", shop.orders) == [False, True, True, None]
    assert shared("read:other", shop.orders) == shared("read:other", "other") == [None] * 4
