"""A seek skips or replays jobs as `skip` says, and is refused if it could mean either. The preview agrees."""

import pytest
from harness import Node
from test_changes import JSON, outcome, queue, send, work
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


def preview_of(body: JSON) -> JSON:
    return {"changes": [{"method": "POST", "path": SEEK, "body": body}]}


def seek(node: Node, after: int | str, **fields: bool) -> JSON:
    """Returns the preview, after checking that it has warned of exactly the jobs that the seek skips."""
    before = node.get("/consumers/jobs").json()["totals"]["skipped"]
    preview: JSON = node.call("POST", "/preview", preview_of({"after": after} | fields)).json()
    node.call("POST", SEEK, {"after": after} | fields)
    assert node.get("/consumers/jobs").json()["totals"]["skipped"] - before == preview["undelivered"]
    return preview


def assert_refused(node: Node, after: int) -> None:
    def state() -> list[object]:
        report = node.get("/consumers/jobs").json()
        return [report[field] for field in ("unread", "leased", "waiting", "dead", "totals")]

    before = state()
    assert node.request("POST", "/preview", json=preview_of({"after": after})).status_code == 422
    refusal = refusal_of(node, "queue", "seek", "jobs", str(after))
    assert "--skip" in refusal and "--no-skip" in refusal
    assert state() == before


def take(node: Node) -> JSON:
    [delivery] = node.call("POST", "/consumers/jobs/lease", {"max": 1}).json()["deliveries"]
    return dict(delivery)


def finish(node: Node, delivery: JSON, ending: str = "ack", **fields: object) -> None:
    node.call("POST", f"/consumers/jobs/{ending}", {"leases": [delivery["lease"]]} | fields)


def test_replays_a_poison_job_and_a_bulk_among_groups(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True, lease="1h")
    poison, *backlog = send(node, "jobs", 3, group="slow")
    finish(node, take(node), "nack", delay="1h")
    bulk = send(node, "jobs", 1000, group="tenant")
    [between] = send(node, "jobs", 1, group="quick")
    bulk += send(node, "jobs", 1000, group="tenant") + send(node, "jobs", 1000, group="tenant")
    running, quick = lease(node, "jobs")
    assert [running["message"]["id"], quick["message"]["id"]] == [bulk[0], between]
    finish(node, quick)
    [last] = send(node, "jobs", 1, group="quick")
    assert work(node, "jobs") == [last]

    # A replay of the last job drops none, even if it is sent twice.
    assert_refused(node, last - 1)
    assert seek(node, last - 1, skip=False)["repeated"] == 1
    queue(node, "seek", "jobs", str(last - 1), "--no-skip")
    assert work(node, "jobs") == [last]
    assert node.get("/consumers/jobs").json()["totals"]["skipped"] == 0

    # Only the poison job goes.
    assert_refused(node, poison)
    queue(node, "seek", "jobs", str(poison), "--skip")
    assert work(node, "jobs") == backlog

    # The bulk goes, and the later job does not run again.
    [later] = send(node, "jobs", 1, group="tenant")
    assert_refused(node, bulk[-1])
    preview = seek(node, bulk[-1], skip=True)
    assert (preview["undelivered"], preview["repeated"]) == (3000, 0)
    node.restart()
    assert work(node, "jobs") == [later]
    assert {outcome(node, "jobs", id) for id in (poison, bulk[0], bulk[1], bulk[-1])} == {"skipped"}
    assert {outcome(node, "jobs", id) for id in (*backlog, between, last)} == {"acked"}


@pytest.mark.parametrize("is_busy", [False, True])
@pytest.mark.parametrize("kind", KINDS)
def test_a_seek_back_keeps_earlier_jobs_and_a_skip_drops_them(node: Node, kind: str, is_busy: bool) -> None:
    settings, fields = KINDS[kind]
    create(node, "jobs", recipient="jobs", lease="1h", **settings)
    dead, first, handled, *backlog = send(node, "jobs", 9, **fields)
    finish(node, take(node), "nack", dead=True)
    for _ in first, handled:
        finish(node, take(node))
    if is_busy:
        take(node)

    assert_refused(node, dead)
    for _ in range(2):
        assert seek(node, first)["undelivered"] == 0
    assert node.get("/consumers/jobs").json()["dead"] == 1
    repeated = take(node)
    assert repeated["message"]["id"] == handled
    if not is_busy:
        finish(node, repeated)

    assert seek(node, backlog[2], skip=True)["undelivered"] == 4 + is_busy
    assert {outcome(node, "jobs", id) for id in (dead, *backlog[:3])} == {"skipped"}
    finish(node, take(node))
    for position in backlog[-1], "latest":
        assert seek(node, position, skip=False)["undelivered"] == 0
    assert seek(node, "latest")["undelivered"] == 2
    assert work(node, "jobs") == []


def test_a_seek_beyond_all_that_the_queue_has_read_skips(node: Node) -> None:
    create(node, "jobs", recipient="jobs", lease="1h")
    jobs = send(node, "jobs", 4)
    take(node)
    assert seek(node, jobs[1])["undelivered"] == 2
    assert work(node, "jobs") == jobs[2:]


def test_a_seek_skips_into_a_backlog_of_several_groups(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True)
    jobs = [send(node, "jobs", 1, group=group)[0] for group in "abababab"]
    finish(node, take(node))
    assert seek(node, jobs[3], skip=True)["undelivered"] == 3
    assert sorted(work(node, "jobs")) == jobs[4:]


@pytest.mark.parametrize("keeps_earlier", [False, True])
@pytest.mark.parametrize("is_dead", [False, True])
def test_a_replay_drops_no_job_of_a_former_filter(node: Node, is_dead: bool, keeps_earlier: bool) -> None:
    create(node, "jobs", recipient="jobs", lease="1h")
    first, second, former, last = (send(node, "jobs", 1, attributes={"kind": kind})[0] for kind in "xxzx")
    finish(node, take(node), "nack", dead=True)
    finish(node, take(node))
    delivery = take(node)
    if is_dead:
        finish(node, delivery, "nack", dead=True)
    finish(node, take(node), "nack", dead=True)
    node.call("PATCH", "/consumers/jobs", {"match": {"kind": ["x"]}})

    after = second if keeps_earlier else 0
    assert node.request("POST", "/preview", json=preview_of({"after": after, "skip": False})).status_code == 422
    assert "former filter" in refusal_of(node, "queue", "seek", "jobs", str(after), "--no-skip")
    assert node.get(f"/consumers/jobs/messages/{former}").json()["state"] == ("dead" if is_dead else "leased")

    # The remedy. The dead letters that the filter matches are no obstacle.
    if is_dead:
        node.call("POST", "/consumers/jobs/redrive", {"ids": [former]})
        delivery = take(node)
    finish(node, delivery)
    queue(node, "seek", "jobs", str(after), "--no-skip")
    assert work(node, "jobs") == ([last] if keeps_earlier else [first, second, last])


def test_a_replay_of_a_job_that_is_gone_drops_nothing(node: Node) -> None:
    create(node, "jobs", recipient="jobs", ordered=True, lease="1h")
    send(node, "jobs", 3, group="slow")
    lease(node, "jobs")
    [gone] = send(node, "jobs", 1, group="quick")
    assert work(node, "jobs") == [gone]
    node.call("DELETE", f"/messages/{gone}")
    assert_refused(node, gone - 1)
    assert seek(node, gone - 1, skip=False)["undelivered"] == 0
