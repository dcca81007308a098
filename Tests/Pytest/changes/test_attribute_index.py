"""The index of attributes saves reads, and changes no result."""

import itertools
import json
import os
import random
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import pytest
from harness import TANDEM, LoggedNode, Node, Sandbox, find_primary, terminate, wait_until
from test_changes import JSON
from test_defaults import RELEASED

SMALL_SEGMENTS = ("--segment-size=1MiB", "--election-timeout=1s")
SEEDS = range(10 if os.environ.get("TANDEM_LONG_TESTS") == "1" else 1)
ORDERS = 3000
RESULTS_MAX = 50

Parameters = list[tuple[str, Any]]


def store(node: Node, messages: list[JSON]) -> list[int]:
    ids: list[int] = []
    for start in range(0, len(messages), 500):
        stored = node.request(
            "POST", "/messages", json=messages[start : start + 500], headers={"Prefer": "return=minimal"}
        )
        assert stored.status_code == 201, stored.text
        ids += [message["id"] for message in stored.json()]
    return ids


def oldest_index(node: Node) -> int:
    return int(node.status()["storage"]["oldestIndex"])


def matches(message: JSON, parameters: Parameters) -> bool:
    """A message must match every parameter, and one of the values of a repeated attribute."""
    values: dict[str, list[str]] = {}
    for name, value in (text.split("=") for key, text in parameters if key == "attribute"):
        values.setdefault(name, []).append(value)
    given = dict(parameters)
    return (
        all(message["attributes"].get(name) in wanted for name, wanted in values.items())
        and given.get("after", 0) < message["id"] < given.get("before", message["id"] + 1)
        and given.get("recipient", message["recipient"]) == message["recipient"]
        and given.get("sender", message["sender"]) == message["sender"]
        and message["recipient"].startswith(given.get("recipientPrefix", ""))
        and given.get("contains", "") in message["content"]
    )


class History:
    """Random messages and queries. It keeps a copy of the stored messages, which a plain scan filters."""

    def __init__(self, nodes: list[Node], seed: int) -> None:
        self.nodes = nodes
        self.random = random.Random(seed)
        self.messages: list[JSON] = []

    @property
    def primary(self) -> Node:
        return find_primary([node for node in self.nodes if node.process.poll() is None])

    def message(self) -> JSON:
        draw = self.random
        kind = draw.choice(["paid", "lost"])
        # Both values of `kind` and of `state` are frequent, but `paid` and `open` rarely coincide.
        state = "open" if kind == "lost" or draw.random() < 0.002 else "closed"
        attributes = {"order": str(draw.randrange(ORDERS)), "kind": kind, "state": state}
        return {
            "sender": f"shop{draw.randrange(2)}",
            "recipient": f"orders.{min(draw.randrange(5), 2)}",
            "content": draw.choice(["red", "green", "blue"]),
            "attributes": attributes if draw.random() < 0.9 else {},
        }

    def grow(self, count: int = 1500) -> None:
        primary = self.primary
        added = [self.message() for _ in range(count)]
        self.messages += [message | {"id": id} for message, id in zip(added, store(primary, added), strict=True)]
        for _ in range(5):
            deleted = self.messages.pop(self.random.randrange(len(self.messages)))
            primary.call("DELETE", f"/messages/{deleted['id']}")

    def compact(self) -> None:
        """Returns once the primary has moved every message into a block."""
        primary = self.primary
        primary.call("PUT", "/retention/rules/noise", {"recipient": "noise", "maxMessages": 1})

        def is_compacted() -> bool:
            store(primary, [{"sender": "noise", "recipient": "noise", "content": "x" * 100_000}] * 3)
            return oldest_index(primary) > self.messages[-1]["id"]

        wait_until("a compaction", is_compacted, pause=0.1)

    def query(self) -> Parameters:
        draw = self.random
        orders = [f"order={draw.randrange(ORDERS)}" for _ in range(draw.choice([1, 1, 3, 20]))]
        attributes = draw.choice([orders, orders, [*orders, "kind=paid"], ["kind=paid", "state=open"], ["kind=lost"]])
        names: list[Parameters] = [[("recipient", "orders.2")], [("recipientPrefix", "orders.")], [("sender", "shop1")]]
        parameters: Parameters = [("attribute", text) for text in attributes] + draw.choice([[], [], *names])
        if draw.random() < 0.25:
            parameters.append(("contains", "re"))
        if draw.random() < 0.3:
            parameters.append((draw.choice(["after", "before"]), draw.choice(self.messages)["id"]))
        return [*parameters, ("order", draw.choice(["asc", "desc"])), ("limit", draw.choice([5, 40]))]

    def check(self, node: Node) -> None:
        for _ in range(12):
            parameters = self.query()
            expected = [message["id"] for message in self.messages if matches(message, parameters)]
            if ("order", "desc") in parameters:
                expected.reverse()
            target = f"/messages?skip_gaps=true&{urlencode(parameters)}"
            found = itertools.islice(node.pages(target, "messages"), RESULTS_MAX)
            assert [message["id"] for message in found] == expected[:RESULTS_MAX], target


