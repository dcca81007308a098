"""The primary is lost while a node has its snapshot, but only some of the carries that follow it."""

from garbage import handle_jobs
from harness import TANDEM, kill, wait_for_http, wait_until
from slow_links import Network


def test_a_survivor_without_its_carries_says_so_and_a_complete_node_keeps_its_log(sandbox):
    network = Network(sandbox, "abc", "--election-timeout=2s")
    [primary] = network.start("a")
    survivor, complete = (network.launch(name, "--learner", "--join", primary.url) for name in "bc")
    for node in (survivor, complete):
        wait_for_http(f"http://{node.address}/readyz")
    old = [f"{number:05}" * 10_000 for number in range(20)]
    primary.send(*old)
    target = ("--url", survivor.url, "--secret", network.secret.path)
    sandbox.run(TANDEM, "backup", *target, "earlier.backup")
    assert complete.contents("bob") == old
    kill(survivor.process)
    kill(complete.process)

    handle_jobs(primary, megabytes=8)
    wait_until("a trim", (sandbox.directory / "tandem-a/base").exists)
    network.link("a", "b", bytes_per_second=20_000)
    survivor.launch()
    wait_until("the snapshot", (sandbox.directory / "tandem-b/base").exists)
    kill(primary.process)

    warning = "not finished catching up from a snapshot"
    wait_until("the warning in /status", lambda: warning in str(survivor.status()["problems"]))
    wait_until("the refusal", lambda: warning in sandbox.attempt(TANDEM, "promote", *target)[1])
    status, errors = sandbox.attempt(TANDEM, "backup", "--stale", *target, "earlier.backup")
    assert status == 1 and "Use another name" in errors
    assert warning in sandbox.run(TANDEM, "backup", "--stale", *target, "rest.backup")
    assert warning in sandbox.run(TANDEM, "restore", "rest.backup", "--data", "restored")
    assert "any id" in sandbox.run(TANDEM, "promote", "--accept-loss", *target)

    complete.launch()
    wait_for_http(f"http://{complete.address}/livez")
    wait_until("the divergence", lambda: "promoted-apart" in complete.problems())
    sandbox.run(TANDEM, "backup", "--stale", "--url", complete.url, "--secret", network.secret.path, "all.backup")
    report = sandbox.run(TANDEM, "restore", "--check", "all.backup")
    assert warning not in report
    assert all(text.encode() in (sandbox.directory / "all.backup").read_bytes() for text in old)
