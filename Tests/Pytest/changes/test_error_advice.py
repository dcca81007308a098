"""Each test follows the advice of an error to its end."""

import json
import re
from typing import Any

import pytest
import requests
from harness import TANDEM, Node, Sandbox, find_primary, kill, wait_until
from secured import Secret
from test_message_keys import lines
from test_outside_values import tandem

SEAT = {"sender": "ann", "recipient": "seat", "content": "reserved"}
STALE_ADVICE = "add consistency=stale. It can miss the newest messages."


def detail(response: requests.Response, status: int) -> str:
    assert response.status_code == status, response.text
    return str(response.json()["detail"])


def advised_path(response: requests.Response) -> str:
    [path] = re.findall(r"'(/messages\?.*?)'", detail(response, 422))
    return str(path)


@pytest.mark.parametrize(("field", "encoding"), [("ifLast", "json"), ("if_last", "json"), ("ifLast", "data")])
def test_a_condition_in_the_body_moves_into_the_url(node: Node, field: str, encoding: str) -> None:
    path = advised_path(node.request("POST", "/messages", **{encoding: SEAT | {field: 0}})).replace("ID", "0")
    assert [node.request("POST", path, **{encoding: SEAT}).status_code for _ in range(2)] == [201, 409]
    assert node.contents("seat") == ["reserved"]


@pytest.mark.parametrize("encoding", ["json", "data"])
def test_an_earlier_unknown_field_does_not_hide_a_condition(node: Node, encoding: str) -> None:
    unknown = {"row": 7, "ifLast": 0}
    # JSON escapes this sender, which takes another path through the parser.
    for body in SEAT | unknown, unknown | SEAT | {"sender": "Jürgen"}, {"recipient": "seat"} | unknown:
        assert advised_path(node.request("POST", "/messages", **{encoding: body})) == "/messages?ifLast=ID"


def test_the_advice_for_a_raw_body_keeps_the_condition_in_the_url(node: Node) -> None:
    document = {"row": 7}
    refused = node.request("POST", "/messages?ifLast=0", json=document)
    assert "keep its other parameters" in detail(refused, 422)
    path = f"{advised_path(refused)}&ifLast=0"
    assert [node.request("POST", path, json=document).status_code for _ in range(2)] == [201, 409]


@pytest.mark.parametrize(
    "body",
    [SEAT | {f"field{number}": 1 for number in range(20)} | {"ifLast": 0}, [SEAT | {"row": 7}, SEAT | {"ifLast": 0}]],
)
def test_the_advice_for_a_raw_body_covers_a_condition_that_the_parser_skipped(node: Node, body: object) -> None:
    refused = node.request("POST", "/messages", json=body)
    assert "Move any ifLast or copies from the body into the URL too." in detail(refused, 422)
    path = f"{advised_path(refused)}&ifLast=0"
    assert [node.request("POST", path, json=body).status_code for _ in range(2)] == [201, 409]


def test_copies_in_a_batch_move_into_the_url(node: Node) -> None:
    path = advised_path(node.request("POST", "/messages", json=[SEAT, SEAT | {"copies": 2}]))
    refused = node.request("POST", path.replace("COUNT", "2"), json=[SEAT, SEAT])
    assert "2 copies were requested" in detail(refused, 422)
    assert node.contents("seat") == []


def test_a_message_inside_another_request_gets_no_url(node: Node) -> None:
    for field in ["ifLast", "other"]:
        refused = node.request("PUT", "/recurring/r", json={"every": "1h", "message": SEAT | {field: 0}})
        assert f"{field} is not a field" in detail(refused, 422) and "URL" not in refused.text


@pytest.mark.parametrize("header", [{"If-Match": '"4"'}, {"If-None-Match": "*"}])
def test_a_precondition_of_a_send_becomes_its_parameter(node: Node, header: dict[str, str]) -> None:
    advice = detail(node.request("POST", "/messages", json=SEAT, headers=header), 412)
    after_id, first = re.findall(r"ifLast=\w+", advice)
    stored = node.call("POST", f"/messages?{first}", SEAT).json()
    for parameter, status in [(first, 409), (after_id, 201), (after_id, 409)]:
        path = f"/messages?{parameter.replace('ID', str(stored['id']))}"
        assert node.request("POST", path, json=SEAT).status_code == status
    assert "Remove the header" in detail(node.request("DELETE", "/messages?recipient=seat", headers=header), 412)


@pytest.mark.parametrize("field", ["ifLast", "if_last"])
def test_a_line_with_a_condition_is_sent_alone(node: Node, field: str) -> None:
    status, _, errors = tandem(node, "send", "--json", text=lines([SEAT | {field: 0}]))
    assert (status, node.contents("seat")) == (1, []), errors
    values = {"SENDER": "ann", "RECIPIENT": "seat", "ID": "0", "TEXT": "reserved"}
    [command] = re.findall(r"tandem (send .* TEXT)", errors)
    options, text = " ".join(values.get(word, word) for word in command.split()).split(" -- ")
    advised = [TANDEM, *options.split(), "--", text]
    assert [node.sandbox.attempt(*advised, env={"TANDEM_URL": node.url})[0] for _ in range(2)] == [0, 1]
    assert node.contents("seat") == ["reserved"]


