"""Rollbacks of a cutover, with a file and with single requests."""

import pytest
from harness import TANDEM, Node
from test_changes import BEFORE, JSON, apply, queue, send, work


@pytest.mark.parametrize("has_sibling", [False, True])
def test_a_draining_queue_takes_back_the_jobs_of_a_removed_replacement(node: Node, has_sibling: bool) -> None:
    others = {"audit": {"recipient": "x"}} if has_sibling else {}
    apply(node, {"x": {}} | others)
    old = send(node, "x")
    apply(node, {"new": {"recipient": "x"}} | others, "--prune")
    assert node.request("PATCH", "/consumers/x", json={"draining": False}).status_code == 422
    assert send(node, "x") == work(node, "new")
    if has_sibling:
        work(node, "audit")
        apply(node, {"audit": {"recipients": ["x", "y"]}})
        queue(node, "create", "debug", "--to=x", "--remove-handled=1d", "--after=latest")
    unread = send(node, "x")
    assert work(node, "x") == old
    warnings = node.sandbox.attempt(TANDEM, "queue", "remove", "new", f"--url={node.url}")[1]
    assert "x takes back" in warnings and "deliver" not in warnings
    assert unread + send(node, "x") == work(node, "x")
    assert "draining" not in queue(node, "list")


def test_a_split_is_rolled_back_with_single_requests(node: Node) -> None:
    apply(node, {"all": {"recipients": ["a", "b"]}, "c": {}})
    apply(node, {"a": {}, "c": {"recipients": ["b", "c"]}}, "--prune")
    jobs = send(node, "a")
    node.call("DELETE", "/consumers/a")
    jobs += send(node, "a")
    assert send(node, "b") == work(node, "c")
    jobs += send(node, "b")
    node.call("PATCH", "/consumers/c", {"recipient": "c"})
    node.restart()
    assert jobs + send(node, "a") + send(node, "b") == work(node, "all")


@pytest.mark.parametrize("has_worked", [False, True])
def test_a_new_filter_of_a_draining_queue_skips_no_job_that_it_took_back(node: Node, has_worked: bool) -> None:
    apply(node, {"all": {"recipients": ["a", "b"]}})
    apply(node, {"a": {}, "b": {}}, "--prune")
    queue(node, "remove", "a")
    if has_worked:
        assert send(node, "a") == work(node, "all")
    taken = send(node, "a")
    node.call("PATCH", "/consumers/all", {"recipient": "b"})
    assert send(node, "b") == work(node, "b")
    assert node.get("/consumers/all").json()["totals"]["skipped"] == 0
    assert work(node, "all") == taken


def test_a_takeover_repeats_no_job_of_an_earlier_replacement(node: Node) -> None:
    apply(node, {"x": {}})
    apply(node, {name: {"recipient": "x"} for name in "ab"}, "--prune")
    assert send(node, "x") == work(node, "a")
    unread = send(node, "x")
    assert "x is draining" in node.sandbox.attempt(TANDEM, "queue", "remove", "a", f"--url={node.url}")[1]
    queue(node, "remove", "b")
    assert work(node, "x") == unread


def test_prune_leaves_a_draining_queue_no_new_jobs_until_it_is_created_again(node: Node) -> None:
    parts: JSON = {"a": {}, "b": {}}
    apply(node, {"all": {"recipients": ["a", "b"]}})
    apply(node, parts, "--prune")
    queue(node, "remove", "a")
    taken = send(node, "a")
    apply(node, parts, "--prune")
    assert send(node, "a") == work(node, "a")
    assert apply(node, {"other": {}}, "--prune").count("it disappears an hour later") == 1
    waiting = send(node, "b")
    assert work(node, "all") == taken
    queue(node, "create", "all", "--to=a", "--to=b", "--remove-handled=1d")
    assert waiting + send(node, "a") == work(node, "all")


def test_only_the_latest_of_several_draining_queues_takes_jobs_back(node: Node) -> None:
    jobs = {}
    for name in "abc":
        apply(node, {name: {"recipient": "x"}}, "--prune")
        jobs[name] = send(node, "x")
    queue(node, "remove", "c")
    assert (work(node, "a"), work(node, "b")) == (jobs["a"], jobs["b"] + jobs["c"])
    queue(node, "remove", "b")
    assert send(node, "x") == work(node, "a")


@pytest.mark.parametrize("rest", ["fast", "renamed"])
def test_a_rollback_without_prune_is_refused(node: Node, rest: str) -> None:
    whole = {"fast": BEFORE["fast"]}
    parts = {rest: {"recipient": "fast"}, "sms": {}}
    apply(node, whole)
    old = send(node, "fast")
    apply(node, parts, "--prune")
    assert send(node, "sms") == work(node, "sms")
    assert "add --prune" in apply(node, whole, status=1)
    apply(node, {rest: parts[rest], "third": {"recipient": "sms"}}, "--prune")
    assert "add --prune" in apply(node, whole, status=1)
    apply(node, parts, "--prune")
    apply(node, parts | whole, "--dry-run")
    apply(node, whole, "--prune")
    assert (old + send(node, "sms"), []) == (work(node, "fast"), work(node, "sms"))


def test_a_seek_in_a_draining_queue_does_not_give_a_job_two_queues(node: Node) -> None:
    jobs = {}
    for name in "abc":
        apply(node, {name: {"recipient": "x"}}, "--prune")
        jobs[name] = send(node, "x")
    assert work(node, "b") == jobs["b"]
    queue(node, "seek", "b", "0")
    queue(node, "remove", "c")
    later = send(node, "x")
    assert (work(node, "a"), work(node, "b")) == (jobs["a"], jobs["a"] + jobs["b"] + jobs["c"] + later)


@pytest.mark.parametrize("order", [("seek", "widen"), ("widen", "seek")])
def test_a_replacement_that_replays_its_jobs_still_hands_them_back(node: Node, order: tuple[str, str]) -> None:
    apply(node, {"old": {"recipient": "x"}})
    own = send(node, "x")
    apply(node, {"new": {"recipient": "x"}}, "--prune")
    for step in order:
        send(node, "x")
        work(node, "new")
        if step == "seek":
            queue(node, "seek", "new", "0")
            assert work(node, "new")[: len(own)] == own
        else:
            apply(node, {"new": {"recipients": ["x", "y"]}})
    unread = send(node, "x")
    node.restart()
    queue(node, "remove", "new")
    assert own + unread + send(node, "x") == work(node, "old")
