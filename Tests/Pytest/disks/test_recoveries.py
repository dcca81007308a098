"""Rare disasters, each followed through the remedy that the manual gives."""

import re

import pytest
from harness import RELAXED, TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_for_http, wait_until
from secured import Secret
from test_lost_tail import directory, stop_and_check_index


def numbered(start: int, end: int) -> list[str]:
    return [f"message {number:04}" for number in range(start, end)]


def zero(node: Node, text: str, through_end: bool) -> None:
    """Zeroes the first segment from the first occurrence of the text to the last, or to the segment's end."""
    segment = min(directory(node).glob("log/*.log"))
    content = segment.read_bytes()
    start = content.index(text.encode())
    end = len(content) if through_end else content.rindex(text.encode()) + 1
    segment.write_bytes(content[:start] + bytes(end - start) + content[end:])


def corrupt(node: Node, text: str) -> None:
    """Flips one bit in each entry that contains the text."""
    count = 0
    for segment in directory(node).glob("log/*.log"):
        content = bytearray(segment.read_bytes())
        for offset in [match.start() for match in re.finditer(re.escape(text.encode()), content)]:
            content[offset] ^= 1
            count += 1
        segment.write_bytes(content)
    assert count > 0


def launch(node: Node) -> None:
    """Starts a node that may never become ready."""
    node.launch()
    wait_for_http(f"{node.url}/livez")


def wait_for_problem(node: Node, name: str) -> dict:
    def status_with_problem():
        status = node.status()
        return status if name in [problem["name"] for problem in status["problems"]] else None

    return wait_until(f"the problem {name}", status_with_problem)


def salvage(node: Node, *flags: str) -> str:
    return node.sandbox.run(TANDEM, "salvage", "--data", directory(node), "--accept-loss", *flags)


def promote(node: Node) -> None:
    def is_promoted():
        status, errors = node.sandbox.attempt(TANDEM, "promote", "--accept-loss", "--url", node.url)
        assert status in (0, 75), errors
        return status == 0

    wait_until("the promotion", is_promoted)
    wait_for_http(f"{node.url}/readyz")


def restore(sandbox: Sandbox, file: str, name: str) -> Node:
    address = f"127.0.0.1:{sandbox.port()}"
    sandbox.run(TANDEM, "restore", file, "--id", name, "--data", f"tandem-{name}", "--advertise", f"http://{address}")
    node = Node(sandbox, TANDEM, address, "--id", name, *RELAXED)
    wait_for_http(f"{node.url}/readyz")
    return node


def members(status: dict) -> list[tuple]:
    return [(member["id"], member["kind"], member["url"]) for member in status["members"]]


def test_a_repairing_node_shows_that_it_is_ahead_and_is_salvaged(sandbox: Sandbox) -> None:
    *voters, witness = sandbox.cluster(2, witness=True, tuning=("--segment-size=1MiB", "--election-timeout=500ms"))
    primary = find_primary(voters)
    (backup,) = (node for node in voters if node is not primary)
    primary.send(*numbered(0, 10))
    backup.wait_for(10, "bob")
    kill(backup.process)
    wait_until("the pair to degrade", lambda: primary.status()["degraded"])
    for content in numbered(10, 60):
        primary.send(content)
    before = primary.status()
    kill(primary.process)
    corrupt(primary, "message 0030")
    launch(primary)
    launch(backup)

    ahead, behind = wait_for_problem(primary, "repairing"), wait_for_problem(backup, "no-primary")
    assert (ahead["lastTerm"], ahead["lastIndex"]) == (before["lastTerm"], before["lastIndex"])
    assert (ahead["lastTerm"], ahead["lastIndex"]) > (behind["lastTerm"], behind["lastIndex"])
    assert members(ahead) == members(before)
    assert primary.request("GET", "/readyz").status_code == 503

    for node in (primary, backup, witness):
        kill(node.process)
    salvage(primary, "--alone")
    launch(primary)
    promote(primary)
    assert primary.contents("bob") == numbered(0, 30) + numbered(31, 60)

    for content in numbered(60, 63):
        primary.send(content)
    kill(primary.process)
    corrupt(primary, "message 0060")
    launch(primary)
    assert wait_for_problem(primary, "repairing")["cluster"]["epoch"] == 1


