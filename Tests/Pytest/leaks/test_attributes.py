"""The end of a page must not tell whether other users' messages have an attribute's value."""

import itertools
from typing import Any

from harness import Node, Sandbox, wait_until
from secured import Secret
from test_known_leaks import read

COUNT = 10_000


def store(node: Node) -> None:
    """Messages on both sides of the prefix shop- take turns. Only the bank's have the value `known`."""
    pair = [
        {"sender": "shop-app", "recipient": "shop-alice", "content": "hello", "attributes": {"card": "own"}},
        {"sender": "bank", "recipient": "bank-bob", "content": "hello", "attributes": {"card": "known"}},
    ]
    for _ in range(COUNT // 500):
        stored = node.request("POST", "/messages", json=pair * 500, headers={"Prefer": "return=minimal"})
        assert stored.status_code == 201, stored.text


def test_pages_end_at_the_same_ids_whether_or_not_others_have_the_value(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    store(node)
    tenant = ("", secret.token("new", "shop-app", "--prefix=shop-", "--scope", "read"))
    user = ("", secret.token("new", "alice", "--scope", "read:shop-alice", "sent:shop-alice"))

    def pages(target: str, value: str, auth: tuple[str, str]) -> list[Any]:
        found = [read(node, f"{target}&attribute=card={value}", auth)]
        while found[-1]["more"]:
            found.append(read(node, found[-1]["next"], auth))
        return [page | {"next": page.get("next", "").replace(value, "VALUE")} for page in found]

    # A page ends after 5,000 indexed messages without a match, but scans all those that the index lacks. So there is a
    # third page only once the index is complete, and all later requests see the same index.
    wait_until("the index", lambda: len(pages("/messages?recipient=shop-alice", "known", tenant)) == 3)
    readers = [("recipient=shop-alice", tenant), ("recipientPrefix=shop-", tenant), ("participant=shop-alice", user)]
    for (names, auth), order in itertools.product(readers, ["asc", "desc"]):
        target = f"/messages?{names}&order={order}"
        assert pages(target, "known", auth) == pages(target, "guess", auth), target
    # The index does change the pages of a token that reads everything, so the comparison can fail.
    target, admin = "/messages?recipient=shop-alice", ("", secret.admin)
    assert pages(target, "known", admin) != pages(target, "guess", admin)
