"""Once a write may have been stored, the Python package says so, whatever fails next."""

import asyncio

import pytest
from proxy import Proxy
from tandem_client import AsyncTandem, OutcomeUnknown, Rejected, Tandem, Unavailable

pytestmark = pytest.mark.parametrize("kind", [Tandem, AsyncTandem])


def send(client, recipient, **options):
    sent = client.send("alice", recipient, "once", **options)
    return asyncio.run(sent) if isinstance(client, AsyncTandem) else sent


@pytest.mark.parametrize("error_type", [ConnectionError, Unavailable, Rejected])
def test_a_token_failure_is_an_unknown_outcome_only_after_a_lost_response(plain, client, queue, kind, error_type):
    error = error_type("no login")

    def token():
        if proxy.requests:
            raise error
        return ""

    with Proxy(plain.url, losses=1) as proxy:
        sender = kind(proxy.url, token=token)
        with pytest.raises(OutcomeUnknown, match="no login") as unknown:
            send(sender, queue.name)
        with pytest.raises(error_type) as unsent:
            send(sender, queue.name)
    assert unknown.value.__cause__ is error
    assert unsent.value is error
    [stored] = client.messages(recipient=queue.name)
    assert send(client, queue.name, key=unknown.value.key) == stored


@pytest.mark.parametrize("delay", [None, "1h"])
def test_a_confirmation_without_its_body_is_an_unknown_outcome(plain, queue, kind, delay):
    with Proxy(plain.url) as proxy:
        proxy.drops_bodies = True
        with pytest.raises(OutcomeUnknown) as unknown:
            send(kind(proxy.url, timeout=0.5), queue.name, delay=delay)
    assert unknown.value.key
