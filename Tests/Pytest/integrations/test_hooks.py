"""Incoming webhooks, signed by the libraries of Slack, Stripe and Standard Webhooks, and with GitHub's example."""

import base64
import concurrent.futures
import contextlib
import datetime
import hmac
import itertools
import json
import os
import time
from collections.abc import Callable

import pytest
import requests
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, recipe, wait_for_http, wait_until
from secured import Secret
from slack_sdk.signature import SignatureVerifier
from standardwebhooks import Webhook
from stripe import WebhookSignature

SECRET = "whsec_" + base64.b64encode(bytes(range(32))).decode()
EVENT = '{\n  "data": {"object": {"id": "ch_1", "name": "Zoë"}},\n  "id": "evt_1",\n  "type": "charge.succeeded"\n}\n'
# From GitHub's "Validating webhook deliveries".
GITHUB_SECRET = "It's a Secret to Everybody"
GITHUB_BODY = "Hello, World!"
GITHUB_HEADERS = {"X-Hub-Signature-256": "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}
GITHUB_HOOK = {"recipient": "events", "provider": "github", "secrets": [GITHUB_SECRET]}


def sign_as_stripe(seconds: int) -> dict[str, str]:
    return {"Stripe-Signature": WebhookSignature.generate_signature_header(EVENT, SECRET, seconds)}


def sign_as_standard(seconds: int) -> dict[str, str]:
    signature = Webhook(SECRET).sign("msg_1", datetime.datetime.fromtimestamp(seconds, datetime.UTC), EVENT)
    return {"webhook-id": "msg_1", "webhook-timestamp": str(seconds), "webhook-signature": signature}


def deliver(node: Node, body: str, headers: dict[str, str], name: str = "in") -> requests.Response:
    return node.request("POST", f"/hooks/{name}", data=body.encode(), headers=headers, auth=None)


@pytest.mark.parametrize(
    ("provider", "sign", "attributes"),
    [("stripe", sign_as_stripe, {"type": "charge.succeeded"}), ("standard", sign_as_standard, {"id": "msg_1"})],
)
def test_library_signature_is_accepted_by_every_node_unless_changed_or_old(
    sandbox: Sandbox,
    capfd: pytest.CaptureFixture[str],
    provider: str,
    sign: Callable[[int], dict[str, str]],
    attributes: dict[str, str],
) -> None:
    nodes = Secret(sandbox).cluster("--log-level=debug")
    created = nodes[0].call("PUT", "/hooks/in", {"recipient": "events", "provider": provider, "secrets": [SECRET]})
    now = int(time.time())
    responses = []
    for node in nodes:
        changed, old = deliver(node, EVENT.replace("ch_1", "ch_2"), sign(now)), deliver(node, EVENT, sign(now - 400))
        assert (changed.status_code, old.status_code) == (401, 401)
        assert "in the past" in old.json()["detail"]
        responses += [changed, old]
    assert nodes[0].contents("events") == []

    receipts = [deliver(node, EVENT, sign(now + retry)) for retry, node in enumerate(nodes)]
    assert [receipt.json()["duplicate"] for receipt in receipts] == [False, True, True]
    assert [(message["content"], message["attributes"]) for message in nodes[0].messages("events")] == [
        (EVENT, attributes)
    ]
    for node in nodes:
        hook = node.get("/hooks/in").json()
        assert (hook["accepted"], hook["duplicates"], hook["rejected"]) == (1, 2, 6)
        responses += [node.get(path) for path in ["/hooks", "/metrics", "/status"]]
    assert SECRET[6:] not in "".join([*(response.text for response in [created, *responses]), *capfd.readouterr()])


def test_slack_and_gitlab_are_accepted_by_every_node_and_stored_once(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    for provider in ["slack", "gitlab"]:
        nodes[0].call("PUT", f"/hooks/{provider}", {"recipient": provider, "provider": provider, "secrets": [SECRET]})

    def slack(node: Node, body: str, age: int) -> tuple[int, str]:
        seconds = str(int(time.time()) - age)
        signature = SignatureVerifier(SECRET).generate_signature(timestamp=seconds, body=body)
        headers = {"X-Slack-Signature": str(signature), "X-Slack-Request-Timestamp": seconds}
        response = deliver(node, body, headers, "slack")
        return response.status_code, response.text

    event = '{"type":"event_callback","event_id":"Ev1","event":{"type":"message","text":"Zoë"}}'
    for retry, node in enumerate(nodes):
        assert slack(node, '{"type":"url_verification","challenge":"3eZbrw"}', 0) == (200, "3eZbrw")
        assert slack(node, event, 400)[0] == 401
        assert slack(node, event, retry) == (200, "")
        headers = {"X-Gitlab-Event": "Push Hook", "Idempotency-Key": "f5e5f430"}
        assert deliver(node, EVENT, headers | {"X-Gitlab-Token": "other"}, "gitlab").status_code == 401
        assert deliver(node, EVENT, headers | {"X-Gitlab-Token": SECRET}, "gitlab").json()["duplicate"] == (retry > 0)
    assert (nodes[0].contents("slack"), nodes[0].contents("gitlab")) == ([event], [EVENT])


def test_guide_runs_a_script_for_githubs_example(sandbox: Sandbox, node: Node) -> None:
    sandbox.write("deploy.sh", "#!/bin/sh\ncat >>deployed\n").chmod(0o755)
    (sandbox.directory / "tandem").symlink_to(TANDEM)
    commands = recipe("From GitHub to a script", {}, name="webhooks")
    assert len(commands.splitlines()) == 3
    environment = {"TANDEM_URL": node.url, "secret": GITHUB_SECRET}
    sandbox.start("sh", "-ec", commands, env=environment | {"PATH": f"{sandbox.directory}:{os.environ['PATH']}"})
    wait_for_http(f"{node.url}/consumers/deploys")
    for event in ["ping", "push"]:
        assert deliver(node, GITHUB_BODY, GITHUB_HEADERS | {"X-GitHub-Event": event}, "github").status_code == 200
    assert deliver(node, "Hello, World?", GITHUB_HEADERS | {"X-GitHub-Event": "push"}, "github").status_code == 401

    def is_handled() -> bool:
        consumer = node.get("/consumers/deploys").json()
        return bool(consumer["backlog"] == consumer["leased"] == 0)

    wait_until("the script", is_handled)
    assert (sandbox.directory / "deployed").read_text() == GITHUB_BODY
    row = sandbox.run(TANDEM, "hook", "list", "--url", node.url).splitlines()[1]
    assert row.split()[:6] == ["github", "github", "deploys", "2", "0", "1"]
    assert json.loads(sandbox.run(TANDEM, "hook", "show", "github", "--url", node.url))["accepted"] == 2
    sandbox.run(TANDEM, "hook", "remove", "github", "--url", node.url)
    assert deliver(node, GITHUB_BODY, GITHUB_HEADERS, "github").status_code == 404


def test_redelivery_through_a_failover_is_stored_once(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    primary = find_primary(nodes)
    primary.call("PUT", "/hooks/in", GITHUB_HOOK)
    ids: dict[str, int] = {}

    def deliver_until_accepted(number: int) -> requests.Response:
        body = str(number)
        signature = hmac.new(GITHUB_SECRET.encode(), body.encode(), "sha256").hexdigest()
        headers = {"X-Hub-Signature-256": f"sha256={signature}", "X-GitHub-Delivery": body}
        deadline = time.monotonic() + TIMEOUT
        for attempt in itertools.count(number):
            with contextlib.suppress(requests.ConnectionError, requests.exceptions.ChunkedEncodingError):
                response = deliver(nodes[attempt % 3], body, headers)
                if response.ok:
                    assert ids.setdefault(body, response.json()["id"]) == response.json()["id"]
                    return response
                assert response.status_code in (503, 504), response.text
            assert time.monotonic() < deadline
        raise AssertionError

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        first = pool.map(deliver_until_accepted, range(400))
        wait_until("deliveries", lambda: len(ids) >= 20)
        kill(primary.process)
        assert len(ids) < 400, "the primary was killed too late"
        list(first)
        assert all(response.json()["duplicate"] for response in pool.map(deliver_until_accepted, range(400)))
    survivor = next(node for node in nodes if node is not primary)
    assert sorted((message["content"], message["id"]) for message in survivor.messages("events")) == sorted(ids.items())


def test_hook_and_its_duplicate_detection_survive_a_restart_and_a_restore(sandbox: Sandbox, node: Node) -> None:
    node.call("PUT", "/hooks/in", GITHUB_HOOK)
    headers = GITHUB_HEADERS | {"X-GitHub-Delivery": "1"}
    assert not deliver(node, GITHUB_BODY, headers).json()["duplicate"]
    node.restart()
    sandbox.run(TANDEM, "backup", "--url", node.url, "hooks.backup")
    assert ", 1 hook" in sandbox.run(TANDEM, "restore", "hooks.backup", "--data", "restored")
    restored = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--data", "restored")
    wait_for_http(f"{restored.url}/readyz")
    assert [deliver(each, GITHUB_BODY, headers).json()["duplicate"] for each in [node, restored]] == [True, True]
