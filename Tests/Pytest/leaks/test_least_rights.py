"""An operator grants what an error names. That must permit the request, and no more than necessary."""

import re

from harness import TANDEM, Node, Sandbox
from secured import Secret
from test_known_leaks import node, secret, send

__all__ = ["node", "secret"]

JOB = {"sender": "web", "recipient": "jobs", "content": "hello"}
# The token's scope, its request, the scope that `detail` names, and the field `scope`.
CASES = [
    ("status", "GET /messages", None, "read", "receive"),
    ("status", "GET /messages?recipient=jobs", None, "read:jobs", "receive:jobs"),
    ("status", "GET /messages?recipientPrefix=jo", None, "read-prefix:jo", "receive-prefix:jo"),
    ("status", "GET /messages?sender=web", None, "sent:web", "sent:web"),
    ("status", "GET /consumers", None, "read", "receive"),
    ("status", "GET /consumers?prefix=jo", None, "read-prefix:jo", "receive-prefix:jo"),
    ("status", "GET /recipients", None, "read", "receive"),
    ("status", "GET /recipients?prefix=jo", None, "read-prefix:jo", "receive-prefix:jo"),
    ("status", "GET /backlogs", None, "read", "receive"),
    ("status", "GET /scheduled", None, "read", "receive"),
    ("read:jobs", "POST /consumers/mail/lease", {}, "work:mail", "receive:jobs"),
    ("receive:jobs", "PUT /consumers/audit", {"recipient": "jobs"}, "receive-prefix:audit", "receive"),
    ("status", "POST /messages", JOB, "append:SENDER", "send"),
    ("append:other", "POST /messages", JOB, "append:web", "send:web"),
    ("append:web", "DELETE /messages/{id}", None, "post:SENDER", "send"),
    ("append:web", "DELETE /scheduled?sender=web", None, "post:SENDER", "send"),
    ("post:other", "DELETE /scheduled?sender=web", None, "post:web", "send:web"),
    ("append:web", "PUT /recurring/nightly", {"every": "1h", "message": JOB}, "send:SENDER", "send"),
    ("post:web", "PUT /recurring/nightly", {"every": "1h", "message": JOB}, "send:web", "send:web"),
    ("status", "GET /hooks", None, "admin", "send"),
    ("append:web", "DELETE /messages?recipient=jobs", None, "send", "send"),
]


def test_the_scope_that_an_error_names_is_the_weakest_that_works(node: Node, secret: Secret) -> None:
    node.call("PUT", "/consumers/mail", {"recipient": "jobs"})
    number = send(node, "web", "jobs")

    def token(*scopes: str) -> tuple[str, str]:
        return "", secret.token("new", "service", "--scope", *scopes, "--to", "jobs")

    found = []
    for held, request, body, _, _ in CASES:
        method, path = request.format(id=number).split()
        refusal = node.request(method, path, json=body, auth=token(held))
        assert refusal.status_code == 403, request
        named = re.search(r"lacks the scope ([\w:-]+)", refusal.json()["detail"])
        assert named, refusal.text
        found.append((held, request, body, named[1], refusal.json()["scope"]))
        if found[-1] in CASES:
            retry = node.request(method, path, json=body, auth=token(held, named[1].replace("SENDER", "web")))
            assert retry.ok, f"{request}: {retry.text}"
    assert found == CASES


def test_a_hidden_queue_and_a_missing_one_get_the_same_advice(node: Node, secret: Secret) -> None:
    worker = ("", secret.token("new", "worker", "--scope", "work:other"))
    requests = [("GET", "/consumers/mail"), ("POST", "/consumers/mail/lease"), ("GET", "/messages?consumer=mail")]

    def problems() -> list[dict[str, object]]:
        return [node.request(method, path, auth=worker).json() for method, path in requests]

    missing = problems()
    node.call("PUT", "/consumers/mail", {"recipient": "mail"})
    assert problems() == missing
    for problem in missing:
        assert problem["status"] == 404 and "the token lacks a scope" in str(problem["detail"])


def test_a_cluster_without_tokens_does_not_mention_them(sandbox: Sandbox) -> None:
    [unsecured] = sandbox.cluster(1)
    problem = unsecured.request("GET", "/consumers/mail").json()
    assert problem["status"] == 404 and "token" not in problem["detail"]


def test_the_command_warns_about_a_list_of_scopes(sandbox: Sandbox, secret: Secret) -> None:
    command = [TANDEM, "token", "new", "worker", "--scope", "work:a,work:b", "--secret", secret.path]
    status, errors = sandbox.attempt(*command)
    assert status == 0 and "'a,work:b' is matched literally" in errors