# CI runs it in the phase upgrade, with the last release.
@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_results_equal_a_plain_scan_through_a_rollback_and_a_snapshot(sandbox: Sandbox, seed: int) -> None:
    nodes = sandbox.cluster(3, tuning=SMALL_SEGMENTS, node_type=LoggedNode)
    history = History(nodes, seed)
    node = next(node for node in nodes if node is not history.primary)
    history.grow(3000)
    history.check(node)

    for program in (RELEASED, TANDEM):
        node.program = program
        node.stop_and_restart()
        history.grow()
        history.check(node)
    assert "rebuilding" not in node.log.read_text(), "both programs must extend the same files"

    history.compact()
    history.grow()
    history.check(node)

    # The primary trims the entries that the node lacks, so the node must install a snapshot.
    assert terminate(node.process) == 0
    history.grow()
    history.compact()
    node.restart()
    history.grow()
    for each in (node, history.primary):
        history.check(each)

    node.restart()
    history.check(node)
    stored = node.pages("/messages?recipientPrefix=orders.&limit=1000", "messages")
    assert [message["id"] for message in stored] == [message["id"] for message in history.messages]
    assert [each.metric("tandem_index_corruptions_total") for each in nodes] == [0, 0, 0]


def store_orders(node: Node, count: int, content: str) -> list[int]:
    """Only the first and the last message have the order 17."""
    orders = ["17", *(f"other{number}" for number in range(count - 2)), "17"]
    message = {"sender": "shop", "recipient": "orders", "content": content}
    return store(node, [message | {"attributes": {"order": order}} for order in orders])


def test_one_page_finds_a_rare_value_also_after_an_erasure(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1)
    # That is more than one page may read, by bytes in a scan and by count for a recipient.
    ids = store_orders(node, 6000, "x" * 6000)

    def expect_single_pages() -> None:
        for names, order in itertools.product(["", "&recipient=orders"], ["asc", "desc"]):
            target = f"/messages?attribute=order=17&order={order}{names}"
            wait_until(f"a complete page of {target}", lambda target=target: not node.get(target).json()["more"])
            assert sorted(message["id"] for message in node.get(target).json()["messages"]) == [ids[0], ids[-1]]

    expect_single_pages()
    node.stop_and_restart()
    # A stored hash could confirm a guessed value, so no file from before the erasure may remain.
    files: list[Path] = list(sandbox.directory.glob("*/view*.db"))
    assert files
    node.call("PUT", "/retention", {"eraseWithin": "60s"})
    node.call("DELETE", f"/messages/{ids[-2]}")
    wait_until("the erasure", lambda: oldest_index(node) > ids[-2] and not any(file.exists() for file in files))
    expect_single_pages()


def test_streams_polls_and_queues_catch_up_with_a_rare_value(node: Node) -> None:
    ids = store_orders(node, 4000, "hello")
    expected = [ids[0], ids[-1]]
    # The node writes its index when it stops.
    node.stop_and_restart()
    for number, names in enumerate([{}, {"recipient": "orders"}]):
        target = f"/messages?{urlencode(names | {'attribute': 'order=17'})}"
        polled = node.get(f"{target}&after={ids[0]}&wait=10s").json()["messages"]
        assert [message["id"] for message in polled] == expected[1:]
        with node.request("GET", f"{target}&follow=true", stream=True) as stream:
            lines = itertools.islice(filter(None, stream.iter_lines(chunk_size=1)), 2)
            assert [json.loads(line)["id"] for line in lines] == expected
        settings = (names or {"recipientPrefix": "o"}) | {"match": {"order": ["17"]}}
        node.call("PUT", f"/consumers/queue{number}", settings)
        leased = [node.call("POST", f"/consumers/queue{number}/lease?wait=10s", {"max": 1}).json() for _ in expected]
        assert [lease["deliveries"][0]["message"]["id"] for lease in leased] == expected
