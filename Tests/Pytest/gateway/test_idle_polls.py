"""What a poll that finds no message costs NATS."""

import json
import re

import pytest
from jetstream import Nats, Queue
from nats_faults import STREAM, Relay
from test_absence import delete, send

REQUEST = re.compile(rf"PUB \$JS\.API\.(?:STREAM\.MSG|DIRECT)\.GET\.{STREAM} [^{{]*(\{{[^\r]*)\r\n")


class RecordingRelay(Relay):
    def __init__(self, sandbox, target):
        self.sent = bytearray()
        super().__init__(sandbox, target)

    def forward(self, data, target):
        if "{}:{}".format(*target.getpeername()) == self.target:
            self.sent += data
        super().forward(data, target)

    def take_requests(self):
        """The bodies of the gets that NATS was sent since the previous call."""
        sent, self.sent = self.sent, bytearray()
        return [json.loads(body) for body in REQUEST.findall(sent.decode(errors="replace"))]


def start(sandbox):
    servers = Nats(sandbox)
    relay = RecordingRelay(sandbox, servers.addresses["nats-0"])
    return servers, relay, servers.ready_gateway(f"--nats={relay.address}", "--partitions=1", "--hold=20s")


def contents(gateway, recipient, position):
    page = gateway.get(f"/messages?recipient={recipient}&after={position}").json()
    return [each["content"] for each in page["messages"]]


@pytest.mark.ci
@pytest.mark.parametrize("is_far", [False, True], ids=["near", "far"])
def test_idle_polls_read_no_history_again_while_messages_come_and_go(sandbox, is_far):
    servers, relay, gateway = start(sandbox)
    writer = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    names = [f"idle{number}" for number in range(3)]
    position = max(send(writer, name, "old") for name in names)
    Queue([writer], "carol").send_many(["other"] * (300 if is_far else 20))
    end = send(writer, "carol", "other")

    def mailbox_requests():
        relay.take_requests()
        assert [contents(gateway, name, position) for name in names] == [[]] * len(names)
        return [each for each in relay.take_requests() if "tandem.0.aWRsZ" in str(each)]

    assert sum("multi_last" in each for each in mailbox_requests()) == (len(names) if is_far else 0)
    assert mailbox_requests() == []
    for _ in range(3):
        delete(servers, send(writer, "carol", "deleted"))
        previous_end, end = end, send(writer, "carol", "other")
        assert [each.get("seq") for each in mailbox_requests()] == [previous_end // 256 + 1] * len(names)
    send(writer, names[0], "new")
    assert contents(gateway, names[0], position) == ["new"]


@pytest.mark.ci
def test_idle_polls_near_the_end_download_no_last_message(sandbox):
    _, relay, gateway = start(sandbox)
    names = [f"large{number}" for number in range(8)]
    position = max(send(gateway, name, "x" * 200_000) for name in names)
    send(gateway, "carol", "other")
    before = relay.reply_bytes
    for name in names * 2:
        assert contents(gateway, name, position) == []
    # A comparison of the replicas may still transfer two large messages.
    assert relay.reply_bytes - before < 800_000


@pytest.mark.ci
def test_idle_readers_share_the_download_of_a_large_message_for_another_recipient(sandbox):
    _, relay, gateway = start(sandbox)
    names = [f"idle{number}" for number in range(30)]
    position = max(send(gateway, name, "old") for name in names)
    send(gateway, "carol", "x" * 100_000)
    send(gateway, "carol", "other")
    before = relay.reply_bytes
    for name in names:
        assert contents(gateway, name, position) == []
    # Each poll also gets small replies. A download for each one would take 3 MB.
    assert relay.reply_bytes - before < 1_000_000
    assert contents(gateway, "carol", position) == ["x" * 100_000, "other"]


@pytest.mark.parametrize("limits", [pytest.param({}, marks=pytest.mark.ci), {"max_msgs": 12}], ids=["none", "limited"])
def test_idle_polls_do_not_download_a_large_message_again(sandbox, limits):
    servers, relay, gateway = start(sandbox)
    servers.configure(**limits)
    for _ in range(10):
        send(gateway, "carol", "other")
    position = f"/messages?recipient=bob&after={send(gateway, 'bob', 'x' * 900_000)}"

    def poll():
        nonlocal position
        send(gateway, "carol", "other")
        page = gateway.get(position).json()
        position = page["next"]
        return [each["content"] for each in page["messages"]]

    assert poll() == poll() == []
    before = relay.reply_bytes
    assert [poll() for _ in range(6)] == [[]] * 6
    assert relay.reply_bytes - before < 900_000
    send(gateway, "bob", "new")
    assert poll() == ["new"]


@pytest.mark.ci
def test_polls_with_a_fixed_position_do_not_download_a_large_message_again(sandbox):
    _, relay, gateway = start(sandbox)
    far = send(gateway, "far", "x" * 900_000)
    for _ in range(20):
        send(gateway, "carol", "x" * 900_000)
    near = send(gateway, "near", "old")
    send(gateway, "carol", "x" * 900_000)
    send(gateway, "carol", "other")
    for name, position in {"far": far, "near": near}.items():
        assert [contents(gateway, name, position) for _ in range(2)] == [[]] * 2
        before = relay.reply_bytes
        assert [contents(gateway, name, position) for _ in range(10)] == [[]] * 10
        # A comparison of the replicas may still transfer two large messages.
        assert relay.reply_bytes - before < 3_000_000
        send(gateway, name, "new")
        assert contents(gateway, name, position) == ["new"]


@pytest.mark.ci
def test_a_proof_does_not_outlast_its_stream(sandbox):
    servers, relay, gateway = start(sandbox)
    writer = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    send(writer, "carol", "other")
    assert contents(gateway, "bob", 0) == []
    config = servers.request(f"$JS.API.STREAM.INFO.{STREAM}", None)["config"]
    # The gateway never sees the new stream while it is shorter than the old one.
    relay.is_open.clear()
    servers.request(f"$JS.API.STREAM.DELETE.{STREAM}", None)
    servers.retry(f"$JS.API.STREAM.CREATE.{STREAM}", config)
    for content in "ab":
        send(writer, "bob", content)
    relay.is_open.set()
    gateway.wait_for_leaders()
    assert contents(gateway, "bob", 0) == ["a", "b"]
