"""Disasters in which the advice of a single node loses acknowledged messages."""

import concurrent.futures

import advice_cases
import log_files
import pytest
from disasters import Disaster
from harness import TIMEOUT
from recovery import Operator
from rounds import cluster_under_traffic, recover_and_check


def leave_a_voter_behind(cluster, ledger):
    """Returns the primary and the voter, which is stopped and lacks the latest messages."""
    ledger.advance()
    primary = cluster.primary()
    behind = next(machine for machine in cluster.machines if machine.kind == "voter" and machine is not primary)
    behind.stop()
    ledger.advance(10)
    return primary, behind


def recent_record(machine):
    return log_files.records(machine.directory)[-5]


def a_slow_boot_is_not_taken_for_a_loss(directory):
    with cluster_under_traffic(directory, "abc") as (cluster, ledger):
        booting, behind = leave_a_voter_behind(cluster, ledger)
        [damaged] = set(cluster.machines) - {booting, behind}
        disaster, operator = Disaster(cluster), Operator(cluster)
        disaster.strike(booting, damaged)
        disaster.cut_log(damaged, recent_record(damaged))
        behind.start()
        damaged.start()
        damaged.process.wait(TIMEOUT)
        operator.explain_exit(damaged)

        step = operator.ask()
        assert (step.action, step.nodes, step.announced_loss()) == ("start", [booting.name], None)
        assert recover_and_check(disaster, operator, ledger) == {}
        assert operator.announced_losses() == []


def the_only_copy_is_not_replaced_without_a_warning(directory):
    with cluster_under_traffic(directory, "abw") as (cluster, ledger):
        primary, _ = leave_a_voter_behind(cluster, ledger)
        disaster, operator = Disaster(cluster), Operator(cluster)
        disaster.strike(primary)
        disaster.lose_identity(primary)

        lost = recover_and_check(disaster, operator, ledger)
        assert len(lost) >= 9
        [warning] = [step for step in operator.steps if step.announced_loss()]
        assert warning.action == "promote"
        assert "Keep that directory" in warning.text, warning.text
        [kept] = primary.disk.glob("data.*/log")
        assert lost.keys() <= log_files.readable_contents(kept.parent)


def a_learner_with_every_message_is_promoted(directory):
    with cluster_under_traffic(directory, "abwl") as (cluster, ledger):
        primary, _ = leave_a_voter_behind(cluster, ledger)
        with ledger.sending:
            cluster["l"].contents("bob")
            disaster, operator = Disaster(cluster), Operator(cluster)
            disaster.strike(primary)
        disaster.lose_machine(primary)

        assert recover_and_check(disaster, operator, ledger) == {}
        assert operator.promoted is cluster["l"]


def a_degraded_primary_keeps_its_log_if_the_scrubber_finds_corruption(directory):
    with cluster_under_traffic(directory, "abw") as (cluster, ledger):
        primary, _ = leave_a_voter_behind(cluster, ledger)
        record = recent_record(primary)
        disaster, operator = Disaster(cluster), Operator(cluster)
        disaster.corrupt(primary, record)

        # The primary may still have the entry in memory.
        assert recover_and_check(disaster, operator, ledger).keys() <= record.contents


def a_degraded_primary_that_restarts_loses_only_its_corrupt_entry(directory):
    with cluster_under_traffic(directory, "abw") as (cluster, ledger):
        primary, _ = leave_a_voter_behind(cluster, ledger)
        record = recent_record(primary)
        disaster, operator = Disaster(cluster), Operator(cluster)
        disaster.strike(primary)
        disaster.corrupt(primary, record)

        assert recover_and_check(disaster, operator, ledger).keys() == record.contents


CASES = [
    a_slow_boot_is_not_taken_for_a_loss,
    the_only_copy_is_not_replaced_without_a_warning,
    a_learner_with_every_message_is_promoted,
    a_degraded_primary_keeps_its_log_if_the_scrubber_finds_corruption,
    a_degraded_primary_that_restarts_loses_only_its_corrupt_entry,
    *advice_cases.CASES,
]


@pytest.fixture(scope="module")
def finished_runs(tmp_path_factory):
    """The cases mostly wait, so they run at once."""
    with concurrent.futures.ThreadPoolExecutor(len(CASES)) as pool:
        return {case: pool.submit(case, tmp_path_factory.mktemp("case")) for case in CASES}


@pytest.mark.parametrize("case", CASES)
def test_case(finished_runs, case):
    finished_runs[case].result()
