"""Access keys have the scopes, limits and lifetime of tokens."""

import datetime

import boto3
import pytest
from aws import access_key, client, fails
from harness import find_primary, wait_until
from secured import Secret


@pytest.fixture
def secret(sandbox):
    return Secret(sandbox)


@pytest.fixture
def backup(secret):
    nodes = secret.cluster()
    for name in ["alice", "bob"]:
        client(nodes[0], access_key(secret, "setup", "--scope", "receive")).create_queue(QueueName=name)
    return next(node for node in nodes if node is not find_primary(nodes))


def test_only_a_fresh_and_exact_signature_is_accepted(secret, backup, monkeypatch):
    key = access_key(secret, "app", "--scope", "admin")
    with fails("SignatureDoesNotMatch", status=403):
        client(backup, key | {"AWS_SECRET_ACCESS_KEY": "wrong"}).list_queues()
    with fails("InvalidClientTokenId", status=403):
        client(backup).list_queues()
    for change in [
        lambda request, **_: setattr(request, "body", request.body.replace(b"bob", b"eve")),
        lambda request, **_: request.headers.update({"X-Amz-Target": "AmazonSQS.DeleteQueue"}),
    ]:
        sqs = client(backup, key)
        sqs.meta.events.register("before-send", change)
        with fails("SignatureDoesNotMatch", status=403):
            sqs.list_queue_tags(QueueUrl="bob")
    for headers in [
        {"X-Amz-Target": "AmazonSQS.ListQueues"},
        {"Tandem-Forwarded": "a", "Tandem-Operation": "ListQueues"},
    ]:
        assert backup.request("POST", "/", headers=headers, json={}, auth=None).status_code in (401, 403)
    with monkeypatch.context() as patch, fails("RequestExpired"):
        patch.setattr("botocore.auth.get_current_datetime", lambda: datetime.datetime(2020, 1, 1))
        client(backup, key).list_queues()
    backup.url = backup.url.replace("https", "http")
    with fails("InvalidSecurity", status=403):
        client(backup, key).list_queues()


def test_purge_cancels_only_the_schedules_that_the_caller_may_cancel(secret, backup):
    def schedule(sender, recipient, count):
        batch = [{"sender": sender, "recipient": recipient, "content": "x", "deliver": "1h"}] * count
        assert backup.request("POST", "/messages", json=batch).status_code == 202

    schedule("sqs", "bob", 1000)
    schedule("foreign", "bob", 1)
    schedule("own", "alice", 1)
    schedule("own", "bob", 500)
    bob = client(backup, access_key(secret, "bob", "--scope", "receive:bob", "--scope", "send:own", "--to-any"))
    delayed = "ApproximateNumberOfMessagesDelayed"
    assert bob.get_queue_attributes(QueueUrl="bob", AttributeNames=[delayed])["Attributes"] == {delayed: "1501"}
    bob.purge_queue(QueueUrl="bob")
    remaining = [item["message"] for item in backup.get("/scheduled").json()["scheduled"]]
    assert [(draft["sender"], draft["recipient"]) for draft in remaining] == [("foreign", "bob"), ("own", "alice")]


def test_a_fifo_send_needs_only_the_send_scope(secret, backup):
    worker = client(backup, access_key(secret, "worker", "--scope", "receive"))
    worker.create_queue(QueueName="a.fifo", Attributes={"FifoQueue": "true"})
    message = {"QueueUrl": "a.fifo", "MessageBody": "x", "MessageGroupId": "g", "MessageDeduplicationId": "1"}
    with fails("AccessDenied", status=403):
        worker.send_message(**message)
    client(backup, access_key(secret, "app", "--scope", "send:sqs", "--to", "a.fifo")).send_message(**message)
    assert backup.contents("a.fifo") == ["x"]


