"""A credential that names a sender starts no job unless it has chosen its recipients."""

import time

import jwt
import pytest
import requests
from harness import TANDEM, Node, Sandbox, find_primary, recipe
from secured import Secret
from test_known_leaks import node, read, secret, send

__all__ = ["node", "secret"]

JOB = {"sender": "user:bob", "recipient": "deploys", "content": "deploy"}
SENDER_SCOPES = ["append:user:bob", "post:user:bob", "send:user:bob", "send-prefix:user:"]


def sign(key: str, *scopes: str, **extra: object) -> tuple[str, str]:
    now = int(time.time())
    return "", jwt.encode({"iss": "shop", "sub": "bob", "iat": now, "exp": now + 600, "scope": scopes} | extra, key)


def assert_asks_for_recipients(response: requests.Response) -> None:
    assert response.status_code == 403, response.text
    problem = response.json()
    assert (problem["type"], problem["field"]) == ("/problems/scope-missing", "recipient")
    assert '"to"' in problem["detail"] and '"tandem_to_any": true' in problem["detail"]


def test_no_node_stores_a_message_of_a_token_without_recipients(sandbox: Sandbox, secret: Secret) -> None:
    nodes = sandbox.cluster(2, "--secret", secret.path, witness=True)
    for member in nodes:
        member.use_tls(secret.ca, secret.admin)
    key = secret.token("key", "shop")
    bodies = [JOB, [JOB, JOB], JOB | {"deliver": "1h"}]
    for member in nodes[:2]:
        for scope in SENDER_SCOPES:
            for body in bodies:
                assert_asks_for_recipients(member.request("POST", "/messages", json=body, auth=sign(key, scope)))
    primary = find_primary(nodes)
    assert primary.contents("deploys") == []
    assert primary.get("/scheduled").json()["scheduled"] == []


def test_each_choice_of_recipients_lets_a_token_send(node: Node, secret: Secret) -> None:
    key = secret.token("key", "shop")

    def status(*scopes: str, **claims: object) -> int:
        return int(node.request("POST", "/messages", json=JOB, auth=sign(key, *scopes, **claims)).status_code)

    for scope in SENDER_SCOPES:
        assert status(scope, to=["deploys"]) == status(scope, tandem_to_any=True) == status(scope, "send") == 201
        assert status(scope, tandem_to_any=False) == status(scope, to=["help"], tandem_to_any=True) == 403
        assert status(scope, tandem_to_any="true") == 401
    confined = sign(secret.token("key", "shop", "--prefix=user:"), "post:user:bob", tandem_prefix="user:")
    assert node.request("POST", "/messages", json=JOB | {"recipient": "user:ann"}, auth=confined).status_code == 201


def test_an_ack_sends_only_results_without_recipients(node: Node, secret: Secret) -> None:
    key = secret.token("key", "shop")
    node.call("PUT", "/consumers/mail", {"recipient": "mail"})
    for scopes in (["work:mail"], ["work:mail", "append:mail"]):
        job = send(node, "app", "mail")
        worker = sign(key, *scopes)
        [delivery] = node.request("POST", "/consumers/mail/lease", json={}, auth=worker).json()["deliveries"]
        ack = {"leases": [delivery["lease"]], "send": [JOB | {"sender": "mail"}]}
        assert node.request("POST", "/consumers/mail/ack", json=ack, auth=worker).status_code == 403
        ack["send"] = [{"sender": "mail", "recipient": f"mail.results.{job}", "content": {"value": 1}, "expires": "1h"}]
        assert node.request("POST", "/consumers/mail/ack", json=ack, auth=worker).status_code == 201
    assert node.contents("deploys") == []


def test_a_token_without_recipients_only_stops_recurring_messages(node: Node, secret: Secret) -> None:
    key = secret.token("key", "shop")
    bob, timetable = sign(key, "send:user:bob"), {"every": "1h", "message": JOB}
    assert_asks_for_recipients(node.request("PUT", "/recurring/own", json=timetable, auth=bob))
    assert node.request("PUT", "/recurring/own", json=timetable, auth=sign(key, "send:user:bob", to=["deploys"])).ok
    assert read(node, "/recurring/own", bob)["message"]["recipient"] == "deploys"
    assert node.request("PATCH", "/recurring/own", json={"paused": True}, auth=bob).ok
    for change in ({"paused": False}, {"every": "1m"}):
        assert_asks_for_recipients(node.request("PATCH", "/recurring/own", json=change, auth=bob))
    assert_asks_for_recipients(node.request("POST", "/recurring/own/run", json={}, auth=bob))
    assert node.request("DELETE", "/recurring/own", auth=bob).status_code == 204
    assert node.contents("deploys") == []


def test_a_token_without_recipients_reads_deletes_and_cancels(node: Node, secret: Secret) -> None:
    bob = sign(secret.token("key", "shop"), "post:user:bob", "sent:user:bob")
    stored = send(node, "user:bob", "room")
    scheduled = [send(node, "user:bob", "room", deliver="1h") for _ in range(2)]
    assert read(node, f"/messages/{stored}", bob)["id"] == stored
    for path in (f"/messages/{stored}", f"/scheduled/{scheduled[0]}", "/scheduled?sender=user:bob&recipient=room"):
        assert node.request("DELETE", path, auth=bob).ok, path
    assert node.contents("room") == node.get("/scheduled").json()["scheduled"] == []


def test_the_web_application_of_the_manual_writes_only_to_users(sandbox: Sandbox, node: Node, secret: Secret) -> None:
    program = recipe("Web applications", {}, 1, name="authentication") + "print(tandem_token('bob'))"
    bob = ("", sandbox.run("env", f"SHOP_KEY={secret.token('key', 'shop')}", "python", "-c", program))
    assert node.request("POST", "/messages", json=JOB, auth=bob).status_code == 403
    sent = node.request("POST", "/messages", json=JOB | {"recipient": "user:alice"}, auth=bob).json()
    assert [message["id"] for message in read(node, "/messages?participant=user:bob", bob)["messages"]] == [sent["id"]]


@pytest.mark.parametrize("scope", SENDER_SCOPES)
def test_the_command_makes_no_token_without_recipients(sandbox: Sandbox, secret: Secret, scope: str) -> None:
    status, errors = sandbox.attempt(TANDEM, "token", "new", "bob", "--scope", scope, "--secret", secret.path)
    assert status != 0 and "--to-any" in errors


@pytest.mark.parametrize(
    ("issuer", "grant", "advice"),
    [
        ("https://login.test", "p=post:user/{sub}", "--grant 'p=post:user/{sub} to-any'"),
        ("https://agent.buildkite.com", "p=read:builds", "--grant 'p:pipeline_id=ID=SCOPES'"),
    ],
)
def test_a_node_does_not_start_with_an_open_grant(
    sandbox: Sandbox, secret: Secret, issuer: str, grant: str, advice: str
) -> None:
    # With a file, the node contacts no provider. It has no keys, so that the node exits whatever the grant is.
    keys = sandbox.write("keys.json", '{"keys": []}')
    flags = [f"--issuer=p={issuer}", f"--issuer-keys=p={keys}", "--audience=tandem", f"--grant={grant}"]
    place = [f"--listen=127.0.0.1:{sandbox.port()}", f"--data={sandbox.directory}/data"]
    status, errors = sandbox.attempt(TANDEM, "serve", *place, "--secret", secret.path, *flags)
    assert status != 0 and advice in errors
