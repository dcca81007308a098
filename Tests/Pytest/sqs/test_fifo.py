"""The rules of FIFO queues."""

import hashlib
import time

import pytest
from aws import fails
from harness import wait_until
from queues import Queue, bodies, entries, failures, redrive_to


def fifo_queue(sqs, **attributes):
    return Queue(sqs, **{"FifoQueue": "true", "ContentBasedDeduplication": "true"} | attributes)


@pytest.fixture
def fifo(sqs):
    return fifo_queue(sqs)


def send(queue, jobs):
    """A job such as "a1" is in the group "a"."""
    batch = entries(*[{"MessageBody": job, "MessageGroupId": job[0]} for job in jobs.split()])
    return queue.send_message_batch(Entries=batch)["Successful"]


def test_the_name_and_the_type_must_agree(sqs, queue, fifo):
    for call in [
        lambda: sqs.create_queue(QueueName="a.fifo"),
        lambda: sqs.create_queue(QueueName="a", Attributes={"FifoQueue": "true"}),
        lambda: fifo.set_queue_attributes(Attributes={"FifoQueue": "false"}),
        lambda: fifo.set_queue_attributes(Attributes={"RedrivePolicy": redrive_to(queue)}),
    ]:
        with fails("InvalidParameterValue", "FifoQueue|FIFO"):
            call()
    with fails("InvalidAttributeName", "FIFO"):
        queue.set_queue_attributes(Attributes={"ContentBasedDeduplication": "true"})
    with fails("InvalidAttributeValue", "messageGroup"):
        fifo.set_queue_attributes(Attributes={"DeduplicationScope": "world"})
    assert "FifoQueue" not in queue.attributes()
    assert fifo.attributes().items() >= {"FifoQueue": "true", "DeduplicationScope": "queue"}.items()
    assert sqs.create_queue(QueueName=fifo.name, Attributes={"FifoQueue": "true"})["QueueUrl"] == fifo.url


def test_a_receive_fills_up_from_one_group_and_locks_it(fifo):
    sent = send(fifo, "a1 b1 a2 b2 a3 c1")
    numbers = [entry["SequenceNumber"] for entry in sent]
    assert numbers == sorted(set(numbers))
    first = fifo.receive(MaxNumberOfMessages=4)
    assert bodies(first) == ["a1", "a2", "a3", "b1"]
    assert [message["Attributes"]["SequenceNumber"] for message in first] == [numbers[at] for at in (0, 2, 4, 1)]
    fifo.delete_message(ReceiptHandle=first[0]["ReceiptHandle"])
    fifo.change_message_visibility(ReceiptHandle=first[2]["ReceiptHandle"], VisibilityTimeout=0)
    assert bodies(fifo.receive()) == ["c1"]
    fifo.change_message_visibility(ReceiptHandle=first[1]["ReceiptHandle"], VisibilityTimeout=1)
    assert bodies(fifo.receive()) == ["a2", "a3"]


def test_the_first_message_returns_while_a_later_one_is_in_flight(fifo):
    send(fifo, "a1 a2 a3")
    first = fifo.receive(MaxNumberOfMessages=2)
    fifo.change_message_visibility(ReceiptHandle=first[0]["ReceiptHandle"], VisibilityTimeout=0)
    assert bodies(fifo.receive()) == ["a1"]


def test_an_expired_handle_cannot_delete(fifo):
    send(fifo, "a1")
    handle = fifo.receive(VisibilityTimeout=1)[0]["ReceiptHandle"]
    wait_until("the timeout", lambda: fifo.counts() == [1, 0, 0])
    with fails("InvalidParameterValue", "expired"):
        fifo.delete_message(ReceiptHandle=handle)
    current = fifo.receive()[0]["ReceiptHandle"]
    batch = entries({"ReceiptHandle": handle}, {"ReceiptHandle": current})
    assert failures(fifo.delete_message_batch(Entries=batch)) == {"0": "InvalidParameterValue"}
    assert fifo.counts() == [0, 0, 0]


