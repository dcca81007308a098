"""AWS clients that can reach only the test's own nodes. Importing this module replaces the AWS environment."""

import contextlib
import os

import boto3
import botocore.config
import botocore.exceptions
import pytest
from harness import find_primary, kill, wait_until

for variable in [name for name in os.environ if name.startswith(("AWS_", "CELERY_"))]:
    del os.environ[variable]
os.environ |= {
    "AWS_ACCESS_KEY_ID": "unused",
    "AWS_SECRET_ACCESS_KEY": "unused",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "BOTO_CONFIG": os.devnull,
}


def client(node, key=None, attempts=5):
    """A client that leaves all validation to the server."""
    config = botocore.config.Config(parameter_validation=False, retries={"total_max_attempts": attempts})
    credentials = {name.lower(): value for name, value in (key or {}).items()}
    return boto3.client("sqs", endpoint_url=node.url, verify=node.options.get("verify"), config=config, **credentials)


def access_key(secret, subject, *options):
    return dict(line.split("=") for line in secret.token("new", subject, "--sqs", *options).splitlines())


@contextlib.contextmanager
def fails(code, mentions="", status=400):
    with pytest.raises(botocore.exceptions.ClientError, match=mentions or None) as raised:
        yield
    response = raised.value.response
    assert (response["Error"]["QueryErrorCode"], response["ResponseMetadata"]["HTTPStatusCode"]) == (code, status)


def fail_over(nodes, endpoint):
    """Kills and restarts the primary. The endpoint stays up, as a load balancer would."""
    if find_primary(nodes) is endpoint:
        wait_until("a transfer", lambda: endpoint.request("POST", "/leader", json={}).ok)
    primary = find_primary([node for node in nodes if node is not endpoint])
    kill(primary.process)
    find_primary([node for node in nodes if node is not primary])
    primary.restart()
