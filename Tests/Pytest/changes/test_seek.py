"""A seek that repeats a job keeps the earlier ones, and any other skips them or is refused. The preview agrees."""

import pytest
from harness import Node
from test_changes import JSON, queue, send, work
from test_removed import create, lease
from test_safe_defaults import refusal_of

# The settings of a queue, and the fields of its jobs.
KINDS: dict[str, tuple[JSON, JSON]] = {
    "plain": ({}, {}),
    "grouped": ({}, {"group": "g"}),
    "ordered": ({"ordered": True}, {"group": "g"}),
    "priority": ({}, {"priority": 1}),
}
SEEK = "/consumers/jobs/seek"


def preview_of(after: int) -> JSON:
    return {"changes": [{"method": "POST", "path": SEEK, "body": {"after": after}}]}


def seek(node: Node, after: int) -> JSON:
    """Returns the preview, after checking that it has warned of exactly the jobs that the seek skips."""
    before = node.get("/consumers/jobs").json()["totals"]["skipped"]
    preview: JSON = node.call("POST", "/preview", preview_of(after)).json()
    node.call("POST", SEEK, {"after": after})
    assert node.get("/consumers/jobs").json()["totals"]["skipped"] - before == preview["undelivered"]
    return preview


def assert_refused(node: Node, after: int) -> None:
    def state() -> list[object]:
        report = node.get("/consumers/jobs").json()
        return [report[field] for field in ("unread", "leased", "waiting", "dead", "totals")]

    before = state()
    assert node.request("POST", "/preview", json=preview_of(after)).status_code == 422
    assert "ack with through" in refusal_of(node, "queue", "seek", "jobs", str(after))
    assert state() == before


def take(node: Node) -> JSON:
    [delivery] = node.call("POST", "/consumers/jobs/lease", {"max": 1}).json()["deliveries"]
    return dict(delivery)


def finish(node: Node, delivery: JSON, ending: str = "ack", **fields: object) -> None:
    node.call("POST", f"/consumers/jobs/{ending}", {"leases": [delivery["lease"]]} | fields)


@pytest.mark.parametrize("is_busy", [False, True])
@pytest.mark.parametrize("kind", KINDS)
def test_a_seek_goes_back_if_it_repeats_a_job_and_forward_otherwise(node: Node, kind: str, is_busy: bool) -> None:
    settings, fields = KINDS[kind]
    create(node, "jobs", recipient="jobs", lease="1h", **settings)
    dead, handled, *backlog = send(node, "jobs", 8, **fields)
    finish(node, take(node), "nack", dead=True)
    finish(node, take(node))
    if is_busy:
        take(node)

    assert seek(node, dead)["undelivered"] == 0
    assert_refused(node, dead)
    assert node.get("/consumers/jobs").json()["dead"] == 1
    repeated = take(node)
    assert repeated["message"]["id"] == handled
    if not is_busy:
        finish(node, repeated)

    assert seek(node, backlog[2])["undelivered"] == 4 + is_busy
    finish(node, take(node))
    assert seek(node, backlog[-1])["undelivered"] == 2
    assert work(node, "jobs") == []


def test_a_seek_back_over_a_slow_group_says_that_it_keeps_its_backlog(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True, lease="1h")
    _, *backlog = send(node, "jobs", 3, group="slow")
    [running] = lease(node, "jobs")
    quick = send(node, "jobs", 1, group="quick")
    assert work(node, "jobs") == quick
    assert [each["name"] for each in seek(node, backlog[-1])["notices"]] == ["backlog-kept"]
    assert_refused(node, backlog[-1])
    finish(node, running)
    assert work(node, "jobs") == backlog + quick


@pytest.mark.parametrize("is_ordered", [False, True])
def test_a_repeated_seek_back_drops_nothing_after_the_queue_has_read_ahead(node: Node, is_ordered: bool) -> None:
    create(node, "jobs", recipient="jobs", ordered=is_ordered, lease="1h")
    backlog = send(node, "jobs", 6, group="slow")
    [quick] = send(node, "jobs", 1, group="quick")
    handled: list[int] = []
    while quick not in handled:
        deliveries = node.call("POST", "/consumers/jobs/lease", {"max": 2}).json()["deliveries"]
        for delivery in deliveries:
            finish(node, delivery)
            handled.append(delivery["message"]["id"])
    assert seek(node, quick - 1)["undelivered"] == 0
    running = take(node)
    assert running["message"]["id"] in backlog
    assert_refused(node, quick - 1)
    finish(node, running)
    assert {*handled, running["message"]["id"], *work(node, "jobs")} == {*backlog, quick}


def test_a_seek_skips_into_a_backlog_of_several_groups(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True)
    jobs = [send(node, "jobs", 1, group=group)[0] for group in "abababab"]
    finish(node, take(node))
    assert seek(node, jobs[3])["undelivered"] == 3
    assert sorted(work(node, "jobs")) == jobs[4:]


def test_a_seek_back_to_a_job_that_is_gone_drops_nothing(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True, lease="1h")
    send(node, "jobs", 3, group="slow")
    lease(node, "jobs")
    [gone] = send(node, "jobs", 1, group="quick")
    assert work(node, "jobs") == [gone]
    node.call("DELETE", f"/messages/{gone}")
    assert_refused(node, gone - 1)


def test_a_seek_to_the_job_that_blocks_its_group_names_a_remedy(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True)
    blocking, *backlog = send(node, "jobs", 3, group="g")
    finish(node, take(node), "nack", delay="1h")
    assert_refused(node, blocking)
    node.call("POST", "/consumers/jobs/ack", {"through": blocking})
    assert work(node, "jobs") == backlog
    queue(node, "seek", "jobs", str(backlog[-1]))
