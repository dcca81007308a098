"""Unusual text is stored as it is, or refused with its cause."""

import hmac
import time
from subprocess import PIPE

import pytest
import requests
from harness import TANDEM, TIMEOUT, Node, Sandbox
from marks import CAUSE, MARKS, MESSAGE, SHORT_MARKS, check_contents_and_errors, check_refusals, encoded
from secured import Secret

LOCAL_TIME = "2027-02-04T09:00:00"


def test_runs_of_accents_are_refused_except_in_contents_and_errors(node: Node) -> None:
    check_refusals(node)
    check_contents_and_errors(node)


def test_runs_of_accents_in_sqs(node: Node) -> None:
    def call(action: str, **body: object) -> requests.Response:
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": f"AmazonSQS.{action}"}
        return node.request("POST", "/", headers=headers, data=encoded(body))

    url = call("CreateQueue", QueueName="marks").json()["QueueUrl"]
    for response in [
        call("CreateQueue", QueueName=MARKS),
        call("TagQueue", QueueUrl=url, Tags={MARKS: "x"}),
        call("SendMessage", QueueUrl=url, MessageBody="x", MessageAttributes={"a": {"DataType": MARKS}}),
    ]:
        assert response.status_code == 400 and CAUSE in response.text, response.text
    # A colon makes the text before it look like the type of a stored attribute.
    attributes = {"a": {"DataType": "String", "StringValue": f"{MARKS}:x"}}
    assert call("SendMessage", QueueUrl=url, MessageBody=SHORT_MARKS, MessageAttributes=attributes).ok
    [message] = call("ReceiveMessage", QueueUrl=url, MessageAttributeNames=["All"]).json()["Messages"]
    assert (message["Body"], message["MessageAttributes"]) == (SHORT_MARKS, attributes)


def test_runs_of_accents_in_the_command(sandbox: Sandbox, node: Node) -> None:
    lines = [{MARKS: 1}, [{MARKS: 1}], MESSAGE | {"content": MARKS}]
    send = (TANDEM, "send", f"--url={node.url}", "--json", "--keep-going")
    process = sandbox.start(*send, stdin=PIPE, stderr=PIPE)
    errors = process.communicate("\n".join(encoded(line).decode() for line in lines), timeout=TIMEOUT)[1]
    assert errors.count(CAUSE) == 2 and node.contents("marks") == [MARKS], errors
    status, errors = sandbox.attempt(TANDEM, "send", f"--url={node.url}", "--from=a", "--to=b", SHORT_MARKS)
    assert status == 2 and "standard input" in errors, errors

    apply = (TANDEM, "apply", f"--url={node.url}", "--file")
    for text in (f"version: {MARKS}", f"queues:\n  ? {MARKS}\n  : {{}}", encoded({MARKS: 1}).decode()):
        status, errors = sandbox.attempt(*apply, str(sandbox.write("setup.yaml", text)))
        assert status != 0 and CAUSE in errors, errors
    message = MESSAGE | {"content": {SHORT_MARKS: SHORT_MARKS}}
    node.call("PUT", "/recurring/marks", {"every": "1h", "message": message})
    exported = sandbox.run(TANDEM, "export", f"--url={node.url}")
    sandbox.run(*apply, str(sandbox.write("setup.yaml", exported.replace("1h", "2h"))))
    changed = node.get("/recurring/marks").json()
    assert (changed["every"], changed["message"]["content"]) == ("2h", message["content"])


def test_code_fence_in_a_setup_file_is_named(sandbox: Sandbox, node: Node) -> None:
    setup = "version: 2\nqueues:\n  mail: {}\n"
    for text, line in [(f"```yaml\n{setup}```", 1), (f"Here it is\n\n```\n{setup}```", 3), (f"{setup}```\n", 4)]:
        path = sandbox.write("setup.yaml", text)
        status, errors = sandbox.attempt(TANDEM, "apply", f"--url={node.url}", f"--file={path}")
        assert status != 0 and f"setup.yaml:{line}:" in errors and "code fence" in errors, errors


@pytest.mark.parametrize("is_secured", [False, True])
def test_message_in_the_body_of_a_get_is_refused(sandbox: Sandbox, is_secured: bool) -> None:
    node = (Secret(sandbox).cluster() if is_secured else sandbox.cluster(1))[0]
    bodies = [(b"", 200), (b"{}", 200), (b"{ }\r\n", 200), (b"null", 200), (b"up", 400), (encoded(MESSAGE), 400)]
    for body, status in [*bodies, (b" " * 100_000 + b"down", 400)]:
        # An iterator is sent in chunks.
        for data in (body, iter([body])):
            response = node.request("GET", "/messages?sender=monitor&recipient=ops", data=data)
            assert (response.status_code, "use POST" in response.text) == (status, status == 400), body[:40]


