"""What is deleted is gone: one job with its copies, and all messages of a person or a room."""

import contextlib
import itertools
import os
import pty
import subprocess
from pathlib import Path
from typing import Any

import pytest
from harness import TANDEM, TIMEOUT, Node, Sandbox, find_primary, kill, wait_until
from secured import Secret

Json = dict[str, Any]
ZELDA = "user:zelda"


def draft(sender: str, recipient: str, content: str = "text", **fields: str) -> Json:
    return {"sender": sender, "recipient": recipient, "content": content} | fields


def send(node: Node, *drafts: Json) -> list[int]:
    return [each.get("id") or each["scheduled"] for each in node.call("POST", "/messages", drafts).json()]


def stored(node: Node) -> list[tuple[str, str]]:
    return [(each["sender"], each["recipient"]) for each in node.pages("/messages?limit=1000", "messages")]


def scheduled(node: Node) -> list[int]:
    return [each["scheduled"] for each in node.pages("/scheduled", "scheduled")]


def add_queue(node: Node, name: str, **settings: Any) -> None:
    node.call("PUT", f"/consumers/{name}", {"recipient": name} | settings)


def lease(node: Node, queue: str, count: int = 10) -> list[Json]:
    response = node.call("POST", f"/consumers/{queue}/lease?wait=20s", {"max": count})
    deliveries: list[Json] = response.json()["deliveries"]
    return deliveries


def fail_jobs(node: Node, queue: str, dead_to: str) -> None:
    """Fails the available jobs for good, and waits for their copies."""
    before = len(node.contents(dead_to))
    leases = [each["lease"] for each in lease(node, queue)]
    node.call("POST", f"/consumers/{queue}/nack", {"leases": leases, "dead": True})
    node.wait_for(before + len(leases), dead_to)


def delete(sandbox: Sandbox, node: Node, *arguments: str) -> str:
    return str(sandbox.run(TANDEM, "delete", "--url", node.url, *arguments))


def files_with(text: bytes, directory: Path) -> list[str]:
    found = []
    for file in directory.rglob("*"):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            if text in file.read_bytes():
                found.append(str(file))
    return found


def test_deleting_a_moved_job_deletes_every_copy_of_it(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2)
    node = next(each for each in nodes if each is not find_primary(nodes))
    add_queue(node, "jobs", deadTo="failed")
    add_queue(node, "failed", deadTo="lost")
    first, second, _ = send(node, *(draft("shop", "jobs", content) for content in "abc"))
    fail_jobs(node, "jobs", "failed")
    node.call("DELETE", f"/messages/{first}")
    assert node.contents("failed") == ["b", "c"]
    fail_jobs(node, "failed", "lost")
    node.call("DELETE", f"/messages/{second}")
    assert [node.contents(name) for name in ("jobs", "failed", "lost")] == [["c"]] * 3


def test_a_copy_is_deleted_after_a_seek_has_replayed_its_job(node: Node) -> None:
    add_queue(node, "jobs", deadTo="failed")
    job, _ = send(node, draft("shop", "jobs", "a"), draft("shop", "jobs", "b"))
    fail_jobs(node, "jobs", "failed")
    node.call("POST", "/consumers/jobs/seek", {"after": 0})
    node.call("DELETE", f"/messages/{job}")
    assert node.contents("failed") == ["b"]


def handle_copies(node: Node) -> None:
    node.call("POST", "/consumers/failed/ack", {"leases": [each["lease"] for each in lease(node, "failed")]})


def carry_messages(node: Node) -> None:
    """Lets an erasure move every stored message into a block."""
    [garbage] = send(node, draft("shop", "garbage"))
    node.call("DELETE", f"/messages/{garbage}")
    node.call("PUT", "/retention", {"eraseWithin": "1m"})
    wait_until("the erasure", lambda: node.status()["storage"]["erasedThrough"] > garbage)


