"""The proof that a mailbox is idle is exact, and cheap for both the gateway and NATS."""

import asyncio
import json
import re
import time
from pathlib import Path

import nats
import pytest
from harness import TIMEOUT, Sandbox, wait_until
from jetstream import Gateway, Nats, Queue
from nats_faults import STREAM, begin_next_file, leader_of, out_of_files
from test_absence import assert_refused_until_readable, delete, send
from test_history import subject
from test_idle_polls import start

pytestmark = pytest.mark.ci
FILE_BYTES = 8 << 20
DOWNLOAD_BYTES_PER_SECOND = 16 << 10
LARGE = "x" * 900_000


def bytes_read(servers: Nats) -> int:
    """What the servers have read from their files and sockets."""
    counters = (Path(f"/proc/{process.pid}/io").read_text() for process in servers.processes.values())
    return sum(int(re.findall(r"rchar: (\d+)", text)[0]) for text in counters)


def direct_headers(servers: Nats, body: object) -> dict[str, str]:
    """The headers of the reply from whichever replica or mirror gets the request."""

    async def call() -> dict[str, str]:
        async with await nats.connect(list(servers.addresses.values())) as client:
            reply = await client.request(f"$JS.API.DIRECT.GET.{STREAM}", json.dumps(body).encode(), timeout=TIMEOUT)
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
    assert response.status_code == 503, response.text
    assert [each["content"] for each in gateway.read(path).json()["messages"]] == ["unread"]


def test_no_results_after_the_deletion_of_a_file_is_no_proof(sandbox: Sandbox) -> None:
    servers, gateway, path = start_with_unread_message(sandbox)
    # A file holds nine large messages.
    large = [send(gateway, "carol", LARGE) for _ in range(18)]
    newest = send(gateway, "bob", "deleted")
    send(gateway, "carol", LARGE)
    for message in (*large[9:], newest):
        delete(servers, message)
    assert direct_headers(servers, {"multi_last": [subject("bob")]})["Status"] == "404"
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
