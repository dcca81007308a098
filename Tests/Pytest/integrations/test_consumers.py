"""The guide's first example, waiting workers, scheduled delivery and webhooks."""

import base64
import datetime
import http.client
import http.server
import json
import queue
import signal
import threading
import time

import pytest
from harness import TIMEOUT, find_primary, kill, recipe, wait_until
from standardwebhooks import Webhook, WebhookVerificationError

SECRETS = ["whsec_" + base64.b64encode(bytes([number]) * 32).decode() for number in range(3)]


class Receiver(http.server.ThreadingHTTPServer):
    """Records requests, and responds with the statuses in `script`, then with 204. None means no response."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.origin = f"http://127.0.0.1:{self.server_port}"
        self.script: list[int | None] = []
        self.received: queue.Queue = queue.Queue()

    def subscribe(self, node, **settings):
        push = {"url": f"{self.origin}/hook", "secrets": SECRETS[:2]}
        response = node.request("PUT", "/consumers/hook", json={"push": push, "backoff": ["10ms"]} | settings)
        assert response.ok and "whsec_" not in response.text, response.text

    def next(self):
        path, body, headers, arrival = self.received.get(timeout=TIMEOUT)
        assert path == "/hook"
        with pytest.raises(WebhookVerificationError):
            Webhook(SECRETS[2]).verify(body, headers)
        Webhook(SECRETS[1]).verify(body, headers)
        return Webhook(SECRETS[0]).verify(body, headers) | {"webhook-id": headers["webhook-id"], "arrival": arrival}


class Handler(http.server.BaseHTTPRequestHandler):
    server: Receiver

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        status = self.server.script.pop(0) if self.server.script else 204
        self.server.received.put((self.path, body, dict(self.headers), time.monotonic()))
        if status is None:
            self.rfile.read()
            return
        self.send_response(status)
        self.send_header(*(("Retry-After", "1") if status == 429 else ("Location", "/elsewhere")))
        self.end_headers()


@pytest.fixture
def receiver():
    with Receiver() as server:
        threading.Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


def is_idle(node, name):
    state = node.get(f"/consumers/{name}").json()
    return not any(state[count] for count in ("unread", "leased", "waiting", "dead"))


def test_four_commands_create_and_use_a_queue(sandbox, node):
    commands = recipe("Work on jobs over HTTP", {"127.0.0.1:12345": node.address}, name="consumers").splitlines()
    [delivery] = json.loads([sandbox.run("sh", "-c", command) for command in commands[:3]][2])["deliveries"]
    assert delivery["message"]["content"] == "resize photo 17"
    sandbox.run("sh", "-c", commands[3].replace("LEASE", delivery["lease"]))
    assert is_idle(node, "jobs")


@pytest.mark.slow
@pytest.mark.parametrize("stop", [signal.SIGTERM, signal.SIGKILL])
def test_300_workers_wait_on_a_backup_through_a_failover(sandbox, stop):
    """That is more than a backup has connections for ordinary requests."""
    nodes = sandbox.cluster(3, "--hold=15s", "--request-timeout=20s")
    primary = find_primary(nodes)
    backup = [node for node in nodes if node is not primary][-1]
    assert backup.request("PUT", "/consumers/bob", json={"recipient": "bob"}).ok
    workers = [http.client.HTTPConnection(backup.address, timeout=TIMEOUT) for _ in range(310)]
    for worker in workers:
        sandbox.callback(worker.close)
        worker.request("POST", "/consumers/bob/lease?wait=45s", "{}")
    parked = 'tandem_http_parked_requests{loop="streams"}'
    wait_until("the forwarded leases", lambda: primary.metric(parked) == 310)
    assert backup.request("POST", "/messages?sender=a&recipient=other", data="x").ok
    for worker in workers[300:]:
        worker.close()
    wait_until("the cancellations", lambda: primary.metric(parked) == 300)
    primary.process.send_signal(stop)
    primary.process.wait(TIMEOUT)
    find_primary([node for node in nodes if node is not primary]).send(*range(300))
    deliveries = [json.load(worker.getresponse())["deliveries"][0] for worker in workers[:300]]
    assert sorted((each["message"]["content"], each["attempt"]) for each in deliveries) == [(n, 1) for n in range(300)]


def test_signed_pushes_are_retried_until_the_receiver_accepts(sandbox, receiver):
    [node] = sandbox.cluster(1, "--push-to", receiver.origin)
    receiver.script = [500, 307, None, 429]
    receiver.subscribe(node, lease="5s", attempts=4)
    node.send({"name": "Zoë"})
    attempts = [receiver.next() for _ in range(5)]
    assert [attempt["content"] for attempt in attempts] == [{"name": "Zoë"}] * 5
    assert len({attempt["webhook-id"] for attempt in attempts}) == 1
    assert attempts[4]["arrival"] - attempts[3]["arrival"] > 0.9
    node.send(*range(100))
    assert sorted(receiver.next()["content"] for _ in range(100)) == list(range(100))
    wait_until("the acks", lambda: is_idle(node, "hook"))
    assert node.metric('tandem_push_attempts_total{result="failure"}') == 4
    assert receiver.received.empty()


def test_a_410_pauses_and_a_put_resumes_with_the_same_secrets(sandbox, receiver):
    [node] = sandbox.cluster(1, "--push-to", receiver.origin)
    other = {"url": f"http://127.0.0.1:{sandbox.port()}/", "secrets": SECRETS[:1]}
    assert "--push-to" in node.request("PUT", "/consumers/other", json={"push": other}).json()["detail"]
    receiver.script = [410]
    receiver.subscribe(node)
    node.send("hello")
    first = receiver.next()
    wait_until("the release", lambda: node.get("/consumers/hook/open").json()["open"][0]["reason"] == "HTTP 410")
    assert node.get("/consumers/hook").json()["paused"]
    receiver.subscribe(node, push={"url": f"{receiver.origin}/hook"}, paused=False)
    assert receiver.next()["webhook-id"] == first["webhook-id"]


def test_the_next_primary_repeats_an_unfinished_push(sandbox, receiver):
    nodes = sandbox.cluster(3, "--push-to", receiver.origin)
    receiver.script = [None]
    receiver.subscribe(nodes[1], lease="10m", attempts=1)
    nodes[1].send("hello")
    first = receiver.next()
    kill(find_primary(nodes).process)
    assert receiver.next()["webhook-id"] == first["webhook-id"]


@pytest.mark.parametrize("failover", [False, True])
def test_scheduled_messages_arrive_once_and_never_early(sandbox, report, failover):
    nodes = sandbox.cluster(3)
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    drafts = [{"sender": "a", "recipient": "b", "content": "x", "deliver": f"{2000 + 37 * n}ms"} for n in range(50)]
    response = backup.request("POST", "/messages", json=drafts)
    due = {entry["scheduled"]: datetime.datetime.fromisoformat(entry["due"]).timestamp() for entry in response.json()}
    if failover:
        kill(primary.process)
    delays: list[float] = []
    path = "/messages?recipient=b&wait=20s"
    while len(delays) < len(due):
        response = backup.request("GET", path)
        if failover and response.status_code == 503:
            continue
        delays += [time.time() - due[message["scheduled"]] for message in response.json()["messages"]]
        path = response.json()["next"]
    assert backup.get("/scheduled").json()["scheduled"] == []
    assert [message["scheduled"] for message in backup.messages("b")] == list(due)
    assert min(delays) > -0.002
    report(f"{failover=}: late by {sorted(delays)[25] * 1000:.0f} ms (median), {max(delays) * 1000:.0f} ms (max)")