@pytest.mark.parametrize(
    "requests",
    [
        [("DELETE", None)],
        [("PATCH", {"deadTo": "elsewhere"})],
        [("PATCH", {"recipient": "other"})],
        [("DELETE", None), ("PUT", {"recipient": "jobs"})],
    ],
    ids=["removed", "another deadTo", "another recipient", "created again"],
)
def test_a_handled_copy_is_deleted_after_a_change_of_its_queue(
    node: Node, requests: list[tuple[str, Json | None]]
) -> None:
    add_queue(node, "jobs", deadTo="failed")
    add_queue(node, "failed")
    job, _ = send(node, draft("shop", "jobs", "a"), draft("shop", "jobs", "b"))
    fail_jobs(node, "jobs", "failed")
    handle_copies(node)
    for method, body in requests:
        node.call(method, "/consumers/jobs", body)
    node.call("DELETE", f"/messages/{job}")
    assert node.contents("failed") == ["b"]


def test_the_index_finds_a_copy_in_its_files_and_in_a_block(node: Node) -> None:
    add_queue(node, "jobs", deadTo="failed")
    add_queue(node, "failed")
    jobs = send(node, *(draft("shop", "jobs", content) for content in "abcd"))
    fail_jobs(node, "jobs", "failed")
    handle_copies(node)
    node.call("DELETE", "/consumers/jobs")
    steps = [node.stop_and_restart, lambda: carry_messages(node), node.stop_and_restart]
    for job, step, left in zip(jobs, steps, ["bcd", "cd", "d"], strict=False):
        step()
        node.call("DELETE", f"/messages/{job}")
        assert node.contents("failed") == list(left)


def test_a_schedule_loses_its_message_and_the_copy_of_that(node: Node) -> None:
    node.prevent_compaction()
    add_queue(node, "jobs", deadTo="failed")
    number, _ = send(node, *(draft("shop", "jobs", content, deliver="1ms") for content in "ab"))
    node.wait_for(2, "jobs")
    fail_jobs(node, "jobs", "failed")
    for _ in range(2):
        node.call("DELETE", f"/messages/{number}")
        assert [node.contents(name) for name in ("jobs", "failed")] == [["b"]] * 2


def bytes_read(node: Node) -> int:
    """Omits the threads of retention, which sample the log at times of their own, and serve no request."""
    total = 0
    for thread in Path(f"/proc/{node.process.pid}/task").iterdir():
        # An idle thread can exit at any time.
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if (thread / "comm").read_text().strip() not in ("chores", "usage"):
                total += int((thread / "io").read_text().split()[1])
    return total


def test_a_deletion_finds_its_copy_among_a_thousand_without_reading_them(node: Node) -> None:
    add_queue(node, "jobs", deadTo="failed")
    [replayed] = send(node, draft("shop", "jobs"))
    fail_jobs(node, "jobs", "failed")
    node.call("POST", "/consumers/jobs/seek", {"after": 0})
    acked = send(node, *[draft("shop", "jobs")] * 9)
    node.call("POST", "/consumers/jobs/ack", {"leases": [each["lease"] for each in lease(node, "jobs")]})
    count, size = 1100, 4000
    moved = [job for _ in range(11) for job in send(node, *[draft("shop", "jobs", "x" * size)] * 100)]
    failed = 0
    while failed < count:
        leases = [each["lease"] for each in lease(node, "jobs", 1000)]
        node.call("POST", "/consumers/jobs/nack", {"leases": leases, "dead": True})
        failed += len(leases)
    wait_until("the moves", lambda: node.call("GET", "/consumers/jobs").json()["totals"].get("moved") == count + 1)

    # After a clean restart, the index has every message, so no search scans the end of the log.
    node.stop_and_restart()
    before = bytes_read(node)
    for job in *acked, replayed, moved[0]:
        node.call("DELETE", f"/messages/{job}")
    assert bytes_read(node) - before < len(acked) * count * size / 2
    copies = node.pages("/messages?recipient=failed&limit=1000", "messages")
    assert sorted(each["dead"]["id"] for each in copies) == moved[1:]


