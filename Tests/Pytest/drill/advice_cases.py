"""Ordinary troubles, as an operator meets them who knows only what the doctor prints."""

import pytest
from balancer import Balancer
from disasters import Disaster
from harness import wait_until
from machines import POLL_SECONDS, can_mount
from recovery import Operator
from rounds import cluster_under_traffic
from steps import commands_in


def advice(cluster, *options):
    """The doctor's text, once it has a step for a cluster that has settled."""
    operator = Operator(cluster)

    def text():
        status, output, errors = operator.attempt("doctor", *options, *cluster.credentials)
        is_settled = status == 1 and "Another member reaches" not in output
        return [(output, errors)] if is_settled else []

    [(output, errors)] = wait_until("a step", text, pause=POLL_SECONDS)
    return output, errors


def a_promotion_does_not_go_through_a_balancer(directory):
    with cluster_under_traffic(directory, "abcl") as (cluster, ledger):
        learner, primary = cluster["l"], cluster.primary()
        behind, other = [machine for machine in cluster.machines if machine not in (learner, primary)]
        behind.stop()
        ledger.advance()
        learner.contents("bob")
        Disaster(cluster).strike(primary, other)
        behind.start()
        balancer = Balancer(cluster)
        balancer.machines = [learner]
        text, _ = advice(cluster, f"--url={balancer.url}", f"--lost={primary.name}", f"--lost={other.name}")
        assert "Next: promote l," in text, text

        balancer.machines = [behind]
        for command in commands_in(text)[:-1]:
            Operator(cluster).run(*command)
        assert cluster.primary() is learner


def a_replacement_names_options_and_duties_instead_of_a_command(directory):
    with cluster_under_traffic(directory, "al") as (cluster, _):
        cluster["l"].lose()
        wait_until("the loss", lambda: "member-unreachable" in cluster["a"].problems(), pause=POLL_SECONDS)
        text, errors = advice(cluster, f"--url={cluster['a'].url}", "--lost=l")
        assert "tandem serve" not in text and f"Add --join {cluster['a'].url} --rejoin --learner" in text, text
        assert 'remove --rejoin: see "Replace a node"' in text, text
        assert errors == ""


def a_full_disk_needs_a_step(directory):
    if not can_mount():
        pytest.skip("this machine can't mount a file system")
    with cluster_under_traffic(directory, "a", has_small_disks=True) as (cluster, _):
        Disaster(cluster).fill_disks(cluster.machines)
        status, text, _ = Operator(cluster).attempt("doctor", f"--url={cluster['a'].url}")
        assert status == 1 and "Next: free disk space on a." in text, text


def a_full_survivor_gets_space_before_its_promotion(directory):
    if not can_mount():
        pytest.skip("this machine can't mount a file system")
    with cluster_under_traffic(directory, "al", has_small_disks=True) as (cluster, _):
        disaster, operator = Disaster(cluster), Operator(cluster)
        disaster.fill_disks([cluster["l"]])
        disaster.strike(cluster["a"])
        disaster.lose_machine(cluster["a"])
        operator.recover()
        assert [action for action in operator.actions() if action in ("free", "promote")][:2] == ["free", "promote"]


def a_hung_node_is_restarted_and_a_mistyped_port_is_named(directory):
    with cluster_under_traffic(directory, "al") as (cluster, _):
        cluster["l"].hang()
        wait_until("the silence", lambda: "member-unreachable" in cluster["a"].problems(), pause=POLL_SECONDS)
        typo = f"http://127.0.0.1:{cluster.sandbox.port()}"
        text, _ = advice(cluster, f"--url={cluster['a'].url}", f"--url={typo}")
        assert f"l at {cluster['l'].url}: accepted the connection" in text and "Next: restart l," in text, text
        assert f"{typo}: connection refused." in text, text


def a_node_with_another_secret_is_named(directory):
    with cluster_under_traffic(directory, "al", is_secured=True) as (cluster, _):
        odd = cluster["l"]
        odd.lose()
        secret = directory / "other.secret"
        Operator(cluster).run("secret", "new", secret)
        odd.remove_options("--secret")
        odd.flags.append(f"--secret={secret}")
        odd.use_tls(f"{secret}.ca.pem", "none")
        odd.start()
        text, _ = advice(cluster, f"--url={cluster['a'].url}", "--lost=l")
        assert text.startswith("a is the primary. l denies access.\n"), text
        assert "Next: correct l," in text and "Don't name l as lost" in text, text


CASES = [
    a_promotion_does_not_go_through_a_balancer,
    a_replacement_names_options_and_duties_instead_of_a_command,
    a_full_disk_needs_a_step,
    a_full_survivor_gets_space_before_its_promotion,
    a_hung_node_is_restarted_and_a_mistyped_port_is_named,
    a_node_with_another_secret_is_named,
]
