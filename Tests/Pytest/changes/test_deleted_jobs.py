"""Deletions of jobs that are running, or that have moved through several queues."""

import pytest
from harness import TANDEM, Node, Sandbox
from secured import Secret
from test_defaults import RELEASED
from test_deletion import ZELDA, add_queue, carry_messages, delete, draft, fail_jobs, lease, send, stored


def move_along(node: Node, *queues: str, **fields: str) -> list[int]:
    """Moves a job for the first queue and one for `other` to the last name. Compaction removes the earlier copies."""
    for name, dead_to in [("other", queues[1]), *zip(queues, queues[1:], strict=False)]:
        add_queue(node, name, deadTo=dead_to, keep=True, removeHandled="0s")
    jobs = send(node, draft("shop", queues[0], "a", **fields), draft("shop", "other", "b", **fields))
    fail_jobs(node, queues[0], queues[1])
    fail_jobs(node, "other", queues[1])
    for name, dead_to in zip(queues[1:], queues[2:], strict=False):
        fail_jobs(node, name, dead_to)
    carry_messages(node)
    assert stored(node) == [("shop", queues[-1])] * 2
    return jobs


@pytest.mark.parametrize("fields", [{}, {"deliver": "1ms"}], ids=["sent", "scheduled"])
def test_an_id_deletes_the_last_copy_after_compaction(node: Node, fields: dict[str, str]) -> None:
    job, _ = move_along(node, "jobs", "failed", "lost", **fields)
    node.call("DELETE", f"/messages/{job}")
    assert node.contents("lost") == ["b"]


@pytest.mark.parametrize(("name", "left"), [("jobs", ["b"]), ("failed", [])])
def test_each_earlier_recipient_loses_the_last_copy_after_compaction(node: Node, name: str, left: list[str]) -> None:
    move_along(node, "jobs", "failed", "retried", "lost")
    assert node.call("DELETE", f"/messages?recipient={name}").json()["count"] == 2 - len(left)
    assert node.contents("lost") == left


def test_the_first_id_deletes_a_job_that_was_redriven_from_the_last_copy(node: Node) -> None:
    job, _ = move_along(node, "jobs", "failed", "lost")
    node.call("POST", "/consumers/failed/redrive", {"moved": True})
    node.call("DELETE", f"/messages/{job}")
    assert node.contents("failed") == ["b"]


@pytest.mark.parametrize("by_id", [False, True])
def test_one_request_deletes_the_copies_of_a_job_that_moved_in_a_circle(node: Node, by_id: bool) -> None:
    add_queue(node, "ping", deadTo="pong")
    add_queue(node, "pong", deadTo="ping")
    # Large copies fill many pages of the search.
    [job] = send(node, draft("shop", "ping", "x" * 900_000))
    for queue in ["ping", "pong"] * 12:
        [delivery] = lease(node, queue)
        node.call("POST", f"/consumers/{queue}/nack", {"leases": [delivery["lease"]], "dead": True})
    node.call("DELETE", f"/messages/{job}" if by_id else "/messages?recipient=ping")
    assert stored(node) == []


def test_only_a_token_that_could_send_the_job_deletes_its_last_copy_by_the_first_id(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    job, _ = move_along(node, "jobs", "failed", "lost")
    for recipient, status, left in ("failed", 404, ["a", "b"]), ("jobs", 204, ["b"]):
        token = secret.token("new", "app", "--scope", "send", "--to", recipient)
        assert node.request("DELETE", f"/messages/{job}", auth=("", token)).status_code == status
        assert node.contents("lost") == left


def test_the_last_release_reads_and_compacts_a_copy_with_earlier_origins(node: Node) -> None:
    move_along(node, "jobs", "failed", "lost")
    copies = list(node.messages("lost"))
    node.program = RELEASED
    node.stop_and_restart()
    carry_messages(node)
    add_queue(node, "lost")
    assert [each["message"] for each in lease(node, "lost")] == copies
    node.program = TANDEM
    node.stop_and_restart()
    node.call("DELETE", "/messages?recipient=jobs")
    assert node.contents("lost") == ["b"]


@pytest.mark.parametrize("is_copy", [False, True])
def test_the_command_says_when_to_repeat_the_deletion_of_a_running_job(
    sandbox: Sandbox, node: Node, is_copy: bool
) -> None:
    add_queue(node, "jobs", deadTo="failed")
    add_queue(node, "failed")
    send(node, draft(ZELDA, "jobs"), draft("user:link", "jobs"))
    if is_copy:
        fail_jobs(node, "jobs", "failed")
    [running] = lease(node, "failed" if is_copy else "jobs", 1)

    assert "running" not in delete(sandbox, node, "--participant", "user:link")
    notice = delete(sandbox, node, "--participant", ZELDA).splitlines()[-1]
    assert "job was running" in notice and f"once its lease has ended, at {running['until']}." in notice
    assert "running" not in delete(sandbox, node, "--participant", ZELDA)


def test_only_an_admin_learns_of_a_deleted_jobs_lease(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    add_queue(node, "jobs")
    send(node, draft("ann", "jobs"), draft("bob", "jobs"))
    running = lease(node, "jobs")
    token = secret.token("new", "app", "--scope", "send")
    page = node.request("DELETE", "/messages?participant=ann", auth=("", token)).json()
    assert page["count"] == 1 and "leasedUntil" not in page
    assert node.call("DELETE", "/messages?participant=bob").json()["leasedUntil"] == running[1]["until"]
