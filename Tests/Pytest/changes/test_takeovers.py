"""The limits and warnings of takeovers, the examples of docs/develop/queues.md, a merge and a revert."""

import re

import pytest
from harness import TANDEM, Node, Sandbox, find_primary, wait_until
from test_changes import JSON, apply, names, queue, send, work
from test_removed import create, lease, warnings_of_create


def remove(node: Node, *queues: str) -> None:
    for name in queues:
        node.call("DELETE", f"/consumers/{name}")


def finish_one(node: Node, name: str, ending: str = "ack", **fields: object) -> None:
    [delivery] = node.call("POST", f"/consumers/{name}/lease", {"max": 1}).json()["deliveries"]
    node.call("POST", f"/consumers/{name}/{ending}", {"leases": [delivery["lease"]]} | fields)


def warnings_of(node: Node, *arguments: str) -> str:
    status, errors = node.sandbox.attempt(TANDEM, "queue", *arguments, f"--url={node.url}")
    assert status == 0, errors
    return errors


def dead_count(node: Node, name: str) -> int:
    return int(node.get(f"/consumers/{name}").json()["dead"])


def creating(recipients: list[str], suffix: str = "") -> JSON:
    changes = [
        {"method": "PUT", "path": f"/consumers/{name}{suffix}", "body": {"recipient": name, "removeHandled": "1d"}}
        for name in recipients
    ]
    return {"changes": changes}


def test_many_queues_return_after_one_on_their_prefix_without_an_election(sandbox: Sandbox) -> None:
    node = find_primary(sandbox.cluster(3, tuning=["--segment-size=16MiB", "--election-timeout=2s"]))
    shops: JSON = {f"shop.{number}": {} for number in range(24)}
    apply(node, shops)
    backlogs = {name: send(node, name)[1:] for name in shops}
    for name in shops:
        finish_one(node, name)
    remove(node, *shops)
    term = node.status()["term"]
    create(node, "all", recipientPrefix="shop.")
    remove(node, "all")
    apply(node, shops)
    assert node.status()["term"] == term
    assert {name: work(node, name) for name in shops} == backlogs


def test_too_many_takeovers_are_refused_and_pass_in_parts(node: Node) -> None:
    shops = [f"shop.{number}" for number in range(120)]
    others = [f"other.{number}" for number in range(280)]
    create(node, "all", recipientPrefix="shop.")
    send(node, "shop.closed", 1)
    backlog = send(node, shops[-1])
    finish_one(node, "all")
    remove(node, "all")
    file: JSON = {name: {} for name in shops + others}
    assert "apply fewer queues at a time" in apply(node, file, status=1)
    assert "apply fewer queues at a time" in node.request("POST", "/changes", json=creating(list(file))).text
    assert names(node) == []
    for count in 40, 80, 120:
        apply(node, {name: {} for name in shops[:count]})
    assert work(node, shops[-1]) == backlog


def test_one_change_renames_at_most_100_removed_queues(node: Node) -> None:
    shops = [f"shop.{number}" for number in range(101)]
    node.call("POST", "/changes", creating(shops))
    backlog = send(node, shops[0])
    remove(node, *shops)
    assert "apply fewer queues at a time" in node.request("POST", "/changes", json=creating(shops, "-new")).text
    assert names(node) == []
    node.call("POST", "/changes", creating(shops[:100], "-new"))
    assert work(node, "shop.0-new") == backlog


def test_a_long_file_may_merge_and_rename_some_queues_and_restore_the_others(node: Node) -> None:
    shops = [f"shop.{number}" for number in range(120)]
    node.call("POST", "/changes", creating(shops))
    backlog = []
    for name in shops[:10]:
        backlog += send(node, name)[1:]
        finish_one(node, name)
    remove(node, *shops)
    file: JSON = {name: {} for name in shops[11:]}
    apply(node, file | {"merged": {"recipients": shops[:10]}, "renamed": {"recipient": shops[10]}})
    assert work(node, "merged") == backlog


