"""The scope `work:QUEUE` permits sending the queue's results. That must permit and reveal nothing else."""

from typing import Any

import pytest
from harness import Node, Sandbox, find_primary
from secured import Secret

RESULT = {"sender": "mail", "recipient": "mail.results.1", "content": {"value": "done"}, "expires": "1h"}
TASK = {"task": "refund", "args": [17]}
AS_TEXT = {"content": '{"value":"done"}', "contentType": "application/json"}
NOT_RESULTS = [
    {"sender": "mail", "recipient": "mail.results.1", "content": {"value": "done"}},
    *(RESULT | {"content": content} for content in (TASK, TASK | {"value": 1}, {"value": 1} | TASK, {}, [TASK], 17)),
    *(RESULT | {"content": text} for text in ("done", AS_TEXT["content"])),
    RESULT | AS_TEXT | {"content": '{"value":1,"value":2}'},
    *(RESULT | field for field in ({"attributes": {"kind": "refund"}}, {"group": "a"}, {"priority": 9})),
    RESULT | {"deliver": "1m"},
    RESULT | {"sender": "deploys"},
    RESULT | {"sender": "deploys", "recipient": "deploys.results.1"},
    *(RESULT | {"recipient": name} for name in ("mail", "deploys", "deploys.results.1", "mail.results.")),
    *(RESULT | {"recipient": f"mail.results.{end}"} for end in ("urgent", "+1", "01", "1.dead", "1.results.1")),
]


def start(sandbox: Sandbox, secret: Secret, count: int) -> list[Node]:
    nodes: list[Node] = sandbox.cluster(count, "--secret", secret.path)
    for node in nodes:
        node.use_tls(secret.ca, secret.admin)
    return nodes


@pytest.mark.parametrize("options", [(), ("--to=log",)], ids=["any recipient", "other recipients"])
def test_work_sends_only_results_through_any_node(sandbox: Sandbox, options: tuple[str, ...]) -> None:
    secret = Secret(sandbox)
    nodes = start(sandbox, secret, 2)
    primary = find_primary(nodes)
    primary.call("PUT", "/consumers/mail", {"recipient": "mail"})
    worker = ("", secret.token("new", "mailer", "--scope=work:mail", *options))

    def post(node: Node, path: str, body: object) -> Any:
        return node.request("POST", path, json=body, auth=worker)

    for node in nodes:
        primary.call("POST", "/messages", {"sender": "web", "recipient": "mail", "content": "job"})
        [delivery] = post(node, "/consumers/mail/lease?wait=20s", {"max": 1}).json()["deliveries"]
        ack = {"leases": [delivery["lease"]]}
        for draft in NOT_RESULTS:
            batch = [draft] if "deliver" in draft else [RESULT, draft]
            assert post(node, "/messages", draft).status_code == 403, draft
            assert post(node, "/messages/batch", batch).status_code == 403, draft
            assert post(node, "/consumers/mail/ack", ack | {"send": batch}).status_code == 403, draft
        assert post(node, "/consumers/mail/ack", ack | {"send": [RESULT]}).status_code == 201
        assert post(node, "/messages", RESULT | {"key": node.address}).status_code == 201
        # A backup encodes a form again before it forwards it.
        assert node.request("POST", "/messages", data=RESULT | AS_TEXT, auth=worker).status_code == 201

    stored = [message for message in primary.get("/messages").json()["messages"] if message["sender"] != "web"]
    assert [message["recipient"] for message in stored] == [RESULT["recipient"]] * 3 * len(nodes)


def test_work_neither_reads_nor_deletes_nor_repeats_results(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = start(sandbox, secret, 1)
    worker = ("", secret.token("new", "mailer", "--scope=work:mail"))
    sent = node.request("POST", "/messages", json=RESULT, auth=worker)
    assert sent.status_code == 201, sent.text
    path = f"/messages/{sent.json()['id']}"
    requests: list[tuple[str, str, object, int]] = [
        ("GET", path, None, 404),
        ("GET", "/messages?recipient=mail.results.1", None, 403),
        ("GET", "/messages?sender=mail", None, 403),
        ("DELETE", path, None, 403),
        ("DELETE", "/messages?recipient=mail.results.1", None, 403),
        ("PUT", "/recurring/mail", {"every": "1h", "message": RESULT}, 403),
    ]
    for method, target, body, status in requests:
        assert node.request(method, target, json=body, auth=worker).status_code == status, (method, target)
    node.get(path)
