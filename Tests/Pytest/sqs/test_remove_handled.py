"""Queues with the default settings, after their messages are really gone."""

import pytest
from aws import client, fail_over
from harness import find_primary, wait_until
from queues import Queue, bodies, entries, redrive_to

FIFO = {"FifoQueue": "true"}


@pytest.fixture
def nodes(sandbox):
    return sandbox.cluster(3)


def fill(queue):
    """Sends so much that removing it is worth a compaction."""
    for _ in range(40):
        queue.send_message(MessageBody="x" * 1_000_000)


def wait_until_removed(node, *queues):
    def is_empty(queue):
        return not node.get(f"/messages?recipient={queue.name}&limit=1").json()["messages"]

    wait_until("the removal", lambda: all(map(is_empty, queues)))


def compact(node, *handled):
    filler = Queue(client(node))
    fill(filler)
    filler.delete_queue()
    wait_until_removed(node, *handled)


def test_a_duplicate_is_dropped_after_its_original_is_removed(nodes):
    queue = Queue(client(nodes[0]), **FIFO)
    message = {"MessageBody": "pay", "MessageGroupId": "g", "MessageDeduplicationId": "17"}
    sent = queue.send_message(**message)
    queue.delete_message(ReceiptHandle=queue.receive()[0]["ReceiptHandle"])
    compact(nodes[0], queue)
    fail_over(nodes, nodes[0])
    assert queue.send_message(**message)["MessageId"] == sent["MessageId"]
    assert queue.counts() == [0, 0, 0]


def test_a_dead_letter_returns_after_its_original_is_removed(nodes):
    sqs = client(nodes[0])
    dead = Queue(sqs)
    source = Queue(sqs, RedrivePolicy=redrive_to(dead))
    source.send_message(MessageBody="poison")
    wait_until("the dead letter", lambda: source.receive_message(VisibilityTimeout=0) and dead.counts()[0] == 1)
    compact(nodes[0], source)
    sqs.start_message_move_task(SourceArn=dead.arn())
    assert bodies(source.receive()) == ["poison"]


def test_a_purge_frees_messages_and_counts_them_but_spares_other_consumers(nodes):
    primary = find_primary(nodes)
    purged, shared, waiting = (Queue(client(primary)) for _ in range(3))
    primary.call("PUT", "/consumers/audit", {"recipient": shared.name})
    for queue in purged, shared, waiting:
        queue.send_message_batch(Entries=entries(*[{"MessageBody": "job"}] * 3))
    purged.receive(MaxNumberOfMessages=1)
    purged.purge_queue()
    shared.delete_queue()
    compact(primary, purged)
    assert primary.get(f"/consumers/{purged.name}").json()["totals"]["skipped"] == 3
    assert primary.contents(shared.name) == bodies(waiting.receive()) == ["job"] * 3
