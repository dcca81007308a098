"""Queues that return after their removal, and the advice for mistakes in a file."""

import itertools
import re

import pytest
from harness import TANDEM, Node, Sandbox, find_primary, kill
from tandem_client import Tandem
from test_advice import apply_file, polling
from test_changes import JSON, apply, names, queue, send, work


@pytest.mark.parametrize("name", ["mail", "mailer"])
def test_a_queue_continues_a_removed_one_after_a_failover(sandbox: Sandbox, name: str) -> None:
    nodes = sandbox.cluster(3)
    node = find_primary(nodes)
    apply(node, {"mail": {}})
    dead = send(node, "mail")
    assert work(node, "mail", "nack", dead=True) == dead
    stored = dead + send(node, "mail", 3, group="a") + send(node, "mail", 3, group="b")
    deliveries = node.call("POST", "/consumers/mail/lease", {"max": 4}).json()["deliveries"]
    node.call("POST", "/consumers/mail/ack", {"leases": [each["lease"] for each in deliveries[:3]]})
    handled = dead + [each["message"]["id"] for each in deliveries[:3]]
    queue(node, "remove", "mail")
    stored += send(node, "mail")
    assert names(node) == []
    kill(node.process)
    node = find_primary([each for each in nodes if each is not node])
    assert Tandem(node.url).queue(name).create(recipient="mail", remove_handled="1d")
    assert work(node, name) == [id for id in stored if id not in handled]
    assert queue(node, "redrive", name) == "2" and work(node, name) == dead
    queue(node, "seek", name, "0")
    assert work(node, name) == stored


@pytest.mark.parametrize("options", [[], ["--skip-stored"]])
def test_a_reverted_removal_runs_only_the_jobs_that_were_sent_meanwhile(node: Node, options: list[str]) -> None:
    apply(node, {"mail": {}})
    assert send(node, "mail") == work(node, "mail")
    with polling(node, "mail", "500ms"):
        assert "still poll" not in apply(node, {}, "--prune")
    meanwhile = send(node, "mail")
    errors = apply(node, {"mail": {}}, *options)
    assert "continues where the removed queue mail" in errors and "stored messages" not in errors
    assert work(node, "mail") == meanwhile


def create(node: Node, name: str, **settings: object) -> None:
    node.call("PUT", f"/consumers/{name}", {"removeHandled": "1d", "backoff": []} | settings)


def warnings_of_create(node: Node, *arguments: str) -> str:
    status, errors = node.sandbox.attempt(TANDEM, "queue", "create", *arguments, f"--url={node.url}")
    assert status == 0, errors
    return errors


def lease(node: Node, name: str) -> list[JSON]:
    return node.call("POST", f"/consumers/{name}/lease", {"max": 100}).json()["deliveries"]


def work_once(node: Node, name: str) -> list[int]:
    deliveries = lease(node, name)
    if deliveries:
        node.call("POST", f"/consumers/{name}/ack", {"leases": [each["lease"] for each in deliveries]})
    return [each["message"]["id"] for each in deliveries]


@pytest.mark.parametrize("narrower", [{"recipient": "a"}, {"recipients": ["a", "b"], "match": {"k": ["x"]}}])
def test_a_narrower_queue_keeps_its_retries_and_dead_letters(node: Node, narrower: JSON) -> None:
    create(node, "a", recipients=["a", "b"])
    dead = send(node, "a", attributes={"k": "x"})
    assert work(node, "a", "nack", dead=True) == dead
    retries = send(node, "a", attributes={"k": "x"})
    assert len(lease(node, "a")) == len(retries)
    queue(node, "remove", "a")
    create(node, "a", **narrower)
    assert work(node, "a") == retries
    assert queue(node, "redrive", "a") == str(len(dead)) and work(node, "a") == dead


def test_the_open_jobs_of_an_earlier_match_stay_open_when_a_wider_queue_returns(node: Node) -> None:
    create(node, "a", recipient="a")
    dead = send(node, "a")
    assert work(node, "a", "nack", dead=True) == dead
    delayed = send(node, "a")
    assert work(node, "a", "nack", delay="1h") == delayed
    leased = send(node, "a")
    assert len(lease(node, "a")) == len(leased)
    node.call("PATCH", "/consumers/a", {"match": {"k": ["x"]}})
    unmatched = send(node, "a")
    queue(node, "remove", "a")
    create(node, "a", recipient="a")
    assert work(node, "a") == leased + unmatched
    assert queue(node, "redrive", "a") == str(len(dead)) and work(node, "a") == dead


