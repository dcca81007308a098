"""A program that only sends to a queue can share the worker's call that creates it."""

import pytest
from harness import TANDEM, Sandbox
from secured import Secret

PYTHON = """
import sys
from tandem_client import Tandem
assert not Tandem().queue(sys.argv[1]).create(recipient="mail")
"""
JAVASCRIPT = """
import assert from "node:assert";
import { Tandem } from "tandem-client";
assert.equal(await new Tandem().queue(process.argv[1]).create({ recipient: "mail" }), false);
"""
CREATORS = {
    "command": [TANDEM, "queue", "create", "--to=mail"],
    "python": ["python", "-c", PYTHON],
    "javascript": ["node", "--input-type=module", "-e", JAVASCRIPT],
}


@pytest.mark.parametrize("creator", CREATORS)
def test_a_sender_is_asked_for_the_cleanup_only_of_a_missing_queue(sandbox: Sandbox, creator: str) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    node.call("PUT", "/consumers/mailer", {"recipient": "mail", "removeHandled": "1h"})
    sandbox.example("worker.mjs")
    token = secret.token("new", "web", "--scope", "append:mailer", "append:missing", "--to=mail")
    environment = {"TANDEM_URL": node.url, "TANDEM_CA": secret.ca, "TANDEM_TOKEN": token}
    environment["NODE_EXTRA_CA_CERTS"] = secret.ca
    status, errors = sandbox.attempt(*CREATORS[creator], "mailer", env=environment)
    assert status == 0, errors
    status, errors = sandbox.attempt(*CREATORS[creator], "missing", env=environment)
    assert status == 1 and "would delete each message to mail a day after it was sent" in errors
