"""Pages with order=desc."""

import asyncio
import base64
import json
import os
import statistics
from pathlib import Path

import nats
import pytest
from harness import TANDEM, TIMEOUT, wait_until
from jetstream import Nats

LARGE_PARTITION = int(os.environ.get("HISTORY_MESSAGES", 1_000_000))


@pytest.fixture
def servers(sandbox):
    return Nats(sandbox)


@pytest.fixture
def gateway(servers):
    return servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")


def subject(recipient):
    return "tandem.0." + base64.urlsafe_b64encode(recipient.encode()).decode().rstrip("=")


def publish(servers, recipients):
    """Stores a message for each recipient, directly in NATS, which is much faster than a send."""

    async def run():
        async with await nats.connect(list(servers.addresses.values())) as client:
            for number, recipient in enumerate(recipients, 1):
                data = json.dumps({"sender": "alice", "recipient": recipient, "content": f"{number:060}"}).encode()
                if number % 2000 and number < len(recipients):
                    await client.publish(subject(recipient), data)
                else:
                    assert b"error" not in (await client.request(subject(recipient), data, timeout=TIMEOUT)).data

    asyncio.run(run())


def backwards(gateway, query):
    return list(gateway.pages(f"/messages?order=desc&{query}", "messages"))


@pytest.mark.ci
def test_descending_pages_mirror_ascending_ones(sandbox, servers, gateway):
    publish(servers, ["old"] * 3 + ["bob"] * 70 + ["other"] * 6000 + (["bob"] + ["other"] * 9) * 20 + ["other"] * 500)
    for content in ("x" * 100_000, "small", "y" * 100_000, "z" * 100_000):
        gateway.call("POST", "/messages", {"sender": "carol", "recipient": "bob", "content": content})
    gateway.call("POST", "/messages", {"sender": "carol", "recipient": "bob", "content": "typing", "expires": "1ms"})
    wait_until("the expiry", lambda: "typing" not in gateway.contents("bob"))
    stored = list(gateway.messages("bob"))
    assert len(stored) == 94
    for limit in (7, 30, 1000):
        assert backwards(gateway, f"recipient=bob&limit={limit}") == stored[::-1]
    ids = [message["id"] for message in stored]
    # A bound need not be the ID of a message, or of this partition.
    for before in (1, ids[0], ids[0] + 1, ids[69] + 100_000, ids[70], ids[92], 2**62):
        expected = [message for message in stored[::-1] if message["id"] < before]
        assert backwards(gateway, f"recipient=bob&before={before}") == expected
    assert backwards(gateway, f"recipient=bob&after={ids[60]}&before={ids[75]}") == stored[74:60:-1]
    assert backwards(gateway, "recipient=bob&sender=alice&limit=40") == stored[89::-1]
    assert backwards(gateway, "recipient=old") == list(gateway.messages("old"))[::-1]
    empty = gateway.get("/messages?recipient=nobody&order=desc").json()
    assert (empty["messages"], empty["more"]) == ([], False)
    previous = gateway.get(f"/messages?recipient=bob&after={ids[9]}&limit=3").links["prev"]["url"]
    assert gateway.get(previous).json()["messages"][0] == stored[9]
    lines = sandbox.run(TANDEM, "receive", "--url", gateway.address, "--to", "bob", "--last", "40", "--json")
    assert [json.loads(line)["id"] for line in lines.splitlines()] == ids[-40:]

    servers.request("$JS.API.STREAM.PURGE.TANDEM_0", {"seq": ids[50] // 256})
    assert backwards(gateway, "recipient=bob&limit=30") == stored[:49:-1]
    assert backwards(gateway, "recipient=old") == []


def cpu_milliseconds(processes):
    files = [file for process in processes for file in Path(f"/proc/{process.pid}/task").glob("*/schedstat")]
    return sum(int(file.read_text().split()[0]) for file in files) / 1e6


def read_latest(gateway, room):
    pages = gateway.pages(f"/messages?recipient={room}&order=desc&limit=30", "messages")
    return [next(pages) for _ in range(30)]


def count_requests(servers, gateway, room):
    """The messages that the gateway requests from NATS for one page."""

    async def run():
        async with await nats.connect(list(servers.addresses.values())) as client:
            requests = await client.subscribe("$JS.API.STREAM.MSG.GET.TANDEM_0")
            # The reply comes from another server too, which has then seen the subscription.
            await client.request("$JS.API.STREAM.INFO.TANDEM_0", timeout=TIMEOUT)
            await asyncio.to_thread(read_latest, gateway, room)
            await client.request("$JS.API.STREAM.INFO.TANDEM_0", timeout=TIMEOUT)
            seen = [await requests.next_msg() for _ in range(requests.pending_msgs)]
            return sum(subject(room).encode() in request.data for request in seen)

    return asyncio.run(run())


def cost(servers, gateway, room):
    """The CPU time of all servers and the gateway for one page."""
    processes = [*servers.processes.values(), gateway.process]
    before = cpu_milliseconds(processes)
    read_latest(gateway, room)
    return cpu_milliseconds(processes) - before


@pytest.mark.timeout(900)
def test_the_latest_messages_cost_the_same_in_a_large_partition(servers, gateway, report):
    others = [f"room:{number}" for number in range(40)]
    publish(servers, [*others[1:], "quiet"] * 50)
    stored = 2000
    requests: dict[str, list[int]] = {"active": [], "quiet": [], "sparse": []}
    for size in (10_000, LARGE_PARTITION):
        # The sparse room has 40 messages, spread evenly over the new ones.
        recipients = others * ((size - stored) // len(others))
        recipients[1 :: len(recipients) // 40] = [f"sparse:{size}"] * 40
        publish(servers, recipients)
        stored = size
        gateway.wait_for_leaders()
        for kind, room in {"active": "room:7", "quiet": "quiet", "sparse": f"sparse:{size}"}.items():
            times = [cost(servers, gateway, room) for _ in range(11)]
            requests[kind].append(count_requests(servers, gateway, room))
            figures = f"{requests[kind][-1]} requests, CPU {statistics.median(times):.0f} ms (first {times[0]:.0f} ms)"
            report(f"{kind} room among {size} messages: {figures}")
    assert all(30 <= large <= 2 * small for small, large in requests.values()), requests