@pytest.mark.parametrize("half", [r"\ud83d", r"\ud83d\u2026", r"\ude00", r"\ud83d\ud83d\ude00"])
def test_webhook_with_half_an_emoji_keeps_its_type_and_id(node: Node, half: str) -> None:
    secret = "a signing secret of some length"
    node.call("PUT", "/hooks/chat", {"recipient": "events", "provider": "slack", "secrets": [secret]})
    body = f'{{"event":{{"text":"hi {half}","type":"message"}},"type":"event_callback","event_id":"Ev1"}}'
    now = int(time.time())
    for seconds in (now - 1, now):
        signature = hmac.new(secret.encode(), f"v0:{seconds}:{body}".encode(), "sha256").hexdigest()
        headers = {"X-Slack-Request-Timestamp": str(seconds), "X-Slack-Signature": f"v0={signature}"}
        assert node.request("POST", "/hooks/chat", data=body, headers=headers).ok
    [event] = node.messages("events")
    assert (event["content"], event["attributes"]) == (body, {"type": "event_callback", "event": "message"})


def test_time_of_day_needs_a_zone(sandbox: Sandbox, node: Node) -> None:
    for name in ("deliver", "expires"):
        for response in [
            node.request("POST", "/messages", json=MESSAGE | {name: LOCAL_TIME}),
            node.request("POST", "/messages", data=MESSAGE | {name: LOCAL_TIME[:-3]}),
            node.request("POST", f"/messages?sender=a&recipient=b&{name}={LOCAL_TIME}", data="x"),
        ]:
            assert response.status_code == 422 and "without a time zone" in response.text, response.text
        status, errors = sandbox.attempt(TANDEM, "send", f"--url={node.url}", "--to=b", f"--{name}={LOCAL_TIME}", "x")
        assert status == 2 and "+01:00" in errors, errors
    for name in ("since", "until"):
        response = node.request("GET", f"/messages?{name}={LOCAL_TIME}")
        assert response.status_code == 400 and "without a time zone" in response.text, response.text
        status, errors = sandbox.attempt(TANDEM, "receive", f"--url={node.url}", f"--{name}={LOCAL_TIME}")
        assert status == 2 and "+01:00" in errors, errors
    for given, stored in [("2099-02-04", "2099-02-04T00"), ("2099-02-04T09:00+01:00", "2099-02-04T08")]:
        assert node.call("POST", "/messages", MESSAGE | {"expires": given}).json()["expires"].startswith(stored)


@pytest.mark.parametrize(
    ("since", "until", "status", "cause"),
    [
        ("1h", "2h", 2, "counts back from now"),
        ("2026-12-18", "2026-12-18", 2, "the next date"),
        ("2026-12-19", "2026-12-18", 2, "the earlier time"),
        ("1h", "2020-01-01", 0, "ends at 2020-01-01"),
    ],
)
def test_empty_period_is_explained(
    sandbox: Sandbox, node: Node, since: str, until: str, status: int, cause: str
) -> None:
    result = sandbox.attempt(TANDEM, "receive", f"--url={node.url}", f"--since={since}", f"--until={until}")
    assert result[0] == status and "The period is empty" in result[1] and cause in result[1], result
    assert node.get(f"/messages?since={since}&until={until}").json()["messages"] == []
    assert sandbox.attempt(TANDEM, "receive", f"--url={node.url}", "--since=2h", "--until=1h") == (0, "")


def test_time_in_place_of_an_id_names_the_right_parameter(sandbox: Sandbox, node: Node) -> None:
    node.send("hello")
    assert "use since" in node.request("GET", "/messages?after=1767225600").json()["detail"]
    for name, alternative in [("after", "since"), ("before", "until")]:
        for value in ("1767225600.5", "2026-01-01", "10m"):
            assert f"use {alternative}" in node.request("GET", f"/messages?{name}={value}").json()["detail"]
    for value in ("1767225600", "2026-01-01"):
        assert "--since" in sandbox.attempt(TANDEM, "receive", f"--url={node.url}", f"--after={value}")[1]


@pytest.mark.parametrize(
    ("body", "cause"),
    [("", "The body is empty"), ('```json\n{"content":"a=b"}\n```', "code fence"), ("```\n[{}]\n```", "code fence")],
)
def test_default_types_get_the_errors_of_json(node: Node, body: str, cause: str) -> None:
    for media_type in ("application/x-www-form-urlencoded", "text/plain"):
        response = node.request("POST", "/messages", data=body, headers={"Content-Type": media_type})
        assert response.status_code == 400 and cause in response.json()["detail"], response.text
    assert node.request("POST", "/messages?sender=a&recipient=b", data=body.encode() or b"x").status_code == 201
