"""`?pretty`, which the README shows for the status, also indents messages."""

import re
from concurrent.futures import ThreadPoolExecutor

from harness import wait_until


def test_every_node_indents_lists_and_messages(sandbox):
    nodes = sandbox.cluster(2, witness=True)
    sent = nodes[0].call("POST", "/messages?sender=alice&recipient=bob", {"text": 'a ",{ \\', "list": [[1], []]})
    for node in nodes:
        for path in ["/messages?limit=5", "/messages?content=json", f"{sent.headers['Location']}?content=json"]:
            compact = node.read(f"{path}&pretty=false")
            pretty = node.read(f"{path}&pretty")
            assert "\n" not in compact.text
            assert pretty.text.startswith('{\n  "') and '  "sender" : "alice",\n' in pretty.text
            assert pretty.json() == compact.json()
            assert "pretty" not in pretty.text + pretty.headers.get("Link", "")
        lines = node.request("GET", "/messages?pretty", headers={"Accept": "application/x-ndjson"})
        assert lines.ok and lines.text.count("\n") == 1


def parked_requests(node):
    return sum(map(int, re.findall(r"(?m)^tandem_http_parked_requests\S* (\d+)", node.get("/metrics").text)))


def test_long_polls_that_share_a_body_get_their_own_layout(node):
    with ThreadPoolExecutor(4) as pool:
        polls = pool.map(node.get, [f"/messages?recipient=bob&wait=45s&pretty={flag}" for flag in "1010"])
        wait_until("four waiting polls", lambda: parked_requests(node) >= 4)
        node.send("x" * 100_000)
        responses = list(polls)
    assert ["\n" in response.text for response in responses] == [True, False, True, False]
    assert all(len(response.json()["messages"]) == 1 for response in responses)
