"""A primary reports the redundancy of a new voter only once the membership change is committed."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import RELAXED, TANDEM, find_primary, kill, wait_for_http, wait_until
from slow_disks import HANG, SlowDiskNode

# The primary must not report `degraded` merely because it has stopped waiting for the hung disk.
PATIENT = "--degrade-after=60s"


def add_learner(sandbox, primary):
    flags = ["--id", "new", "--join", primary.url, "--learner", *RELAXED]
    learner = SlowDiskNode(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", *flags)
    wait_for_http(f"{learner.url}/readyz")
    return learner


def new_member(primary):
    return next(member for member in primary.status()["members"] if member["id"] == "new")


def findings(node):
    status = node.status()
    return {finding["name"] for finding in status["problems"] + status["notices"]}


@pytest.mark.parametrize(("has_witness", "finding"), [(True, "degraded"), (False, "no-fault-tolerance")])
def test_missing_redundancy_is_reported_until_a_failover_is_possible(sandbox, has_witness, finding):
    pair = sandbox.cluster(2, PATIENT, node_type=SlowDiskNode, witness=has_witness)[:2]
    primary = find_primary(pair)
    [backup] = [node for node in pair if node is not primary]
    learner = add_learner(sandbox, primary)
    if has_witness:
        sandbox.run(TANDEM, "member", "remove", backup.name, "--url", primary.url)
    survivors = [learner] if has_witness else [learner, backup]
    primary.send("kept")
    wait_until("the learner to catch up", lambda: new_member(primary)["lagEntries"] == 0)

    for node in survivors:
        node.delay(HANG)
    with ThreadPoolExecutor() as pool:
        change = pool.submit(sandbox.run, TANDEM, "member", "promote", "new", "--url", primary.url)
        wait_until("the change to begin", lambda: new_member(primary)["kind"] == "voter")
        findings_during_change = findings(primary)
        is_degraded = primary.status()["degraded"]
        for node in survivors:
            node.delay(0)
        change.result()
    assert finding in findings_during_change
    assert is_degraded == has_witness

    wait_until("the redundancy", lambda: finding not in findings(primary))
    kill(primary.process)
    assert find_primary(survivors).contents("bob") == ["kept"]
