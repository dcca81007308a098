"""The scopes that the manual and the errors advise are enough for a worker."""

import shlex

from aws import access_key, client, fails
from harness import TIMEOUT, Node, Sandbox, recipe, wait_until
from secured import Secret

TASK = """
import pathlib

@app.task(bind=True)
def work(self):
    if not self.request.retries:
        raise self.retry(countdown=0)
    pathlib.Path("done").touch()
"""


def start(sandbox: Sandbox, secret: Secret) -> Node:
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    return node


def test_a_denied_receive_asks_for_the_work_scope(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    node = start(sandbox, secret)
    client(node, access_key(secret, "setup", "--scope", "receive")).create_queue(QueueName="jobs")
    with fails("AccessDenied", "lacks the scope work:jobs", status=403):
        client(node, access_key(secret, "worker", "--scope", "read:jobs")).receive_message(QueueUrl="jobs")
    worker = client(node, access_key(secret, "worker", "--scope", "work:jobs"))
    assert "Messages" not in worker.receive_message(QueueUrl="jobs")


def test_celery_retries_a_task_with_the_documented_key(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    node = start(sandbox, secret)
    setup = recipe("Celery", {"127.0.0.1:12345": node.address}, name="sqs") + recipe("Celery over TLS", {}, name="sqs")
    sandbox.write("tasks.py", setup + TASK)
    environment = {"AWS_CA_BUNDLE": secret.ca, "AWS_ENDPOINT_URL": node.url}
    producer = environment | access_key(secret, "app", "--scope", "send", "receive")
    assert sandbox.start("python", "-c", "import tasks; tasks.work.delay()", env=producer).wait(TIMEOUT) == 0

    command = recipe("Celery over TLS", {"tandem token new ": "", "--sqs": "", "--secret tandem.secret": ""}, 1, "sqs")
    key = access_key(secret, *shlex.split(command))
    sandbox.start("celery", "-A", "tasks", "worker", "--concurrency", "1", env=environment | key)
    wait_until("the second attempt", (sandbox.directory / "done").exists)
