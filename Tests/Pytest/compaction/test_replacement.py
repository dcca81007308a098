"""Nodes die after the log was trimmed, and one is replaced."""

import shutil

import pytest
from garbage import handle_jobs
from harness import TANDEM, Node, Sandbox, kill, wait_for_http, wait_until

TUNING = ("--segment-size=1MiB", "--election-timeout=1s")


def start_trimmed(sandbox: Sandbox, size: int, dead: int, witness: bool = False) -> list[Node]:
    """Returns the survivors of a cluster whose last voters have died. The first is the primary."""
    nodes: list[Node] = sandbox.cluster(size, tuning=TUNING, witness=witness)
    primary = nodes[0]
    wait_until("the primary", lambda: primary.request("POST", "/leader", json={"to": "a"}).ok)
    primary.send("old")
    handle_jobs(primary, megabytes=4)
    wait_until("a trim", lambda: primary.status()["storage"]["oldestIndex"] > 20)
    victims = nodes[size - dead : size]
    for node in victims:
        kill(node.process)
    if not witness:
        # A node forgets the memberships before its snapshot when it restarts.
        primary.restart()
        wait_until("the primary", lambda: primary.request("POST", "/leader", json={"to": "a"}).ok)
    return [node for node in nodes if node not in victims]


def join(sandbox: Sandbox, primary: Node, name: str, *flags: str) -> Node:
    node = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--id", name, "--join", primary.url, *TUNING, *flags)
    wait_for_http(f"{node.url}/readyz")
    return node


def votes(primary: Node, name: str) -> bool:
    return any(member["id"] == name and member["kind"] == "voter" for member in primary.status()["members"])


def stores(node: Node, copies: int) -> bool:
    return bool(node.request("POST", f"/messages?sender=a&recipient=b&copies={copies}", data="x").ok)


def waiting_notice(primary: Node) -> str:
    return "".join(notice["detail"] for notice in primary.status()["notices"] if notice["name"] == "learner-waiting")


@pytest.mark.parametrize("reuses_name", [True, False], ids=["same_name", "new_name"])
@pytest.mark.parametrize(("size", "dead", "witness"), [(5, 2, False), (3, 1, False), (2, 1, True)])
def test_the_replacement_votes(sandbox: Sandbox, size: int, dead: int, witness: bool, reuses_name: bool) -> None:
    primary, *_ = start_trimmed(sandbox, size, dead, witness)
    lost = "abcde"[size - 1]
    name = lost if reuses_name else "new"
    if reuses_name:
        shutil.rmtree(sandbox.directory / f"tandem-{lost}")
        node = join(sandbox, primary, name, "--rejoin")
    else:
        wait_until("the removal", lambda: primary.request("DELETE", f"/members/{lost}").ok)
        node = join(sandbox, primary, name)
    wait_until("its vote", lambda: votes(primary, name))
    wait_until("an up-to-date voter", lambda: stores(primary, copies=2))

    kill(primary.process)
    wait_until("a write after one more failure", lambda: stores(node, copies=1))
    assert node.contents("bob") == ["old"]


@pytest.mark.parametrize(
    ("size", "dead", "witness", "remedy"),
    [(5, 2, False, "tandem member remove d"), (3, 1, False, "tandem member remove c"), (2, 1, True, "remove a voter")],
)
def test_a_waiting_learner_is_explained(sandbox: Sandbox, size: int, dead: int, witness: bool, remedy: str) -> None:
    primary, *_ = start_trimmed(sandbox, size, dead, witness)
    join(sandbox, primary, "new")
    wait_until("the notice", lambda: remedy in waiting_notice(primary))

    primary.call("DELETE", f"/members/{'abcde'[size - dead]}")
    wait_until("its vote", lambda: votes(primary, "new"))
    wait_until("the end of the notice", lambda: not waiting_notice(primary))
