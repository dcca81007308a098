"""Commands that would lose a job, or run the wrong one, although their user has made no mistake."""

import json

import pytest
from harness import TANDEM, Node, Sandbox, find_primary, kill, wait_until
from test_changes import JSON, apply, names, queue, send, work
from test_removed import create, lease


def refusal_of(node: Node, *arguments: str) -> str:
    status, errors = node.sandbox.attempt(TANDEM, *arguments, f"--url={node.url}")
    assert status == 1, errors
    return errors


def test_a_seek_back_keeps_the_earlier_jobs_through_a_failover(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    node = find_primary(nodes)
    create(node, "jobs", recipient="jobs", ordered=True, lease="1h")
    dead = send(node, "jobs", 1, group="dead")
    assert work(node, "jobs", "nack", dead=True, reason="broken", detail="trace") == dead
    _, backlog = send(node, "jobs", 2, group="slow")
    [running] = lease(node, "jobs")
    last = send(node, "jobs", 1, group="quick")
    assert work(node, "jobs") == last
    queue(node, "seek", "jobs", str(last[0] - 1), "--no-skip")
    kill(node.process)
    node = find_primary([each for each in nodes if each is not node])
    assert work(node, "jobs") == last
    node.call("POST", "/consumers/jobs/ack", {"leases": [running["lease"]]})
    assert work(node, "jobs") == [backlog]
    job = node.get(f"/consumers/jobs/messages/{dead[0]}").json()
    assert (job["state"], job["reason"], job["detail"]) == ("dead", "broken", "trace")
    assert node.get("/consumers/jobs").json()["totals"]["skipped"] == 0


@pytest.mark.parametrize("selector", [{"recipient": "mail"}, {"recipientPrefix": "m"}])
def test_a_tap_without_a_worker_hides_no_job(node: Node, selector: JSON) -> None:
    stored = send(node, "mail", 10)
    create(node, "tap", after="latest", **selector)
    send(node, "other")
    queue(node, "remove", "tap")
    queue(node, "create", "mail")
    assert work(node, "mail") == stored


def test_a_tap_does_not_hide_the_backlog_of_a_removed_queue(node: Node) -> None:
    create(node, "mail", recipient="mail")
    assert send(node, "mail") == work(node, "mail")
    backlog = send(node, "mail")
    create(node, "tap", recipient="mail", after="latest")
    for name in "mail", "tap":
        queue(node, "remove", name)
    create(node, "mailer", recipient="mail")
    assert work(node, "mailer") == backlog


def remove_audit_queue(node: Node) -> list[int]:
    """Returns the jobs of `mail` that it has handled."""
    create(node, "audit", recipientPrefix="m")
    stored = send(node, "mail", 10)
    assert work(node, "audit") == stored
    queue(node, "remove", "audit")
    return stored


def test_a_new_name_that_would_skip_the_jobs_of_a_wider_queue_is_refused(node: Node) -> None:
    stored = remove_audit_queue(node)
    body = {"recipient": "mail", "removeHandled": "1d"}
    changes = {"changes": [{"method": "PUT", "path": "/consumers/mail", "body": body}]}
    errors = [
        refusal_of(node, "queue", "create", "mail"),
        apply(node, {"mail": {}}, "--dry-run", status=1),
        node.request("PUT", "/consumers/mail", json=body).text,
        node.request("POST", "/changes", json=changes).text,
    ]
    assert all("removed queue audit" in each and "skips 10 stored jobs" in each for each in errors), errors
    assert names(node) == []
    # The audit queue has had no message for this recipient.
    queue(node, "create", "metrics")
    assert errors[0].index("without repeating a job") < errors[0].index("--after 1") < errors[0].index("That repeats")
    queue(node, "create", "mail", "--after", "1")
    assert work(node, "mail") == stored
    queue(node, "remove", "mail")
    queue(node, "create", "renamed", "--to=mail", "--remove-handled=1d")
    assert work(node, "renamed") == []


def test_the_remedy_splits_a_removed_queue_without_repeating_a_job(node: Node) -> None:
    remove_audit_queue(node)
    backlog = send(node, "mail")
    assert "create it again" in refusal_of(node, "queue", "create", "mail")
    create(node, "audit", recipientPrefix="m")
    apply(node, {"mail": {}}, "--prune")
    assert (send(node, "mail"), backlog) == (work(node, "mail"), work(node, "audit"))


def test_a_list_and_a_redrive_fail_if_they_can_not_search_all_reasons(node: Node) -> None:
    create(node, "jobs", recipient="jobs", attempts=1)
    stored = send(node, "jobs", 750) + send(node, "jobs", 750)
    assert work(node, "jobs", "nack", reason="timeout") == stored
    search = {"reason": "other"}
    wait_until("the packing", lambda: "withoutReason" in node.call("POST", "/consumers/jobs/redrive", search).json())
    omitted = node.get("/consumers/jobs/open?reason=other").json()["withoutReason"]
    assert 0 < omitted <= 500 and "withoutReason" not in node.get("/consumers/jobs/open?group=a").json()
    for command in ["dead", "jobs"]:
        assert "older dead letters are omitted" in refusal_of(node, "queue", command, "jobs", "--reason=other")
    assert queue(node, "jobs", "jobs", "--state=waiting", "--reason=timeout") == ""
    errors = refusal_of(node, "queue", "redrive", "jobs", "--reason=timeout")
    left = node.get("/consumers/jobs").json()["dead"]
    assert f"{left} older dead letters stay dead" in errors
    assert queue(node, "redrive", "jobs") == str(left)


def test_the_command_creates_a_queue_without_a_filter_only_on_request(node: Node) -> None:
    assert "--any to" in refusal_of(node, "queue", "set", "jobs", "--attempts=5")
    assert names(node) == []
    queue(node, "set", "all", "--any=to")
    queue(node, "set", "all", "--attempts=5")
    node.call("PUT", "/consumers/plain", {})
    assert send(node, "anyone") == work(node, "all") == work(node, "plain")


def test_a_file_creates_a_queue_without_a_filter_only_on_request(node: Node) -> None:
    def write(settings: JSON) -> str:
        return node.sandbox.write("first.json", json.dumps({"queues": {"jobs": settings}}))

    assert "recipient: null" in refusal_of(node, "apply", "-f", write({"attempts": 5}))
    assert names(node) == []
    for settings in {"recipient": None}, {"attempts": 5}:
        node.sandbox.run(TANDEM, "apply", "-f", write(settings), f"--url={node.url}")
    assert send(node, "anyone") == work(node, "jobs")


def test_a_patch_with_null_for_every_recipient_field_is_refused(node: Node) -> None:
    queue(node, "set", "jobs", "--to=jobs")
    body = {"paused": True, "recipient": None, "recipients": None, "recipientPrefix": None}
    changes = {"changes": [{"method": "PATCH", "path": "/consumers/jobs", "body": body}]}
    for response in node.request("PATCH", "/consumers/jobs", json=body), node.request("POST", "/changes", json=changes):
        assert (response.status_code, response.json()["field"]) == (422, "recipient")
    node.call("PATCH", "/consumers/jobs", {"recipient": None, "recipients": ["jobs", "more"]})
    send(node, "anyone")
    assert work(node, "jobs") == []
    queue(node, "set", "jobs", "--any=to")
    assert send(node, "anyone")[-1] in work(node, "jobs")


@pytest.mark.parametrize("setting", ["ordered", "collapse"])
@pytest.mark.parametrize("remedy", ["drain", "pause", "force"])
def test_the_rename_of_an_ordered_queue_with_a_backlog_is_refused(node: Node, setting: str, remedy: str) -> None:
    apply(node, {"mail": {setting: True}})
    backlog = send(node, "mail", 1, group="a")
    renamed: JSON = {"mailer": {"recipient": "mail", setting: True}}
    assert "Let the backlog drain" in apply(node, renamed, "--prune", status=1)
    assert names(node) == ["mail"]
    if remedy == "drain":
        assert work(node, "mail") == backlog
    elif remedy == "pause":
        queue(node, "create", "mailer", "--to=unused", "--remove-handled=1d", "--paused=true")
    apply(node, renamed, "--prune", *(["--force"] if remedy == "force" else []))
    assert names(node) == ["mail", "mailer"]


def test_a_removal_says_whether_the_dead_letters_stay_protected(node: Node) -> None:
    create(node, "jobs", recipient="jobs", deadTo="failed")
    send(node, "jobs")
    work(node, "jobs", "nack", dead=True)
    node.wait_for(2, "failed")
    removal = {"changes": [{"method": "DELETE", "path": "/consumers/jobs"}]}
    assert "(2 now), until retention removes them" in json.dumps(node.call("POST", "/preview", removal).json())
    create(node, "failed", recipient="failed")
    assert "stay in failed (2 now). " in json.dumps(node.call("POST", "/preview", removal).json())


def test_a_policy_that_holds_the_log_names_the_option_that_drops_jobs(node: Node) -> None:
    create(node, "jobs", recipient="jobs", removeHandled=None, keep=True)
    change = {"method": "PUT", "path": "/retention", "body": {"maxBytes": 1 << 30, "keep": "log"}}
    [notice] = node.call("POST", "/preview", {"changes": [change]}).json()["notices"]
    assert "set its keep to messages" in notice["detail"]
