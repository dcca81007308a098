"""The proof that a mailbox is idle is exact, and cheap for both the gateway and NATS."""

import asyncio
import json
import re
import shutil
import socket
import time
from pathlib import Path

import nats
import pytest
from harness import TIMEOUT, Sandbox, wait_until
from jetstream import Gateway, Nats, Queue
from nats_faults import STREAM, begin_next_file, leader_of, out_of_files
from test_absence import assert_refused_until_readable, delete, send
from test_history import subject
from test_idle_polls import RecordingRelay, contents, start

pytestmark = pytest.mark.ci
FILE_BYTES = 8 << 20
DOWNLOAD_BYTES_PER_SECOND = 16 << 10
LARGE = "x" * 900_000


def bytes_read(servers: Nats) -> int:
    """What the servers have read from their files and sockets."""
    counters = (Path(f"/proc/{process.pid}/io").read_text() for process in servers.processes.values())
    return sum(int(re.findall(r"rchar: (\d+)", text)[0]) for text in counters)


def direct_headers(servers: Nats, body: object) -> dict[str, str]:
    """The headers of the reply from whichever replica or mirror gets the request. Empty if none listens yet."""

    async def call() -> dict[str, str]:
        async with await nats.connect(list(servers.addresses.values())) as client:
            try:
                reply = await client.request(f"$JS.API.DIRECT.GET.{STREAM}", json.dumps(body).encode(), timeout=TIMEOUT)
            except nats.errors.NoRespondersError:
                return {}
            return dict(reply.headers or {})

    return asyncio.run(call())


