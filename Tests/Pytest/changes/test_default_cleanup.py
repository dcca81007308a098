"""The default cleanup of a day reaches a history only if a user has chosen it."""

import pytest
from clocks import TravellingNode
from harness import TANDEM, Node, Sandbox
from tandem_client import Tandem
from test_changes import JSON, names, queue, send, work
from test_defaults import RELEASED, apply_file
from test_histories import attempt, attempt_file, cleanup

CHOICE = """\
tandem: this queue would delete each message to parcel.* a day after it was sent, once it is handled. Choose one:
  --remove-handled 1d     they are jobs
  --remove-handled 90d    others read them too, so keep them as long as the policy does
"""
RISK = "this queue would delete each message to"


@pytest.fixture
def aged(sandbox: Sandbox) -> Node:
    """A node with a policy of 90 days, whose messages to `ops` and to `mail` are a week old."""
    node: Node = sandbox.cluster(1, node_type=TravellingNode)[0]
    node.call("PUT", "/retention", {"maxAge": "90d"})
    send(node, "ops")
    send(node, "mail")
    node.restart()
    return node


def test_the_command_asks_before_the_default_reaches_other_recipients(node: Node) -> None:
    node.call("PUT", "/retention", {"maxAge": "90d"})
    queue(node, "create", "jobs")
    assert attempt(node, "queue", "set", "jobs", "--to-prefix=parcel.") == (1, CHOICE)
    for selector in ["--to=ops"], ["--to=jobs", "--to=ops"], ["--any=to", "--to=ops", "--skip", "--yes"]:
        status, errors = attempt(node, "queue", "set", "jobs", *selector)
        assert status == 1 and RISK in errors
    assert node.get("/consumers/jobs").json()["recipient"] == "jobs"
    queue(node, "set", "jobs", "--to=jobs", "--match=kind=paid")
    queue(node, "set", "jobs", "--to=jobs", "--to=ops", "--remove-handled=1d")
    queue(node, "set", "jobs", "--to-prefix=parcel.")
    queue(node, "create", "hourly", "--remove-handled=1h")
    queue(node, "set", "hourly", "--to=other")
    assert [cleanup(node, name) for name in ("jobs", "hourly")] == [("1d", True), ("1h", True)]


@pytest.mark.parametrize("selector", [{"recipient": "ops"}, {"recipients": ["jobs", "ops"]}, {"recipientPrefix": "j"}])
def test_a_file_must_choose_before_the_default_reaches_other_recipients(node: Node, selector: JSON) -> None:
    apply_file(node, {"queues": {"jobs": {}}})
    status, errors = attempt_file(node, {"queues": {"jobs": selector}}, "--force")
    assert status == 1 and RISK in errors
    assert "\n  removeHandled: 1d      they are jobs\n  removeHandled: null    others read them too" in errors
    assert apply_file(node, {"queues": {"jobs": {}}}) == "No changes."
    apply_file(node, {"queues": {"jobs": selector | {"removeHandled": "1d"}}})
    assert apply_file(node, {"queues": {"jobs": selector}}) == "No changes."


def test_the_command_asks_before_a_new_queue_gets_old_messages(aged: Node) -> None:
    assert attempt(aged, "queue", "create", "ops", "--yes") == (1, CHOICE.replace("parcel.*", "ops"))
    assert names(aged) == []
    queue(aged, "create", "ops", "--remove-handled=90d")
    queue(aged, "create", "mail", "--remove-handled=1d")
    for name, age in ("ops", "90d"), ("mail", "1d"):
        assert attempt(aged, "queue", "create", name)[0] == 0
        assert cleanup(aged, name) == (age, True)


def test_a_file_must_choose_before_a_new_queue_gets_old_messages(aged: Node) -> None:
    for options in [], ["--dry-run"], ["--force"]:
        status, errors = attempt_file(aged, {"queues": {"ops": {}, "jobs": {}}}, *options)
        assert status == 1 and errors.count(RISK) == 1 and f"{RISK} ops" in errors and "removeHandled: 90d " in errors
    assert names(aged) == []
    apply_file(aged, {"queues": {"ops": {"removeHandled": "1d"}}})
    assert apply_file(aged, {"queues": {"ops": {}}}) == "No changes."


