"""How a Python subscription reports its connection, and when it ends."""

import asyncio
import itertools
import signal
from types import SimpleNamespace

import pytest
from harness import TIMEOUT, kill, wait_until
from link import Link
from tandem_client import AsyncTandem, Rejected, Tandem, Unavailable, _token_backoff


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
    tokens: list[str] = []

    def token():
        if not tokens:
            raise Rejected("signed out")
        return tokens.pop()

    # The first token lists the stored messages, and the second one opens a stream.
    for count in (1, 2):
        tokens = [secure["token"]] * count
        with pytest.raises(Rejected, match="signed out"):
            next(Tandem(**secure | {"token": token}).subscribe(recipient="shop/logout", on_open=lambda: None))


def test_the_pause_after_many_failures_of_the_token_function_is_at_most_5_seconds(monkeypatch):
    now = 0
    monkeypatch.setattr(_token_backoff, "time", SimpleNamespace(monotonic=lambda: now))
    backoff = _token_backoff.TokenBackoff()
    for now in range(0, 60, 5):
        with pytest.raises(Unavailable, match=f"offline at {now}$"), backoff.attempt():
            raise OSError(f"offline at {now}")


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


@pytest.mark.parametrize("style", ["blocking", "asyncio"])
def test_a_stream_keeps_each_content_over_tls(secure, style):
    contents = ["a\n\nid: 1\n:\n", {"größe": 2**70}, "😀" * 100_000, ""]
    recipient = f"shop/{style}"

    def send():
        Tandem(**secure).send_batch({"sender": "shop/a", "recipient": recipient, "content": each} for each in contents)

    async def receive():
        async with AsyncTandem(**secure) as tandem:
            messages = tandem.subscribe(recipient=recipient, on_open=send)
            return [await asyncio.wait_for(anext(messages), TIMEOUT) for _ in contents]

    if style == "asyncio":
        received = asyncio.run(receive())
    else:
        received = itertools.islice(Tandem(**secure).subscribe(recipient=recipient, on_open=send), len(contents))
    assert [message["content"] for message in received] == contents


@pytest.mark.parametrize("option", [{"consistency": "stale"}, {"preview": 100}, {"limit": 1, "min_id": 1}])
def test_the_parameters_of_a_list_still_work(client, option):
    recipient = f"parameter-{next(iter(option))}"
    messages = client.subscribe(recipient=recipient, on_open=lambda: client.send("a", recipient, "new"), **option)
    assert next(messages)["content"] == "new"


def test_an_abandoned_subscription_closes_its_stream(sandbox, plain, client):
    link = Link(sandbox.port(), plain.endpoint)
    sandbox.callback(link.cut)
    messages = Tandem(link.url).subscribe(recipient="left", on_open=lambda: client.send("a", "left", "hello"))
    assert next(messages)["content"] == "hello" and link.streams == 1
    del messages
    wait_until("the end of its connection", lambda: all(each.fileno() == -1 for each in link.connections))


def test_a_subscription_on_a_gateway_gets_new_messages(gateway):
    client = Tandem(gateway.url)
    messages = client.subscribe(recipient="python", after="latest", on_open=lambda: client.send("a", "python", "new"))
    assert next(messages)["content"] == "new"
