"""Unmodified SDKs and worker frameworks, configured as in docs/use/sqs.md, while the primary fails."""

import time

import pytest
from aws import access_key, client, fail_over
from botocore.exceptions import ConnectionClosedError
from harness import TANDEM, TIMEOUT, Node, kill, recipe, wait_for_http, wait_until
from secured import Secret

COUNT = 1000
OUTAGE_SECONDS = 25
TASK = """
import pathlib

{decorator}
def work(number):
    marker = pathlib.Path(f"failed-{{number}}")
    if number % 10 == 0 and not marker.exists():
        marker.touch()
        raise ValueError("the first attempt fails")
    with open("done", "a") as file:
        file.write(f"{{number}}\\n")
"""
FRAMEWORKS = {
    "Celery": (
        "@app.task(autoretry_for=[ValueError], default_retry_delay=1)",
        "delay",
        "celery -A tasks worker --concurrency 2 --prefetch-multiplier 50",
    ),
    "Dramatiq": ("@dramatiq.actor(min_backoff=1000, max_backoff=2000)", "send", "dramatiq tasks --processes 1"),
}


def test_the_boto3_example_runs_successfully(sandbox, node):
    script = recipe("boto3", {"127.0.0.1:12345": node.address}, 1, name="sqs")
    assert sandbox.run("python", "-c", script) == "resize photo 17"


def test_a_restore_keeps_the_message_ids_and_the_deduplication(sandbox, node):
    sqs = client(node)
    sqs.create_queue(QueueName="jobs")
    sqs.create_queue(QueueName="jobs.fifo", Attributes={"FifoQueue": "true"})
    sends = [{"QueueUrl": "jobs"}, {"QueueUrl": "jobs.fifo", "MessageGroupId": "g", "MessageDeduplicationId": "1"}]
    ids = [sqs.send_message(MessageBody="x", **send)["MessageId"] for send in sends]
    sandbox.run(TANDEM, "backup", "--url", node.url, "jobs.backup")
    sandbox.run(TANDEM, "restore", "jobs.backup", "--data", "restored")
    restored = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--data", "restored")
    wait_for_http(f"{restored.url}/readyz")
    sqs = client(restored)
    assert sqs.send_message(MessageBody="x", **sends[1])["MessageId"] == ids[1]
    for send, expected in zip(sends, ids, strict=True):
        messages = sqs.receive_message(QueueUrl=send["QueueUrl"], MaxNumberOfMessages=10, WaitTimeSeconds=20)
        assert [message["MessageId"] for message in messages["Messages"]] == [expected]


@pytest.mark.parametrize("delay", [0, 900])
def test_a_retry_after_a_failover_stores_no_duplicate(sandbox, delay):
    nodes = sandbox.cluster(3)
    sqs = client(nodes[2])
    url = sqs.create_queue(QueueName="jobs")["QueueUrl"]
    lost: list[str] = []

    def lose_the_first_response(request, **_):
        if not lost:
            lost.append(nodes[2].request("POST", "/", headers=request.headers, data=request.body).json()["MessageId"])
            fail_over(nodes, nodes[2])
            raise ConnectionClosedError(endpoint_url=request.url)

    sqs.meta.events.register("before-send", lose_the_first_response)
    assert [sqs.send_message(QueueUrl=url, MessageBody="x", DelaySeconds=delay)["MessageId"]] == lost
    assert len(nodes[2].contents("jobs") + nodes[2].get("/scheduled").json()["scheduled"]) == 1


@pytest.mark.slow
@pytest.mark.parametrize("framework", FRAMEWORKS)
def test_no_task_is_lost_while_the_primary_is_killed_twice(sandbox, report, framework):
    decorator, method, command = FRAMEWORKS[framework]
    nodes = sandbox.cluster(3)
    endpoint = nodes[2]
    setup = recipe(framework, {"300": "10", "127.0.0.1:12345": endpoint.address}, name="sqs")
    sandbox.write("tasks.py", setup + TASK.format(decorator=decorator))
    done = sandbox.write("done", "")
    environment = {"AWS_ENDPOINT_URL": endpoint.url}
    sandbox.start(*command.split(), env=environment)
    script = f"import tasks\nfor number in range({COUNT}): tasks.work.{method}(number)"
    producer = sandbox.start("python", "-c", script, env=environment)
    for goal in range(100, COUNT + 1, 100):
        wait_until(f"{goal} tasks", lambda goal=goal: len(set(done.read_text().split())) >= goal)
        if goal in (100, 400):
            fail_over(nodes, endpoint)
    assert producer.wait(TIMEOUT) == 0
    runs = done.read_text().split()
    assert set(map(int, runs)) == set(range(COUNT))
    retried = len(list(sandbox.directory.glob("failed-*")))
    report(f"{framework}: {COUNT} tasks done, {retried} after a retry, {len(runs) - COUNT} repeated")


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_celery_over_tls_survives_a_restart_of_its_node_and_a_lost_quorum(sandbox, report):
    secret = Secret(sandbox)
    nodes = secret.cluster()
    endpoint = nodes[2]
    setup = recipe("Celery", {"300": "10", "127.0.0.1:12345": endpoint.address}, name="sqs")
    setup += recipe("Celery over TLS", {}, name="sqs")
    decorator, _, command = FRAMEWORKS["Celery"]
    sandbox.write("tasks.py", setup + "import time\n" + TASK.format(decorator=decorator) + "    time.sleep(0.02)\n")
    done = sandbox.write("done", "")
    key = access_key(secret, "celery", "--scope", "send:sqs", "--scope", "receive", "--to-any")
    environment = key | {"AWS_CA_BUNDLE": secret.ca, "AWS_ENDPOINT_URL": endpoint.url}
    script = f"import tasks\nfor number in range({COUNT}): tasks.work.delay(number)"
    assert sandbox.start("python", "-c", script, env=environment).wait(3 * TIMEOUT) == 0
    worker = sandbox.start(*command.split(), env=environment)

    def reach(goal):
        wait_until(f"{goal} tasks", lambda: len(set(done.read_text().split())) >= goal or worker.poll() is not None)
        assert worker.poll() is None

    for goal, victims in [(100, [endpoint]), (400, nodes[:2])]:
        reach(goal)
        for node in victims:
            kill(node.process)
        # The outage must outlast a long poll and the retries of the SDK.
        time.sleep(OUTAGE_SECONDS)
        assert len(set(done.read_text().split())) < COUNT
        for node in victims:
            node.launch()
    for goal in range(500, COUNT + 1, 100):
        reach(goal)
    runs = done.read_text().split()
    assert set(map(int, runs)) == set(range(COUNT))
    report(f"Celery over TLS: {COUNT} tasks done, {len(runs) - COUNT} repeated")
