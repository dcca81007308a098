"""The Go and Java programs in deploy/examples."""

import json
import shlex
from subprocess import PIPE

import pytest
from harness import EXAMPLES, find_primary, kill, wait_until

TEXTS = [f'line {number}: "ä" \\' for number in range(200)]


@pytest.fixture(params=["go", "java"])
def program(request, tool):
    if request.param == "go":
        source = EXAMPLES / "go/main.go"
        assert tool(f"gofmt -l {source}; go vet {source}; go build -o example {source}") == ""
        return ["./example"]
    tool(f"javac -Xlint:all -Werror -d . {EXAMPLES}/java/Main.java")
    return [*shlex.split(request.getfixturevalue("java")), "Main"]


def content_of(line):
    value = json.loads(line)
    return (value["deliveries"][0]["message"] if "deliveries" in value else value)["content"]


def test_each_message_passes_once_through_a_killed_primary(sandbox, secret, program):
    nodes = secret.cluster()
    primary = find_primary(nodes)
    survivor = next(node for node in nodes if node is not primary)
    survivor.call("PUT", "/consumers/bob", {"recipient": "bob"})
    urls = ",".join(node.url for node in sorted(nodes, key=lambda node: node is not primary))
    env = {"TANDEM_URL": urls, "TANDEM_TOKEN": secret.admin, "SSL_CERT_FILE": secret.ca}
    options = {"env": env, "stdout": PIPE, "encoding": "utf-8"}
    sender = sandbox.start(*program, "send", "alice", "bob", stdin=PIPE, **options)
    subscriber = sandbox.start(*program, "follow", "bob", **options)
    worker = sandbox.start(*program, "work", "bob", **options)

    def feed(texts):
        sender.stdin.write("".join(f"{text}\n" for text in texts))
        sender.stdin.flush()

    def read(process, count):
        return [content_of(process.stdout.readline()) for _ in range(count)]

    feed(TEXTS[:100])
    first = [read(process, 20) for process in (sender, subscriber, worker)]
    kill(primary.process)
    feed(TEXTS[100:])
    rest = [read(process, 180) for process in (sender, subscriber, worker)]
    sent, followed, handled = (before + after for before, after in zip(first, rest, strict=True))
    assert sent == followed == survivor.contents("bob") == TEXTS
    assert sorted(handled) == sorted(TEXTS)
    wait_until("the last ack", lambda: survivor.get("/consumers/bob").json()["leased"] == 0)
    for process in (subscriber, worker):
        kill(process)
        assert process.stdout.read() == ""


def test_worker_extends_the_lease_of_a_slow_job(sandbox, node, program):
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    # The handler blocks until the test reads the job, which is larger than a pipe.
    text = "x" * 500_000
    node.send(text)
    worker = sandbox.start(*program, "work", "bob", env={"TANDEM_URL": node.url}, stdout=PIPE)

    def lease_ends():
        return [job["until"] for job in node.get("/consumers/bob/open?preview=1").json()["open"]]

    first_end = wait_until("the lease", lease_ends)
    wait_until("an extension", lambda: lease_ends() > first_end)
    assert [job["attempt"] for job in node.get("/consumers/bob/open?preview=1").json()["open"]] == [1]
    assert content_of(worker.stdout.readline()) == text
    wait_until("the ack", lambda: not lease_ends())
