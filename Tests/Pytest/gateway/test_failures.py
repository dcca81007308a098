"""Gateways while they and their NATS servers fail."""

import collections
import itertools
import json
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from harness import TIMEOUT, kill, wait_for_http, wait_until
from jetstream import Nats

RECIPIENTS = [f"user-{number}" for number in range(8)]


def post(gateway, content, recipient="bob", key=None):
    headers = {"Content-Type": "text/plain", "Idempotency-Key": key}
    return gateway.request("POST", f"/messages?sender=alice&recipient={recipient}", data=content, headers=headers)


class Traffic:
    """Two writers and one subscriber for each recipient. All of them retry on the next gateway."""

    def __init__(self, gateways):
        self.gateways = gateways
        self.stopping, self.stopped = threading.Event(), threading.Event()
        self.responses: collections.Counter[int | str] = collections.Counter()
        self.sent: dict[tuple[str, int], list] = {writer: [] for writer in itertools.product(RECIPIENTS, (0, 1))}
        self.received: dict[str, list] = {recipient: [] for recipient in RECIPIENTS}
        self.pool = ThreadPoolExecutor(3 * len(RECIPIENTS))
        self.writers = [self.pool.submit(self.write, *writer) for writer in self.sent]
        self.readers = [self.pool.submit(self.follow, recipient) for recipient in RECIPIENTS]

    def write(self, recipient, first):
        sent, turn = self.sent[recipient, first], first
        while not self.stopped.is_set():
            content = f"{recipient}-{first}-{len(sent)}"
            try:
                response = post(self.gateways[turn % 2], content, recipient, key=content)
                self.responses[response.status_code] += 1
                assert response.status_code in (201, 503, 504), response.text
                if response.ok:
                    sent.append((response.json()["id"], content))
                    if self.stopping.is_set():
                        return
                    continue
            except (requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
                self.responses["no response"] += 1
            turn += 1

    def follow(self, recipient):
        received = self.received[recipient]
        for gateway in itertools.cycle(self.gateways):
            path = f"/messages?recipient={recipient}&follow=true&after={received[-1][0] if received else 0}"
            try:
                with gateway.request("GET", path, stream=True, headers={}) as response:
                    assert response.status_code in (200, 503), response.text
                    for line in filter(None, response.iter_lines(chunk_size=None) if response.ok else []):
                        message = json.loads(line)
                        received.append((message["id"], message["content"]))
            except (requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
                pass
            if self.stopped.wait(0.05):
                return

    def advance(self):
        goals = [(sent, len(sent) + 20) for sent in self.sent.values()]

        def is_done():
            for task in self.writers + self.readers:
                assert not task.done(), task.result()
            return all(len(sent) >= goal for sent, goal in goals)

        wait_until("more writes", is_done)

    def verify(self):
        self.stopping.set()
        for writer in self.writers:
            writer.result(TIMEOUT)
        for recipient, received in self.received.items():
            first, second = self.sent[recipient, 0], self.sent[recipient, 1]
            assert [first, second] == [sorted(first), sorted(second)]
            expected = sorted(first + second)
            for gateway in self.gateways:
                assert [(message["id"], message["content"]) for message in gateway.messages(recipient)] == expected
            wait_until("the subscriber", lambda received=received, last=expected[-1]: last in received)
            assert received == expected


@pytest.mark.parametrize("fault", [signal.SIGKILL, signal.SIGSTOP], ids=["killed", "frozen"])
def test_nothing_is_lost_duplicated_or_reordered(sandbox, report, fault):
    servers = Nats(sandbox)
    gateways = [servers.ready_gateway(), servers.ready_gateway()]
    traffic = Traffic(gateways)
    sandbox.callback(traffic.stopped.set)
    for victim, survivor in itertools.permutations(gateways):
        traffic.advance()
        [(leader, _)] = collections.Counter(each["leader"] for each in survivor.status()["partitions"]).most_common(1)
        servers.processes[leader].send_signal(fault)
        kill(victim.process)
        traffic.advance()
        if fault == signal.SIGKILL:
            kill(servers.processes[leader])
            servers.launch(leader)
        else:
            servers.processes[leader].send_signal(signal.SIGCONT)
        victim.restart()
        for gateway in gateways:
            gateway.wait_for_leaders()
    traffic.advance()
    traffic.verify()
    report(f"{fault.name}: responses {dict(traffic.responses)}")


def assert_problem(response, status, outcome):
    assert (response.status_code, response.json().get("outcome")) == (status, outcome), response.text


def test_an_unreachable_nats_gives_503_and_an_unknown_outcome_504(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway()
    assert post(gateway, "before").ok
    wait_for_http(f"{gateway.url}/health")
    for process in servers.processes.values():
        process.send_signal(signal.SIGSTOP)
    assert_problem(post(gateway, "unknown", key="unknown"), 504, "unknown")
    for process in servers.processes.values():
        kill(process)
    late = servers.gateway()
    wait_until("the disconnection", lambda: not gateway.status()["connected"])
    assert_problem(post(gateway, "refused"), 503, "not-accepted")
    for each in (gateway, late):
        for path in ("/messages?recipient=bob", "/messages/256", "/messages?recipient=bob&follow=true", "/readyz"):
            assert each.request("GET", path).status_code == 503, path
        health = each.request("GET", "/health")
        assert (health.status_code, health.json()) == (503, {"health": "unavailable"})
        assert "NATS is unreachable" in each.status()["problems"][0]
    for name in servers.addresses:
        servers.launch(name)
    for each in (gateway, late):
        each.wait_for_leaders()
    assert post(gateway, "unknown", key="unknown").ok
    assert late.contents("bob") == ["before", "unknown"]


def test_a_gateway_that_starts_before_nats_names_what_is_missing_and_becomes_ready(sandbox):
    servers = Nats(sandbox, launch=False)
    gateway = servers.gateway()
    wait_for_http(f"{gateway.url}/livez")
    for name, remedy in zip(servers.addresses, ["Check the servers", "has a quorum", "at least three"], strict=True):
        wait_until(f"the remedy {remedy!r}", lambda remedy=remedy: remedy in gateway.status()["problems"][0])
        assert_problem(post(gateway, "refused"), 503, "not-accepted")
        servers.launch(name)
    gateway.wait_for_leaders()
    assert post(gateway, "stored").ok and gateway.contents("bob") == ["stored"]


def test_a_gateway_on_an_isolated_server_is_not_ready(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(servers.flags()[0], "--partitions=4")
    for name in ("nats-1", "nats-2"):
        kill(servers.processes[name])
    wait_until("unreadiness", lambda: gateway.request("GET", "/readyz").status_code == 503)
    assert "No stream has a leader" in gateway.status()["problems"][0]


def test_a_stopped_gateway_ends_its_streams(sandbox):
    gateway = Nats(sandbox).ready_gateway()
    with gateway.request("GET", "/messages?recipient=bob&follow=true", stream=True, headers={}) as response:
        gateway.process.terminate()
        assert response.ok and not response.text.strip()
    assert gateway.process.wait(TIMEOUT) == 0