@pytest.mark.parametrize("lost", ["move", "all memberships", "end"])
def test_a_moved_node_leads_after_it_has_lost_the_record_of_its_move(sandbox: Sandbox, lost: str) -> None:
    tuning = ("--segment-size=1MiB", "--election-timeout=300ms")
    (old,) = sandbox.cluster(1, tuning=tuning)
    old.send(*numbered(0, 5))
    new = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--id", "b", "--join", old.url, *tuning)
    wait_until("the second voter", lambda: ("b", "voter", new.url) in members(old.status()))
    sandbox.run(TANDEM, "member", "remove", "a", "--url", old.url)
    find_primary([new])
    kill(old.process)
    for content in numbered(5, 10):
        new.send(content)
    last_index = new.status()["lastIndex"]
    wait_until("the index to be written", lambda: stop_and_check_index(new))

    zero(new, new.address, through_end=lost == "end")
    if lost == "all memberships":
        corrupt(new, old.address)
    assert "tandem promote" in salvage(new, "--alone")
    launch(new)
    if lost == "end":
        wait_for_http(f"{new.url}/readyz")
    else:
        promote(new)
    wait_until("the node to list its address", lambda: ("b", "voter", new.url) in members(new.status()))
    if lost != "all memberships":
        sandbox.run(TANDEM, "member", "remove", "a", "--url", new.url)

    new.restart()
    new.send("after")
    *kept, after = new.messages("bob")
    # The node stored the first messages in the same write as the entry that added it, so a lost end takes them too.
    assert [message["content"] for message in kept] == ([] if lost == "end" else numbered(0, 10))
    assert after["id"] > last_index + 10**9
    assert new.status()["health"] == "ok"


@pytest.mark.parametrize("lost", [2, 4])
def test_the_retry_of_a_partly_discarded_batch_is_told_to_use_a_new_key(node: Node, lost: int) -> None:
    contents = numbered(0, 5)

    def send(key):
        batch = [{"sender": "alice", "recipient": "bob", "content": content} for content in contents]
        return node.request("POST", "/messages", json=batch, headers={"Idempotency-Key": key})

    assert send("first").status_code == 201
    node.send("later")
    kill(node.process)
    corrupt(node, contents[lost])
    salvage(node)
    node.restart()

    refusal = send("first")
    assert refusal.status_code == 422, refusal.text
    assert "a part of it was lost" in refusal.text and "new key" in refusal.text
    assert send("second").status_code == 201
    assert node.contents("bob") == [*contents[:lost], *contents[lost + 1 :], "later", *contents]


def test_a_removed_node_of_a_secured_cluster_is_saved_on_loopback(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    nodes = secret.cluster()
    primary = find_primary(nodes)
    removed = next(node for node in nodes if node is not primary)
    name = removed.status()["node"]["id"]
    primary.send(*numbered(0, 5))
    removed.wait_for(5, "bob")
    sandbox.run(TANDEM, "member", "remove", name, "--url", primary.url, "--secret", secret.path)
    wait_for_problem(removed, "not-a-member")

    command = (TANDEM, "backup", "--stale", "removed.backup")
    status, errors = sandbox.attempt(*command, "--url", removed.url, "--secret", secret.path, "--timeout", "2s")
    assert status == 75 and "restart it with only --id, --data and --listen 127.0.0.1:PORT" in errors, errors

    removed.process.terminate()
    assert removed.process.wait(TIMEOUT) == 0
    local = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--id", name, "--data", directory(removed))
    wait_for_http(f"{local.url}/livez")
    wait_for_problem(local, "not-a-member")
    sandbox.run(*command, "--url", local.url)
    assert restore(sandbox, "removed.backup", "spare").contents("bob") == numbered(0, 5)
    primary.send("after")


def restore_four_entries(sandbox: Sandbox, node: Node) -> tuple[Node, list[str]]:
    """A stopped node that holds the returned messages in four entries."""
    contents = [content.ljust(400, ".") for content in numbered(0, 1000)]
    node.send(*contents)
    sandbox.run(TANDEM, "backup", "tandem.backup", "--url", node.url)
    restored = restore(sandbox, "tandem.backup", "restored")
    kill(restored.process)
    return restored, contents


@pytest.mark.parametrize("damaged, range_count", [((0,), 1), ((0, 500), 1), ((0, 750), 2)])
def test_salvage_names_the_older_messages_of_lost_entries(
    sandbox: Sandbox, node: Node, damaged: tuple[int, ...], range_count: int
) -> None:
    restored, contents = restore_four_entries(sandbox, node)
    ids = {message["id"] for message in node.messages("bob")}
    for number in damaged:
        corrupt(restored, contents[number])

    status, report = sandbox.attempt(TANDEM, "salvage", "--data", directory(restored))
    named = re.search(r"up to (\d+) bytes of older messages .* ids (.+)\. A backup file has", report)
    assert status == 1 and named, report
    ranges = [range(int(first), int(last) + 1) for first, last in re.findall(r"(\d+) to (\d+)", named[2])]
    assert len(ranges) == range_count
    assert named[0] in salvage(restored)
    restored.restart()
    lost = ids - {message["id"] for message in restored.messages("bob")}
    assert sorted(lost) == [number for numbers in ranges for number in numbers]
    assert 400 * len(lost) < int(named[1]) < 800 * len(lost)
    assert restore(sandbox, "tandem.backup", "again").contents("bob") == contents


def test_salvage_does_not_guess_ids_without_a_checkpoint(sandbox: Sandbox, node: Node) -> None:
    restored, contents = restore_four_entries(sandbox, node)
    corrupt(restored, contents[500])
    (directory(restored) / "checkpoint").unlink()
    assert re.search(r"up to \d+ bytes of older messages .* so lower ids can be lost too", salvage(restored))
