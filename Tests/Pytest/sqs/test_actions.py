"""Every supported action and its errors, on the primary, through a backup, and through a backup with SigV4."""

import concurrent.futures
import datetime
import hashlib
import json
import struct
import time
import uuid

import pytest
from aws import fails
from harness import wait_until
from queues import Queue, bodies, entries, failures, redrive_to


def attribute_md5(attributes):
    def field(value):
        return struct.pack(">I", len(value)) + value

    digest = hashlib.md5()
    for name, item in sorted(attributes.items()):
        value = (
            b"\2" + field(item["BinaryValue"]) if "BinaryValue" in item else b"\1" + field(item["StringValue"].encode())
        )
        digest.update(field(name.encode()) + field(item["DataType"].encode()) + value)
    return digest.hexdigest()


def test_queues_can_be_created_and_listed(endpoint, sqs, queue):
    assert queue.url == f"{endpoint[0].url}/123456789012/{queue.name}"
    assert sqs.get_queue_url(QueueName=queue.name)["QueueUrl"] == queue.url
    assert sqs.create_queue(QueueName=queue.name, Attributes={"DelaySeconds": "0"})["QueueUrl"] == queue.url
    with pytest.raises(sqs.exceptions.QueueNameExists, match="QueueAlreadyExists"):
        sqs.create_queue(QueueName=queue.name, Attributes={"DelaySeconds": "1"})
    for name in ["a b", "x" * 81, "é"]:
        with fails("InvalidParameterValue", "QueueName"):
            sqs.create_queue(QueueName=name)
    second = sqs.create_queue(QueueName=queue.name + "-2")["QueueUrl"]
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix=queue.name, PaginationConfig={"PageSize": 1})
    assert [page["QueueUrls"] for page in pages] == [[queue.url], [second]]
    assert "QueueUrls" not in sqs.list_queues(QueueNamePrefix="none")
    with fails("InvalidParameterValue", "NextToken"):
        sqs.list_queues(NextToken="nonsense", MaxResults=1)


def test_any_account_finds_a_queue(sqs, queue):
    assert sqs.get_queue_url(QueueName=queue.name, QueueOwnerAWSAccountId="0" * 12)["QueueUrl"] == queue.url
    sqs.send_message(QueueUrl=queue.url.replace("123456789012", "0" * 12), MessageBody="x")
    assert bodies(queue.receive()) == ["x"]


def test_queues_can_be_purged_and_deleted(sqs, queue):
    for clear in [queue.purge_queue, lambda: queue.delete_queue() and sqs.create_queue(QueueName=queue.name)]:
        for delay in [0, 0, 900]:
            queue.send_message(MessageBody="x", DelaySeconds=delay)
        handle = queue.receive(MaxNumberOfMessages=1)[0]["ReceiptHandle"]
        assert queue.counts() == [1, 1, 1]
        clear()
        assert queue.counts() == [0, 0, 0]
    queue.delete_queue()
    for call in [
        lambda: queue.send_message(MessageBody="x"),
        lambda: queue.delete_message(ReceiptHandle=handle),
        lambda: queue.delete_message(ReceiptHandle="nonsense"),
        lambda: queue.tag_queue(Tags={"a": "b"}),
        lambda: queue.set_queue_attributes(Attributes={}),
        lambda: sqs.get_queue_url(QueueName=queue.name),
        *[queue.receive, queue.attributes, queue.purge_queue, queue.delete_queue, queue.list_queue_tags],
    ]:
        with pytest.raises(sqs.exceptions.QueueDoesNotExist, match="AWS.SimpleQueueService.NonExistentQueue"):
            call()


def test_other_consumers_are_not_queues(endpoint, sqs):
    assert endpoint[0].request("PUT", "/consumers/native", json={"recipient": "native", "sender": "bob"}).ok
    for call in [sqs.purge_queue, sqs.delete_queue, sqs.receive_message]:
        with fails("QueueDoesNotExist"):
            call(QueueUrl="native")