def test_deleting_a_job_reaches_its_redriven_message(node: Node) -> None:
    add_queue(node, "jobs", deadTo="failed")
    job, _ = send(node, draft("shop", "jobs", "a"), draft("shop", "jobs", "b"))
    fail_jobs(node, "jobs", "failed")
    node.call("POST", "/consumers/jobs/redrive", {"moved": True})
    node.call("DELETE", f"/messages/{job}")
    assert [each["message"]["content"] for each in lease(node, "jobs")] == ["b"]


def test_a_copy_is_deleted_after_the_cleanup_has_removed_its_job(node: Node) -> None:
    add_queue(node, "jobs", deadTo="failed", keep=True, removeHandled="0s")
    job, _ = send(node, draft("shop", "jobs", "a"), draft("shop", "jobs", "b"))
    fail_jobs(node, "jobs", "failed")
    node.call("PUT", "/retention", {"eraseWithin": "1m"})
    wait_until("the cleanup", lambda: not node.contents("jobs"))
    node.call("DELETE", f"/messages/{job}")
    assert node.contents("failed") == ["b"]


def test_the_id_of_a_scheduled_message_deletes_it_before_and_after_its_time(sandbox: Sandbox, node: Node) -> None:
    pending, kept, due = send(node, *(draft("shop", "bob", deliver=delay) for delay in ("1h", "1h", "1ms")))
    node.wait_for(1, "bob")
    for number in pending, due:
        delete(sandbox, node, str(number))
    assert (scheduled(node), stored(node)) == ([kept], [])


def test_a_participant_loses_hidden_messages_open_jobs_and_copies(node: Node) -> None:
    add_queue(node, "mail", recipient=None, recipientPrefix="user:", deadTo="failed")
    add_queue(node, "failed", deadTo="lost")
    send(node, draft("shop", ZELDA), draft("shop", "user:link"))
    fail_jobs(node, "mail", "failed")
    fail_jobs(node, "failed", "lost")
    send(node, draft("shop", ZELDA))
    [running] = lease(node, "mail")
    node.call("PUT", "/retention/rules/feed", {"recipient": "feed", "maxMessages": 2})
    hidden, *_ = send(node, draft(ZELDA, "feed"), draft("user:link", "feed"), draft("user:link", "feed"))
    send(node, draft(ZELDA, "room", expires="1ms"))
    wait_until("the limit", lambda: node.request("GET", f"/messages/{hidden}").status_code != 200)

    page = node.call("DELETE", f"/messages?participant={ZELDA}").json()
    assert (page["count"], page["more"]) == (6, False)
    node.call("DELETE", "/retention/rules/feed")
    assert stored(node) == [("shop", "user:link"), ("shop", "failed"), ("shop", "lost"), *[("user:link", "feed")] * 2]
    assert node.request("POST", "/consumers/mail/extend", json={"leases": [running["lease"]]}).status_code == 409
    assert node.call("DELETE", f"/messages?participant={ZELDA}").json()["count"] == 0


@pytest.mark.parametrize("parameter", ["participant", "recipient"])
def test_a_name_loses_a_handled_copy_of_a_removed_queue(node: Node, parameter: str) -> None:
    add_queue(node, "failed")
    for name in "zelda", "link":
        add_queue(node, name, deadTo="failed")
        send(node, draft("shop", name, name))
        fail_jobs(node, name, "failed")
        handle_copies(node)
        node.call("DELETE", f"/consumers/{name}")
    assert node.call("DELETE", f"/messages?{parameter}=zelda").json()["count"] == 2
    assert node.contents("failed") == ["link"]


