"""A request or a command acts on exactly what it names, or is refused."""

import json
import os
import subprocess
from pathlib import Path
from typing import Any

import pytest
from harness import TANDEM, TIMEOUT, Node, recipe


def tandem(node: Node, *arguments: str, text: str = "") -> tuple[int, str, str]:
    pipes = dict.fromkeys(["stdin", "stdout", "stderr"], subprocess.PIPE)
    process = node.sandbox.start(TANDEM, *arguments, env={"TANDEM_URL": node.url}, **pipes)
    output, errors = process.communicate(text, timeout=TIMEOUT)
    return process.returncode, output, errors


def send(node: Node, sender: str, recipient: str, content: str = "text", **fields: Any) -> None:
    node.call("POST", "/messages", {"sender": sender, "recipient": recipient, "content": content} | fields)


def counts(node: Node) -> tuple[int, int]:
    """The numbers of stored and of scheduled messages."""
    return len(node.get("/messages").json()["messages"]), len(node.get("/scheduled").json()["scheduled"])


@pytest.mark.parametrize(
    "command",
    [
        "delete --participant alice --participant bob",
        "delete --recipient a --recipient b --recipient=bob",
        "scheduled cancel --to alice --to bob",
        "queue cancel bob --state waiting --state leased",
        "queue cancel bob --state leased --group a --group b",
        "queue redrive bob --discard --group a --group b",
        "queue redrive bob --reason a --reason b",
    ],
)
def test_a_repeated_selector_is_refused(node: Node, command: str) -> None:
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    send(node, "carol", "bob", group="b")
    send(node, "carol", "bob", deliver="1h")
    status, _, errors = tandem(node, *command.split())
    assert status == 2 and "can be specified only once" in errors and "the last one" not in errors, errors
    assert counts(node) == (1, 1)


def test_two_participants_get_no_advice_to_delete_each(node: Node) -> None:
    _, _, errors = tandem(node, "delete", "--participant=alice", "--participant=bob")
    assert "acts on everything" in errors and "once for each" not in errors


@pytest.mark.parametrize("path", ["/messages", "/scheduled"])
def test_a_deletion_refuses_a_filter_in_its_body(node: Node, path: str) -> None:
    send(node, "ann", "room")
    send(node, "ann", "room", deliver="1h")
    for body in '{"sender":"mallory"}', {"sender": "mallory"}:
        response = node.request("DELETE", f"{path}?recipient=room", data=body)
        assert response.status_code == 400 and "accepts no body" in response.json()["detail"]
    assert counts(node) == (1, 1)
    responses = [node.request("DELETE", f"{path}?recipient=room", data=body) for body in ("{}", "null")]
    assert [response.json()["count"] for response in responses] == [1, 0]


def test_a_deletion_says_that_nothing_matched(node: Node) -> None:
    node.call("PUT", "/retention", {"eraseWithin": "1m"})
    send(node, "Kim", "room")
    status, output, _ = tandem(node, "delete", "--participant", "kim", "--wait")
    assert status == 0 and "No message matched. Names are compared byte by byte" in output
    assert output.endswith("Every data node has erased what was deleted earlier.\n")
    assert counts(node) == (1, 0)
    assert "No message matched" not in tandem(node, "delete", "--participant", "Kim")[1]


def test_a_name_that_starts_with_an_unescaped_plus_is_refused(node: Node) -> None:
    for method, target in [
        ("DELETE", "/messages?participant=+15550100"),
        ("DELETE", "/scheduled?sender=+15550100"),
        ("GET", "/messages?recipient=%20a&recipient=+15550100"),
        ("GET", "/messages?recipientPrefix=+1555"),
        ("GET", "/conversations?participant=+15550100"),
        ("GET", "/recipients?prefix=+1555"),
        ("POST", "/messages?sender=+15550100&recipient=bob"),
        ("POST", "/messages?sender=bob&recipient=+15550100"),
        ("POST", "/messages?sender=bob&recipient=jobs&group=+15550100"),
    ]:
        response = node.request(method, target, data="text" if method == "POST" else None)
        assert response.status_code == 400 and "%2B" in response.json()["detail"], target
    assert counts(node) == (0, 0)

    for written, name in ("%2B1", "+1"), ("%201", " 1"), ("a+b", "a b"):
        assert node.request("POST", f"/messages?sender=a&recipient={written}", data="b =+ c").ok
        [message] = node.call("GET", f"/messages?recipient={written}&contains=+c").json()["messages"]
        assert message["recipient"] == name
    assert tandem(node, "delete", "--recipient", " 1")[1].startswith("Deleted 1 stored")


def test_the_recipes_for_a_person_cover_schedules_groups_and_attributes(node: Node) -> None:
    def run(index: int) -> str:
        script = recipe("Delete a person or a room", {}, index, name="retention")
        environment = {"TANDEM_URL": node.url, "PATH": f"{Path(TANDEM).parent}:{os.environ['PATH']}"}
        process = node.sandbox.start("sh", "-ec", script, env=environment, stdout=subprocess.PIPE)
        output: str = process.communicate(timeout=TIMEOUT)[0]
        assert process.returncode == 0
        return output

    def contents(lines: str) -> list[str]:
        return [each.get("message", each)["content"] for each in map(json.loads, lines.splitlines())]

    for kind, delay in ("stored", {}), ("scheduled", {"deliver": "1h"}):
        send(node, "alice", "bob", f"{kind} from", **delay)
        send(node, "bob", "alice", f"{kind} to", **delay)
        send(node, "shop", "jobs", f"{kind} group", group="alice", **delay)
        send(node, "shop", "jobs", f"{kind} attribute", attributes={"user": "alice"}, **delay)
        send(node, "shop", "jobs", f"{kind} for Alice", **delay)
        send(node, "shop", "jobs", f"{kind} unrelated", group="bob", **delay)

    run(0)
    exported = contents((node.sandbox.directory / "alice.jsonl").read_text())
    assert exported == ["stored from", "stored to", "scheduled from", "scheduled to"]
    assert tandem(node, "delete", "--participant", "alice")[1].startswith("Deleted 2 stored and 2 scheduled")
    places = "group", "attribute", "for Alice"
    assert contents(run(2)) == [f"{kind} {place}" for kind in ("stored", "scheduled") for place in places]


def test_a_lone_dash_sends_standard_input(node: Node) -> None:
    names = "--from", "a", "--to", "b"
    assert tandem(node, "send", *names, "-", text="backup failed\n")[0] == 0
    assert tandem(node, "send", "-", "--json", text='{"sender":"a","recipient":"b","content":"json"}')[0] == 0
    assert tandem(node, "send", *names, "--", "-", text="ignored\n")[0] == 0
    for texts in ["-", "text"], ["-", "-"], ["-", "--", "text"]:
        assert tandem(node, "send", *names, *texts, text="ignored\n")[0] == 2
    assert node.contents("b") == ["backup failed", "json", "-"]
