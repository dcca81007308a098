"""A queue for one test, and helpers for its requests."""

import functools
import json
import uuid


class Queue:
    """A new queue, with the client's methods bound to its URL."""

    def __init__(self, sqs, prefix="", **attributes):
        self.sqs, self.name = sqs, prefix + uuid.uuid4().hex + (".fifo" if "FifoQueue" in attributes else "")
        self.url = sqs.create_queue(QueueName=self.name, Attributes=attributes)["QueueUrl"]

    def __getattr__(self, action):
        return functools.partial(getattr(self.sqs, action), QueueUrl=self.url)

    def attributes(self):
        return self.get_queue_attributes(AttributeNames=["All"])["Attributes"]

    def arn(self):
        return self.attributes()["QueueArn"]

    def counts(self):
        attributes = self.attributes()
        return [int(attributes[f"ApproximateNumberOfMessages{kind}"]) for kind in ("", "NotVisible", "Delayed")]

    def receive(self, **options):
        defaults = {"MaxNumberOfMessages": 10, "WaitTimeSeconds": 20, "MessageSystemAttributeNames": ["All"]}
        return self.receive_message(**defaults | options)["Messages"]


def entries(*items):
    return [{"Id": str(number)} | item for number, item in enumerate(items)]


def failures(response):
    return {entry["Id"]: entry["Code"] for entry in response["Failed"]}


def bodies(messages):
    return [message["Body"] for message in messages]


def redrive_to(target, count=1):
    return json.dumps({"deadLetterTargetArn": target.arn(), "maxReceiveCount": count})