@pytest.mark.parametrize("place", ["the log", "a block", "a block after a restart"])
def test_a_name_loses_the_copy_of_a_removed_job_and_no_other_message_is_read(node: Node, place: str) -> None:
    add_queue(node, "mail", recipient=None, recipientPrefix="user:", deadTo="failed", keep=True, removeHandled="0s")
    send(node, draft("shop", ZELDA, "zelda"), draft("shop", "user:link", "link"))
    fail_jobs(node, "mail", "failed")
    count, size = 2000, 4000
    for _ in range(count // 200):
        send(node, *[draft("ann", "bob", "x" * size)] * 200, draft(ZELDA, "room"))
    if place != "the log":
        carry_messages(node)
        assert node.contents(ZELDA) == []
        # Otherwise the deletion would start an erasure, which reads everything.
        node.call("PUT", "/retention", {"eraseWithin": None})
    if place != "a block":
        node.stop_and_restart()
    # These reads wait for the index and for the count of the stored messages.
    assert len(node.contents("room")) == 10
    wait_until("the usage", lambda: node.request("GET", "/retention/usage").ok)

    before = bytes_read(node)
    page = node.call("DELETE", f"/messages?participant={ZELDA}").json()
    assert bytes_read(node) - before < count * size / 2
    assert (page["count"], page["more"]) == (12 if place == "the log" else 11, False)
    assert (node.contents("failed"), node.contents("room")) == (["link"], [])
    # A request that does read the other messages must exceed that limit.
    node.get("/messages?contains=missing")
    assert bytes_read(node) - before >= count * size / 2


def test_a_name_loses_its_copy_among_more_successors_than_one_lookup_covers(node: Node) -> None:
    add_queue(node, "mail", recipient=None, recipientPrefix="user:", deadTo="failed")
    for _ in range(5):
        send(node, *[draft("shop", "bob", deliver="1ms")] * 1000)
    send(node, draft("shop", ZELDA, "zelda"), draft("shop", "user:link", "link"))
    fail_jobs(node, "mail", "failed")
    wait_until("the schedules", lambda: not node.get("/scheduled?limit=1").json()["scheduled"])
    assert node.call("DELETE", f"/messages?participant={ZELDA}").json()["count"] == 2
    assert node.contents("failed") == ["link"]


@pytest.mark.parametrize(
    "query",
    ["", "participant=", "recipient=", "sender=a", "recipient=a&recipient=b", "participant=a&recipient=b"]
    + ["participant=a&participant=b", "recipient=b&sender=a", "recipientPrefix=b", "recipient=b&after=x"],
)
def test_anything_but_one_name_is_refused(node: Node, query: str) -> None:
    send(node, draft("a", "b"))
    assert node.request("DELETE", f"/messages?{query}").status_code == 400
    assert stored(node) == [("a", "b")]


def test_a_token_deletes_only_what_it_could_send(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    pairs = [("shop-ann", "shop-room"), ("shop-ann", "shop-bob"), ("shop-ann", "bank"), ("bank", "shop-ann")]
    send(node, *(draft(*pair) for pair in pairs))

    def attempt(name: str, *options: str) -> int:
        token = secret.token("new", "app", *options)
        return int(node.request("DELETE", f"/messages?participant={name}", auth=("", token)).status_code)

    assert attempt("shop-ann", "--scope", "send:shop-ann", "--to-any") == 403
    assert attempt("bank", "--scope", "send", "--prefix", "shop-") == 403
    assert attempt("shop-ann", "--scope", "send", "--to", "shop-room") == 200
    assert stored(node) == pairs[1:]
    assert attempt("shop-ann", "--scope", "send", "--prefix", "shop-") == 200
    assert stored(node) == pairs[2:]

    token = secret.token("new", "app", "--scope", "send", "receive")
    options = ["--url", node.url, "--ca", secret.ca, "--token", token]
    status, errors = sandbox.attempt(TANDEM, "delete", *options, "--participant", "shop-ann")
    assert status == 1 and "admin" in errors
    assert stored(node) == pairs[2:]


def test_the_command_deletes_all_pages_and_names_what_is_left(sandbox: Sandbox, node: Node) -> None:
    for _ in range(3):
        send(node, *[draft(ZELDA, "room")] * 700, draft("room", "other"))
    *_, kept = send(node, draft(ZELDA, "room", deliver="1h"), draft("room", "other", deliver="1h"))
    add_queue(node, "room")
    node.call("PUT", "/recurring/digest", {"every": "30d", "message": draft("bot", "room")})
    leftovers = ["The queue room still has this name.", "The recurring message digest still has this name."]

    lines = delete(sandbox, node, "--recipient", "room", "--dry-run").splitlines()
    assert lines[0].startswith("Would delete 2100 readable and 1 scheduled") and lines[1:] == leftovers
    status, errors = sandbox.attempt(TANDEM, "delete", "--url", node.url, "--recipient", "room", "--wait")
    assert status == 1 and "--erase-within" in errors
    names = {"TANDEM_RECIPIENT": "room", "TANDEM_PARTICIPANT": "room"}
    assert sandbox.attempt(TANDEM, "delete", "--url", node.url, env=names)[0] == 2
    assert sandbox.attempt(TANDEM, "delete", "--url", node.url, "--recipient", "")[0] == 2
    assert (len(stored(node)), len(scheduled(node))) == (2103, 2)

    lines = delete(sandbox, node, "--recipient", "room").splitlines()
    assert lines == ["Deleted 2100 stored and 1 scheduled messages to room.", *leftovers]
    assert (stored(node), scheduled(node)) == ([("room", "other")] * 3, [kept])


@pytest.mark.parametrize(("answer", "status", "left"), [(b"n\n", 1, 1), (b"y\n", 0, 0)])
def test_the_command_asks_on_a_terminal(sandbox: Sandbox, node: Node, answer: bytes, status: int, left: int) -> None:
    send(node, draft(ZELDA, "room"))
    controller, terminal = pty.openpty()
    for descriptor in controller, terminal:
        sandbox.callback(os.close, descriptor)
    os.write(controller, answer)
    command = ["setsid", "--ctty", "--wait", TANDEM, "delete", "--url", node.url, "--participant", ZELDA]
    process = sandbox.start(*command, stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL)
    assert (process.wait(TIMEOUT), len(stored(node))) == (status, left)


def test_the_command_waits_until_no_data_node_has_the_bytes(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(3)
    node = find_primary(nodes)
    late = next(each for each in nodes if each is not node)
    node.call("PUT", "/retention", {"eraseWithin": "1m"})
    add_queue(node, "jobs")
    send(node, draft(ZELDA, "jobs", "zelda's job"))
    leases = [each["lease"] for each in lease(node, "jobs")]
    node.call("POST", "/consumers/jobs/nack", {"leases": leases, "dead": True, "reason": "zelda's address"})
    send(node, draft("shop", ZELDA, "to zelda"), draft("shop", "user:link"))
    wait_until("the text on a backup", lambda: files_with(b"to zelda", sandbox.directory / f"tandem-{name_of(late)}"))
    kill(late.process)

    command = [TANDEM, "delete", "--url", node.url, "--participant", ZELDA, "--wait"]
    process = sandbox.start(*command, stdout=subprocess.PIPE)
    wait_until("the erasure on the primary", lambda: node.status()["storage"]["erasedThrough"] > 0)
    assert process.poll() is None
    late.restart()
    assert process.communicate(timeout=TIMEOUT)[0].endswith("Every data node has erased the bytes.\n")
    assert files_with(b"zelda", sandbox.directory) == []
    assert stored(late) == [("shop", "user:link")]


def test_an_erasure_brings_back_no_replaced_marker(node: Node) -> None:
    node.call("PUT", "/retention/rules/read", {"recipientPrefix": "read.", "maxMessages": 1})
    node.call("PUT", "/retention", {"eraseWithin": "1m"})
    names = itertools.count()

    def delete_markers_until_erased() -> bool:
        """Some markers are thus deleted just before the erasure begins."""
        name = f"read.{next(names)}"
        _, new = send(node, draft("ann", name, "old"), draft("ann", name, "new"))
        node.call("DELETE", f"/messages/{new}")
        return bool(node.status()["storage"]["erasedThrough"])

    wait_until("the erasure", delete_markers_until_erased)
    wait_until("the limit", lambda: not stored(node))


def name_of(node: Node) -> str:
    return str(node.status()["node"]["id"])
