"""Programs that create their queue again after a rename has removed it."""

import sys

import pytest
from harness import TANDEM, Node
from tandem_client import Tandem
from test_changes import JSON, apply, names, queue, send, work

RENAMED: JSON = {"mailer": {"recipient": "mail"}}
TASKS = """
from tandem_client import Tandem
@Tandem().queue("mail").task
def welcome(): pass
"""


def rename(node: Node) -> list[int]:
    """Returns the handled jobs, which are still stored."""
    apply(node, {"mail": {}})
    handled = send(node, "mail")
    assert work(node, "mail") == handled
    apply(node, RENAMED, "--prune")
    handled += send(node, "mail")
    assert work(node, "mailer") == handled[2:]
    apply(node, RENAMED, "--prune")
    assert names(node) == ["mailer"]
    return handled


def test_a_sender_that_creates_the_old_queue_reaches_only_the_new_one(node: Node) -> None:
    rename(node)
    mail = Tandem(node.url).queue("mail")
    assert mail.create() and not mail.create()
    job = mail.enqueue("job")
    node.restart()
    assert (work(node, "mail"), work(node, "mailer")) == ([], [job.id])
    apply(node, RENAMED, "--prune")
    assert names(node) == ["mailer"]


def test_a_worker_that_returns_after_the_removal_runs_no_job(node: Node) -> None:
    rename(node)
    waiting = send(node, "mail")
    node.sandbox.write("tasks.py", TASKS)
    command = [sys.executable, "-m", "tandem_client", "work", "tasks", "--threads=1", "--until-empty"]
    status, log = node.sandbox.attempt(*command, env={"TANDEM_URL": node.url})
    assert status == 0 and "The queue mail is draining" in log and "Job" not in log, log
    assert work(node, "mailer") == waiting


def test_the_old_queue_takes_over_if_the_new_one_is_then_removed(node: Node) -> None:
    rename(node)
    unread = send(node, "mail")
    warnings = node.sandbox.attempt(TANDEM, "queue", "create", "mail", f"--url={node.url}")[1]
    assert "the new queue mail drains" in warnings and "stored message" not in warnings, warnings
    queue(node, "remove", "mailer")
    assert unread + send(node, "mail") == work(node, "mail")


def test_only_one_of_two_old_queues_takes_over(node: Node) -> None:
    rename(node)
    apply(node, {"post": {"recipient": "mail"}}, "--prune")
    queue(node, "create", "mail")
    queue(node, "remove", "post")
    assert (send(node, "mail"), []) == (work(node, "mailer"), work(node, "mail"))


@pytest.mark.parametrize("way", ["file", "position", "mailbox", "other name"])
def test_a_deliberate_second_reader_gets_the_jobs(node: Node, way: str) -> None:
    stored = rename(node)
    name = "audit" if way == "other name" else "mail"
    if way == "file":
        apply(node, RENAMED | {"mail": {}})
        stored = []
    elif way == "position":
        queue(node, "create", name, "--after=latest")
        stored = []
    elif way == "mailbox":
        node.call("PUT", f"/consumers/{name}", {"recipient": "mail"})
    else:
        queue(node, "create", name, "--to=mail", "--remove-handled=1d")
    assert stored + send(node, "mail") == work(node, name)


@pytest.mark.parametrize("observer", [{"recipientPrefix": "m"}, {"recipient": "memo"}])
def test_a_renamed_observer_does_not_keep_a_recipient_from_getting_its_queue(node: Node, observer: JSON) -> None:
    apply(node, {"audit": observer})
    apply(node, {"archive": observer}, "--prune")
    if "recipient" in observer:
        assert send(node, "memo") == work(node, "archive")
        queue(node, "set", "archive", "--to=memo", "--to=mail")
    queue(node, "create", "mail")
    assert send(node, "mail") == work(node, "mail")
