"""No change that omits `removeHandled` brings messages that are older than a day under the default cleanup."""

import json
import os
import random
from collections.abc import Iterator

import pytest
from clocks import TravellingNode
from harness import TANDEM, Node, Sandbox, find_primary, kill
from proxy import Connection, Proxy
from test_changes import JSON, names, queue, send, work
from test_default_cleanup import CHOICE, RISK
from test_defaults import RELEASED, apply_file, compact, stored
from test_histories import attempt, attempt_file, cleanup

SEEDS = range(20 if os.environ.get("TANDEM_LONG_TESTS") == "1" else 1)
REFUSAL = (1, CHOICE.replace("parcel.*", "ops"))
# The first three match no old message.
FILTERS: list[JSON] = [
    {"sender": "alertmanager"},
    {"match": {"kind": ["payed"]}},
    {"sender": "web", "match": {"kind": ["lost"]}},
    {"sender": "web"},
    {"match": {"kind": ["paid"]}},
    {},
]


def start(sandbox: Sandbox, program: str = TANDEM) -> Node:
    """A node with a policy of 90 days. A restart makes its messages a week old."""
    node: Node = sandbox.cluster(1, program=program, node_type=TravellingNode)[0]
    node.call("PUT", "/retention", {"maxAge": "90d"})
    return node


def send_history(node: Node, recipient: str) -> list[int]:
    paid = send(node, recipient, sender="web", attributes={"kind": "paid"})
    return paid + send(node, recipient, attributes={"kind": "lost"})


@pytest.fixture
def aged(sandbox: Sandbox) -> Node:
    node = start(sandbox)
    send_history(node, "ops")
    node.restart()
    return node


@pytest.fixture
def proxy(aged: Node) -> Iterator[Proxy]:
    def refuse_previews(request: Connection) -> tuple[int, dict[str, str], bytes] | None:
        return (403, {}, b"Forbidden") if request.path.startswith("/preview") else None

    with Proxy(aged.url) as proxy:
        proxy.intercept = refuse_previews
        yield proxy


def change_randomly(node: Node, name: str, chance: random.Random) -> tuple[int, str]:
    """Changes the queue of a recipient, or a second one for it."""
    selection = chance.choice(FILTERS)
    options = [f"--to={name}"]
    options += [f"--from={selection['sender']}"] if "sender" in selection else []
    options += [f"--match=kind={kind}" for kind in selection.get("match", {}).get("kind", [])]
    replacing = [*options, "--any=from", "--any=match", "--skip"]
    setup = {"queues": {name: selection}, "removed": {"queues": [f"{name}-second"]}}
    commands = [
        ["create", name, *options],
        ["create", name, *options, *chance.choice([[], ["--after=latest"]])],
        ["set", name, *replacing],
        ["set", chance.choice([name, f"{name}-second"]), *replacing],
        ["remove", name],
        None,
        None,
    ]
    if command := chance.choice(commands):
        return attempt(node, "queue", *command)
    return attempt_file(node, setup, *chance.choice([[], ["--force"], ["--force", "--skip-stored"]]))


@pytest.mark.parametrize("seed", SEEDS)
def test_random_changes_lose_no_old_message(sandbox: Sandbox, seed: int) -> None:
    chance = random.Random(seed)
    # After a restart, a node removes nothing by age until another one confirms its clock.
    nodes = sandbox.cluster(2, tuning=("--segment-size=1MiB", "--election-timeout=3s"), node_type=TravellingNode)
    node = find_primary(nodes)
    node.call("PUT", "/retention", {"maxAge": "90d"})
    histories = {name: send_history(node, name) for name in (f"ops{number}" for number in range(10))}
    [marker] = send(node, "marker", 1)
    for each in nodes:
        kill(each.process)
    for each in nodes:
        each.launch()
    for each in nodes:
        each.wait_until_ready()
    node = find_primary(nodes)
    statuses = set()
    for name in histories:
        for _ in range(6):
            status, errors = change_randomly(node, name, chance)
            assert status in (0, 1), errors
            statuses.add(status)
            if chance.random() < 0.3:
                send(node, name, sender="alertmanager", attributes={"kind": "payed"})
            if chance.random() < 0.3 and name in names(node):
                work(node, name)
    assert statuses == {0, 1}
    for name in names(node):
        work(node, name)
    # The marker is in the segment of the histories, so its removal shows that compaction has decided on them.
    queue(node, "create", "marker", "--remove-handled=1d")
    work(node, "marker")
    compact(node, marker)
    assert {name: [id for id in stored(node, name) if id < marker] for name in histories} == histories


