"""`ifLast` agrees with the newest page of a list, whatever has removed or moved the recipient's messages."""

from harness import Node, Sandbox, wait_until


def send(node: Node, recipient: str, content: str = "x", query: str = "") -> int:
    draft = {"sender": "ann", "recipient": recipient, "content": content}
    return node.call("POST", f"/messages{query}", draft).json()["id"]


def assert_last(node: Node, recipient: str, *, expected: int, stale: int) -> None:
    draft = {"sender": "ann", "recipient": recipient, "content": "late"}
    refusal = node.request("POST", f"/messages?ifLast={stale}", json=draft)
    assert (refusal.status_code, refusal.json().get("lastId")) == (409, expected), refusal.text
    send(node, recipient, query=f"?ifLast={expected}")


def test_the_last_message_follows_deletions_limits_and_compaction(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, tuning=("--segment-size=1MiB", "--election-timeout=1s"))
    carried = send(node, "carried")

    first, second = send(node, "deleted"), send(node, "deleted")
    node.call("DELETE", f"/messages/{second}")
    assert_last(node, "deleted", expected=first, stale=second)

    node.call("PUT", "/retention/rules/limited", {"recipient": "limited", "maxAge": "1s"})
    hidden = [send(node, "limited", "x" * 100_000) for _ in range(30)]
    wait_until("the limit", lambda: not node.get("/messages?recipient=limited&order=desc&limit=1").json()["messages"])
    assert_last(node, "limited", expected=0, stale=hidden[-1])

    wait_until("a compaction", lambda: node.metric("tandem_compaction_carried_bytes_total") > 0)
    assert_last(node, "carried", expected=carried, stale=0)
