"""`tandem apply`, `POST /changes` and the commands for many jobs."""

import json
from typing import Any

import pytest
from harness import TANDEM, Node, Sandbox, wait_until

JSON = dict[str, Any]
BEFORE: JSON = {"fast": {"recipients": ["fast", "sms"]}, "slow": {}}
AFTER: JSON = {"fast": {}, "slow": {"recipients": ["slow", "sms"]}}


def job_queues(queues: JSON) -> JSON:
    """Gives the cleanup of a job queue to the queues that select their recipients, and so may have no default."""
    selectors = {"recipient", "recipients", "recipientPrefix"}
    return {name: {"removeHandled": "1d"} | each if selectors & each.keys() else each for name, each in queues.items()}


def apply(node: Node, queues: JSON, *options: str, status: int = 0) -> str:
    file = node.sandbox.write("tandem.json", json.dumps({"version": 2, "queues": job_queues(queues)}))
    result, errors = node.sandbox.attempt(TANDEM, "apply", "-f", file, *options, f"--url={node.url}")
    assert result == status, errors
    return errors


def queue(node: Node, *arguments: str) -> str:
    return node.sandbox.run(TANDEM, "queue", *arguments, f"--url={node.url}")


def names(node: Node) -> list[str]:
    return [each["name"] for each in node.pages("/consumers", "consumers")]


def send(node: Node, recipient: str, count: int = 2, **fields: object) -> list[int]:
    batch = [{"sender": "shop", "recipient": recipient, "content": "job"} | fields] * count
    return [each["id"] for each in node.call("POST", "/messages", batch).json()]


def work(node: Node, name: str, ending: str = "ack", **fields: object) -> list[int]:
    ids = []
    while deliveries := node.call("POST", f"/consumers/{name}/lease", {"max": 100}).json()["deliveries"]:
        node.call("POST", f"/consumers/{name}/{ending}", {"leases": [each["lease"] for each in deliveries]} | fields)
        ids += [each["message"]["id"] for each in deliveries]
    return sorted(ids)


def outcome(node: Node, name: str, id: int) -> str | None:
    return node.request("GET", f"/consumers/{name}/messages/{id}").json().get("outcome")


def test_a_move_keeps_stored_jobs_in_their_queue_with_true_outcomes(node: Node) -> None:
    apply(node, BEFORE)
    old = send(node, "sms") + send(node, "sms", group="g")
    assert (done := send(node, "slow")) == work(node, "slow")
    assert "stay in fast" in apply(node, AFTER)
    new, own = send(node, "sms", group="g"), send(node, "fast")
    node.restart()
    assert node.get("/consumers/fast").json()["unread"] == 6
    assert [each["id"] for each in node.pages("/messages?consumer=fast&limit=3", "messages")] == old + own
    assert (work(node, "slow"), work(node, "fast")) == (new, old + own)
    waiting = send(node, "more")
    apply(node, {"slow": {"recipients": ["slow", "sms", "more"]}})
    assert [outcome(node, "slow", ids[0]) for ids in (done, old, new)] == ["acked", None, "acked"]
    assert [outcome(node, "fast", ids[0]) for ids in (old, new)] == ["acked", None]
    assert node.get("/consumers/fast").json()["totals"]["skipped"] == 0
    assert work(node, "slow") == waiting
    queue(node, "seek", "slow", "0")
    assert work(node, "slow") == old + done + new + waiting


@pytest.mark.parametrize("cleanup", [None, "0s"])
def test_a_replaced_queue_drains_and_retention_spares_its_jobs(sandbox: Sandbox, cleanup: str | None) -> None:
    def has_removed(id: int) -> bool:
        node.send("." * 60000)
        return not node.request("GET", f"/messages/{id}").ok

    [node] = sandbox.cluster(1, tuning=["--segment-size=64KiB"])
    settings = {"recipient": "x", "keep": True, "removeHandled": cleanup, "ordered": True}
    apply(node, {"old": settings})
    old = send(node, "x")
    assert "can overtake" in apply(node, {"new": settings}, "--prune", "--force")
    node.call("PUT", "/consumers/old", settings)
    patch = {"method": "PATCH", "path": "/consumers/old", "body": {"attempts": 2}}
    node.call("POST", "/changes", {"changes": [patch]})
    new, marker = send(node, "x"), send(node, "bob")
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("retention", lambda: has_removed(marker[0]))
    assert "old is draining" in apply(node, {"new": settings}, "--prune")
    removal = {"changes": [{"method": "DELETE", "path": "/consumers/old"}]}
    assert node.call("POST", "/changes", removal).json() == {"draining": ["old"]}
    assert "pull,draining" in queue(node, "list")
    assert (work(node, "old"), work(node, "new")) == (old, new)
    apply(node, {"new": settings}, "--prune")
    assert names(node) == ["new"]
    wait_until("the cleanup", lambda: has_removed(old[0]))