@pytest.mark.parametrize("tap_stays", [True, False])
def test_a_tap_leaves_a_removed_queue_its_jobs(node: Node, tap_stays: bool) -> None:
    create(node, "mail", recipient="mail")
    backlog = send(node, "mail")[1:]
    finish_one(node, "mail", "nack", dead=True)
    remove(node, "mail")
    assert "continues" not in warnings_of_create(node, "tap", "--to=mail", "--remove-handled=1d", "--after=latest")
    later = send(node, "mail")
    assert work(node, "tap") == later
    if not tap_stays:
        remove(node, "tap")
    create(node, "mail", recipient="mail")
    assert "draining" not in queue(node, "list")
    assert (dead_count(node, "mail"), work(node, "mail")) == (1, backlog + later)


def test_an_sqs_queue_replaces_a_removed_queue_of_its_recipient(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--sqs-remove-handled=1d")
    create(node, "mailer", recipient="mail")
    backlog = send(node, "mail")
    remove(node, "mailer")
    headers = {"X-Amz-Target": "AmazonSQS.CreateQueue", "Content-Type": "application/x-amz-json-1.0"}
    assert node.request("POST", "/", json={"QueueName": "mail"}, headers=headers).ok
    create(node, "mailer", recipient="mail")
    assert (send(node, "mail"), backlog) == (work(node, "mail"), work(node, "mailer"))


@pytest.mark.parametrize("name", ["a", "new"])
@pytest.mark.parametrize("recipients", ["a", "ab"])
def test_a_queue_that_continues_removed_ones_starts_at_an_earlier_id(node: Node, name: str, recipients: str) -> None:
    stored = []
    for recipient in recipients:
        create(node, recipient, recipient=recipient)
        stored += send(node, recipient, 4)
        for _ in range(3):
            finish_one(node, recipient)
    remove(node, *recipients)
    create(node, name, recipients=list(recipients), after=stored[0])
    assert work(node, name) == stored[1:]


@pytest.mark.parametrize("name", ["mail", "new"])
@pytest.mark.parametrize("skipped", [1, 3])
def test_a_queue_with_a_chosen_start_says_where_it_starts(node: Node, name: str, skipped: int) -> None:
    create(node, "mail", recipient="mail")
    stored = send(node, "mail", 4)
    for _ in range(2):
        finish_one(node, "mail")
    remove(node, "mail")
    after = stored[skipped - 1]
    warnings = warnings_of_create(node, name, "--to=mail", "--remove-handled=1d", f"--after={after}")
    assert f"{name} starts after the ID {after}." in warnings and "has stopped" not in warnings
    assert work(node, name) == stored[skipped:]


@pytest.mark.parametrize("command", ["create", "apply"])
@pytest.mark.parametrize("removed", ["idle", "narrower"])
def test_a_new_queue_says_which_stored_jobs_it_skips(
    sandbox: Sandbox, capfd: pytest.CaptureFixture[str], command: str, removed: str
) -> None:
    [node] = sandbox.cluster(1)
    settings: JSON = {
        "idle": {"recipient": "mail", "after": "latest"},
        "narrower": {"recipient": "mail", "sender": "shop"},
    }
    stored = send(node, "mail", 10)
    create(node, removed, **settings[removed])
    work(node, removed)
    remove(node, removed)
    stored += send(node, "mail")
    warnings = warnings_of_create(node, "mail") if command == "create" else apply(node, {"mail": {}})
    assert f"continues {removed}, and skips 10 stored jobs" in warnings
    wait_until("the node's warning", lambda: "skips 10 stored jobs; to run them" in capfd.readouterr().err)
    for position in re.findall(r"tandem queue seek mail (\w+)", warnings):
        queue(node, "seek", "mail", position)
    assert work(node, "mail") == stored


def test_a_takeover_that_skips_no_job_does_not_say_so(node: Node) -> None:
    create(node, "old", recipient="mail")
    send(node, "mail")
    finish_one(node, "old", "nack", dead=True)
    remove(node, "old")
    assert "skip" not in warnings_of_create(node, "mail")


def test_a_removal_warns_that_an_erasure_can_end_its_cleanup(node: Node) -> None:
    for name in "early", "mail":
        create(node, name, recipient=name)
        assert send(node, name) == work(node, name)
    assert "forgets" not in warnings_of(node, "remove", "early")
    node.call("PUT", "/retention", {"eraseWithin": "1d"})
    warnings = warnings_of(node, "remove", "mail")
    assert "The cluster forgets mail" in warnings
    [remedy] = re.findall(r"use tandem (.*)\.", warnings)
    arguments = remedy.replace("RECIPIENT", "mail").replace("AGE", "1s").split()
    node.sandbox.run(TANDEM, *arguments, f"--url={node.url}")
    wait_until("the rule's effect", lambda: not node.contents("mail"))


def test_a_purge_drops_the_backlog_that_a_removal_keeps(node: Node) -> None:
    for name in "mail", "audit":
        create(node, name, recipient="mail")
    stored = send(node, "mail", 3)
    finish_one(node, "mail", "nack", dead=True)
    assert "tandem queue purge" in warnings_of(node, "remove", "mail")
    create(node, "mail", recipient="mail")
    assert "tandem scheduled cancel" in warnings_of(node, "purge", "mail")
    assert (dead_count(node, "mail"), work(node, "mail"), work(node, "audit")) == (0, [], stored)
    assert send(node, "mail") == work(node, "mail")


def test_a_worker_learns_which_queue_is_missing(node: Node) -> None:
    detail = node.request("POST", "/consumers/shop%2Fmail/lease").json()["detail"]
    assert detail.startswith("The consumer does not exist: shop/mail.")


@pytest.mark.parametrize("second", ["b", "all"])
def test_the_example_of_a_split(node: Node, second: str) -> None:
    create(node, "all", recipients=["a", "b"])
    retry = send(node, "b", 1)
    assert len(lease(node, "all")) == 1
    unread = send(node, "a", 1)
    remove(node, "all")
    create(node, "a", recipient="a")
    create(node, second, recipients=["b"] if second == "b" else ["a", "b"])
    assert (retry + send(node, "b", 1), unread) == (work(node, second), work(node, "a"))


def test_the_dead_letters_of_a_split_stay_with_the_removed_queue(node: Node) -> None:
    create(node, "all", recipients=["a", "b"])
    send(node, "b", 1)
    finish_one(node, "all", "nack", dead=True)
    remove(node, "all")
    create(node, "a", recipient="a")
    assert node.request("PUT", "/consumers/b", json={"recipient": "b", "removeHandled": "1d"}).status_code == 422
    create(node, "all", recipients=["a", "b"])
    assert (dead_count(node, "a"), dead_count(node, "all")) == (0, 1)


def test_the_example_of_a_merge(node: Node) -> None:
    apply(node, {"a": {}, "b": {}})
    unread = send(node, "c", 1) + send(node, "a")[1:] + send(node, "b")[1:]
    finish_one(node, "a", "nack", dead=True)
    finish_one(node, "b")
    remove(node, "a", "b")
    create(node, "all", recipients=["a", "b", "c"])
    assert (dead_count(node, "all"), work(node, "all")) == (1, unread)


def test_the_example_of_a_revert(node: Node) -> None:
    apply(node, {"mail": {}})
    unread = send(node, "mail", 1)
    apply(node, {"mailer": {"recipient": "mail"}}, "--prune")
    unread += send(node, "mail")[1:]
    finish_one(node, "mailer")
    remove(node, "mailer")
    assert unread + send(node, "mail", 1) == work(node, "mail")