@pytest.mark.parametrize("age", ["90d", None])
def test_a_file_must_choose_before_an_existing_queue_loses_old_messages(aged: Node, age: str | None) -> None:
    apply_file(aged, {"queues": {name: {"removeHandled": age} for name in ("ops", "young")}})
    queue(aged, "create", "mail", "--after=latest", f"--remove-handled={age or 'off'}")
    assert len(work(aged, "ops")) == 2
    send(aged, "young")
    status, errors = attempt_file(aged, {"queues": {"ops": {}, "mail": {}, "young": {}}}, "--force")
    assert status == 1 and errors.count(RISK) == 1 and f"{RISK} ops" in errors
    assert cleanup(aged, "ops") == (age, True)
    apply_file(aged, {"queues": {"ops": {"removeHandled": "1d"}, "mail": {}, "young": {}}})
    apply_file(aged, {"queues": {"ops": {"attempts": 3}}})
    assert [cleanup(aged, name) for name in ("ops", "mail", "young")] == [("1d", True)] * 3


@pytest.mark.parametrize("options", [["--after=latest"], ["--match=kind=paid"], ["--from=web"]])
def test_a_queue_that_gets_no_old_message_has_the_default(aged: Node, options: list[str]) -> None:
    send(aged, "ops", sender="web", attributes={"kind": "paid"})
    queue(aged, "create", "ops", *options)
    send(aged, "young")
    queue(aged, "create", "young")
    apply_file(aged, {"queues": {"mail": {}}}, "--skip-stored")
    assert [cleanup(aged, name) for name in ("ops", "young", "mail")] == [("1d", True)] * 3


def test_a_queue_whose_messages_have_a_rule_has_the_default(aged: Node) -> None:
    aged.call("PUT", "/retention/rules/ops", {"recipientPrefix": "op", "maxAge": "30d"})
    queue(aged, "create", "ops")
    apply_file(aged, {"queues": {"mail": {}}, "rules": {"mail": {"recipient": "mail", "maxAge": "30d"}}})
    assert [cleanup(aged, name) for name in ("ops", "mail")] == [("1d", True)] * 2


def test_a_worker_starts_on_an_old_backlog_and_its_queue_can_be_continued(aged: Node) -> None:
    assert Tandem(aged.url).queue("ops").create()
    queue(aged, "remove", "ops")
    queue(aged, "create", "ops")
    assert len(work(aged, "ops")) == 2


def test_a_queue_needs_a_choice_to_continue_one_that_kept_old_messages(aged: Node) -> None:
    queue(aged, "create", "ops", "--remove-handled=90d")
    assert len(work(aged, "ops")) == 2
    queue(aged, "remove", "ops")
    assert attempt(aged, "queue", "create", "ops") == (1, CHOICE.replace("parcel.*", "ops"))
    status, errors = attempt_file(aged, {"queues": {"ops": {}}})
    assert status == 1 and RISK in errors and names(aged) == []
    queue(aged, "create", "ops", "--remove-handled=90d")
    assert work(aged, "ops") == []


def test_a_file_and_commands_of_the_last_release_change_nothing_on_old_messages(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, program=RELEASED, node_type=TravellingNode)
    setup: JSON = {"queues": {"ops": {}, "jobs": {"recipients": ["jobs", "mail"]}}, "retention": {"maxAge": "90d"}}
    # This is how 0.17.0 leaves a queue whose default has spread to another recipient.
    node.call("PUT", "/consumers/jobs", {"recipients": ["jobs", "mail"], "removeHandled": "1d"})
    apply_file(node, setup, program=RELEASED)
    backlog = send(node, "ops")
    node.program = TANDEM
    node.stop_and_restart()
    for program in RELEASED, TANDEM:
        assert apply_file(node, setup, "--prune", program=program) == "No changes."
        sandbox.run(program, "queue", "create", "ops", f"--url={node.url}")
        sandbox.run(program, "queue", "set", "jobs", "--to=jobs", "--to=mail", f"--url={node.url}")
    assert not Tandem(node.url).queue("ops").create()
    assert work(node, "ops") == backlog
