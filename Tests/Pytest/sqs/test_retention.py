"""How long a queue keeps its messages, when its period changes or its dead-letter queue is missing."""

from aws import client
from clocks import AgingNode
from harness import Node, Sandbox, wait_until
from queues import Queue, bodies, redrive_to


def test_a_changed_period_applies_to_stored_messages(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, node_type=AgingNode)
    sqs = client(node)
    raised, unchanged, dead = (Queue(sqs, MessageRetentionPeriod="600") for _ in range(3))
    lowered = Queue(sqs)
    source = Queue(sqs, RedrivePolicy=redrive_to(dead), VisibilityTimeout="0")
    for queue in raised, unchanged, lowered, source:
        for body in "ab":
            queue.send_message(MessageBody=body)
    wait_until("the dead letters", lambda: source.receive_message() and dead.counts()[0] == 2)
    lowered.receive(MaxNumberOfMessages=1)
    node.request("POST", f"/messages?sender=curl&recipient={lowered.name}", data="native")
    raised.set_queue_attributes(Attributes={"MessageRetentionPeriod": "86400"})
    lowered.set_queue_attributes(Attributes={"MessageRetentionPeriod": "600"})

    node.restart()
    wait_until("the expiry", lambda: (unchanged.counts(), lowered.counts()) == ([0, 0, 0], [1, 0, 0]))
    assert node.get(f"/consumers/{lowered.name}").json()["totals"]["expired"] == 2
    assert bodies(lowered.receive()) == ["native"]
    assert bodies(raised.receive()) == bodies(dead.receive()) == ["a", "b"]


def test_the_period_deletes_handled_messages_only_if_no_cleanup_does_or_they_fill_a_quota(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, node_type=AgingNode)
    cleaned, ruled, plain, limited = queues = [Queue(client(node), MessageRetentionPeriod="600") for _ in range(4)]
    # The cleanup is not due during this test, so only a deletion would hide a handled message.
    node.call("PATCH", f"/consumers/{cleaned.name}", {"removeHandled": "1d"})
    node.call("PATCH", f"/consumers/{plain.name}", {"removeHandled": None})
    node.call("PUT", "/retention/rules/history", {"recipient": ruled.name, "maxAge": "30d"})
    quota = {"maxMessages": 4, "whenFull": "refuse"}
    node.call("PUT", "/retention/rules/quota", {"recipient": limited.name} | quota)
    for queue in queues:
        for body in "first", "stuck", "third":
            queue.send_message(MessageBody=body)
        for message in queue.receive(VisibilityTimeout=43_200)[::2]:
            queue.delete_message(ReceiptHandle=message["ReceiptHandle"])
        queue.send_message(MessageBody="unread")

    node.restart()
    wait_until("the expiry", lambda: all(queue.counts() == [0, 0, 0] for queue in queues))
    assert [node.contents(queue.name) for queue in queues] == [["first", "third"], ["first", "third"], [], []]
    batch = [{"sender": "app", "recipient": limited.name, "content": "new"}] * 4
    wait_until("space in the quota", lambda: node.request("POST", "/messages", json=batch).ok)

    node.call("PUT", "/retention/rules/later", {"recipient": cleaned.name} | quota)
    wait_until("the sweep under a new quota", lambda: node.contents(cleaned.name) == [])


def test_dead_letters_wait_in_their_source_while_their_queue_is_missing(node: Node) -> None:
    sqs = client(node)
    dead = Queue(sqs)
    source = Queue(sqs, RedrivePolicy=redrive_to(dead), VisibilityTimeout="0")
    dead.delete_queue()
    source.send_message(MessageBody="poison")
    source.receive()
    assert "Messages" not in source.receive_message(WaitTimeSeconds=1)
    assert source.counts() == [1, 0, 0]
    sqs.create_queue(QueueName=dead.name)
    assert "Messages" not in source.receive_message(WaitTimeSeconds=1)
    assert bodies(dead.receive()) == ["poison"]
