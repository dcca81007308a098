"""The ordinary steps around a cutover: pruning, reverting and restoring. Each test follows the command's advice."""

import json
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_until
from test_changes import JSON, apply, job_queues, names, queue, send, work


def forgetful_cluster(sandbox: Sandbox, size: int) -> list[Node]:
    """A cluster that may forget a removed queue, because it erases."""
    nodes = sandbox.cluster(size)
    nodes[0].call("PUT", "/retention", {"eraseWithin": "1d"})
    return nodes


@pytest.fixture
def forgetful(sandbox: Sandbox) -> Node:
    return forgetful_cluster(sandbox, 1)[0]


def apply_file(node: Node, file: JSON, *options: str, status: int = 0) -> str:
    queues = {"queues": job_queues(file["queues"])} if "queues" in file else {}
    path = node.sandbox.write("tandem.json", json.dumps({"version": 2} | file | queues))
    result, errors = node.sandbox.attempt(TANDEM, "apply", "-f", path, *options, f"--url={node.url}")
    assert result == status, errors
    return errors


@contextmanager
def polling(node: Node, name: str, wait: str) -> Iterator[None]:
    """A worker that asks for jobs with this `wait`, and pauses between its requests."""
    is_done = threading.Event()
    has_polled = threading.Event()

    def poll() -> None:
        while not is_done.wait(0.3 if wait == "0s" else 0):
            node.request("POST", f"/consumers/{name}/lease?wait={wait}", json={}, headers={"Tandem-Worker": "w-1"})
            has_polled.set()

    worker = threading.Thread(target=poll)
    worker.start()
    try:
        # The node records a worker's name when it responds to a request.
        assert has_polled.wait(TIMEOUT)
        yield
    finally:
        is_done.set()
        worker.join()


@pytest.mark.parametrize(("wait", "is_replaced"), [("0s", True), ("500ms", True), ("500ms", False)])
def test_prune_spares_a_queue_until_its_workers_stop(forgetful: Node, wait: str, is_replaced: bool) -> None:
    after = {"new": {"recipient": "old"}} if is_replaced else {"new": {}}
    apply(forgetful, {"old": {}, "unused": {}})
    assert send(forgetful, "old") == work(forgetful, "old")
    with polling(forgetful, "old", wait):
        for _ in range(2):
            errors = apply(forgetful, after, "--prune")
        assert "Workers still poll the queue old (recently w-1)" in errors and "--prune removes it" in errors
        assert names(forgetful) == ["new", "old"]
    assert "still poll" not in apply(forgetful, after, "--prune")
    assert names(forgetful) == ["new"]


def test_a_removal_by_hand_warns_about_workers_and_a_killed_worker_does_not_count(forgetful: Node) -> None:
    apply(forgetful, {"a": {}, "b": {}})
    workers = [forgetful.sandbox.start(TANDEM, "work", name, f"--url={forgetful.url}", "--", "true") for name in "ab"]
    wait_until(
        "the workers", lambda: all(forgetful.get(f"/consumers/{n}/activity").json()["workers"]["waiting"] for n in "ab")
    )
    assert (
        "still poll the queue a"
        in forgetful.sandbox.attempt(TANDEM, "queue", "remove", "a", f"--url={forgetful.url}")[1]
    )
    kill(workers[1])
    wait_until("the disconnection", lambda: not forgetful.get("/consumers/b/activity").json()["workers"]["waiting"])
    apply(forgetful, {}, "--prune")
    assert names(forgetful) == []


def test_a_new_primary_waits_for_the_workers_to_return(sandbox: Sandbox) -> None:
    nodes = forgetful_cluster(sandbox, 3)
    apply(nodes[0], {"old": {}})
    apply(nodes[0], {"new": {"recipient": "old"}}, "--prune")
    former = find_primary(nodes)
    kill(former.process)
    primary = find_primary([each for each in nodes if each is not former])
    with ThreadPoolExecutor(1) as pool:
        errors = pool.submit(apply, primary, {"new": {"recipient": "old"}}, "--prune")
        # The worker needs a moment to find the new primary.
        time.sleep(0.5)
        with polling(primary, "old", "500ms"):
            assert "still poll the queue old" in errors.result()


def remove_after_work(node: Node) -> list[int]:
    """The cluster forgets this queue at once, because it lacks `removeHandled`."""
    apply(node, {"mail": {"removeHandled": None}})
    handled = send(node, "mail", 20)
    assert work(node, "mail") == handled
    queue(node, "remove", "mail")
    return handled


