"""Where a list ends, and how it reports the messages that retention has removed."""

import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest
from harness import TANDEM, Node, Sandbox, wait_until
from test_readers import ids, start_poll


def send(node: Node, recipients: list[str], size: int = 1) -> list[int]:
    batch = [{"sender": "a", "recipient": recipient, "content": "x" * size} for recipient in recipients]
    return ids(node.call("POST", "/messages", batch).json())


def keep_latest(node: Node, recipient: str, count: int) -> None:
    node.call("PUT", f"/retention/rules/{recipient}", {"recipient": recipient, "maxMessages": count})
    wait_until("the limit", lambda: len(list(node.messages(recipient))) == count)


def compact(node: Node, message_count: int) -> None:
    """Removes the hidden messages from the disk, together with enough others to start a compaction."""
    send(node, ["noise"] * 200, size=30_000)
    keep_latest(node, "noise", 1)
    wait_until("a compaction", lambda: node.status()["messages"] == message_count + 1)


def read_past_gaps(node: Node, query: str, after: int) -> tuple[list[int], int]:
    """Follows `next` and the advice of each 410. Returns the IDs, and the number of gaps."""
    found, gaps = [], 0
    path = f"/messages?{query}&after={after}"
    for _ in range(100):
        response = node.request("GET", path)
        body: dict[str, Any] = response.json()
        if response.status_code == 410:
            assert body["detail"].endswith(f"after={body['firstId'] - 1}.")
            path, gaps = f"/messages?{query}&after={body['firstId'] - 1}", gaps + 1
            continue
        assert response.ok, body
        found += ids(body["messages"])
        if not body["more"]:
            return found, gaps
        path = body["next"]
    raise AssertionError(f"the list does not end: {path}")


def test_following_the_link_header_ends_on_every_node(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2, witness=True)
    sent = send(nodes[0], ["bob"] * 5)
    for node in nodes:
        for order, expected in [("asc", sent), ("desc", sent[::-1])]:
            pages = [node.read(f"/messages?recipient=bob&limit=2&order={order}")]
            while "next" in pages[-1].links and len(pages) < 10:
                pages.append(node.read(pages[-1].links["next"]["url"]))
            assert [id for page in pages for id in ids(page.json()["messages"])] == expected
            assert len(pages) == 3 and list(pages[-1].links) == ["prev"]
            assert ids(node.read(pages[-1].links["prev"]["url"]).json()["messages"]) == expected[3:1:-1]
            assert node.read(pages[-1].json()["next"]).json()["messages"] == []
        lines = node.request("GET", "/messages?recipient=bob", headers={"Accept": "application/x-ndjson"})
        assert f"after={sent[-1]}" in lines.links["next"]["url"]


@pytest.mark.parametrize("is_compacted", [False, True])
def test_a_mailbox_reports_its_gap_until_an_ack_passes_it(node: Node, is_compacted: bool) -> None:
    for name in "bob", "carol":
        node.call("PUT", f"/consumers/{name}", {"recipient": name})
    other, *sent = send(node, ["carol"] + ["bob"] * 10)
    keep_latest(node, "bob", 2)
    if is_compacted:
        compact(node, 3)
    page = node.get("/messages?consumer=bob&limit=1").json()
    assert (ids(page["messages"]), page.get("gap")) == (sent[8:9], {"through": sent[7]})
    rest = node.get(page["next"]).json()
    assert (ids(rest["messages"]), rest.get("gap")) == (sent[9:], None)
    unaffected = node.get("/messages?consumer=carol").json()
    assert (ids(unaffected["messages"]), unaffected.get("gap")) == ([other], None)
    node.call("POST", "/consumers/bob/ack", {"through": sent[8]})
    page = node.get("/messages?consumer=bob").json()
    assert (ids(page["messages"]), page.get("gap")) == (sent[9:], None)


def test_a_mailbox_that_has_lost_everything_waits_and_keeps_its_gap(sandbox: Sandbox, node: Node) -> None:
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    lost = send(node, ["bob"] * 5, size=50_000)
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("an empty log", lambda: node.status()["firstId"] is None)
    node.call("PUT", "/retention", {"maxAge": "1h"})
    with ThreadPoolExecutor() as pool:
        poll = start_poll(pool, node, "/messages?consumer=bob&wait=40s", node)
        new = send(node, ["bob"])
        page = poll.result().json()
    assert ids(page["messages"]) == new
    assert lost[-1] <= page["gap"]["through"] < new[0]
    received = sandbox.attempt(TANDEM, "receive", "--url", node.url, "--consumer", "bob")
    assert received == (0, "tandem: retention may have removed unread messages\n")
    assert "gap" not in node.get("/messages?consumer=bob").json()


def test_the_command_warns_only_the_mailbox_that_has_lost_messages(sandbox: Sandbox, node: Node) -> None:
    for name in "user:bob", "user:carol":
        node.call("PUT", f"/consumers/{name}", {"recipient": name})
    send(node, ["user:carol"] + ["user:bob"] * 10)
    node.call("PUT", "/retention/rules/users", {"recipientPrefix": "user:", "maxMessages": 2})
    compact(node, 3)
    receive = [TANDEM, "receive", "--url", node.url, "--consumer"]
    assert sandbox.attempt(*receive, "user:carol") == (0, "")
    assert sandbox.attempt(*receive, "user:bob") == (0, "tandem: retention may have removed unread messages\n")


def test_a_unix_time_in_before_names_until(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2, witness=True)
    sent = send(nodes[0], ["bob"] * 2)
    now = int(time.time())
    for node in nodes:
        for before in sent[-1] + 1, sent[-1] + 10_000, 10**9, 2**31 - 1, 10**10 - 1, 10**12, 2**53 - 1, 2**63 - 1:
            assert ids(node.read(f"/messages?before={before}").json()["messages"]) == sent
        for before in now, now - 400 * 86_400, now + 86_400, now * 1000:
            response = node.request("GET", f"/messages?before={before}&order=desc")
            assert response.status_code == 400 and "use until" in response.json()["detail"]


def test_a_bounded_list_reports_a_gap_although_its_last_message_survives(node: Node) -> None:
    sent = send(node, ["kept", "lost", "kept", "lost", "kept", "kept", "kept", "lost", "lost"])
    keep_latest(node, "lost", 1)
    compact(node, 6)
    for limit in 1, 2, 100:
        query = f"recipient=kept&recipient=lost&limit={limit}&before={sent[7]}"
        assert read_past_gaps(node, query, after=sent[0]) == ([sent[2], *sent[4:7]], 1)
        assert read_past_gaps(node, query, after=sent[3]) == (sent[4:7], 0)


def test_resuming_a_bounded_list_after_its_gap_gives_an_empty_last_page(node: Node) -> None:
    sent = send(node, ["bob"] * 10, size=50_000)
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("an empty log", lambda: node.status()["firstId"] is None)
    assert read_past_gaps(node, f"before={sent[4]}", after=sent[1]) == ([], 1)
    assert node.request("GET", f"/messages?after={sent[4]}&before={sent[1]}").status_code == 422