def test_a_duplicate_is_accepted_but_not_delivered_even_after_a_delete(fifo):
    original = fifo.send_message(MessageBody="x", MessageGroupId="a")
    [message] = fifo.receive()
    digest = hashlib.sha256(b"x").hexdigest()
    assert (message["MessageId"], message["Attributes"]["MessageDeduplicationId"]) == (original["MessageId"], digest)
    fifo.delete_message(ReceiptHandle=message["ReceiptHandle"])
    duplicate = fifo.send_message(MessageBody="other", MessageGroupId="b", MessageDeduplicationId=digest)
    assert all(duplicate[name] == original[name] for name in ("MessageId", "SequenceNumber"))
    assert duplicate["MD5OfMessageBody"] == hashlib.md5(b"other").hexdigest()
    assert fifo.counts() == [0, 0, 0]
    fifo.send_message(MessageBody="x", MessageGroupId="a", MessageDeduplicationId="explicit")
    [message] = fifo.receive(MessageAttributeNames=["All"])
    assert message["Attributes"]["MessageDeduplicationId"] == "explicit" and "MessageAttributes" not in message


@pytest.mark.parametrize(("scope", "count"), [("queue", 1), ("messageGroup", 2)])
def test_the_scope_decides_what_is_a_duplicate(sqs, scope, count):
    queue = fifo_queue(sqs, DeduplicationScope=scope)
    queue.send_message_batch(Entries=entries(*[{"MessageBody": "x", "MessageGroupId": group} for group in "aab"]))
    assert len(queue.receive()) == count


def test_a_missing_id_fails_the_whole_batch(sqs):
    queue = Queue(sqs, FifoQueue="true")
    valid = {"MessageBody": "x", "MessageGroupId": "a", "MessageDeduplicationId": "1"}
    for code, name in [("MissingParameter", "MessageGroupId"), ("InvalidParameterValue", "MessageDeduplicationId")]:
        with fails(code, name):
            queue.send_message_batch(Entries=entries(valid, {key: valid[key] for key in valid if key != name}))
    for name, value in {"DelaySeconds": 1, "MessageGroupId": "a b", "MessageDeduplicationId": "x" * 129}.items():
        with fails("InvalidParameterValue", name):
            queue.send_message(**{**valid, name: value})
    assert queue.counts() == [0, 0, 0]


def test_the_queue_delay_keeps_the_order_when_it_changes(sqs):
    queue = fifo_queue(sqs, DelaySeconds="900")
    start = time.monotonic()
    send(queue, "a1")
    assert "Messages" not in queue.receive_message()
    assert queue.counts() == [0, 0, 1]
    queue.set_queue_attributes(Attributes={"DelaySeconds": "2"})
    send(queue, "a2")
    assert bodies(queue.receive())[0] == "a1"
    assert time.monotonic() - start > 1.9


def test_a_receive_attempt_is_replayed_until_a_message_is_deleted(fifo):
    send(fifo, "a1 a2")
    first = fifo.receive(ReceiveRequestAttemptId="1")
    assert fifo.receive(ReceiveRequestAttemptId="1") == first
    assert "Messages" not in fifo.receive_message(ReceiveRequestAttemptId="2")
    fifo.delete_message(ReceiptHandle=first[0]["ReceiptHandle"])
    assert "Messages" not in fifo.receive_message(ReceiveRequestAttemptId="1")


def test_a_move_to_the_dead_letter_queue_unlocks_the_group(sqs, fifo):
    source = fifo_queue(sqs, RedrivePolicy=redrive_to(fifo))
    send(source, "a1 a2")
    assert bodies(source.receive(MaxNumberOfMessages=1, VisibilityTimeout=0)) == ["a1"]
    assert bodies(source.receive()) == ["a2"]
    [moved] = fifo.receive()
    assert (moved["Body"], moved["Attributes"]["MessageGroupId"]) == ("a1", "a")