def test_a_removed_queue_needs_a_choice_to_return_with_a_wider_filter(aged: Node) -> None:
    queue(aged, "create", "ops", "--from=alertmanager")
    queue(aged, "remove", "ops")
    assert attempt(aged, "queue", "create", "ops") == REFUSAL
    status, errors = attempt_file(aged, {"queues": {"ops": {}}}, "--force")
    assert status == 1 and RISK in errors and names(aged) == []
    queue(aged, "create", "ops", "--from=alertmanager")


def test_a_corrected_filter_needs_a_choice(aged: Node) -> None:
    queue(aged, "create", "ops", "--match=kind=payed")
    assert attempt(aged, "queue", "set", "ops", "--match=kind=paid", "--yes") == REFUSAL
    assert attempt(aged, "queue", "set", "ops", "--any=match") == REFUSAL
    status, errors = attempt_file(aged, {"queues": {"ops": {"match": {"kind": ["paid"]}}}}, "--force")
    assert status == 1 and RISK in errors
    assert work(aged, "ops") == []
    queue(aged, "set", "ops", "--match=kind=paid", "--remove-handled=90d")
    assert len(work(aged, "ops")) == 2 and cleanup(aged, "ops") == ("90d", True)


def test_the_default_needs_a_choice_for_the_history_of_a_former_recipient(aged: Node) -> None:
    queue(aged, "create", "audit", "--to=ops", "--remove-handled=90d")
    assert len(work(aged, "audit")) == 4
    status, errors = attempt_file(aged, {"queues": {"audit": {}}}, "--force")
    assert status == 1 and RISK in errors and cleanup(aged, "audit") == ("90d", True)


def test_an_old_backlog_allows_each_change_that_gains_no_old_message(sandbox: Sandbox) -> None:
    node = start(sandbox)
    queue(node, "create", "ops", "--from=shop")
    # More than a search reads without a deadline.
    backlog = [id for _ in range(2) for id in send(node, "ops", 1000)]
    node.restart()
    assert attempt(node, "queue", "set", "ops", "--attempts=3") == (0, "")
    queue(node, "remove", "ops")
    queue(node, "create", "ops", "--from=shop")
    assert attempt_file(node, {"queues": {"ops": {}}}) == (0, "")
    assert work(node, "ops") == backlog


def test_messages_that_another_queue_cleans_up_need_no_choice(aged: Node) -> None:
    queue(aged, "create", "pager", "--to=ops", "--from=web", "--remove-handled=1h")
    assert attempt(aged, "queue", "create", "ops") == REFUSAL
    queue(aged, "create", "ops", "--match=kind=paid")


def test_a_removed_queue_has_not_had_the_history_of_its_successor(sandbox: Sandbox) -> None:
    node = start(sandbox)
    queue(node, "create", "ops")
    queue(node, "remove", "ops")
    queue(node, "set", "ops", "--to=ops")
    assert send_history(node, "ops") == work(node, "ops")
    node.restart()
    status, errors = attempt_file(node, {"queues": {"ops": {}}}, "--force")
    assert status == 1 and RISK in errors and cleanup(node, "ops") == (None, True)


def test_a_draining_queue_does_not_take_back_a_history(sandbox: Sandbox) -> None:
    node = start(sandbox)
    queue(node, "create", "ops")
    backlog = send(node, "ops")
    apply_file(node, {"queues": {"audit": {"recipient": "ops", "removeHandled": "90d"}}}, "--prune")
    history = send(node, "ops")
    node.restart()
    status, errors = attempt(node, "queue", "remove", "audit", "--yes")
    assert status == 1 and errors.endswith("  tandem queue set ops --remove-handled 90d\n"), errors
    assert names(node) == ["audit", "ops"]
    queue(node, "set", "ops", "--remove-handled=90d")
    queue(node, "remove", "audit")
    assert work(node, "ops") == backlog + history


def test_without_a_preview_the_command_lists_an_old_message(aged: Node, proxy: Proxy) -> None:
    def is_refused(*arguments: str) -> bool:
        status, errors = aged.sandbox.attempt(TANDEM, "queue", *arguments, f"--url={proxy.url}")
        assert status == (RISK in errors), errors
        return status == 1

    assert is_refused("create", "ops") and names(aged) == []
    assert not is_refused("create", "ops", "--match=kind=payed")
    assert is_refused("set", "ops", "--match=kind=paid")
    assert not is_refused("set", "ops", "--match=kind=paid", "--remove-handled=1d")
    assert not is_refused("set", "ops", "--attempts=3")
    assert not is_refused("create", "ops")


