"""The manual's ways from one node to three leave no machine that could form a second cluster."""

import re
import shlex

import pytest
from harness import RELAXED, ROOT, TANDEM, Node, Sandbox, kill, wait_for_http, wait_until


class Machines:
    """Stands for the manual's three machines."""

    def __init__(self, sandbox: Sandbox) -> None:
        self.sandbox = sandbox
        self.addresses = {name: f"127.0.0.1:{sandbox.port()}" for name in "abc"}

    def join_flags(self, page: str, heading: str) -> list[str]:
        """The join list of the first example under the heading, as flags or as a variable."""
        section = (ROOT / f"docs/operate/{page}.md").read_text().split(f"# {heading}\n")[1]
        lists = re.findall(r"(?:--join |TANDEM_JOIN=)(\S+)", section.split("```")[1])
        own = {f"10.0.0.{number}:12345": address for number, address in enumerate(self.addresses.values(), 1)}
        return [f"--join={own[address]}" for addresses in lists for address in addresses.split(",")]

    def start(self, name: str, *flags: str) -> Node:
        node = Node(self.sandbox, TANDEM, self.addresses[name], f"--id={name}", *flags, *RELAXED)
        wait_for_http(f"{node.url}/livez")
        return node

    def check(self, flags: list[str]) -> None:
        """Adds two nodes to `a`, and then boots it first, without its volume."""
        first = self.start("a", *flags)
        others = [self.start(name, *flags) for name in "bc"]
        wait_until("three voters", lambda: [member["kind"] for member in first.status()["members"]] == ["voter"] * 3)
        assert [node.contents("bob") for node in others] == [["hello"]] * 2
        for node in (first, *others):
            kill(node.process)

        empty = self.start("a", "--data=unmounted", *flags)
        wait_until("its join request", lambda: "joining" in [problem["name"] for problem in empty.status()["problems"]])
        assert empty.status()["health"] == "unavailable"
        for node in others:
            node.launch()
        wait_until("the refusal", lambda: "--rejoin" in str(empty.status()["problems"]))
        assert empty.request("POST", "/messages?sender=alice&recipient=bob", data="lost").status_code == 503
        kill(empty.process)
        first.restart()
        assert first.contents("bob") == ["hello"]


@pytest.fixture
def machines(sandbox: Sandbox) -> Machines:
    return Machines(sandbox)


@pytest.mark.parametrize("heading", ["Restore a cluster", "Give every node the join list"])
def test_restored_node(sandbox: Sandbox, machines: Machines, heading: str) -> None:
    [lost] = sandbox.cluster(1, "--data=lost")
    lost.send("hello")
    sandbox.run(TANDEM, "backup", "saved", f"--url={lost.url}")
    kill(lost.process)
    sandbox.run(TANDEM, "restore", "saved", "--id=a", "--data=tandem-a")
    machines.check(machines.join_flags("recovery", heading))


def test_promoted_node(sandbox: Sandbox, machines: Machines) -> None:
    voters = [f"--voter={name}={address}" for name, address in machines.addresses.items()]
    survivor = machines.start("a", *voters)
    lost = [machines.start(name, f"--data=lost-{name}", *voters) for name in "bc"]
    wait_for_http(f"{survivor.url}/readyz")
    survivor.send("hello")
    assert survivor.contents("bob") == ["hello"]
    for node in lost:
        kill(node.process)
    wait_until("no primary", lambda: survivor.status()["leader"] is None)
    for command in ["promote --accept-loss", "member remove b", "member remove c"]:
        sandbox.run(TANDEM, *shlex.split(command), f"--url={survivor.url}")
    kill(survivor.process)
    machines.check(machines.join_flags("recovery", "Give every node the join list"))


def test_single_node_that_grows(sandbox: Sandbox, machines: Machines) -> None:
    [single] = sandbox.cluster(1)
    single.send("hello")
    kill(single.process)
    machines.check(machines.join_flags("deployment", "Grow from one node to three"))
