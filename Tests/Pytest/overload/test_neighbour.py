"""One user exhausts each of her limits at once, while another works normally."""

import collections
import concurrent.futures
import contextlib
import json
import multiprocessing
import os
import socket
import ssl
import statistics
import time
import uuid

import pytest
import requests
from harness import TANDEM, TIMEOUT, find_primary, wait_until
from secured import Secret

SECONDS = int(os.environ.get("NEIGHBOUR_SECONDS", "300"))
LARGE = "x" * 1_000_000


class User:
    def __init__(self, secret, node, name):
        self.node = node
        self.name = name
        self.ca = secret.ca
        self.authorization = f"Bearer {secret.user_token(name)}"
        self.session = requests.Session()

    def call(self, method, path, body=None):
        headers = {"Authorization": self.authorization, "Idempotency-Key": str(uuid.uuid4())}
        if path != "/messages":
            del headers["Idempotency-Key"]
        url = self.node.url + path
        return self.session.request(method, url, json=body, headers=headers, verify=self.ca, timeout=TIMEOUT)

    def send(self, content, **fields):
        return self.call(
            "POST", "/messages", {"sender": self.name, "recipient": self.name, "content": content} | fields
        )

    def consume(self, action, **body):
        return self.call("POST", f"/consumers/{self.name}/{action}", body)


def work(bob, seconds):
    """Bob's milliseconds by operation. Each call must succeed."""
    times = collections.defaultdict(list)

    def timed(operation, response):
        assert response.ok, f"{operation}: {response.text}"
        times[operation].append(response.elapsed.total_seconds() * 1000)
        return response

    end = time.monotonic() + seconds
    while time.monotonic() < end:
        timed("send", bob.send("x" * 20_000))
        timed("schedule", bob.send("later", deliver="24h"))
        leases = [item["lease"] for item in timed("lease", bob.consume("lease")).json()["deliveries"]]
        timed("ack", bob.consume("ack", leases=leases))
        timed("page", bob.call("GET", "/messages?recipient=bob&order=desc&limit=10"))
        # Stay within the default rate.
        time.sleep(0.2)
    return {
        operation: statistics.quantiles(values, n=100, method="inclusive")[98] for operation, values in times.items()
    }


def kill_letters(eve):
    eve.consume("seek", after=0)
    response = eve.consume("lease", max=4)
    leases = [item["lease"] for item in response.json().get("deliveries", [])]
    return eve.consume("nack", leases=leases, dead=True) if leases else response


def stall(node, context, head, stack):
    """Sends the start of a request, and then neither sends nor reads."""
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    connection.settimeout(TIMEOUT)
    connection.connect(node.endpoint)
    stack.enter_context(context.wrap_socket(connection, server_hostname="localhost")).sendall(head.encode())


def misbehave(secret, node, end):
    """Runs the actions of eve until `end`, each on its own thread."""
    # A real client has its own machine. Hers must not take processor time from the nodes, or from bob's client.
    os.setpriority(os.PRIO_PROCESS, 0, 19)
    context = ssl.create_default_context(cafile=secret.ca)
    key = dict(line.split("=") for line in secret.token("new", "app", "--sqs", "--scope", "send").splitlines())
    credential = f"{key['AWS_ACCESS_KEY_ID']}/20260101/us-east-1/sqs/aws4_request"
    upload = (
        "POST / HTTP/1.1\r\nHost: localhost\r\nX-Amz-Target: AmazonSQS.SendMessage\r\nContent-Length: 1000000\r\n"
        f"Authorization: AWS4-HMAC-SHA256 Credential={credential}, SignedHeaders=host;x-amz-date;x-amz-target, "
        f"Signature={'0' * 64}\r\n\r\n"
    )

    def repeat(action):
        eve = User(secret, node, "eve")
        while time.monotonic() < end:
            status = action(eve).status_code
            assert status < 300 or status in (409, 429, 503), status
            time.sleep(0.05)

    def hold(head):
        while time.monotonic() < end:
            with contextlib.ExitStack() as stack:
                for _ in range(80):
                    stall(node, context, head, stack)
                time.sleep(5)

    authorization = User(secret, node, "eve").authorization
    page = f"GET /messages?recipient=eve HTTP/1.1\r\nHost: localhost\r\nAuthorization: {authorization}\r\n\r\n"
    actions = [
        lambda: hold(page),
        lambda: hold(upload),
        lambda: repeat(lambda eve: eve.send(LARGE, deliver="24h")),
        lambda: repeat(lambda eve: eve.send("x" * 32_000)),
        lambda: repeat(lambda eve: eve.send("a new key")),
        lambda: repeat(kill_letters),
    ]
    with concurrent.futures.ThreadPoolExecutor(len(actions)) as pool:
        for running in [pool.submit(action) for action in actions]:
            running.result()


@pytest.mark.timeout(2 * SECONDS + 300)
def test_bad_neighbour_fails_no_call_of_another_user(sandbox, report):
    secret = Secret(sandbox)
    nodes = secret.cluster("--log-level=warning")
    node = find_primary(nodes)
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    node.call("PUT", "/consumers/eve", {"recipient": "eve", "deadTo": "dead"})
    for _ in range(9):
        node.call("POST", "/messages", {"sender": "ops", "recipient": "eve", "content": LARGE})
    bob = User(secret, node, "bob")
    usual = work(bob, SECONDS / 5)

    # In the same process, her threads would delay bob's at the interpreter's lock.
    arguments = (secret, node, time.monotonic() + SECONDS)
    eve = multiprocessing.get_context("fork").Process(target=misbehave, args=arguments)
    eve.start()
    sandbox.callback(eve.kill)
    disturbed = work(bob, SECONDS)
    eve.join(2 * TIMEOUT)
    assert eve.exitcode == 0
    report("p99 in ms: " + ", ".join(f"{name} {usual[name]:.1f} -> {disturbed[name]:.1f}" for name in usual))

    [refusal] = [item["detail"] for item in node.status()["notices"] if item["name"] == "subject-refused"]
    assert "eve of shop" in refusal
    options = ["--url", node.url, "--secret", secret.path]
    [row] = json.loads(sandbox.run(TANDEM, "usage", "--by=rejections", "--json", *options))
    assert (row["usage"]["issuer"], row["usage"]["subject"]) == ("shop", "eve")
    assert sandbox.run(TANDEM, "usage", *options).splitlines()[1].split()[:2] == ["shop", "eve"]
    sandbox.run(TANDEM, "token", "revoke", "eve", "--issuer=shop", *options)
    sandbox.run(TANDEM, "scheduled", "cancel", "--from=eve", *options)
    assert {item["message"]["sender"] for item in node.pages("/scheduled", "scheduled")} == {"bob"}
    wait_until("the release of her memory", lambda: not node.get("/usage?by=memoryBytes").json()["subjects"])
