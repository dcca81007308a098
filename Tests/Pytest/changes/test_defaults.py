"""A queue's job stays until a worker acknowledges it, unless it expires, or somebody asks to drop it."""

import json
import os

import pytest
from harness import TANDEM, Node, Sandbox, find_primary, wait_until
from test_changes import JSON, queue, send, work

# The nodes are upgraded from this program.
RELEASED = os.environ.get("RELEASED_TANDEM", TANDEM)
MIB = 1 << 20


def stored(node: Node, recipient: str) -> list[int]:
    return [message["id"] for message in node.messages(recipient)]


def order(node: Node, kind: str) -> list[int]:
    return send(node, "orders", attributes={"kind": kind})


def compact(node: Node, through: int) -> None:
    """Stores and deletes large messages until compaction has removed this one."""

    def is_removed() -> bool:
        [filler] = send(node, "filler", 1, content="." * 500_000)
        node.request("DELETE", f"/messages/{filler}")
        return node.request("GET", f"/messages/{through}").status_code == 410

    wait_until("a compaction", is_removed)


def apply_file(node: Node, setup: JSON, *options: str, program: str = TANDEM) -> str:
    file = node.sandbox.write("tandem.json", json.dumps({"version": 2} | setup))
    return node.sandbox.run(program, "apply", "-f", file, *options, f"--url={node.url}")


def transfer(node: Node, name: str) -> None:
    """A new primary refuses until it has heard from the target."""
    wait_until("the transfer", lambda: node.sandbox.attempt(TANDEM, "transfer", name, f"--url={node.url}")[0] == 0)


@pytest.fixture
def node(sandbox: Sandbox) -> Node:
    return sandbox.cluster(1, tuning=("--segment-size=1MiB", "--election-timeout=1s"))[0]


@pytest.mark.parametrize("change", [[], ["remove"], ["set", "--to=other"], ["set", "--any=match"]])
def test_a_cleanup_leaves_the_messages_that_its_queue_rejects_to_the_policy(node: Node, change: list[str]) -> None:
    queue(node, "create", "billing", "--to=orders", "--match=kind=paid", "--remove-handled=0s")
    rejected, paid = order(node, "open"), order(node, "paid")
    assert work(node, "billing") == paid
    if change:
        queue(node, change[0], "billing", *change[1:])
    compact(node, paid[-1])
    assert stored(node, "orders") == rejected
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("the policy", lambda: not stored(node, "orders"))


def test_queue_set_creates_a_queue_whose_jobs_outlast_the_policy(node: Node) -> None:
    queue(node, "set", "kept", "--to=kept")
    queue(node, "set", "plain", "--to=plain", "--keep=false")
    queue(node, "set", "plain", "--attempts=3")
    jobs = send(node, "kept")
    send(node, "plain")
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("the policy", lambda: not stored(node, "plain"))
    assert work(node, "kept") == jobs


def test_the_size_of_the_policy_refuses_senders_unless_it_is_told_to_drop(node: Node) -> None:
    queue(node, "set", "jobs", "--to=jobs", "--keep=true")
    node.call("PUT", "/retention", {"maxBytes": 4 * MIB})
    accepted: list[int] = []

    def is_refused() -> bool:
        response = node.request(
            "POST", "/messages", json={"sender": "a", "recipient": "jobs", "content": "." * 200_000}
        )
        assert response.status_code in (201, 507) and not node.get("/consumers/jobs").json()["gap"]
        accepted.extend([response.json()["id"]] if response.ok else [])
        return not response.ok

    wait_until("a refusal", is_refused)
    assert stored(node, "jobs") == accepted
    assert node.call("PUT", "/retention", {"maxBytes": 4 * MIB, "whenFull": "drop"}).json()["whenFull"] == "drop"

    def has_dropped() -> bool:
        node.request("POST", "/messages", json={"sender": "a", "recipient": "jobs", "content": "." * 200_000})
        return bool(node.get("/consumers/jobs").json()["gap"])

    wait_until("a loss", has_dropped)
    setup = {"retention": {"maxBytes": "4MiB"}}
    assert "whenFull" in apply_file(node, setup)
    assert node.get("/retention").json()["whenFull"] == "refuse"
    assert "whenFull" not in apply_file(node, setup)


