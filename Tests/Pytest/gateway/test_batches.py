"""Batches and schedules."""

import collections
import contextlib
import itertools
import json
import os
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta

import pytest
import requests
from harness import CLOSE, TANDEM, TIMEOUT, Sandbox, kill, wait_until
from jetstream import Nats, Queue


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with Sandbox(tmp_path_factory.mktemp("batches")) as sandbox:
        servers = Nats(sandbox)
        yield servers


@pytest.fixture(scope="module")
def gateway(servers):
    return servers.ready_gateway(*servers.flags(partitions=2), "--hold=20s")


def post(gateway, recipient, contents, key=None, **fields):
    batch = [{"sender": "a", "recipient": recipient, "content": str(each)} | fields for each in contents]
    return gateway.request("POST", "/messages", json=batch, headers=CLOSE | {"Idempotency-Key": key})


def assert_refused(response, name):
    problem = response.json()
    assert problem["type"] == "/problems/not-on-this-engine" and name in problem["detail"], problem


def test_the_largest_batch_is_stored_and_replayed(gateway):
    sent = post(gateway, "large", range(1000), key="large").json()
    again = post(gateway, "large", range(1000), key="large")
    assert again.json() == sent == list(gateway.messages("large")) and again.headers["Idempotency-Replayed"]
    for contents in (range(999), range(1, 1000), [999], range(1, 1001)):
        assert post(gateway, "large", contents, key="large").json()["type"] == "/problems/key-reused"
    assert post(gateway, "large", ["late"], key="large", deliver="1h").json()["type"] == "/problems/key-reused"


@pytest.mark.ci
def test_a_key_is_refused_for_another_absolute_deliver(gateway):
    day = datetime.now(UTC) + timedelta(days=2)

    def schedule(time):
        return post(gateway, "later", "a", key="later", deliver=f"{day:%F}T{time}")

    first = schedule("12:00:00.123456Z")
    assert first.status_code == 202 and schedule("14:00:00.123456+02:00").json() == first.json()
    assert schedule("12:00:01Z").json()["type"] == "/problems/key-reused"


@pytest.mark.ci
def test_a_changed_repetition_of_a_schedule_is_not_told_to_use_a_new_key(gateway):
    assert post(gateway, "chain", ["first"], key="chain", deliver="1h").status_code == 202
    repeated = post(gateway, "chain", ["changed"], key="chain", deliver="1h").json()
    assert "the original is already stored" in repeated["detail"], repeated
    foreign = post(gateway, "chain", ["changed"], key="chain", deliver="1h", sender="another").json()
    assert "UUID" in foreign["detail"] and "already stored" not in foreign["detail"], foreign


def test_a_batch_has_any_recipients_of_one_partition(gateway):
    ids = {f"r{number}": post(gateway, f"r{number}", ["first"]).json()[0]["id"] for number in range(20)}
    together = [name for name in ids if ids[name] % 256 == 0]
    batch = [{"sender": "a", "recipient": name, "content": "second"} for name in ids]
    assert_refused(gateway.request("POST", "/messages", json=batch), "spans partitions")
    with gateway.request("GET", f"/messages?recipient={together[0]}&follow=true", stream=True) as stream:
        lines = filter(None, stream.iter_lines(1))
        assert json.loads(next(lines))["content"] == "first"
        body = [each for each in batch if each["recipient"] in together]
        sent = gateway.request("POST", "/messages", json=body, headers={"Prefer": "return=minimal"}).json()
        assert json.loads(next(lines))["id"] == sent[0]["id"]
    assert [gateway.get(f"/messages/{each['id']}").json()["recipient"] for each in sent] == together
    assert [len(gateway.contents(name)) for name in ids] == [1 + (name in together) for name in ids]


def test_the_command_sends_lines_for_many_recipients(sandbox, gateway):
    lines = [{"sender": "a", "recipient": f"line-{number % 9}", "content": str(number)} for number in range(27)]
    sandbox.write("lines", "\n".join(map(json.dumps, lines)))
    sandbox.run("sh", "-c", f'"{TANDEM}" send --json --url {gateway.url} <lines')
    assert gateway.contents("line-4") == ["4", "13", "22"]


