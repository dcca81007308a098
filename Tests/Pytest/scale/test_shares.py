"""One confined application takes as much of the consumer state as it can, and another keeps working."""

import itertools
import time

import jwt
import pytest
import requests
from harness import TIMEOUT, find_primary, kill
from secured import Secret


class Application:
    def __init__(self, secret, name):
        self.prefix = f"{name}-"
        now = int(time.time())
        claims = {"iss": name, "sub": "server", "iat": now, "exp": now + 3600, "scope": ["send", "receive"]}
        claims |= {"tandem_prefix": self.prefix, "rate": 10**9, "tandem_quota": {"schedulesPerDay": 10**9}}
        token = jwt.encode(claims, secret.token("key", name, f"--prefix={self.prefix}"))
        self.session = requests.Session()
        self.session.headers["Authorization"] = f"Bearer {token}"
        self.options = {"verify": str(secret.ca), "timeout": TIMEOUT}
        self.numbers = itertools.count()

    def schedule(self, node):
        recipients = [f"{self.prefix}{next(self.numbers)}" for _ in range(1000)]
        batch = [{"sender": self.prefix, "recipient": name, "content": "x", "deliver": "20h"} for name in recipients]
        return self.session.post(f"{node.url}/messages", json=batch, **self.options)

    def sqs(self, node, action, **fields):
        headers = {"X-Amz-Target": f"AmazonSQS.{action}", "Content-Type": "application/x-amz-json-1.0"}
        return self.session.post(node.url, json=fields, headers=headers, **self.options)

    def create_queue(self, node, number):
        name = f"{self.prefix}{number}.fifo"
        response = self.sqs(node, "CreateQueue", QueueName=name, Attributes={"FifoQueue": "true"})
        assert response.ok, response.text
        return name

    def send_fifo(self, node, queue, numbers=None):
        entries = [
            {"Id": str(number), "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": str(number)}
            for number in numbers or itertools.islice(self.numbers, 10)
        ]
        return self.sqs(node, "SendMessageBatch", QueueUrl=queue, Entries=entries)


def first_rejection(call):
    while (response := call()).ok or response.status_code in (503, 504):
        pass
    return response


def refusals(node):
    return " ".join(item["detail"] for item in node.status()["notices"] if item["name"] == "subject-refused")


@pytest.mark.timeout(1800)
def test_application_gets_a_quarter_of_the_schedules_also_after_a_failover(sandbox, report):
    secret = Secret(sandbox)
    nodes = secret.cluster("--rate-per-issuer=0")
    greedy, other = Application(secret, "shop"), Application(secret, "blog")
    for _ in range(2):
        primary = find_primary(nodes)
        rejection = first_rejection(lambda primary=primary: greedy.schedule(primary))
        assert rejection.status_code == 507 and "their share" in rejection.text
        assert "server of shop is refused. The scheduled messages" in refusals(primary)
        count = primary.status()["consumers"]["scheduled"]
        report(f"rejected at {count} schedules")
        assert 1_800_000 < count < 2_200_000
        assert other.schedule(primary).status_code == 202
        kill(primary.process)
        nodes.remove(primary)


@pytest.mark.timeout(600)
def test_application_gets_a_share_of_deduplication_ids_in_all_its_queues(sandbox, report):
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, "--rate-per-issuer=0")
    node.use_tls(secret.ca, secret.admin)
    greedy, other = Application(secret, "shop"), Application(secret, "blog")
    queues = [greedy.create_queue(node, number) for number in range(20)]
    other_queue = other.create_queue(node, 0)

    # In a state that is nearly full, the share is small enough to reach within the five minutes that an ID lasts.
    labels = {str(number): "x" * 1000 for number in range(8)}
    with requests.Session() as operator:
        for number in range(6200):
            url = f"{node.url}/consumers/filler-{number}"
            assert operator.put(url, json={"recipient": "filler", "labels": labels}, **node.options).ok

    assert greedy.send_fifo(node, queues[0], [-1]).ok
    turns = itertools.cycle(queues)
    rejection = first_rejection(lambda: greedy.send_fifo(node, next(turns)))
    assert "OverLimit" in rejection.text and "their share" in rejection.text
    assert "server of shop is refused. The deduplication IDs" in refusals(node)
    report(f"rejected at {next(greedy.numbers)} IDs")
    assert greedy.send_fifo(node, queues[0], [-1]).json()["Successful"], "a retry still succeeds"
    assert len(other.send_fifo(node, other_queue).json()["Successful"]) == 10
