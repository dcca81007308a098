"""Writes to many queues under one quota. Speed is reported, not asserted."""

import time

import pytest
from harness import find_primary

QUEUES, ROUNDS = 1000, 20


@pytest.mark.parametrize("kind", ["a queue each", "one prefix"])
def test_batches_to_a_thousand_queues_under_a_quota_cause_no_election(sandbox, report, kind):
    nodes = sandbox.cluster(3, tuning=())
    for number in range(QUEUES):
        own = {"recipient": f"q-{number}", "keep": True}
        shared = {"recipientPrefix": "q-", "match": {"tenant": str(number)}, "keep": True}
        nodes[0].call("PUT", f"/consumers/q-{number}", own if kind == "a queue each" else shared)
    rule = {"recipientPrefix": "q-", "untilHandled": True, "maxMessages": 1000, "whenFull": "refuse"}
    nodes[0].call("PUT", "/retention/rules/queues", rule)
    batch = [{"sender": "shop", "recipient": f"q-{number}", "content": "job"} for number in range(QUEUES)]

    primary = find_primary(nodes)
    term = primary.metric("tandem_term")
    times = []
    for _ in range(ROUNDS):
        began = time.monotonic()
        response = primary.request("POST", "/messages", json=batch)
        times.append(1000 * (time.monotonic() - began))
        assert response.status_code == 201, response.text
    assert [node.metric("tandem_term") for node in nodes] == [term] * 3
    assert primary.contents(f"q-{QUEUES - 1}") == ["job"] * ROUNDS
    longest = 1000 * primary.metric("tandem_longest_turn_seconds")
    report(f"{kind}: {ROUNDS} batches of {QUEUES:,} took {max(times):.0f} ms at most; longest turn {longest:.0f} ms")