def test_moved_dead_letters_outlast_the_policy_but_not_a_rule(node: Node) -> None:
    queue(node, "create", "jobs", "--dead-to=failed")
    send(node, "jobs")
    work(node, "jobs", "nack", dead=True)
    node.wait_for(2, "failed")
    send(node, "other")
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("the policy", lambda: not stored(node, "other"))
    assert len(stored(node, "failed")) == 2
    node.call("PUT", "/retention/rules/failed", {"recipient": "failed", "maxAge": "1s"})
    wait_until("the rule", lambda: not stored(node, "failed"))


def test_a_replaced_marker_stays_hidden_when_the_new_one_is_deleted(node: Node) -> None:
    # So much live data that compaction does not pay.
    send(node, "history", 1, content="." * 500_000)
    node.call("PUT", "/retention/rules/read", {"recipientPrefix": "read.", "maxMessages": 1})
    new = send(node, "read.ann")[-1]
    wait_until("the limit", lambda: stored(node, "read.ann") == [new])
    node.call("DELETE", f"/messages/{new}")
    for step in lambda: None, node.restart:
        step()
        # Once the node hides a later marker, it has also seen the deletion.
        send(node, "read.bob")
        wait_until("the limit", lambda: len(stored(node, "read.bob")) == 1)
        assert stored(node, "read.ann") == []


QUEUES: JSON = {
    "billing": {"recipient": "orders", "match": {"kind": ["paid"]}, "removeHandled": "0s"},
    "mail": {"deadTo": "failed"},
    "kept": {"removeHandled": None, "keep": True},
    "audit": {"recipient": "mail", "removeHandled": None},
    "wide": {"recipientPrefix": "room.", "ordered": True, "removeHandled": "1d"},
}


def test_a_rolling_upgrade_loses_and_repeats_no_job_of_any_kind_of_queue(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3, tuning=("--segment-size=1MiB", "--election-timeout=1s"), program=RELEASED)
    setup = {"queues": QUEUES, "retention": {"maxAge": "1h", "maxBytes": "1GiB"}}
    apply_file(nodes[0], setup, program=RELEASED)
    owed: dict[str, list[int]] = {name: [] for name in QUEUES}
    rejected: list[int] = []

    def run_jobs_and_leave_a_backlog(node: Node) -> None:
        for name, jobs in owed.items():
            assert work(node, name) == jobs, name
        mail = send(node, "mail")
        owed.update(billing=order(node, "paid"), mail=mail, audit=mail, kept=send(node, "kept"))
        owed["wide"] = send(node, "room.1", group="g")

    # Each version leads in turn, and reads the former filters that the other has stored.
    for number, node in enumerate(nodes):
        run_jobs_and_leave_a_backlog(node)
        node.program = TANDEM
        node.stop_and_restart()
        for leader in node, nodes[-1]:
            transfer(leader, "abc"[nodes.index(leader)])
            for kinds in ["paid", f"other{number}"], ["paid"]:
                leader.call("PATCH", "/consumers/billing", {"match": {"kind": kinds}})
            run_jobs_and_leave_a_backlog(leader)
    primary = find_primary(nodes)
    rejected += order(primary, "open")
    [*_, handled] = owed["billing"]
    run_jobs_and_leave_a_backlog(primary)
    compact(primary, handled)
    for node in nodes:
        assert stored(node, "orders") == rejected + owed["billing"]
    run_jobs_and_leave_a_backlog(primary)
    for program in TANDEM, RELEASED:
        assert "~" not in apply_file(primary, setup, "--dry-run", program=program)
