"""Senders, workers and readers that resume at any gateway, while NATS fails in ways that look like absence."""

import collections
import contextlib
import itertools
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from harness import CLOSE, TIMEOUT, kill, wait_until
from jetstream import Queue
from nats_faults import SplittableNats, begin_next_file, leader_of, out_of_files

ROUNDS = 5 if os.environ.get("TANDEM_LONG_TESTS") else 1
# The senders wait for the slowest reader, so that a slow machine builds no backlog.
LEAD_MAX = 10


class Workload:
    """Every call goes to the next gateway. Jobs with an odd number fail, and so must become dead letters."""

    def __init__(self, sandbox, gateways):
        self.gateways = gateways
        self.pool = sandbox.enter_context(ThreadPoolExecutor(32))
        self.sent_all, self.stopped = threading.Event(), threading.Event()
        sandbox.callback(self.stopped.set)
        sandbox.callback(self.sent_all.set)
        self.sent = collections.defaultdict(list)
        self.readers = []
        self.handled = set()
        self.refusals: collections.Counter[str] = collections.Counter()
        self.pages: collections.Counter[str] = collections.Counter()
        self.senders, self.tasks = [], []

    def call(self, gateway, method, path, **options):
        """The response, or None if the caller must try again."""
        response = gateway.request(method, path, **options)
        if response.status_code in (503, 504):
            self.refusals[path.split("&")[0]] += 1
            self.stopped.wait(0.05)
            return None
        assert response.ok or response.status_code == 409, f"{path}: {response.text}"
        return response

    def send(self, recipient):
        content = str(len(self.sent[recipient]))
        body = {"sender": "alice", "recipient": recipient, "content": content}
        headers = CLOSE | {"Idempotency-Key": f"{recipient}-{content}"}
        for gateway in itertools.cycle(self.gateways):
            if self.stopped.is_set():
                return
            if response := self.call(gateway, "POST", "/messages", json=body, headers=headers):
                self.sent[recipient].append((response.json()["id"], content))
                return

    def keep_sending(self, recipient):
        def run():
            while not self.sent_all.wait(0.05):
                if len(self.sent["chat"]) < self.received() + LEAD_MAX:
                    self.send(recipient)

        self.senders.append(self.pool.submit(run))

    def received(self):
        return min(len(received) for recipient, received in self.readers if recipient == "chat")

    def repeat(self, step):
        def run():
            for gateway in itertools.takewhile(lambda _: not self.stopped.is_set(), itertools.cycle(self.gateways)):
                step(gateway)

        self.tasks.append(self.pool.submit(run))

    def read(self, recipient):
        """Starts a reader of pages and a reader of streams."""
        paged: list[tuple[int, str]] = []
        streamed: list[tuple[int, str]] = []
        self.readers += [(recipient, paged), (recipient, streamed)]
        position = [f"/messages?recipient={recipient}&after=0&wait=200ms"]

        def page(gateway):
            if response := self.call(gateway, "GET", position[0]):
                paged.extend((each["id"], each["content"]) for each in response.json()["messages"])
                position[0] = response.json()["next"]
            self.pages[recipient] += 1

        def stream(gateway):
            url = f"{gateway.url}/messages?recipient={recipient}&follow=true&after={streamed[-1][0] if streamed else 0}"
            # After two silent seconds or five messages, the reader moves on.
            with (
                contextlib.suppress(requests.ConnectionError),
                requests.get(url, stream=True, timeout=TIMEOUT) as response,
            ):
                assert response.status_code in (200, 503, 504), response.text
                response.raw.connection.sock.settimeout(2)
                lines = filter(None, response.iter_lines(chunk_size=None) if response.ok else [])
                for event in map(json.loads, itertools.islice(lines, 5)):
                    assert "gap" not in event, f"a stream of {recipient} has a gap: {event}"
                    streamed.append((event["id"], event["content"]))

        self.repeat(page)
        self.repeat(stream)

    def finish(self, gateway, queue, job):
        content = job["message"]["content"]
        action = "nack" if int(content) % 2 else "ack"
        if action == "ack":
            self.handled.add((queue, content))
        return self.call(gateway, "POST", f"/consumers/{queue}/{action}", json={"leases": [job["lease"]]})

    def work(self, queue):
        def step(gateway):
            if response := self.call(gateway, "POST", f"/consumers/{queue}/lease?wait=200ms", json={"max": 10}):
                for job in response.json()["deliveries"]:
                    self.finish(gateway, queue, job)

        self.repeat(step)

    def wait(self, description, condition):
        def is_met():
            for task in self.senders + self.tasks:
                if task.done():
                    task.result()
            for recipient, received in self.readers:
                contents = [content for _, content in received]
                assert contents == list(map(str, range(len(contents)))), f"a reader of {recipient} got {contents}"
            return condition()

        wait_until(description, is_met)

    def advance(self):
        goal = len(self.sent["chat"]) + 10
        self.wait("new messages", lambda: self.received() >= goal)

    def verify(self, queues):
        self.sent_all.set()
        for sender in self.senders:
            sender.result(TIMEOUT)
        self.wait("the readers", lambda: all(len(got) >= len(self.sent[name]) for name, got in self.readers))
        for recipient, received in self.readers:
            assert received == self.sent[recipient]
        for queue in queues:
            self.wait(f"the jobs of {queue.name}", queue.is_empty)
            ended = {each["content"] for each in queue.dead_letters()}
            ended |= {content for name, content in self.handled.copy() if name == queue.name}
            assert ended == {content for _, content in self.sent[queue.name]}


