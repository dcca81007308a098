"""Servers that all tests share. Each test uses names of its own."""

import os
import subprocess

import pytest
from harness import Sandbox
from jetstream import Nats
from secured import Secret
from tandem_client import Tandem
from worker_command import HEADER
from workers import PYTHON

# No test trusts the system's CAs, and loading them is a quarter of the cost of starting a worker.
os.environ["SSL_CERT_FILE"] = os.devnull
os.environ.pop("NODE_EXTRA_CA_CERTS", None)


@pytest.fixture(scope="session")
def servers(tmp_path_factory):
    with Sandbox(tmp_path_factory.mktemp("servers")) as sandbox:
        yield sandbox


@pytest.fixture(scope="session")
def plain(servers):
    return servers.cluster(1, "--data=plain")[0]


@pytest.fixture(scope="session")
def secret(servers):
    return Secret(servers)


@pytest.fixture(scope="session")
def secure(servers, secret):
    """The arguments of a client whose token is confined to shop/."""
    [node] = servers.cluster(1, "--data=secure", "--secret", secret.path)
    token = secret.token("new", "shop/app", "--prefix", "shop/", "--scope", "send", "receive")
    return {"url": f"https://{node.address}", "ca": secret.ca, "token": token}


@pytest.fixture(scope="session")
def gateway(servers):
    nats = Nats(servers)
    return nats.ready_gateway(*nats.flags(partitions=1))


@pytest.fixture
def client(plain):
    return Tandem(plain.url)


@pytest.fixture
def queue(client, request):
    # The name needs escaping in paths and in queries.
    queue = client.queue(f"ü/ +&%{request.node.name}")
    assert queue.create(attempts=1)
    return queue


@pytest.fixture
def start(sandbox, plain, queue):
    """Starts the Python worker command for a module with this code."""

    def start(code, options, path="tasks.py"):
        sandbox.write(path, HEADER + code)
        command = [PYTHON, "-m", "tandem_client", "work", "tasks", *options.split()]
        environment = {"TANDEM_URL": plain.url, "QUEUE": queue.name}
        return sandbox.start(*command, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    return start
