"""A witness allows single copies only if an operator has chosen that."""

from harness import RELAXED, TANDEM, Node, Sandbox, find_primary, kill, wait_for_http, wait_until


def kinds(node: Node) -> list[str]:
    return sorted(member["kind"] for member in node.status()["members"])


def restart_with(nodes: list[Node], *flags: str) -> None:
    for node in nodes:
        kill(node.process)
        node.flags = [flag for flag in node.flags if not flag.startswith("--min-copies")] + list(flags)
        node.launch()
    for node in nodes:
        wait_for_http(f"{node.url}/readyz")


def test_no_node_forms_a_cluster_with_a_witness_without_the_choice(sandbox: Sandbox) -> None:
    at = {name: f"127.0.0.1:{sandbox.port()}" for name in "abw"}
    members = [f"--voter=a={at['a']}", f"--voter=b={at['b']}", f"--witness=w={at['w']}"]
    for name, flags in [("a", members), ("w", members), ("w", [f"--join={at['a']}", members[2]])]:
        status, errors = sandbox.attempt(TANDEM, "serve", f"--id={name}", f"--listen={at[name]}", *flags)
        assert status == 2 and "--min-copies" in errors and "With 2," in errors and "With 1," in errors, errors
        assert not (sandbox.directory / f"tandem-{name}").exists()


def test_a_pair_admits_a_witness_only_once_it_has_the_choice_itself(sandbox: Sandbox) -> None:
    pair = sandbox.cluster(2)
    at = f"127.0.0.1:{sandbox.port()}"
    flags = ["--id=w", f"--join={pair[0].url}", f"--witness=w={at}", "--min-copies=2", *RELAXED]
    witness = Node(sandbox, TANDEM, at, *flags)
    wait_for_http(f"{witness.url}/livez")
    wait_until("the refusal", lambda: "started without --min-copies" in str(witness.status()["problems"]))
    assert kinds(pair[0]) == ["voter", "voter"]

    restart_with(pair, "--min-copies=2")
    wait_for_http(f"{witness.url}/readyz")
    primary = find_primary(pair)
    kill(next(node for node in pair if node is not primary).process)
    wait_until("a degraded pair", lambda: primary.status()["degraded"])
    assert primary.request("POST", "/messages?sender=a&recipient=b", data="1").status_code == 503


def test_a_running_cluster_restarts_and_replaces_its_witness_without_the_choice(sandbox: Sandbox) -> None:
    *pair, witness = nodes = sandbox.cluster(2, witness=True)
    restart_with(nodes)
    kill(witness.process)
    flags = ["--id=w", "--data=empty", f"--join={pair[0].url}", "--rejoin", f"--witness=w={witness.url}", *RELAXED]
    wait_for_http(f"{Node(sandbox, TANDEM, witness.address, *flags).url}/readyz")
    primary = find_primary(pair)
    kill(next(node for node in pair if node is not primary).process)
    wait_until("a degraded pair", lambda: primary.status()["degraded"])
    assert primary.call("POST", "/messages?sender=a&recipient=b", 1).headers["Durability"] == "fsync; copies=1"
