"""The Python package passes the key of each message in a batch."""

import pytest
from tandem_client import Rejected, Tandem


def test_a_batch_stores_only_the_messages_whose_keys_are_new(client: Tandem) -> None:
    scans = [{"key": f"scan-{n}", "sender": "depot", "recipient": "scans", "content": {"n": n}} for n in range(3)]
    [second] = client.send_batch(scans[1:2])
    first, repeated, third = client.send_batch(scans)
    assert repeated == second
    with pytest.raises(Rejected, match="Message 2"):
        client.send_batch([scans[0], scans[1] | {"content": "other"}])
    assert list(client.messages(recipient="scans")) == [second, first, third]
