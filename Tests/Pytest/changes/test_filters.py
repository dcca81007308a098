"""A change of a queue's filter skips no job, resets no setting and shows no job, unless the request asks for that."""

import json
import os
import pty
import subprocess

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox
from secured import Secret
from test_changes import AFTER, BEFORE, JSON, apply, queue, send, work
from test_removed import create, lease
from test_safe_defaults import refusal_of

JOBS = "/consumers/jobs"


def skipped(node: Node) -> int:
    return int(node.get(JOBS).json()["totals"]["skipped"])


@pytest.mark.parametrize(
    ("field", "value"), [("match", {"kind": "typo"}), ("sender", "nobody"), ("recipient", "other")]
)
def test_a_filter_that_skips_jobs_needs_the_override(node: Node, field: str, value: object) -> None:
    create(node, "jobs", recipient="jobs")
    send(node, "jobs", 10)
    for query in "", "?skip=false":
        response = node.request("PATCH", JOBS + query, json={field: value})
        assert (response.status_code, response.json().get("field")) == (422, field)
        assert "skip 10 unhandled jobs" in response.text and "?skip=true" in response.text
    assert node.request("PATCH", f"{JOBS}?skip=no", json={field: value}).status_code == 400
    assert node.get(JOBS).json()["unread"] == 10
    changes = {"changes": [{"method": "PATCH", "path": f"{JOBS}?skip=true", "body": {field: value}}]}
    assert node.call("POST", "/preview", changes).json()["undelivered"] == 10
    node.call("PATCH", f"{JOBS}?skip=true", {field: value})
    assert skipped(node) == 10


def test_a_script_needs_the_override(node: Node) -> None:
    create(node, "jobs", recipient="jobs")
    send(node, "jobs", 10)
    for options in [], ["--yes"]:
        assert "--skip" in refusal_of(node, "queue", "set", "jobs", "--match=kind=typo", *options)
    queue(node, "set", "jobs", "--match=kind=typo", "--skip")
    assert skipped(node) == 10


@pytest.mark.parametrize(("answer", "status", "count"), [(b"n\n", 1, 0), (b"y\n", 0, 2)])
def test_a_confirmation_is_the_override(sandbox: Sandbox, node: Node, answer: bytes, status: int, count: int) -> None:
    create(node, "jobs", recipient="jobs")
    send(node, "jobs")
    controller, terminal = pty.openpty()
    for descriptor in controller, terminal:
        sandbox.callback(os.close, descriptor)
    os.write(controller, answer)
    command = ["setsid", "--ctty", "--wait", TANDEM, "queue", "set", "jobs", "--match=kind=typo", "--url", node.url]
    process = sandbox.start(*command, stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL)
    assert (process.wait(TIMEOUT), skipped(node)) == (status, count)


def test_harmless_changes_and_mailboxes_need_no_override(node: Node) -> None:
    create(node, "jobs", recipient="jobs")
    node.call("PUT", "/consumers/bob", {"recipients": ["bob", "jobs"]})
    stored = send(node, "jobs", attributes={"kind": "paid"})
    node.call("PATCH", JOBS, {"recipients": ["jobs", "more"]})
    node.call("PATCH", JOBS, {"match": {"kind": "paid"}})
    node.call("PATCH", "/consumers/bob", {"recipient": "bob"})
    assert work(node, "jobs") == stored


def test_the_undo_of_a_cutover_needs_no_override(node: Node) -> None:
    apply(node, BEFORE)
    stored = send(node, "sms")
    apply(node, AFTER)
    node.call("PATCH", "/consumers/fast", BEFORE["fast"])
    node.call("PATCH", "/consumers/slow", {"recipient": "slow"})
    assert (work(node, "fast"), work(node, "slow")) == (stored, [])


def test_a_token_for_the_remaining_recipient_sees_no_job_of_the_other_one(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    (node,) = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    create(node, "fast", recipients=["fast", "sms"], lease="1h")
    other, own = send(node, "sms", 1) + send(node, "fast", 1)
    leases = [each["lease"] for each in lease(node, "fast")]
    node.call("POST", "/consumers/fast/nack", {"leases": leases, "dead": True, "reason": "private"})
    file = sandbox.write("tandem.json", json.dumps({"version": 2, "queues": {"fast": {}, "sms": {}}}))
    sandbox.run(TANDEM, "apply", "-f", file, "--secret", secret.path, f"--url={node.url}")

    def seen(scope: str) -> tuple[list[int], list[int]]:
        token = secret.token("new", "app", f"--scope={scope}", "--valid=1h")
        listed = node.request("GET", "/consumers/fast/open", auth=("", token)).json()["open"]
        lookups = {id: node.request("GET", f"/consumers/fast/messages/{id}", auth=("", token)) for id in (other, own)}
        return [each["message"]["id"] for each in listed], [id for id, response in lookups.items() if response.ok]

    assert seen("read:fast") == seen("receive:fast") == ([own], [own])
    assert seen("receive") == seen("work:fast") == ([other, own], [other, own])


@pytest.mark.parametrize("named", [{"recipient": "more"}, {"recipients": ["jobs", "more"]}, {"recipientPrefix": "j"}])
def test_a_patch_with_two_null_recipient_fields_is_refused(node: Node, named: JSON) -> None:
    create(node, "jobs", recipient="jobs", ordered=True)
    before = node.get(JOBS).json()
    body = dict.fromkeys(["recipient", "recipients", "recipientPrefix", "ordered", "sender"]) | named
    changes = {"changes": [{"method": "PATCH", "path": JOBS, "body": body}]}
    for response in node.request("PATCH", JOBS, json=body), node.request("POST", "/changes", json=changes):
        assert response.status_code == 422 and "null" in response.text
    assert node.get(JOBS).json() == before


def test_apply_replaces_one_recipient_field_with_another(node: Node) -> None:
    unset = dict.fromkeys(["recipient", "recipients", "recipientPrefix"])
    for named in {"recipient": "jobs"}, {"recipients": ["jobs", "more"]}, {"recipientPrefix": "j"}, {"recipient": "j"}:
        apply(node, {"jobs": unset | named})
        assert {name: value for name, value in node.get(JOBS).json().items() if name in unset} == named