def test_a_size_limit_counts_the_jobs_that_its_queue_has_after_a_move(node: Node) -> None:
    def accepts(recipient: str) -> bool:
        return node.request("POST", "/messages", json={"sender": "a", "recipient": recipient, "content": ""}).ok

    def limited(queues: JSON) -> JSON:
        return {name: settings | {"maxMessages": 3} for name, settings in queues.items()}

    apply(node, limited(BEFORE))
    send(node, "sms")
    apply(node, limited(AFTER))
    assert [accepts("sms") for _ in range(4)] == [True, True, True, False]
    assert [accepts("fast") for _ in range(2)] == [True, False]
    assert len(work(node, "fast")) == 3
    wait_until("space", lambda: accepts("fast"))


@pytest.mark.parametrize("is_compacted", [False, True])
def test_a_rule_that_drops_jobs_from_before_a_move_counts_them(sandbox: Sandbox, is_compacted: bool) -> None:
    def dropped() -> list[int]:
        node.send("." * 60000)
        return [node.get(f"/consumers/{name}").json()["totals"]["dropped"] for name in BEFORE]

    [node] = sandbox.cluster(1, tuning=["--segment-size=64KiB"])
    apply(node, BEFORE)
    old = send(node, "sms", 5)
    apply(node, AFTER)
    new = send(node, "sms")
    node.call("PUT", "/retention/rules/sms", {"recipient": "sms", "maxMessages": 3, "whenFull": "drop"})
    wait_until("the limit", lambda: len(list(node.messages("sms"))) == 3)
    if is_compacted:
        node.call("PUT", "/retention", {"maxAge": "1s"})
        wait_until("compaction", lambda: dropped() == [4, 0])
    assert (work(node, "fast"), work(node, "slow"), dropped()) == (old[4:], new, [4, 0])


@pytest.mark.parametrize("ending", ["lease", "through", "compaction", "move"])
def test_a_backward_seek_counts_no_hidden_job_twice(sandbox: Sandbox, ending: str) -> None:
    def dropped() -> int:
        return node.get("/consumers/fast").json()["totals"]["dropped"]

    def is_compacted() -> bool:
        node.send("." * 60000)
        return node.get("/consumers/fast").json()["unread"] == len(readable)

    [node] = sandbox.cluster(1, tuning=["--segment-size=64KiB"] if ending == "compaction" else [])
    apply(node, BEFORE)
    node.call("PUT", "/retention/rules/sms", {"recipient": "sms", "maxMessages": 1, "whenFull": "drop"})
    own = send(node, "fast")
    handled = send(node, "sms", 5)[-1]
    wait_until("the limit", lambda: len(list(node.messages("sms"))) == 1)
    assert (len(work(node, "fast")), dropped()) == (3, 4)
    # These hide the handled job, and the first one is a new loss.
    readable = own + send(node, "sms")[1:]
    wait_until("the limit", lambda: len(list(node.messages("sms"))) == 1)
    if ending == "move":
        apply(node, AFTER)
    for _ in range(2):
        node.call("POST", "/consumers/fast/seek", {"after": 0})
    if ending == "compaction":
        node.call("PUT", "/retention", {"maxAge": "1s"})
        wait_until("compaction", is_compacted)
    node.restart()
    wait_until("the limit", lambda: len(list(node.messages("sms"))) == 1)
    if ending == "through":
        node.call("POST", "/consumers/fast/ack", {"through": readable[-1]})
    else:
        assert work(node, "fast") == readable
    assert dropped() == 5 and outcome(node, "fast", handled) != "dropped"