def work_out_of_order(node: Node, name: str, recipient: str) -> list[int]:
    """Leaves an ordered queue with a backlog that precedes a handled job, and returns that backlog."""
    first, *rest = send(node, recipient, 3, group="1", attributes={"k": "x"})
    other = send(node, recipient, 1, group="2", attributes={"k": "x"})
    assert work_once(node, name) == [first, *other]
    return rest


def work_all(node: Node, name: str) -> list[int]:
    ids: list[int] = []
    while batch := work_once(node, name):
        ids += batch
    return sorted(ids)


@pytest.mark.parametrize("name", ["old", "new"])
@pytest.mark.parametrize("wider", [{"recipients": ["e.a", "e.b"]}, {"recipientPrefix": "e."}, {"recipient": "e.a"}])
def test_a_wider_queue_gets_each_job_that_never_ran_and_no_other(sandbox: Sandbox, name: str, wider: JSON) -> None:
    nodes = sandbox.cluster(3)
    node = find_primary(nodes)
    create(node, "old", recipient="e.a", match={"k": ["x"]}, ordered=True)
    unhandled = send(node, "e.a") + send(node, "e.a", group="1")
    others = send(node, "e.b")
    if "recipient" not in wider:
        unhandled += others
    assert send(node, "e.a", attributes={"k": "x"}) == work(node, "old")
    unhandled += work_out_of_order(node, "old", "e.a")
    queue(node, "remove", "old")
    unhandled += send(node, "e.a", attributes={"k": "x"})
    create(node, name, **wider)
    assert node.call("GET", f"/consumers/{name}").json()["unread"] == len(unhandled)
    kill(node.process)
    node = find_primary([each for each in nodes if each is not node])
    assert work_all(node, name) == sorted(unhandled)
    queue(node, "seek", name, "0")
    assert set(work_all(node, name)) > set(unhandled)


@pytest.mark.parametrize("name", ["a", "all"])
def test_a_merge_by_hand_takes_each_backlog_with_groups(node: Node, name: str) -> None:
    unhandled = send(node, "c")
    for recipient in "ab":
        create(node, recipient, recipient=recipient, ordered=True)
        unhandled += work_out_of_order(node, recipient, recipient)
    for recipient in "ab":
        queue(node, "remove", recipient)
    assert "may stay with" not in warnings_of_create(node, name, "--to=a", "--to=b", "--to=c", "--remove-handled=1d")
    assert work_all(node, name) == unhandled


def test_a_split_by_hand_gives_each_retry_to_the_queue_of_its_recipient(node: Node) -> None:
    create(node, "all", recipients=["a", "b", "c"])
    retries = {recipient: send(node, recipient) for recipient in "ab"}
    assert len(lease(node, "all")) == sum(map(len, retries.values()))
    assert send(node, "c") == work_once(node, "all")
    queue(node, "remove", "all")
    for recipient in "ab":
        create(node, recipient, recipient=recipient)
        assert work(node, recipient) == retries[recipient]
    for recipient in "ab":
        queue(node, "remove", recipient)
    create(node, "all", recipients=["a", "b", "c"])
    assert work(node, "all") == []


def test_a_seek_after_a_merge_replays_no_message_of_another_recipient(node: Node) -> None:
    for name in "ab":
        create(node, name, recipientPrefix=f"m.{name}.")
    jobs = send(node, "m.a.1")
    send(node, "payroll")
    jobs += send(node, "m.b.1")
    for name in "ab":
        queue(node, "remove", name)
    create(node, "m", recipientPrefix="m.")
    queue(node, "seek", "m", "0")
    assert work_all(node, "m") == jobs


