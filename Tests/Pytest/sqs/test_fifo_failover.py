"""boto3 sends every FIFO message twice and receives it, while the primary fails three times."""

import collections
import concurrent.futures
import os
import threading
import time

import pytest
from aws import client, fail_over
from harness import wait_until
from queues import Queue, entries

COUNT = int(os.environ.get("FIFO_MESSAGES", "50000"))
GROUPS = COUNT // 100
SENDERS = 2
RECEIVERS = 4


class Ledger:
    """Checks each delivery against the earlier ones of its group, and against the deletes that have succeeded."""

    def __init__(self):
        self.lock = threading.Lock()
        self.received: collections.Counter[str] = collections.Counter()
        self.deleted: set[str] = set()
        self.deliveries = 0

    def receive(self, messages):
        last: dict[str, int] = {}
        with self.lock:
            self.deliveries += len(messages)
            for message in messages:
                assert message["Body"] not in self.deleted, "delivered after its delete"
                assert not message["Body"].endswith("duplicate")
                group, number = message["Attributes"]["MessageGroupId"], int(message["Body"].split()[1])
                assert number <= self.received[group], "overtook an earlier message"
                assert number == last.get(group, number - 1) + 1, "out of order in a batch"
                last[group] = number
                self.received[group] = max(self.received[group], number + 1)


def send(queue, groups):
    """Each batch has one message of each of ten groups. Its duplicate follows a round later, with other bodies."""
    for number in range(COUNT // GROUPS + 1):
        for start in range(0, len(groups), 10):
            for sent, suffix in [(number, ""), (number - 1, " duplicate")]:
                if 0 <= sent < COUNT // GROUPS:
                    batch = [
                        {
                            "MessageBody": f"{group} {sent}{suffix}",
                            "MessageGroupId": group,
                            "MessageDeduplicationId": f"{group}-{sent}",
                        }
                        for group in groups[start : start + 10]
                    ]
                    assert not queue.send_message_batch(Entries=entries(*batch))["Failed"]


def receive(queue, ledger, stop):
    while not stop.is_set():
        response = queue.receive_message(MaxNumberOfMessages=10, WaitTimeSeconds=1, AttributeNames=["MessageGroupId"])
        messages = response.get("Messages", [])
        if not messages:
            continue
        ledger.receive(messages)
        handles = entries(*[{"ReceiptHandle": message["ReceiptHandle"]} for message in messages])
        for entry in queue.delete_message_batch(Entries=handles)["Successful"]:
            ledger.deleted.add(messages[int(entry["Id"])]["Body"])


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_every_group_arrives_once_and_in_order_through_three_failovers(sandbox, report):
    # The handled messages must stay, to be counted.
    nodes = sandbox.cluster(3, "--sqs-remove-handled=1h")
    queue = Queue(client(nodes[2], attempts=12), FifoQueue="true", VisibilityTimeout="10")
    groups = [f"g{number}" for number in range(GROUPS)]
    ledger, stop, start = Ledger(), threading.Event(), time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(SENDERS + RECEIVERS) as pool:
        senders = [pool.submit(send, queue, groups[index::SENDERS]) for index in range(SENDERS)]
        clients = senders + [pool.submit(receive, queue, ledger, stop) for _ in range(RECEIVERS)]

        def has_deleted(goal):
            for finished in filter(concurrent.futures.Future.done, clients):
                finished.result()
            return len(ledger.deleted) >= goal

        try:
            for step in range(1, 21):
                wait_until(f"{5 * step} %", lambda step=step: has_deleted(step * COUNT // 20))
                if step in (3, 8, 13):
                    fail_over(nodes, nodes[2])
        finally:
            stop.set()
    assert has_deleted(COUNT) and queue.counts() == [0, 0, 0]
    assert ledger.deleted == {f"{group} {number}" for group in groups for number in range(COUNT // GROUPS)}
    assert len(nodes[2].contents(queue.name)) == COUNT
    seconds = time.monotonic() - start
    report(f"FIFO: {COUNT} messages in {GROUPS} groups, {ledger.deliveries - COUNT} redelivered, {seconds:.0f} s")
