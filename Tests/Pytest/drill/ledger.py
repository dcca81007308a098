"""Sends messages without a break, and accounts for each one."""

import concurrent.futures
import itertools
import threading

import requests
from harness import TIMEOUT, wait_until
from machines import direct_session

PAUSE_SECONDS = 0.1


class Ledger:
    def __init__(self, cluster):
        self.cluster = cluster
        self.lock = threading.Lock()
        # The ID of each message that was acknowledged or read, and is not yet known to be lost.
        self.owed: dict[str, int] = {}
        # The content of each ID that a client has ever seen.
        self.seen: dict[int, str] = {}
        self.acknowledged = 0
        # A test holds this lock to pause the traffic.
        self.sending = threading.Lock()
        self.is_stopped = threading.Event()

    def __enter__(self):
        self.pool = concurrent.futures.ThreadPoolExecutor(1)
        self.writer = self.pool.submit(self.write)
        return self

    def __exit__(self, *_):
        self.is_stopped.set()
        self.pool.shutdown()
        self.writer.result()

    def write(self):
        """Tries each message once, and changes the node after a failure."""
        machines = itertools.cycle(self.cluster.data_machines())
        machine = next(machines)
        with direct_session() as session:
            for number in itertools.count():
                if self.is_stopped.wait(PAUSE_SECONDS):
                    return
                with self.sending:
                    is_available = machine.has_clients and not machine.is_hung
                    is_sent = is_available and self.send(session, machine, f"<message {number}>")
                if not is_sent:
                    machine = next(machines)

    def send(self, session, machine, content):
        url = f"{machine.url}/messages?sender=alice&recipient=bob"
        try:
            response = session.post(url, content, timeout=TIMEOUT, **machine.options)
        except requests.RequestException:
            return False
        if response.status_code in (503, 504, 507):
            return False
        assert response.status_code == 201, response.text
        self.record(response.json()["id"], content)
        self.acknowledged += 1
        return True

    def record(self, message_id, content):
        with self.lock:
            earlier = self.seen.setdefault(message_id, content)
            assert earlier == content, f"the ID {message_id} names both {earlier} and {content}"
            earlier_id = self.owed.setdefault(content, message_id)
            assert earlier_id == message_id, f"{content} has the IDs {earlier_id} and {message_id}"

    def advance(self, count=5):
        """Waits for more acknowledgements."""
        goal = self.acknowledged + count
        wait_until(f"{count} more messages", lambda: self.writer.done() or self.acknowledged >= goal)
        if self.writer.done():
            self.writer.result()

    def write_off_losses(self):
        """Reads every node, and returns the IDs of the messages that were lost since the last call, by content."""
        with self.lock:
            owed = dict(self.owed)
        losses = []
        for machine in self.cluster.data_machines():
            stored = {message["content"]: message["id"] for message in machine.messages("bob")}
            for content, message_id in stored.items():
                self.record(message_id, content)
            losses.append({content: message_id for content, message_id in owed.items() if content not in stored})
        assert all(lost == losses[0] for lost in losses), f"the nodes lack different messages: {losses}"
        with self.lock:
            for content in losses[0]:
                del self.owed[content]
        return losses[0]
