"""A disk loses the synced end of a log, which then looks like a torn write."""

import time
from pathlib import Path

import pytest
from garbage import handle_jobs
from harness import TIMEOUT, Node, Sandbox, find_primary, kill, wait_for_http, wait_until

MESSAGES = [f"message {number}" for number in range(200)]


def directory(node: Node) -> Path:
    return Path(node.sandbox.directory, "tandem-" + node.flags[node.flags.index("--id") + 1])


def compact(primary: Node, watched: Node) -> None:
    """Turns jobs into garbage, so that the cleaner carries the other messages."""
    handle_jobs(primary, megabytes=4)
    wait_until("a trim", lambda: not (directory(watched) / "log/0000000001.log").exists())


def zero_tail(node: Node) -> None:
    """Zeroes the log from the newest copy of the last message on."""
    for segment in sorted(directory(node).glob("log/*.log"), reverse=True):
        content = segment.read_bytes()
        offset = content.rfind(MESSAGES[-1].encode())
        segment.write_bytes(content[: max(offset, 64)].ljust(len(content), b"\0"))
        if offset >= 0:
            return


def stop_and_check_index(node: Node) -> bool:
    """The indexer collects entries for a moment, so a stop may come too early to write them."""
    if node.process.poll() is not None:
        node.restart()
    time.sleep(0.5)
    node.process.terminate()
    node.process.wait(TIMEOUT)
    return b"alice" in (directory(node) / "view.db").read_bytes()


def expect_refusal(node: Node) -> None:
    status, errors = node.sandbox.attempt(node.program, "serve", *node.flags)
    assert status == 1 and "The end of the log is lost" in errors, errors


def test_a_node_that_lost_carried_messages_stays_out_of_the_cluster(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3, "--segment-size=1MiB")
    primary = find_primary(nodes)
    damaged, behind = (node for node in nodes if node is not primary)
    primary.send(*MESSAGES)
    behind.wait_for(200, "bob")
    kill(behind.process)
    compact(primary, damaged)
    kill(primary.process)
    kill(damaged.process)
    zero_tail(damaged)
    behind.launch()
    expect_refusal(damaged)
    primary.restart()
    wait_for_http(f"{behind.url}/readyz")
    assert primary.contents("bob") == behind.contents("bob") == MESSAGES


@pytest.mark.parametrize("evidence", ["view", "base"])
def test_one_file_reveals_the_loss_until_the_node_is_salvaged(sandbox: Sandbox, evidence: str) -> None:
    (node,) = sandbox.cluster(1, "--segment-size=1MiB")
    node.send(*MESSAGES)
    last_index = node.status()["lastIndex"]
    if evidence == "base":
        compact(node, node)
        kill(node.process)
    else:
        wait_until("the index to be written", lambda: stop_and_check_index(node))
    for pattern in {"checkpoint", "usage", "view", "log/*.summary"} - {evidence}:
        for path in directory(node).glob(f"{pattern}*"):
            path.unlink()
    zero_tail(node)
    expect_refusal(node)
    assert "New ids start above" in sandbox.run(node.program, "salvage", "--data", directory(node), "--accept-loss")
    node.restart()
    node.send("after")
    *_, after = node.messages("bob")
    assert after["content"] == "after" and after["id"] > last_index + 10**9
    assert node.request("GET", f"/messages/{last_index}").status_code == 410


def test_salvage_pauses_retention_and_tells_how_to_resume_it(sandbox: Sandbox) -> None:
    (node,) = sandbox.cluster(1, "--segment-size=1MiB")
    node.call("PUT", "/retention", {"maxAge": "7d"})
    node.call("PUT", "/retention/rules/chat", {"recipient": "chat", "maxMessages": 5})
    node.send(*MESSAGES)
    wait_until("the index to be written", lambda: stop_and_check_index(node))
    zero_tail(node)
    output = sandbox.run(node.program, "salvage", "--data", directory(node), "--accept-loss")
    assert "tandem retention set --max-age 7d" in output
    assert "Paused 1 retention rule. To resume: tandem retention rule resume --all" in output
    node.restart()
    rule = node.get("/retention/rules/chat").json()
    assert rule["paused"] and rule["maxMessages"] == 5


def test_a_voter_that_returns_after_a_salvage_keeps_the_lost_messages(sandbox: Sandbox) -> None:
    salvaged, returning, lost = sandbox.cluster(3, "--segment-size=1MiB")
    salvaged.send(*MESSAGES)
    returning.wait_for(200, "bob")
    wait_until("the index to be written", lambda: stop_and_check_index(salvaged))
    kill(returning.process)
    kill(lost.process)
    zero_tail(salvaged)
    sandbox.run(salvaged.program, "salvage", "--data", directory(salvaged), "--accept-loss", "--alone")
    salvaged.restart()
    salvaged.send("after")
    returning.launch()
    wait_for_http(f"{returning.url}/livez")
    wait_until("the refusal to join", lambda: "promoted-apart" in returning.get("/status").text)
    assert any(MESSAGES[-1].encode() in file.read_bytes() for file in directory(returning).glob("log/*.log"))
