"""The list of recipients in the Python package, and in the command, which uses the Swift library."""

import json

import pytest
from harness import TANDEM, Node, Sandbox
from tandem_client import Rejected, Tandem


def test_pages_have_the_ids_for_conditional_sends_and_a_position_for_streams(client: Tandem) -> None:
    names = ["listed. +&?=ü", "listed.b"]
    sent = client.send_batch(
        {"sender": "listed.a", "recipient": name, "content": {"n": n}} for n, name in enumerate(names * 2)
    )
    client.request("DELETE", f"/messages/{sent[3]['id']}")
    first = client.recipients("listed.", limit=1)
    second = client.recipients("listed.", limit=1, after=first["next"])
    assert first["recipients"] == [{"name": names[0], "latest": sent[2]}]
    assert second["recipients"] == [{"name": names[1], "latest": sent[1]}]
    assert (first["next"], second["next"]) == (names[0], None)
    later = client.send("a", names[1], "new", if_last=second["recipients"][0]["latest"]["id"])
    assert next(client.subscribe(recipient_prefix="listed.", after=first["position"])) == later


def test_the_command_prints_all_pages(sandbox: Sandbox, plain: Node, client: Tandem) -> None:
    names = [f"printed. +&%ü{number:04}" for number in range(1001)]
    for part in names[:1000], names[1000:]:
        client.send_batch({"sender": "a", "recipient": name, "content": "two\nlines"} for name in part)
    command = [TANDEM, "recipients", "--url", plain.url, "--prefix"]
    rows = [json.loads(line) for line in sandbox.run(*command, "printed.", "--json").splitlines()]
    assert [(row["name"], row["latest"]["content"]) for row in rows] == [(name, "two\nlines") for name in names]
    assert sandbox.run(*command, names[7]).endswith(rf"a → {names[7]}: two\nlines")
    assert sandbox.run(*command, "printed.none") == ""


def test_a_gateway_refuses_the_list(gateway: Node) -> None:
    with pytest.raises(Rejected, match="/recipients") as refusal:
        Tandem(gateway.url).recipients()
    assert refusal.value.type == "not-on-this-engine"
