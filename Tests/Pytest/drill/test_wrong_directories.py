"""A node starts on a directory that is empty or old, and the operator follows the advice that it prints."""

import re
import shutil

from harness import RELAXED, TANDEM, TIMEOUT, Node, find_primary, kill, wait_for_http, wait_until
from steps import Step


def start(sandbox, name, address, *flags):
    node = Node(sandbox, TANDEM, address, f"--id={name}", *flags, *RELAXED)
    wait_for_http(f"{node.url}/livez")
    return node


def post(node, content):
    return node.request("POST", "/messages?sender=alice&recipient=bob", data=content)


def store(node, content):
    return wait_until("an acknowledgement", lambda: post(node, content)).json()["id"]


def claim_on(node):
    return next((problem["detail"] for problem in node.status()["problems"] if problem["name"] == "not-a-member"), None)


def grow_to_three_nodes(sandbox):
    """The first node has neither a member list nor a join list, so it forms a cluster on any empty directory."""
    first = start(sandbox, "a", f"127.0.0.1:{sandbox.port()}")
    store(first, "old")
    others = [start(sandbox, name, f"127.0.0.1:{sandbox.port()}", f"--join={first.url}") for name in "bc"]
    wait_until("three voters", lambda: [member["kind"] for member in first.status()["members"]] == ["voter"] * 3)
    assert [node.contents("bob") for node in others] == [["old"]] * 2
    return first, others


def test_a_node_that_boots_first_without_its_volume_stops_and_keeps_its_messages(sandbox):
    first, others = grow_to_three_nodes(sandbox)
    for node in (first, *others):
        kill(node.process)
    stray = start(sandbox, "a", first.address, "--data=unmounted")
    store(stray, "stray")
    for node in others:
        node.launch()

    remedy = wait_until("the claim", lambda: claim_on(stray))
    assert stray.status()["health"] == "unavailable"
    assert post(stray, "refused").status_code == 503
    _, advice = sandbox.attempt("sh", "-c", f"{TANDEM} doctor --url {stray.url} --url {others[0].url} >&2")
    assert Step(advice).action == "choose" and f"backup --stale --url {stray.url}" in advice, advice

    save, add = re.findall(r"tandem (\w+ --json.*?\.jsonl)", remedy)
    sandbox.run("sh", "-c", f"{TANDEM} {save}")
    kill(stray.process)
    first.restart()
    sandbox.run("sh", "-c", f"{TANDEM} {add} --url {first.url}")
    assert first.contents("bob") == ["old", "stray"]


def test_a_restored_node_ignores_the_claims_of_old_members(sandbox):
    first, others = grow_to_three_nodes(sandbox)
    sandbox.run(TANDEM, "backup", "saved", f"--url={first.url}")
    for node in (first, *others):
        kill(node.process)
    sandbox.run(TANDEM, "restore", "saved", "--id=a", "--data=restored")
    restored = start(sandbox, "a", first.address, "--data=restored")
    for node in others:
        node.launch()
    wait_for_http(f"{others[0].url}/readyz")

    # Each of these writes sends the restored node an append of the old cluster.
    for number in range(20):
        store(others[0], f"elsewhere {number}")
        assert post(restored, f"new {number}").status_code == 201
    assert claim_on(restored) is None


def test_the_snapshot_of_a_voter_of_a_pair_assigns_no_id_again(sandbox):
    nodes = sandbox.cluster(2)
    voter = nodes[0]
    kept = store(voter, "kept")
    kill(voter.process)
    shutil.copytree(sandbox.directory / "tandem-a", sandbox.directory / "snapshot")
    voter.restart()
    lost = [store(find_primary(nodes), f"lost {number}") for number in range(10)]
    for node in nodes:
        kill(node.process)

    survivor = Node(sandbox, TANDEM, voter.address, *voter.flags[2:], "--data=snapshot")
    wait_for_http(f"{survivor.url}/livez")
    wait_until("the promotion", lambda: sandbox.attempt(TANDEM, "promote", "--accept-loss", "--url", voter.url)[0] == 0)
    new = [store(survivor, f"new {number}") for number in range(10)]
    assert min(new) > max(lost)
    for cursor in (kept, max(lost)):
        page = survivor.read(f"/messages?recipient=bob&after={cursor}").json()
        assert [message["id"] for message in page["messages"]] == new

    # The other voter has the only copy of the lost messages. It keeps them, and stops the node on the snapshot.
    nodes[1].launch()
    assert survivor.process.wait(TIMEOUT) != 0
    assert max(lost) <= nodes[1].status()["lastIndex"] < min(new)