def test_queue_attributes_can_be_set_and_read(queue):
    for name, default, lowest, highest in [
        ("DelaySeconds", 0, 0, 900),
        ("MaximumMessageSize", 1048576, 1024, 1048576),
        ("MessageRetentionPeriod", 345600, 60, 1209600),
        ("ReceiveMessageWaitTimeSeconds", 0, 0, 20),
        ("VisibilityTimeout", 30, 0, 43200),
    ]:
        assert queue.attributes()[name] == str(default)
        for value in [highest, lowest]:
            queue.set_queue_attributes(Attributes={name: str(value)})
            assert queue.get_queue_attributes(AttributeNames=[name])["Attributes"] == {name: str(value)}
        for value in [lowest - 1, highest + 1]:
            with fails("InvalidAttributeValue", name):
                queue.set_queue_attributes(Attributes={name: str(value)})
    with fails("InvalidParameterValue", "1024"):
        queue.send_message(MessageBody="x" * 1025)
    with fails("InvalidAttributeName", "QueueArn"):
        queue.set_queue_attributes(Attributes={"QueueArn": "x"})
    with fails("InvalidAttributeName", "Color"):
        queue.get_queue_attributes(AttributeNames=["Color"])


def test_queue_tags_can_be_set_and_read(queue):
    queue.set_queue_attributes(Attributes={"DelaySeconds": "5"})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(lambda key: queue.tag_queue(Tags={key: "é"}), "abcd"))
    queue.untag_queue(TagKeys=["a", "missing"])
    for tags in [{"sqs:DelaySeconds": "1"}, {"x" * 129: ""}, {str(number): "" for number in range(48)}]:
        with fails("InvalidParameterValue"):
            queue.tag_queue(Tags=tags)
    with fails("InvalidParameterValue", "tags and policies are too large.*8192"):
        queue.tag_queue(Tags={str(number): "x" * 256 for number in range(40)})
    assert queue.list_queue_tags()["Tags"] == dict.fromkeys("bcd", "é")


def test_unsupported_features_are_named(sqs, queue):
    for name, call in {
        "KmsMasterKeyId.*--sqs-store-attributes": lambda: Queue(sqs, KmsMasterKeyId="key"),
        "Policy.*--sqs-store-attributes": lambda: queue.set_queue_attributes(Attributes={"Policy": "{}"}),
        "support AddPermission": queue.add_permission,
    }.items():
        with fails("UnsupportedOperation", name):
            call()


def test_a_message_keeps_its_body_and_attributes(queue):
    body = 'Zoë 😀 {"url":"http://x"}\r\n'
    attributes = {
        "a.text": {"DataType": "String", "StringValue": "Number:1"},
        "a.number": {"DataType": "Number.float", "StringValue": "1.5"},
        "Bytes": {"DataType": "Binary", "BinaryValue": bytes(range(256))},
    }
    trace = {"AWSTraceHeader": {"DataType": "String", "StringValue": "Root=1"}}
    sent = queue.send_message(MessageBody=body, MessageAttributes=attributes, MessageSystemAttributes=trace)
    assert sent["MD5OfMessageAttributes"] == attribute_md5(attributes)
    assert sent["MD5OfMessageSystemAttributes"] == attribute_md5(trace)
    for pattern, prefix in [("All", ""), (".*", ""), ("a.*", "a."), ("Bytes", "B")]:
        [message] = queue.receive(MessageAttributeNames=[pattern], VisibilityTimeout=0)
        assert message["MessageAttributes"] == {
            name: item for name, item in attributes.items() if name.startswith(prefix)
        }
        assert message["MD5OfMessageAttributes"] == attribute_md5(message["MessageAttributes"])
    assert (message["Body"], message["MessageId"]) == (body, str(uuid.UUID(sent["MessageId"])))
    assert message["MD5OfBody"] == sent["MD5OfMessageBody"] == hashlib.md5(body.encode()).hexdigest()
    assert message["Attributes"].items() >= {"ApproximateReceiveCount": "4", "AWSTraceHeader": "Root=1"}.items()