@pytest.mark.parametrize("is_removed_first", [False, True])
def test_a_queue_returns_after_a_narrower_one_has_taken_a_part(node: Node, is_removed_first: bool) -> None:
    create(node, "all", recipientPrefix="e.")
    handled, *unhandled = send(node, "e.x", 3)
    others = send(node, "e.y")
    queue(node, "remove", "all")
    create(node, "part", recipient="e.x")
    [delivery] = node.call("POST", "/consumers/part/lease", {"max": 1}).json()["deliveries"]
    assert delivery["message"]["id"] == handled
    node.call("POST", "/consumers/part/ack", {"leases": [delivery["lease"]]})
    if is_removed_first:
        queue(node, "remove", "part")
    create(node, "all", recipientPrefix="e.")
    unhandled += send(node, "e.x")
    others += send(node, "e.y")
    if not is_removed_first:
        assert (work_all(node, "part"), work_all(node, "all")) == (unhandled, others)
        queue(node, "remove", "part")
        unhandled, others = send(node, "e.x"), []
    assert work_all(node, "all") == sorted(unhandled + others)
    assert "draining" not in queue(node, "list")


def test_a_replaced_queue_returns_for_the_backlog_between_its_own_cursors(node: Node) -> None:
    create(node, "old", recipient="a", ordered=True)
    unhandled = work_out_of_order(node, "old", "a")
    queue(node, "remove", "old")
    create(node, "new", recipient="a")
    queue(node, "remove", "new")
    create(node, "old", recipient="a")
    assert work_all(node, "old") == unhandled


def test_a_former_filter_hides_no_message_that_it_did_not_match(node: Node) -> None:
    create(node, "q", recipients=["a", "b"], match={"k": ["x"]})
    never_matched = send(node, "b")
    assert send(node, "b", attributes={"k": "x"}) == work(node, "q")
    queue(node, "remove", "q")
    create(node, "q", recipient="a")
    queue(node, "remove", "q")
    create(node, "all", recipients=["a", "b"])
    assert work(node, "all") == never_matched


def test_a_wider_queue_gets_the_backlog_that_another_one_had_for_its_old_recipient(node: Node) -> None:
    apply(node, {"all": {"recipients": ["a", "b"]}})
    backlog = send(node, "a") + send(node, "b")
    apply(node, {"all": {"recipient": "a"}, "b": {}})
    for name in "all", "b":
        queue(node, "remove", name)
    create(node, "b", recipients=["a", "b"])
    assert work_all(node, "b") == backlog


def test_a_job_that_two_removed_readers_have_left_is_delivered_once(node: Node) -> None:
    apply(node, {name: {"recipient": "a"} for name in "xy"})
    jobs = send(node, "a")
    assert len(lease(node, "x")) == len(jobs)
    apply(node, {"z": {"recipient": "a"}}, "--prune", "--force")
    for name in "xyz":
        node.request("DELETE", f"/consumers/{name}")
    create(node, "y", recipient="a")
    assert work_all(node, "y") == jobs


def test_a_retry_that_was_inherited_before_reaches_a_replaced_queue_of_a_split(node: Node) -> None:
    both: JSON = {"recipients": ["a", "b"]}
    create(node, "a", recipient="a")
    queue(node, "remove", "a")
    create(node, "first", **both)
    retries = send(node, "a")
    assert len(lease(node, "first")) == len(retries)
    queue(node, "remove", "first")
    create(node, "second", **both)
    queue(node, "remove", "second")
    create(node, "a", recipient="a")
    assert work_all(node, "a") == retries


def test_repeated_splits_and_merges_run_each_job_once(node: Node) -> None:
    parts: JSON = {name: {"recipient": "e", "match": {"k": [name]}} for name in "xyz"}
    sent: list[int] = []
    handled: list[int] = []
    for cycle in range(5):
        # A split is refused while a job that it would skip is stored.
        for id in handled[-len(parts) - 1 :]:
            node.call("DELETE", f"/messages/{id}")
        for kind, priority in itertools.product(parts, [1, 4, 7]):
            sent += send(node, "e", 1, priority=priority, attributes={"k": kind})
        for layout in parts, {"all": {"recipient": "e"}}:
            for name, selector in layout.items():
                create(node, f"{name}{cycle}", **selector)
            for name in (f"{name}{cycle}" for name in layout):
                [delivery] = node.call("POST", f"/consumers/{name}/lease", {"max": 1}).json()["deliveries"]
                node.call("POST", f"/consumers/{name}/ack", {"leases": [delivery["lease"]]})
                handled.append(delivery["message"]["id"])
                node.call("DELETE", f"/consumers/{name}")
    create(node, "last", recipient="e")
    assert sorted(handled + work_all(node, "last")) == sent


