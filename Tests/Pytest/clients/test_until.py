"""`until` in the Python package and in `tandem receive`, which uses the Swift library."""

import json
import subprocess
from datetime import datetime, timedelta

import pytest
from harness import TANDEM, wait_until

RECIPIENT = "timed"
FUTURE = "2100-01-01"


@pytest.fixture(scope="module")
def times(plain):
    """The timestamps of the messages "word 0" to "word 4", which all differ."""
    times: list[str] = []

    def has_clock_advanced():
        return plain.call("POST", "/messages?sender=alice&recipient=clock", "tick").json()["timestamp"] > times[-1]

    for number in range(5):
        message = {"sender": "alice", "recipient": RECIPIENT, "content": f"word {number}"}
        times.append(plain.call("POST", "/messages", message).json()["timestamp"])
        wait_until("a later timestamp", has_clock_advanced)
    return times


def numbers(messages):
    return [int(message["content"].removeprefix("word ")) for message in messages]


def test_python_lists_a_period_across_pages(client, times):
    def listed(**filters):
        return numbers(client.messages(recipient=RECIPIENT, limit=1, **filters))

    since, until = (datetime.fromisoformat(times[number]) for number in (1, 4))
    assert listed(since=since, until=until) == [1, 2, 3]
    assert listed(since=since, until=until, order="desc", contains="WORD") == [3, 2, 1]
    assert listed(since=until, until=since) == []
    assert listed(until=timedelta(days=1)) == []
    assert listed(until=FUTURE) == [0, 1, 2, 3, 4]


def test_a_python_subscription_refuses_until(client):
    with pytest.raises(ValueError, match="has no end"):
        next(client.subscribe(until="1h"))


def test_receive_combines_until_with_its_other_options(sandbox, plain, times):
    command = [TANDEM, "receive", "--url", plain.url, "--to", RECIPIENT, "--json"]

    def received(until, *options):
        output = sandbox.run(*command, "--until", until, *options)
        return numbers(map(json.loads, output.splitlines()))

    assert received(times[3]) == [0, 1, 2]
    assert received(times[3], "--since", times[1]) == [1, 2]
    assert received(times[3], "--last=2") == [1, 2]
    assert received(times[3], "--limit=1") == [0]
    assert received(times[3], "--contains=WORD") == [0, 1, 2]
    assert received(times[3], "--contains=WORD", "--last=5", "--since", times[2]) == [2]
    assert received(FUTURE, "--last=2") == [3, 4]
    for options in ([], ["--last=2"], ["--contains=word"]):
        assert received("1d", *options) == []
        status, errors = sandbox.attempt(*command, "--until", times[1], "--since", times[3], *options)
        assert status == 2 and "The period is empty" in errors


def test_an_age_does_not_move_while_receive_prints(sandbox, plain):
    message = {"sender": "alice", "recipient": "slowly-read", "content": "early " * 100}
    for _ in range(2):
        plain.call("POST", "/messages", [message] * 600)
    command = [TANDEM, "receive", "--url", plain.url, "--to", "slowly-read", "--until=1ms"]
    process = sandbox.start(*command, stdout=subprocess.PIPE)
    # The first page does not fit into the pipe, so the command has not requested the second one.
    assert "early" in process.stdout.readline()
    plain.call("POST", "/messages", message | {"content": "late"})
    rest = process.stdout.read()
    assert "late" not in rest
    assert len(rest.splitlines()) == 1199


@pytest.mark.parametrize(
    ("options", "text"),
    [
        (["--until=1h", "--follow"], "can't be combined with --follow or --consumer"),
        (["--until=1h", "--consumer=jobs"], "can't be combined with --follow or --consumer"),
        (["--until=yesterday"], "or an age such as 10m"),
    ],
    ids=["follow", "consumer", "no-time"],
)
def test_receive_explains_a_wrong_until(sandbox, plain, options, text):
    status, errors = sandbox.attempt(TANDEM, "receive", "--url", plain.url, *options)
    assert (status, text in errors) == (2, True), errors