def test_invalid_messages_and_parameters_are_rejected(queue):
    for code, body in [
        ("MissingParameter", ""),
        ("InvalidMessageContents", "\0"),
        ("InvalidMessageContents", "\uffff"),
    ]:
        with fails(code):
            queue.send_message(MessageBody=body)
    for name, kind, value in [
        ("aws.x", "String", "x"),
        ("a..b", "String", "x"),
        ("a", "Text", "x"),
        ("a", "String", ""),
        ("a", "Number", "nan"),
    ]:
        with fails("InvalidParameterValue", "ttribute"):
            queue.send_message(MessageBody="x", MessageAttributes={name: {"DataType": kind, "StringValue": value}})
    for name, number in {"MaxNumberOfMessages": 11, "WaitTimeSeconds": 21, "VisibilityTimeout": 43201}.items():
        with fails("InvalidParameterValue", name):
            queue.receive(**{name: number})
    assert queue.counts() == [0, 0, 0]


def test_received_message_is_hidden_for_its_visibility_timeout(sqs, queue):
    queue.send_message(MessageBody="x")
    old = queue.receive()[0]["ReceiptHandle"]
    assert "Messages" not in queue.receive_message()
    queue.change_message_visibility(ReceiptHandle=old, VisibilityTimeout=1)
    new = queue.receive()[0]["ReceiptHandle"]
    with fails("ReceiptHandleIsInvalid"):
        Queue(sqs).delete_message(ReceiptHandle=new)
    for _ in range(2):
        queue.delete_message(ReceiptHandle=new)
        assert queue.counts() == [0, 0, 0]
    with fails("InvalidParameterValue", "deleted"):
        queue.change_message_visibility(ReceiptHandle=new, VisibilityTimeout=5)


def test_an_earlier_receipt_handle_takes_effect(queue):
    queue.send_message(MessageBody="x")
    old = queue.receive(VisibilityTimeout=0)[0]["ReceiptHandle"]
    queue.receive(VisibilityTimeout=600)
    queue.change_message_visibility(ReceiptHandle=old, VisibilityTimeout=1)
    assert bodies(queue.receive()) == ["x"]
    queue.delete_message(ReceiptHandle=old)
    assert queue.counts() == [0, 0, 0]


def test_a_visibility_entry_without_a_timeout_releases_its_message(queue):
    queue.send_message(MessageBody="x")
    handle = {"ReceiptHandle": queue.receive(ReceiveRequestAttemptId="ignored")[0]["ReceiptHandle"]}
    assert "Messages" not in queue.receive_message(ReceiveRequestAttemptId="ignored")
    assert failures(queue.change_message_visibility_batch(Entries=entries(handle))) == {}
    assert queue.counts() == [1, 0, 0]


def test_the_trace_header_becomes_a_system_attribute(sqs, queue):
    def add_header(request, **_):
        request.headers["X-Amzn-Trace-Id"] = "Root=1-header"

    sqs.meta.events.register("before-sign", add_header)
    queue.send_message(MessageBody="x")
    sqs.meta.events.unregister("before-sign", add_header)
    assert queue.receive()[0]["Attributes"]["AWSTraceHeader"] == "Root=1-header"


def test_attributes_can_fill_a_message(queue):
    attributes = {
        "headers": {"DataType": "String", "StringValue": "é" * 100_000},
        "raw": {"DataType": "Binary", "BinaryValue": bytes(range(256)) * 3300},
        "short": {"DataType": "Number", "StringValue": "1"},
    }
    queue.send_message(MessageBody="Zoë", MessageAttributes=attributes)
    [message] = queue.receive(MessageAttributeNames=["All"])
    assert (message["Body"], message["MessageAttributes"]) == ("Zoë", attributes)
    assert message["MD5OfMessageAttributes"] == attribute_md5(attributes)
    with fails("InvalidParameterValue", "MaximumMessageSize"):
        queue.send_message(MessageBody="x" * 5000, MessageAttributes=attributes)