def test_a_merge_by_hand_keeps_the_order_of_a_group(node: Node) -> None:
    create(node, "a", recipient="a", ordered=True)
    first, *rest = send(node, "a", 3, group="1")
    other = send(node, "a", 1, group="2")
    assert work_once(node, "a") == [first, *other]
    queue(node, "remove", "a")
    create(node, "all", recipients=["a", "b"], ordered=True)
    rest += send(node, "a", 1, group="1")
    assert [work_once(node, "all") for _ in rest] == [[id] for id in rest]
    assert work(node, "all") == []


def replace(node: Node, before: JSON, after: JSON) -> None:
    """Replaces the queues, and removes the old ones. Each has handled some jobs to a and b."""
    for queues in before, after:
        errors = apply(node, queues, "--prune")
        sent = send(node, "a") + send(node, "b")
        assert sorted(id for name in queues for id in work(node, name)) == sent
    assert "it disappears an hour later" in errors
    apply(node, after, "--prune")
    assert names(node) == sorted(after)


def test_a_merged_queue_returns_as_a_draining_one(node: Node) -> None:
    replace(node, {"a": {}, "b": {}}, {"all": {"recipients": ["a", "b"]}})
    assert Tandem(node.url).queue("a").create()
    assert (send(node, "a"), []) == (work(node, "all"), work(node, "a"))


@pytest.mark.parametrize("is_missing", [False, True])
def test_a_late_rollback_repeats_no_job(node: Node, is_missing: bool) -> None:
    before: JSON = {"x": {"recipient": "a"}, "y": {"recipient": "b"}}
    replace(node, before, {"all": {"recipients": ["a", "b"]}})
    if is_missing:
        queue(node, "remove", "all")
    else:
        assert "add --prune" in apply(node, before, status=1)
    waiting = send(node, "a")
    apply(node, before, "--prune")
    later = send(node, "a")
    assert ([] if is_missing else work(node, "all")) + work(node, "x") + work(node, "y") == waiting + later


def test_a_misspelled_removal_is_refused(node: Node) -> None:
    apply(node, {"mail": {}})
    renamed: JSON = {"queues": {"mailer": {"recipient": "mail"}}}
    errors = apply_file(node, renamed | {"removed": {"queues": ["mial"]}}, status=1)
    assert "removes mial, which is no queue" in errors and "To replace mail, list it under removed" in errors
    apply_file(node, renamed | {"removed": {"queues": ["mial", "mail"]}})
    assert (send(node, "mail"), []) == (work(node, "mailer"), work(node, "mail"))


def test_a_rename_says_that_the_new_name_has_no_queue(node: Node) -> None:
    apply(node, {"mail": {}})
    errors = apply(node, {"mailer": {"recipient": "mail"}}, "--prune", "--dry-run")
    assert "No queue gets the jobs that are sent to mailer" in errors and "add mailer to the queue's" in errors
    assert "No queue gets" not in apply(node, {"mailer": {"recipients": ["mail", "mailer"]}}, "--prune")
    assert send(node, "mail") + send(node, "mailer") == work(node, "mailer")


@pytest.mark.parametrize("has_rule", [True, False])
def test_the_remedy_for_a_lower_limit_needs_no_force(node: Node, has_rule: bool) -> None:
    def file(limit: int) -> JSON:
        limits = {"maxMessages": limit, "maxAge": "7d", "maxBytes": "1GiB"}
        return {"rules": {"chat rooms": {"recipientPrefix": "room."} | limits}} if has_rule else {"retention": limits}

    apply_file(node, file(100))
    for _ in range(6):
        send(node, "room.1", 1)
    errors = apply_file(node, file(2), status=1)
    assert ("the rule chat rooms" if has_rule else "the retention policy") in errors
    [command] = re.findall(r"apply again: tandem (.*)", errors)
    assert "'--" not in command
    node.sandbox.run("sh", "-c", f"{TANDEM} {command} --url={node.url}")
    assert apply_file(node, file(2)) == ""