def test_idle_polls_download_little_and_load_no_file_again_and_skip_nothing(sandbox: Sandbox) -> None:
    """A fix for one of the three can easily undo another."""
    servers, relay, gateway = start(sandbox)
    others = Queue([servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")], "others")

    def fill_file() -> None:
        # The messages are small, because the comparison of the replicas downloads some.
        for _ in range(11):
            others.send_many(["x" * 8000] * 100)

    def poll() -> None:
        for name, path in paths.items():
            page = gateway.get(path).json()
            assert page["messages"] == []
            paths[name] = page["next"]

    ids, paths = {}, {}
    for name in ("bob", "carol", "dave"):
        ids[name] = send(gateway, name, "old")
        paths[name] = f"/messages?recipient={name}&after={ids[name]}"
        fill_file()
    poll()

    def bytes_for_poll_after(count: int, size: int, batches: int) -> int:
        for _ in range(batches):
            others.send_many(["x" * size] * count)
        before = bytes_read(servers)
        poll()
        return bytes_read(servers) - before

    began, downloaded = time.monotonic(), relay.reply_bytes
    # The readers are near the end, then far from it by count, and then by size too.
    for traffic in [(200, 4000, 1), (300, 10, 1), (100, 8000, 11)]:
        # A replica that is late leaves the proof to the leader, so a single poll may load a file.
        loads = [bytes_for_poll_after(*traffic) for _ in range(3)]
        assert min(loads) < FILE_BYTES / 2, traffic
    # The others got 29 MB. The constant allows for the polls' own replies, and for a full budget at the start.
    assert relay.reply_bytes - downloaded < 1_000_000 + DOWNLOAD_BYTES_PER_SECOND * (time.monotonic() - began)

    send(gateway, "bob", "new")
    fill_file()
    impatient = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    assert_refused_until_readable(servers, impatient, paths["bob"], ids["bob"], ["new"])


def start_with_unread_message(sandbox: Sandbox) -> tuple[Nats, Gateway, str]:
    """The path is that of a reader who has yet to get the second message."""
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    send(gateway, "bob", "unread")
    return servers, gateway, path


def assert_not_skipped(servers: Nats, gateway: Gateway, path: str) -> None:
    with out_of_files(servers, leader_of(gateway)):
        response = gateway.request("GET", path)
    # The leader still has the file in memory if the gateway compared the replicas while it was the last one.
    if response.status_code != 503:
        assert response.ok and [each["content"] for each in response.json()["messages"]] == ["unread"], response.text
    assert [each["content"] for each in gateway.read(path).json()["messages"]] == ["unread"]


def test_no_results_after_the_deletion_of_a_file_is_no_proof(sandbox: Sandbox) -> None:
    servers, gateway, path = start_with_unread_message(sandbox)
    # A file holds nine large messages.
    large = [send(gateway, "carol", LARGE) for _ in range(18)]
    newest = send(gateway, "bob", "deleted")
    send(gateway, "carol", LARGE)
    for message in (*large[9:], newest):
        delete(servers, message)
    # The replica that answers may not have applied the deletions yet.
    wait_until("no results", lambda: direct_headers(servers, {"multi_last": [subject("bob")]}).get("Status") == "404")
    assert_not_skipped(servers, gateway, path)


def test_no_results_from_a_mirror_with_limits_is_no_proof(sandbox: Sandbox) -> None:
    servers, gateway, path = start_with_unread_message(sandbox)
    begin_next_file(gateway)
    last = send(gateway, "carol", "last") // 256
    # An earlier start would make the leader load the first file.
    mirror = {"name": "BACKUP", "mirror": {"name": STREAM, "opt_start_seq": last}, "max_msgs": 1, "num_replicas": 3}
    assert servers.request("$JS.API.STREAM.CREATE.BACKUP", mirror)["config"]["mirror_direct"]
    wait_until("the mirror", lambda: direct_headers(servers, {"seq": last}).get("Nats-Stream") == "BACKUP")
    assert_not_skipped(servers, gateway, path)


def assert_never_skipped(servers: Nats, gateway: Gateway, path: str, names: list[str]) -> None:
    """NATS chooses the server that answers at random. A refused poll asks several times."""
    with out_of_files(servers, *names):
        for _ in range(3):
            response = gateway.request("GET", path)
            # The leader still has the file in memory if the gateway's comparison of the replicas has just read it.
            assert response.status_code == 503 or response.json()["messages"], response.text


def send_among_files(gateway: Gateway) -> None:
    """Bob's message is in neither the first nor the last file."""
    for recipient in ["carol"] * 20 + ["bob"] + ["carol"] * 20:
        send(gateway, recipient, LARGE if recipient == "carol" else "unread")


def test_the_index_of_a_server_that_is_behind_is_no_proof(sandbox: Sandbox) -> None:
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    # The mirror stops at the second message, which is too large for it, and keeps the first file loaded.
    mirror = {"name": "BACKUP", "mirror": {"name": STREAM}, "max_msg_size": 2000}
    servers.request("$JS.API.STREAM.CREATE.BACKUP", mirror)
    request = {"multi_last": [subject("bob")], "seq": 100}
    wait_until("the mirror", lambda: direct_headers(servers, {"seq": 1}).get("Nats-Stream") == "BACKUP")
    send_among_files(gateway)
    wait_until("its index", lambda: direct_headers(servers, request).get("Nats-UpTo-Sequence") == "1")
    assert_never_skipped(servers, gateway, path, [leader_of(gateway)])


def stop(servers: Nats, name: str) -> None:
    servers.processes[name].terminate()
    servers.processes[name].wait(TIMEOUT)


def test_an_unreadable_index_is_no_proof(sandbox: Sandbox) -> None:
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=1s")
    # A starting server loads the indexes of all files within this window, and of all files after a crash.
    servers.configure(duplicate_window=100_000_000)
    path = f"/messages?recipient=bob&after={send(gateway, 'bob', 'first')}"
    send_among_files(gateway)
    for name in servers.addresses:
        stop(servers, name)
    for name in servers.addresses:
        servers.launch(name)
    wait_until("a send", lambda: gateway.request("POST", "/messages?sender=a&recipient=b", data="c").ok)
    wait_until("a read", lambda: gateway.request("GET", "/messages?recipient=b&order=desc&limit=1").ok)
    assert_never_skipped(servers, gateway, path, list(servers.addresses))
    assert [each["content"] for each in gateway.read(path).json()["messages"]] == ["unread"]


def test_the_index_of_a_diverged_replica_is_no_proof(sandbox: Sandbox) -> None:
    servers, gateway, path = start_with_unread_message(sandbox)
    begin_next_file(gateway)
    last = send(gateway, "carol", "last") // 256
    # A follower gets the files of a stream that is as long, but lacks the second message.
    other = Nats(sandbox, size=1, name="other")
    other.retry(f"$JS.API.STREAM.CREATE.{STREAM}", {"name": STREAM, "subjects": ["tandem.0.*"]})
    for recipient in ["bob"] + ["carol"] * (last - 1):
        other.request(subject(recipient), {"sender": "alice", "recipient": recipient, "content": "other"})
    leader = leader_of(gateway)
    follower = min(set(servers.addresses) - {leader})
    stop(other, "other-0")
    stop(servers, follower)
    files = f"jetstream/$G/streams/{STREAM}/msgs"
    source, target = (sandbox.directory / name / files for name in ("other-0", follower))
    shutil.rmtree(target)
    shutil.copytree(source, target)
    servers.launch(follower)
    wait_until("the report", lambda: "diverged" in str(gateway.status()["problems"]))
    assert_never_skipped(servers, gateway, path, [leader])


class RelayToOlderServers(RecordingRelay):
    """Makes each server refuse a request for the API level of NATS 2.14, as 2.12 does."""

    def forward(self, data: bytes, target: socket.socket) -> None:
        super().forward(data.replace(b"Nats-Required-Api-Level: 4", b"Nats-Required-Api-Level: x"), target)


def test_the_index_of_a_replica_that_is_older_than_its_leader_is_no_proof(sandbox: Sandbox) -> None:
    """NATS 2.12 ignores an unreadable index, and reports an earlier message as the last."""
    servers = Nats(sandbox)
    relay = RelayToOlderServers(sandbox, servers.addresses["nats-0"])
    gateway = servers.ready_gateway(f"--nats={relay.address}", "--partitions=1", "--hold=20s")
    position = send(gateway, "bob", "old")
    Queue([gateway], "carol").send_many(["other"] * 300)
    assert contents(gateway, "bob", position) == []
    assert {"last_by_subj": subject("bob")} in relay.take_requests()