def test_groups_of_a_standard_queue_take_turns(queue):
    queue.send_message_batch(Entries=entries(*[{"MessageBody": "x", "MessageGroupId": name} for name in "aaaaab"]))
    assert [message["Attributes"]["MessageGroupId"] for message in queue.receive()] == list("abaaaa")
    with fails("InvalidParameterValue", "FIFO"):
        queue.send_message(MessageBody="x", MessageDeduplicationId="1")


def test_batches_succeed_entry_by_entry(queue):
    sent = queue.send_message_batch(Entries=entries(*[{"MessageBody": body} for body in "a\0bc"]))
    assert failures(sent) == {"1": "InvalidMessageContents"}
    messages = queue.receive()
    assert [message["MessageId"] for message in messages] == [entry["MessageId"] for entry in sent["Successful"]]
    handles = [{"ReceiptHandle": message["ReceiptHandle"]} for message in messages]
    changes = [handle | {"VisibilityTimeout": seconds} for handle, seconds in zip(handles, [0, 60, -1], strict=True)]
    assert failures(queue.change_message_visibility_batch(Entries=entries(*changes))) == {"2": "InvalidParameterValue"}
    assert [message["Body"] for message in queue.receive()] == ["a"]
    deleted = queue.delete_message_batch(Entries=entries(*handles, handles[1], {"ReceiptHandle": "x"}))
    assert failures(deleted) == {"4": "ReceiptHandleIsInvalid"}
    assert queue.counts() == [0, 0, 0]


def test_invalid_batches_are_rejected(queue):
    cases = {
        "EmptyBatchRequest": "",
        "TooManyEntriesInBatchRequest": "abcdefghijk",
        "BatchEntryIdsNotDistinct": "aa",
        "InvalidBatchEntryId": "!",
    }
    for call in [queue.send_message_batch, queue.delete_message_batch, queue.change_message_visibility_batch]:
        for code, ids in cases.items():
            with fails(code):
                call(Entries=[{"Id": name} for name in ids])
    with fails("BatchRequestTooLong"):
        queue.send_message_batch(Entries=entries({"MessageBody": "x" * 2**20}, {"MessageBody": "x"}))


def test_delays_postpone_delivery_and_long_polls_wait(sqs):
    queue = Queue(sqs, DelaySeconds="1", ReceiveMessageWaitTimeSeconds="20")
    start = time.monotonic()
    sent = queue.send_message_batch(
        Entries=entries({"MessageBody": "later"}, {"MessageBody": "now", "DelaySeconds": 0})
    )
    for entry in reversed(sent["Successful"]):
        assert queue.receive_message()["Messages"][0]["MessageId"] == entry["MessageId"]
    assert "Messages" not in queue.receive_message(WaitTimeSeconds=1)
    assert time.monotonic() - start > 1.9


def test_failing_message_moves_to_the_dead_letter_queue(sqs, queue):
    policy = {"deadLetterTargetArn": queue.attributes()["QueueArn"], "maxReceiveCount": 2}
    source = Queue(sqs, RedrivePolicy=json.dumps(policy | {"maxReceiveCount": "2"}), VisibilityTimeout="0")
    assert json.loads(source.attributes()["RedrivePolicy"]) == policy
    assert queue.list_dead_letter_source_queues()["queueUrls"] == [source.url]
    sent = source.send_message(MessageBody="poison")
    assert bodies(source.receive() + source.receive()) == ["poison"] * 2
    assert "Messages" not in source.receive_message(WaitTimeSeconds=1)
    [moved] = queue.receive()
    expected = {"ApproximateReceiveCount": "3", "DeadLetterQueueSourceArn": source.arn()}
    assert moved["MessageId"] == sent["MessageId"] and moved["Attributes"].items() >= expected.items()
    assert source.counts() == [0, 0, 0]
    for invalid in ["{", json.dumps(policy), json.dumps({"deadLetterTargetArn": "arn:aws:sqs:r:1:missing"})]:
        with fails("InvalidParameterValue", "RedrivePolicy"):
            queue.set_queue_attributes(Attributes={"RedrivePolicy": invalid})
    source.set_queue_attributes(Attributes={"RedrivePolicy": ""})
    assert "RedrivePolicy" not in source.attributes()


