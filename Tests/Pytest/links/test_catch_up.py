"""What an operator sees while a node joins."""

import re

from harness import TANDEM, kill, wait_for_http, wait_until
from slow_links import Network


def test_a_joining_node_reports_its_progress_until_it_is_up_to_date(sandbox):
    network = Network(sandbox, "ab", "--election-timeout=1s")
    [primary] = network.start("a")
    for _ in range(80):
        primary.send(*["x" * 4000] * 250)
    assert primary.status()["catchUp"] is None

    # The copy would take 40 s, and advances by a batch of 4 MiB every 2 s.
    network.link("a", "b", bytes_per_second=2_000_000)
    joining = network.launch("b", "--join", primary.url, "--learner")
    wait_for_http(f"http://{joining.address}/livez")

    def estimated_progress():
        progress = joining.status()["catchUp"]
        return progress and progress["secondsLeft"] and progress

    progress = wait_until("an estimate", estimated_progress)
    # Keep the node from finishing during the checks.
    network.link("a", "b", bytes_per_second=100_000)
    assert progress["stage"] == "copying"
    assert 0 < progress["doneEntries"] < 20_000 <= progress["totalEntries"] <= primary.status()["commitIndex"]
    assert not joining.is_ready()
    table = sandbox.run(TANDEM, "status", "--url", primary.url, "--secret", network.secret.path)
    assert re.search(r"(?m)^b: catching up: copying, \d+ of \d+ entries \(\d+%\)", table), table

    network.link("a", "b")
    wait_until("readiness", joining.is_ready)
    wait_until("the end of the catch-up", lambda: joining.status()["catchUp"] is None)


def test_a_node_that_loses_its_primary_says_that_its_copy_is_incomplete(sandbox):
    network = Network(sandbox, "ab", "--election-timeout=1s")
    [primary] = network.start("a")
    for _ in range(40):
        primary.send(*["x" * 4000] * 250)
    network.link("a", "b", bytes_per_second=2_000_000)
    joining = network.launch("b", "--join", primary.url, "--learner")
    wait_for_http(f"http://{joining.address}/livez")
    wait_until("the first batch", lambda: joining.status()["lastIndex"] > 250)

    kill(primary.process)
    wait_until("the advice", lambda: "run tandem doctor" in str(joining.status()["problems"]))
    status = joining.status()
    assert status["catchUp"]["stage"] == "copying"
    assert status["mayLackAfter"] <= status["lastIndex"] < status["catchUp"]["totalEntries"]