def create_queue(gateways, name, lease):
    queue = Queue(gateways, name)
    queue.create(attempts=1, lease=lease, deadTo=queue.dead_to)
    return queue


def split(servers, load):
    """The readers get messages of a new leader, and resume beside the old one."""
    with servers.isolated(leader_of(load.gateways[0])):
        load.advance()


def lose_files(servers, load, old_jobs):
    """New readers, and the worker of the old jobs, need a file that the leader can't open."""
    gateway = load.gateways[0]
    with out_of_files(servers, leader_of(gateway)):
        unfinished = [job for job in old_jobs if not load.finish(gateway, "old", job)]
        load.read("old")
        load.wait("two requests for a page", lambda: load.pages["old"] >= 2)
    # A reader that has skipped the old messages gets this one first.
    load.send("old")
    load.work("old")
    for job in unfinished:
        load.wait("the nack", lambda job=job: load.finish(gateway, "old", job))


def recover(load):
    for gateway in load.gateways:
        gateway.wait_for_leaders()
    load.advance()


@pytest.mark.ci
@pytest.mark.timeout(300 * ROUNDS)
def test_each_message_reaches_each_reader_once_and_each_job_ends(sandbox, report):
    servers = SplittableNats(sandbox)
    gateways = [servers.gateway_beside(name, "--hold=500ms") for name in servers.addresses]
    load = Workload(sandbox, gateways)
    # The setup repeats no request, so its gateway must outwait the election of a new consumer's leader.
    patient = servers.gateway_beside("nats-0", "--hold=20s")
    old, jobs = create_queue([patient], "old", "1h"), create_queue([patient], "jobs", "2s")
    old_jobs = []
    for _ in range(2):
        load.send("old")
        old_jobs += wait_until("a job", lambda: old.lease(wait="1s"))
    begin_next_file(gateways[0])
    kill(patient.process)
    load.read("chat")
    load.keep_sending("chat")
    load.keep_sending("jobs")
    load.work("jobs")
    load.advance()
    for number in range(ROUNDS):
        split(servers, load)
        recover(load)
        # The split has given NATS the time to drop the old file from memory. Readers then keep it there.
        if number == 0:
            lose_files(servers, load, old_jobs)
            recover(load)
        servers.restart(leader_of(gateways[0]))
        recover(load)
    load.verify([Queue(gateways, queue.name) for queue in (old, jobs)])
    report(f"{sum(map(len, load.sent.values()))} messages; refusals: {dict(load.refusals)}")