def test_a_line_with_copies_needs_the_option(node: Node) -> None:
    status, _, errors = tandem(node, "send", "--json", text=lines([SEAT | {"copies": 2}]))
    assert status == 1 and "add --copies COUNT" in errors, errors
    status, _, errors = tandem(node, "send", "--json", "--copies=2", text=lines([SEAT | {"copies": 2}]))
    assert status == 1 and "2 copies were requested" in errors, errors
    assert node.contents("seat") == []
    assert tandem(node, "send", "--json", "--copies=1", text=lines([SEAT | {"copies": 1}]))[0] == 0
    assert tandem(node, "send", "--json", text=lines([SEAT | {"copies": None, "ifLast": None, "other": 1}]))[0] == 0
    assert node.contents("seat") == ["reserved"] * 2


def outage_report(node: Node) -> str:
    def reports() -> list[str]:
        return [problem["detail"] for problem in node.status()["problems"] if problem["name"] == "no-primary"]

    return str(wait_until("the report of the outage", reports)[0])


def test_the_survivor_of_a_pair_offers_stale_reads(sandbox: Sandbox) -> None:
    nodes = sandbox.cluster(2, "--hold=200ms")
    primary = find_primary(nodes)
    [survivor] = [node for node in nodes if node is not primary]
    key = {"Idempotency-Key": "seat"}
    stored = wait_until("a write", lambda: primary.request("POST", "/messages", json=SEAT, headers=key)).json()
    wait_until("a queue", lambda: primary.request("PUT", "/consumers/seat", json={"recipient": "seat"}))
    wait_until("the backup's copy", lambda: survivor.get("/consumers?consistency=stale").json()["consumers"])
    kill(primary.process)

    report = outage_report(survivor)
    assert "writes and reads fail with 503, except reads of messages with consistency=stale" in report
    assert STALE_ADVICE not in detail(survivor.request("POST", "/messages", json=SEAT), 503)
    assert STALE_ADVICE not in detail(survivor.request("GET", "/consumers/seat/activity"), 503)
    for path in ["/messages?", "/messages?consumer=seat&", f"/messages/{stored['id']}?", "/consumers?", "/backup?"]:
        assert STALE_ADVICE in detail(survivor.request("GET", path), 503), path
        assert b"seat" in survivor.get(f"{path}consistency=stale").content
    for stream in ["/messages?follow=true", "/messages?consumer=seat&follow=true"]:
        assert STALE_ADVICE in detail(survivor.request("GET", stream), 503), stream
        with survivor.request("GET", f"{stream}&consistency=stale", stream=True) as response:
            assert json.loads(next(filter(None, response.iter_lines(1)))) == stored


def test_a_witness_offers_no_stale_read(sandbox: Sandbox) -> None:
    *voters, witness = sandbox.cluster(2, "--hold=200ms", witness=True)
    for voter in voters:
        kill(voter.process)
    assert "stale" not in outage_report(witness)
    assert "stale" not in detail(witness.request("GET", "/messages"), 503)


def send_with_key(node: Node, key: str, message: dict[str, Any]) -> requests.Response:
    return node.request("POST", "/messages", json=message, headers={"Idempotency-Key": key})


@pytest.mark.parametrize("fields", [{}, {"deliver": "1ms"}])
def test_a_reused_key_explains_a_repetition_only_for_the_same_names(node: Node, fields: dict[str, str]) -> None:
    first, other = SEAT | fields, SEAT | fields | {"content": "paid"}
    assert send_with_key(node, "job-1", first).ok
    advice = detail(send_with_key(node, "job-1", other), 422)
    assert "the original is already stored" in advice and "needs its own key" in advice and "UUID" not in advice
    assert node.wait_for(1, "seat") == ["reserved"]
    for name in ["sender", "recipient"]:
        advice = detail(send_with_key(node, "job-1", other | {name: "bob"}), 422)
        assert "UUID" in advice and "already stored" not in advice
    assert send_with_key(node, "job-2", other).ok
    assert node.wait_for(2, "seat") == ["reserved", "paid"]


def test_a_batch_is_sent_again_without_its_changed_repetition(node: Node) -> None:
    node.call("POST", "/messages", [SEAT | {"key": "1"}])
    batch = [SEAT | {"key": "2", "content": "paid"}, SEAT | {"key": "1", "content": "changed"}]
    refused = node.request("POST", "/messages", json=batch)
    assert "already stored, so send the batch without it" in detail(refused, 422)
    foreign = node.request("POST", "/messages", json=[batch[0], batch[1] | {"sender": "bob"}])
    assert "already stored" not in detail(foreign, 422)
    del batch[refused.json()["position"] - 1]
    node.call("POST", "/messages", batch)
    assert node.contents("seat") == ["reserved", "paid"]


def test_two_scopes_in_one_argument_get_a_warning(sandbox: Sandbox) -> None:
    command = [TANDEM, "token", "new", "worker", "--secret", Secret(sandbox).path, "--scope"]
    status, errors = sandbox.attempt(*command, "work:a work:b")
    assert status == 0 and "'a work:b' is matched literally. Pass each scope as a separate argument." in errors
    assert sandbox.attempt(*command, "work:a", "work:b", "read:living room") == (0, "")