def test_a_move_does_not_strand_the_jobs_of_a_further_recipient(node: Node) -> None:
    apply(node, BEFORE | {"audit": {"recipientPrefix": "m"}})
    send(node, "more")
    errors = apply(node, {"fast": {}, "slow": {"recipients": ["slow", "sms", "more"]}}, status=1)
    assert "would not deliver 2" in errors


def test_a_backward_seek_keeps_the_open_jobs_from_before_a_move(node: Node) -> None:
    apply(node, BEFORE)
    old = send(node, "sms")
    work(node, "fast", "nack", dead=True)
    apply(node, AFTER)
    assert (own := send(node, "fast")) == work(node, "fast")
    queue(node, "seek", "fast", "0")
    assert work(node, "fast") == old + own


@pytest.mark.parametrize("is_move", [True, False])
def test_a_filter_changes_more_than_100_times(node: Node, is_move: bool) -> None:
    apply(node, BEFORE)
    for number in range(104):
        if not is_move:
            send(node, "fast", 1)
            work(node, "fast", "nack", dead=True)
        changes = [
            {"method": "PATCH", "path": f"/consumers/{name}", "body": settings or {"recipient": name}}
            for name, settings in [AFTER, BEFORE][number % 2].items()
        ]
        node.call("POST", "/changes", {"changes": changes if is_move else changes[:1]})
    assert send(node, "sms") == work(node, "fast")


def test_a_queue_does_not_redrive_the_dead_letters_of_a_removed_sibling(node: Node) -> None:
    apply(node, {name: {"recipient": "x", "deadTo": "failed"} for name in "ab"})
    assert send(node, "x") == work(node, "a", "nack", dead=True) == work(node, "b")
    node.wait_for(2, "failed")
    queue(node, "remove", "a")
    assert queue(node, "redrive", "b", "--moved") == "0"


def test_pruning_an_observer_is_no_move(node: Node) -> None:
    node.call("PUT", "/consumers/debug", {})
    jobs = send(node, "mail")
    apply(node, {"mail": {}}, "--prune")
    assert (names(node), work(node, "mail")) == (["mail"], jobs)


def test_a_move_warns_about_a_pause_and_about_collapse(node: Node) -> None:
    queue(node, "create", "x", "--paused=true")
    errors = apply(node, {"new": {"recipient": "x", "collapse": True}}, "--prune")
    assert "The pause of x" in errors and "can overlap" in errors


def test_a_move_ends_the_streams_of_its_queues(node: Node) -> None:
    apply(node, BEFORE)
    streams = [node.request("GET", f"/messages?consumer={name}&follow=true", stream=True) for name in BEFORE]
    apply(node, AFTER)
    jobs = send(node, "sms") + send(node, "slow")
    assert [next(each.iter_lines(), None) for each in streams] == [None, None]
    with node.request("GET", "/messages?consumer=slow&follow=true", stream=True) as stream:
        jobs += send(node, "sms")
        lines = stream.iter_lines()
        assert [json.loads(next(lines))["id"] for _ in jobs] == jobs


def test_a_link_from_before_a_move_follows_it(node: Node) -> None:
    apply(node, BEFORE)
    old = send(node, "sms", 3)
    links = [node.get(f"/messages?consumer={name}&limit=1").json()["next"] for name in BEFORE]
    links = [node.get(link).json()["next"] for link in links]
    apply(node, AFTER)
    new = send(node, "sms")
    assert [[each["id"] for each in node.pages(link, "messages")] for link in links] == [old[2:], new]


def test_a_link_does_not_depend_on_the_position_of_its_queue(node: Node) -> None:
    apply(node, {"x": {}})
    jobs = send(node, "x", 3)
    link = node.get("/messages?consumer=x&limit=1").json()["next"]
    work(node, "x")
    apply(node, {"x": {"recipients": ["x", "y"]}})
    page = node.get(link).json()
    queue(node, "remove", "x")
    assert [each["id"] for each in [*page["messages"], *node.pages(page["next"], "messages")]] == jobs[1:]


def test_a_link_works_directly_after_the_removal_of_its_queue(node: Node) -> None:
    for name in "vwxyz":
        apply(node, {name: {}})
        jobs = send(node, name, 3)
        link = node.get(f"/messages?consumer={name}&limit=1").json()["next"]
        work(node, name)
        apply(node, {name: {"recipients": [name, "other"]}})
        # A node routes the link with a copy of the queues. A write refreshes it, and then nothing does for 50 ms.
        send(node, "unrelated")
        node.call("DELETE", f"/consumers/{name}")
        assert [each["id"] for each in node.pages(link, "messages")] == jobs[1:]