def test_a_reverted_removal_can_skip_the_stored_messages(node: Node) -> None:
    remove_after_work(node)
    apply(node, {"fast": {}})
    moving = send(node, "fast")
    file = {"mail": {}, "renamed": {"recipient": "fast"}}
    errors = apply(node, file, "--prune", "--dry-run")
    assert "The new queue mail gets 20 stored messages" in errors and "add --skip-stored" in errors
    assert "stored messages" not in apply(node, file, "--prune", "--skip-stored")
    assert (send(node, "mail"), moving) == (work(node, "mail"), work(node, "fast"))


def test_a_script_gets_the_stored_messages_and_a_remedy(node: Node) -> None:
    handled = remove_after_work(node)
    errors = apply(node, {"mail": {}})
    assert node.get("/consumers/mail").json()["unread"] == len(handled) and "seek NAME ID --skip" in errors
    later = send(node, "mail")
    queue(node, "seek", "mail", re.findall(r"after the ID (\d+)", errors)[0], "--skip")
    assert work(node, "mail") == later


@pytest.mark.parametrize(("reply", "options", "unread"), [("y", "", 0), ("n", "", 20), ("y", "--yes", 20)])
def test_a_terminal_asks_about_the_stored_messages(node: Node, reply: str, options: str, unread: int) -> None:
    remove_after_work(node)
    file = node.sandbox.write("tandem.yaml", "version: 2\nqueues: {mail: {}}")
    command = f"{TANDEM} apply -f {file} --url={node.url} {options}"
    process = node.sandbox.start("script", "-qec", command, "/dev/null", stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    output = process.communicate(f"{reply}\n", timeout=TIMEOUT)[0]
    assert process.returncode == 0 and ("Skip them?" in output) == (not options), output
    assert node.get("/consumers/mail").json()["unread"] == unread


@pytest.mark.parametrize("has_origins", [True, False])
def test_a_recipient_that_loses_its_queue_is_named_with_its_senders(node: Node, has_origins: bool) -> None:
    nightly = {"every": "1h", "message": {"sender": "cron", "recipient": "mail", "content": ""}}
    apply(node, {"mail": {}})
    if has_origins:
        node.call("PUT", "/recurring/nightly", nightly)
        node.call("PUT", "/hooks/orders", {"provider": "github", "recipient": "mail", "secrets": ["s"]})
        queue(node, "seek", "mail", str(send(node, "mail")[-1]))
    removed = {"removed": {"queues": ["mail"]}}
    errors = apply_file(node, {"queues": {"email": {}}} | removed, "--dry-run")
    assert "No queue takes over the future jobs to mail" in errors
    assert ("Recent senders: shop. Recurring messages: nightly. Hooks: orders." in errors) == has_origins
    assert "takes over" not in apply_file(node, {"queues": {"email": {"recipient": "mail"}}} | removed)
    assert send(node, "mail") == work(node, "email")


@pytest.mark.parametrize("after", [{"mailer": {"recipient": "emails"}}, {"emails": {"recipients": ["emails", "x"]}}])
def test_the_preview_names_the_queues_that_sqs_clients_lose(node: Node, after: JSON) -> None:
    apply(node, {"emails": {}})
    assert "SQS" not in apply(node, after, "--prune", "--dry-run")
    send(node, "emails", sender="sqs")
    assert "SQS clients lose the queue emails" in apply(node, after, "--prune", "--dry-run")


def test_a_command_names_the_queue_of_a_recipient_instead_of_advising_a_second_one(node: Node) -> None:
    apply(node, {"mailer": {"recipient": "emails"}})
    for name, advice in ("emails", "The queue mailer gets the jobs to emails"), ("other", "tandem queue create other"):
        assert advice in node.sandbox.attempt(TANDEM, "work", name, f"--url={node.url}", "--", "true")[1]


def test_a_file_removes_only_the_queues_that_it_names(node: Node) -> None:
    before: JSON = {"queues": {"mail": {}}}
    after: JSON = {"queues": {"mailer": {"recipient": "mail"}}, "removed": {"queues": ["mail", "missing"]}}
    apply_file(node, before)
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    node.call("PUT", "/recurring/mail", {"every": "1h", "message": {"sender": "a", "recipient": "b", "content": ""}})
    old = send(node, "mail")
    assert "it disappears an hour later" in apply_file(node, after)
    assert "under removed" in apply_file(node, before, status=1)
    apply_file(node, before | {"removed": {"queues": ["mailer"]}})
    old += send(node, "mail")
    apply_file(node, after)
    assert (send(node, "mail"), old) == (work(node, "mailer"), work(node, "mail"))
    apply_file(node, after)
    assert names(node) == ["bob", "mailer"] and node.get("/recurring/mail").ok


@pytest.mark.parametrize("is_paused", [False, True])
def test_an_ordered_group_does_not_overlap_if_its_new_queue_waits(node: Node, is_paused: bool) -> None:
    apply(node, {"all": {"recipients": ["mail", "sms"], "ordered": True}})
    old = send(node, "sms", 3, group="g")
    if is_paused:
        queue(node, "create", "sms", "--to", "unused", "--remove-handled=1d", "--paused", "true")
    split: JSON = {"all": {"recipient": "mail", "ordered": True}, "sms": {"ordered": True}}
    errors = apply(node, split, *([] if is_paused else ["--force"]))
    assert ("run no worker of sms" if is_paused else "can overtake the backlog of all") in errors
    new = send(node, "sms", 3, group="g")
    if is_paused:
        assert work(node, "sms") == []
        queue(node, "set", "sms", "--paused", "false")
    assert (work(node, "all"), work(node, "sms")) == (old, new)


def test_apply_and_status_report_what_is_paused(node: Node) -> None:
    def notices() -> list[str]:
        return [each["name"] for each in node.status().get("notices", []) if each["name"] == "rules-paused"]

    message = {"sender": "a", "recipient": "b", "content": ""}
    file = {
        "queues": {"a b": {}},
        "rules": {"audit": {"recipient": "audit", "maxAge": "1d"}},
        "recurring": {"nightly": {"every": "1h", "message": message}},
    }
    apply_file(node, file)
    for path in "/consumers/a%20b", "/retention/rules/audit", "/recurring/nightly":
        node.call("PATCH", path, {"paused": True})
    wait_until("the notice", lambda: notices() == ["rules-paused"])
    commands = re.findall(r"is paused. To resume it, run: tandem (.*)", apply_file(node, file))
    assert len(commands) == 3
    for command in commands:
        node.sandbox.run("sh", "-c", f"{TANDEM} {command} --url={node.url}")
    assert apply_file(node, file) == ""
    wait_until("the end of the notice", lambda: not notices())


def test_the_list_shows_the_limits_and_which_queues_are_full(node: Node) -> None:
    def limits() -> list[str]:
        return [line.split()[-1] for line in queue(node, "list").splitlines()]

    apply(node, {"a": {"maxMessages": 2}, "b": {"maxBytes": "1MiB", "maxMessages": 9}, "c": {}})
    send(node, "a", 1)
    send(node, "b", 1, content="." * 300_000)
    assert limits() == ["LIMIT", "2", "9,1MiB", "-"]
    send(node, "a", 1)
    send(node, "b", 2, content="." * 300_000)
    wait_until("full queues", lambda: limits() == ["LIMIT", "2,full", "9,1MiB,full", "-"])
    work(node, "a")
    work(node, "b")
    assert limits() == ["LIMIT", "2", "9,1MiB", "-"]


def test_the_remedy_for_repeated_jobs_loses_none_of_the_receiving_queue(node: Node) -> None:
    apply(node, {"old": {}, "other": {}})
    own = send(node, "other")
    assert send(node, "old") == work(node, "old")
    apply(node, {"new": {"recipient": "old"}, "other": {}}, "--prune")
    file = {"new": {"recipient": "old"}, "other": {"recipients": ["old", "other"]}, "third": {"recipient": "old"}}
    assert "If the receiving queue is new, add --skip-stored" in apply(node, file, "--prune", status=1)
    assert "let it finish its own jobs" in apply(node, file, "--prune", "--skip-stored", status=1)
    assert work(node, "other") == own
    path = node.sandbox.write("tandem.json", json.dumps({"version": 2, "queues": job_queues(file)}))
    options = ["--prune", "--skip-stored", "--dry-run", f"--url={node.url}"]
    errors = node.sandbox.attempt(TANDEM, "apply", "-f", path, *options)[1]
    for position in re.findall(r"tandem queue seek NAME (\d+) --skip", errors):
        queue(node, "seek", "other", position, "--skip")
    apply(node, file, "--prune", "--skip-stored")
    later = send(node, "old")
    assert (work(node, "other"), work(node, "third")) == (later, later)


def test_a_filter_is_widened_before_a_move_without_sharing_the_moved_jobs(node: Node) -> None:
    apply(node, {"a": {}, "b": {}})
    unserved = send(node, "c")
    merged = {"a": {"recipients": ["a", "b", "c"]}}
    assert "by only those messages that no other queue gets" in apply(node, merged, "--prune", status=1)
    apply(node, {"a": {"recipients": ["a", "c"]}, "b": {}})
    between = send(node, "b")
    apply(node, merged, "--prune")
    assert (unserved + send(node, "b"), between) == (work(node, "a"), work(node, "b"))