@pytest.mark.parametrize("is_latest", [True, False])
def test_without_a_preview_a_queue_can_start_after_the_old_messages(aged: Node, proxy: Proxy, is_latest: bool) -> None:
    after = "latest" if is_latest else stored(aged, "ops")[-1]
    aged.sandbox.run(TANDEM, "queue", "create", "ops", f"--after={after}", f"--url={proxy.url}")
    assert cleanup(aged, "ops") == ("1d", True)


@pytest.mark.parametrize(("problem", "status"), [("scope-missing", 0), ("another", 1)])
def test_only_a_token_that_may_not_list_proceeds_unchecked(aged: Node, proxy: Proxy, problem: str, status: int) -> None:
    body = json.dumps({"type": f"/problems/{problem}", "title": "Forbidden", "status": 403}).encode()
    refusal = (403, {"Content-Type": "application/problem+json"}, body)
    proxy.intercept = lambda request: refusal if request.path.startswith(("/preview", "/messages")) else None
    assert aged.sandbox.attempt(TANDEM, "queue", "create", "ops", f"--url={proxy.url}")[0] == status


def test_without_a_preview_a_file_needs_a_choice(aged: Node, proxy: Proxy) -> None:
    body = json.dumps({"type": "about:blank", "title": "The body is too large", "status": 413}).encode()
    refusal = (413, {"Content-Type": "application/problem+json"}, body)
    proxy.intercept = lambda request: refusal if request.path.startswith("/preview") else None
    file = aged.sandbox.write("tandem.json", json.dumps({"version": 2, "queues": {"ops": {}, "jobs": {}}}))
    status, errors = aged.sandbox.attempt(TANDEM, "apply", "-f", file, "--force", f"--url={proxy.url}")
    assert status == 1 and errors.count(RISK) == 1 and f"{RISK} ops" in errors and names(aged) == []


@pytest.mark.parametrize(("server", "command"), [(RELEASED, TANDEM), (TANDEM, RELEASED)], ids=["node", "command"])
def test_the_last_release_works_with_this_one(sandbox: Sandbox, server: str, command: str) -> None:
    def run(*arguments: str) -> tuple[int, str]:
        return sandbox.attempt(command, *arguments, f"--url={node.url}")

    node = start(sandbox, server)
    send_history(node, "ops")
    node.restart()
    assert run("queue", "create", "ops") == REFUSAL
    assert run("queue", "create", "ops", "--remove-handled=1d")[0] == 0
    assert run("queue", "set", "ops", "--attempts=3") == (0, "")
    assert run("queue", "remove", "ops")[0] == run("queue", "create", "ops")[0] == 0
    assert run("retention", "set", "--unlimited") == (0, "")


def test_a_policy_without_an_age_names_the_queues_with_a_cleanup(node: Node) -> None:
    apply_file(node, {"queues": {"jobs": {}, "ruled": {}}, "rules": {"ruled": {"recipient": "ruled"}}})
    expected = ["messages are retained indefinitely", "these queues remove handled messages sooner: jobs (1d)"]
    for arguments in ["set", "--unlimited"], ["show"]:
        assert node.sandbox.run(TANDEM, "retention", *arguments, f"--url={node.url}").splitlines()[:2] == expected
    assert node.get("/retention/cleanups").json()["shorter"]["count"] == 0


def test_a_file_does_not_say_that_a_queue_deletes_what_a_rule_keeps(node: Node) -> None:
    queues = {"queues": {"billing": {"recipientPrefix": "parcel."}}}
    rules = {"rules": {"log": {"recipientPrefix": "parcel.", "maxAge": "90d"}}}
    status, errors = attempt_file(node, queues | rules)
    assert status == 1 and RISK not in errors and "each message to parcel.* that no retention rule covers" in errors
    apply_file(node, rules)
    assert RISK not in attempt_file(node, queues)[1]
    assert RISK in attempt_file(node, queues, "--prune")[1]


def test_the_help_says_that_a_cleanup_replaces_a_removed_rule(sandbox: Sandbox) -> None:
    assert "--remove-handled" in sandbox.run(TANDEM, "retention", "rule", "remove", "--help")