def test_work_and_append_permit_only_their_jobs(secret, backup):
    producer = client(backup, access_key(secret, "app", "--scope", "append:sqs", "--to", "bob"))
    worker = client(backup, access_key(secret, "worker", "--scope", "work:bob"))
    producer.send_message(QueueUrl="bob", MessageBody="job")
    assert worker.list_queues()["QueueUrls"] == [worker.get_queue_url(QueueName="bob")["QueueUrl"]]
    for call in [
        lambda: producer.receive_message(QueueUrl="bob"),
        lambda: producer.purge_queue(QueueUrl="bob"),
        lambda: worker.receive_message(QueueUrl="alice"),
        lambda: worker.purge_queue(QueueUrl="bob"),
        lambda: worker.delete_queue(QueueUrl="bob"),
        lambda: worker.set_queue_attributes(QueueUrl="bob", Attributes={"VisibilityTimeout": "1"}),
        lambda: worker.send_message(QueueUrl="bob", MessageBody="x"),
    ]:
        with fails("AccessDenied", status=403):
            call()
    for timeout in 0, 60:
        [job] = worker.receive_message(QueueUrl="bob", WaitTimeSeconds=20)["Messages"]
        worker.change_message_visibility(QueueUrl="bob", ReceiptHandle=job["ReceiptHandle"], VisibilityTimeout=timeout)
    worker.delete_message(QueueUrl="bob", ReceiptHandle=job["ReceiptHandle"])
    assert backup.get("/consumers/bob/open").json()["open"] == []


def test_scopes_limits_and_revocation_are_enforced(secret, backup):
    expiring = client(backup, access_key(secret, "brief", "--scope", "receive", "--valid", "1s"))
    bob = client(backup, access_key(secret, "bob", "--scope", "receive:bob"))
    producer = client(backup, access_key(secret, "app", "--scope", "send:sqs", "--to", "alice"))
    producer.send_message(QueueUrl="alice", MessageBody="private")
    assert bob.list_queues()["QueueUrls"] == [bob.create_queue(QueueName="bob")["QueueUrl"]]
    for call in [
        lambda: bob.receive_message(QueueUrl="alice"),
        lambda: bob.delete_message(QueueUrl="alice", ReceiptHandle="alice:1-1"),
        lambda: bob.purge_queue(QueueUrl="alice"),
        lambda: bob.delete_queue(QueueUrl="bob"),
        lambda: bob.create_queue(QueueName="new"),
        lambda: bob.send_message(QueueUrl="bob", MessageBody="x"),
        lambda: bob.start_message_move_task(SourceArn="arn:aws:sqs:r:1:bob"),
        lambda: bob.list_message_move_tasks(SourceArn="arn:aws:sqs:r:1:alice"),
        lambda: bob.cancel_message_move_task(TaskHandle="alice:1"),
        lambda: producer.receive_message(QueueUrl="alice"),
        lambda: producer.tag_queue(QueueUrl="alice", Tags={"a": "b"}),
    ]:
        with fails("AccessDenied", status=403):
            call()
    with fails("QueueDoesNotExist"):
        producer.send_message(QueueUrl="bob", MessageBody="x")
    limited = client(backup, access_key(secret, "slow", "--scope", "send", "--rate", "1"), attempts=1)
    with fails("RequestThrottled", status=403):
        for _ in range(3):
            limited.send_message_batch(
                QueueUrl="bob", Entries=[{"Id": name, "MessageBody": "x"} for name in "abcdefghi"]
            )
    assert backup.request("POST", "/revocations", json={"issuer": "tandem", "subject": "bob"}).ok
    with fails("InvalidClientTokenId", "revoked", status=403):
        bob.receive_message(QueueUrl="bob")
    with fails("ExpiredToken", status=403):
        wait_until("the expiry", lambda: not expiring.list_queues())


@pytest.mark.parametrize("is_secured", [False, True])
def test_the_query_protocol_and_sns_are_refused_by_name_in_xml(sandbox, secret, is_secured):
    node = secret.cluster()[0] if is_secured else sandbox.cluster(1)[0]
    action = {"Action": "ListQueues", "Version": "2012-11-05"}
    for headers in [{}, {"Authorization": "AWS4-HMAC-SHA256 x"}]:
        for path in ["/", "/000000000000/jobs"]:
            for method, place in [("POST", "data"), ("GET", "params")]:
                response = node.request(method, path, headers=headers, auth=None, **{place: action})
                assert response.status_code == 400 and "Query protocol. Upgrade the AWS SDK" in response.text
    sns = boto3.client("sns", endpoint_url=node.url, verify=node.options.get("verify"))
    with pytest.raises(sns.exceptions.ClientError, match="UnsupportedProtocol.*does not support SNS"):
        sns.list_topics()
