"""What a node without a primary tells readers and load balancers."""

from harness import Sandbox
from outages import CutOffBackup


def test_only_a_stale_read_returns_a_message_whose_deletion_the_node_missed(sandbox: Sandbox) -> None:
    backup = CutOffBackup(sandbox, "--hold=200ms")
    node = backup.node
    assert node.request("OPTIONS", "/health").status_code == 204
    sent = node.call("POST", "/messages", {"sender": "alice", "recipient": "bob", "content": "gone"}).json()
    backup.miss_deletion(sent["id"])
    for path in [f"/messages/{sent['id']}", "/messages", "/messages?follow=true"]:
        response = node.request("GET", path)
        assert (response.status_code, response.json()["type"]) == (503, "/problems/no-primary"), path
    events = node.request("GET", "/messages", headers={"Accept": "text/event-stream"})
    assert (events.status_code, events.text.split("\n")[1:]) == (200, ["retry: 1000", ""])
    with node.request("GET", "/messages?follow=true&consistency=stale", stream=True) as stale:
        assert b"gone" in next(line for line in stale.iter_lines(1) if line)
    assert node.request("OPTIONS", "/health").status_code == 503
