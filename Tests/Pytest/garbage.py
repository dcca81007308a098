"""A queue whose jobs become garbage, so that the cleaner carries the other messages."""

from harness import Node


def handle_jobs(node: Node, megabytes: int) -> None:
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "removeHandled": "0s"})
    for _ in range(megabytes):
        node.call("POST", "/messages", [{"sender": "alice", "recipient": "jobs", "content": "x" * 50_000}] * 20)
    while deliveries := node.call("POST", "/consumers/jobs/lease", {"max": 80}).json()["deliveries"]:
        node.call("POST", "/consumers/jobs/ack", {"leases": [delivery["lease"] for delivery in deliveries]})