def test_schedules_are_delivered_once_and_leave_no_gap(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    first = post(gateway, "bob", "abc", key="key", deliver="2s", attributes={"kind": "late"})
    assert first.status_code == 202 and gateway.contents("bob") == []
    assert post(gateway, "bob", "abc", key="key", deliver="1h", attributes={"kind": "late"}).json() == first.json()
    assert post(gateway, "bob", "abd", key="key", deliver="2s").status_code == 422
    assert gateway.wait_for(3, "bob") == list("abc")
    for message in gateway.messages("bob"):
        assert message["timestamp"] >= first.json()[0]["due"] and message["attributes"] == {"kind": "late"}
    late = post(gateway, "bob", "abc", key="key", deliver="2s", attributes={"kind": "late"}).json()
    assert [each["scheduled"] for each in late] == [each["scheduled"] for each in first.json()]
    assert gateway.get(f"/messages?recipient=bob&after={late[0]['scheduled']}").json()["messages"]
    assert gateway.contents("bob") == list("abc") and "deleted" not in str(gateway.status()["warnings"])
    assert post(gateway, "bob", "a", deliver="2999-01-01T00:00:00Z").json()["field"] == "deliver"
    servers.configure(max_age=3600 * 10**9, max_msg_size=2000)
    wait_until("the limit", lambda: post(gateway, "bob", "a", deliver="2h").status_code == 422)
    assert_refused(post(gateway, "bob", "a", deliver="2h"), "max_age")
    assert post(gateway, "bob", ["x" * 2000, "small"]).status_code == 413


def test_an_older_server_is_refused_and_its_streams_can_be_upgraded(sandbox):
    servers = Nats(sandbox, launch=False)
    servers.program = os.environ.get("OLD_NATS_SERVER") or pytest.skip("there is no older NATS")
    for name in servers.addresses:
        servers.launch(name)
    flags = servers.flags(partitions=1)
    stream = {"name": "TANDEM_0", "description": "Tandem partition 0 of 1", "subjects": ["tandem.0.*"]}
    servers.retry(
        "$JS.API.STREAM.CREATE.TANDEM_0", stream | {"num_replicas": 3, "allow_direct": True, "max_msgs": 1000}
    )
    servers.retry("tandem.0.Ym9i", {"sender": "alice", "recipient": "bob", "content": "a"})
    assert "before 2.12.3" in servers.failure(*flags)
    servers.program = "nats-server"
    for name in servers.addresses:
        servers.restart(name)
    servers.wait_for_all()
    gateway = servers.ready_gateway(*flags)
    assert_refused(post(gateway, "bob", "xy"), "--upgrade-streams")
    assert_refused(post(gateway, "bob", "z", deliver="1ms"), "deliver")
    servers.ready_gateway(*flags, "--upgrade-streams")
    assert post(gateway, "bob", "bc").ok and post(gateway, "bob", "d", deliver="1ms").ok
    assert gateway.wait_for(4, "bob") == list("abcd")
    assert servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["config"]["max_msgs"] == 1000


def test_batches_stay_whole_and_schedules_arrive_while_leaders_are_killed(sandbox, report):
    servers = Nats(sandbox, sync=True)
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    queue = Queue([gateway], "bob")
    queue.create(lease="1h")
    sent: list[str] = []
    stopped: list[bool] = []

    def write(writer):
        fields = {"deliver": "1s"} if writer % 2 else {}
        for number in itertools.takewhile(lambda _: not stopped, itertools.count()):
            key = f"{'later' if fields else 'now'}-{writer}-{number}"

            def is_stored(key=key):
                with contextlib.suppress(requests.ConnectionError):
                    response = post(gateway, "bob", [f"{key}/{part}" for part in range(10)], key=key, **fields)
                    assert response.status_code in (201, 202, 503, 504), response.text
                    return response.ok

            wait_until("a write", is_stored)
            sent.append(key)

    def advance():
        goal = len(sent) + 40
        wait_until("more writes", lambda: len(sent) >= goal or any(each.done() for each in writers))

    with ThreadPoolExecutor(4) as pool, contextlib.ExitStack() as running:
        running.callback(stopped.append, True)
        writers = [pool.submit(write, writer) for writer in range(4)]
        for _ in range(3):
            advance()
            leader = wait_until("a leader", lambda: gateway.status()["partitions"][0].get("leader"))
            kill(servers.processes[leader])
            advance()
            servers.launch(leader)
        stopped.append(True)
        for writer in writers:
            writer.result(TIMEOUT)
    expected = {f"{key}/{part}" for key in sent for part in range(10)}
    wait_until("the schedules", lambda: queue.request("GET", "").json().get("unread", 0) >= len(expected))
    stored = collections.Counter(gateway.contents("bob"))
    assert set(stored) == expected
    assert all(count == 1 for content, count in stored.items() if content.startswith("now"))
    report(f"{len(sent)} batches of 10 through 3 kills: {stored.total() - len(stored)} scheduled messages came twice")