def test_a_late_delete_keeps_a_job_out_of_the_dead_letter_queue(sqs, queue):
    source = Queue(sqs, RedrivePolicy=redrive_to(queue), VisibilityTimeout="1")
    source.send_message(MessageBody="slow")
    [message] = source.receive()
    wait_until("the timeout", lambda: source.counts() == [1, 0, 0])
    source.delete_message(ReceiptHandle=message["ReceiptHandle"])
    assert "Messages" not in source.receive_message()
    assert source.counts() == queue.counts() == [0, 0, 0]


@pytest.mark.parametrize("kind", [{}, {"FifoQueue": "true", "ContentBasedDeduplication": "true"}])
@pytest.mark.parametrize("count", [None, 10])
def test_clearing_or_raising_the_receive_limit_frees_the_messages_that_reached_it(sqs, kind, count):
    dead = Queue(sqs, **kind)
    source = Queue(sqs, RedrivePolicy=redrive_to(dead), **kind)
    source.send_message_batch(Entries=entries(*[{"MessageBody": body, "MessageGroupId": "g"} for body in "ab"]))
    source.receive(MaxNumberOfMessages=1, VisibilityTimeout=1)
    wait_until("the timeout", lambda: source.counts() == [2, 0, 0])
    source.set_queue_attributes(Attributes={"RedrivePolicy": redrive_to(dead, count) if count else ""})
    assert bodies(source.receive()) == ["a", "b"]
    assert dead.counts() == [0, 0, 0]


def test_a_redrive_policy_keeps_its_region_and_account(sqs, queue):
    policy = {"deadLetterTargetArn": f"arn:aws:sqs:eu-west-1:000000000000:{queue.name}", "maxReceiveCount": 3}
    assert json.loads(Queue(sqs, RedrivePolicy=json.dumps(policy)).attributes()["RedrivePolicy"]) == policy


def test_dead_letters_outlive_the_retention_of_their_source(sqs, endpoint, queue):
    policy = json.dumps({"deadLetterTargetArn": queue.attributes()["QueueArn"], "maxReceiveCount": 1})
    source = Queue(sqs, RedrivePolicy=policy, VisibilityTimeout="0", MessageRetentionPeriod="600")
    source.send_message(MessageBody="poison")
    source.receive()
    assert "Messages" not in source.receive_message(WaitTimeSeconds=1)
    assert bodies(queue.receive()) == ["poison"]
    [original], [copy] = (endpoint[0].messages(each.name) for each in (source, queue))
    parse = datetime.datetime.fromisoformat
    assert parse(copy["expires"]) - parse(original["timestamp"]) == datetime.timedelta(days=14)


def test_the_native_api_shares_the_queue(endpoint, queue):
    node = endpoint[0]
    queue.send_message(MessageBody="sqs")
    [stored] = node.messages(queue.name)
    parse = datetime.datetime.fromisoformat
    assert parse(stored["expires"]) - parse(stored["timestamp"]) == datetime.timedelta(days=14)
    node.request("POST", f"/messages?sender=curl&recipient={queue.name}&attribute=k=v", data="native")
    message = queue.receive(MessageAttributeNames=["All"])[1]
    assert (message["Body"], message["MessageAttributes"]["k"]["StringValue"]) == ("native", "v")
    assert node.get(f"/consumers/{queue.name}").json()["leased"] == 2
