"""What a poll that finds no message costs NATS."""

import json
import re
import time

import pytest
from jetstream import Nats
from nats_faults import STREAM, Relay
from test_absence import delete, send

REQUEST = re.compile(rf"PUB \$JS\.API\.STREAM\.(?:MSG\.GET|INFO)\.{STREAM} [^\r]*\r\n(\{{[^\r]*)\r\n")


class RecordingRelay(Relay):
    def __init__(self, sandbox, target):
        self.sent = bytearray()
        super().__init__(sandbox, target)

    def forward(self, data, target):
        if "{}:{}".format(*target.getpeername()) == self.target:
            self.sent += data
        super().forward(data, target)

    def take_requests(self):
        """The bodies of the gets and counts since the previous call. A plain STREAM.INFO has none."""
        sent, self.sent = self.sent, bytearray()
        return [json.loads(body) for body in REQUEST.findall(sent.decode(errors="replace"))]


def start(sandbox):
    servers = Nats(sandbox)
    relay = RecordingRelay(sandbox, servers.addresses["nats-0"])
    return servers, relay, servers.ready_gateway(f"--nats={relay.address}", "--partitions=1", "--hold=20s")


def contents(gateway, recipient, position):
    page = gateway.get(f"/messages?recipient={recipient}&after={position}").json()
    return [each["content"] for each in page["messages"]]


def is_background(request, end):
    """Whether it belongs to a comparison of the replicas, or to a search for the removal mark."""
    is_mark = any("@removals" in str(value) for value in request.values())
    return is_mark or (request.get("next_by_subj") == ">" and request["seq"] == end // 256)


@pytest.mark.ci
def test_idle_polls_near_the_end_take_few_requests_and_read_no_history(sandbox):
    servers, relay, gateway = start(sandbox)
    writer = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    cases = {name: [f"{name}{number}" for number in range(3)] for name in ("many", "large", "few", "last", "deleted")}
    for names in cases.values():
        for name in names:
            send(writer, name, "old")
    # The reader's position is followed by these messages of another recipient.
    ends = {"many": ["a"] * 20, "large": ["x" * 100_000, "a"], "few": ["a"] * 10, "last": ["a"], "deleted": ["a"] * 2}
    for case, names in cases.items():
        position, *later = [send(writer, "carol", content) for content in ["position", *ends[case]]]
        for message in later if case == "deleted" else []:
            delete(servers, message)
        for number, name in enumerate(names * 3):
            relay.take_requests()
            assert contents(gateway, name, position) == []
            # A comparison of the replicas can still be at the previous end.
            requests = [
                each
                for each in relay.take_requests()
                if not any(is_background(each, end) for end in (position - 256, position, later[-1]))
            ]
            # A mailbox's first poll also probes the files after its position.
            assert 1 <= len(requests) <= (9 if number < len(names) else 1), (case, requests)
            for request in requests:
                is_after_position = request.get("seq", 0) > position // 256
                is_last_of_stream = request == {"last_by_subj": "tandem.0.*"} and case == "deleted"
                assert is_after_position or is_last_of_stream or "subjects_filter" in request, (case, requests)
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
    relay.take_requests()
    began = time.monotonic()
    for name in names:
        assert contents(gateway, name, position) == []
    probes = relay.take_requests().count({"seq": position // 256 + 1, "next_by_subj": ">"})
    # One each second. A comparison of the replicas may send the same request.
    assert 1 <= probes <= time.monotonic() - began + 2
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
