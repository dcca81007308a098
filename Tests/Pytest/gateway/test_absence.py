"""A gateway reports a message as missing only with evidence, and a deleted one never stalls it."""

import uuid
from datetime import UTC, datetime, timedelta

import pytest
from harness import wait_until
from jetstream import Nats, Queue
from nats_faults import STREAM, SplittableNats, begin_next_file, leader_of, out_of_files, wait_for_elections
from test_cleanup import SECOND, handle, start


def send(gateway, recipient, content, **fields):
    body = {"sender": "alice", "recipient": recipient, "content": content} | fields
    headers = {"Prefer": "return=minimal", "Idempotency-Key": uuid.uuid4().hex}

    def attempt():
        response = gateway.request("POST", "/messages", json=body, headers=headers)
        # A server that stalls can outlast the gateway's short --hold.
        assert response.status_code in (201, 503, 504), response.text
        return response.ok and response.json()["id"]

    return wait_until("a send", attempt)


def status(gateway, path):
    return gateway.request("GET", path).status_code


def delete(servers, message):
    servers.request(f"$JS.API.STREAM.MSG.DELETE.{STREAM}", {"seq": message // 256})


def restart_all(servers, gateway):
    """Drops the loaded files, and waits until the servers need no new connection or election to serve a read."""
    for name in servers.addresses:
        servers.restart(name)
    wait_until("a send", lambda: gateway.request("POST", "/messages?sender=a&recipient=b", data="c").ok)
    wait_for_elections(servers)
    # An ascending read would load a file.
    wait_until("a read", lambda: status(gateway, "/messages?recipient=none&order=desc") == 200)
    gateway.wait_for_leaders()


def wait_for_refusal(gateway, path):
    def names_the_cause():
        response = gateway.request("GET", path)
        assert response.status_code == 503, response.text
        # A leader that replies late causes a 503 with another reason.
        return "limit of open files" in response.text

    wait_until("a refusal that names the limit of open files", names_the_cause)


def assert_refused_until_readable(servers, gateway, path, loaded, contents):
    """The leader can read only its last file, and the one with the message `loaded`."""
    restart_all(servers, gateway)
    wait_until("a read", lambda: status(gateway, f"/messages/{loaded}") == 200)
    with out_of_files(servers, leader_of(gateway)):
        wait_for_refusal(gateway, path)
    assert [each["content"] for each in gateway.read(path).json()["messages"]] == contents


@pytest.mark.parametrize("is_restarted", [False, pytest.param(True, marks=pytest.mark.ci)])
def test_a_leader_that_cannot_open_a_file_gives_503(sandbox, is_restarted):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    began = datetime.now(UTC) - timedelta(minutes=1)
    first, second = send(gateway, "bob", "first"), send(gateway, "bob", "second")
    begin_next_file(gateway)
    if is_restarted:
        restart_all(servers, gateway)
    paths = [
        f"/messages/{second}",
        f"/messages?recipient=bob&after={first}",
        "/messages?recipient=bob&order=desc",
        f"/messages?recipient=bob&since={began:%FT%TZ}",
    ]
    with out_of_files(servers, leader_of(gateway)):
        for path in paths:
            wait_for_refusal(gateway, path)
    assert gateway.contents("bob") == ["first", "second"]


@pytest.mark.ci
@pytest.mark.parametrize("has_polled", [False, True])
def test_a_leader_that_cannot_open_a_later_file_gives_503(sandbox, has_polled):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    begin_next_file(gateway)
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    other = send(gateway, "carol", "other")
    if has_polled:
        assert gateway.read(path).json()["messages"] == []
    # The reader's position, Bob's message and the end are in three files.
    for recipient in ["carol"] * 9 + ["bob"] + ["carol"] * 9:
        send(gateway, recipient, "x" * 900_000 if recipient == "carol" else "second")
    assert_refused_until_readable(servers, gateway, path, other, ["second"])


@pytest.mark.ci
def test_an_unreadable_file_among_many_small_messages_gives_503(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    small = Queue([gateway], "carol")
    small.send_many(["small"] * 1000)
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    other = send(gateway, "carol", "other")
    small.send_many(["small"] * 1000)
    # Bob's file holds only a few messages, so a sample of the sequence numbers misses it.
    for recipient in ["carol"] * 9 + ["bob"] + ["carol"] * 9:
        send(gateway, recipient, "x" * 900_000 if recipient == "carol" else "second")
    small.send_many(["small"] * 1000)
    assert_refused_until_readable(servers, gateway, path, other, ["second"])


@pytest.mark.ci
def test_an_unreadable_message_that_a_deletion_offsets_gives_503(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    deleted = send(gateway, "bob", "deleted")
    position = send(gateway, "bob", "x" * 10_000)
    path = f"/messages?recipient=bob&after={position}"
    for _ in range(25):
        send(gateway, "carol", "x" * 900_000)
    assert [gateway.read(path).json()["messages"] for _ in range(2)] == [[], []]
    delete(servers, deleted)
    send(gateway, "bob", "second")
    begin_next_file(gateway)
    assert_refused_until_readable(servers, gateway, path, position, ["second"])


def test_no_message_overtakes_one_in_an_unreadable_file(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    other = send(gateway, "carol", "other")
    for content in ("second", "third"):
        for _ in range(10):
            send(gateway, "carol", "x" * 900_000)
        send(gateway, "bob", content)
    assert_refused_until_readable(servers, gateway, path, other, ["second", "third"])


@pytest.mark.ci
def test_a_last_nack_keeps_a_job_that_the_leader_cannot_read(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    queue = Queue([gateway], "jobs")
    queue.create(attempts=1, lease="1h", deadTo=queue.dead_to)
    send(gateway, "jobs", "job")
    begin_next_file(gateway)
    leases = {"leases": [queue.lease(wait="20s")[0]["lease"]]}
    # The restart drops the file that the lease has loaded.
    for name in servers.addresses:
        servers.restart(name)
    wait_for_elections(servers)
    # An ascending read would load the file again.
    read = "/messages?recipient=none&order=desc"
    wait_until("the queue", lambda: queue.request("GET", "").ok and status(gateway, read) == 200)
    with out_of_files(servers, leader_of(gateway)):
        assert queue.request("POST", "/nack", leases).status_code == 503
    assert queue.show()["leased"] == 1
    queue.post("nack", **leases)
    assert [each["content"] for each in queue.dead_letters()] == ["job"]


@pytest.mark.ci
def test_deleted_messages_stall_no_reader_and_no_queue(sandbox):
    servers, gateway = start(sandbox)
    queue = Queue([gateway], "jobs")
    queue.create(attempts=1, lease="1h", deadTo=queue.dead_to)
    ids = [send(gateway, "bob", content) for content in "abcd"]
    begin_next_file(gateway)
    later = send(gateway, "carol", "later")
    job = send(gateway, "jobs", "job")
    [delivery] = queue.lease(wait="20s")
    for message in (ids[1], ids[3], job):
        delete(servers, message)
    assert gateway.get(f"/messages?recipient=bob&after={ids[3] + 256 * 10}").json()["messages"] == []
    assert [status(gateway, f"/messages/{each}") for each in (*ids, later, job)] == [200, 404, 200, 404, 200, 404]
    assert [each["content"] for each in gateway.get("/messages?recipient=bob&order=desc").json()["messages"]] == [*"ca"]
    assert gateway.contents("bob") == [*"ac"] and gateway.contents("jobs") == []
    assert gateway.get("/messages?recipient=bob&since=2999-01-01T00:00:00Z").json()["messages"] == []
    queue.post("nack", leases=[delivery["lease"]])
    assert queue.dead_letters() == []


@pytest.mark.parametrize("kept", [pytest.param(["bob"], marks=pytest.mark.ci), ["bob", "bob"], ["bob", "carol"]])
def test_a_deleted_last_message_in_a_later_file_stalls_no_reader(sandbox, kept):
    servers, gateway = start(sandbox)
    for recipient in kept:
        send(gateway, recipient, "kept")
    begin_next_file(gateway)
    deleted = [send(gateway, recipient, "deleted") for recipient in kept]
    for message in deleted:
        delete(servers, message)
    servers.request(f"$JS.API.STREAM.PURGE.{STREAM}", {"filter": "tandem.0.ZmlsbGVy"})
    assert gateway.contents("filler") == []
    for query in ("", "&order=desc", "&since=2020-01-01T00:00:00Z"):
        page = gateway.get(f"/messages?recipient=bob{query}").json()
        assert [each["content"] for each in page["messages"]] == ["kept"] * kept.count("bob")
    assert status(gateway, f"/messages/{deleted[0]}") == 404


def test_only_a_leader_with_a_majority_reports_a_loss(sandbox):
    servers = SplittableNats(sandbox)
    gateways = {name: servers.gateway_beside(name, "--hold=100ms") for name in servers.addresses}
    leader = leader_of(gateways["nats-0"])
    gateway = gateways[leader]
    stored = send(gateway, "bob", "stored")
    paths = [f"/messages?recipient=bob&after={stored + 256}", f"/messages/{stored + 256}"]
    assert [status(gateway, path) for path in paths] == [410, 404]
    with servers.isolated(leader):
        assert [status(gateway, path) for path in (*paths, f"{paths[0]}&follow=true")] == [503] * 3


@pytest.mark.ci
def test_a_gap_stays_when_the_limits_are_removed(sandbox):
    servers, gateway = start(sandbox)
    queue = Queue([gateway], "jobs")
    queue.create(removeHandled="0s")
    ids = [send(gateway, "bob", content) for content in "abc"]
    send(gateway, "jobs", "first")
    assert handle(queue, 1) == ["first"]
    wait_until("the mark", lambda: gateway.contents("jobs") == [])
    servers.configure(max_msgs=1)
    lost = f"/messages?recipient=bob&after={ids[0]}"
    assert status(gateway, lost) == 410
    servers.configure(max_msgs=-1, duplicate_window=SECOND)
    assert status(gateway, lost) == 410
    wait_until("the new mark", lambda: gateway.status()["partitions"][0]["messages"] >= 2)
    position = send(gateway, "jobs", "second")
    send(gateway, "jobs", "third")
    send(gateway, "bob", "d")
    while not queue.is_empty():
        handle(queue, 2)
    wait_until("the removal", lambda: gateway.contents("jobs") == [])
    for each in (gateway, servers.ready_gateway(*servers.flags(partitions=1))):
        assert [status(each, lost), status(each, f"/messages?recipient=bob&after={position}")] == [410, 200]


@pytest.mark.ci
def test_limits_that_delete_nothing_leave_no_gap(sandbox):
    servers, gateway = start(sandbox)
    queue = Queue([gateway], "jobs")
    queue.create(removeHandled="0s")
    path = f"/messages?recipient=bob&after={send(gateway, 'jobs', 'first')}"
    send(gateway, "jobs", "second")
    while not queue.is_empty():
        handle(queue, 2)
    wait_until("the removal", lambda: gateway.contents("jobs") == [])
    assert status(gateway, path) == 200
    servers.configure(max_msgs=1_000_000)
    assert status(gateway, path) == 410
    servers.configure(max_msgs=-1)
    assert status(gateway, path) == 200
