"""How a Python subscription reports its connection, and when it ends."""

import signal

import pytest
from harness import kill
from tandem_client import Rejected, Tandem


def test_a_conversation_starts_offline_and_reports_a_hung_node(node):
    states: list[str] = []

    def on_error(_):
        if not states:
            node.restart()
        node.process.send_signal(signal.SIGCONT)
        if states[-1:] != ["offline"]:
            states.append("offline")

    def on_open():
        states.append("online")
        if len(states) == 2:
            node.process.send_signal(signal.SIGSTOP)
        if len(states) == 4:
            for pair in ["ab", "ac", "ba"]:
                Tandem(node.url).send(pair[0], pair[1], pair)

    kill(node.process)
    client = Tandem(node.url, timeout=1)
    messages = client.subscribe(participant=["a", "b"], after="latest", on_open=on_open, on_error=on_error)
    assert [next(messages)["content"] for _ in range(2)] == ["ab", "ba"]
    assert states[:4] == ["offline", "online", "offline", "online"]


def test_a_subscription_ends_if_the_token_function_raises_rejected(secure):
    tokens = [secure["token"]]

    def token():
        if not tokens:
            raise Rejected("signed out")
        return tokens.pop()

    with pytest.raises(Rejected, match="signed out"):
        next(Tandem(**secure | {"token": token}).subscribe(recipient="shop/logout"))


def test_a_subscription_outlasts_a_token_that_is_renewed_in_the_revoked_second(secure, secret):
    admin = Tandem(**secure | {"token": secret.admin})
    revoked = secret.user_token("ann")
    admin.request("POST", "/revocations", {"issuer": "shop", "subject": "ann"})
    sent = admin.send("bob", "ann", "hello")
    tokens = [secret.user_token("ann"), revoked, revoked]
    assert next(Tandem(**secure | {"token": tokens.pop}).subscribe(recipient="ann")) == sent
    for token in (revoked, lambda: revoked):
        with pytest.raises(Rejected) as rejection:
            next(Tandem(**secure | {"token": token}).subscribe(recipient="ann"))
        assert rejection.value.type == "token-revoked"


@pytest.mark.parametrize("rooms", [{"recipient": ["union:7", "union:9"]}, {"recipient_prefix": "union:"}])
def test_one_subscription_has_direct_messages_and_rooms(client, rooms):
    pairs = [("ada", "union:7"), ("bob", "eve"), ("bob", "ada"), ("bob", "union:9")]
    first, _, *others = (client.send(sender, recipient, "hello") for sender, recipient in pairs)
    messages = client.subscribe(participant="ada", after=first["id"] - 1, limit=2, **rooms)
    assert [next(messages) for _ in range(3)] == [first, *others]
