"""OpenTofu and the AWS provider, configured as in docs/use/sqs.md."""

import json
import os
import subprocess

import pytest
from aws import client
from harness import recipe

QUEUES = ("orders.fifo", "orders-dead.fifo")


# The provider waits about half a minute for each queue, until its attributes are stable.
@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_second_plan_shows_no_change(sandbox):
    [node] = sandbox.cluster(1, "--sqs-store-attributes")
    sandbox.write("main.tf", recipe("Terraform and OpenTofu", {"127.0.0.1:12345": node.address}, name="sqs"))

    def tofu(*arguments):
        process = sandbox.start("tofu", *arguments, "-no-color", "-input=false", stdout=subprocess.PIPE)
        output = process.communicate(timeout=240)[0]
        assert process.returncode == 0, output

    # With a plugin directory, OpenTofu contacts no registry.
    tofu("init", f"-plugin-dir={os.environ['TERRAFORM_PLUGINS']}")
    tofu("apply", "-auto-approve")
    tofu("plan", "-detailed-exitcode")
    sqs = client(node)
    orders, dead = (sqs.get_queue_attributes(QueueUrl=name, AttributeNames=["All"])["Attributes"] for name in QUEUES)
    assert json.loads(orders["RedrivePolicy"])["deadLetterTargetArn"] == dead["QueueArn"]
    assert json.loads(orders["Policy"])["Statement"][0]["Action"] == "sqs:SendMessage"
    assert (orders["KmsMasterKeyId"], dead["SqsManagedSseEnabled"]) == ("alias/aws/sqs", "true")