def test_dead_letters_keep_their_state_through_renames(node: Node) -> None:
    settings = {"recipient": "x", "deadTo": "failed"}
    apply(node, {"a": settings, "failed": {}})
    send(node, "x")
    work(node, "a", "nack", dead=True)
    node.wait_for(2, "failed")
    apply(node, {"b": settings, "failed": {}}, "--prune")
    assert "stay in failed (2 now)" in apply(node, {"b": settings | {"deadTo": "other"}}, "--dry-run")
    assert len(work(node, "failed")) == 2
    for expected in ["b", "dead", "failed"], ["b", "dead"]:
        apply(node, {"b": settings, "dead": {"recipient": "failed"}}, "--prune")
        assert (names(node), queue(node, "redrive", "b", "--moved")) == (expected, "0")


def test_a_list_is_committed_whole_or_not_at_all(node: Node) -> None:
    message = {"sender": "a", "recipient": "b", "content": {"é": [1, {"x": None}]}}
    bodies: JSON = {
        "/consumers/a": {"recipients": ["a", "é"], "labels": {"b": "1", "a": "2"}},
        "/retention/rules/a": {"recipient": "a", "maxAge": "1d"},
        "/hooks/a": {"provider": "github", "recipient": "a", "secrets": ["s"]},
        "/recurring/a": {"every": "1h", "message": message},
    }

    def commit(*changes: JSON) -> tuple[int, int | None]:
        response = node.request("POST", "/changes", json={"changes": changes})
        return response.status_code, response.json().get("position")

    puts = [{"method": "PUT", "path": path, "body": body, "expected": None} for path, body in bodies.items()]
    assert commit(*puts, {"method": "PUT", "path": "/consumers/b", "body": {"lease": 5}}) == (422, 5)
    assert commit(*puts, puts[0]) == (422, 5)
    assert commit(*puts, {"method": "GET", "path": "/consumers/b", "expected": {}}) == (412, 5)
    assert commit(*puts * 501) == (422, None)
    assert [commit(*puts), commit(*puts)] == [(200, None), (412, 1)]
    node.restart()
    removals = [{"method": "DELETE", "path": path, "expected": node.get(path).json()} for path in bodies]
    node.call("PATCH", "/recurring/a", {"every": "2h"})
    assert commit(*removals) == (412, 4)
    assert commit(*removals[:3]) == (200, None)
    assert [node.request("GET", path).ok for path in bodies] == [False, False, False, True]


@pytest.mark.parametrize(("name", "dead_to"), [("new", "failed"), ("old", "elsewhere")])
def test_moved_dead_letters_can_be_redriven_after_a_change(node: Node, name: str, dead_to: str) -> None:
    apply(node, {"old": {"recipient": "x", "deadTo": "failed"}})
    send(node, "x", 5)
    work(node, "old", "nack", dead=True)
    node.wait_for(5, "failed")
    assert "stay in failed (5 now)" in apply(node, {name: {"recipient": "x", "deadTo": dead_to}}, "--prune")
    assert queue(node, "redrive", name, "--moved") == "5"
    assert len(work(node, name)) == 5


def test_collapse_announces_the_jobs_that_it_drops(node: Node) -> None:
    apply(node, {"x": {}})
    send(node, "x", 50, group="g")
    send(node, "x")
    assert "drops 49 unread jobs" in apply(node, {"x": {"collapse": True}})


def test_one_selector_lists_retries_and_cancels(node: Node) -> None:
    apply(node, {"x": {"backoff": ["1h"]}})
    for reason, count in ("other", 3), ("down", 100):
        ids = send(node, "x", count)
        work(node, "x", "nack", reason=reason)
    selector = ["x", "--state", "waiting", "--reason"]
    assert queue(node, "jobs", *selector, "down").count("waiting until") == 100
    assert queue(node, "cancel", *selector, "other") == "3"
    assert queue(node, "redrive", *selector, "down") == "100"
    assert work(node, "x") == ids
    for action, body in ("cancel", {}), ("cancel", {"state": "dead"}), ("redrive", {"state": "leased"}):
        assert node.request("POST", f"/consumers/x/{action}", json=body).status_code == 422
