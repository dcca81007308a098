"""`tandem apply` beside running senders and workers, and against a cluster that has no preview."""

import collections
import contextlib
import json
import os
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import TANDEM, kill, wait_until


def command(node, queues):
    file = node.sandbox.write("tandem.json", json.dumps({"queues": queues}))
    return TANDEM, "apply", "-f", file, "--prune", f"--url={node.url}"


def apply(node, queues):
    return node.sandbox.attempt(*command(node, queues))


def queue(*recipients):
    return {"recipients": recipients, "removeHandled": "1d", "lease": "1h"}


@contextlib.contextmanager
def repeating(action, *arguments):
    """Repeats the action in one thread for each argument."""
    is_done = threading.Event()

    def repeat(argument):
        while not is_done.wait(0.005):
            action(argument)

    with ThreadPoolExecutor(len(arguments)) as pool:
        results = pool.map(repeat, arguments)
        try:
            yield
        finally:
            is_done.set()
        list(results)


class Traffic:
    def __init__(self, node):
        self.node = node
        self.sent = []
        self.ran = []

    def send(self, recipient):
        message = {"sender": "shop", "recipient": recipient, "content": "job"}
        # Groups have positions of their own.
        batch = [message, message | {"group": f"g{len(self.sent) % 3}"}]
        self.sent += [each["id"] for each in self.node.call("POST", "/messages", batch).json()]

    def work(self, name):
        response = self.node.request("POST", f"/consumers/{name}/lease?wait=200ms", json={"max": 50})
        if response.status_code != 404 and (deliveries := response.json()["deliveries"]):
            self.ran += [each["message"]["id"] for each in deliveries]
            self.node.call("POST", f"/consumers/{name}/ack", {"leases": [each["lease"] for each in deliveries]})

    def assert_each_job_runs_once(self):
        wait_until("every job", lambda: set(self.sent) <= set(self.ran))
        assert collections.Counter(self.ran) == collections.Counter(self.sent)


def test_a_move_under_traffic_is_either_refused_or_exact(node, report):
    setups = [{"a": queue("a", "x"), "b": queue("b")}, {"a": queue("a"), "b": queue("b", "x")}]
    assert apply(node, setups[0])[0] == 0
    traffic = Traffic(node)
    moves = 0
    attempts = int(os.environ.get("MOVE_ATTEMPTS", "20"))
    with repeating(traffic.work, "a", "b"):
        with repeating(traffic.send, "a", "b", "x"):
            for _ in range(attempts):
                status, errors = apply(node, setups[(moves + 1) % 2])
                assert status == 0 or (status == 1 and "nothing was changed" in errors), errors
                moves += status == 0
        traffic.assert_each_job_runs_once()
    report(f"{moves} of {attempts} moves were accepted, beside {len(traffic.sent)} jobs")


def test_a_renamed_queue_hands_its_backlog_to_workers_that_already_wait(node):
    assert apply(node, {"old": queue("x")})[0] == 0
    traffic = Traffic(node)
    traffic.send("x")
    # These give the workers time between the creation of the new queue and the removal of the old one.
    others = {f"other{number}": queue(f"y{number}") for number in range(30)}
    with repeating(traffic.work, "new"):
        with repeating(traffic.send, "x"):
            assert apply(node, {"new": queue("x")} | others) == (0, "")
        traffic.assert_each_job_runs_once()


@pytest.mark.parametrize("protection", [{"keep": True}, {"removeHandled": "0s"}])
def test_retention_spares_the_jobs_of_an_interrupted_exchange(sandbox, protection):
    def setup(first, last, attempts):
        # These give the test time between the changes of the two queues.
        others = {f"m{number}": queue(f"m{number}") | {"attempts": attempts} for number in range(100)}
        return {"a": {"recipient": first} | protection} | others | {"z": {"recipient": last} | protection}

    def has_removed(id):
        node.send("." * 60000)
        return not node.request("GET", f"/messages/{id}").ok

    [node] = sandbox.cluster(1, tuning=["--segment-size=64KiB"])
    assert apply(node, setup("x", "y", 3))[0] == 0
    traffic = Traffic(node)
    traffic.send("x")
    traffic.send("y")
    exchanged = setup("y", "x", 4)
    process = sandbox.start(*command(node, exchanged))
    wait_until("the first change", lambda: node.get("/consumers/a").json()["recipient"] == "y")
    kill(process)
    marker = node.call("POST", "/messages", {"sender": "shop", "recipient": "bob", "content": ""}).json()["id"]
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("retention", lambda: has_removed(marker))
    status, errors = apply(node, exchanged)
    assert status == 0, errors
    with repeating(traffic.work, "a", "z"):
        traffic.assert_each_job_runs_once()
    assert {each["name"] for each in node.pages("/consumers", "consumers")} == exchanged.keys()
    if "removeHandled" in protection:
        wait_until("the cleanup", lambda: has_removed(traffic.sent[0]))


def test_a_command_says_that_an_older_cluster_cannot_count(sandbox):
    [node] = sandbox.cluster(1, program=os.environ["RELEASED_TANDEM"])
    node.call("PUT", "/consumers/jobs", {"recipient": "bob"})
    status, errors = sandbox.attempt(TANDEM, "queue", "remove", "jobs", f"--url={node.url}")
    assert status == 0 and "can't count" in errors
    assert node.get("/consumers").json()["consumers"] == []
