"""Fixtures that reach a cluster on the primary, through a backup, and through a backup with SigV4."""

import pytest
from aws import access_key, client
from harness import Sandbox, find_primary
from queues import Queue
from secured import Secret


@pytest.fixture(scope="module", params=["primary", "backup", "signed"])
def endpoint(request, tmp_path_factory):
    with Sandbox(tmp_path_factory.mktemp("sqs")) as sandbox:
        secret = Secret(sandbox) if request.param == "signed" else None
        nodes = secret.cluster() if secret else sandbox.cluster(3, "--not-primary=redirect")
        primary = find_primary(nodes)
        node = primary if request.param == "primary" else next(node for node in nodes if node is not primary)
        yield node, client(node, secret and access_key(secret, "app", "--scope", "send", "receive"))


@pytest.fixture
def sqs(endpoint):
    return endpoint[1]


@pytest.fixture
def queue(sqs):
    return Queue(sqs)
